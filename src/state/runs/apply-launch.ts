import {
  executionId,
  type JobName,
  laterStamp,
  type NodeName,
  type Stamp,
  type WallMs,
  type WallNs,
  wallMsOf,
  wallMsOfInstant,
  wallNs,
  wallNsOf,
  ZERO_INSTANT,
} from '../../common/units.ts';
import { hasFixedDueTimes, isDueAfterEnd } from '../../schedule/kinds.ts';
import { expectPing, hasEarlyPing, withoutEarlyPing } from '../inbound/due-pings.ts';
import { catchupOf } from '../inbound/grace.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import { interpreterFor } from '../jobs/definition/script-config.ts';
import { changedJob } from '../jobs/job-fields.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change, ExecutionStart } from '../machine/changes.ts';
import { release09Level } from '../machine/command-levels.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import { type Ledger, raiseHighWater } from '../machine/ledger.ts';
import { hasNotificationFor } from '../notifications/notify-policy.ts';
import { skipIfPaused, skipWaitingIfPaused, skipWaitingRuns } from '../pauses/pause-rules.ts';
import { continueLatestRun } from '../reruns/node-parts.ts';
import { withSeries } from '../reruns/run-series.ts';
import { dropPassedRanges } from '../schedules/apply-rewind.ts';
import { missedReason } from '../schedules/catchup.ts';
import { isBeforeInterval } from '../schedules/interval-after-end.ts';
import { currentSchedule } from '../schedules/past-schedules.ts';
import { recordAbsence, recordDroppedWork, recordSkippedRun } from './absences.ts';
import { admitRun, dropUnplacedWork, endDisabledRun, settleRun } from './apply-finish.ts';
import { beginRun, type NewRun, openUnplacedRun, openUnplacedWork } from './begin-launch.ts';
import { overloadOf, queueFull, waitOf } from './capacity.ts';
import { parentsOf } from './chains/after.ts';
import { findParentNodes, followsParentNodes } from './chains/parent-nodes.ts';
import { checkRun } from './check-run.ts';
import type {
  Assign,
  AssignItem,
  Launch,
  LaunchItem,
  Missed,
  MissedItem,
  Reassign,
  ReassignItem,
  RunRequest,
} from './command-fields.ts';
import { rolledBackMark } from './command-fields.ts';
import { concludeAbsence, concludeMissed } from './conclude-run.ts';
import { reasonText } from './explanations/reason-texts.ts';
import { forgetExecution } from './history/deleted-runs.ts';
import { dropSurplus, hasSurplusExecutions, isTurnToDrop } from './history/retention.ts';
import {
  defaultInput,
  findRunObstacle,
  hasTooManyRuns,
  isCapacityWait,
  isExclusive,
  isFirstAttempt,
  isLimited,
  isStartedLate,
  isWorkDisabled,
  retryPauses,
  tooManyRuns,
} from './launch-rules.ts';
import { forDueTime } from './purposes.ts';
import { because, type Reason } from './reasons.ts';
import type { ExecutionRecord, LateStartCause, RunInput, RunRef, Target, UnplacedWork, WorkWait } from './records.ts';
import { findRunOfKey, reusedKeyMessage, storeRunKey } from './run-keys.ts';
import { deadlineOf, withTimeLeft } from './run-timeout.ts';
import { isTrialRun } from './runs.ts';

/**
 * Applies launches requested by the scheduler. Whether each one starts, waits or is skipped is only decided here,
 * because only the replicated state is authoritative.
 */
export function applyLaunch(ledger: Ledger, command: Launch, out: Change[]): CommandResult {
  for (const item of command.items) launchOne(ledger, item, command.nowNs, out);
  return DONE;
}

/**
 * Returns the job of a planned launch, or null if the plan is outdated. This is the case if the schedule has changed,
 * the job is now triggered by other jobs, or the due time is already recorded. The scheduler will then plan again.
 */
function plannedJob(ledger: Ledger, item: LaunchItem | MissedItem, atMs: WallMs): JobRecord | null {
  const job = ledger.job(item.name);
  if (job === undefined || job.scheduleRevision !== item.scheduleRevision || job.parentJob !== '') return null;
  if (isBeforeInterval(job, atMs)) return null;
  if (job.recordedAhead.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs)) return null;
  return atMs <= job.highWaterMs || atMs <= job.effectiveFromMs ? null : job;
}

