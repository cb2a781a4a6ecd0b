import { stamp, type WallMs, wallMs } from '../../../src/common/units.ts';
import { kindOf } from '../../../src/state/problems/causes.ts';
import {
  eventsIn,
  type JobEvent,
  recoveryIn,
  runEventOf,
  type TroubleEvent,
} from '../../../src/state/problems/job-events.ts';
import { validAcknowledgement } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem, ToldJob, ToldRecipient } from '../../../src/state/problems/records.ts';
import { LONGEST_PAUSE_MS, pauseAfter } from './job-lists.ts';
import { awaitsEnd, concerns, hasGotWorse, isNews } from './news.ts';
import type { NewsItem, Sequel } from './problem-texts.ts';
import type { Audience } from './told-jobs.ts';

/* Combines the news about the jobs of a problem into one message for a person, and decides when it is sent. */

/** If a problem has returned after an all-clear, the next all-clear waits until the jobs have worked for this time. */
export const ALL_CLEAR_HOLD_MS = 5 * 60_000;
/**
 * One success can end two problems of a job, such as its failure and an outage. The all-clear of the problem that the
 * recipient knows goes first, and makes that of the other one unnecessary.
 */
const UNKNOWN_PROBLEM_HOLD_MS = 5_000;

/** Trouble that has spread to many more nodes is reported within a minute, including the time to gather and send it. */
const WORSE_PAUSE_MS = 50_000;

/** A job of a problem, with what one of its listeners knows about it, and the events that are news. */
export interface Subscription extends Audience {
  readonly affected: AffectedJob;
  readonly told: ToldJob;
  readonly untold: readonly JobEvent[];
}

type Item = Subscription & NewsItem;

/** `waitUntilMs`: when to decide again, even if nothing changes. `isOver`: whether all jobs have succeeded since. */
export type Decision =
  | { readonly type: 'wait'; readonly waitUntilMs: number }
  | { readonly type: 'news'; readonly items: readonly Item[]; readonly sequel: Sequel; readonly isOver: boolean }
  | {
      readonly type: 'allClear';
      readonly items: readonly Subscription[];
      readonly endMs: WallMs;
      /** Set if other jobs of the recipient still have the problem. */
      readonly isPartial?: true;
    };

const nothing: Decision = { type: 'wait', waitUntilMs: Number.POSITIVE_INFINITY };

const isTrouble = (event: JobEvent): event is TroubleEvent => event.type !== 'recovery';

const lasts = ({ awaits, alarms }: AffectedJob, event: TroubleEvent): boolean =>
  'alarm' in event ? alarms.some(({ alarm, isOver }) => alarm === event.alarm && !isOver) : awaits !== null;

/** Whether the job has trouble that the listener cares about, or whose end it will hear of. */
function isOpen({ id }: Problem, { affected, listener, told }: Subscription): boolean {
  if (affected.end !== null) return false;
  if (eventsIn(id, affected).some((event) => isTrouble(event) && concerns(event, listener) && lasts(affected, event)))
    return true;
  const end = {
    how: 'succeeded',
    atMs: affected.sinceMs,
    runStamp: stamp(0n),
    order: Number.MAX_SAFE_INTEGER,
  } as const;
  const recovery =
    affected.awaits === null && affected.recovery === undefined ? undefined : recoveryIn(id, { ...affected, end });
  return recovery !== undefined && isNews(recovery, listener, told);
}

/** A message shows one event of each job. An alarm says more than another failure of a job that is known to fail. */
function mainNewsOf({ untold, told }: Subscription): TroubleEvent | undefined {
  const troubles = untold.filter(isTrouble);
  return (awaitsEnd(told, 'failure') ? troubles.findLast((event) => 'alarm' in event) : undefined) ?? troubles.at(-1);
}

/** Whether the job fails although the last message, which may have been about another problem, has said that it works. */
const refutesAllClear = ({ event, told }: Item, nowMs: WallMs): boolean =>
  event.type === 'failure' && told.orders.recovery > told.orders.failure && nowMs - told.sentMs < LONGEST_PAUSE_MS;

/**
 * Missing pings are one problem, although those of different teams seldom have the same cause. So if teams share a
 * recipient, the first message about one of them doesn't wait because of another one.
 */
function hasSilentNewTeam(problem: Problem, items: readonly Item[], all: readonly Subscription[]): boolean {
  if (problem.cause.code !== 'silence') return false;
  const toldTeams = new Set(all.flatMap(({ owner, told }) => (told.sentMs >= problem.openedMs ? owner : [])));
  return items.some(({ owner }) => !toldTeams.has(owner));
}

