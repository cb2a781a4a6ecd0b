import { assert } from '../../src/common/assert.ts';
import { epoch, jobName, logIndex, type NodeName, nodeName, wallMs, wallNsOf } from '../../src/common/units.ts';
import { cronExtensions } from '../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../src/schedule/time-zones.ts';
import { decodeJob, submittedJob } from '../../src/state/jobs/definition/job-json.ts';
import { ScheduleRules } from '../../src/state/jobs/definition/schedule-rules.ts';
import type { SubmittedJob } from '../../src/state/jobs/records.ts';
import { applyCommand } from '../../src/state/machine/apply.ts';
import type { AttemptStart, Change } from '../../src/state/machine/changes.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { Command } from '../../src/state/machine/commands.ts';
import { Ledger } from '../../src/state/machine/ledger.ts';
import { RecordReader } from '../../src/state/machine/record-reader.ts';
import { stateWrites } from '../../src/state/machine/state-writes.ts';
import { explainEnding } from '../../src/state/outputs/explain-ending.ts';
import type { FinishItem } from '../../src/state/runs/command-fields.ts';
import { runLimits } from '../../src/state/runs/limits.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { Store } from '../../src/store/port.ts';

/** Hourly HTTP jobs, one for each customer, that are due together, and have run for 400 days. In the last hour, all of them have failed. */
export interface Night {
  readonly node: string;
  readonly jobs: number;
  readonly hours: number;
  readonly lastDueMs: number;
}

const HOUR_MS = 3_600_000;
const JOBS_PER_COMMAND = 500;
const DURATION_MS = 200;

export const customerJob = (index: number): string => `customer-${String(index).padStart(6, '0')}`;

/** Writes the state after such a night. Applying the commands directly is much faster than making the calls. */
export async function writeNight(dataDirectory: string, night: Night): Promise<void> {
  const store = lmdbStores(dataDirectory).open('state', 'write');
  try {
    const writer = new NightWriter(store, night);
    writer.createJobs();
    for (let hour = 1; hour <= night.hours; hour += 1) {
      writer.runJobs(hour);
      await new Promise<void>((resolve, reject) =>
        store.makeDurable((error) => (error === null ? resolve() : reject(error))),
      );
    }
  } finally {
    await new Promise<void>((resolve) => store.close(resolve));
  }
}

class NightWriter {
  readonly #store: Store;
  readonly #night: Night;
  readonly #node: NodeName;
  readonly #ledger: Ledger;
  readonly #rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  readonly #job: SubmittedJob;
  /** The schedule revision of each job, in groups that share a command. */
  readonly #groups: { readonly name: SubmittedJob['name']; readonly scheduleRevision: number }[][] = [];
  #index = 0;

  constructor(store: Store, night: Night) {
    this.#store = store;
    this.#night = night;
    this.#node = nodeName(night.node);
    this.#ledger = new Ledger(new RecordReader(store));
    const schedule = `0 ${new Date(night.lastDueMs).getUTCMinutes()} * * * *`;
    const action = { executor: 'http', executor_config: { method: 'POST', url: 'http://127.0.0.1:9/invoices' } };
    const json = { name: customerJob(0), schedule, timezone: 'UTC', owner: 'billing', ...action };
    const decoded = decodeJob(new TextEncoder().encode(JSON.stringify(json)));
    assert(decoded.ok, 'the job must be valid');
    this.#job = submittedJob(decoded.value);
  }

  createJobs(): void {
    const nowMs = this.#dueMs(0);
    const next = this.#rules.next(this.#job, nowMs, nowMs);
    const yesterday = Math.floor(nowMs / (24 * HOUR_MS)) - 1;
    const ofDay = { counts: [24], longestMs: DURATION_MS, timed: 24, totalMs: 24 * DURATION_MS };
    const days = Array.from({ length: runLimits.lineDays }, (_, at) => ({ day: yesterday - at, ...ofDay })).reverse();
    this.#apply([{ type: 'adoptRules', level: commandLevel }]);
    for (let first = 0; first < this.#night.jobs; first += JOBS_PER_COMMAND) {
      const length = Math.min(JOBS_PER_COMMAND, this.#night.jobs - first);
      const jobs = Array.from({ length }, (_, at) => ({ ...this.#job, name: jobName(customerJob(first + at)) }));
      const changes = this.#apply(jobs.map((job) => ({ type: 'setJob', nowMs, job, next })));
      this.#groups.push(changes.flatMap((change) => (change.type === 'jobSet' ? change.schedule : [])));
      for (const { name } of jobs) this.#ledger.runs.days.set(name, days);
    }
  }

  runJobs(hour: number): void {
    const scheduledAtMs = this.#dueMs(hour);
    const next = this.#rules.next(this.#job, this.#dueMs(0), scheduledAtMs);
    const targets = [{ node: this.#node, epoch: epoch(1) }];
    for (const [at, group] of this.#groups.entries()) {
      const startMs = wallMs(scheduledAtMs + at * 100);
      const items = group.map(({ name, scheduleRevision }) => ({
        name,
        scheduleRevision,
        scheduledAtMs,
        targets,
        next,
      }));
      const changes = this.#apply([{ type: 'launch', nowNs: wallNsOf(startMs), items }]);
      const starts = changes.flatMap((change) => (change.type === 'attemptOpened' ? change.start : []));
      assert(starts.length === group.length, 'all jobs must start');
      const results = starts.map((start) => resultOf(start, startMs, hour === this.#night.hours));
      this.#apply([{ type: 'finish', nowNs: wallNsOf(wallMs(startMs + DURATION_MS)), items: results }]);
    }
  }

  #dueMs(hour: number) {
    return wallMs(this.#night.lastDueMs - (this.#night.hours - hour) * HOUR_MS);
  }

  #apply(commands: readonly Command[]): readonly Change[] {
    const changes: Change[] = [];
    for (const command of commands) {
      this.#index += 1;
      // With the name of the real node, its first commands would count as repetitions of these.
      const origin = { node: nodeName('night'), actor: 'api', epoch: 1, sequence: this.#index };
      const result = applyCommand(this.#ledger, logIndex(this.#index), origin, command, changes);
      assert(result.type !== 'refused', `the command ${command.type} must be accepted`);
    }
    this.#store.publish(stateWrites(this.#ledger.drain(), logIndex(this.#index)));
    return changes;
  }
}

function resultOf({ job, stamp, node }: AttemptStart, startMs: number, hasFailed: boolean): FinishItem {
  const endMs = wallMs(startMs + DURATION_MS);
  const times = { startedAtNs: wallNsOf(wallMs(startMs)), finishedAtNs: wallNsOf(endMs), retryAtMs: endMs };
  const output = new TextEncoder().encode(hasFailed ? 'the database is not available\n' : '{"invoices":3}\n');
  const result = { job, stamp, node, ...times, output, droppedBytes: 0 };
  if (!hasFailed) return { ...result, outcome: 'success' };
  const ending = explainEnding({ code: 'http_status', value: '500' }, { job, error: 'status 500', output });
  return { ...result, outcome: 'failed', ending };
}
