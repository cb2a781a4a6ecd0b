import { stamp, type WallMs } from '../../../common/units.ts';
import { forPlan } from '../launch/purposes.ts';
import type { Reason } from '../reasons/reasons.ts';
import { newRun, type PlannedRun, type Run, type RunInput, type UnplacedWork, type WholePurpose } from '../records.ts';
import { isRunResult, withResult } from '../results/run-results.ts';
import type { PlanState } from './plan-state.ts';
import type { RunPlan } from './records.ts';

export type PlannedRecord = Run & { readonly plan: RunPlan };
export type PlanRef = Pick<RunPlan, 'id' | 'jobId'>;

export const isPlanned = (run: Run | undefined): run is PlannedRecord => run?.plan !== undefined;

/** A key with its run. While the run is open, its record is one of the runs of its job. Otherwise it has its own. */
export interface Plan {
  readonly state: PlanState;
  readonly home: 'own' | 'job';
  readonly run: PlannedRecord;
}

/** Whether the run has passed the entrance. */
export const hasBegun = ({ runStamp }: Run): boolean => runStamp !== 0n;

/** Whether this is the own record of a run that has begun. */
export const isApart = ({ plan }: Run): boolean => plan?.isApart === true;

/** Whether a run sleeps before a retry. Among the runs of its job, such a record only holds the failed attempts. */
export const isAsleep = ({ result, plan }: Pick<Run, 'result' | 'plan'>): boolean =>
  result === null && plan?.retry !== undefined;

export const isOpenRun = (run: Pick<Run, 'result' | 'plan'>): boolean => run.result === null && !isAsleep(run);

export const isCancelled = ({ reason }: Run): boolean => reason?.code === 'cancelled';

/** Whether a run was cancelled during an attempt, which is then its last one. */
export const hasLastAttempt = ({ plan }: PlannedRecord): boolean => plan.cancelledBy !== undefined;

/** Whether a planned run could not start, and nobody has cancelled it. */
export const hasFailedToStart = (run: Run): boolean =>
  run.result !== null && !isRunResult(run.result) && !isCancelled(run);

/** Whether a person has ended a run before its first attempt, or has dismissed it. Its application doesn't know that. */
export function isEndedByOperator(run: PlannedRecord): boolean {
  if (!hasFailedToStart(run)) return false;
  const code = run.reason?.code;
  const isDismissed = run.plan.settledMs !== undefined && run.plan.doneBy === undefined;
  return isDismissed || code === 'run_stopped' || code === 'paused' || code === 'passed_before_restore';
}

/** Nearly all own records have this state, so they don't store it. */
export function usualStateOf({ result, plan }: PlannedRecord): PlanState {
  if (result !== null) return 'settled';
  return plan.retry === undefined ? 'planned' : 'retrying';
}

export const workOfPlan = ({ scheduledAtMs, plan }: PlannedRecord): WholePurpose => forPlan(scheduledAtMs, plan);

/** Returns the record of a run that was requested for a later time. */
export const recordOfPlan = ({ job, atMs, id, by, input }: PlannedRun, jobId: string): PlannedRecord => ({
  ...newRun(job, stamp(0n), atMs, 'manual', 0),
  ...(input === null ? {} : { input }),
  startedBy: { how: 'plan', who: by },
  plan: { id, jobId, startsAtMs: atMs },
});

/** Returns the own record for a run that has begun. It has no attempts. */
export const asOwnRecord = ({ more: _, ...run }: PlannedRecord): PlannedRecord => ({
  ...run,
  attempts: [],
  plan: { ...run.plan, isApart: true },
});

/** Returns a planned run that will never start. */
export function withoutStart(run: PlannedRecord, reason: Reason, nowMs: WallMs): PlannedRecord {
  const { retry: _, ...plan } = run.plan;
  return { ...withResult({ ...run, reason }, nowMs), plan };
}

/** Returns the next attempt of a run that sleeps as its own record. */
export function sleepingAttemptOf({
  job,
  runStamp,
  scheduledAtMs,
  cause,
  plan,
}: PlannedRecord): UnplacedWork | undefined {
  return plan.retry && { ...plan.retry, job, runStamp, scheduledAtMs, cause, dueAtMs: plan.startsAtMs, waits: null };
}

/** Whether a repeated request has the same parameters. When a run begins, it gets the defaults of the others. */
export function isSamePlan(run: Run, given: RunInput | null): boolean {
  const stored = run.input?.params ?? {};
  const params = Object.entries(given?.params ?? {});
  // Variables were replaced, too.
  const isSame = ([name, value]: readonly [string, string]): boolean =>
    stored[name] === value || (hasBegun(run) && value.includes('${var.'));
  return params.every(isSame) && (hasBegun(run) || params.length === Object.keys(stored).length);
}
