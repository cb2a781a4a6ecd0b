import {
  attemptIdOf,
  compareInstants,
  EPOCH_INSTANT,
  type Instant,
  type JobName,
  type LogIndex,
  laterInstant,
  type Stamp,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
  wallNsOf,
  ZERO_INSTANT,
} from '../../common/units.ts';
import { openAnchorMs } from '../../schedule/after-end.ts';
import type { CalendarRule } from '../../schedule/calendars.ts';
import { isDueAfterEnd, kindOfSchedule, scheduleKinds } from '../../schedule/kinds.ts';
import { awaitResult } from '../inbound/deadlines.ts';
import { recountDeliveries } from '../inbound/deliveries.ts';
import { forgetInbound, restoreUrl } from '../inbound/job-records.ts';
import type { Change, JobChange } from '../machine/changes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import { type CommandResult, DONE, type Refused, refused } from '../machine/command-results.ts';
import { type Ledger, recountJob } from '../machine/ledger.ts';
import { keepPlanFailures } from '../problems/plan-problems.ts';
import { allProblems } from '../problems/records.ts';
import { firstResultOf } from '../runs/attempts/attempt-state.ts';
import { childrenOf, findParentCycle, hasSameParents, parentsOf } from '../runs/chains/after.ts';
import { keepRemainingResults } from '../runs/chains/changed-parents.ts';
import { reviewLearnedOffsets, withLearnedOffsets } from '../runs/chains/learned-offsets.ts';
import { forgetSteps } from '../runs/chains/step-inputs.ts';
import { forgetCycles } from '../runs/chains/stored-cycles.ts';
import { endWithJob, forgetLost, keepLost } from '../runs/history/deleted-runs.ts';
import { dropSurplus } from '../runs/history/retention.ts';
import { keepRunsForUndo, restoreKeptRuns } from '../runs/history/runs-for-undo.ts';
import { hasSameTiming, rememberJobOfRuns } from '../runs/launch/ephemeral-jobs.ts';
import { isExclusive } from '../runs/launch/launch-rules.ts';
import { forgetRunKeys } from '../runs/launch/run-keys.ts';
import { keepWorkOfDeleted, restoreWorkOfDeleted } from '../runs/not-done/deleted-work.ts';
import { NEVER_MS } from '../runs/not-done/expiry.ts';
import { adoptUndonePlans, forgetNotDone, recountNotDone } from '../runs/not-done/not-done-ledger.ts';
import { deriveFromPastRuns } from '../runs/not-done/past-runs.ts';
import { settleWorkBeforeSuccess } from '../runs/not-done/settle-work.ts';
import { beforeTime } from '../runs/not-done/undone-plans.ts';
import { unlistPlansInSteps } from '../runs/planned/plan-holds.ts';
import { parkPlans, unparkPlans } from '../runs/planned/plans-of-job.ts';
import type { AttemptRecord, StopReason } from '../runs/records.ts';
import { failureOfStatus, withNewRow } from '../runs/results/job-health.ts';
import { lastAttempts } from '../runs/results/run-results.ts';
import { hasExpired } from '../runs/timing/period.ts';
import { decisionAfterEdit, recordDecision } from '../runs/verdict/decisions.ts';
import { anchorAfterEdit } from '../schedules/anchors.ts';
import { withFormerZone } from '../settings/former-zones.ts';
import { noteEnabled } from './applied-jobs.ts';
import type { DeleteAttempts, SetDisabled, SetJob } from './command-fields.ts';
import { formerNameInUse, releaseFormerName } from './former-names.ts';
import { instanceNames } from './instances/instance-reads.ts';
import { isInstanceName } from './instances/names.ts';
import { refuseDuringDeletion, refusePerNode } from './instances/refuse-change.ts';
import { definitionChecksum } from './job-changes.ts';
import { jobRecordOf } from './job-fields.ts';
import { isActive, jobSchedule } from './job-schedule.ts';
import type { JobDefinition, JobRecord, Progress, SubmittedJob } from './records.ts';
import { derivedProgress } from './records.ts';

