import {
  type JobName,
  type NodeName,
  type Stamp,
  type WallMs,
  type WallNs,
  wallMs,
  wallMsOf,
  wallNsOf,
} from '../../../common/units.ts';
import { changedJob } from '../../jobs/job-fields.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { NewRun } from '../entrance/requests.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import { addOutcomes, type DueTimes } from '../history/outcome-ranges.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { runLimits } from '../limits.ts';
import { isCountingDelivery } from '../not-done/latest-only.ts';
import { classOf, isNotDone } from '../reasons/reason-rows.ts';
import type { Reason } from '../reasons/reasons.ts';
import { type Cause, newRun, noteOf, type Run, type RunNote, type StartedBy, type UnplacedWork } from '../records.ts';
import { withResult } from '../results/run-results.ts';
import { isTrialRun } from '../runs.ts';

/** One or several runs of a job that didn't start. */
export interface Absence extends DueTimes {
  /** The key of a planned run that didn't start. Only events contain it. */
  readonly planKey?: string | undefined;
  /** The nodes that a run has left out. Only its problem needs them. */
  readonly absentNodes?: readonly NodeName[];
  readonly job: JobName;
  /** See `Run.absence`. */
  readonly kind: RunNote['kind'];
  readonly reason: Reason;
  readonly cause: Cause;
  /** Whether these are due times, deliveries or cycles that have no other result. */
  readonly isDue: boolean;
  readonly startedBy?: StartedBy | undefined;
  /** The stamp of the run, if it had already begun, so that its ID remains valid. */
  readonly runStamp?: Stamp | undefined;
}

/** Describes a single run that was skipped. */
export const skippedAt = (job: JobName, atMs: WallMs, reason: Reason, cause: Cause = 'schedule'): Absence => ({
  job,
  kind: 'skipped',
  fromMs: atMs,
  toMs: atMs,
  count: 1,
  reason,
  cause,
  isDue: reason.request === undefined,
});

/** Returns the record of runs that didn't start. `earlier`: a record that they are added to. */
export function runOfAbsence(given: Absence, runStamp: Stamp, earlier?: Run): Run {
  const { job, kind, reason, cause, startedBy = earlier?.startedBy } = given;
  const ranges = (earlier?.absence?.times ?? []).map((times): OutcomeRange => ({ ...times, kind }));
  if (given.isDue) addOutcomes(ranges, { kind }, given);
  const fromMs = wallMs(Math.min(given.fromMs, earlier?.scheduledAtMs ?? given.fromMs));
  const toMs = wallMs(Math.max(given.toMs, earlier?.absence?.toMs ?? given.toMs));
  const absence = {
    kind,
    toMs,
    count: given.count + (earlier?.absence?.count ?? 0),
    times: ranges.map(({ kind: _, ...times }) => times),
  };
  const run = { ...newRun(job, runStamp, fromMs, cause, 0), reason, absence };
  return withResult(startedBy === undefined ? run : { ...run, startedBy }, toMs);
}

/** Stores the record of runs that didn't start, and deletes the oldest one of the job if there are too many. */
export function storeAbsence(ledger: Ledger, run: Run): void {
  const job = ledger.job(run.job);
  if (job === undefined) return;
  ledger.runs.putAbsence(run);
  if (job.notesKept < runLimits.notesPerJob) ledger.putJob(changedJob(job, { notesKept: job.notesKept + 1 }));
  else
    ledger.runs.visitAbsences(run.job, (oldest) => {
      ledger.runs.deleteAbsence(oldest);
      return false;
    });
}

/**
 * Records runs that didn't start, and returns the stamp of their record. With `into`, they are added to the record with
 * this stamp, if it still exists.
 */
export function recordAbsence(ledger: Ledger, absence: Absence, out: Change[], into?: Stamp): Stamp {
  const { job, toMs, planKey, absentNodes } = absence;
  const earlier = into === undefined ? undefined : ledger.runs.absence({ job, runStamp: into });
  // A new stamp is used even for a run that has one, because all servers of a cluster must assign the same stamps.
  const allotted = earlier?.runStamp ?? ledger.allotStamp(wallNsOf(toMs));
  const added = runOfAbsence(absence, earlier?.runStamp ?? absence.runStamp ?? allotted);
  if (earlier === undefined) storeAbsence(ledger, added);
  else ledger.runs.putAbsence(runOfAbsence(absence, added.runStamp, earlier), earlier);
  out.push({
    type: 'launchNoted',
    note: noteOf(added),
    ...(planKey && { planKey }),
    ...(absentNodes && { absentNodes }),
  });
  return added.runStamp;
}