function launchOne(ledger: Ledger, item: LaunchItem, nowNs: WallNs, out: Change[]): void {
  const stored = plannedJob(ledger, item, item.scheduledAtMs);
  if (stored === null || item.scheduledAtMs <= (ledger.rollback?.untilMs ?? 0)) return;
  // Whether this launch can start is only known when it is due. Its leader will then propose it again.
  if (isExclusive(stored) && stored.openRuns > 0 && item.scheduledAtMs > wallMsOf(nowNs)) return;
  const job = ledger.changeProgress(stored, {
    highWaterMs: raiseHighWater(stored, item.scheduledAtMs),
    next: item.next ?? ZERO_INSTANT,
    recordedAhead: dropPassedRanges(stored.recordedAhead, item.scheduledAtMs),
    skipsNext: stored.skipsNext && item.scheduledAtMs <= stored.movedUntilMs,
  });
  const { name, scheduledAtMs, targets } = item;
  const due = { fromMs: scheduledAtMs, toMs: scheduledAtMs, count: 1 };
  if (hasEarlyPing(ledger, job, scheduledAtMs)) {
    out.push({ type: 'duePassed', job: name });
    return;
  }
  if (scheduledAtMs <= job.movedUntilMs || stored.skipsNext) {
    const code = scheduledAtMs <= job.movedUntilMs ? 'schedule_moved' : 'skipped_by_user';
    recordSkippedRun(ledger, name, scheduledAtMs, because(code), out);
    if (stored.skipsNext) putAndNotify(ledger, ledger.job(name) ?? job, 'updated', out);
    return;
  }
  const isAfterEnd = stored.highWaterMs > 0 && isDueAfterEnd(job.schedule);
  const purpose = {
    ...forDueTime(scheduledAtMs, nextDueMsOf(job, item) || usualNextMs(stored, item)),
    ...(isAfterEnd && { previousMs: stored.highWaterMs }),
  };
  if (skipIfPaused(ledger, job, { ...due, purpose }, out, wallMsOf(nowNs))) return;
  const skip = (reason: Reason): void => {
    recordSkippedRun(ledger, name, scheduledAtMs, reason, out);
    concludeAbsence(ledger, { job: name, purpose, atMs: scheduledAtMs, recordedMs: wallMsOf(nowNs), reason }, out);
  };
  const absent = item.absentNodes ?? [];
  const hasNode = targets.length + absent.length > 0 || item.awaitsNode === true || job.heartbeat !== null;
  const filled = ledger.withVariables(job);
  const reason =
    findRunObstacle(filled, scheduledAtMs, ledger.findMissingVariable(job.params)) ??
    (hasNode ? null : because('no_targets', name));
  if (reason !== null) {
    skip(reason);
    return;
  }
  if (job.heartbeat !== null) {
    expectPing(ledger, job, purpose, out);
    return;
  }
  // The job runs now, so it doesn't have to run again because of a pause that has just ended.
  for (const pause of ledger.pauses.endedFor(name, scheduledAtMs))
    for (const run of skipWaitingRuns(ledger, job, pause, nowNs, out)) settleRun(ledger, run, nowNs, out);
  ledger.pauses.forget(name, scheduledAtMs);
  const stampAtNs = wallNsOf(scheduledAtMs);
  const planned: NewRun = {
    job: name,
    cause: 'schedule',
    purpose,
    scheduledAtMs,
    stampAtNs,
    nowNs,
    ...defaultInput(filled),
    ...(isStartedLate(scheduledAtMs, nowNs) && { waitedFor: lateLaunchCause(ledger, item) }),
  };
  const admission = admitRun(ledger, planned, out);
  if ('reason' in admission) {
    skip(admission.reason);
    return;
  }
  if (admission.waitsFor !== null || targets.length + absent.length === 0) {
    openUnplacedRun(ledger, planned, admission.waitsFor, out);
    return;
  }
  const current = ledger.job(name) ?? job;
  const isOverloaded = item.isOverloaded === true && ledger.hasRules(release09Level);
  const full = isOverloaded ? overloadOf(ledger, current, targets) : queueFull(ledger, current, targets);
  if (full === null) openRun(ledger, planned, targets, out, absent);
  else skip(full);
}

/** Returns the due time after those of an item. 0 if there is none, or if it depends on the end of the run. */
const nextDueMsOf = ({ schedule }: JobRecord, { next }: LaunchItem | MissedItem): number =>
  next === null || !hasFixedDueTimes(schedule) ? 0 : wallMsOfInstant(next);