/** Returns the fields that a new definition doesn't change. */
const countersOf = (stored: Progress | undefined) => ({
  openRuns: stored?.openRuns ?? 0,
  runsWaiting: stored?.runsWaiting ?? 0,
  attemptsWaiting: stored?.attemptsWaiting ?? 0,
  attemptsWaitingForNode: stored?.attemptsWaitingForNode ?? 0,
  attemptsWaitingForPool: stored?.attemptsWaitingForPool ?? 0,
  attemptsRunning: stored?.attemptsRunning ?? 0,
  notesKept: stored?.notesKept ?? 0,
  highWaterMs: stored?.highWaterMs ?? wallMs(0),
  recordedAhead: stored?.recordedAhead ?? [],
  latestRun: stored?.latestRun ?? derivedProgress.latestRun,
  latestOtherRun: stored?.latestOtherRun ?? derivedProgress.latestOtherRun,
  oldestOpenRun: stored?.oldestOpenRun ?? derivedProgress.oldestOpenRun,
  lastDone: stored?.lastDone ?? null,
  notDone: stored?.notDone ?? null,
  heldDeliveries: stored?.heldDeliveries ?? 0,
  replacedInRow: stored?.replacedInRow ?? 0,
  returnedMs: stored?.returnedMs ?? derivedProgress.returnedMs,
});

const recounted = (ledger: Ledger, job: JobRecord): JobRecord => ({
  ...recountJob(ledger, job),
  notDone: recountNotDone(ledger, job),
  heldDeliveries: recountDeliveries(ledger, job.name),
});

/** The time for which a job was disabled doesn't count for `notify.overdue_after`. */
function disabledPeriod(stored: JobRecord | undefined, disabled: boolean, nowMs: WallMs): Progress['lastDisabled'] {
  const before = stored?.lastDisabled ?? null;
  if (disabled === (stored?.disabled ?? false)) return before;
  return disabled ? { fromMs: nowMs, untilMs: wallMs(0) } : { fromMs: before?.fromMs ?? wallMs(0), untilMs: nowMs };
}

/** If the skipped time has passed while the job was disabled, nobody means to skip the next one too. */
function keepsSkip(ledger: Ledger, { skipsNext, disabled, next }: JobRecord, nowMs: WallMs): boolean {
  if (isUpgradingFrom013(ledger)) return skipsNext;
  return skipsNext && !(disabled && wallMsOfInstant(next) <= nowMs);
}

/** Past work can't be judged by other parents or other nodes. */
function excusedAfterEdit(stored: JobRecord | undefined, job: SubmittedJob, nowMs: WallMs): WallMs {
  if (stored === undefined) return wallMs(0);
  const demandOf = ({ parentJob, after, tags, placement, perNode, executor, savedByOperator }: JobDefinition): string =>
    JSON.stringify([
      parentJob,
      after?.jobs,
      after?.on,
      after?.when,
      Object.entries(tags ?? {}).sort(),
      placement,
      perNode,
      executor,
      savedByOperator,
    ]);
  return demandOf(stored) === demandOf(job) ? stored.excusedUntilMs : wallMs(Math.max(nowMs, stored.highWaterMs));
}

