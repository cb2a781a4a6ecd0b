import { assert } from '../../../common/assert.ts';
import { wallMsOf } from '../../../common/units.ts';
import { deliveryOf } from '../../inbound/deliveries.ts';
import { canHoldCycle, isDeliveredCycle } from '../../inbound/held-deliveries.ts';
import { mayHaveMissedPing } from '../../inbound/outages.ts';
import { usesLastSuccess } from '../../jobs/definition/counted-days.ts';
import { findParameterWithoutValue } from '../../jobs/params.ts';
import { isPausedByFailures, type JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { activePauses, ignoresPauses } from '../../pauses/pause-rules.ts';
import type { SchedulePause } from '../../pauses/records.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import { findIdleRuns } from '../absences/absent-parts.ts';
import { findParentNodes, followsParentNodes, unknownParentNode } from '../chains/parent-nodes.ts';
import { findOwedParts } from '../chains/partly-done-steps.ts';
import { checkRequestedRun, checkRun, triesDisabledJob } from '../launch/check-run.ts';
import { hasTooManyRuns, isExclusive, missingNodeReason } from '../launch/launch-rules.ts';
import { isBelated, isPart, isRepair } from '../launch/purposes.ts';
import { findOutdatedReason, mayBeChosen } from '../not-done/latest-only.ts';
import { findNotDone, isOutstanding } from '../not-done/not-done-reads.ts';
import { owed } from '../reasons/reason-rows.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { Run, Turn, UnplacedWork } from '../records.ts';
import { lastSuccessMsOf } from '../results/last-success.ts';
import { originsWith, timeRules } from '../timing/origins.ts';
import { findPeriodReason, hasExpired } from '../timing/period.ts';
import { hasManualRunInLine } from '../turns/join-line.ts';
import { candidateOf, Line } from '../turns/line.ts';
import { overloadOf, queueFull } from '../waiting/capacity.ts';
import { countActiveRuns, findHeldRuns, wouldOverlap } from '../waiting/hold-work.ts';
import { completeInput, currentInput } from './given-params.ts';
import { automatic, keyedRules, needingActiveJob } from './keyed-rules.ts';
import { nodesToRepeat } from './missing-parts.ts';
import type { Hold, NewRun, OriginType, StartRequest } from './requests.ts';

/** Why a request doesn't get its run now. */
export type Obstacle =
  | { readonly type: 'reason'; readonly reason: Reason }
  | { readonly type: 'hold'; readonly hold: Hold; readonly pauses: readonly SchedulePause[] }
  /** Another run of the job has to end first. */
  | { readonly type: 'turn' }
  /** The job runs elsewhere. */
  | { readonly type: 'ping' };

/** A check only reads the state. */
type Check = (ledger: Ledger, job: JobRecord, request: StartRequest) => Obstacle | null;

/** Work that has been held, at the moment when it could get its nodes. */
export interface Released {
  readonly run: Run;
  readonly work: UnplacedWork;
  readonly turn: Turn;
}

type CheckAgain = (ledger: Ledger, job: JobRecord, released: Released) => Exclude<Obstacle, { type: 'ping' }> | null;

export interface Rule {
  /** The condition, for the reference. */
  readonly about: string;
  readonly origins: readonly OriginType[];
  /** Undefined if the rule is no obstacle at the entrance. */
  readonly check?: Check;
  /**
   * Set if the rule applies again when held work is released, whatever its origin is. `leader`: the dispatcher checks it,
   * because it needs a time zone. `each_attempt`: it applies to all work that gets its node later, see `check-waiting.ts`.
   */
  readonly atRelease?: CheckAgain | 'leader' | 'each_attempt';
}

const requested = ['manual', 'bulk_change', 'plan', 'rerun'] as const;

/** Which rule applies to which origin. The first obstacle in this order decides. */
export const startRules = {
  calendars: {
    // The scheduler leaves these times out, so they never arrive here.
    about: 'A calendar excludes the day',
    ...keyedRules.calendars,
    atRelease: 'leader',
  },
  skip: { about: 'Somebody has skipped the next run', origins: ['schedule', 'past_due_times'], check: checkSkip },
  expectation: {
    about: 'The heartbeat is disabled',
    origins: ['ping', 'silence'],
    check: checkExpectation,
  },
  pause: {
    about: 'The job is paused',
    origins: originsWith(({ pause }) => pause === 'applies'),
    check: checkPause,
    atRelease: 'each_attempt',
  },
  laterPause: {
    about: 'A pause has begun since the request',
    origins: ['rerun'],
    check: (ledger, job, { run }) => (run.turn === undefined ? null : checkLaterPause(ledger, job, run.turn)),
    atRelease: (ledger, job, { run, turn }) => (ignoresPauses(run) ? checkLaterPause(ledger, job, turn) : null),
  },
  outage: { about: 'No server was available', origins: ['past_due_times', 'silence'], check: checkOutage },
  request: { about: 'The job is disabled, or the parameters are invalid', origins: requested, check: checkRequest },
  rollback: {
    about: 'The run may have taken place before a restore',
    origins: ['bulk_change', 'plan'],
    check: checkRollback,
  },
  needed: {
    about: 'The work was done or dismissed in the meantime',
    origins: ['rerun', 'held_delivery', 'absent_parts'],
    check: checkNeeded,
    atRelease: 'each_attempt',
  },
  covered: {
    about: 'The job uses its last success, which is for a later time',
    origins: ['schedule'],
    check: checkCovered,
    atRelease: 'each_attempt',
  },
  enabled: { about: 'The job is disabled', origins: needingActiveJob, check: checkEnabled, atRelease: 'each_attempt' },
  failures: {
    about: 'Failures have paused the job',
    ...keyedRules.failures,
    check: checkFailures,
  },
  period: {
    about: 'It is before `starts_at` or after `expires_at`',
    ...keyedRules.period,
    check: checkPeriod,
    atRelease: checkExpiry,
  },
  hours: {
    about: 'It is outside the `hours`, without `queue` or `anyway`',
    origins: ['manual'],
    check: checkHours,
    atRelease: 'leader',
  },
  order: { about: 'Earlier deliveries are still waiting', origins: ['delivery', 'parents'], check: checkOrder },
  forbid: { about: 'The job is running, with `concurrency: forbid`', origins: automatic, check: checkForbid },
  manualTurn: {
    // Unlike the work of the next rule, the run exists while it waits.
    about: 'The job is running, and its runs must not overlap, without `anyway`',
    origins: ['manual', 'bulk_change'],
  },
  turn: {
    about: 'The job is running, and its runs must not overlap',
    origins: ['rerun', 'held_delivery', 'absent_parts'],
    check: checkTurn,
    atRelease: 'each_attempt',
  },
  cycle: {
    about: 'An earlier cycle of the same rerun, catch-up or held work has not ended',
    origins: ['rerun', 'held_delivery'],
    check: checkCycle,
    atRelease: (ledger, job, { run, work, turn }) =>
      new Line(ledger).isTurnOf(candidateOf(job, run, turn, work)) ? null : { type: 'turn' },
  },
  parameters: {
    about: 'A parameter has no value, or one that the job does not allow',
    origins: automatic,
    check: checkParameters,
    atRelease: checkParametersAgain,
  },
  node: { about: 'No node can run the job', origins: ['schedule', 'manual'], check: checkNode },
  openRuns: {
    about: 'The job has too many unfinished runs',
    origins: [...automatic, ...requested, 'held_delivery'],
    check: checkOpenRuns,
  },
  heartbeat: { about: 'The job is a heartbeat', origins: ['schedule'], check: checkHeartbeat },
} as const satisfies Record<string, Rule>;

/** These rules are checked after the run has replaced the ones that it makes unnecessary. */
export const roomRules = {
  replace: { about: 'The job is running, with `concurrency: replace`', origins: automatic },
  queue: {
    about: 'The queue is full, with `concurrency: queue`',
    ...keyedRules.queue,
    check: checkQueue,
  },
  capacity: {
    about: 'Too many runs wait for a node, a pool or a connection',
    origins: ['schedule', 'manual'],
    check: checkCapacity,
  },
} as const satisfies Record<string, Rule>;

export const appliesTo = (rule: Rule, origin: OriginType): boolean => rule.origins.includes(origin);

/** Returns a function that finds the first obstacle among these rules. */
function firstObstacleOf(rules: Readonly<Record<string, Rule>>): Check {
  const ordered = Object.values(rules);
  return (ledger, job, request) => {
    for (const rule of ordered) {
      const obstacle = appliesTo(rule, request.origin.type) ? rule.check?.(ledger, job, request) : null;
      if (obstacle != null) return obstacle;
    }
    return null;
  };
}

export const findObstacle = firstObstacleOf(startRules);
export const findLackOfRoom = firstObstacleOf(roomRules);

const checksAtRelease = Object.values<Rule>(startRules).flatMap(({ atRelease }) =>
  typeof atRelease === 'function' ? [atRelease] : [],
);

export function findObstacleAtRelease(ledger: Ledger, job: JobRecord, released: Released): ReturnType<CheckAgain> {
  for (const check of checksAtRelease) {
    const obstacle = check(ledger, job, released);
    if (obstacle !== null) return obstacle;
  }
  return null;
}

type Stop = Extract<Obstacle, { type: 'reason' }>;
type Held = Extract<Obstacle, { type: 'hold' }>;

const stoppedBy = (reason: Reason | null): Stop | null => (reason === null ? null : { type: 'reason', reason });
const heldBy = (hold: Hold, pauses: readonly SchedulePause[] = []): Held => ({ type: 'hold', hold, pauses });

/** Whether the request can wait without a run. */
export const canBeHeld = (ledger: Ledger, { origin, run }: StartRequest): boolean =>
  origin.type === 'delivery' ||
  origin.type === 'held_delivery' ||
  (origin.type === 'parents' && canHoldCycle(ledger, run));

/**
 * A rerun can complete several cycles at once, and catch-up or an opening can release several runs. These wait for each
 * other, instead of being skipped or replaced.
 */
export function takesTurns(job: JobRecord, run: NewRun): boolean {
  if (!isExclusive(job)) return false;
  if ((run.isReleasedLate ?? run.awaits) !== undefined || (run.cause === 'parent' && isBelated(run.purpose)))
    return true;
  // The run after a pause stands for a due time, to which `concurrency` applies.
  return run.turn !== undefined && run.startedBy?.how !== 'pause';
}

/** Whether a manual run has to wait for other runs of its job. The manual run of an instance is a step of a rerun. */
export function awaitsManualTurn(ledger: Ledger, { origin, run }: StartRequest): boolean {
  const isManual =
    appliesTo(startRules.manualTurn, origin.type) || (origin.type === 'rerun' && origin.kind === 'nodes');
  if (!isManual || run.permission === 'anyway') return false;
  const job = ledger.job(run.job);
  return wouldOverlap(ledger, run.job) || (job !== undefined && isExclusive(job) && hasManualRunInLine(ledger, job));
}

/** Whether the run gets a place in a full queue. An older delivery or cycle then gives way. */
export const alwaysGetsPlace = ({ cause, input }: NewRun): boolean =>
  input?.delivery !== undefined || cause === 'parent';

function checkSkip(_: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  assert(origin.type === 'schedule' || origin.type === 'past_due_times', 'only due times can be skipped');
  const isMoved = origin.type === 'schedule' && run.scheduledAtMs <= job.movedUntilMs;
  if (isMoved) return stoppedBy(because('schedule_moved'));
  const wasDeleted = job.effectiveFromMs < job.returnedMs && run.scheduledAtMs <= job.returnedMs;
  if (wasDeleted) return stoppedBy(owed(because('job_deleted')));
  return origin.isSkipped ? stoppedBy(because('skipped_by_user')) : null;
}

function checkExpectation(_: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  if (origin.type === 'ping') return job.disabled ? stoppedBy(because('disabled')) : null;
  if (job.disabled) return stoppedBy(because('disabled'));
  // A restored job still expects the pings for which it was waiting.
  const isAsRestored = job.effectiveFromMs === job.returnedMs;
  const wasChanged = job.heartbeat === null || (run.scheduledAtMs <= job.effectiveFromMs && !isAsRestored);
  return wasChanged ? stoppedBy(because('no_longer_expected')) : null;
}

function checkPause(ledger: Ledger, job: JobRecord, request: StartRequest): Obstacle | null {
  const pauses = pausesFor(ledger, job, request);
  const [first] = pauses;
  if (first === undefined) return null;
  const runsAfterwards = pauses.some(({ onResume }) => onResume === 'run-once');
  const { origin, run } = request;
  const isOwed =
    origin.type === 'delivery' || (origin.type === 'parents' && (isDeliveredCycle(run) || isPart(run.purpose)));
  const isTurnedAway = isOwed && !(runsAfterwards && canBeHeld(ledger, request));
  return isTurnedAway ? stoppedBy({ ...because('paused', first.reason), isOwed: true }) : heldBy('pause', pauses);
}

/** Whoever requests work during a pause knows of it. But a later pause is meant for that work too. */
function checkLaterPause(ledger: Ledger, job: JobRecord, { requestedMs }: Turn): Held | null {
  const pauses = activePauses(ledger, job, ledger.nowMs).filter(({ fromMs }) => fromMs > requestedMs);
  return pauses.length === 0 ? null : heldBy('pause', pauses);
}

function pausesFor(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): readonly SchedulePause[] {
  if (ledger.pauses.all.length === 0) return [];
  const nowMs = wallMsOf(run.nowNs);
  switch (origin.type) {
    case 'past_due_times':
      return ledger.pauses.covering(job, origin.due.fromMs);
    case 'parents':
      if (job.disabled && isDeliveredCycle(run)) return [];
      return run.ignoresPauses === true ? [] : ledger.pauses.covering(job, nowMs);
    case 'delivery':
      return job.disabled ? [] : ledger.pauses.covering(job, nowMs);
    case 'held_delivery':
      return activePauses(ledger, job, nowMs);
    default: {
      // A pause that begins during the grace time doesn't explain why the ping is missing.
      if (origin.type === 'silence') return ledger.pauses.covering(job, run.scheduledAtMs);
      // A job that is launched late is also held back by a pause that began after its due time.
      const whenDue = ledger.pauses.covering(job, run.scheduledAtMs);
      return whenDue.length > 0 || nowMs <= run.scheduledAtMs ? whenDue : activePauses(ledger, job, nowMs);
    }
  }
}

function checkOutage(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  if (origin.type === 'past_due_times') return stoppedBy(origin.reason);
  const outageEndMs = mayHaveMissedPing(ledger, job, run.scheduledAtMs);
  return outageEndMs === null ? null : stoppedBy(because('unheard', outageEndMs));
}

function checkRequest(ledger: Ledger, job: JobRecord, request: StartRequest): Obstacle | null {
  const check = request.origin.type === 'manual' ? checkRun : checkRequestedRun;
  const checked = check(ledger, job.name, request.run.input, triesDisabledJob(ledger, request));
  return checked.ok ? null : stoppedBy(checked.reason);
}

function checkRollback({ rollback }: Ledger, _: JobRecord, { run }: StartRequest): Obstacle | null {
  return run.scheduledAtMs <= (rollback?.untilMs ?? 0) ? stoppedBy(because('rolled_back')) : null;
}

function checkNeeded(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  const { purpose, input } = run;
  assert(purpose !== undefined, 'a run that repeats work must say which');
  const meanwhile = stoppedBy(because('repeated_meanwhile'));
  if (isRepair(purpose) && !isOutstanding(ledger.runs.reads, job, purpose)) return meanwhile;
  if (origin.type === 'rerun' && origin.kind === 'rerun' && nodesToRepeat(ledger, job, run)?.length === 0)
    return meanwhile;
  const partlyDone =
    origin.type === 'rerun' && purpose.isBackfill !== true ? findNotDone(ledger.runs.reads, job, purpose) : undefined;
  const owing = findOwedParts(ledger.reads, job, partlyDone ?? {});
  if (owing.length > 0) return stoppedBy(because('blocked', ...owing.map((parent) => parent.job)));
  // The sender may have delivered it again since the rerun was planned.
  const state = origin.type === 'rerun' ? deliveryOf(ledger, job.name, input)?.state : undefined;
  if (state === 'open' || state === 'held') return meanwhile;
  // Only whoever has known of the later success has chosen to repeat an earlier delivery.
  const isChosen = origin.type === 'rerun' && (run.turn?.requestedMs ?? 0) > (job.lastDone?.atMs ?? 0);
  if (isChosen && mayBeChosen(job, run)) return null;
  return isBelated(purpose) ? stoppedBy(findOutdatedReason(job, { purpose, input })) : null;
}

function checkCovered(_: Ledger, job: JobRecord, { run }: StartRequest): Obstacle | null {
  const isCovered = job.latestOnly === true && run.scheduledAtMs < lastSuccessMsOf(job) && usesLastSuccess(job);
  // A success from a time when the clock was ahead must not hold back all real runs.
  const isReal = lastSuccessMsOf(job) <= wallMsOf(run.nowNs) + scheduleLimits.clockAheadMs;
  return isCovered && isReal ? stoppedBy(because('superseded')) : null;
}

function checkEnabled(_: Ledger, job: JobRecord, { origin }: StartRequest): Obstacle | null {
  if (job.heartbeat !== null && origin.type !== 'schedule') return stoppedBy(because('job_is_heartbeat', job.name));
  if (job.disabled && origin.type === 'held_delivery') return heldBy('disabled');
  if (job.quarantine !== null) return stoppedBy(because('quarantined', job.quarantine));
  return job.disabled ? stoppedBy(because('disabled')) : null;
}

function checkFailures(ledger: Ledger, job: JobRecord, request: StartRequest): Obstacle | null {
  if (!isPausedByFailures(job)) return null;
  if (canBeHeld(ledger, request)) return heldBy('failures');
  const reason = because('paused_by_failures', job.failuresInRow);
  // Nobody has decided that the job needn't run.
  return stoppedBy({ ...reason, isOwed: true });
}

/** A person may run a job that has expired. But work that was accepted before that doesn't start afterwards. */
function checkExpiry({ nowMs }: Ledger, job: JobRecord, { turn }: Pick<Released, 'turn'>): Stop | null {
  return hasExpired(job, nowMs) && !hasExpired(job, turn.requestedMs) ? stoppedBy(owed(because('expired'))) : null;
}

function checkPeriod(_: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  const isDated = timeRules[origin.type].period === 'due_time';
  return stoppedBy(findPeriodReason(job, isDated ? run.scheduledAtMs : wallMsOf(run.nowNs)));
}

/** Work of all other origins waits for the hours. */
function checkHours(_: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  const opensAt = origin.type === 'manual' && run.awaits === undefined ? origin.command.opensAt : undefined;
  return opensAt === undefined ? null : stoppedBy(because('outside_hours', job.name, job.hours ?? '', opensAt));
}

function checkOrder(ledger: Ledger, job: JobRecord, request: StartRequest): Obstacle | null {
  return job.heldDeliveries > 0 && canBeHeld(ledger, request) ? heldBy('earlier_deliveries') : null;
}

function checkForbid(ledger: Ledger, job: JobRecord, { run }: StartRequest): Obstacle | null {
  if (job.concurrency !== 'forbid' || takesTurns(job, run)) return null;
  const active = countActiveRuns(ledger, job);
  const overlaps = active > 0 && active > findIdleRuns(ledger, job, wallMsOf(run.nowNs)).length;
  return overlaps ? stoppedBy(because('overlap')) : null;
}

function checkTurn(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  // One held step is enough to go on at the opening. The others would all start at once.
  const isOfSameRerun = ({ rerun }: Run): boolean => rerun !== undefined && rerun.rerun === run.rerun?.rerun;
  if (job.hours !== null && findHeldRuns(ledger, job.name).some(isOfSameRerun)) return { type: 'turn' };
  if (!isExclusive(job)) return null;
  // These steps are manual runs.
  if (origin.type === 'rerun' && origin.kind === 'nodes') return null;
  const runsAfterPause = ledger.pauses.endedFor(job.name, wallMsOf(run.nowNs)).length > 0;
  return countActiveRuns(ledger, job) > 0 || runsAfterPause ? { type: 'turn' } : null;
}

function checkCycle(ledger: Ledger, job: JobRecord, request: StartRequest): Obstacle | null {
  return isBehindOtherCycles(ledger, job, request) ? { type: 'turn' } : null;
}

export function isBehindOtherCycles(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): boolean {
  const { turn, purpose = null } = run;
  // Work that is held from the beginning asks when it is released.
  if (turn === undefined || run.awaits !== undefined) return false;
  const stepsBefore = origin.type === 'rerun' ? origin.stepsBefore : undefined;
  return !new Line(ledger).isTurnOf({ job, purpose, turn, standing: 'new', stepsBefore });
}

function checkParametersAgain(ledger: Ledger, job: JobRecord, { run }: Released): Stop | null {
  const checked = currentInput(ledger, job, run);
  return checked.ok ? null : stoppedBy(checked.reason);
}

function checkParameters(ledger: Ledger, job: JobRecord, { run }: StartRequest): Obstacle | null {
  const passed = run.purpose?.given === undefined ? undefined : run.input && completeInput(ledger, job, run.input);
  if (passed?.ok === false) return stoppedBy(passed.reason);
  if (job.params === null || run.input !== undefined) return null;
  const needed = findParameterWithoutValue(ledger.withVariables(job).params ?? []);
  if (needed === null) return null;
  const variable = ledger.findMissingVariable(job.params);
  return stoppedBy(variable === null ? because('missing_parameter', needed) : because('missing_variable', variable));
}

function checkNode(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): Obstacle | null {
  if (run.awaits !== undefined) return null;
  if (origin.type === 'schedule') {
    const { targets, absentNodes = [], awaitsNode } = origin.launch;
    const hasNode = targets.length + absentNodes.length > 0 || awaitsNode === true || job.heartbeat !== null;
    return hasNode ? null : stoppedBy(because('no_targets', job.name));
  }
  assert(origin.type === 'manual', 'other runs get their nodes later');
  const { command } = origin;
  if (command.targets.length > 0) return null;
  if (!followsParentNodes(job) || command.input?.node !== undefined)
    return stoppedBy(missingNodeReason(job.name, command));
  const [node] = findParentNodes(ledger.reads, job, {});
  return stoppedBy(node === undefined ? unknownParentNode(job) : because('parent_node_away', node));
}

function checkOpenRuns(_: Ledger, job: JobRecord): Obstacle | null {
  return hasTooManyRuns(job) ? stoppedBy(because('too_many_runs')) : null;
}

function checkHeartbeat(_: Ledger, job: JobRecord): Obstacle | null {
  return job.heartbeat === null ? null : { type: 'ping' };
}

function checkQueue(ledger: Ledger, job: JobRecord, { run }: StartRequest): Obstacle | null {
  if (job.concurrency !== 'queue' || countActiveRuns(ledger, job) === 0) return null;
  const most = job.queueLimit ?? 1;
  const hasPlace = job.runsWaiting < most || takesTurns(job, run) || alwaysGetsPlace(run);
  return hasPlace ? null : stoppedBy(because('queue_limit', most));
}

function checkCapacity(ledger: Ledger, job: JobRecord, request: StartRequest): Obstacle | null {
  const { origin, run } = request;
  if (run.awaits !== undefined || awaitsManualTurn(ledger, request)) return null;
  if (origin.type === 'manual') return stoppedBy(queueFull(ledger, job, origin.command.targets));
  assert(origin.type === 'schedule', 'other runs get their nodes later');
  const { targets, absentNodes = [], isOverloaded } = origin.launch;
  const getsNodesLater =
    targets.length + absentNodes.length === 0 || (isExclusive(job) && countActiveRuns(ledger, job) > 0);
  if (getsNodesLater) return null;
  return stoppedBy(isOverloaded === true ? overloadOf(ledger, job, targets) : queueFull(ledger, job, targets));
}
