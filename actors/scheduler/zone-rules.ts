import { type MonoMs, type NodeName, nodeName, type WallMs, wallMs } from '../../src/common/units.ts';
import { type Context, localRef } from '../../src/runtime/types.ts';
import { zonePrefix } from '../../src/schedule/own-zone.ts';
import {
  DISPUTED_ZONE_GAUGE,
  type HostRules,
  type ZoneOffer,
  type ZoneRequest,
} from '../../src/schedule/zone-offer.ts';
import { shiftLimits } from '../../src/schedule/zone-shifts.ts';
import { isDefaultZone, isNameOfUtc, type ZoneSource } from '../../src/schedule/zone-table.ts';
import type { JobSchedule } from '../../src/state/machine/changes.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import type { SetZoneRules } from '../../src/state/settings/zone-rules.ts';
import type { LogCommand, ServersReply } from '../log/protocol.ts';
import { chooseRules, findShifted, type ServerOffer } from './core/zone-choice.ts';
import type { SchedulerCommand } from './protocol.ts';

export const limits = {
  /** Interval at which a server reads its time zone files again. That takes about 10 ms. */
  refreshMs: 3_600_000,
  /** Interval at which the leader asks the servers for their versions. */
  compareMs: 60_000,
  /** Interval until the next comparison after a change, which may be incomplete or get lost. */
  repeatMs: 2_000,
  /** A server that hasn't answered within this time counts as absent. */
  answerMs: 2_000,
  /** etcd only lists the servers that are running. So there, a stopped server counts as absent for this long. */
  unlistedInEtcdMs: 86_400_000,
} as const;

interface Surroundings {
  readonly context: Pick<Context<never>, 'ask' | 'gauge' | 'log' | 'wallNow' | 'monoNow'>;
  readonly reader: Pick<StateReader, 'single' | 'get' | 'timezone' | 'jobCount'>;
  readonly node: NodeName;
  readonly host: HostRules;
  /** The rules that the scheduler follows now. */
  readonly zones: ZoneSource;
  readonly isInEtcd: boolean;
}

/**
 * Gives the cluster one set of time zone rules. Each server offers the newest rules of its host. The leader compares them, and
 * proposes the newest: all zones if they come from files, and otherwise those in use, because reading them from Node.js is slow.
 */
export class ZoneRuleKeeper {
  readonly #with: Surroundings;
  readonly #used = new Set<string>();
  readonly #unlistedSinceMs = new Map<string, number>();
  readonly #disputed = new Set<string>();
  #refreshAtMs = 0;
  #warning: string | null = null;
  #compareAtMs = 0;
  #isComparing = false;
  #found: Omit<SetZoneRules, 'nowMs' | 'shifted' | 'used'> | null = null;

  constructor(surroundings: Surroundings) {
    this.#with = surroundings;
  }

  jobSet({ schedule, timezone }: JobSchedule): void {
    this.use(timezone);
    if (!schedule.includes('TZ=')) return;
    for (const part of schedule.split(';')) this.use(zonePrefix.exec(part.trim())?.[1] ?? '');
  }