/** Creates or replaces a job. Computed fields are merged as in Dkron. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function applySetJob(ledger: Ledger, command: SetJob, out: Change[], index: LogIndex): CommandResult {
  const refusal = refuseParent(ledger, command.job);
  if (refusal !== null) return refusal;
  const stored = ledger.job(command.job.name);
  const submitted = withLearnedOffsets(ledger, command.job, stored);
  const conflict =
    refuseChanged(command, stored) ??
    refusePerNode(ledger, submitted, stored) ??
    (stored === undefined ? refuseFormerName(ledger, submitted) : null);
  if (conflict !== null) return conflict;
  const isSwitched = stored !== undefined && (stored.perNode === true) !== (submitted.perNode === true);
  if (isSwitched) {
    deleteInstances(ledger, stored, 'kept', out);
    ledger.nodeRows.deleteAll(stored.name);
  }
  // A deleted job that is restored keeps the outcomes of its runs, so that a backfill doesn't repeat successful ones. If
  // a client sends its saved copy instead of using the undo, only the counters show that it isn't new.
  const isRestored = command.jobId !== undefined || submitted.successCount + submitted.errorCount > 0;
  const isNew = stored === undefined && !isRestored;
  if (isNew) ledger.runs.history.forget(submitted.name);
  const hasRunElsewhere = stored === undefined && submitted.successCount + submitted.errorCount > 0;
  if (hasRunElsewhere && !ledger.runs.days.has(submitted.name)) ledger.runs.days.markGap(submitted.name, command.nowMs);
  if (stored !== undefined && !hasSameTiming(stored, submitted)) rememberJobOfRuns(ledger, stored);
  const merged = mergedFields(submitted, stored);
  const keepsParents = stored !== undefined && hasSameParents(submitted, stored);
  if (stored !== undefined && !keepsParents) keepRemainingResults(ledger, stored, submitted);
  // Failures from before the limit was set must not pause the job at once.
  const getsLimit = stored?.pauseAfterFailures === null && submitted.pauseAfterFailures !== null;
  const computed = Object.assign(countersOf(stored), merged, timingFields(ledger, command, index, stored), {
    attemptsKept: keptOf(ledger, submitted, stored),
    failure: stored?.failure ?? failureOfStatus(merged),
    failuresInRow: getsLimit || isSwitched ? 0 : (stored?.failuresInRow ?? 0),
    waitsFor: keepsParents ? stored.waitsFor : null,
    blocked: keepsParents ? stored.blocked : null,
    lastDisabled: disabledPeriod(stored, submitted.disabled, command.nowMs),
    lastDecision: decisionAfterEdit(stored, command.nowMs),
    excusedUntilMs: excusedAfterEdit(stored, submitted, command.nowMs),
    formerZones:
      stored === undefined
        ? null
        : withFormerZone(stored.formerZones, stored.timezone, submitted.timezone, command.nowMs),
    quarantine: null,
  });
  if (stored === undefined && command.jobId !== undefined) Object.assign(computed, withoutGrace(command));
  const job = jobRecordOf(submitted, computed, computed);
  // If a deleted job had the same name, its attempts may still be running. They are then counted again.
  const isRepaired = stored === undefined ? ledger.runs.openRuns(job.name, 1).length > 0 : stored.quarantine !== null;
  const how = stored === undefined ? 'created' : 'updated';
  putAndNotify(
    ledger,
    isRepaired ? recounted(ledger, job) : job,
    how,
    out,
    submitted === command.job ? command.encodedDefinition : undefined,
  );
  ledger.identifyJob(job.name, command.nowMs, command.jobId);
  if (stored?.disabled === true && !job.disabled) noteEnabled(ledger, job.name);
  if (stored === undefined) takeBackRuns(ledger, job.name);
  if (stored === undefined && command.url !== undefined) restoreUrl(ledger, job.name, command.url);
  const isUndone = stored === undefined && isRestored;
  const mayHavePlans = isUndone || (stored === undefined && isInstanceName(job.name));
  if (mayHavePlans) adoptUndonePlans(ledger, job.name);
  const hasList = isUndone && restoreWorkOfDeleted(ledger, job.name, command.nowMs, out);
  if (isUndone && job.perNode !== true) deriveFromPastRuns(ledger, job.name, command.nowMs, hasList);
  if (mayHavePlans) unparkPlans(ledger, job.name, command.nowMs);
  const [oldParents, parents] = [stored === undefined ? [] : parentsOf(stored), parentsOf(job)];
  for (const parent of oldParents) if (!parents.includes(parent)) removeChild(ledger, parent, job.name);
  for (const parent of parents) if (!oldParents.includes(parent)) addChild(ledger, parent, job.name);
  if (stored !== undefined && !hasSameTiming(stored, submitted))
    reviewLearnedOffsets(ledger, job, (join) => putAndNotify(ledger, join, 'updated', out));
  // The list of a deleted job returns as it was, also with the parts that a later success has left out.
  const wasLatestOnly = stored === undefined ? hasList : stored.latestOnly === true;
  if (job.latestOnly === true && !wasLatestOnly) settleWorkBeforeSuccess(ledger, job.name);
  if (stored !== undefined && isExclusive(stored) && !isExclusive(job))
    ledger.reruns.jobChanged(job.name, wallNsOf(command.nowMs));
  return DONE;
}

function takeBackRuns(ledger: Ledger, name: JobName): void {
  const job = restoreKeptRuns(ledger, name) ? ledger.job(name) : undefined;
  if (job === undefined) return;
  // Late results now find their attempts with the job.
  forgetLost(ledger, name);
  ledger.putJob(recountJob(ledger, job));
}

/**
 * Returns an error if the job was changed since the client read it. Null if it wasn't, or if the client didn't request
 * this check.
 */
