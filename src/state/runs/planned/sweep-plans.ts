import { type WallMs, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { turnAwayPlan } from '../entrance/turn-away.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { isEarlierWork } from '../launch/purposes.ts';
import { owingNodes } from '../not-done/each-node.ts';
import { takeNotDone } from '../not-done/not-done-ledger.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { forgetNodes, settle } from '../not-done/settle-work.ts';
import { firstUndonePlans, takeUndoneOfDeleted } from '../not-done/undone-plans.ts';
import type { Reason } from '../reasons/reasons.ts';
import type { Run, UnplacedWork } from '../records.ts';
import { withStop } from '../results/run-results.ts';
import { dropWork } from '../waiting/drop-work.ts';
import { cancelNextKeys } from './cancel-prefix.ts';
import { firstKeys, readOwn } from './find-plan.ts';
import { hurryNextSleepers } from './hurry-retries.ts';
import { removeExpiredPlans } from './plan-expiry.ts';
import { canHoldAttempt, holdPlans } from './plan-holds.ts';
import { expiryKeyOf, parseListKey, planLists, renamedKey } from './plan-keys.ts';
import { activeSweeps } from './plan-lists.ts';
import { isEndedState } from './plan-state.ts';
import { hasBegun } from './planned-record.ts';
import { listedOrphansOf, orphansOf } from './plans-of-job.ts';
import type { PlanSweep } from './records.ts';
import { reopenSleeper } from './sleeping-retries.ts';

export const limits = {
  /** Number of planned runs that one command ends, erases or lets expire, so that it takes only some milliseconds. */
  plansPerSweep: 200,
} as const;

/** Releasing a job starts runs, so it counts like ending this many. */
const COST_OF_RELEASE = 4;

/** The scheduler sends this command while there are sweeps, and when keys have expired on a server that is idle. */
export function applySweepPlans(ledger: Ledger, { reachedMs }: { readonly reachedMs: WallMs }): CommandResult {
  removeExpiredPlans(ledger, reachedMs, limits.plansPerSweep);
  ledger.runs.plans.isSweeping = true;
  return DONE;
}

/** Does the next step of the sweeps. A small one is complete within the command that has begun it. */
export function continueSweeps(ledger: Ledger, nowNs: WallNs, out: Change[]): void {
  const { plans } = ledger.runs;
  if (!plans.isSweeping) return;
  plans.isSweeping = false;
  const sweeps = ledger.overlay.table('planSweeps');
  let left: number = limits.plansPerSweep;
  for (const [jobId, sweep] of activeSweeps(ledger.runs.reads, left / COST_OF_RELEASE)) {
    const step = { jobId, sweep, most: left, nowNs };
    let rest = sweep;
    for (const task of [cancel, endRuns, wake, unlist, forget]) {
      const { sweep: advanced, examined } = task(ledger, { ...step, sweep: rest, most: left }, out);
      rest = advanced;
      left -= examined;
      if (left <= 0) break;
    }
    if (left <= 0) {
      sweeps.put(jobId, { ...rest, steps: sweep.steps + 1 });
      return;
    }
    sweeps.delete(jobId);
    if (sweep.action === 'release') release(ledger, step, out);
  }
}

interface Step {
  readonly jobId: string;
  readonly sweep: PlanSweep;
  readonly most: number;
  readonly nowNs: WallNs;
}

/** Returns the number of runs that it has erased. */
function erase(ledger: Ledger, { jobId, most }: Step): number {
  const index = ledger.overlay.table('planIndex');
  const orphans = orphansOf(ledger, jobId, most);
  for (const plan of orphans) {
    ledger.runs.plans.change(plan, 'erase', plan.run);
    if (isEndedState(plan.state)) index.delete(expiryKeyOf(plan.run));
  }
  if (orphans.length === most) return most;
  index.delete(renamedKey(jobId));
  const listed = listedOrphansOf(ledger, jobId, most - orphans.length);
  for (const { ownerId, work } of listed) takeUndoneOfDeleted(ledger.overlay, ownerId, work);
  return orphans.length + listed.length;
}

/** A sweep with the new position of one of its tasks. */
interface Examined {
  readonly sweep: PlanSweep;
  readonly examined: number;
}

function endRuns(ledger: Ledger, step: Step, out: Change[]): Examined {
  const { sweep } = step;
  return { sweep, examined: sweep.action === 'erase' ? erase(ledger, step) : giveUp(ledger, step, out) };
}

function cancel(ledger: Ledger, { sweep, most }: Step, out: Change[]): Examined {
  if (sweep.cancels === undefined) return { sweep, examined: 0 };
  const { cancels, examined } = cancelNextKeys(ledger, sweep, most, out);
  return { sweep: { ...sweep, cancels }, examined };
}

function wake(ledger: Ledger, { jobId, sweep, most }: Step): Examined {
  if (sweep.wakes === undefined) return { sweep, examined: 0 };
  const { after, examined } = hurryNextSleepers(ledger, jobId, sweep.wakes, most);
  return { sweep: { ...sweep, wakes: { ...sweep.wakes, after } }, examined };
}

function unlist(ledger: Ledger, { sweep, most }: Step): Examined {
  const { job, unlists } = sweep;
  if (unlists === undefined) return { sweep, examined: 0 };
  const { after, before, sinceMs, reason, doneOn } = unlists;
  const stored = ledger.job(job);
  const isCovered = (run: NotDoneRun): boolean =>
    doneOn === null ||
    stored === undefined ||
    (owingNodes(ledger, stored, run) ?? []).every((node) => doneOn.includes(node));
  const next = firstUndonePlans(ledger.runs.reads, job, most, after).filter(({ purpose }) =>
    isEarlierWork(purpose, before),
  );
  const runs = next.filter((run) => run.recordedMs <= sinceMs && isCovered(run));
  if (reason !== null) settle(ledger, job, runs, reason);
  else for (const { purpose } of runs) takeNotDone(ledger, job, purpose);
  const { forMs, id } = next.at(-1)?.purpose ?? after;
  return { sweep: { ...sweep, unlists: { ...unlists, after: { forMs, id } } }, examined: next.length };
}

/** Like `unlist`, for nodes that were removed. */
function forget(ledger: Ledger, { sweep, most }: Step): Examined {
  const { job, forgets } = sweep;
  if (forgets === undefined) return { sweep, examined: 0 };
  const next = firstUndonePlans(ledger.runs.reads, job, most, forgets.after);
  const runs = next.filter(({ recordedMs }) => recordedMs <= forgets.sinceMs);
  forgetNodes(ledger, job, runs, forgets.nodes);
  const { forMs, id } = next.at(-1)?.purpose ?? forgets.after;
  return { sweep: { ...sweep, forgets: { ...forgets, after: { forMs, id } } }, examined: next.length };
}

/** Returns the number of runs that it has ended. */
function giveUp(ledger: Ledger, { jobId, sweep: { job, givesUp }, most, nowNs }: Step, out: Change[]): number {
  if (givesUp === undefined) return 0;
  const { reads } = ledger.runs;
  const { reason, dueUntilMs, retriesUntilMs } = givesUp;
  const isGivenUp = (work: UnplacedWork): boolean =>
    (isFirstAttempt(work.reason) ? work.scheduledAtMs <= dueUntilMs : work.dueAtMs <= retriesUntilMs) &&
    canHoldAttempt(ledger, ledger.runs.open(work), work);
  const firstIn = (list: string, untilMs: number) =>
    firstKeys(reads, 'planIndex', list, most)
      .map(parseListKey)
      .filter(({ atMs }) => atMs <= untilMs);
  const drop = (work: UnplacedWork): void => {
    if (ledger.work(job, work.stamp) === undefined) return;
    if (reason.code === 'run_stopped') ledger.runs.change(work, (run) => withStopper(run, reason));
    dropWork(ledger, work, isFirstAttempt(work.reason) ? reason : null, nowNs, out);
    settleRun(ledger, work, nowNs, out);
  };
  const open = ledger.workOf(job).filter(isGivenUp).slice(0, most);
  for (const work of open) drop(work);
  const refs = [...firstIn(planLists.dueOf(jobId), dueUntilMs), ...firstIn(planLists.asleepOf(jobId), retriesUntilMs)];
  const others = refs.slice(0, most - open.length).flatMap((ref) => readOwn(reads, ref) ?? []);
  for (const plan of others) {
    if (hasBegun(plan.run)) drop(reopenSleeper(ledger, plan, []));
    else turnAwayPlan(ledger, plan.run, reason, wallMsOf(nowNs), out);
  }
  return open.length + others.length;
}

/** Later steps of a sweep have no requester, so the run must name the person who has stopped it. */
function withStopper(run: Run, { values: [endedBy = ''] }: Reason): Run {
  const stopped = withStop(run, 'request');
  if (run.plan === undefined) return stopped;
  return { ...stopped, plan: { ...run.plan, endedBy } };
}

function release(ledger: Ledger, { jobId, sweep, nowNs }: Step, out: Change[]): void {
  const job = ledger.job(sweep.job);
  if (job === undefined || holdPlans(ledger, job)) return;
  ledger.overlay.table('planHolds').put(jobId, { job: job.name, releasedMs: wallMsOf(nowNs) });
  for (const { isHeld, ...work } of ledger.workOf(job.name))
    if (isHeld) openUnplacedWork(ledger, { ...work, dueAtMs: wallMsOf(nowNs) }, job, out);
}
