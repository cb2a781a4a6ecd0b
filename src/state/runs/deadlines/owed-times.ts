import { stampOfText, type WallMs, wallMs, wallMsOf, wallNs } from '../../../common/units.ts';
import { hasDueTimes } from '../../../schedule/kinds.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import { selectsJob } from '../../jobs/job-selector.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { zoneSinceMs } from '../../settings/records.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import { type DueRange, type OutcomeReads, StoredOutcomes } from '../history/stored-outcomes.ts';
import { purposeOf, sourceOf } from '../launch/purposes.ts';
import { notDoneRuns } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { isExcuse } from '../reasons/reason-rows.ts';
import { keyOfRun, keyOfRunsSince, type Run, type RunNote, startedRuns } from '../records.ts';
import type { Period } from '../report/due-times.ts';
import { isFailedResult } from '../results/run-results.ts';
import { findPeriodReason, periodOf } from '../timing/period.ts';

/*
 * What the recorded fates of a job say about its due times. Only the next due time is computed, so an edit of the schedule
 * changes nothing that was already owed.
 */

export interface FateReads {
  readonly state: OutcomeReads & Pick<StateReads, 'job' | 'notes' | 'openRuns' | 'single'>;
  readonly rules: Pick<JobRules, 'dueTimes'>;
}

export type Times = Pick<OutcomeRange, 'firstMs' | 'lastMs' | 'count'>;

export interface DueFates {
  /** The due times whose work was expected, whatever has become of it. */
  readonly owed: readonly Times[];
  /** Those that a person has excused. */
  readonly excused: readonly Times[];
}

const single = (atMs: WallMs): Times => ({ firstMs: atMs, lastMs: atMs, count: 1 });

/** Returns the due times of a job that has a schedule. Ranges may reach beyond the period. */
export function dueFatesOf({ state, rules }: FateReads, job: JobRecord, { fromMs, toMs }: Period): DueFates {
  const outcomes = new StoredOutcomes(state, job.name, rules, fromMs).between(fromMs, toMs);
  const ranges = outcomes.filter((range) => isOfDueTimes(range) || repeatsDueTime(state, job, range));
  const open = job.openRuns === 0 ? [] : state.openRuns(job.name).filter(({ cause }) => cause === 'schedule');
  const awaitedPings = job.heartbeat === null ? [] : (state.get('pings', job.name)?.waiting ?? []);
  // A failed repetition takes the place of a due time's result in the history.
  const listed = job.notDone === null ? [] : notDoneRuns(state, job.name, 'due_time').filter(isFailedDueTime);
  const unfinished = [
    ...open.map(({ scheduledAtMs }) => scheduledAtMs),
    ...awaitedPings.map(({ dueMs }) => dueMs),
    ...listed.map(({ purpose }) => purpose.forMs),
    ...unlaunchedTime({ state, rules }, job, fromMs),
  ];
  const pending = unfinished.filter((atMs) => fromMs <= atMs && atMs < toMs).map(single);
  return {
    owed: [...ranges.filter(({ reason }) => !isExcuse(reason)), ...pending],
    excused: ranges.filter(({ reason }) => isExcuse(reason)),
  };
}

const isFailedDueTime = ({ purpose, state }: NotDoneRun): boolean =>
  sourceOf(purpose) === 'due_time' && isFailedResult(state === 'blocked' ? null : state);

/** After a dismissal, only the run itself shows that a failed repetition was for a due time. */
function repeatsDueTime(state: FateReads['state'], { name }: JobRecord, { kind, runStamp }: DueRange): boolean {
  const run = runStamp !== undefined && isFailedResult(kind) ? state.get('runs', keyOfRun(name, runStamp)) : undefined;
  const purpose = run && purposeOf(run);
  return purpose != null && sourceOf(purpose) === 'due_time';
}

const isOfDueTimes = ({ runStamp, isTrial, isRequest, reason }: OutcomeRange): boolean =>
  (runStamp ?? isTrial ?? isRequest ?? reason?.request) === undefined;

/** If the leader has stopped launching, the next due time never gets a record. */
function unlaunchedTime({ state, rules }: FateReads, job: JobRecord, fromMs: WallMs): readonly WallMs[] {
  const nextMs = nextDueMsOf({ state, rules }, job, fromMs);
  if (nextMs === null || job.skipsNext) return [];
  const isPaused = state
    .list('schedulePauses')
    .some(({ fromMs, untilMs, selector }) => fromMs <= nextMs && nextMs < untilMs && selectsJob(selector, job));
  return isPaused ? [] : [nextMs];
}

/** Returns the first due time from `fromMs` that has no fate yet. Null if the job isn't due again. */
export function nextDueMsOf({ state, rules }: FateReads, job: JobRecord, fromMs = 0): WallMs | null {
  if (job.disabled || job.parentJob !== '' || !hasDueTimes(job.schedule)) return null;
  const startsMs = periodOf(job).firstMs - 1;
  const sinceMs = zoneSinceMs(state.single('counters')?.timezone ?? null, job.timezone === '');
  const afterMs = wallMs(
    Math.max(job.highWaterMs, job.excusedUntilMs, job.effectiveFromMs, job.movedUntilMs, startsMs, sinceMs, fromMs - 1),
  );
  const [nextMs] = rules.dueTimes(job, job.anchorMs, afterMs);
  return nextMs !== undefined && findPeriodReason(job, nextMs) === null ? nextMs : null;
}

/** A run that makes up for a pause is owed when it begins. Returns the due times of those that began in the period. */
export function timesAfterPauses({ state }: FateReads, job: JobRecord, { fromMs, toMs }: Period): readonly WallMs[] {
  const times: WallMs[] = [];
  const visit = (_: string, run: Run): boolean => {
    const beganMs = wallMsOf(wallNs(run.runStamp));
    const isAfterPause = run.startedBy?.how === 'pause' || (run.cause === 'parent' && run.rerun !== undefined);
    if (isAfterPause && beganMs >= fromMs && beganMs < toMs) times.push(run.purpose?.forMs ?? run.scheduledAtMs);
    return beganMs < toMs;
  };
  if (job.notesKept > 0) state.scan('runs', startedRuns(job.name), visit, keyOfRunsSince(job.name, fromMs));
  return times;
}

/** Returns the cycles in which a child didn't start because of a person's choice, oldest first. */
export function excusedCycles({ state }: FateReads, child: JobRecord): readonly RunNote[] {
  const notes = child.notesKept === 0 ? [] : state.notes(child.name);
  return notes.filter(({ reason }) => isExcuse(reason) && reason.request === undefined).sort((a, b) => a.toMs - b.toMs);
}

/** Nothing was owed before the job existed. Its permanent ID contains that time. */
export function createdMsOf({ state }: FateReads, job: JobRecord): WallMs {
  const created = stampOfText(state.get('jobIds', job.name) ?? '');
  return wallMs(Math.min(job.effectiveFromMs, created === null ? Number.POSITIVE_INFINITY : wallMsOf(wallNs(created))));
}
