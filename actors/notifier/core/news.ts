import type { JobName } from '../../../src/common/units.ts';
import { groupOf, kindOf, shortHash } from '../../../src/state/problems/causes.ts';
import type { JobEvent, Recovery, RunEvent, TroubleEvent } from '../../../src/state/problems/job-events.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import { openSince } from '../../../src/state/problems/problem-reads.ts';
import type { Problem, ToldJob, ToldRecipient } from '../../../src/state/problems/records.ts';
import type { Listener } from './listeners.ts';

/* The only rules that decide whether a recipient hears of the trouble of a job, and of its end (guarantee P10). */

export function isNews(event: JobEvent, listener: Listener, told: ToldJob): boolean {
  if ('remindedMs' in event) return needsReminder(event, listener, told);
  if (event.order <= told.orders[event.type]) return false;
  // A program gets a message for each job, so a new default recipient would be flooded with earlier events.
  if (!listener.isPerson && event.order < listener.addedOrder) return false;
  if (event.type === 'recovery') return endsKnownTrouble(event, listener, told);
  if (!concerns(event, listener)) return false;
  if (event.type === 'failure') return !isRepeatedFailure(event, listener, told);
  if (event.type !== 'missed' || !wantsOnlyFirstMiss(listener)) return true;
  if (isFirstMiss(event, listener, told)) return true;
  // While a host is away, the daily message is enough: the first one has already said that its jobs don't run.
  return (
    listener.followsAge &&
    daysOf(event.evidence.run.atMs - notRunSince(told)) > daysOf(told.notRunMs - notRunSince(told))
  );
}

/** If only the parts of absent nodes are missed, the job's runs on the other nodes don't end that. */
function isFirstMiss({ evidence, order }: RunEvent, listener: Listener, told: ToldJob): boolean {
  const { counting = 0, group } = evidence.absent ?? {};
  if (listener.followsAge && group != null && counting > 0) return group.worseOrder > told.orders.missed;
  // A new leader finds the last miss again, which the all-clear has already covered.
  const isKnown = awaitsEnd(told, 'missed') || (told.orders.missed > 0 && order < told.orders.recovery);
  if (listener.followsAge && evidence.reason?.code === 'nodes_away' && isKnown && listener.ends.has('missed'))
    return false;
  return told.notRunMs === 0 || (evidence.lastEndMs ?? 0) > told.notRunMs;
}

const notRunSince = (told: ToldJob): number => told.notRunSinceMs ?? told.notRunMs;

/** The ages at which the same error is news again. After them, it is news once a day. */
const REMINDING_AGES_MS = [10 * 60_000, 3_600_000];
/** A daily job can fail a little earlier than on its first day, also by the hour of daylight saving time. */
const DAY_SLACK_MS = 90 * 60_000;

const daysOf = (ageMs: number): number => Math.floor((ageMs + DAY_SLACK_MS) / 86_400_000);
const stageOf = (ageMs: number): number =>
  REMINDING_AGES_MS.filter((stageMs) => ageMs >= stageMs).length + daysOf(ageMs);

function errorOf({ evidence }: RunEvent): string {
  const cause = evidence.spread?.cause ?? evidence.cause;
  return cause === undefined ? '' : shortHash(groupOf(cause));
}

/** Whether the failures of a job have spread to many more nodes since the listener's last message. */
export const hasGotWorse = (event: JobEvent, told: ToldJob): boolean =>
  event.type === 'failure' && (event.evidence.spread?.worseMs ?? 0) > (told.worseMs ?? 0);

/** With a duration in `notify.repeat`, people are reminded of known trouble even if the job isn't due again. */
const needsReminder = ({ type }: RunEvent, { isPerson, repeatMs }: Listener, told: ToldJob): boolean =>
  isPerson && repeatMs > 0 && Number.isFinite(repeatMs) && type !== 'late' && awaitsEnd(told, type);