function refuseChanged({ replaces }: SetJob | SetDisabled, stored: JobRecord | undefined): Refused | null {
  if (replaces === undefined || (stored !== undefined && definitionChecksum(stored) === replaces)) return null;
  return refused('job_changed', '');
}

/** Returns an error if an existing job had this name before. If that job was deleted, the name is released. */
function refuseFormerName(ledger: Ledger, { name }: SubmittedJob): Refused | null {
  const current = ledger.currentName(name);
  if (current !== name && ledger.job(current) !== undefined)
    return refused('job_renamed', formerNameInUse(name, current));
  releaseFormerName(ledger.overlay, name);
  return null;
}

/**
 * If `retention.count` was lowered, deletes surplus attempts, up to the limit for one command. Returns the number of
 * attempts that remain.
 */
function keptOf(ledger: Ledger, { retention }: SubmittedJob, stored: JobRecord | undefined): number {
  if (stored === undefined) return 0;
  return stored.attemptsKept - dropSurplus(ledger, retention === stored.retention ? stored : { ...stored, retention });
}

/** Checks the job's parents. Returns an error, or null if they are valid. */
export function refuseParent(
  ledger: Pick<Ledger, 'job'>,
  job: Pick<JobDefinition, 'name' | 'parentJob' | 'after'>,
): Refused | null {
  const parents = parentsOf(job);
  if (parents.includes(job.name)) return refused('same_parent', 'the job can not have itself as parent');
  const missing = parents.find((parent) => ledger.job(parent) === undefined);
  if (missing !== undefined) {
    // The error message is that of Dkron.
    const which = job.after === null ? '' : `: after.jobs names ${missing}`;
    return refused('parent_not_found', `specified parent job not found${which}`);
  }
  const circle = findParentCycle(job.name, (name) => {
    const stored = ledger.job(name);
    if (name === job.name) return parents;
    return stored === undefined ? [] : parentsOf(stored);
  });
  if (circle === null) return null;
  const parent = circle.at(-2) ?? '';
  const key = job.after === null ? 'parent_job' : 'after.jobs:';
  const message = `${key} ${parent} would close a cycle: it runs after ${job.name} already (${circle.join(' → ')})`;
  return refused('parent_cycle', message);
}

/**
 * Merges the computed fields of a submitted job. As in Dkron, clients can increase counters and times, but not decrease
 * them. An existing status and existing children are not changed.
 */
function mergedFields(submitted: SubmittedJob, stored: JobRecord | undefined) {
  const storedChildren = stored?.dependentJobs ?? [];
  const children = storedChildren.length > 0 ? storedChildren : [...new Set(submitted.dependentJobs ?? [])];
  return {
    successCount: Math.max(submitted.successCount, stored?.successCount ?? submitted.successCount),
    errorCount: Math.max(submitted.errorCount, stored?.errorCount ?? submitted.errorCount),
    lastSuccess: laterInstant(submitted.lastSuccess, stored?.lastSuccess ?? null),
    lastError: laterInstant(submitted.lastError, stored?.lastError ?? null),
    status: stored !== undefined && stored.status !== '' ? stored.status : submitted.status,
    dependentJobs: children.length > 0 ? children : null,
  };
}

