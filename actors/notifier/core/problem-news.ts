import { type WallMs, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import type { NotifiedMark } from '../../../src/state/notifications/records.ts';
import { kindOf } from '../../../src/state/problems/causes.ts';
import { validAcknowledgement } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem, ToldRecipient } from '../../../src/state/problems/records.ts';
import type { Addressee } from './addressees.ts';
import { repeatMsOf } from './durations.ts';
import { LONGEST_PAUSE_MS, pauseAfter } from './job-lists.ts';
import type { NewsItem, Sequel } from './problem-texts.ts';

/** If a problem has returned after an all-clear, the next all-clear waits until the jobs have worked for this time. */
export const ALL_CLEAR_HOLD_MS = 5 * 60_000;

/** A job of a problem, with the events of it that a recipient has subscribed to. */
export interface Subscription {
  readonly affected: AffectedJob;
  readonly job: Addressee & Partial<Pick<JobRecord, 'lastError'>>;
  readonly events: ReadonlySet<ReportedEvent>;
}

/** Returns the events that a job has had in a problem. */
export function eventsOf({ failures, misses, latest, alarms }: AffectedJob): readonly ReportedEvent[] {
  return [
    ...(failures > 0 ? (['failure'] as const) : []),
    ...(misses > 0 ? (['missed', 'not_run'] as const) : []),
    ...(latest?.run.state === 'late' ? (['late'] as const) : []),
    ...alarms.map(({ alarm }) => alarm.event),
  ];
}

/** What a recipient has to be told about a problem. `waitUntilMs`: when to decide again, even if nothing changes. */
export type Decision =
  | { readonly type: 'wait'; readonly waitUntilMs: number }
  | { readonly type: 'news'; readonly items: readonly NewsItem[]; readonly sequel: Sequel; readonly isOver: boolean }
  | { readonly type: 'allClear'; readonly jobs: readonly AffectedJob[]; readonly endMs: WallMs };

const nothing: Decision = { type: 'wait', waitUntilMs: Number.POSITIVE_INFINITY };

interface Knowledge {
  readonly told: ToldRecipient | undefined;
  /** What the leaders of the previous release have reported to everybody. */
  readonly mark: NotifiedMark | undefined;
}

interface Item extends NewsItem {
  /** The revision of the problem with the latest news that the recipient wants. */
  readonly revision: number;
  readonly isOpen: boolean;
}

/** Returns the latest revision of the job's runs that the recipient wants to hear of. Null if there is none. */
function revisionOfRuns({ affected, job, events }: Subscription, sentMs: number): number | null {
  const { latest, revision, firstRevision } = affected;
  if (latest === null || firstRevision === null) return null;
  const { state, atMs } = latest.run;
  const repeat = job.notify?.repeat ?? 'each';
  const wantsLatest =
    state === 'late'
      ? events.has('late')
      : state === 'missed'
        ? events.has('missed') ||
          (events.has('not_run') && job.lastError != null && wallMsOfInstant(job.lastError) > sentMs)
        : events.has('failure') && (repeat === 'each' || atMs - sentMs >= repeatMsOf(repeat));
  if (wantsLatest) return revision;
  return events.has('failure') || events.has('missed') || events.has('not_run') ? firstRevision : null;
}

/** Returns the latest news about a job that the recipient wants, whether it was told or not. */
function itemOf(subscription: Subscription, sentMs: number): Item | null {
  const { affected, events } = subscription;
  const alarms = affected.alarms.filter(({ alarm }) => events.has(alarm.event));
  const ofRuns = revisionOfRuns(subscription, sentMs);
  const isOpen = (ofRuns !== null && affected.awaits !== null) || alarms.some(({ isOver }) => !isOver);
  const raised = alarms.at(-1);
  if (raised !== undefined && raised.revision > (ofRuns ?? -1))
    return { affected, alarm: raised.alarm, revision: raised.revision, isOpen };
  return ofRuns === null ? null : { affected, alarm: null, revision: ofRuns, isOpen };
}

