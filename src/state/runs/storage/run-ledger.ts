import { assert } from '../../../common/assert.ts';
import { type JobName, type NodeName, type Stamp, stamp as stampOf, wallMsOf } from '../../../common/units.ts';
import { withFields } from '../../../common/with-fields.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Overlay, OverlayTable, TableReader } from '../../machine/overlay.ts';
import { plainOutput } from '../../outputs/compressed-outputs.ts';
import { withheldOutput } from '../../outputs/withheld-output.ts';
import { utcZone, type Zone } from '../../schedules/local-time.ts';
import { DayLedger } from '../days/day-ledger.ts';
import { noteDeletedAttempt } from '../history/attempt-counts.ts';
import { HistoryLedger } from '../history/history.ts';
import { replacesResult } from '../history/outcome-ranges.ts';
import { PlanLedger } from '../planned/plan-ledger.ts';
import { hasBegun, isApart, isOpenRun } from '../planned/planned-record.ts';
import {
  type AttemptRecord,
  absentRuns,
  keyOfAttempt,
  keyOfRun,
  outputKey,
  type Run,
  type RunRef,
  startedRuns,
} from '../records.ts';
import { isRunResult } from '../results/run-results.ts';
import {
  ATTEMPTS_PER_READ,
  attemptsOf,
  findAttempt,
  isEarlier,
  type VisitAttempt,
  visitAttemptsOfJob,
} from './attempt-reads.ts';

export const limits = {
  /** Number of attempts in the record of a run. With more, each end of an attempt would rewrite all the others. */
  attemptsInRun: 8,
  /** Maximum length of an output that is stored with its attempt, in bytes. Everything that reads runs reads it too. */
  shortOutputBytes: 256,
  /** Maximum number of ranges of due times in the record of runs that didn't start. Earlier ones move to the history. */
  rangesInRun: 32,
} as const;

const isSameRun = (a: RunRef, b: RunRef): boolean => a.runStamp === b.runStamp && a.job === b.job;

/** The end of an attempt needs the same record as its start. In a burst of planned runs, retention follows within a second. */
const isReadAgainSoon = (run: Run): boolean =>
  hasBegun(run) && (run.plan === undefined ? run.result === null : !isApart(run));

const never = (): boolean => false;

/** Stores runs with their attempts and outputs. When a record is deleted, the history and the statistics count it. */
export class RunLedger {
  readonly history: HistoryLedger;
  readonly days: DayLedger;
  readonly plans: PlanLedger;
  readonly reads: Pick<TableReader, 'get' | 'scan'>;
  readonly #runs: OverlayTable<Run>;
  readonly #attempts: OverlayTable<AttemptRecord>;
  readonly #outputs: OverlayTable<Uint8Array>;
  readonly #deletedMinutes: OverlayTable<readonly number[]>;
  /** The attempts of the last run on many nodes that was read. Late failures of its nodes need all of them again. */
  #cached: { readonly run: RunRef; attempts: readonly AttemptRecord[] } | null = null;

  constructor(overlay: Overlay, zoneOf: (job: JobName) => Zone = () => utcZone) {
    this.#runs = overlay.table('runs', isReadAgainSoon);
    this.#attempts = overlay.table('attempts', ({ state }) => state.result === 'running');
    this.#outputs = overlay.table('outputs', never);
    this.#deletedMinutes = overlay.table('deletedMinutes');
    this.days = new DayLedger(overlay, zoneOf);
    this.history = new HistoryLedger(overlay, this.days);
    this.plans = new PlanLedger(overlay);
    this.reads = {
      get: (table, key) => overlay.table(table).get(key),
      scan: (table, prefix, visit, from) => overlay.table(table).visit(prefix, visit, from),
    };
  }

  get({ job, runStamp }: RunRef): Run | undefined {
    return this.#runs.get(keyOfRun(job, runStamp));
  }

  /** Returns the run unless it has ended, or sleeps in a record of its own. */
  open(ref: RunRef): Run | undefined {
    const run = this.get(ref);
    return run !== undefined && isOpenRun(run) ? run : undefined;
  }

  /** Stores a run that begins. Its stamp must be new. */
  add(run: Run): void {
    this.#runs.add(keyOfRun(run.job, run.runStamp), run);
  }

  /** Replaces a run that `get` has returned since the last change of its attempts, or stores one that was restored. */
  put(run: Run): void {
    if (!isOpenRun(run) && run.attempts.length === 0 && run.more === undefined) this.remove(run);
    else this.#runs.put(keyOfRun(run.job, run.runStamp), run);
  }

  change(ref: RunRef, change: (run: Run) => Run): void {
    const run = this.get(ref);
    if (run !== undefined) this.put(change(run));
  }

