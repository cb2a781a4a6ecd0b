import { assert, assertNever } from '../../../common/assert.ts';
import { type WallMs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { recordAbsence, recordNotDone, recordUnstartedPlan, skippedAt, withDebt } from '../absences/absences.ts';
import { isPart, withoutRepair } from '../launch/purposes.ts';
import { notDoneOf } from '../not-done/record-of-run.ts';
import { planTurnedAway } from '../planned/plan-events.ts';
import { type PlannedRecord, workOfPlan } from '../planned/planned-record.ts';
import { isNotDone, owed, reasonRows } from '../reasons/reason-rows.ts';
import type { Reason } from '../reasons/reasons.ts';
import { concludeAbsence, concludeMissed } from '../results/conclude-run.ts';
import { isTrialRun } from '../runs.ts';
import { recordOmission } from '../verdict/decisions.ts';
import type { Fate, NewRun, RunOrigin, StartRequest } from './requests.ts';

/** Records that a request gets no run. If its work remains to be done, that is listed, and its children are blocked. */
export function turnAway(ledger: Ledger, { origin, run }: StartRequest, given: Reason, out: Change[]): Fate {
  const reason = withDebt(ledger, run, given, origin.type === 'held_delivery');
  // The part is already listed, and its run has the record for this time.
  if (origin.type === 'parents' && isPart(run.purpose)) return { type: 'not_done', reason };
  switch (origin.type) {
    case 'schedule':
    case 'parents':
    case 'delivery':
    case 'held_delivery':
    case 'silence':
      record(ledger, run, reason, out);
      return conclude(ledger, run, reason, out);
    case 'ping':
      record(ledger, { ...run, startedBy: { how: 'ping', who: '' } }, reason, out);
      return conclude(ledger, run, reason, out);
    case 'past_due_times':
      return turnAwayDueTimes(ledger, run, origin, reason, out);
    case 'end_of_pause': {
      const fate = conclude(ledger, run, reason, out);
      recordNotDone(ledger, run.job, run.scheduledAtMs, reason, run.nowNs, out);
      return fate;
    }
    case 'plan':
      return turnAwayPlan(ledger, origin.planned, reason, wallMsOf(run.nowNs), out);
    case 'rerun':
      // Users find the reason in the steps of a rerun. For a backfill, they look at the job.
      if (origin.kind !== 'rerun') recordNotDone(ledger, run.job, run.scheduledAtMs, reason, run.nowNs, out);
      return { type: 'refused', reason };
    case 'manual':
      // Dkron's response to a job that is saved and run at once doesn't say that the run has found no node.
      if (origin.command.notesRefusal === true && reasonRows[reason.code].subject === 'nodes')
        record(ledger, { ...run, startedBy: undefined }, { ...reason, request: 'manual' }, out);
      return { type: 'refused', reason };
    case 'absent_parts':
    case 'done':
    case 'bulk_change':
      return { type: 'refused', reason };
    default:
      return assertNever(origin);
  }
}

function record(ledger: Ledger, { job, scheduledAtMs, cause, startedBy }: NewRun, reason: Reason, out: Change[]): void {
  const kind = reason.code === 'unheard' ? 'missed' : 'skipped';
  recordAbsence(ledger, { ...skippedAt(job, scheduledAtMs, reason, cause), kind, startedBy }, out);
}

function conclude(ledger: Ledger, run: NewRun, reason: Reason, out: Change[]): Fate {
  if (!isNotDone(reason)) {
    if (run.purpose !== undefined) recordOmission(ledger, run.job, reason, run.purpose);
    return { type: 'skipped', reason };
  }
  const { job, purpose, scheduledAtMs: atMs, follows, input } = run;
  assert(purpose !== undefined, 'work that is listed must have a purpose');
  const work = { job, purpose: withoutRepair(purpose), atMs, ...(follows && { follows }), ...(input && { input }) };
  concludeAbsence(ledger, { ...work, recordedMs: wallMsOf(run.nowNs), reason }, out);
  return { type: 'not_done', reason };
}

function turnAwayDueTimes(
  ledger: Ledger,
  run: NewRun,
  { due, nextMs, gapBeforeMs }: Extract<RunOrigin, { type: 'past_due_times' }>,
  reason: Reason,
  out: Change[],
): Fate {
  const { job } = run;
  if (!isNotDone(reason)) {
    assert(due.count === 1, 'a user only skips one due time');
    record(ledger, run, reason, out);
    return conclude(ledger, run, reason, out);
  }
  recordAbsence(ledger, { ...due, job, kind: 'missed', reason, cause: 'schedule', isDue: true }, out);
  concludeMissed(ledger, { job, reason, recordedMs: wallMsOf(run.nowNs) }, due, { nextMs, gapBeforeMs }, out);
  return { type: 'not_done', reason };
}

/** Ends a planned run that isn't open, and lists it as not done. */
export function turnAwayPlan(
  ledger: Ledger,
  planned: PlannedRecord,
  given: Reason,
  nowMs: WallMs,
  out: Change[],
): Fate {
  const ended = planTurnedAway(ledger.runs, planned, given, nowMs);
  recordUnstartedPlan(ledger, ended, given, out);
  const reason = owed({ ...given, request: 'plan' });
  if (isTrialRun(planned)) return { type: 'skipped', reason };
  const work = notDoneOf(ended, workOfPlan(planned), nowMs);
  concludeAbsence(ledger, { ...work, reason }, out);
  return { type: 'not_done', reason };
}
