import { expect } from 'vitest';
import { jobName } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { forgetful } from './jobs.ts';
import { promised } from './promised.ts';
import type { Begun, SimulatedMachine } from './simulated-executor.ts';
import type { Tally } from './tally.ts';

/**
 * Time until old attempts are deleted: a tenth of their maximum age, a second until the next check, and a second for
 * the log.
 */
const agedWithinMs = 3_000;

/** Without `retention`, this many failed attempts stay beside the others. */
const keptFailures = 10;

const idOf = ({ stamp, node }: AttemptRecord): string => `${stamp}-${node}`;

/**
 * Checks which attempts are stored for jobs that only store a few. Remembers what it has seen, because the state
 * doesn't contain deleted attempts.
 */
export class RetentionWatch {
  readonly #tally: Tally;
  /** For each job, the number of ended attempts according to its counters, at the last check. */
  readonly #endsCounted = new Map<string, number>();
  /** For each job, all attempts that were seen after their end. */
  readonly #ended = new Map<string, Set<string>>();
  /** The attempts that existed at the last check. */
  readonly #seen = new Map<string, readonly AttemptRecord[]>();

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  /**
   * Can be called at any time. The counts match the records, running attempts aren't deleted, and the counters
   * include deleted attempts.
   */
  check(reader: StateReader, machine: SimulatedMachine): void {
    for (const { name } of forgetful) {
      const job = reader.job(name);
      if (job !== undefined) this.checkJob(job, reader.attemptsOfJob(job.name), machine);
    }
  }

  checkJob(job: JobRecord, records: readonly AttemptRecord[], machine: SimulatedMachine): void {
    if (!forgetful.some(({ name }) => name === job.name)) return;
    const running = records.filter(({ state }) => state.result === 'running').map(idOf);
    if (job.attemptsKept !== records.length || job.attemptsRunning !== running.length) {
      const counted = `${job.attemptsKept} executions counted, ${job.attemptsRunning} running`;
      expect.fail(`${job.name}: ${counted}, not ${records.length} and ${running.length}`);
    }
    const known = new Set(records.map(idOf));
    const ended = this.#ended.get(job.name) ?? new Set();
    const endsCounted = job.successCount + job.errorCount;
    // One command may record an attempt as lost and drop it, if newer ones fill the history.
    const hasEnded = endsCounted > (this.#endsCounted.get(job.name) ?? 0);
    this.#endsCounted.set(job.name, endsCounted);
    for (const record of this.#seen.get(job.name) ?? []) {
      if (known.has(idOf(record))) continue;
      // An attempt that was recorded as lost may still be running on a node without contact to the others.
      const mayRun = firstResultOf(record) === 'lost' || hasEnded || !machine.isRunning(idOf(record));
      if (!mayRun) expect.fail(`${job.name}: ${idOf(record)} was deleted while it was running`);
      if (record.state.result !== 'running') this.#tally.count('retention: ended execution deleted');
    }
    for (const record of records) if (record.state.result !== 'running') ended.add(idOf(record));
    if (endsCounted < ended.size) expect.fail(`${job.name}: ${endsCounted} ends counted, not ${ended.size}`);
    this.#ended.set(job.name, ended);
    this.#seen.set(job.name, [...records]);
  }
}

/**
 * Must be called at the end, when nothing is running. All started attempts were counted, and no more of them are
 * stored than requested.
 */
export function checkRetention(reader: StateReader, begun: readonly Begun[], nowMs: number, tally: Tally): void {
  for (const { name, retention: wanted } of forgetful) {
    const job = reader.job(name);
    const started = begun.filter(({ jobName }) => jobName === name).length;
    const ended = (job?.successCount ?? 0) + (job?.errorCount ?? 0);
    expect(ended, `${name}: ends counted`).toBeGreaterThanOrEqual(started);
    const records = reader.attemptsOfJob(jobName(name));
    const limit = job?.retention?.count ?? promised.attemptsPerJob;
    const failures = records.filter(({ state }) => state.result !== 'success').length;
    const extra = job?.retention === null ? Math.min(failures, keptFailures) : 0;
    // The latest run is always kept, also if it has more attempts than the limit.
    const earlier = records.filter(({ runStamp }) => records.some((other) => other.runStamp > runStamp));
    // Old attempts are removed in groups of a tenth of the limit.
    if (earlier.length > 0)
      expect(records.length - extra, `${name}: executions kept`).toBeLessThan(limit + Math.max(1, limit / 10));
    // The clients never change the retention of this job.
    if (wanted === null)
      expect(records.length, `${name}: executions kept`).toBeGreaterThanOrEqual(
        Math.min(ended, promised.attemptsPerJob),
      );
    tally.count(wanted === null ? 'retention: default count not exceeded' : 'retention: count not exceeded');
    if ((wanted?.age ?? null) === null) continue;
    const endedBefore = BigInt(nowMs - agingMs - agedWithinMs) * 1_000_000n;
    const tooOld = earlier.filter(({ finishedAtNs }) => finishedAtNs < endedBefore);
    expect(tooOld.map(idOf), `${name}: executions above the maximum age`).toEqual([]);
    tally.count('retention: age not exceeded');
  }
}

/** Maximum age of the attempts of the job `aging`. */
const agingMs = 8_000;
