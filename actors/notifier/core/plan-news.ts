import { assert } from '../../../src/common/assert.ts';
import { stamp, type WallMs } from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import { withRemark } from '../../../src/notifications/notifications.ts';
import { describePlans } from '../../../src/notifications/problem-titles.ts';
import type { ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import { runEventOf, type TroubleEvent } from '../../../src/state/problems/job-events.ts';
import { validAcknowledgement } from '../../../src/state/problems/problem-reads.ts';
import type { PlanTrouble, Problem, ToldRecipient } from '../../../src/state/problems/records.ts';
import { noEvidence } from '../../../src/state/problems/run-troubles.ts';
import { formatDuration } from '../../../src/state/schedules/local-time.ts';
import { ENDED_MS } from './due-problems.ts';
import { LONGEST_PAUSE_MS, pauseAfter } from './job-lists.ts';
import { concerns } from './news.ts';
import type { Decision, Subscription } from './problem-news.ts';
import { ALL_CLEAR_HOLD_MS, messagesInRow } from './problem-news.ts';
import { type TextSources, writeNews } from './problem-texts.ts';

/* What people hear of the problem of a job's planned runs: that it has opened, has got worse, and has ended. */

const wait = (waitUntilMs = Number.POSITIVE_INFINITY): Decision => ({ type: 'wait', waitUntilMs });

/** Like `decide`. The problem has one job, and what a person knows of it is the revision of the last message. */
export function decideAboutPlans(
  problem: Problem,
  [given]: readonly Subscription[],
  last: ToldRecipient | undefined,
  nowMs: WallMs,
  ignoresPauses: boolean,
): Decision {
  if (given?.affected.plans === undefined) return wait();
  const { job, affected, listener } = given;
  const one = { ...given, untold: [] };
  const isKnown = last !== undefined && !last.isOver;
  if (affected.end !== null && isKnown) {
    if (!listener.topics.has('recovery')) return wait();
    const dueMs = affected.end.atMs + (last.allClears === 0 || ignoresPauses ? 0 : ALL_CLEAR_HOLD_MS);
    return dueMs > nowMs ? wait(dueMs) : { type: 'allClear', items: [one], endMs: affected.end.atMs };
  }
  const event = eventOf(problem, given, given.affected.plans);
  if (event === undefined || nowMs - (affected.end?.atMs ?? nowMs) > ENDED_MS) return wait();
  const acknowledged = validAcknowledgement(problem, [job], nowMs);
  if (acknowledged !== undefined) return wait(acknowledged.untilMs ?? undefined);
  const isWorse = given.affected.plans.worseRevision > (last?.revision ?? 0);
  const dueMs = isWorse ? endOfPause(last, nowMs, ignoresPauses) : reminderMs(given, last, nowMs);
  if (dueMs > nowMs) return wait(dueMs);
  const sequel = last?.isOver === true ? 'relapse' : 'first';
  return { type: 'news', items: [{ ...one, event }], sequel, isOver: affected.end !== null };
}

function endOfPause(last: ToldRecipient | undefined, nowMs: WallMs, ignoresPauses: boolean): number {
  if (last === undefined || last.isOver || ignoresPauses || last.sentMs > nowMs) return 0;
  return last.sentMs + pauseAfter(messagesInRow(last, nowMs));
}

/** Only `notify.repeat` asks for messages about a problem that hasn't got worse. */
function reminderMs({ affected, listener }: Subscription, last: ToldRecipient | undefined, nowMs: WallMs): number {
  if (last === undefined || last.isOver || listener.followsAge) return Number.POSITIVE_INFINITY;
  if (affected.revision > last.revision)
    return Math.max(endOfPause(last, nowMs, false), last.sentMs + listener.repeatMs);
  return listener.repeatMs === 0
    ? Number.POSITIVE_INFINITY
    : last.sentMs + Math.max(listener.repeatMs, LONGEST_PAUSE_MS);
}

/** Returns the event that the message shows. Undefined if the person doesn't want to hear of this trouble. */
function eventOf(
  { id }: Problem,
  { job, affected, listener }: Subscription,
  plans: PlanTrouble,
): TroubleEvent | undefined {
  if (plans.flow !== 'moving') {
    const state = plans.flow === 'failing' ? 'failed' : 'missed';
    const run = {
      state,
      runStamp: stamp(0n),
      dueMs: plans.sinceMs,
      atMs: plans.sinceMs,
      count: plans.waiting,
      attemptId: '',
    } as const;
    const event = runEventOf(job, id, { ...noEvidence, run, startedMs: plans.sinceMs });
    if (concerns(event, listener)) return event;
  }
  // Planned runs are independent, so their failures needn't be in a row.
  const afterFailures = plans.notDone >= listener.afterFailures ? 1 : listener.afterFailures;
  const events = [affected.latest ?? [], affected.earlierFailure ?? []]
    .flat()
    .map((evidence) => runEventOf(job, id, evidence));
  return events.find((event) => concerns(event, { ...listener, afterFailures }));
}

export function writePlanNews(
  sources: TextSources,
  problem: Problem,
  news: Exclude<Decision, { readonly type: 'wait' }>,
): Notification {
  const [first] = news.items;
  const plans = first?.affected.plans;
  assert(first !== undefined && plans !== undefined, 'news about planned runs must have their job');
  const { job } = first;
  const plain = (event: ReportedEvent, summary: string): Notification => ({
    event,
    job,
    summary,
    headline: () => summary,
    output: '',
    run: null,
    problems: [problem.id],
  });
  if (news.type === 'allClear') {
    const retries = sources.countPlanRetries(job);
    const rest =
      retries === 0
        ? ''
        : `, but ${retries.toLocaleString('en')} still ${retries === 1 ? 'waits' : 'wait'} for a retry`;
    return plain('recovery', `has no more planned runs that are overdue or not done${rest}`);
  }
  const state = describePlans({ notDone: String(plans.notDone), flow: plans.flow });
  const hint =
    plans.notDone > 0
      ? `To repeat them: carillon rerun --not-done --job ${job}`
      : `To see them: carillon status ${job}`;
  // An event without a position in the log stands for the whole backlog.
  if (news.items[0]?.event.order === 0 && plans.flow !== 'moving') {
    const waiting = `${plans.waiting.toLocaleString('en')} ${plans.waiting === 1 ? 'is' : 'are'} waiting`;
    const length = formatDuration(problem.lastMs - plans.sinceMs);
    const detail = plans.flow === 'failing' ? `no attempt has succeeded for ${length}` : `the oldest for ${length}`;
    return { ...plain(plans.flow === 'failing' ? 'failure' : 'not_run', `${state}: ${waiting}, and ${detail}`), hint };
  }
  const message = writeNews(
    sources,
    problem,
    news.items,
    news.sequel,
    news.isOver && first.affected.end?.how === 'succeeded',
  );
  const growth = sources.hasPlansUnderWay(job, problem.lastMs) ? ' so far, and others are still being tried' : '';
  return plans.notDone === 0
    ? message
    : { ...withRemark(message, `it ${state}${growth}`), hint: [message.hint ?? [], hint].flat().join('\n') };
}