/** The last due time of a schedule belongs to a cycle like the ones before it. */
const usualNextMs = ({ highWaterMs, effectiveFromMs, schedule }: JobRecord, { scheduledAtMs }: LaunchItem): number =>
  highWaterMs > effectiveFromMs && hasFixedDueTimes(schedule) ? 2 * scheduledAtMs - highWaterMs : 0;

const lateLaunchCause = (ledger: Ledger, { isBehindOthers }: LaunchItem): LateStartCause =>
  isBehindOthers === true && ledger.hasRules(release09Level) ? 'burst' : 'launch';

export function openRun(
  ledger: Ledger,
  planned: NewRun,
  targets: readonly Target[],
  out: Change[],
  absent: readonly NodeName[] = [],
): Stamp {
  const { job: name, cause, scheduledAtMs, stampAtNs, nowNs } = planned;
  const job = ledger.job(name);
  const runStamp = ledger.allotStamp(stampAtNs);
  if (job === undefined) return runStamp;
  beginRun(ledger, job, planned, runStamp, targets.length + absent.length, out);
  const opening: Opening = { stamp: runStamp, runStamp, job: name, attempt: 1, scheduledAtMs, cause };
  // An attempt with the stamp of its run is stored in the record of the run, which is much cheaper to write and to read.
  const keepsStamp = targets.length === 1 && ledger.hasRules(release09Level);
  for (const target of targets) openOrQueue(ledger, opening, target, nowNs, out, keepsStamp);
  for (const node of absent) {
    const work = { ...opening, stamp: ledger.allotStamp(nowNs), reason: 'start', dueAtMs: wallMsOf(nowNs) } as const;
    openUnplacedWork(ledger, { ...work, node, waits: null }, job, out);
  }
  return runStamp;
}

type Opening = Pick<ExecutionRecord, 'stamp' | 'runStamp' | 'job' | 'attempt' | 'scheduledAtMs' | 'cause' | 'repeats'>;

/** Starts the first attempt on one node, or queues it. Waiting attempts of a run need different stamps. */
function openOrQueue(
  ledger: Ledger,
  opening: Opening,
  target: Target,
  nowNs: WallNs,
  out: Change[],
  keepsStamp = false,
): void {
  const job = ledger.job(opening.job);
  const waitsFor = job === undefined ? null : waitOf(ledger, job, target, { reason: 'start', waits: null });
  if (job === undefined || waitsFor === null) {
    openExecution(ledger, opening, target, nowNs, out);
    return;
  }
  const sinceMs = wallMsOf(nowNs);
  const stamp = keepsStamp && waitsFor.for !== 'job' ? opening.stamp : ledger.allotStamp(nowNs);
  const waits: WorkWait = { ...waitsFor, sinceMs };
  openUnplacedWork(
    ledger,
    { ...opening, stamp, reason: 'start', dueAtMs: sinceMs, node: target.node, waits },
    job,
    out,
  );
}

function openExecution(ledger: Ledger, opening: Opening, target: Target, nowNs: WallNs, out: Change[]): void {
  const job = ledger.job(opening.job);
  const run = ledger.runs.open(opening);
  if (job === undefined || run === undefined) return;
  // Lists all fields, because object spread took 5 % of the time for applying commands.
  const plain: ExecutionRecord = {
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
    outcome: 'running',
    outputBytes: 0,
    wiped: false,
    droppedBytes: 0,
    late: null,
    stop: null,
  };
  const { input, startedBy } = run;
  const { repeats } = opening;
  const isPlain = (input ?? startedBy ?? repeats) === undefined;
  const record = isPlain
    ? plain
    : { ...plain, ...(input && { input }), ...(startedBy && { startedBy }), ...(repeats && { repeats }) };
  ledger.runs.addExecution(withSeries(job, run), record);
  const { retention } = job;
  const executionsKept = job.executionsKept + 1;
  const executionsRunning = job.executionsRunning + 1;
  const latest = isTrialRun(run) || run.purpose?.nodes !== undefined ? 'latestOtherRun' : 'latestRun';
  const counted = {
    executionsKept,
    executionsRunning,
    [latest]: laterStamp(run.runStamp, job[latest]),
  };
  const drops = hasSurplusExecutions({ executionsKept, executionsRunning, retention }) || isTurnToDrop(job);
  const dropped = drops ? dropSurplus(ledger, changedJob(job, counted)) : 0;
  ledger.changeProgress(job, { ...counted, executionsKept: executionsKept - dropped });
  const start = executionStart(job, record, ledger.pools.of(job), ledger.runs);
  const change = { type: 'executionOpened', start } as const;
  out.push(hasNotificationFor(job.notify, 'start') ? { ...change, isReported: true } : change);
}