/** Records a run that was skipped. `startedBy`: what would have started it, unless it was scheduled. */
export function recordSkippedRun(
  ledger: Ledger,
  job: JobName,
  atMs: WallMs,
  reason: Reason,
  out: Change[],
  cause: Cause = 'schedule',
  startedBy?: StartedBy,
): void {
  if (ledger.job(job) !== undefined) recordAbsence(ledger, { ...skippedAt(job, atMs, reason, cause), startedBy }, out);
}

/**
 * Returns the reason for which a run doesn't start, and marks it if the work remains to be done. That a job skips a due
 * time because it is still running is its owner's choice. But nothing takes the place of a payment, of a manual run, or of the
 * cycle of one night. `wasAccepted`: whether the work has already waited.
 */
export function withDebt(
  ledger: Ledger,
  run: Pick<NewRun, 'job' | 'cause' | 'input' | 'plan' | 'purpose' | 'startedBy'>,
  reason: Reason,
  wasAccepted: boolean,
): Reason {
  if (isNotDone(reason)) return reason;
  const { job: name, cause, input, plan, purpose, startedBy } = run;
  const reasonClass = classOf(reason);
  const wasRequested =
    wasAccepted &&
    startedBy?.how === 'request' &&
    plan === undefined &&
    !isTrialRun(run) &&
    !isUpgradingFrom013(ledger);
  const isDelivery = input?.delivery !== undefined;
  const job = ledger.job(name);
  const counts = job !== undefined && purpose !== undefined && isCountingDelivery(job, purpose);
  const isOwed =
    reasonClass === 'overlap'
      ? isDelivery ||
        wasRequested ||
        cause === 'parent' ||
        plan !== undefined ||
        (cause === 'schedule' && countsEachDueTime(ledger, job))
      : (counts || wasRequested || (isDelivery && wasAccepted)) &&
        (reasonClass === 'choice' || reasonClass === 'refusal');
  return isOwed ? { ...reason, isOwed: true } : reason;
}

const countsEachDueTime = (ledger: Ledger, job: JobRecord | undefined): boolean =>
  job?.latestOnly === false && !isUpgradingFrom013(ledger);

/**
 * Records why a waiting attempt was dropped. If a user has requested the run for another time, that time already has a
 * record (guarantee P1), so this one has the current time instead.
 */
export function recordDroppedWork(
  ledger: Ledger,
  work: UnplacedWork,
  given: Reason,
  nowNs: WallNs,
  out: Change[],
): void {
  const { job, scheduledAtMs, cause } = work;
  const run = ledger.runs.open(work);
  const isWholeRun =
    run !== undefined && isFirstAttempt(work.reason) && run.pending <= 1 && run.succeeded + run.failed === 0;
  const reason = isWholeRun ? withDebt(ledger, run, given, true) : given;
  if (isWholeRun) ledger.runs.put({ ...run, reason });
  const isRequested = ledger.reruns.setReason(run, reason) || run?.plan !== undefined;
  if (isWholeRun && run.plan !== undefined) {
    recordUnstartedPlan(ledger, run, reason, out);
    return;
  }
  const skipped = isRequested
    ? notDoneRuns(job, scheduledAtMs, reason, nowNs)
    : skippedAt(job, scheduledAtMs, reason, cause);
  const runStamp = isWholeRun ? run.runStamp : undefined;
  const startedBy = isRequested ? undefined : run?.startedBy;
  recordAbsence(ledger, { ...skipped, isDue: skipped.isDue && isWholeRun, runStamp, startedBy }, out);
}

const notDoneRuns = (job: JobName, requestedMs: WallMs, reason: Reason, nowNs: WallNs): Absence =>
  skippedAt(job, wallMsOf(nowNs), { ...reason, request: 'repetition', requestedMs }, 'manual');

/** Records why a due time could not be repeated. */
export function recordNotDone(
  ledger: Ledger,
  job: JobName,
  dueMs: WallMs,
  reason: Reason,
  nowNs: WallNs,
  out: Change[],
): void {
  if (ledger.job(job) !== undefined) recordAbsence(ledger, notDoneRuns(job, dueMs, reason, nowNs), out);
}

/** Records a planned run that didn't start, at its planned time. */
export function recordUnstartedPlan(ledger: Ledger, run: Run, given: Reason, out: Change[]): void {
  const { job, scheduledAtMs, startedBy } = run;
  const reason = { ...given, request: 'plan', requestedMs: scheduledAtMs } as const;
  const absence = { ...skippedAt(job, scheduledAtMs, reason, 'manual'), isDue: true, startedBy };
  recordAbsence(ledger, { ...absence, runStamp: run.runStamp || undefined, planKey: run.plan?.id }, out);
}