  /** Removes an open run that has no attempts, and that continues as a record of its own. */
  takeOpen(ref: RunRef): void {
    this.#runs.delete(keyOfRun(ref.job, ref.runStamp), this.get(ref));
  }

  /** Deletes a run that has no attempts. If it never started, another record explains why. */
  remove(run: Run, before: Run | undefined = this.get(run)): void {
    this.#runs.delete(keyOfRun(run.job, run.runStamp), before);
    if (!isRunResult(run.result)) return;
    if (replacesResult(run)) this.#countAbsence(run);
    this.history.add(run);
  }

  /** Moves the due times of the runs that didn't start to the history, if the result of this run replaces one of them. */
  #countAbsence({ job, scheduledAtMs }: Run): void {
    this.visitAbsences(job, (run) => {
      const { absence } = run;
      if (absence?.times.some(({ firstMs, lastMs }) => firstMs <= scheduledAtMs && scheduledAtMs <= lastMs) !== true)
        return true;
      this.history.add(run);
      this.putAbsence({ ...run, absence: { ...absence, times: [] } }, this.absence(run));
      return true;
    });
  }

  /** Visits the runs of a job that have begun, oldest first. With `from`, starts at this stamp. */
  visit(job: JobName, visit: (run: Run) => boolean, from?: Stamp): void {
    this.#runs.visit(startedRuns(job), (_, run) => visit(run), from === undefined ? null : keyOfRun(job, from));
  }

  /** Returns the unfinished runs of a job. `most`: their number, if it is known. */
  openRuns(job: JobName, most = Number.POSITIVE_INFINITY, from?: Stamp): readonly Run[] {
    const open: Run[] = [];
    const collect = (run: Run): boolean => {
      if (isOpenRun(run)) open.push(run);
      return open.length < most;
    };
    if (most > 0) this.visit(job, collect, from);
    // `put` needs runs from `get`, because the timeline must know what they replace.
    return open.map((run) => this.get(run) ?? run);
  }

  /** Returns the oldest unfinished run from this stamp on. The runs of a burst have consecutive stamps, and need no search. */
  firstOpenRun(job: JobName, from: Stamp): Run | undefined {
    const next = this.open({ job, runStamp: from }) ?? this.open({ job, runStamp: stampOf(from + 1n) });
    return next ?? this.openRuns(job, 1, from)[0];
  }

  /** Like `openRuns`, without reading the runs that have ended before them. */
  openRunsOf({
    name,
    openRuns,
    oldestOpenRun,
  }: Pick<JobRecord, 'name' | 'openRuns' | 'oldestOpenRun'>): readonly Run[] {
    return this.openRuns(name, openRuns, oldestOpenRun);
  }

  attempt(job: JobName, at: Stamp, node: NodeName): AttemptRecord | undefined {
    return findAttempt(this.reads, job, at, node);
  }

  attemptsOfRun(ref: RunRef): readonly AttemptRecord[] {
    const run = this.get(ref);
    if (run === undefined) return [];
    if ((run.more?.count ?? 0) < ATTEMPTS_PER_READ) return attemptsOf(this.reads, run);
    if (this.#cached === null || !isSameRun(this.#cached.run, run))
      this.#cached = { run: { job: run.job, runStamp: run.runStamp }, attempts: attemptsOf(this.reads, run) };
    return this.#cached.attempts;
  }

  forgetCached(): void {
    this.#cached = null;
  }

  #changeCached(record: AttemptRecord): void {
    const cached = this.#cached;
    if (cached === null || !isSameRun(cached.run, record)) return;
    const at = cached.attempts.findIndex(({ stamp, node }) => node === record.node && stamp === record.stamp);
    if (at < 0) this.forgetCached();
    else cached.attempts = cached.attempts.with(at, record);
  }

  visitAttemptsOfJob(job: JobName, visit: VisitAttempt): void {
    visitAttemptsOfJob(this.reads, job, visit);
  }

  attemptsOfJob(job: JobName): readonly AttemptRecord[] {
    const attempts: AttemptRecord[] = [];
    this.visitAttemptsOfJob(job, (record) => attempts.push(record) > 0);
    return attempts;
  }

  /** Adds an attempt to its run, and stores both. */
  storeAttempt(run: Run, record: AttemptRecord): void {
    this.#changeCached(record);
    const { attempts, more } = run;
    if (record.stamp === run.runStamp && record.attempt === 1 && attempts.length < limits.attemptsInRun) {
      this.put({ ...run, attempts: [...attempts, record].sort((a, b) => (isEarlier(a, b) ? -1 : 1)) });
      return;
    }
    const lastStamp = more !== undefined && more.lastStamp > record.stamp ? more.lastStamp : record.stamp;
    this.put({ ...run, more: { count: (more?.count ?? 0) + 1, lastStamp } });
    this.#attempts.put(keyOfAttempt(record.job, record.stamp, record.node), record);
  }

  /** Replaces an attempt. */
  putAttempt(record: AttemptRecord): void {
    this.#changeCached(record);
    const run = record.stamp === record.runStamp ? this.get(record) : undefined;
    const at = run?.attempts.findIndex(({ node }) => node === record.node) ?? -1;
    if (run !== undefined && at >= 0) {
      this.put({ ...run, attempts: run.attempts.with(at, record) });
      return;
    }
    const key = keyOfAttempt(record.job, record.stamp, record.node);
    this.#attempts.put(key, record, this.#attempts.get(key));
  }

  output(record: AttemptRecord): Uint8Array {
    if (record.failedProcessor !== undefined) return withheldOutput(record.failedProcessor);
    return record.shortOutput ?? plainOutput(record, this.#outputs.get(outputKey(record)));
  }

  /** Stores a long output. Returns the record, which contains a short one. */
  withOutput(record: AttemptRecord, output: Uint8Array): AttemptRecord {
    if (output.length > limits.shortOutputBytes || record.compressedBytes !== undefined)
      this.#outputs.put(outputKey(record), output);
    else if (output.length > 0) return withFields(record, { shortOutput: output });
    return record;
  }

  /**
   * Deletes an attempt with its output. A run that has ended is deleted with its last attempt. `visited`: the run that
   * `visitAttemptsOfJob` has passed with it, which saves reading it again.
   */
  deleteAttempt(record: AttemptRecord, visited?: Run): void {
    this.deleteOutput(record);
    this.deleteWithoutOutput(record, visited);
  }

  deleteOutput(record: AttemptRecord): void {
    if (record.outputBytes > 0 && record.shortOutput === undefined) this.#outputs.delete(outputKey(record));
  }

  deleteWithoutOutput(record: AttemptRecord, visited?: Run): void {
    this.forgetCached();
    if (record.state.result !== 'running')
      noteDeletedAttempt(this.#deletedMinutes, record.job, wallMsOf(record.finishedAtNs));
    this.days.addAttempt(record);
    if (
      visited !== undefined &&
      visited.result !== null &&
      visited.attempts.length === 1 &&
      visited.more === undefined
    ) {
      this.remove({ ...visited, attempts: [] }, visited);
      return;
    }
    const run = this.get(record);
    assert(run !== undefined, 'each attempt must belong to a run');
    const attempts = run.attempts.filter(({ stamp, node }) => stamp !== record.stamp || node !== record.node);
    if (attempts.length < run.attempts.length) {
      this.put({ ...run, attempts });
      return;
    }
    this.#attempts.delete(keyOfAttempt(record.job, record.stamp, record.node), record);
    const { more, ...rest } = run;
    this.put(more === undefined || more.count === 1 ? rest : { ...rest, more: { ...more, count: more.count - 1 } });
  }

  absence({ job, runStamp }: RunRef): Run | undefined {
    return this.#runs.get(absentRuns(job) + runStamp);
  }

  /** Stores the record of runs that didn't start. `earlier`: the record that it replaces, from `absence`. */
  putAbsence(run: Run, earlier?: Run): void {
    const { job, runStamp, absence } = run;
    const isFull = absence !== undefined && absence.times.length > limits.rangesInRun;
    if (isFull) this.history.add(run);
    const stored = isFull ? { ...run, absence: { ...absence, times: [] } } : run;
    if (earlier === undefined) this.#runs.add(absentRuns(job) + runStamp, stored);
    else this.#runs.put(absentRuns(job) + runStamp, stored, earlier);
  }

  /** Visits the runs of a job that didn't start, oldest first. */
  visitAbsences(job: JobName, visit: (run: Run) => boolean): void {
    this.#runs.visit(absentRuns(job), (_, run) => visit(run));
  }

  /** Deletes the record of runs that didn't start. If they are due again, the history doesn't count them. */
  deleteAbsence(run: Run, isDueAgain = false): void {
    this.#runs.delete(absentRuns(run.job) + run.runStamp, run);
    if (isDueAgain) return;
    this.history.add(run);
  }

  forgetDeletedAttempts(job: JobName): void {
    if (this.#deletedMinutes.get(job) !== undefined) this.#deletedMinutes.delete(job);
  }

  deleteAbsences(job: JobName): void {
    this.visitAbsences(job, (run) => {
      this.deleteAbsence(run);
      return true;
    });
  }
}