/** Decides what makes the knowledge of one recipient match the record of the problem. */
export function decide(
  problem: Problem,
  subscriptions: readonly Subscription[],
  { told, mark }: Knowledge,
  nowMs: WallMs,
  ignoresPauses: boolean,
): Decision {
  const { revision = 0, sentMs = 0, isOver: wasOver = false, allClears = 0 } = told ?? {};
  const messages = messagesInRow(told, nowMs);
  const waiting = new Set(mark?.waiting);
  const isMarked = ({ job }: AffectedJob, atMs: number): boolean => atMs <= (mark?.untilMs ?? 0) && !waiting.has(job);
  const items = subscriptions.flatMap((one) => itemOf(one, sentMs) ?? []);
  const untold = items.filter(
    (item) =>
      item.revision > revision &&
      (item.alarm !== null || !isMarked(item.affected, item.affected.latest?.run.atMs ?? 0)),
  );
  const afterPause = (decision: Decision): Decision => {
    const waitUntilMs = sentMs + pauseAfter(messages);
    return ignoresPauses || waitUntilMs <= nowMs || sentMs > nowMs ? decision : { type: 'wait', waitUntilMs };
  };
  const sequelOf = (news: readonly Item[]): Sequel => {
    if (messages === 0) return 'first';
    const isNew = ({ affected }: Item): boolean =>
      (affected.firstRevision ?? 0) > revision &&
      affected.totals.failed + affected.totals.missed === affected.failures + affected.misses;
    return news.every(isNew) ? 'more' : news.some(isNew) ? 'first' : 'again';
  };
  const open = items.filter(({ isOpen }) => isOpen);
  // The last message has become untrue, so this one neither waits nor depends on an acknowledgement.
  if (open.length > 0 && wasOver) return { type: 'news', items: open, sequel: 'relapse', isOver: false };
  if (open.length > 0) {
    // After runs were missed, late starts only show that the problem is ending.
    const isEnding = told !== undefined && ['outage', 'node'].includes(kindOf(problem.cause));
    const current = untold.filter(({ isOpen, alarm, affected }) => {
      const isLate = alarm === null && affected.latest?.run.state === 'late';
      return isLate ? !isEnding : isOpen || told === undefined || affected.misses > 0;
    });
    const silenced = current.map(({ affected }) => validAcknowledgement(problem, [affected.job], nowMs));
    const news = current.filter((_, at) => silenced[at] === undefined);
    if (news.length > 0) return afterPause({ type: 'news', items: news, sequel: sequelOf(news), isOver: false });
    return {
      type: 'wait',
      waitUntilMs: silenced.reduce((first, one) => Math.min(first, one?.untilMs ?? first), Number.POSITIVE_INFINITY),
    };
  }
  const awaited = subscriptions.filter(awaitsEnd).map(({ affected }) => affected);
  if (untold.length > 0 && (told === undefined || wasOver || awaited.length === 0)) {
    const isOver = untold.every(({ affected, alarm }) => affected.end?.how === 'succeeded' && alarm?.event !== 'slow');
    return afterPause({ type: 'news', items: untold, sequel: sequelOf(untold), isOver });
  }
  if (awaited.some(({ awaits, recovery }) => awaits !== null || recovery !== undefined)) return nothing;
  const recovered = awaited.filter(({ end }) => end?.how === 'succeeded');
  const endMs = wallMs(recovered.reduce((last, { end }) => Math.max(last, end?.atMs ?? 0), 0));
  // A recipient that only wants all-clears gets one for each time that the problem has returned.
  const isKnown = wasOver && recovered.every((one) => (one.firstRevision ?? 0) <= revision);
  const [only] = recovered;
  const isTrivial =
    recovered.length === 1 && only !== undefined && only.failures + only.misses + only.alarms.length === 0;
  if (
    only === undefined ||
    isKnown ||
    isTrivial ||
    (told === undefined && recovered.every((one) => isMarked(one, endMs)))
  )
    return nothing;
  const waitUntilMs = allClears === 0 || ignoresPauses ? 0 : endMs + ALL_CLEAR_HOLD_MS;
  return waitUntilMs > nowMs ? { type: 'wait', waitUntilMs } : { type: 'allClear', jobs: recovered, endMs };
}

/** Whether the recipient is told when the job succeeds again. Whoever has heard that a job is overdue, is. */
function awaitsEnd({ affected, events }: Subscription): boolean {
  if (events.has('overdue') || events.has('deadline')) return true;
  const isReported = affected.failures > 0 || events.has('missed') || events.has('not_run') || events.has('late');
  return events.has('recovery') && affected.firstRevision !== null && isReported;
}

/** After a quiet period, the pauses between messages begin anew. */
export const messagesInRow = (told: ToldRecipient | undefined, nowMs: WallMs): number =>
  told === undefined || nowMs - told.sentMs > 2 * LONGEST_PAUSE_MS ? 0 : told.messages;