type StartedJob = Parameters<typeof isExclusive>[0] &
  Parameters<typeof isLimited>[0] &
  Pick<
    JobRecord,
    | 'executor'
    | 'executorConfig'
    | 'envSecrets'
    | 'processors'
    | 'retries'
    | 'retry'
    | 'runTimeout'
    | 'priority'
    | 'dependentJobs'
  >;

/**
 * Settings for an execution whose job was deleted. If it has already begun, it continues. Otherwise it fails, because
 * there is no executor.
 */
export const deletedJob: StartedJob = {
  concurrency: '',
  maxExecutions: null,
  executor: '',
  executorConfig: null,
  envSecrets: null,
  processors: null,
  retries: 0,
  retry: null,
  runTimeout: null,
  priority: null,
  dependentJobs: null,
};

/** `pool`: the pool of the job, if it has one. */
export function executionStart(
  job: StartedJob,
  record: ExecutionRecord,
  pool: Parameters<typeof isLimited>[1],
  attempts: Parameters<typeof deadlineOf>[0],
): ExecutionStart {
  const start: ExecutionStart = {
    id: executionId(record.stamp, record.node),
    job: record.job,
    ...(record.startedAs === undefined ? {} : { startedAs: record.startedAs }),
    stamp: record.stamp,
    node: record.node,
    epoch: record.epoch,
    runStamp: record.runStamp,
    attempt: record.attempt,
    scheduledAtMs: record.scheduledAtMs,
    cause: record.cause,
    assignedAtNs: record.startedAtNs,
    executor: job.executor,
    executorConfig: withTimeLeft(job, deadlineOf(attempts, job, record) - wallMsOf(record.startedAtNs)),
    processors: job.processors,
    retries: job.retries,
    retry: retryPauses(job.retry),
    exclusive: isExclusive(job),
    stop: record.stop,
    ...(job.envSecrets === null ? {} : { envSecrets: job.envSecrets }),
    ...(isLimited(job, pool) ? { limited: true } : {}),
    ...(job.priority === null ? {} : { priority: job.priority }),
    ...((job.dependentJobs?.length ?? 0) > 0 ? { hasChildren: true } : {}),
  };
  return record.input === undefined ? start : withInput(start, record.input);
}

function withInput(start: ExecutionStart, { params, command, env, delivery }: RunInput): ExecutionStart {
  const executorConfig = { ...start.executorConfig };
  if (command !== undefined) executorConfig.command = command;
  if (command !== undefined && 'interpreter' in executorConfig)
    executorConfig.interpreter = interpreterFor(command) ?? '';
  if (env !== undefined) executorConfig.env = env;
  if (env !== undefined) delete executorConfig.env_json;
  const given = Object.keys(params).length === 0 ? {} : { params };
  return { ...start, executorConfig, ...given, ...(delivery !== undefined && { delivery }) };
}

/**
 * Starts a manual run. As in Dkron, the checks for scheduled runs don't apply. Only disabled jobs are rejected, unless
 * they are triggered by other jobs.
 */
export function applyRun(ledger: Ledger, command: RunRequest, out: Change[]): CommandResult {
  const { name, key, input, nowNs } = command;
  if (key === undefined) return launchManually(ledger, command, out);
  const known = findRunOfKey(ledger.overlay, name, key, input, wallMsOf(nowNs));
  if (known === 'reused') return refused('run_invalid', reusedKeyMessage);
  if (known !== null) return { type: 'launched', runStamp: known };
  const result = launchManually(ledger, command, out);
  if (result.type === 'launched')
    storeRunKey(ledger.overlay, name, key, { runStamp: result.runStamp, input, nowMs: wallMsOf(nowNs) });
  return result;
}

