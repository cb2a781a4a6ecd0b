import { type JobName, type NodeName, type Stamp, type WallMs, wallMs } from '../../../common/units.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import { includesTime } from '../history/outcome-ranges.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { isBlocked, type Reason } from '../reasons/reasons.ts';
import { isFailedResult } from '../results/run-results.ts';
import { countIn, type Period, type ReportedOutcome, reasonOf, reportedOutcomeOf, timesIn } from './due-times.ts';

/** `recovered`: the run failed or was missed, but another run has done its work since. */
export type RunStatus = Exclude<ReportedOutcome, 'partially_failed' | 'lost'> | 'recovered';

export interface ReportedRun {
  readonly job: JobName;
  readonly owner: string;
  /** When the run was due, or when a user or another job started it. */
  readonly atMs: WallMs;
  readonly result: ReportedOutcome;
  readonly status: RunStatus;
  /** Why the run was stopped, missed or skipped. */
  readonly reason: string;
  /** Why the run didn't start. */
  readonly obstacle: Reason | undefined;
  /** Only known for stored runs that weren't scheduled. */
  readonly runStamp: Stamp | undefined;
  /** For a successful run: the nodes whose parts are still not done. */
  readonly missingNodes: readonly NodeName[] | undefined;
}

export interface RunLists {
  /** The number of runs with each status. Blocked runs aren't counted as missed here. */
  readonly statuses: Readonly<Record<RunStatus | 'blocked', number>>;
  /** The latest runs with each status, latest first. Those with the same time are sorted by job. */
  readonly runs: ReadonlyMap<RunStatus, readonly ReportedRun[]>;
}

const noTimes: ReadonlySet<WallMs> = new Set();

export const isSuccess = ({ kind, isTrial }: OutcomeRange): boolean => kind === 'succeeded' && isTrial !== true;

/** Returns the work that is only missing on some nodes, while its run has succeeded on the others. */
export const missedPartsOf = (notDone: readonly NotDoneRun[], ranges: readonly OutcomeRange[]): readonly NotDoneRun[] =>
  notDone.filter(
    ({ nodes, atMs }) => nodes !== undefined && ranges.some((range) => isSuccess(range) && includesTime(range, atMs)),
  );

/** Counts the runs of a period by status, and collects the latest `length` of each. */
export class RunListBuilder {
  readonly #period: Period;
  readonly #length: number;
  readonly #statuses = { succeeded: 0, failed: 0, recovered: 0, stopped: 0, missed: 0, blocked: 0, skipped: 0 };
  readonly #runs = new Map<RunStatus, LatestRuns>();

  constructor(period: Period, length: number) {
    this.#period = period;
    this.#length = length;
  }

  finish(): RunLists {
    return {
      statuses: this.#statuses,
      runs: new Map([...this.#runs].map(([status, runs]) => [status, runs.finish()])),
    };
  }

  add(job: JobName, owner: string, ranges: readonly OutcomeRange[], notDone: readonly NotDoneRun[]): void {
    const repetitions = ranges.filter(({ kind }) => kind === 'repeated');
    const parts = missedPartsOf(notDone, ranges);
    for (const range of ranges) {
      const result = reportedOutcomeOf(range);
      const count = countIn(range, this.#period);
      if (result === null || count === 0) continue;
      const repeated = this.#repeatedTimes(range, repetitions, notDone);
      const status = isFailedResult(result) ? 'failed' : result;
      const isBlockedRun = status === 'missed' && isBlocked(range.reason);
      this.#statuses[isBlockedRun ? 'blocked' : status] += count - repeated.size;
      this.#statuses.recovered += repeated.size;
      const runAt = (atMs: WallMs): ReportedRun => ({
        job,
        owner,
        atMs,
        result,
        status: repeated.has(atMs) ? 'recovered' : status,
        reason: reasonOf(range),
        obstacle: result === 'missed' || result === 'skipped' ? range.reason : undefined,
        runStamp: range.runStamp,
        missingNodes: result === 'succeeded' ? parts.find((part) => part.atMs === atMs)?.nodes : undefined,
      });
      this.#listOf(status).add(job, range, repeated, runAt);
      for (const atMs of repeated)
        this.#listOf('recovered').add(job, { ...range, firstMs: atMs, lastMs: atMs, count: 1 }, noTimes, runAt);
    }
  }

  #listOf(status: RunStatus): LatestRuns {
    const runs = this.#runs.get(status) ?? new LatestRuns(this.#period, this.#length);
    this.#runs.set(status, runs);
    return runs;
  }

  /** Returns the times of failed and missed runs whose work another run has done. */
  #repeatedTimes(
    range: OutcomeRange,
    repetitions: readonly OutcomeRange[],
    notDone: readonly NotDoneRun[],
  ): ReadonlySet<WallMs> {
    const result = reportedOutcomeOf(range);
    const isUndone = isFailedResult(result) || result === 'missed';
    if (!isUndone || range.isTrial === true || repetitions.length === 0) return noTimes;
    const isOwn = ({ runStamp }: { readonly runStamp?: Stamp }): boolean =>
      range.runStamp === undefined || (runStamp ?? range.runStamp) === range.runStamp;
    const { fromMs, toMs } = this.#period;
    const period = { fromMs: wallMs(Math.max(fromMs, range.firstMs)), toMs: wallMs(Math.min(toMs, range.lastMs + 1)) };
    const times = new Set(
      repetitions.filter(isOwn).flatMap((one) => [...timesIn(one, period)].filter((atMs) => includesTime(range, atMs))),
    );
    // The work may have failed again afterwards.
    if (times.size > 0) for (const run of notDone) if (isOwn(run)) times.delete(run.atMs);
    return times;
  }
}

type Position = Pick<ReportedRun, 'atMs' | 'job'>;

/** All pages of a list must have the same order, in whichever order the jobs were read. */
const latestFirst = (a: Position, b: Position): number =>
  b.atMs - a.atMs || Number(a.job > b.job) - Number(a.job < b.job);

class LatestRuns {
  readonly #period: Period;
  readonly #length: number;
  #runs: ReportedRun[] = [];
  /** Set when there are enough runs. Those after this one are then ignored. */
  #last: Position | undefined;

  constructor(period: Period, length: number) {
    this.#period = period;
    this.#length = length;
  }

  add(job: JobName, range: OutcomeRange, leftOut: ReadonlySet<WallMs>, runAt: (atMs: WallMs) => ReportedRun): void {
    if (!this.#fits({ job, atMs: range.lastMs })) return;
    let left = this.#length;
    for (const atMs of timesIn(range, this.#period)) {
      if (left === 0 || !this.#fits({ job, atMs })) break;
      if (leftOut.has(atMs)) continue;
      left -= 1;
      this.#runs.push(runAt(atMs));
    }
    // Only sorts when there are twice as many runs as needed, because sorting more often would take longer.
    if (this.#runs.length >= 2 * this.#length) this.finish();
  }

  finish(): readonly ReportedRun[] {
    this.#runs = this.#runs.sort(latestFirst).slice(0, this.#length);
    this.#last = this.#runs[this.#length - 1];
    return this.#runs;
  }

  #fits(position: Position): boolean {
    return this.#last === undefined || latestFirst(position, this.#last) < 0;
  }
}
