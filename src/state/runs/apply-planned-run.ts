import { type WallNs, wallMs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { checkRequestedRun } from './check-run.ts';
import { enterRun } from './entrance/enter-run.ts';
import { runLimits } from './limits.ts';
import { findPlan, hasJob, type PlannedRecord, recordOfPlan, withoutStart } from './plan-ledger.ts';
import { forPlan } from './purposes.ts';
import { because } from './reasons.ts';
import type { PlannedRun, PlannedRunRef, Run, RunInput } from './records.ts';
import { reusedKeyMessage } from './run-keys.ts';
import { takeUnrepeated } from './unrepeated/unrepeated-ledger.ts';

const limits = {
  /** Number of waiting planned runs of a job that one command starts or refuses. */
  waitingPlansPerCommand: 100,
} as const;

/** Number of expired keys that are removed with each new one. It is more than one, so that they can't accumulate. */
const EXPIRED_PER_PLAN = 4;

/**
 * Plans a run for a later time. The job and the parameters are checked now, and again when the run is due. If the job
 * already has a run with this key, the request is a repetition, and has no effect.
 */
export function applyPlanRun(ledger: Ledger, { run: given, timeText }: PlanRequest): CommandResult {
  const checked = checkRequestedRun(ledger, given.job, given.input ?? undefined);
  if (!checked.ok) return checked.refusal;
  const known = findPlan(ledger.runs.plans.reads, given.job, given.id);
  if (known === undefined) return addPlan(ledger, { run: given, timeText });
  if (!isSamePlan(known, given.input)) return refused('run_invalid', reusedKeyMessage);
  const isOtherText = known.plan.timeText !== undefined && timeText !== undefined && known.plan.timeText !== timeText;
  return isOtherText && known.scheduledAtMs !== given.atMs ? refused('run_invalid', otherTimeMessage) : DONE;
}

interface PlanRequest {
  readonly run: PlannedRun;
  readonly timeText?: string | undefined;
}

export const otherTimeMessage = 'this Idempotency-Key belongs to a run at another time: to move it, use PUT on its URL';

function addPlan(ledger: Ledger, { run: given, timeText }: PlanRequest): CommandResult {
  const { plans } = ledger.runs;
  const run = recordOfPlan(given, ledger.overlay.table('jobIds').get(given.job) ?? '');
  plans.add(timeText !== undefined ? { ...run, plan: { ...run.plan, timeText } } : run);
  plans.removeExpired(wallMsOf(ledger.lastStampNs), EXPIRED_PER_PLAN);
  return DONE;
}

/** The run keeps its key. It may also have been cancelled, or have missed its time. */
export function applySetPlannedRun(ledger: Ledger, request: PlanRequest): CommandResult {
  const { plans } = ledger.runs;
  const { job, id, input } = request.run;
  const checked = checkRequestedRun(ledger, job, input ?? undefined);
  if (!checked.ok) return checked.refusal;
  const known = findPlan(plans.reads, job, id);
  if (known !== undefined && known.runStamp !== 0n) return refused('planned_run_started', '');
  if (known !== undefined) {
    plans.take(known);
    if (takeUnrepeated(ledger, job, forPlan(known.scheduledAtMs, known.plan)) !== undefined)
      ledger.runs.history.markRepeated(job, known.scheduledAtMs);
  }
  return addPlan(ledger, request);
}

/** Whether a repeated request has the same parameters. When a run begins, it gets the defaults of the others. */
export function isSamePlan({ input, runStamp }: Run, given: RunInput | null): boolean {
  const [stored, params] = [input?.params ?? {}, Object.entries(given?.params ?? {})];
  // Variables were replaced, too.
  const isSame = ([name, value]: readonly [string, string]): boolean =>
    stored[name] === value || (runStamp !== 0n && value.includes('${var.'));
  return params.every(isSame) && (runStamp !== 0n || params.length === Object.keys(stored).length);
}

function findDue({ runs }: Ledger, ref: PlannedRunRef): PlannedRecord | undefined {
  let found: PlannedRecord | undefined;
  runs.plans.visitDue((run) => {
    if (run.job === ref.job) found = run;
    return found === undefined;
  }, ref);
  return found;
}

export function applyCancelPlannedRun(ledger: Ledger, ref: PlannedRunRef): CommandResult {
  const { plans } = ledger.runs;
  // The run may have been put off since the client read it.
  const run = findDue(ledger, ref) ?? findPlan(plans.reads, ref.job, ref.id);
  if (run === undefined) return refused('planned_run_not_found', '');
  if (run.reason?.code === 'cancelled') return DONE;
  if (run.result !== null || run.runStamp !== 0n) return refused('planned_run_started', '');
  plans.take(run);
  // The command has no time. The key must not expire before the run would have been due.
  const atMs = wallMs(Math.max(run.scheduledAtMs, wallMsOf(ledger.lastStampNs)));
  plans.addEnded(withoutStart(run, because('cancelled', ledger.requester), atMs));
  return DONE;
}

/** Starts planned runs that are due. Each run starts exactly once, even if a new leader sends the command again. */
export function applyStartPlannedRuns(
  ledger: Ledger,
  { nowNs, runs: due }: { readonly nowNs: WallNs; readonly runs: readonly PlannedRunRef[] },
  out: Change[],
): CommandResult {
  for (const ref of due) {
    const run = findDue(ledger, ref);
    if (run !== undefined) startOrWait(ledger, run, nowNs, out);
  }
  return DONE;
}

function startOrWait(ledger: Ledger, run: PlannedRecord, nowNs: WallNs, out: Change[]): void {
  const { plans } = ledger.runs;
  plans.take(run);
  // Thousands of runs can be planned for the same time. They must not be dropped because the queue of the job is full.
  const job = hasJob(plans.reads, run) ? ledger.job(run.job) : undefined;
  if (job === undefined || !isQueueFull(job)) startPlannedRun(ledger, run, nowNs, out);
  else plans.addWaiting(run);
}

const isQueueFull = ({ openRuns }: Pick<JobRecord, 'openRuns'>): boolean =>
  openRuns >= runLimits.queuedExecutionsPerJob;

/** Called after each command. If it has ended runs, the planned runs that have waited longest take their places. */
export function startWaitingPlans(ledger: Ledger, out: Change[]): void {
  const { plans } = ledger.runs;
  for (const [name, nowNs] of plans.takeRelieved()) {
    const jobId = ledger.idOf(name);
    const hasRoom = (): boolean => !isQueueFull(ledger.job(name) ?? { openRuns: 0 });
    for (const run of plans.waiting(jobId, limits.waitingPlansPerCommand)) {
      if (!hasRoom()) break;
      plans.take(run);
      startPlannedRun(ledger, run, nowNs, out);
    }
    // If the runs were refused, no end of a run follows. The scheduler then continues with the others.
    if (hasRoom()) plans.wake(jobId);
  }
}

function startPlannedRun(ledger: Ledger, planned: PlannedRecord, nowNs: WallNs, out: Change[]): void {
  const { plans } = ledger.runs;
  if (!hasJob(plans.reads, planned)) {
    plans.addEnded(withoutStart(planned, because('job_deleted'), wallMsOf(nowNs)));
    return;
  }
  const { job, scheduledAtMs, plan, input = { params: {} }, startedBy = { how: 'plan', who: '' } } = planned;
  const run = { job, cause: 'manual', scheduledAtMs, nowNs, input, plan, startedBy } as const;
  enterRun(ledger, { origin: { type: 'plan', planned }, run }, out);
}