/** `last`: the messages about this problem so far. */
export function decide(
  problem: Problem,
  subscriptions: readonly Subscription[],
  last: ToldRecipient | undefined,
  nowMs: WallMs,
  ignoresPauses: boolean,
): Decision {
  const { sentMs = 0, isOver: wasOver = false, allClears = 0 } = last ?? {};
  const messages = messagesInRow(last, nowMs);
  const untold = subscriptions.flatMap((one): readonly Item[] => {
    const event = mainNewsOf(one);
    return event === undefined ? [] : [{ ...one, event }];
  });
  const afterPause = (items: readonly Item[], isOver: boolean): Decision => {
    const isWorse = items.some((one) =>
      one.untold.some((event) => hasGotWorse(event, one.told) && awaitsEnd(one.told, 'failure')),
    );
    const waitUntilMs = sentMs + Math.min(pauseAfter(messages), isWorse ? WORSE_PAUSE_MS : Number.POSITIVE_INFINITY);
    const isUrgent =
      items.some((one) => refutesAllClear(one, nowMs)) || hasSilentNewTeam(problem, items, subscriptions);
    if (!ignoresPauses && waitUntilMs > nowMs && sentMs <= nowMs && !isUrgent) return { type: 'wait', waitUntilMs };
    return { type: 'news', items, sequel: messages === 0 ? 'first' : sequelOf(items, problem), isOver };
  };
  const open = untold.filter(({ affected, event }) => lasts(affected, event));
  // The last message has become untrue, so this one neither waits nor depends on an acknowledgement.
  if (open.length > 0 && wasOver) return { type: 'news', items: open, sequel: 'relapse', isOver: false };
  if (subscriptions.some((one) => isOpen(problem, one))) {
    // After runs were missed, late starts only show that the problem is ending.
    const isEnding = last !== undefined && ['outage', 'node'].includes(kindOf(problem.cause));
    const current = untold.filter(({ event }) => event.type !== 'late' || !isEnding);
    const silenced = current.map(({ job }) => validAcknowledgement(problem, [job], nowMs));
    const news = current.filter((_, at) => silenced[at] === undefined);
    if (news.length > 0) return afterPause(news, false);
    const waitUntilMs = silenced.reduce(
      (first, one) => Math.min(first, one?.untilMs ?? first),
      Number.POSITIVE_INFINITY,
    );
    return last === undefined
      ? { type: 'wait', waitUntilMs }
      : decideWhileQuiet(problem, subscriptions, last, nowMs, waitUntilMs);
  }
  const recovered = subscriptions.filter((one) => one.untold.some(({ type }) => type === 'recovery'));
  // An all-clear includes the news that has waited for it, unless the recipient knows nothing about the problem.
  const isKnown = last !== undefined && !wasOver && recovered.length > 0;
  const isOver = untold.every(({ affected }) => affected.end?.how === 'succeeded');
  if (untold.length > 0 && !isKnown) return afterPause(untold, isOver);
  // A late success doesn't undo a missed deadline, and an all-clear only lists the jobs that report recoveries.
  const listed = new Set(recovered.map(({ job }) => job));
  if (untold.some((one) => one.untold.some(({ type }) => type === 'deadline') || !listed.has(one.job)))
    return { type: 'news', items: untold, sequel: 'again', isOver };
  const [first] = recovered;
  const wasOnlyLate =
    recovered.length === 1 && first?.affected.latest?.run.state === 'late' && first.affected.alarms.length === 0;
  if (first === undefined || wasOnlyLate) return nothing;
  const endMs = wallMs(recovered.reduce((latest, { affected }) => Math.max(latest, affected.end?.atMs ?? 0), 0));
  const holdMs = last === undefined ? UNKNOWN_PROBLEM_HOLD_MS : ALL_CLEAR_HOLD_MS;
  const waitUntilMs = (last !== undefined && allClears === 0) || ignoresPauses ? 0 : endMs + holdMs;
  return waitUntilMs > nowMs ? { type: 'wait', waitUntilMs } : { type: 'allClear', items: recovered, endMs };
}

/** Called if a known problem continues without new trouble. Some of its jobs may have recovered, or a reminder is due. */
function decideWhileQuiet(
  problem: Problem,
  subscriptions: readonly Subscription[],
  { sentMs }: ToldRecipient,
  nowMs: WallMs,
  latestMs: number,
): Decision {
  const recovered = subscriptions.filter(
    ({ affected, untold }) => affected.end !== null && untold.some(({ type }) => type === 'recovery'),
  );
  const endMs = recovered.reduce(
    (first, { affected }) => Math.min(first, affected.end?.atMs ?? first),
    Number.POSITIVE_INFINITY,
  );
  // Jobs with a common cause mostly recover together, and then get one message.
  let waitUntilMs = endMs + LONGEST_PAUSE_MS;
  if (waitUntilMs <= nowMs) return { type: 'allClear', items: recovered, endMs: wallMs(endMs), isPartial: true };
  const items: Item[] = [];
  for (const one of subscriptions) {
    const { job, affected, listener, told } = one;
    if (affected.latest === null || affected.awaits === null || listener.repeatMs === 0) continue;
    const event = { ...runEventOf(job, problem.id, affected.latest), remindedMs: nowMs };
    if (!isNews(event, listener, told)) continue;
    const acknowledged = validAcknowledgement(problem, [job], nowMs);
    const dueMs =
      acknowledged === undefined
        ? sentMs + Math.max(listener.repeatMs, LONGEST_PAUSE_MS)
        : (acknowledged.untilMs ?? Number.POSITIVE_INFINITY);
    if (dueMs <= nowMs) items.push({ ...one, event, untold: [event] });
    waitUntilMs = Math.min(waitUntilMs, dueMs);
  }
  if (items.length > 0) return { type: 'news', items, sequel: 'reminder', isOver: false };
  return { type: 'wait', waitUntilMs: Math.min(waitUntilMs, latestMs) };
}

function sequelOf(items: readonly Item[], { openedMs }: Problem): Sequel {
  const added = items.filter(({ told }) => told.sentMs < openedMs).length;
  return added === items.length ? 'more' : added > 0 ? 'first' : 'again';
}

/** After a quiet period, the pauses between messages begin anew. */
export const messagesInRow = (last: ToldRecipient | undefined, nowMs: WallMs): number =>
  last === undefined || nowMs - last.sentMs > 2 * LONGEST_PAUSE_MS ? 0 : last.messages;
