import type { JobName } from '../../../src/common/units.ts';
import { kindOf } from '../../../src/state/problems/causes.ts';
import type { JobEvent, Recovery, RunEvent, TroubleEvent } from '../../../src/state/problems/job-events.ts';
import { openSince } from '../../../src/state/problems/problem-reads.ts';
import type { Problem, ToldJob, ToldRecipient } from '../../../src/state/problems/records.ts';
import type { Listener } from './listeners.ts';

/* The only rules that decide whether a recipient hears of the trouble of a job, and of its end (guarantee P10). */

/** What a recipient knows about a job. `untilMs`: it was told everything before this time, by an earlier release. */
export interface Knowledge extends ToldJob {
  readonly untilMs: number;
}

export function isNews(event: JobEvent, listener: Listener, told: Knowledge): boolean {
  if (event.order <= told.orders[event.type]) return false;
  // A program gets a message for each job, so a new default recipient would be flooded with earlier events.
  if (!listener.isPerson && event.order < listener.addedOrder) return false;
  if (event.type === 'recovery') return endsKnownTrouble(event, listener, told);
  if (!concerns(event, listener)) return false;
  if (event.type === 'failure') return !isRepeatedFailure(event, listener, told);
  if (event.type !== 'missed' || !wantsOnlyFirstMiss(listener)) return true;
  return told.notRunMs === 0 || (event.evidence.lastEndMs ?? 0) > told.notRunMs;
}

/** Whether the event would be news to this listener if it knew nothing. */
export function concerns(event: TroubleEvent, { topics, afterFailures }: Listener): boolean {
  switch (event.type) {
    case 'failure':
      return (
        topics.has('failure') &&
        hasFailedEnough(event.evidence.row ?? { count: afterFailures, hasPaused: false }, afterFailures)
      );
    case 'missed': {
      const code = event.evidence.reason?.code;
      if (topics.has('unlaunched') && (code === 'not_in_time' || code === 'rolled_back')) return true;
      if (topics.has('absence') && event.problem !== undefined) return true;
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
export const awaitsEnd = ({ orders }: Knowledge, type: TroubleEvent['type']): boolean => orders[type] > orders.recovery;

function isKnownRow({ evidence: { row } }: RunEvent, { afterFailures }: Listener, told: Knowledge): boolean {
  if (row === undefined) return awaitsEnd(told, 'failure');
  return row.sinceMs === told.failingSinceMs || (row.sinceMs <= told.untilMs && row.count > afterFailures);
}

function isRepeatedFailure(event: RunEvent, listener: Listener, told: Knowledge): boolean {
  const { row, run } = event.evidence;
  if (row?.hasPaused === true || listener.repeatMs === 0 || !isKnownRow(event, listener, told)) return false;
  return run.atMs - Math.max(told.failedMs, told.untilMs) < listener.repeatMs;
}

function endsKnownTrouble(recovery: Recovery, { ends, topics, afterFailures }: Listener, told: Knowledge): boolean {
  const { failures, ended, sinceMs, order } = recovery;
  if (told.orders.failure > order) return false;
  // Monitors have one URL for failures and another one for recoveries, so the recipient needn't know the failure.
  const wasReported = awaitsEnd(told, 'failure') || (failures.count > 0 && hasFailedEnough(failures, afterFailures));
  if (ends.has('failure') && wasReported) return true;
  const wasToldEarlier = (type: TroubleEvent['type']): boolean =>
    sinceMs <= told.untilMs && (topics.has(type) || (type === 'missed' && topics.has('not_run')));
  return ended.some((type) => ends.has(type) && (awaitsEnd(told, type) || wasToldEarlier(type)));
}

/** Problems with these causes needn't affect a run, and then have no events. A message about such a problem is a notice. */
export const noticeCauses = ['undelivered', 'other_cluster', 'delivery_refused', 'node_down'] as const;
export type NoticeCause = (typeof noticeCauses)[number];
export type NoticeEvent = 'failure' | 'recovery' | 'missed' | 'not_run';

/** Like `isNews`, for notices. `last`: the listener's last message about the problem. */
export function newsOfProblem(
  problem: Problem,
  listener: Listener,
  last: ToldRecipient | undefined,
): NoticeEvent | null {
  if (kindOf(problem.cause) === 'node') return newsOfNode(problem, listener, last);
  if (problem.cause.code === 'delivery_refused') return newsOfRefusal(problem, listener, last);
  const isKnown = last !== undefined && !last.isOver;
  if (problem.resolvedMs === null) return !isKnown && listener.topics.has('failure') ? 'failure' : null;
  return isKnown ? 'recovery' : null;
}

/** People who hear of runs that don't start can repair a host before its nightly jobs are due. */
function newsOfNode({ downTags }: Problem, listener: Listener, last: ToldRecipient | undefined): NoticeEvent | null {
  const isKnown = last !== undefined && !last.isOver;
  if (downTags === null) return isKnown ? 'recovery' : null;
  return !isKnown && listener.isPerson && wantsOnlyFirstMiss(listener) ? 'failure' : null;
}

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

/** On-call services have one incident for all this trouble of a job, and a recovery resolves it. */
const incidentTypes = ['failure', 'missed', 'overdue', 'deadline'] as const;

/** Whether the event opens, continues or resolves an incident of the listener. */
export function belongsToIncident(event: JobEvent, { ends }: Listener): boolean {
  if (event.type === 'failure' || event.type === 'recovery') return true;
  return event.problem !== undefined && incidentTypes.some((type) => type === event.type && ends.has(type));
}

function continuesIncident(event: JobEvent, listener: Listener, told: Knowledge): boolean {
  if (incidentTypes.some((type) => listener.ends.has(type) && awaitsEnd(told, type))) return true;
  if (event.type === 'failure') return isKnownRow(event, listener, told);
  return event.type === 'recovery' && awaitsEnd(told, 'failure');
}

/** Returns the name by which the listener knows the incident of the job. */
export const knownNameOf = (event: JobEvent, listener: Listener, told: Knowledge): JobName =>
  continuesIncident(event, listener, told) ? (told.knownAs ?? event.job) : event.job;

/** Returns what the listener knows when it has been told of the event. */
export function withTold(told: Knowledge, event: JobEvent, listener: Listener): Knowledge {
  const orders = { ...told.orders, [event.type]: Math.max(event.order, told.orders[event.type]) };
  const knownAs = belongsToIncident(event, listener) ? knownNameOf(event, listener, told) : told.knownAs;
  if (event.type === 'missed') {
    const { run, lastEndMs = 0 } = event.evidence;
    return event.isSkipped ? told : { ...told, orders, knownAs, notRunMs: Math.max(run.atMs, lastEndMs) };
  }
  if (event.type !== 'failure') return { ...told, orders, knownAs };
  const { run, row } = event.evidence;
  return {
    ...told,
    // A failure that arrives after its recovery opens an incident again, so the recovery has to follow once more.
    orders: event.order < orders.recovery ? { ...orders, recovery: event.order - 1 } : orders,
    failedMs: run.atMs,
    failingSinceMs: row?.sinceMs ?? run.atMs,
    knownAs,
  };
}
