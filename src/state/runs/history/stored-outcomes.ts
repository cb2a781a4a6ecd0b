import { type JobName, type Stamp, type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { exactRanges } from '../../schedules/exact-ranges.ts';
import { runLimits } from '../limits.ts';
import type { Reason } from '../reasons/reasons.ts';
import {
  type AttemptRecord,
  absentRuns,
  type DueOutcome,
  keyOfRun,
  keyOfRunsSince,
  type LateStartCause,
  type Run,
  startedRuns,
} from '../records.ts';
import { hasSucceeded, isRunResult } from '../results/run-results.ts';
import { isRequestedRun } from '../runs.ts';
import { peekScheduledResult } from '../storage/run-codec.ts';
import type { HistoryRecord, OutcomeRange } from './history-records.ts';
import { addRun, addScheduledResult, findRange, includesTime, isDueOutcome } from './outcome-ranges.ts';

/** Several due times with the same result. */
export type DueRange = OutcomeRange & { readonly kind: DueOutcome };

/** A due time in ms, or a run. */
type Since = number | Stamp;

export type OutcomeReads = Pick<StateReads, 'list' | 'scan' | 'get'> & Partial<Pick<StateReads, 'scanEncoded'>>;

/**
 * Returns the results of a job's runs, in the order in which they were recorded: those of deleted runs, and those in the
 * records of the stored ones. Runs before `since` may be missing. `isCut`: whether the job has run so
 * often that its history was overwritten.
 */
export function readOutcomes(
  state: Omit<OutcomeReads, 'list'>,
  job: JobName,
  since: Since = 0,
  progress = state.get('progress', job),
) {
  const records: HistoryRecord[] = [];
  state.scan('history', `${job}\0`, (_, record) => {
    records.push(record);
    return true;
  });
  records.sort((a, b) => a.ordinal - b.ordinal);
  const ranges = records.flatMap((record) => record.ranges);
  const add = (_: string, run: Run): boolean => {
    addRun(ranges, run, true);
    return true;
  };
  const addEncoded = (bytes: Uint8Array, decode: () => Run): boolean => {
    const scheduled = peekScheduledResult(bytes);
    if (scheduled === null) addRun(ranges, decode(), true);
    else addScheduledResult(ranges, scheduled);
    return true;
  };
  if (progress?.notesKept !== 0) state.scan('runs', absentRuns(job), add);
  const prefix = startedRuns(job);
  const from = typeof since === 'bigint' ? keyOfRun(job, since) : keyOfRunsSince(job, since);
  if (progress?.attemptsKept !== 0) {
    // The state machine reads records that aren't encoded yet.
    if (state.scanEncoded === undefined) state.scan('runs', prefix, add, from);
    else state.scanEncoded('runs', prefix, addEncoded, from);
  }
  return { ranges, isCut: records.some(({ ordinal }) => ordinal > runLimits.outcomeRecordsPerJob) };
}

export const isRepetitionOf = (range: OutcomeRange, dueMs: WallMs, runStamp: Stamp | undefined): boolean =>
  range.kind === 'repeated' && includesTime(range, dueMs) && (range.runStamp ?? runStamp) === runStamp;

/** The results of a job's runs, by due time. */
export class StoredOutcomes {
  /** Latest first. */
  readonly #ranges: readonly OutcomeRange[];
  readonly #job: JobName;
  readonly #rules: Pick<JobRules, 'dueTimes'>;

  constructor(state: OutcomeReads, job: JobName, rules: Pick<JobRules, 'dueTimes'>, since: Since = 0) {
    [this.#job, this.#rules] = [job, rules];
    this.#ranges = readOutcomes(state, job, since).ranges.reverse();
  }

  /**
   * Returns the result of the run for a due time, or null if it isn't stored. If the run was repeated successfully, this
   * is still the first result.
   */
  of(dueMs: WallMs): DueRange | null {
    const found = findRange(this.#ranges, dueMs, isDueOutcome) as DueRange | null;
    if (found?.schedule === undefined) return found;
    const exact = exactRanges(this.#rules, this.#job, [found], { fromMs: dueMs, toMs: wallMs(dueMs + 1) });
    return exact.length === 0 ? null : found;
  }

  /** Whether a backfill or rerun has repeated the run of a due time successfully. `runStamp`: the run, if it is known. */
  isRepeated(dueMs: WallMs, runStamp?: Stamp): boolean {
    return this.#ranges.some((range) => isRepetitionOf(range, dueMs, runStamp));
  }

  /** Returns the requested runs whose repetition has succeeded. */
  repeatedRuns(): ReadonlySet<Stamp> {
    return new Set(this.#ranges.flatMap(({ kind, runStamp }) => (kind === 'repeated' ? (runStamp ?? []) : [])));
  }

  /** Whether a run for this time has ended, even if the time was skipped at first. */
  hasRunFor(atMs: WallMs): boolean {
    const isOfRun = (kind: OutcomeRange['kind']): boolean =>
      kind === 'repeated' || (isDueOutcome(kind) && isRunResult(kind));
    return findRange(this.#ranges, atMs, isOfRun) !== null;
  }

  /** Returns why the work of a time is no longer needed, if it was settled or dismissed. */
  settlementOf(atMs: WallMs): Reason | undefined {
    return findRange(this.#ranges, atMs, (kind) => kind === 'settled')?.reason;
  }

  /** Returns what the run of a due time had to wait for, or null if it didn't have to wait. */
  waitOf(dueMs: WallMs): LateStartCause | null {
    const waited = findRange(this.#ranges, dueMs, (kind) => kind === 'waited');
    return waited?.waitedFor ?? null;
  }

  /** Returns the last due time whose result is stored. Null if there is none. */
  latestMs(): WallMs | null {
    const latest = Math.max(...this.#ranges.map(({ lastMs }) => lastMs));
    return Number.isFinite(latest) ? wallMs(latest) : null;
  }

  /** Returns the results of all due times from `fromMs` (inclusive) to `toMs` (exclusive), latest first. */
  between(fromMs: WallMs, toMs: WallMs): readonly DueRange[] {
    return exactRanges(this.#rules, this.#job, this.#ranges, { fromMs, toMs }).filter(
      (range): range is DueRange => isDueOutcome(range.kind) && range.lastMs >= fromMs && range.firstMs < toMs,
    );
  }
}

/** Maximum number of runs to read in order to find the one with a due time. If it began late, others come before it. */
const SEARCHED_RUNS = 50;

interface WantedRun {
  readonly job: JobName;
  readonly dueMs: WallMs;
  readonly runStamp?: Stamp | undefined;
  /** Only an attempt on this node is wanted, whatever the result of the whole run is. */
  readonly node?: string | undefined;
}

/**
 * Finds the last successful attempt of the run with this due time or, if `hasFailed` is true, the last one that didn't
 * succeed. Undefined if it is no longer stored. `runStamp`: the run, if it is known. `mayBeRequested`:
 * whether any requested run with this time will do.
 */
export function findAttemptById(
  state: Pick<StateReads, 'scan' | 'run'>,
  { job, dueMs, runStamp, node }: WantedRun,
  hasFailed: boolean,
  mayBeRequested = true,
): AttemptRecord | undefined {
  let found = runStamp;
  let left = SEARCHED_RUNS;
  const visit = (_: string, run: Run): boolean => {
    if (
      run.scheduledAtMs === dueMs &&
      run.result !== null &&
      (mayBeRequested || !isRequestedRun(run)) &&
      (node !== undefined || (run.result === 'succeeded') !== hasFailed)
    )
      found = run.runStamp;
    left -= 1;
    return found === undefined && left > 0;
  };
  if (found === undefined) state.scan('runs', startedRuns(job), visit, keyOfRunsSince(job, dueMs));
  const attempts = found === undefined ? [] : (state.run({ job, runStamp: found })?.allAttempts ?? []);
  return attempts.findLast((one) => (node ?? one.node) === one.node && hasSucceeded(one) !== hasFailed);
}