/**
 * A new revision begins when the schedule, time zone or start time changes, when the job is enabled, or when an expired
 * job gets a later expiry time. Launches that were planned for earlier revisions are ignored, and the job is only due
 * from now on. The intervals of `@every` only restart if the schedule itself changes (guarantee P8).
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function timingFields(ledger: Ledger, command: SetJob, index: LogIndex, stored: JobRecord | undefined) {
  const job = command.job;
  const textChanged = job.schedule !== (stored?.schedule ?? '');
  const timingChanged =
    textChanged ||
    (stored !== undefined &&
      (job.timezone !== stored.timezone ||
        job.clockChange !== stored.clockChange ||
        !sameCalendars(job.calendars, stored.calendars) ||
        job.hours !== stored.hours ||
        (job.hours !== null && job.latestOnly !== stored.latestOnly) ||
        !sameInstant(job.startsAt, stored.startsAt)));
  const starts =
    stored === undefined ||
    timingChanged ||
    (isActive(job) && !isActive(stored)) ||
    (job.perNode === true) !== (stored.perNode === true) ||
    (hasExpired(stored, command.nowMs) && !sameInstant(job.expiresAt, stored.expiresAt));
  const recompute = timingChanged || (starts && stored !== undefined && job.schedule !== '');
  const awaitsEnd = (stored?.openRuns ?? 0) > 0 && isDueAfterEnd(job.schedule);
  return {
    scheduleRevision: starts || stored === undefined ? index : stored.scheduleRevision,
    effectiveFromMs: starts || stored === undefined ? command.nowMs : stored.effectiveFromMs,
    anchorMs: awaitsEnd ? openAnchorMs : anchorAfterEdit(ledger, stored, job, command.nowMs),
    movedUntilMs: timingChanged || stored === undefined ? wallMs(0) : stored.movedUntilMs,
    skipsNext: stored !== undefined && keepsSkip(ledger, stored, command.nowMs) && job.parentJob === '',
    next: awaitsEnd
      ? ZERO_INSTANT
      : recompute
        ? (command.next ?? ZERO_INSTANT)
        : (laterInstant(job.next, stored?.next ?? EPOCH_INSTANT) ?? ZERO_INSTANT),
  };
}

/** The grace period of `@after` is for new jobs. A job whose deletion is undone would otherwise run a second time. */
function withoutGrace({ job, next, nowMs }: SetJob): Partial<JobRecord> {
  const isInGrace =
    kindOfSchedule(job.schedule) === scheduleKinds.at && next != null && wallMsOfInstant(next) <= nowMs + 1;
  return isInGrace ? { anchorMs: wallMs(0), next: ZERO_INSTANT } : {};
}

const sameCalendars = (a: CalendarRule | null, b: CalendarRule | null): boolean =>
  JSON.stringify(a) === JSON.stringify(b);

function sameInstant(a: Instant | null, b: Instant | null): boolean {
  if (a === null || b === null) return a === b;
  return compareInstants(a, b) === 0;
}

export function putAndNotify(
  ledger: Ledger,
  job: JobRecord,
  how: JobChange,
  out: Change[],
  encodedDefinition?: Uint8Array,
): JobRecord {
  const stored = ledger.putJob(job, encodedDefinition);
  out.push({ type: 'jobSet', schedule: jobSchedule(stored), how, quarantine: stored.quarantine });
  return stored;
}

function addChild(ledger: Ledger, parentName: string, child: JobName): void {
  const parent = ledger.job(parentName);
  if (parent === undefined || parent.dependentJobs?.includes(child) === true) return;
  ledger.putJob({ ...parent, dependentJobs: [...(parent.dependentJobs ?? []), child] });
}

function removeChild(ledger: Ledger, parentName: string, child: JobName): void {
  const parent = ledger.job(parentName);
  if (parent === undefined || parent.dependentJobs === null) return;
  const children = parent.dependentJobs.filter((name) => name !== child);
  ledger.putJob({ ...parent, dependentJobs: children.length > 0 ? children : null });
}

/** Requests that a running attempt is stopped. If this was already requested, the first reason is retained. */
export function requestStop(ledger: Ledger, record: AttemptRecord, reason: StopReason, out: Change[]): void {
  // If the node is away, only a user's request releases the slot.
  const releasesSlot = record.keepsSlot === true && record.stop === 'replaced' && reason === 'request';
  if (record.stop !== null && !releasesSlot) return;
  const stopped = { ...record, stop: reason, ...(reason === 'request' ? stopRequester(ledger) : {}) };
  if (record.state.type !== 'awaited') ledger.runs.putAttempt(stopped);
  else awaitResult(ledger, stopped, record.state.untilMs);
  const { job, stamp, node, runStamp } = record;
  out.push({ type: 'attemptStopping', id: attemptIdOf(stamp, node), job, runStamp, reason });
}

/** Who has requested to stop an attempt. */
export const stopRequester = (ledger: Ledger): Pick<AttemptRecord, 'stoppedBy'> =>
  ledger.requester === '' ? {} : { stoppedBy: ledger.requester };