function launchManually(ledger: Ledger, command: RunRequest, out: Change[]): CommandResult {
  const checked = checkRun(ledger, command.name, command.input);
  if (!checked.ok) return checked.refusal;
  const { job, input } = checked;
  if (command.targets.length === 0) return refuseWithoutNode(ledger, job, command, out);
  if (hasTooManyRuns(job)) return refused('limit_reached', tooManyRuns);
  const full = queueFull(ledger, job, command.targets);
  if (full !== null) return refused('limit_reached', reasonText(full));
  const { name, nowNs, targets, series } = command;
  const isRerun = series !== undefined;
  const scheduledAtMs = wallMsOf(nowNs);
  const planned: NewRun = {
    job: name,
    cause: 'manual',
    scheduledAtMs,
    stampAtNs: nowNs,
    nowNs,
    ...input,
    ...(series === undefined ? {} : { series }),
    startedBy: { how: isRerun ? 'failed_nodes' : 'request', who: ledger.requester },
    key: command.key,
    ...continueLatestRun(ledger, job, command, input.input),
  };
  const runStamp = openRun(ledger, planned, targets, out);
  if (isRerun) listAsRerun(ledger, { job: name, runStamp }, nowNs);
  return { type: 'launched', runStamp };
}

function refuseWithoutNode(ledger: Ledger, job: JobRecord, command: RunRequest, out: Change[]): CommandResult {
  const isForParentNodes = followsParentNodes(job) && command.input?.node === undefined;
  const ofParent = isForParentNodes ? missingParentNodeReason(ledger, job) : null;
  const recorded = { ...(ofParent ?? missingNodeReason(job.name, command)), request: 'manual' } as const;
  if (command.notesRefusal === true)
    recordSkippedRun(ledger, job.name, wallMsOf(command.nowNs), recorded, out, 'manual');
  return refused('no_targets', reasonText(ofParent ?? because('no_targets', job.name)));
}

function missingParentNodeReason(ledger: Ledger, job: JobRecord): Reason {
  const [node] = findParentNodes(ledger.reads, job, {});
  return node === undefined ? unknownParentNode(job) : because('parent_node_away', node);
}

/** Lists a run on failed nodes as a rerun with one step, so that users can see its progress and stop it. */
function listAsRerun(ledger: Ledger, { job, runStamp }: RunRef, nowNs: WallNs): void {
  const run = ledger.runs.open({ job, runStamp });
  if (run === undefined) return;
  const { scheduledAtMs, input } = run;
  const step = { job, scheduledAtMs, cause: null, after: [], ...(input === undefined ? {} : { input }) };
  const given = { kind: 'failed_nodes', who: ledger.requester, atOnce: 1 } as const;
  const { id } = ledger.reruns.begin(given, [step], nowNs, [runStamp]);
  ledger.runs.put({ ...run, rerun: { rerun: id, step: 0 } });
}

/** Records due times that were missed, or skipped because of a pause (guarantee P1). */
export function applyMissed(ledger: Ledger, command: Missed, out: Change[]): CommandResult {
  for (const item of command.items) {
    // If a part of the range was launched in the meantime, the count is wrong, so the range is ignored. The scheduler
    // will send a new one.
    const stored = plannedJob(ledger, item, item.fromMs);
    if (stored === null) continue;
    const { name, fromMs, toMs, count, reason, next, gapsMs } = item;
    const schedule = currentSchedule(stored, ledger.timezone);
    const dueTimes = withoutEarlyPing(ledger, stored, { fromMs, toMs, count, gapsMs, schedule });
    const highWaterMs = raiseHighWater(stored, toMs);
    const job = ledger.changeProgress(stored, { highWaterMs, next: next ?? ZERO_INSTANT, skipsNext: false });
    if (dueTimes === null) {
      out.push({ type: 'duePassed', job: name });
      continue;
    }
    if (stored.skipsNext && count === 1) {
      recordSkippedRun(ledger, name, fromMs, because('skipped_by_user'), out);
      continue;
    }
    const nextMs = nextDueMsOf(job, item);
    if (skipIfPaused(ledger, stored, { ...dueTimes, purpose: forDueTime(toMs, nextMs) }, out)) continue;
    const why = reason === rolledBackMark ? because('rolled_back') : missedReason(catchupOf(job));
    recordAbsence(ledger, { ...dueTimes, job: name, kind: 'missed', reason: why, cause: 'schedule', isDue: true }, out);
    concludeMissed(ledger, { job: name, reason: why, recordedMs: command.nowMs ?? toMs }, dueTimes, nextMs, out);
  }
  return DONE;
}

/**
 * Assigns nodes to waiting attempts. If an attempt has no node and doesn't wait for one, or if its job was disabled,
 * the attempt is recorded as skipped, and its run may end. Only retries of a disabled job are dropped without a record.
 */
