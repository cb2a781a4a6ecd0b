import { type JobName, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { activePauses, awaitEndOfPause, ignoresPauses } from '../../pauses/pause-rules.ts';
import { skipWaitingIfPaused } from '../../pauses/waiting-runs.ts';
import { giveUpPart, postponePart, withdrawPart } from '../absences/absent-parts.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import type { AssignItem } from '../command-fields.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { isPart, isRepair, purposeOf } from '../launch/purposes.ts';
import { laterWorkIn } from '../not-done/later-work.ts';
import { findNotDone, isOutstanding } from '../not-done/not-done-reads.ts';
import { wasHeld } from '../planned/plan-holds.ts';
import { because } from '../reasons/reasons.ts';
import type { Run, Target, UnplacedWork } from '../records.ts';
import { keyOfRun } from '../records.ts';
import { hasTurns } from '../turns/join-line.ts';
import { dropWork } from './drop-work.ts';

/*
 * Much can happen while work waits, so it is checked again when it gets its node: Is it still needed? Does the node still
 * match? Is the job paused?
 */

type Reads = Parameters<typeof isOutstanding>[0];

interface Waiting {
  readonly job: JobRecord;
  readonly run: Run;
  readonly work: UnplacedWork;
  readonly nowNs: WallNs;
}

/** Returns the nodes on which the work may start. Null if it was dropped or goes on waiting; the caller must then settle its run. */
export function checkWaiting(
  ledger: Ledger,
  waiting: Waiting,
  item: AssignItem,
  out: Change[],
): readonly Target[] | null {
  const { job, run, work, nowNs } = waiting;
  const targets = keepNeeded(ledger, waiting, item.targets, out);
  if (targets === null) return null;
  if (item.isUnmatched === true) {
    dropUnmatched(ledger, waiting, out);
    return null;
  }
  return skipWaitingIfPaused(ledger, job, run, work, nowNs, out) || awaitsEndOfPause(ledger, waiting) ? null : targets;
}

function keepNeeded(
  ledger: Ledger,
  waiting: Waiting,
  targets: readonly Target[],
  out: Change[],
): readonly Target[] | null {
  const { job, run, work, nowNs } = waiting;
  if (isSettled(ledger.runs.reads, waiting)) {
    if (isFirstAttempt(work.reason)) withdrawPart(ledger, work, because('repeated_meanwhile'), nowNs, out);
    else dropWork(ledger, work, null, nowNs, out);
    return null;
  }
  if (job.latestOnly !== true || wasHeld(ledger.runs.reads, run)) return targets;
  const later = laterWorkIn(ledger, job, purposeOf(run), wallMsOf(nowNs));
  const overtaken = targets.map(({ node }) => node).filter((node) => later.hasStartedOn(node));
  if (overtaken.length === 0) return targets;
  if (overtaken.length === targets.length) {
    dropOvertaken(
      ledger,
      waiting,
      overtaken.every((node) => later.hasSucceededOn(node)),
      out,
    );
    return null;
  }
  ledger.runs.put({ ...run, absentNodes: overtaken.sort() });
  return targets.filter(({ node }) => !later.hasStartedOn(node));
}

/** Whether the run was to repeat listed work that has since been done or dismissed. */
function isSettled(reads: Reads, { job, run, work }: Omit<Waiting, 'nowNs'>): boolean {
  const purpose = run.reopened === undefined ? run.purpose : purposeOf(run);
  if (purpose == null || !(isRepair(purpose) || run.reopened !== undefined)) return false;
  if (!isOutstanding(reads, job, purpose)) return true;
  return (
    work.isPart === true && work.node !== null && findNotDone(reads, job, purpose)?.nodes?.includes(work.node) === false
  );
}

/** The same for predictions. Such work is only dropped when it is its turn. */
export function isWorkSettled(state: Reads & Pick<StateReads, 'job'>, work: UnplacedWork): boolean {
  const [job, run] = [state.job(work.job), state.get('runs', keyOfRun(work.job, work.runStamp))];
  return job !== undefined && run !== undefined && isSettled(state, { job, run, work });
}

/** The work stays listed until the later run has succeeded. */
function dropOvertaken(ledger: Ledger, { job, run, work, nowNs }: Waiting, hasSucceeded: boolean, out: Change[]): void {
  if (!isFirstAttempt(work.reason)) {
    ledger.runs.put({ ...run, reason: because('overtaken') });
    dropWork(ledger, work, null, nowNs, out);
  } else if (hasSucceeded) withdrawPart(ledger, work, because('superseded'), nowNs, out);
  else if (!giveUpPart(ledger, job, work)) dropWork(ledger, work, because('overtaken'), nowNs, out);
}

/** A node that the job no longer selects owes nothing new. What it already owed stays listed. */
function dropUnmatched(ledger: Ledger, { job, run, work, nowNs }: Waiting, out: Change[]): void {
  if (run.impliedNode !== undefined) {
    // The job has got tags since its parent has ended.
    ledger.runs.change(run, ({ impliedNode: _, ...rest }) => rest);
    openUnplacedWork(ledger, { ...work, node: null, waits: null }, job, out);
    return;
  }
  if (isPart(run.purpose) && giveUpPart(ledger, job, work)) return;
  withdrawPart(ledger, work, because('node_unmatched', work.node ?? ''), nowNs, out);
}

/** The part of a node that returns during a pause waits for its end. The children of the job don't wait with it. */
function awaitsEndOfPause(ledger: Ledger, { job, run, work, nowNs }: Waiting): boolean {
  if (work.isPart !== true || ignoresPauses(run)) return false;
  const nowMs = wallMsOf(nowNs);
  // The run after a pause begins a moment after its end. With `latest_only: true`, it takes the place of this part.
  const ending = job.latestOnly === true && hasTurns(ledger) ? ledger.pauses.endedFor(job.name, nowMs) : [];
  const pauses = [...activePauses(ledger, job, nowMs), ...ending];
  if (pauses.length === 0) return false;
  const delaysOthers = work.isCatchUp !== true && (job.dependentJobs !== null || run.failed > 0);
  if (delaysOthers && postponePart(ledger, job, work)) return true;
  ledger.putWork({ ...work, waits: null });
  awaitEndOfPause(ledger, job.name, pauses);
  return true;
}

/** If a node returns to several waiting runs of a job with `latest_only: true`, the latest one gets it first. */
export function withLatestWorkFirst(ledger: Ledger, items: readonly AssignItem[]): readonly AssignItem[] {
  if (items.length < 2) return items;
  const hasWaitedForNode = ({ job, stamp, targets }: AssignItem): boolean =>
    targets.length > 0 && ledger.job(job)?.latestOnly === true && ledger.work(job, stamp)?.waits === null;
  const moved = new Set(items.filter(hasWaitedForNode));
  const byJob = new Map<JobName, AssignItem[]>();
  for (const item of [...moved].sort((a, b) => Number(a.stamp - b.stamp))) {
    const ofJob = byJob.get(item.job) ?? [];
    byJob.set(item.job, ofJob);
    ofJob.push(item);
  }
  // Other jobs keep their positions, because these decide who gets a place in a pool.
  return items.map((item) => (moved.has(item) ? (byJob.get(item.job)?.pop() ?? item) : item));
}