/**
 * What happens to running attempts when their job is deleted. `kept`: they continue, and remain listed until they
 * finish. `stopped`: they are stopped. `forgotten`: they continue, but are no longer tracked.
 */
type RunningRule = 'kept' | 'stopped' | 'forgotten';

/** Deletes a job and all its records, except for running attempts that are still tracked, and for what an undo needs. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function applyDeleteJob(ledger: Ledger, name: JobName, running: RunningRule, out: Change[]): CommandResult {
  const job = ledger.job(name);
  if (job === undefined) return refused('job_not_found', `there is no job ${name}`);
  const refusal = refuseDeletion(ledger, job);
  if (refusal !== null) return refusal;
  deleteInstances(ledger, job, running, out);
  parkPlans(ledger, job, out);
  keepPlanFailures(ledger, job);
  rememberJobOfRuns(ledger, job);
  keepWorkOfDeleted(ledger, job);
  const areRunsKept = keepRunsForUndo(ledger, job);
  const kept = new Map<Stamp, number>();
  const attempts = ledger.runs.attemptsOfJob(name);
  for (const runStamp of new Set(attempts.flatMap((one) => (firstResultOf(one) === 'lost' ? one.runStamp : [])))) {
    const run = ledger.runs.get({ job: name, runStamp });
    if (run === undefined) continue;
    keepLost(ledger, run, lastAttempts(ledger.runs.attemptsOfRun(run)));
  }
  for (const attempt of attempts) {
    const isRunning = attempt.state.result === 'running';
    if (isRunning && running !== 'forgotten') {
      kept.set(attempt.runStamp, (kept.get(attempt.runStamp) ?? 0) + 1);
      if (running === 'stopped') requestStop(ledger, attempt, 'request', out);
      continue;
    }
    if (areRunsKept && !isRunning) ledger.runs.deleteWithoutOutput(attempt);
    else ledger.runs.deleteAttempt(attempt);
    if (isRunning) out.push({ type: 'attemptDropped', id: attemptIdOf(attempt.stamp, attempt.node), job: name });
  }
  const work = ledger.workOf(name);
  for (const run of ledger.runs.openRuns(name)) {
    const pending = kept.get(run.runStamp);
    if (pending === undefined) endWithJob(ledger, run, ledger.lastStampNs);
    else {
      // If the deletion is undone, the run must not succeed without the nodes on which it hasn't started.
      const dropped = work.flatMap(({ runStamp, node }) => (runStamp === run.runStamp && node !== null ? node : []));
      const absent = dropped.length > 0 ? { absentNodes: [...(run.absentNodes ?? []), ...dropped] } : {};
      ledger.runs.put({ ...run, pending, ...absent });
    }
  }
  for (const item of work) ledger.deleteWork(item);
  ledger.runs.deleteAbsences(name);
  forgetRunKeys(ledger.overlay, name);
  ledger.overlay.table('parentCycles').delete(name);
  forgetCycles(ledger, name);
  if (!areRunsKept) forgetSteps(ledger, ledger.idOf(name));
  forgetNotDone(ledger, name, 'limited');
  forgetInbound(ledger, name);
  ledger.overlay.table('rewoundJobs').delete(ledger.idOf(name));
  for (const parent of parentsOf(job)) removeChild(ledger, parent, name);
  if (job.attemptsRunning > 0 || ledger.runs.days.has(name)) ledger.runs.days.jobDeleted(name, ledger.lastStampNs);
  ledger.deleteJob(name);
  out.push({ type: 'jobDeleted', name });
  return { type: 'job', job };
}

/** Checks that the children exist, because clients can send any names in `dependent_jobs`. */
export function refuseDeletion(ledger: Ledger, { name, dependentJobs }: JobRecord): Refused | null {
  if (dependentJobs?.some((child) => isChildOf(ledger.job(child), name)) !== true) return null;
  return refused('has_dependents', 'store: could not delete job with dependent jobs, delete children first');
}

function deleteInstances(ledger: Ledger, job: JobRecord, running: RunningRule, out: Change[]): void {
  if (job.perNode !== true) return;
  for (const name of instanceNames(ledger.reads, job.name)) applyDeleteJob(ledger, name, running, out);
}

const isChildOf = (job: JobRecord | undefined, name: JobName): boolean =>
  job !== undefined && parentsOf(job).includes(name);

