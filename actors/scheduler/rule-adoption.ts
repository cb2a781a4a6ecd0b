import { type MonoMs, monoMs, nodeName, type WallMs, wallMs } from '../../src/common/units.ts';
import { type Context, localRef } from '../../src/runtime/types.ts';
import type { ZoneSource } from '../../src/schedule/zone-table.ts';
import { movesToOwnZone, type ZonesAtUpgrade } from '../../src/state/conversion/zones-at-upgrade.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';
import type { LeadershipEvent, LogCommand, ServersReply } from '../log/protocol.ts';
import type { OriginReply, StateCommand } from '../state/protocol.ts';

/** Interval at which the leader checks whether the cluster can adopt newer rules, which may take long during an upgrade. */
const CHECK_MS = 500;

type Reader = Pick<StateReader, 'single' | 'meta' | 'hasUnknownRules' | 'eachJob'>;

/** Requests that the cluster applies the newest rules that all its servers know. The command can get lost, so it is repeated. */
export class RuleAdoption {
  readonly #context: Pick<Context<never>, 'ask' | 'log'>;
  readonly #reader: Reader;
  readonly #node: string;
  #isDone = false;
  #requested = 0;
  #repeatAtMs = monoMs(0);
  /** The origin of the state that each server has reported last. */
  readonly #origins = new Map<string, number | null>();
  /** The names of the other servers. Null until the log has listed them. */
  #others: readonly string[] | null = null;
  #askAtMs = monoMs(0);
  #awaited = '';

  constructor(context: Pick<Context<never>, 'ask' | 'log'>, reader: Reader, node: string) {
    [this.#context, this.#reader, this.#node] = [context, reader, node];
  }

  /** Returns the command if it is due. Must be called regularly while this server leads. */
  takeDue(
    leadership: LeadershipEvent | null,
    zones: ZoneSource,
    nowMs: WallMs,
    atMs: MonoMs,
  ): MaintenanceCommand | null {
    if (this.#isDone) return null;
    const level = leadership?.commandLevel ?? commandLevel;
    const adopted = this.#reader.single('ruleLevel') ?? 0;
    this.#isDone = adopted >= commandLevel;
    if (adopted >= level || (level === this.#requested && atMs < this.#repeatAtMs)) return null;
    if (this.#reader.hasUnknownRules() && !this.#isStateShared(atMs)) return null;
    this.#requested = level;
    this.#repeatAtMs = monoMs(atMs + scheduleLimits.dueRetryMs);
    const atUpgrade = level === commandLevel ? this.#readZones(zones, nowMs) : null;
    const untagged = level === commandLevel ? leadership?.untagged : undefined;
    return { type: 'adoptRules', level, ...(atUpgrade && { atUpgrade }), ...(untagged && { untagged }) };
  }

  /** Null if no job moves to its own zone. */
  #readZones(zones: ZoneSource, nowMs: WallMs): ZonesAtUpgrade | null {
    const names = new Set<string>();
    this.#reader.eachJob((job) => {
      if (movesToOwnZone(job)) names.add(job.timezone);
    });
    const offsetMsOf = (name: string): number => {
      const found = zones.find(name);
      return found.ok ? found.zone.offsetAt(Math.floor(nowMs / 1_000)) * 1_000 : 0;
    };
    const found = [...names].map((name) => ({ name, laterMs: offsetMsOf('') - offsetMsOf(name) }));
    return found.length === 0 ? null : { nowMs: wallMs(Math.trunc(nowMs)), zones: found };
  }

  /** Returns in how many milliseconds `takeDue` must be called again. */
  nextInMs(): number {
    return this.#isDone ? Number.POSITIVE_INFINITY : CHECK_MS;
  }

  /**
   * Servers whose states come from a release before the previous one may disagree about which runs are open. If launches
   * began before they all have the leader's state, the next leader could start a run a second time.
   */
  #isStateShared(atMs: MonoMs): boolean {
    if (atMs >= this.#askAtMs) this.#askServers(atMs);
    const { origin } = this.#reader.meta();
    const behind = this.#others?.filter((name) => this.#origins.get(name) !== origin);
    const servers = behind?.join(', ') ?? '';
    if (servers !== '' && servers !== this.#awaited)
      this.#context.log.warn('no jobs start until these servers have copied the converted state', { servers });
    this.#awaited = servers;
    return behind?.length === 0;
  }

  #askServers(atMs: MonoMs): void {
    this.#askAtMs = monoMs(atMs + CHECK_MS);
    this.#context.ask<LogCommand, ServersReply>(localRef('log'), { type: 'listServers' }, CHECK_MS, (listed) => {
      if (!listed.ok) return;
      this.#others = listed.reply.servers.map(({ name }) => name).filter((name) => name !== this.#node);
      for (const name of this.#others.filter((one) => one !== ''))
        this.#context.ask<StateCommand, OriginReply>(
          { actor: 'state', node: nodeName(name) },
          { type: 'readOrigin' },
          10 * CHECK_MS,
          (outcome) => outcome.ok && this.#origins.set(name, outcome.reply.origin),
        );
    });
  }
}