  use(name: string): void {
    if (isDefaultZone(name) || this.#used.has(name) || isNameOfUtc(name) || !this.#with.zones.find(name).ok) return;
    this.#used.add(name);
    this.#compareAtMs = 0;
  }

  /** What an earlier leadership has found may be outdated. */
  leadershipChanged(): void {
    this.#found = null;
    this.#compareAtMs = 0;
  }

  offer(request: ZoneRequest): ZoneOffer {
    const { context, host } = this.#with;
    if (context.monoNow() >= this.#refreshAtMs) {
      this.#refreshAtMs = context.monoNow() + limits.refreshMs;
      const reason = host.refresh(context.wallNow());
      if (reason !== null && reason !== this.#warning)
        context.log.warn('the time zone files of this host are ignored: reinstall tzdata, or correct TZDIR', {
          reason,
        });
      this.#warning = reason;
    }
    return host.offer(request);
  }

  /**
   * Must be called regularly while this server leads and has read all jobs. New rules wait until the earlier due times are
   * recorded, because these are never launched afterwards.
   */
  takeDue(nowMs: WallMs, atMs: MonoMs, isRecorded: (beforeMs: WallMs) => boolean): MaintenanceCommand | null {
    const { reader, zones } = this.#with;
    const found = this.#found;
    if (found === null) {
      if (!this.#isComparing && atMs >= this.#compareAtMs && reader.timezone() !== null) this.#compare(atMs);
      return null;
    }
    if (!isRecorded(wallMs(nowMs - shiftLimits.overlapMs + 1))) return null;
    this.#found = null;
    this.#compareAtMs = atMs + limits.repeatMs;
    const used = [...this.#used];
    const shifted = reader.jobCount() === 0 ? [] : findShifted(found.zones, used, zones, nowMs);
    return { type: 'setZoneRules', ...found, nowMs, used, shifted };
  }

  #compare(atMs: MonoMs): void {
    this.#isComparing = true;
    this.#compareAtMs = atMs + limits.compareMs;
    const { context, node } = this.#with;
    context.ask<LogCommand, ServersReply>(localRef('log'), { type: 'listServers' }, limits.answerMs, (listed) => {
      const names = listed.ok ? listed.reply.servers.map(({ name }) => name) : [];
      const asked = [...new Set([node, ...names])].filter((name) => name !== '');
      const offers: ServerOffer[] = [];
      let open = asked.length;
      for (const server of asked) {
        this.#ask(server, { names: [], withFiles: false }, (offer) => {
          if (offer !== null) offers.push({ server, ...offer });
          open -= 1;
          if (open === 0) this.#choose(offers, listed.ok && !names.includes('') ? names : null);
        });
      }
    });
  }

  #ask(server: string, request: ZoneRequest, done: (offer: ZoneOffer | null) => void): void {
    if (server === this.#with.node) {
      done(this.offer(request));
      return;
    }
    this.#with.context.ask<SchedulerCommand, ZoneOffer>(
      { actor: 'scheduler', node: nodeName(server) },
      { type: 'offerZones', ...request },
      limits.answerMs,
      (outcome) => done(outcome.ok ? outcome.reply : null),
    );
  }

  /** `listed`: the names of all servers. Null if they aren't known. */
  #choose(offers: readonly ServerOffer[], listed: readonly string[] | null): void {
    const { reader, context } = this.#with;
    this.#reportDisputes();
    const stored = reader.single('zoneRules');
    const isAbsent = (name: string): boolean =>
      (listed === null || this.#isMember(name, listed)) && !offers.some(({ server }) => server === name);
    const choice = chooseRules(stored, offers, isAbsent);
    this.#isComparing = false;
    if (choice === null) return;
    const { source, best } = choice;
    const { index: after = 0, sinceMs = 0 } = reader.timezone()?.rules ?? {};
    // While the newest rules are out of reach, a zone that has none gets the next best, so that all servers still agree.
    const names = [...this.#used].filter((name) => {
      const offerId = reader.get('zones', name)?.offerId;
      return offerId === undefined || (best.id === source.id && offerId !== source.id);
    });
    const withFiles = source.id !== stored?.id;
    const isChanged = withFiles || source.servers.join() !== stored.servers.join() || sinceMs > context.wallNow();
    if (!isChanged && names.length === 0) return;
    this.#isComparing = true;
    this.#ask(best.server, { names, withFiles }, (offer) => {
      this.#isComparing = false;
      if (offer?.id !== best.id) this.#compareAtMs = context.monoNow() + limits.repeatMs;
      else if (isChanged || offer.zones.length > 0)
        this.#found = { after, source, offerId: best.id, zones: offer.zones };
    });
  }

  /** The API of the leader turns these gauges into a problem. */
  #reportDisputes(): void {
    const { reader, host, context } = this.#with;
    for (const name of this.#used) {
      const offsets = reader.get('zones', name)?.offsets;
      const isDisputed = offsets !== undefined && host.disputes(name, offsets, context.wallNow());
      if (isDisputed) this.#disputed.add(name);
      if (this.#disputed.has(name)) context.gauge(`${DISPUTED_ZONE_GAUGE}${name}"}`, Number(isDisputed));
    }
  }

  #isMember(name: string, listed: readonly string[]): boolean {
    if (listed.includes(name)) {
      this.#unlistedSinceMs.delete(name);
      return true;
    }
    if (!this.#with.isInEtcd) return false;
    const atMs = this.#with.context.monoNow();
    const sinceMs = this.#unlistedSinceMs.get(name) ?? atMs;
    this.#unlistedSinceMs.set(name, sinceMs);
    return atMs - sinceMs < limits.unlistedInEtcdMs;
  }
}
