import { runInSlices } from '../../src/common/time-slices.ts';
import { Timers } from '../../src/runtime/callback-timers.ts';
import type { MetricsSource } from '../../src/runtime/counters.ts';
import { type Actor, type ActorDefinition, type Context, localRef } from '../../src/runtime/types.ts';
import type { CalendarSource } from '../../src/schedule/calendars.ts';
import type { ReadStoredZone, ReadZoneDefaults } from '../../src/schedule/cluster-zones.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { readOverdueRuns } from '../../src/state/runs/waiting/held-runs.ts';
import { checksumOfJob } from '../../src/state/schedules/job-checksum.ts';
import { StoredCalendars, storedZones } from '../../src/state/schedules/schedule-sources.ts';
import type { StorePort } from '../../src/store/port.ts';
import type { LogCommand } from '../log/protocol.ts';
import { type OverdueRun, StallWatch } from './core/stall-watch.ts';
import type { MonitorCommand } from './protocol.ts';

export interface MonitorPorts {
  readonly store: StorePort;
  readonly metrics: Pick<MetricsSource, 'readGauges'>;
  readonly rules: (calendars: CalendarSource, readDefaultZone: ReadZoneDefaults, readZone: ReadStoredZone) => JobRules;
}

const CHECK_INTERVAL_MS = 1_000;
/** The scheduler makes a pass at least each second. Checks are counted, because a suspended process makes none. */
const BLOCKED_CHECKS = 5;

/**
 * Detects that this server is the leader, but doesn't launch jobs that are due, whatever the reason is. It only reads
 * the stored state, and waits for none of the actors that may be stalled.
 */
class MonitorActor implements Actor<MonitorCommand> {
  readonly #context: Context<MonitorCommand>;
  readonly #metrics: MonitorPorts['metrics'];
  readonly #reader: StateReader;
  readonly #rules: JobRules;
  readonly #timers: Timers;
  readonly #watch = new StallWatch();
  #isLeader = false;
  #isChecking = false;
  #isStalled = false;
  #passes: number | undefined;
  #checksWithoutPass = 0;

  constructor(context: Context<MonitorCommand>, ports: MonitorPorts) {
    this.#context = context;
    this.#metrics = ports.metrics;
    this.#reader = new StateReader(ports.store.open('state', 'read'));
    this.#rules = ports.rules(
      new StoredCalendars(this.#reader),
      () => this.#reader.timezone(),
      storedZones(this.#reader),
    );
    this.#timers = new Timers(context);
    this.#check();
    context.ready();
  }

  peerStarted(actor: string): void {
    if (actor === 'log')
      this.#context.send(localRef<LogCommand>(actor), { type: 'watchLeadership', watcher: this.#context.self });
  }

  receive({ isLeader }: MonitorCommand): void {
    this.#isLeader = isLeader;
    if (isLeader && !this.#isChecking) this.#check();
  }

  timer(key: string): void {
    this.#timers.timer(key);
  }

  #check(): void {
    this.#isChecking = this.#isLeader;
    const gauges = this.#metrics.readGauges();
    this.#checkScheduler(gauges);
    // Other servers launch nothing, and a leader with too many due jobs is only busy.
    if (!this.#isLeader || gauges.get('scheduler_due_held') === 1) {
      this.#checked(undefined);
      return;
    }
    this.#reader.refresh();
    const sources = { state: this.#reader, rules: this.#rules, nowMs: () => this.#context.wallNow() };
    runInSlices(
      readOverdueRuns(sources, null, ({ name }, dueAtMs) => ({ job: name, dueAtMs })),
      (delayMs, turn) => this.#timers.after(delayMs, turn),
      ([run]) => this.#checked(run),
    );
  }

  #checkScheduler(gauges: ReadonlyMap<string, number>): void {
    const passes = gauges.get('scheduler_passes');
    const isSilent = this.#isLeader && passes !== undefined && passes === this.#passes;
    this.#passes = passes;
    this.#checksWithoutPass = isSilent ? this.#checksWithoutPass + 1 : 0;
    this.#context.gauge('scheduler_blocked', Number(this.#checksWithoutPass >= BLOCKED_CHECKS));
    if (this.#checksWithoutPass === BLOCKED_CHECKS)
      this.#context.log.warn('the scheduler is blocked, so no jobs start', {
        busyWith: this.#findJob(gauges.get('scheduler_busy_job') ?? 0) ?? 'no job',
      });
  }

  #findJob(checksum: number): string | undefined {
    if (checksum === 0) return undefined;
    for (const name of this.#reader.names('jobs')) if (checksumOfJob(name) === checksum) return name;
    return undefined;
  }

  #checked(run: OverdueRun | undefined): void {
    const { log } = this.#context;
    const wasStalled = this.#isStalled;
    this.#isStalled = this.#watch.isStalled(run, this.#context.monoNow());
    this.#context.gauge('launches_stalled', this.#isStalled ? 1 : 0);
    if (this.#isStalled && !wasStalled)
      log.error('THIS SERVER IS THE LEADER, BUT DOES NOT START JOBS THAT ARE DUE', { job: run?.job ?? '' });
    if (wasStalled && !this.#isStalled) log.info('due jobs start again');
    if (this.#isChecking) this.#timers.after(CHECK_INTERVAL_MS, () => this.#check());
  }
}

export const definition: ActorDefinition<MonitorCommand, unknown, MonitorPorts> = {
  mailbox: { capacity: 256, overflow: { policy: 'credit' } },
  start: (context, _config, ports) => new MonitorActor(context, ports),
};
