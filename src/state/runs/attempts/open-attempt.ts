import { assert } from '../../../common/assert.ts';
import { laterStamp, type WallNs, wallMsOf, wallNs } from '../../../common/units.ts';
import { withFields } from '../../../common/with-fields.ts';
import { noNode } from '../../inbound/records.ts';
import { usesLastSuccess } from '../../jobs/definition/counted-days.ts';
import { changedJob } from '../../jobs/job-fields.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { neededTags, withOverrides } from '../../nodes/targets.ts';
import { hasNotificationFor } from '../../notifications/notify-policy.ts';
import { withSeries } from '../../reruns/run-series.ts';
import { lateLaunchesOfRun } from '../../schedules/catchup.ts';
import type { DefaultTimezone } from '../../settings/records.ts';
import { dropSurplus, hasSurplusAttempts, isTurnToDrop, isTurnToSearch } from '../history/retention.ts';
import { boundToNode, isExclusive, keepsSlot, placementOf, poolOf, retryPauses } from '../launch/launch-rules.ts';
import { isPart } from '../launch/purposes.ts';
import { planAttemptStarted } from '../planned/plan-events.ts';
import type { AttemptRecord, Run, Target, UnplacedWork, WorkWait } from '../records.ts';
import { findLastSuccessMs } from '../results/last-success.ts';
import { isTrialRun } from '../runs.ts';
import { waitOf } from '../waiting/capacity.ts';
import { attemptStart } from './attempt-start.ts';
import { plainStates } from './attempt-state.ts';

export type Opening = Pick<
  AttemptRecord,
  'stamp' | 'runStamp' | 'job' | 'attempt' | 'scheduledAtMs' | 'cause' | 'repeats'
>;

/** Starts the first attempt on one node, or queues it. Waiting attempts of a run need different stamps. */
export function openOrQueue(
  ledger: Ledger,
  opening: Opening,
  target: Target,
  nowNs: WallNs,
  out: Change[],
  keepsStamp = false,
): void {
  const job = ledger.job(opening.job);
  const waitsFor = job === undefined ? null : waitOf(ledger, job, target, { reason: 'start', waits: null }, nowNs);
  if (job === undefined || waitsFor === null) {
    openAttempt(ledger, opening, target, nowNs, out);
    return;
  }
  const sinceMs = wallMsOf(nowNs);
  const stamp = keepsStamp && waitsFor.for !== 'job' ? opening.stamp : ledger.allotStamp(nowNs);
  const waits: WorkWait = withFields(waitsFor, { sinceMs });
  openUnplacedWork(
    ledger,
    withFields(opening, { stamp, reason: 'start', dueAtMs: sinceMs, node: target.node, waits }),
    job,
    out,
  );
}

export function openAttempt(ledger: Ledger, opening: Opening, target: Target, nowNs: WallNs, out: Change[]): void {
  const job = ledger.job(opening.job);
  const run = ledger.runs.open(opening);
  assert(job !== undefined && run !== undefined, 'an attempt must belong to an open run of a job');
  // Lists all fields, because object spread took 5 % of the time for applying commands.
  const record: { -readonly [Key in keyof AttemptRecord]: AttemptRecord[Key] } = {
    stamp: opening.stamp,
    runStamp: opening.runStamp,
    job: opening.job,
    attempt: opening.attempt,
    scheduledAtMs: opening.scheduledAtMs,
    cause: opening.cause,
    node: target.node,
    epoch: target.epoch,
    startedAtNs: nowNs,
    finishedAtNs: wallNs(0n),
    state: plainStates.running,
    outputBytes: 0,
    wiped: false,
    droppedBytes: 0,
    stop: null,
  };
  const { input, startedBy, heldUntilMs } = run;
  const { repeats } = opening;
  const pool = ledger.pools.of(job);
  if (target.node !== noNode) ledger.pools.countStart(job, nowNs);
  const isKept = target.node !== noNode && keepsSlot(job, pool);
  if (input !== undefined) record.input = input;
  if (startedBy !== undefined) record.startedBy = startedBy;
  if (heldUntilMs !== undefined) record.heldUntilMs = heldUntilMs;
  if (repeats !== undefined) record.repeats = repeats;
  if (isKept) record.keepsSlot = true;
  const begun = isUpgradingFrom013(ledger) ? withSeries(job, run) : run;
  ledger.runs.storeAttempt(withLastSuccess(ledger, job, begun), record);
  planAttemptStarted(ledger.runs, run);
  const { retention } = job;
  const attemptsKept = job.attemptsKept + 1;
  const attemptsRunning = job.attemptsRunning + 1;
  const latest = isTrialRun(run) || isPart(run.purpose) ? 'latestOtherRun' : 'latestRun';
  const counted = {
    attemptsKept,
    attemptsRunning,
    [latest]: laterStamp(run.runStamp, job[latest]),
  };
  const drops = hasSurplusAttempts({ name: job.name, attemptsKept, attemptsRunning, retention }) || isTurnToDrop(job);
  const dropped = drops && isTurnToSearch(ledger, job, run) ? dropSurplus(ledger, changedJob(job, counted)) : 0;
  ledger.changeProgress(job, { ...counted, attemptsKept: attemptsKept - dropped });
  const start = attemptStart(job, record, pool, ledger.runs, ledger);
  if (run.plan !== undefined) Object.assign(start, { planKey: run.plan.id });
  const change = { type: 'attemptOpened', start } as const;
  out.push(hasNotificationFor(job.notify, 'start') ? { ...change, isReported: true } : change);
}

/** The runs of such a job never overlap, which spares all other jobs the search for the placeholder. */
function withLastSuccess(ledger: Ledger, job: JobRecord, run: Run): Run {
  const isNeeded = run.lastSuccessMs === undefined && isExclusive(job) && usesLastSuccess(job);
  return isNeeded ? { ...run, lastSuccessMs: findLastSuccessMs(ledger, job, run) } : run;
}

/** Stores an attempt that has no node yet, and notifies the dispatcher. */
export function openUnplacedWork(ledger: Ledger, work: UnplacedWork, job: JobRecord, out: Change[]): void {
  ledger.putWork(work);
  const run = ledger.runs.open(work);
  if (run?.turn !== undefined) ledger.turns.changed(job);
  out.push({ type: 'workOpened', ...dispatchedWork(work, job, run, ledger.timezone) });
}

/** Returns what the dispatcher needs to know about an attempt that has no node yet. */
export const dispatchedWork = (
  work: UnplacedWork,
  job: JobRecord | undefined,
  run: Run | undefined,
  defaults: DefaultTimezone | null,
) => ({
  work,
  tags: job === undefined ? null : neededTags(withOverrides(job, run?.input)),
  retry: retryPauses(job?.retry ?? null),
  ...placementOf(job),
  ...poolOf(job),
  ...boundToNode(job, work, run),
  late: lateLaunchesOfRun(job, run, defaults),
});