/** Whether the event would be news to this listener if it knew nothing. */
export function concerns(event: TroubleEvent, { topics, afterFailures, isPerson }: Listener): boolean {
  switch (event.type) {
    case 'failure':
      return (
        topics.has('failure') &&
        (isPerson || event.evidence.spread?.isInterim !== true) &&
        hasFailedEnough(event.evidence.row ?? { count: afterFailures, hasPaused: false }, afterFailures)
      );
    case 'missed': {
      const code = event.evidence.reason?.code;
      if (topics.has('unlaunched') && (code === 'not_in_time' || code === 'rolled_back')) return true;
      // A disabled job has no problems, but somebody still counts on the runs that it has accepted.
      const wasAccepted =
        event.evidence.reason?.request === 'plan' || (code === 'disabled' && event.evidence.reason?.isOwed === true);
      const isProblem = event.problem !== undefined && event.evidence.absent?.counting !== 0;
      if (topics.has('absence') && (isProblem || (wasAccepted && event.isSkipped !== true))) return true;
      return topics.has('missed') || (topics.has('not_run') && event.isSkipped !== true);
    }
    case 'slow':
      return topics.has(event.alarm.isUnasked ? 'hang' : 'slow');
    default:
      return topics.has(event.type);
  }
}

/** While a machine is off, `missed` causes a message for each due time. `not_run` waits until the job has run again. */
export const wantsOnlyFirstMiss = ({ topics }: Listener): boolean =>
  (topics.has('not_run') || topics.has('absence')) && !topics.has('missed');

const hasFailedEnough = ({ count, hasPaused }: Recovery['failures'], afterFailures: number): boolean =>
  hasPaused || Math.max(1, count) >= afterFailures;

/** Whether the listener was told of this trouble, but not of its end. */
export const awaitsEnd = ({ orders }: ToldJob, type: TroubleEvent['type']): boolean => orders[type] > orders.recovery;

const isKnownRow = ({ evidence: { row } }: RunEvent, told: ToldJob): boolean =>
  row === undefined ? awaitsEnd(told, 'failure') : row.sinceMs === told.failingSinceMs;

function isRepeatedFailure(event: RunEvent, listener: Listener, told: ToldJob): boolean {
  const { row, run } = event.evidence;
  if (row?.hasPaused === true || hasGotWorse(event, told) || !isKnownRow(event, told)) return false;
  if (listener.followsAge) {
    const sinceMs = row?.sinceMs ?? told.failingSinceMs;
    const isSameError = (told.error ?? errorOf(event)) === errorOf(event);
    // If the clock was ahead at the last message, the stage has decreased since.
    return isSameError && stageOf(Math.max(0, run.atMs - sinceMs)) === stageOf(Math.max(0, told.failedMs - sinceMs));
  }
  return listener.repeatMs > 0 && run.atMs - told.failedMs < listener.repeatMs;
}

function endsKnownTrouble(recovery: Recovery, { ends, afterFailures, isPerson }: Listener, told: ToldJob): boolean {
  const { failures, ended, order } = recovery;
  if (told.orders.failure > order) return false;
  if (isPerson && recovery.isOfPlan === true && !awaitsEnd(told, 'failure')) return false;
  // Monitors have one URL for failures and another one for recoveries, so the recipient needn't know the failure.
  const endsLongRow =
    recovery.followsLongRow === true || (failures.count > 0 && hasFailedEnough(failures, afterFailures));
  const wasReported = awaitsEnd(told, 'failure') || endsLongRow;
  const isEarlierOneOwed = (recovery.longRowEndOrder ?? 0) > told.orders.recovery;
  if (ends.has('failure') && (wasReported || isEarlierOneOwed)) return true;
  return ended.some((type) => ends.has(type) && awaitsEnd(told, type));
}

/** Problems with these causes needn't affect a run, and then have no events. A message about such a problem is a notice. */
export const noticeCauses = [
  'undelivered',
  'other_cluster',
  'delivery_refused',
  'delivery_unverified',
  'node_down',
  'end_date',
  'refusing_host',
  'long_shutdown',
  'agents_removed',
] as const;
export type NoticeCause = (typeof noticeCauses)[number];
export type NoticeEvent = 'failure' | 'recovery' | 'missed' | 'not_run';

/** Like `isNews`, for notices. `last`: the listener's last message about the problem. */
export function newsOfProblem(
  problem: Problem,
  listener: Listener,
  last: ToldRecipient | undefined,
): NoticeEvent | null {
  if (kindOf(problem.cause) === 'node') return newsOfNode(problem, listener, last);
  if (kindOf(problem.cause) === 'delivery') return newsOfRefusal(problem, listener, last);
  if (problem.cause.code === 'agents_removed')
    return listener.isPerson ? newsOfRemovals(problem, listener, last) : null;
  // These are early warnings, for which nobody must be paged.
  if (['end_date', 'refusing_host', 'long_shutdown'].includes(problem.cause.code) && !listener.isPerson) return null;
  const isKnown = last !== undefined && !last.isOver;
  if (problem.resolvedMs === null) return !isKnown && listener.topics.has('failure') ? 'failure' : null;
  return isKnown ? 'recovery' : null;
}

