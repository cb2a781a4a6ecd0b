import { type JobName, type Stamp, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { recordAbsence } from '../runs/absences.ts';
import { startedByParents } from '../runs/begin-launch.ts';
import type { DueTimes } from '../runs/history/outcome-ranges.ts';
import { isFirstAttempt } from '../runs/launch-rules.ts';
import { forDueTime } from '../runs/purposes.ts';
import { because } from '../runs/reasons.ts';
import type { ParentEnd, Run, RunInput, RunParent, RunPurpose, UnplacedWork } from '../runs/records.ts';
import type { SchedulePause } from './records.ts';

interface PausedTimes extends DueTimes {
  /** The parent runs that have triggered the job. Undefined if it is due by its own schedule. */
  readonly follows?: readonly RunParent[];
  /** What the run for the last of these times would have been for. */
  readonly purpose: RunPurpose;
  /** The stamp of the run, if it had already begun. */
  readonly runStamp?: Stamp;
  /** Only if a webhook would have started the job. */
  readonly input?: RunInput;
}

/**
 * Returns the pauses because of which the job can't start now. Pauses that have ended are left out, even if the clock
 * of a new leader is behind and hasn't reached their end.
 */
const activePauses = ({ pauses }: Ledger, job: JobRecord, nowMs: WallMs): readonly SchedulePause[] =>
  pauses.covering(job, nowMs).filter(({ isEnded }) => !isEnded);

/**
 * If the job's schedule is paused, records the due times as skipped and returns true. With `nowMs`, this also applies
 * to a job that is launched late, if the pause began after its due time.
 */
export function skipIfPaused(
  ledger: Ledger,
  job: JobRecord,
  due: PausedTimes,
  out: Change[],
  nowMs: WallMs = due.fromMs,
): boolean {
  const pauses = ledger.pauses.covering(job, due.fromMs);
  const current = pauses.length > 0 || nowMs <= due.fromMs ? pauses : activePauses(ledger, job, nowMs);
  recordPaused(ledger, job, due, current, out);
  return current.length > 0;
}

/**
 * Records that the job has skipped due times because of these pauses. A single note contains all due times of a job
 * during a pause. If several pauses apply, the oldest one's note is used.
 */
function recordPaused(
  ledger: Ledger,
  job: JobRecord,
  { follows, purpose, input, ...due }: PausedTimes,
  pauses: readonly SchedulePause[],
  out: Change[],
): void {
  const [pause] = pauses;
  if (pause === undefined) return;
  const before = ledger.pauses.pausedJob(pause, job.name);
  const trigger =
    input !== undefined
      ? ({ cause: 'manual', startedBy: { how: 'webhook', who: '' } } as const)
      : follows === undefined
        ? ({ cause: 'schedule' } as const)
        : ({ cause: 'parent', startedBy: startedByParents(follows) } as const);
  const reason = because('paused', pause.reason);
  const absence = {
    ...due,
    ...trigger,
    job: job.name,
    kind: 'skipped',
    reason,
    isDue: trigger.cause === 'schedule',
  } as const;
  // A run that was already waiting when the pause began may be recorded after later due times.
  const latest =
    before !== undefined && before.dueMs > due.toMs
      ? before
      : {
          dueMs: due.toMs,
          purpose,
          input,
          follows: follows?.map((parent) => ({ endedAtMs: due.toMs, origins: [], ...parent })),
        };
  ledger.pauses.putPausedJob(pause, job.name, {
    note: recordAbsence(ledger, absence, out, before?.note),
    dueMs: latest.dueMs,
    isOwed:
      before?.isOwed === true || (job.heartbeat === null && pauses.some(({ onResume }) => onResume === 'run-once')),
    ...(latest.follows && { follows: latest.follows }),
    ...(latest.purpose && { purpose: latest.purpose }),
    ...(latest.input && { input: latest.input }),
  });
}

export interface PauseRule {
  /**
   * Whether a user has started the chain of runs. If so, its runs start even if their jobs are paused. Undefined if a
   * server may run an older release.
   */
  readonly ignoresPauses?: boolean;
}

/**
 * Returns whether the runs that this run triggers start even if their jobs are paused. Older releases don't store this,
 * and all servers must have the same state. So it is only set once the cluster has a default time zone, which requires
 * that all servers support pauses.
 */
export const pauseRuleAfter = ({ timezone }: Ledger, run: Run): PauseRule =>
  timezone === null ? {} : { ignoresPauses: ignoresPauses(run) };

const ignoresPauses = (run: Run): boolean => run.ignoresPauses ?? run.cause === 'manual';

/**
 * Called when a waiting run could start. If its job is paused, removes all work of the run, records it as skipped, and
 * returns true.
 */
export function skipWaitingIfPaused(
  ledger: Ledger,
  job: JobRecord,
  run: Run,
  work: UnplacedWork,
  nowNs: WallNs,
  out: Change[],
): boolean {
  if (!isFirstAttempt(work.reason)) return false;
  const pauses = activePauses(ledger, job, wallMsOf(nowNs));
  if (pauses.length === 0) return false;
  const waiting = run.pending === 1 ? [work] : waitingWorkOf(ledger, job.name, run.runStamp);
  return skipWaiting(ledger, job, run, waiting, pauses, out);
}

/**
 * Called when a job is about to run after a pause. Skips the runs that have waited during the whole pause, for example
 * for a pool, so that the job runs only once. Returns the skipped runs. The caller must pass them to `settleRun`.
 */
export function skipWaitingRuns(
  ledger: Ledger,
  job: JobRecord,
  pause: SchedulePause,
  nowNs: WallNs,
  out: Change[],
): readonly Run[] {
  const pauses = [pause, ...activePauses(ledger, job, wallMsOf(nowNs)).filter(({ id }) => id !== pause.id)];
  const launches = new Map<Stamp, UnplacedWork[]>();
  for (const work of waitingWorkOf(ledger, job.name)) {
    const others = launches.get(work.runStamp);
    if (others === undefined) launches.set(work.runStamp, [work]);
    else others.push(work);
  }
  return [...launches].flatMap(([runStamp, waiting]) => {
    const run = ledger.runs.open({ job: job.name, runStamp });
    if (run === undefined || run.scheduledAtMs >= pause.untilMs) return [];
    return skipWaiting(ledger, job, run, waiting, pauses, out) ? [run] : [];
  });
}

/**
 * Removes the work of a run and records the run as skipped. Returns false if the run ignores pauses, or if it has
 * already started on a node: it then continues on the other nodes.
 */
function skipWaiting(
  ledger: Ledger,
  job: JobRecord,
  run: Run,
  waiting: readonly UnplacedWork[],
  pauses: readonly SchedulePause[],
  out: Change[],
): boolean {
  if (ignoresPauses(run) || !dropIfWaiting(ledger, run, waiting)) return false;
  ledger.reruns.setReason(run, because('paused_again'));
  const { scheduledAtMs, runStamp } = run;
  const due = {
    fromMs: scheduledAtMs,
    toMs: scheduledAtMs,
    count: 1,
    runStamp,
    purpose: run.purpose ?? forDueTime(scheduledAtMs),
    ...(run.input?.delivery !== undefined && { input: run.input }),
  };
  recordPaused(ledger, job, run.cause === 'parent' ? { ...due, follows: parentEndsOf(run) } : due, pauses, out);
  return true;
}

/**
 * Removes the work of a run that hasn't started on any node. The caller must then pass the run to `settleRun`. Returns
 * false if the run has started.
 */
export function dropIfWaiting(
  ledger: Ledger,
  run: Run,
  waiting: readonly UnplacedWork[] = waitingWorkOf(ledger, run.job, run.runStamp),
): boolean {
  return !hasStarted(ledger, run, waiting) && dropWaiting(ledger, run, waiting);
}

/** Whether a run has started on at least one node. */
export const hasStarted = (
  ledger: Ledger,
  run: Run,
  waiting: readonly UnplacedWork[] = waitingWorkOf(ledger, run.job, run.runStamp),
): boolean => run.succeeded + run.failed > 0 || waiting.length < run.pending;

/**
 * Removes the work of a run for all nodes on which it hasn't started. The caller must then pass the run to
 * `settleRun`. Returns false if there are no such nodes.
 */
export function dropWaiting(
  ledger: Ledger,
  run: Run,
  waiting: readonly UnplacedWork[] = waitingWorkOf(ledger, run.job, run.runStamp),
): boolean {
  for (const each of waiting) ledger.deleteWork(each);
  ledger.runs.put({ ...run, pending: run.pending - waiting.length });
  return waiting.length > 0;
}

/** Returns the first attempts of a job that are waiting, or only those of one run. */
export function waitingWorkOf(ledger: Ledger, job: JobName, runStamp?: Stamp): readonly UnplacedWork[] {
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(job, (work) => {
    if ((runStamp === undefined || work.runStamp === runStamp) && isFirstAttempt(work.reason)) waiting.push(work);
    return true;
  });
  return waiting;
}

/**
 * Returns the parent runs that triggered this run, so that they can trigger it again when the pause ends. If the run
 * began before all servers supported pauses, only some of them may have stored its parent runs, so none are returned.
 */
function parentEndsOf(run: Run): readonly ParentEnd[] {
  if (run.ignoresPauses === undefined) return [];
  return (run.startedBy?.parents ?? []).map((parent) => ({
    ...parent,
    endedAtMs: run.scheduledAtMs,
    origins: run.origins ?? [{ job: parent.job, runStamp: parent.runStamp }],
  }));
}
