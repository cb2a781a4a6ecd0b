import { type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { hasDueTimes } from '../../../schedule/kinds.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { awaitsAll, lineOf, parentRecordsOf } from '../chains/after.ts';
import { currentGapMs, forDueTime } from '../launch/purposes.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import { type Period, timesIn } from '../report/due-times.ts';
import { createdMsOf, dueFatesOf, excusedCycles, type FateReads, nextDueMsOf, timesAfterPauses } from './owed-times.ts';

/** What a job had to do in a period. */
type Expectation =
  /** No schedule leads to the job. */
  | { readonly type: 'unscheduled' }
  /** It wasn't due, or a person has excused each time. */
  | { readonly type: 'nothing' }
  /** `dueMs`: the latest due time that is owed. A success for `enoughMs` or a later time has done its work. */
  | { readonly type: 'owed'; readonly dueMs: WallMs; readonly enoughMs: number; readonly gapMs: number };
type Owed = Extract<Expectation, { type: 'owed' }>;

const NOTHING: Expectation = { type: 'nothing' };

/**
 * If a job has missed the deadline at the end of this period (`notify.done_by`), returns the due time whose work is missing.
 * The period begins at the deadline before. A job that is due exactly at a deadline has to meet the next one.
 */
export function findMissedDueTime(reads: FateReads, job: JobRecord, given: Period): WallMs | null {
  const { forMs, atMs } = job.lastDone ?? { forMs: 0, atMs: 0 };
  const hasDoneSome = forMs >= given.fromMs;
  const listed =
    hasDoneSome && forMs < given.toMs ? findNotDone(reads.state, job, forDueTime(wallMs(forMs))) : undefined;
  // People have already been told of a node that has been away for long.
  const lacksNodes = listed?.nodes !== undefined && listed.reason?.code !== 'nodes_long_away';
  if (lacksNodes) return wallMs(forMs);
  // Nobody needs an alarm for work that was done a little late.
  if (hasDoneSome && atMs > given.toMs) return null;
  if (hasDoneSome && isFoundWorkDone(reads, job, forMs)) return null;
  const period = { fromMs: wallMs(Math.max(given.fromMs, createdMsOf(reads, job))), toMs: given.toMs };
  const expected = new Expectations(reads).of(job, period);
  return expected.type === 'owed' && forMs < expected.enoughMs ? expected.dueMs : null;
}

/**
 * Whether a job before this one has had nothing to do since the work that this one has done. Such a job polls, for example
 * for a file, and its further due times expect nothing from the jobs after it.
 */
function isFoundWorkDone({ state }: FateReads, job: JobRecord, doneForMs: number): boolean {
  const ancestors = job.parentJob === '' ? [] : lineOf(state, job.name).slice(1);
  return ancestors.some(
    ({ lastDone }) => lastDone !== null && lastDone.realForMs < lastDone.forMs && lastDone.realForMs <= doneForMs,
  );
}

/** Remembers its answers, because many paths through a chain can lead to the same job. */
class Expectations {
  readonly #reads: FateReads;
  readonly #known = new Map<string, Expectation>();

  constructor(reads: FateReads) {
    this.#reads = reads;
  }

  of(job: JobRecord, period: Period): Expectation {
    const key = `${period.fromMs} ${period.toMs} ${job.name}`;
    const expected = this.#known.get(key) ?? this.#find(job, period);
    this.#known.set(key, expected);
    return expected;
  }

  #find(job: JobRecord, period: Period): Expectation {
    if (period.toMs <= period.fromMs) return NOTHING;
    const regular = job.parentJob === '' ? this.#ofSchedule(job, period) : this.#ofChild(job, period);
    const madeUp = timesAfterPauses(this.#reads, job, period).map((dueMs) => owed(job, dueMs));
    return latestOf([regular, ...madeUp]) ?? regular;
  }

  #ofSchedule(job: JobRecord, period: Period): Expectation {
    if (!hasDueTimes(job.schedule) && job.highWaterMs < period.fromMs) return { type: 'unscheduled' };
    const { highWaterMs } = job;
    // On most days, the job's own record has the answer.
    const isLastTime = highWaterMs < period.toMs && (nextDueMsOf(this.#reads, job) ?? period.toMs) >= period.toMs;
    if (isLastTime && highWaterMs < period.fromMs) return NOTHING;
    if (isLastTime && job.lastDone?.forMs === highWaterMs) return owed(job, highWaterMs);
    const latest = dueFatesOf(this.#reads, job, period).owed.flatMap((times) => {
      const [lastMs] = timesIn(times, period);
      return lastMs === undefined ? [] : [owed(job, lastMs)];
    });
    return latestOf(latest) ?? NOTHING;
  }

  #ofChild(job: JobRecord, period: Period): Expectation {
    const expected = this.#ofParents(job, period);
    if (expected.type !== 'owed') return expected;
    // A child is skipped when its parents end, which is after the time at which they were due.
    const excuse = excusedCycles(this.#reads, job).find(({ toMs }) => toMs >= expected.dueMs);
    if (excuse === undefined || excuse.fromMs >= period.toMs) return expected;
    const firstExcused = this.#ofParents(job, { ...period, toMs: wallMs(excuse.fromMs + 1) });
    if (firstExcused.type !== 'owed') return NOTHING;
    return this.of(job, { ...period, toMs: wallMs(Math.min(firstExcused.dueMs, period.toMs - 1)) });
  }

  #ofParents(job: JobRecord, period: Period): Expectation {
    const parents = parentRecordsOf(this.#reads.state, job);
    if (job.after?.on === 'failure' && !haveFailed(job, parents, period.fromMs)) return NOTHING;
    const scheduled = parents.map((parent) => this.of(parent, period)).filter(({ type }) => type !== 'unscheduled');
    if (scheduled.length === 0) return { type: 'unscheduled' };
    if (!awaitsAll(job)) return latestOf(scheduled) ?? NOTHING;
    const all = scheduled.filter(isOwed).sort((a, b) => a.dueMs - b.dueMs || b.gapMs - a.gapMs);
    const [earliest] = all;
    if (earliest === undefined || all.length < scheduled.length) return NOTHING;
    // A cycle has the earliest due time among its results. That of a more frequent parent can be a little earlier still.
    const before = { fromMs: wallMs(Math.floor(earliest.dueMs - earliest.gapMs / 2)), toMs: earliest.dueMs };
    const earlier = parents.map((parent) => this.of(parent, before)).filter(isOwed);
    return { ...earliest, enoughMs: Math.min(earliest.enoughMs, ...earlier.map(({ enoughMs }) => enoughMs)) };
  }
}

const owed = (job: JobRecord, dueMs: WallMs): Owed => ({
  type: 'owed',
  dueMs,
  enoughMs: dueMs,
  gapMs: currentGapMs(job),
});

const isOwed = (expected: Expectation): expected is Owed => expected.type === 'owed';

const latestOf = (all: readonly Expectation[]): Owed | undefined =>
  all.filter(isOwed).sort((a, b) => b.dueMs - a.dueMs)[0];

/** Whether the parents of a job that follows failures have given it a reason to start. */
function haveFailed(job: JobRecord, parents: readonly JobRecord[], sinceMs: WallMs): boolean {
  const hasFailed = ({ lastError }: JobRecord): boolean => lastError !== null && wallMsOfInstant(lastError) >= sinceMs;
  return awaitsAll(job) ? parents.every(hasFailed) : parents.some(hasFailed);
}