/** Enables or disables a job. Due times from before it was enabled are not caught up on (guarantee P1). */
export function applySetDisabled(ledger: Ledger, command: SetDisabled, out: Change[], index: LogIndex): CommandResult {
  const stored = ledger.job(command.name);
  if (stored === undefined) return refused('job_not_found', `there is no job ${command.name}`);
  const conflict = refuseChanged(command, stored) ?? refuseDuringDeletion(ledger, stored);
  if (conflict !== null) return conflict;
  const enabled = stored.disabled && !command.disabled;
  const job: JobRecord = {
    ...stored,
    disabled: command.disabled,
    lastDisabled: disabledPeriod(stored, command.disabled, command.nowMs),
    lastDecision: decisionAfterEdit(stored, command.nowMs),
    quarantine: enabled ? null : stored.quarantine,
    skipsNext: keepsSkip(ledger, stored, command.nowMs),
    ...(enabled && withNewRow(stored)),
    // Launches that were planned earlier are ignored, even if the clock was set back in between.
    scheduleRevision: enabled ? index : stored.scheduleRevision,
    effectiveFromMs: enabled ? command.nowMs : stored.effectiveFromMs,
    next: enabled && stored.schedule !== '' ? (command.next ?? ZERO_INSTANT) : stored.next,
  };
  if (enabled) noteEnabled(ledger, stored.name);
  const isRepaired = enabled && stored.quarantine !== null;
  const how = command.disabled ? 'disabled' : 'enabled';
  return { type: 'job', job: putAndNotify(ledger, isRepaired ? recounted(ledger, job) : job, how, out) };
}

/**
 * Deletes a job's history and counters. Running attempts are hidden but still tracked, because `forbid` depends on
 * them.
 */
export function applyDeleteAttempts(
  ledger: Ledger,
  { name, instances, isContinued, problems }: DeleteAttempts,
): CommandResult {
  const isPerNode = ledger.job(name)?.perNode === true;
  for (const instance of instances ?? (isPerNode ? instanceNames(ledger.reads, name) : []))
    deleteHistory(ledger, instance);
  const result = isContinued === true ? DONE : deleteHistory(ledger, name);
  const range = problems ?? (isContinued === true ? null : allProblems);
  // The problems of an instance are those of its job.
  if (range !== null && result.type !== 'refused' && !isInstanceName(name)) ledger.problems.forgetOutputs(name, range);
  return result;
}

function deleteHistory(ledger: Ledger, name: JobName): CommandResult {
  const undone = ledger.job(name)?.notDone;
  if (undone != null) recordDecision(ledger, name, 'dismissed', { forMs: undone.latestMs });
  const lists = unlistPlansInSteps(ledger, name, beforeTime(NEVER_MS), null);
  forgetNotDone(ledger, name, lists);
  const stored = ledger.job(name);
  if (stored === undefined) return refused('job_not_found', `there is no job ${name}`);
  for (const child of childrenOf(ledger, stored)) forgetSteps(ledger, ledger.idOf(child.name));
  const attempts = ledger.runs.attemptsOfJob(name);
  const running = attempts.filter(({ state }) => state.result === 'running');
  // A late success still decides when its surplus retry ends.
  const undecided = new Set(running.flatMap(({ isSurplus, runStamp }) => (isSurplus === true ? runStamp : [])));
  let kept = 0;
  for (const attempt of attempts) {
    const isNeeded =
      attempt.state.result === 'running' || (undecided.has(attempt.runStamp) && !isUpgradingFrom013(ledger));
    if (isNeeded) ledger.runs.putAttempt({ ...attempt, wiped: true });
    else ledger.runs.deleteAttempt(attempt);
    kept += Number(isNeeded);
  }
  ledger.runs.deleteAbsences(name);
  ledger.runs.forgetDeletedAttempts(name);
  ledger.runs.days.forget(name);
  ledger.runs.days.markGap(name, wallMsOf(ledger.lastStampNs));
  const job: JobRecord = {
    ...stored,
    successCount: 0,
    errorCount: 0,
    lastSuccess: null,
    lastError: null,
    attemptsKept: kept,
    attemptsRunning: running.length,
    notesKept: 0,
  };
  ledger.putJob(job);
  return { type: 'job', job };
}