/** People who hear of runs that don't start can repair a host before its nightly jobs are due. */
function newsOfNode(problem: Problem, listener: Listener, last: ToldRecipient | undefined): NoticeEvent | null {
  const isKnown = last !== undefined && !last.isOver;
  if (problem.downTags === null) return isKnown ? 'recovery' : null;
  return !isKnown && hasDiedRecently(problem) && wantsOnlyFirstMiss(listener) ? 'failure' : null;
}

/** A host that only reboots is back within this time. If it has a job for each minute, the missed run is reported first. */
export const NODE_DOWN_MS = 125_000;

/** A node that has been down for long was reported when it died. The weekly summary reminds of it. */
export const hasDiedRecently = (problem: Problem): boolean =>
  problem.downTags !== null && problem.lastMs - openSince(problem) < problemLimits.longOpenMs;

/**
 * A refused webhook is a run that didn't take place. There is no all-clear, because the problem expires whether or not the
 * webhook was sent again.
 */
function newsOfRefusal(problem: Problem, listener: Listener, last: ToldRecipient | undefined): NoticeEvent | null {
  if (problem.resolvedMs !== null) return null;
  const isKnown = last !== undefined && last.sentMs >= openSince(problem);
  if (isKnown && problem.lastMs - last.sentMs <= listener.repeatMs) return null;
  if (listener.topics.has('missed')) return 'missed';
  return wantsOnlyFirstMiss(listener) ? 'not_run' : null;
}

/** There is no all-clear, because the agents stay removed. Further ones are reported once a day. */
function newsOfRemovals(problem: Problem, listener: Listener, last: ToldRecipient | undefined): NoticeEvent | null {
  const isKnown = last !== undefined && problem.lastMs - last.sentMs < problemLimits.missedRunsMs;
  return problem.resolvedMs === null && !isKnown && wantsOnlyFirstMiss(listener) ? 'not_run' : null;
}

/** On-call services have one incident for all this trouble of a job, and a recovery resolves it. */
const incidentTypes = ['failure', 'missed', 'overdue', 'deadline'] as const;

/** Whether the event opens, continues or resolves an incident of the listener. */
export function belongsToIncident(event: JobEvent, { ends }: Listener): boolean {
  if (event.type === 'failure' || event.type === 'recovery') return true;
  return event.problem !== undefined && incidentTypes.some((type) => type === event.type && ends.has(type));
}

function continuesIncident(event: JobEvent, listener: Listener, told: ToldJob): boolean {
  if (incidentTypes.some((type) => listener.ends.has(type) && awaitsEnd(told, type))) return true;
  if (event.type === 'failure') return isKnownRow(event, told);
  return event.type === 'recovery' && awaitsEnd(told, 'failure');
}

/** Returns the name by which the listener knows the incident of the job. */
export const knownNameOf = (event: JobEvent, listener: Listener, told: ToldJob): JobName =>
  continuesIncident(event, listener, told) ? (told.knownAs ?? event.job) : event.job;

/** Returns what the listener knows when it has been told of the event. */
export function withTold(told: ToldJob, event: JobEvent, listener: Listener): ToldJob {
  const orders = { ...told.orders, [event.type]: Math.max(event.order, told.orders[event.type]) };
  const knownAs = belongsToIncident(event, listener) ? knownNameOf(event, listener, told) : told.knownAs;
  if (event.type === 'missed') {
    const { run, lastEndMs = 0 } = event.evidence;
    const notRunSinceMs = isFirstMiss(event, listener, told) ? run.atMs : notRunSince(told);
    return event.isSkipped
      ? told
      : { ...told, orders, knownAs, notRunSinceMs, notRunMs: Math.max(run.atMs, lastEndMs) };
  }
  if (event.type !== 'failure') return { ...told, orders, knownAs };
  const { run, row, spread } = event.evidence;
  const { counting: _, ...known } = told;
  return {
    ...known,
    ...(spread && { worseMs: spread.worseMs }),
    // A program may get each failure, so the trouble would never double between two of its messages.
    ...(spread && listener.isPerson && { counting: spread.counting }),
    // A failure that arrives after its recovery opens an incident again, so the recovery has to follow once more.
    orders: event.order < orders.recovery ? { ...orders, recovery: event.order - 1 } : orders,
    failedMs: event.remindedMs ?? run.atMs,
    error: errorOf(event),
    failingSinceMs: row?.sinceMs ?? run.atMs,
    knownAs,
  };
}