export function applyAssign(ledger: Ledger, command: Assign, out: Change[]): CommandResult {
  for (const given of command.items) {
    const isKnown = ledger.work(given.job, given.stamp) !== undefined;
    const item = isKnown ? given : (ledger.renamed(given) ?? given);
    const work = ledger.work(item.job, item.stamp);
    const job = ledger.job(item.job);
    if (work === undefined || job === undefined) continue;
    if (work.stamp <= (ledger.rollback?.stamp ?? 0n)) {
      dropUnplaced(ledger, work, because('rolled_back'), command.nowNs, out);
      continue;
    }
    const stops = isWorkDisabled(job, work.reason);
    if (!stops && followsParentNodes(job) && work.node === null) {
      bindToParentNodes(ledger, work, job, command.nowNs, out);
      continue;
    }
    if (!stops && item.followsParent === true) {
      // The job was changed in the meantime, so the dispatcher has to choose after all.
      openUnplacedWork(ledger, work, job, out);
      continue;
    }
    if (!stops && item.awaitsNode === true) {
      // While the attempt waits for its node, it gives up its capacity and its place in the queue, so that it doesn't
      // block other attempts.
      openUnplacedWork(ledger, { ...work, waits: null }, job, out);
      continue;
    }
    if (!stops && item.targets.length > 0) {
      place(ledger, work, job, item.targets, command.nowNs, out);
      continue;
    }
    if (stops && isFirstAttempt(work.reason) && endDisabledRun(ledger, work, command.nowNs, out)) continue;
    if (!stops && followsParentNodes(job) && work.node !== null && isFirstAttempt(work.reason)) {
      missParentNode(ledger, work, work.node, item, command.nowNs, out);
      continue;
    }
    const reason = stops ? because('disabled') : missingNodeReason(job.name, item);
    dropUnplaced(ledger, work, !stops || isFirstAttempt(work.reason) ? reason : null, command.nowNs, out);
  }
  return DONE;
}

/** Replaces work that has no node by one piece of work for each node on which the parent ran. */
function bindToParentNodes(ledger: Ledger, work: UnplacedWork, job: JobRecord, nowNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(work);
  if (run === undefined) {
    ledger.deleteWork(work);
    return;
  }
  if (work.waits !== null && !isItsTurn(job, work.waits)) {
    openUnplacedWork(ledger, work, job, out);
    return;
  }
  const nodes = findParentNodes(ledger.reads, job, run);
  if (nodes.length === 0) {
    dropUnplaced(ledger, work, unknownParentNode(job), nowNs, out);
    return;
  }
  ledger.deleteWork(work);
  ledger.runs.put({ ...run, pending: run.pending + nodes.length - 1 });
  const waits = isCapacityWait(work.waits?.for) ? work.waits : null;
  for (const [at, node] of nodes.entries()) {
    const stamp = at === 0 ? work.stamp : ledger.allotStamp(nowNs);
    openUnplacedWork(ledger, { ...work, stamp, node, waits }, job, out);
  }
}

const unknownParentNode = (job: JobRecord): Reason => because('parent_node_unknown', parentsOf(job)[0] ?? '');

function missParentNode(
  ledger: Ledger,
  work: UnplacedWork,
  node: NodeName,
  { cordonedNode }: AssignItem,
  nowNs: WallNs,
  out: Change[],
): void {
  ledger.runs.change(work, (run) => ({ ...run, missedNodes: [...(run.missedNodes ?? []), node] }));
  const reason = because(cordonedNode === undefined ? 'parent_node_away' : 'node_cordoned', node);
  dropUnplaced(ledger, work, reason, nowNs, out);
}

const missingNodeReason = (job: JobName, { cordonedNode }: Pick<AssignItem | RunRequest, 'cordonedNode'>): Reason =>
  cordonedNode === undefined ? because('no_targets', job) : because('node_cordoned', cordonedNode);

/** Drops a waiting attempt and records the reason. If `reason` is null, nothing is recorded. */
export function dropUnplaced(
  ledger: Ledger,
  work: UnplacedWork,
  reason: Reason | null,
  nowNs: WallNs,
  out: Change[],
): void {
  ledger.deleteWork(work);
  if (reason !== null) recordDroppedWork(ledger, work, reason, nowNs, out);
  dropUnplacedWork(ledger, work, nowNs, out);
}

