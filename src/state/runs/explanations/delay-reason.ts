import { type JobName, jobName, type WallMs, wallMs, wallMsOf } from '../../../common/units.ts';
import { currentName } from '../../jobs/former-names.ts';
import type { AfterRule, JobDefinition, JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import type { LocalTimes } from '../../schedules/local-time.ts';
import { parentsOf } from '../chains/after.ts';
import { runLimits } from '../limits.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { isLeftByPause, isPause } from '../reasons/reasons.ts';
import type { AttemptRecord, RunNote, RunResult, UnplacedWork } from '../records.ts';
import { hadNothingToDo, isFailedResult } from '../results/run-results.ts';
import type { StoredRun } from '../runs.ts';
import { describeNextAttempt, nextAttemptOf } from './next-attempt.ts';
import { describeSkip } from './reason-texts.ts';
import { endWords } from './repetition.ts';

/** The latest run of a job at a certain time. */
export interface LastRun {
  readonly job: string;
  /** Null if the run hadn't ended, or if no run is stored. */
  readonly result: RunResult | null;
  /** When the run ended, or started if it hadn't ended. Null if no run is stored. */
  readonly atMs: WallMs | null;
  readonly run: AttemptRecord | null;
  readonly hadNothingToDo?: boolean;
  /** The retry of a failed attempt that is still to come. */
  readonly retry: UnplacedWork | null;
}

interface RunReads {
  /** Returns the runs of a job, oldest first. */
  runs(job: JobName): readonly StoredRun[];
  waitingWork(name: JobName): readonly UnplacedWork[];
}

/** Returns the latest run of a job that had started by the given time. */
export function findLastRun(reads: RunReads, job: string, atMs: WallMs): LastRun {
  const name = jobName(job);
  const runs = reads.runs(name);
  const last = runs.findLast(({ allAttempts }) => allAttempts.some((one) => wallMsOf(one.startedAtNs) <= atMs));
  const run = last?.allAttempts.at(-1);
  const open = { job, result: null, retry: null };
  if (last === undefined || run === undefined) return { ...open, atMs: null, run: null };
  const { result, allAttempts } = last;
  const endMs = wallMs(Math.max(...allAttempts.map(({ finishedAtNs }) => wallMsOf(finishedAtNs))));
  const retry =
    result === 'succeeded' ? undefined : reads.waitingWork(name).find(({ runStamp }) => runStamp === last.runStamp);
  if (result === null || retry !== undefined || endMs > atMs + runLimits.lateStartThresholdMs)
    return { ...open, atMs: wallMsOf(run.startedAtNs), run, retry: retry ?? null };
  return { job, result, atMs: endMs, run, hadNothingToDo: hadNothingToDo(last), retry: null };
}

/** Describes the end of a run, such as `import failed at 02:14`. */
export const describeEnd = (job: string, result: RunResult, time: string): string =>
  `${job} ${endWords[result]} at ${time}`;

/** Whether a job starts after a parent run that ended in this way. */
export function startsAfter(on: AfterRule['on'], result: RunResult): boolean {
  if (on === 'end') return true;
  return on === 'success' ? result === 'succeeded' : isFailedResult(result);
}

export interface DelayReads extends RunReads {
  job(name: JobName): JobRecord | undefined;
  /** Returns the missed and skipped runs of a job, oldest first. */
  notes(name: JobName): readonly RunNote[];
}

interface DelayPeriod {
  readonly sinceMs: number;
  /** The end of the period. */
  readonly nowMs: WallMs;
  readonly times: LocalTimes;
  /** Whether the period has ended in the past, so that the reason must be in the past tense. */
  readonly isOver?: boolean;
}

/** Maximum number of parent jobs that are followed to find the reason. */
const MAX_CHAIN = 32;

/**
 * Returns why a job has not succeeded in a period, such as `import failed at 02:14`. Returns an empty text if no reason
 * is known.
 */
export function findDelayReason(reads: DelayReads, name: JobName, period: DelayPeriod): string {
  return delayOf(reads, { name, subject: 'it', needs: 'success', isParent: false }, period, MAX_CHAIN);
}

type Follower = Pick<JobDefinition, 'after' | 'parentJob'>;

interface DelayedJob {
  readonly name: JobName;
  readonly subject: string;
  /** How a run of the job must end. */
  readonly needs: AfterRule['on'];
  /** Whether the reason is needed because another job has not started after this one. */
  readonly isParent: boolean;
}

function delayOf(reads: DelayReads, delayed: DelayedJob, period: DelayPeriod, maxParents: number): string {
  const { name, subject, needs, isParent } = delayed;
  const { sinceMs, nowMs, times, isOver = false } = period;
  const is = isOver ? 'was' : 'is';
  const job = reads.job(name);
  if (job === undefined) return `${subject} no longer exists`;
  const last = findLastRun(reads, name, nowMs);
  const { run, result, atMs, retry } = last;
  const next = retry === null ? null : nextAttemptOf(retry, job, nowMs);
  if (next !== null) return `${subject} ${describeNextAttempt(next, (dueMs) => times.at(dueMs))}`;
  if (run !== null && result === null) return `${subject} ${is} still running`;
  const endMs = atMs ?? 0;
  // If the job was blocked, its parents have the reason.
  const notes = reads
    .notes(name)
    .filter(
      ({ fromMs, toMs, reason }) => toMs >= sinceMs && fromMs <= nowMs && toMs > endMs && reason.code !== 'blocked',
    );
  const describeNote = (note: RunNote): string => {
    const { text } = describeSkip(note.reason, { times, nowMs, pauses: [] });
    return `${subject} was ${note.result} at ${times.at(Math.min(note.toMs, nowMs))}: ${text}`;
  };
  const note = notes.findLast(({ reason }) => !isPause(reason));
  if (note !== undefined) return describeNote(note);
  if (result !== null && endMs >= sinceMs) {
    const time = times.at(endMs);
    if (isParent && last.hadNothingToDo === true) return `${subject} had nothing to do at ${time}`;
    return startsAfter(needs, result) ? '' : describeEnd(subject, result, time);
  }
  // A pause is only the reason if the job hasn't failed before it.
  const paused = notes.at(-1);
  if (paused !== undefined) return describeNote(paused);
  if (job.disabled) return `${subject} ${is} disabled`;
  const waiting = reads.waitingWork(name);
  if (waiting.some(({ awaits }) => awaits === 'hours')) return `${subject} ${is} waiting for its hours`;
  if (waiting.length > 0) return `${subject} ${is} still waiting to start`;
  return maxParents === 0 ? '' : delayOfParents(reads, job, period, maxParents - 1);
}

function delayOfParents(reads: DelayReads, job: Follower, period: DelayPeriod, maxParents: number): string {
  for (const parent of parentsOf(job)) {
    const next = { name: jobName(parent), subject: parent, needs: job.after?.on ?? 'success', isParent: true };
    const reason = delayOf(reads, next, period, maxParents);
    if (reason !== '') return reason;
  }
  return '';
}

/**
 * Returns why the parents of a job have not triggered it in a period, such as `import failed at 02:14`. If a parent has
 * not run because of its own parents, returns their reason. Returns an empty text if no reason is known.
 */
export const findParentDelay = (reads: DelayReads, job: Follower, period: DelayPeriod): string =>
  delayOfParents(reads, job, period, MAX_CHAIN);

/** Returns what has happened to the job at which the chain of a blocked run stopped. Empty if that is no longer listed. */
export function describeBlockage(
  state: Pick<StateReads, 'get' | 'scan' | 'job'>,
  blocked: NotDoneRun,
  times: LocalTimes,
  nowMs: WallMs,
): string {
  let run: NotDoneRun | undefined = blocked;
  for (let left = MAX_CHAIN; run?.state === 'blocked' && left > 0; left -= 1) {
    const [first]: NonNullable<NotDoneRun['blockedBy']> = run.blockedBy ?? [];
    const parent: JobRecord | undefined = first && state.job(currentName(state, first.job));
    run = first && parent && findNotDone(state, parent, first.work);
  }
  if (run === undefined || run.state === 'blocked') return '';
  if (run.reason?.code === 'stopped_unfinished' || run.reason?.code === 'run_stopped')
    return `${run.job} was stopped at ${times.at(run.recordedMs)}`;
  if (run.state !== 'missed') return describeEnd(run.job, run.state, times.at(run.recordedMs));
  const reason = run.reason && describeSkip(run.reason, { times, nowMs, pauses: [] }).text;
  const word = isLeftByPause(run.reason) ? 'skipped' : 'missed';
  return `${run.job} was ${word} at ${times.at(run.atMs)}${reason ? `: ${reason}` : ''}`;
}
