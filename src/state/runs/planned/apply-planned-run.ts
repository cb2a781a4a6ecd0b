import { type WallMs, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { enterRun } from '../entrance/enter-run.ts';
import { checkRequestedRun } from '../launch/check-run.ts';
import { forPlan } from '../launch/purposes.ts';
import { reusedKeyMessage } from '../launch/run-keys.ts';
import { because } from '../reasons/reasons.ts';
import type { PlannedRun, PlannedRunRef, Run, RunInput } from '../records.ts';
import { takeUnrepeated } from '../unrepeated/unrepeated-ledger.ts';
import { cancelPlan } from './cancel-plan.ts';
import { isKeyFree, removeExpiredPlans } from './plan-ends.ts';
import { findPlan, hasJob, type PlannedRecord, recordOfPlan, withoutStart } from './plan-ledger.ts';
import { isQueueFull, reopenSleeper } from './plan-queue.ts';

const limits = {
  /** Number of waiting planned runs of a job that one command starts or refuses. */
  waitingPlansPerCommand: 500,
} as const;

/** Number of expired keys that are removed with each new one. It is more than one, so that they can't accumulate. */
const EXPIRED_PER_PLAN = 4;

/**
 * Plans a run for a later time. The job and the parameters are checked now, and again when the run is due. If the job
 * already has a run with this key, the request is a repetition, and has no effect.
 */
export function applyPlanRun(ledger: Ledger, { run, timeText, nowMs }: PlanRequest): CommandResult {
  const given = withData(run);
  const checked = checkRequestedRun(ledger, given.job, given.input ?? undefined);
  if (!checked.ok) return checked.refusal;
  const known = findPlan(ledger.runs.plans.reads, given.job, given.id);
  const isFree = known !== undefined && nowMs !== undefined && isKeyFree(ledger.runs.reads, checked.job, known, nowMs);
  if (isFree) releaseKey(ledger, known);
  if (known === undefined || isFree) return addPlan(ledger, { run: given, timeText });
  if (!isSamePlan(known, given.input)) return refused('run_invalid', reusedKeyMessage);
  const isOtherText = known.plan.timeText !== undefined && timeText !== undefined && known.plan.timeText !== timeText;
  return isOtherText && known.scheduledAtMs !== given.atMs ? refused('run_invalid', otherTimeMessage) : DONE;
}

interface PlanRequest {
  readonly run: PlannedRun;
  readonly timeText?: string | undefined;
  /** Only set if the key belongs to a run that was settled long ago. */
  readonly nowMs?: WallMs | undefined;
}

/** An application passes on the text of its customers. */
const withData = (run: PlannedRun): PlannedRun =>
  run.input === null ? run : { ...run, input: { ...run.input, isData: true } };

/** Removes a run that isn't open from its key. What it still owes is left to the next run with this key. */
function releaseKey(ledger: Ledger, known: PlannedRecord): void {
  const { job, scheduledAtMs, plan } = known;
  ledger.runs.plans.take(known);
  ledger.runs.change(known, ({ plan: _, ...run }) => run);
  if (takeUnrepeated(ledger, job, forPlan(scheduledAtMs, plan)) !== undefined)
    ledger.runs.history.markRepeated(job, scheduledAtMs);
}

export const otherTimeMessage = 'this Idempotency-Key belongs to a run at another time: to move it, use PUT on its URL';

function addPlan(ledger: Ledger, { run: given, timeText }: PlanRequest): CommandResult {
  const { plans } = ledger.runs;
  const run = recordOfPlan(given, ledger.overlay.table('jobIds').get(given.job) ?? '');
  plans.add(timeText !== undefined ? { ...run, plan: { ...run.plan, timeText } } : run);
  plans.startCounting(run.plan.jobId);
  removeExpiredPlans(ledger, wallMsOf(ledger.lastStampNs), EXPIRED_PER_PLAN);
  return DONE;
}

/** Plans a run, or gives the run with this key another time. It may also have been cancelled, missed, or have failed. */
export function applySetPlannedRun(ledger: Ledger, request: PlanRequest, out: Change[]): CommandResult {
  const { reads } = ledger.runs;
  const { job, id } = request.run;
  const known = findPlan(reads, job, id);
  // Parameters that release 0.10 has stored keep their meaning when the run is moved.
  const keepsInput = known?.input !== undefined && !known.input.isData && isSamePlan(known, request.run.input);
  const run = keepsInput ? request.run : withData(request.run);
  const checked = checkRequestedRun(ledger, job, run.input ?? undefined);
  if (!checked.ok) return checked.refusal;
  const isFree =
    known !== undefined && request.nowMs !== undefined && isKeyFree(reads, checked.job, known, request.nowMs);
  if (known !== undefined && known.runStamp !== 0n && !isFree) {
    if (isSameTime(known, request)) return refused('planned_run_started', '');
    if (!cancelPlan(ledger, known, out)) return refused('planned_run_started', '');
  }
  const former = findPlan(reads, job, id);
  if (former !== undefined) releaseKey(ledger, former);
  return addPlan(ledger, { ...request, run });
}

/** A client that didn't get its answer repeats the request, maybe after the run has failed. */
const isSameTime = ({ scheduledAtMs, plan }: PlannedRecord, { run, timeText }: PlanRequest): boolean =>
  scheduledAtMs === run.atMs || plan.timeText === timeText;

/** Whether a repeated request has the same parameters. When a run begins, it gets the defaults of the others. */
export function isSamePlan({ input, runStamp }: Run, given: RunInput | null): boolean {
  const [stored, params] = [input?.params ?? {}, Object.entries(given?.params ?? {})];
  // Variables were replaced, too.
  const isSame = ([name, value]: readonly [string, string]): boolean =>
    stored[name] === value || (runStamp !== 0n && value.includes('${var.'));
  return params.every(isSame) && (runStamp !== 0n || params.length === Object.keys(stored).length);
}

/** Starts planned runs that are due. Each run starts exactly once, even if a new leader sends the command again. */
export function applyStartPlannedRuns(
  ledger: Ledger,
  { nowNs, runs: due }: { readonly nowNs: WallNs; readonly runs: readonly PlannedRunRef[] },
  out: Change[],
): CommandResult {
  for (const ref of due) {
    const run = ledger.runs.plans.findDue(ref);
    if (run !== undefined) startOrWait(ledger, run, nowNs, out);
    ledger.runs.plans.relieve(ref.job, nowNs);
  }
  return DONE;
}

function startOrWait(ledger: Ledger, run: PlannedRecord, nowNs: WallNs, out: Change[]): void {
  const { plans } = ledger.runs;
  // Thousands of runs can be planned for the same time. They must not be dropped because the queue of the job is full.
  const job = hasJob(plans.reads, run) ? ledger.job(run.job) : undefined;
  if (job === undefined || !isQueueFull(ledger, job)) startPlannedRun(ledger, run, nowNs, out);
  else plans.putOff(run);
}

/** Called after each command. If it has ended runs, the planned runs that have waited longest take their places. */
export function startWaitingPlans(ledger: Ledger, out: Change[]): void {
  const { plans } = ledger.runs;
  for (const [name, nowNs] of plans.takeRelieved()) {
    const jobId = ledger.idOf(name);
    const hasRoom = (): boolean => {
      const job = ledger.job(name);
      return job === undefined || !isQueueFull(ledger, job);
    };
    let left: number = limits.waitingPlansPerCommand;
    if (!hasRoom()) continue;
    plans.visitWaiting(jobId, (run) => {
      startPlannedRun(ledger, run, nowNs, out);
      left -= 1;
      return left > 0 && hasRoom();
    });
    // If the runs were refused, no end of a run follows. The scheduler then continues, which relieves the job again.
    if (hasRoom()) plans.wake(jobId, 1);
  }
}

function startPlannedRun(ledger: Ledger, planned: PlannedRecord, nowNs: WallNs, out: Change[]): void {
  const { plans } = ledger.runs;
  plans.take(planned);
  const owner = hasJob(plans.reads, planned) ? ledger.job(planned.job) : undefined;
  if (owner !== undefined && planned.plan.retry !== undefined) {
    reopenSleeper(ledger, owner, planned, out);
    return;
  }
  if (!hasJob(plans.reads, planned)) {
    plans.addEnded(withoutStart(planned, because('job_deleted'), wallMsOf(nowNs)));
    return;
  }
  const { job, scheduledAtMs, plan, input = { params: {} }, startedBy = { how: 'plan', who: '' } } = planned;
  const run = { job, cause: 'manual', scheduledAtMs, nowNs, input, plan, startedBy } as const;
  enterRun(ledger, { origin: { type: 'plan', planned }, run }, out);
}
