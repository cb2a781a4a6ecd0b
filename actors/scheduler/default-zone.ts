import type { JobName, MonoMs, WallMs } from '../../src/common/units.ts';
import type { Context } from '../../src/runtime/types.ts';
import type { ScheduleInterner } from '../../src/schedule/schedule.ts';
import { type ClockChangeRule, isNameOfUtc } from '../../src/schedule/zone-table.ts';
import type { JobRecord } from '../../src/state/jobs/records.ts';
import { isUpgradingFrom013 } from '../../src/state/machine/command-levels.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';
import type { CatchupWindow, DefaultTimezone } from '../../src/state/settings/records.ts';
import { findCorrection, NextRunCorrections } from './core/next-run-corrections.ts';

type Reader = Pick<StateReader, 'timezone' | 'job' | 'single'>;
type ZoneContext = Pick<Context<never>, 'log'>;

/** The rules that this server proposes if it leads a cluster that has none. */
export interface InitialRules {
  readonly clockChange?: ClockChangeRule;
  readonly catchupWindow?: CatchupWindow;
}

const isSameZone = (one: string, other: string): boolean => one === other || (isNameOfUtc(one) && isNameOfUtc(other));

/**
 * The default time zone, which is the same for the whole cluster. The first leader sets it to the time zone of its own
 * server. After a change, the leader also corrects the stored next runs of the jobs that use it.
 */
export class DefaultZone {
  readonly #context: ZoneContext;
  readonly #reader: Reader;
  /** The time zone of this server, from TZ or /etc/localtime. */
  readonly #localZone: string;
  readonly #initial: InitialRules;
  readonly #corrections = new NextRunCorrections();
  #current: DefaultTimezone | null = null;
  #proposeAtMs = 0;

  constructor(context: ZoneContext, reader: Reader, localZone: string, initial: InitialRules) {
    this.#initial = initial;
    this.#context = context;
    this.#reader = reader;
    this.#localZone = localZone;
  }

  /** The default time zone. Null if the cluster has none yet, and each server uses its own. */
  get current(): DefaultTimezone | null {
    return this.#current;
  }

  /** Reads the time zone from the state. Returns null if it hasn't changed. */
  readChange(): DefaultTimezone | null {
    const stored = this.#reader.timezone();
    if (stored === null || (stored.name === this.#current?.name && stored.index === this.#current.index)) return null;
    const isOtherZone = stored.name !== this.#current?.name;
    this.#current = stored;
    this.#proposeAtMs = 0;
    if (isOtherZone && !isSameZone(stored.name, this.#localZone)) {
      this.#context.log.warn(
        'the time zone of this server differs from that of the cluster. Schedules without a time zone use that of the cluster; to change it, use `carillon settings --timezone`',
        { cluster: stored.name, server: this.#localZone },
      );
    }
    return stored;
  }

  jobRead(job: JobRecord, schedules: ScheduleInterner, nowMs: WallMs): void {
    if (findCorrection(job, schedules, this.#current, nowMs) !== null) this.#corrections.add(job.name);
  }

  /**
   * Returns the command that sets this server's time zone if the cluster has none yet, or else the next corrections.
   * Must be called regularly while this server leads.
   */
  takeDue(schedules: ScheduleInterner, nowMs: WallMs, atMs: MonoMs): MaintenanceCommand | null {
    const lacksRules = this.#current?.clockChange === undefined || this.#current.catchupWindow === undefined;
    if (this.#current === null || (lacksRules && !isUpgradingFrom013(this.#reader))) return this.#takeOwnZone(atMs);
    const items = this.#corrections.takeDue(atMs, (name: JobName) => {
      const job = this.#reader.job(name);
      return job === undefined ? null : findCorrection(job, schedules, this.#current, nowMs);
    });
    return items.length === 0 ? null : { type: 'correctNextRuns', items };
  }

  /** When `takeDue` must be called next, or null if nothing is pending. */
  nextDeadline(): MonoMs | null {
    return this.#corrections.nextDeadline();
  }

  /** The command can get lost, so it is repeated. */
  #takeOwnZone(atMs: MonoMs): MaintenanceCommand | null {
    if (atMs < this.#proposeAtMs) return null;
    this.#proposeAtMs = atMs + scheduleLimits.dueRetryMs;
    const { clockChange = 'once', catchupWindow = 'half_interval' } = this.#initial;
    return { type: 'adoptScheduleDefaults', timezone: this.#localZone, clockChange, catchupWindow };
  }
}
