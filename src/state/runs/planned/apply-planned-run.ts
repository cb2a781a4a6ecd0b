import { type WallMs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { runnableOf } from '../../pauses/pause-rules.ts';
import { checkRequestedRun } from '../launch/check-run.ts';
import { reusedKeyMessage } from '../launch/run-keys.ts';
import { takeNotDone } from '../not-done/not-done-ledger.ts';
import type { PlannedRun } from '../records.ts';
import { cancelPlan } from './cancel-plan.ts';
import { cancelAheadOfSweep, outsideCancellations } from './cancel-prefix.ts';
import { planOfKey } from './find-plan.ts';
import { isKeyFree, removeExpiredPlans } from './plan-expiry.ts';
import { acceptsEvent } from './plan-state.ts';
import {
  hasBegun,
  isEndedByOperator,
  isSamePlan,
  type Plan,
  type PlannedRecord,
  recordOfPlan,
  workOfPlan,
} from './planned-record.ts';

export const limits = {
  /** After this time, the same duration for a run no longer counts as a repeated request, in ms. */
  repeatedDurationMs: 600_000,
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
  const holder = planOfKey(ledger.runs.reads, given.job, given.id);
  if (holder === undefined || (nowMs !== undefined && isKeyFree(holder, nowMs)))
    return storePlan(ledger, holder, { run: given, timeText });
  const known = holder.run;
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
  const { job, scheduledAtMs } = known;
  ledger.runs.change(known, ({ plan: _, ...run }) => run);
  if (takeNotDone(ledger, job, workOfPlan(known)) !== undefined) ledger.runs.history.markRepeated(job, scheduledAtMs);
}

export const otherTimeMessage = 'this Idempotency-Key belongs to a run at another time: to move it, use PUT on its URL';

function storePlan(ledger: Ledger, holder: Plan | undefined, { run: given, timeText }: PlanRequest): CommandResult {
  const plain = { ...recordOfPlan(given, ledger.idOf(given.job)), ...runnableOf(ledger) };
  const run = timeText === undefined ? plain : { ...plain, plan: { ...plain.plan, timeText } };
  if (!acceptsEvent(holder?.state ?? 'unknown', 'plan')) return refused('planned_run_started', '');
  ledger.runs.plans.change(holder, 'plan', outsideCancellations(ledger, run));
  if (holder !== undefined) releaseKey(ledger, holder.run);
  removeExpiredPlans(ledger, wallMsOf(ledger.lastStampNs), EXPIRED_PER_PLAN);
  return DONE;
}

/** Plans a run, or gives the run with this key another time. It may also have been cancelled, missed, or have failed. */
export function applySetPlannedRun(ledger: Ledger, request: PlanRequest, out: Change[]): CommandResult {
  const { reads } = ledger.runs;
  const { job, id } = request.run;
  cancelAheadOfSweep(ledger, job, id, out);
  const holder = planOfKey(reads, job, id);
  const run = withData(request.run);
  const checked = checkRequestedRun(ledger, job, run.input ?? undefined);
  if (!checked.ok) return checked.refusal;
  if (holder === undefined || (request.nowMs !== undefined && isKeyFree(holder, request.nowMs)))
    return storePlan(ledger, holder, { ...request, run });
  if (isEndedByOperator(holder.run) && isSameRequest(holder.run, request)) return DONE;
  if (!hasBegun(holder.run)) return storePlan(ledger, holder, { ...request, run });
  if (isSameTime(holder.run, request) || !cancelPlan(ledger, holder, ledger.requester, out))
    return refused('planned_run_started', '');
  return storePlan(ledger, planOfKey(reads, job, id), { ...request, run });
}

export function applySetPlannedRuns(
  ledger: Ledger,
  { items }: { readonly items: readonly PlanRequest[] },
  out: Change[],
): CommandResult {
  const refusals = items.flatMap((item, at) => {
    const result = applySetPlannedRun(ledger, item, out);
    return result.type === 'refused' ? { at, code: result.code, message: result.message } : [];
  });
  return refusals.length === 0 ? DONE : { type: 'partlyDone', refusals };
}

/** A client that didn't get its answer repeats the request, maybe after the run has failed. */
const isSameTime = ({ scheduledAtMs, plan }: PlannedRecord, { run, timeText }: PlanRequest): boolean =>
  scheduledAtMs === run.atMs || plan.timeText === timeText;

/** An application that sends all its reminders again must not undo a stop. With a duration, its time is slightly later. */
const isSameRequest = (known: PlannedRecord, request: PlanRequest): boolean =>
  isSameTime(known, request) &&
  request.run.atMs - known.scheduledAtMs <= limits.repeatedDurationMs &&
  isSamePlan(known, request.run.input);