/** Starts a waiting attempt on its nodes, or lets it continue to wait. The dispatcher is notified in both cases. */
function place(
  ledger: Ledger,
  work: UnplacedWork,
  job: JobRecord,
  targets: readonly Target[],
  nowNs: WallNs,
  out: Change[],
): void {
  const run = ledger.runs.open(work);
  if (run === undefined) {
    ledger.deleteWork(work);
    return;
  }
  const { waits } = work;
  if (waits !== null && !isItsTurn(job, waits)) {
    openUnplacedWork(ledger, work, job, out);
    return;
  }
  if (skipWaitingIfPaused(ledger, job, run, work, nowNs, out)) {
    settleRun(ledger, work, nowNs, out);
    return;
  }
  // A rollout that has begun isn't limited by the queue, so work for one of its nodes always finds space.
  const isOfRollout = job.rollout !== null && work.node !== null;
  const full = isOfRollout || isCapacityWait(waits?.for) ? null : queueFull(ledger, job, targets);
  if (full !== null) {
    dropUnplaced(ledger, work, full, nowNs, out);
    return;
  }
  ledger.deleteWork(work);
  const { reason, dueAtMs, node, waits: waited, ...opening } = work;
  const hasWaited = isFirstAttempt(reason) && work.cause === 'schedule' && isStartedLate(work.scheduledAtMs, nowNs);
  const placed = { ...run, pending: run.pending + targets.length - 1 };
  // After an outage, many runs start together and wait briefly for each other. The longer delay is the reason.
  const launchedMs = waited?.sinceMs ?? dueAtMs;
  const wasLaunchedLate = run.waitedFor === 'launch' && launchedMs - work.scheduledAtMs >= wallMsOf(nowNs) - launchedMs;
  ledger.runs.put(hasWaited && !wasLaunchedLate ? { ...placed, waitedFor: waited?.for ?? 'nodes' } : placed);
  const [only, ...others] = targets;
  if (only !== undefined && others.length === 0) placeOne(ledger, work, only, nowNs, out);
  else for (const target of targets) openOrQueue(ledger, opening, target, nowNs, out);
}

/** Assigns the attempt to one node. If it still has to wait, it keeps its position in the queue. */
function placeOne(ledger: Ledger, work: UnplacedWork, target: Target, nowNs: WallNs, out: Change[]): void {
  const job = ledger.job(work.job);
  if (job === undefined) return;
  const { reason, dueAtMs, node, waits, ...opening } = work;
  const waitsFor = waitOf(ledger, job, target, work);
  if (waitsFor === null) {
    openExecution(ledger, opening, target, nowNs, out);
    return;
  }
  const sinceMs = waits?.sinceMs ?? wallMsOf(nowNs);
  openUnplacedWork(ledger, { ...work, node: target.node, waits: { ...waitsFor, sinceMs } }, job, out);
}

/**
 * Whether a waiting attempt may be able to start now. If it waits for other runs of the job, it can start if all
 * unfinished runs are waiting, or if the job's `concurrency` was changed to `allow`.
 */
function isItsTurn(job: JobRecord, waits: WorkWait): boolean {
  if (isCapacityWait(waits.for)) return true;
  return job.concurrency === 'allow' || job.concurrency === '' || job.openRuns === job.runsWaiting;
}

/** If a node was restarted before it began an execution, the execution is assigned to the node's new epoch. */
export function applyReassign(ledger: Ledger, command: Reassign, out: Change[]): CommandResult {
  for (const item of command.items) reassignOne(ledger, item, command.nowNs, out);
  return DONE;
}

function reassignOne(ledger: Ledger, item: ReassignItem, nowNs: WallNs, out: Change[]): void {
  const record = ledger.runs.execution(item.job, item.stamp, item.node);
  const job = ledger.job(item.job);
  if (record === undefined) {
    const renamed = ledger.renamed(item);
    if (renamed !== null) reassignOne(ledger, renamed, nowNs, out);
    return;
  }
  if (record.outcome !== 'running' || record.epoch >= item.epoch) return;
  if (job === undefined) {
    forgetExecution(ledger, record, nowNs, out);
    return;
  }
  const moved: ExecutionRecord = { ...record, epoch: item.epoch, startedAtNs: nowNs };
  ledger.runs.putExecution(moved);
  out.push({
    type: 'executionOpened',
    start: executionStart(job, moved, ledger.pools.of(job), ledger.runs),
    isMoved: true,
  });
}
