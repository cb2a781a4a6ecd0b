import type { Books } from './books.ts';
import { isFailing, mayFailUnseen, mayHaveFailed } from './health-rules.ts';
import { type Event, type Message, messagesOf } from './messages.ts';
import { type Finding, GATHER_MS, type Reader } from './reader.ts';
import { addressOf, hasObserver } from './recipients.ts';
import { hasWorked, type Run } from './runs.ts';
import { type Action, isOnAllNodes, type Job, nodeFaults } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/*
 * Emails and chat messages are combined, delayed and left out by many rules, which the notifier's own tests cover. The model
 * doesn't predict these messages. It only requires that trouble is told, that an all-clear is true, and that the number of
 * messages is bounded.
 */

/** Something that people must learn of. Carillon learns of it between the two times. */
interface Trouble {
  readonly event: Event;
  readonly fromMs: number;
  readonly untilMs: number;
  /** Whether it is the first event of its problem. */
  readonly isNewProblem: boolean;
}

/** After these actions, waiting messages may be dropped, and a problem may end without an all-clear. */
const silencers: readonly Action['type'][] = ['disable', 'delete', 'dismiss'];

const saysTrouble = ({ event }: Message): boolean => event !== 'recovery';
const saysItWorks = ({ event, isOver }: Message): boolean => event === 'recovery' || isOver;

/**
 * Returns when people have to learn of trouble. The first message to an address or about a problem waits for no pause, and
 * neither does a relapse. Other news may wait for ten minutes, so it only has to arrive in the end.
 */
function troubleDueMs(reader: Reader, { event, fromMs, untilMs, isNewProblem }: Trouble): number {
  const dueMs = reader.dueMs(untilMs);
  const isFirst = !messagesOfTeam(reader).some(({ atMs }) => atMs < dueMs);
  const isRelapse = event === 'failure' && reader.messages.findLast(({ atMs }) => atMs < fromMs)?.event === 'recovery';
  return isFirst || isNewProblem || isRelapse ? dueMs : Number.POSITIVE_INFINITY;
}

/** Returns the messages about all jobs that have this recipient. */
const messagesOfTeam = ({ books, job, channel }: Reader): readonly Message[] =>
  books.timeline.jobs.flatMap((one) => messagesOf(books.history.received, one, channel, addressOf(job, channel)));

/** Returns the events of problems that the job's programs have got. Other rules check that these are complete. */
function eventsOfPrograms({ history }: Books, job: Job): readonly Message[] {
  const unaskedMisses = hasObserver(job) ? messagesOf(history.received, job, 'observer') : [];
  return [...messagesOf(history.received, job, 'webhook'), ...unaskedMisses];
}

function troublesOf(reader: Reader): readonly Trouble[] {
  const { books, job, reportableFailures } = reader;
  const allEvents = books.timeline.jobs.flatMap((one) => eventsOfPrograms(books, one));
  const troubleOf = ({ event, atMs, problem }: Message): Trouble => {
    // A delayed event doesn't show when it has occurred.
    const fromMs = reader.isReachable(atMs, atMs) ? atMs : 0;
    const isEarlier = (other: Message): boolean => other.atMs < atMs - SLACK_MS;
    // `not_run` isn't repeated until the job has run again, so a problem can begin with a miss that only people hear of.
    const mayFollowMiss =
      event === 'missed' && messagesOfTeam(reader).some((one) => one.event === event && isEarlier(one));
    const isNewProblem = !mayFollowMiss && !allEvents.some((other) => other.problem === problem && isEarlier(other));
    return { event, fromMs, untilMs: atMs, isNewProblem };
  };
  const events = eventsOfPrograms(books, job).filter((one) => saysTrouble(one) && one.problem !== undefined);
  const failures = reportableFailures.map(
    ({ fromMs, untilMs }): Trouble => ({ event: 'failure', fromMs, untilMs, isNewProblem: false }),
  );
  return [...failures, ...events.map(troubleOf)].filter(({ untilMs }) => untilMs < books.history.endMs);
}

/** Returns the messages before a time that no all-clear has followed. */
function openMessages(messages: readonly Message[], atMs: number): readonly Message[] {
  const earlier = messages.filter((one) => one.atMs < atMs);
  return earlier.slice(earlier.findLastIndex(saysItWorks) + 1);
}

function isTold(reader: Reader, { event, fromMs }: Trouble, dueMs: number): boolean {
  const open = openMessages(reader.messages, fromMs - SLACK_MS);
  if (open.some((one) => one.event === event)) return true;
  // A message names one event of each job, so it stands for all that have waited for it.
  const news = reader.messages.filter(({ atMs }) => atMs >= fromMs - SLACK_MS && atMs <= dueMs);
  if (news.some(saysTrouble)) return true;
  // The all-clear for a problem that people know, perhaps from another job, replaces the news that waits for it.
  const isKnown = (atMs: number): boolean => messagesOfTeam(reader).some((one) => one.atMs < atMs && saysTrouble(one));
  return event !== 'deadline' && news.some(({ atMs }) => isKnown(atMs));
}

/** A `slow` or `overdue` that is outdated before it is sent is dropped. */
function mayBeOutdated(reader: Reader, { event, fromMs }: Trouble, dueMs: number): boolean {
  if (event === 'overdue') return reader.maySucceed(fromMs, dueMs);
  return event === 'slow' && reader.runs.some((run) => run.untilMs > fromMs && run.fromMs < dueMs);
}

/** People learn of each kind of trouble, unless they still know of it from an earlier message. */
function* checkTroubleIsTold(reader: Reader): Generator<Finding> {
  const { books, job } = reader;
  for (const trouble of troublesOf(reader)) {
    const dueMs = troubleDueMs(reader, trouble);
    if (reader.mayBeLeftToSuccessor(dueMs)) continue;
    const isSilenced =
      books.timeline.has(job, ['acknowledge'], 0, dueMs) || books.timeline.has(job, silencers, trouble.fromMs, dueMs);
    if (!isSilenced && !mayBeOutdated(reader, trouble, dueMs) && !isTold(reader, trouble, dueMs))
      yield [`people are not told of trouble (${trouble.event})`, trouble.untilMs];
  }
}

function* checkAllClearIsTrue(reader: Reader): Generator<Finding> {
  const { books, job, messages } = reader;
  for (const { atMs } of messages.filter((one) => one.atMs < books.history.endMs && saysItWorks(one)))
    if (isFailing(books, job, atMs - GATHER_MS) === true && !reader.maySucceed(atMs - GATHER_MS, atMs))
      yield ['people get a false all-clear', atMs];
  // An alarm gets an all-clear in any case. A message about a failure may have stood for one.
  const hasAlarms = (job.notify?.overdue_after ?? job.notify?.done_by) !== undefined;
  for (const { atMs } of reader.wants('recovery') || hasAlarms ? [] : reader.about('recovery'))
    yield ['people get an all-clear that they do not want', atMs];
}

/** Returns when the API first shows that a job has succeeded after a message, and that no job of its recipient has a problem. */
function resolvedAt({ books: { history }, job, channel }: Reader, told: Message): number | undefined {
  const team = history.scenario.jobs.filter((one) => addressOf(one, channel) === addressOf(job, channel));
  const success = history.processes.find((one) => one.job === job.name && hasWorked(one) && one.endMs > told.atMs);
  return history.views.find(
    ({ atMs, jobs }) =>
      success !== undefined &&
      atMs > success.endMs &&
      jobs.get(job.name)?.isFailing === false &&
      team.every(({ name }) => jobs.get(name)?.problems.length === 0),
  )?.atMs;
}

/** Returns when the end of trouble has to arrive. After a relapse, it waits for five minutes without a failure. */
function allClearDueMs(reader: Reader, resolvedMs: number): number {
  const dueMs = reader.dueMs(resolvedMs);
  const earlier = messagesOfTeam(reader).filter(({ atMs }) => atMs < dueMs);
  return earlier.some(saysItWorks) ? Number.POSITIVE_INFINITY : dueMs;
}

/** People who want recoveries aren't left with trouble that is over. */
function* checkEndIsTold(reader: Reader): Generator<Finding> {
  const { books, job, messages } = reader;
  if (!reader.wants('recovery')) return;
  // A run that was skipped, or that took long, gets no recovery.
  const needsEnd = ({ event, atMs }: Message): boolean =>
    event !== 'slow' &&
    eventsOfPrograms(books, job).findLast((one) => one.event === event && one.atMs <= atMs)?.problem !== undefined;
  for (const told of messages.filter((one) => !saysItWorks(one) && needsEnd(one))) {
    const resolvedMs = resolvedAt(reader, told);
    const sinceMs = openMessages(messages, told.atMs)[0]?.atMs ?? told.atMs;
    if (resolvedMs === undefined || books.timeline.has(job, silencers, sinceMs - GATHER_MS, resolvedMs)) continue;
    const dueMs = allClearDueMs(reader, resolvedMs);
    if (reader.mayBeLeftToSuccessor(dueMs)) continue;
    if (!messages.some(({ atMs }) => atMs > told.atMs && atMs <= dueMs))
      yield ['people are not told that trouble is over', resolvedMs];
  }
}

/** Returns how a run has failed. Null if the model doesn't know exactly, so that it may differ from any other failure. */
function symptomOf({ outcomes, processes, mayBeLate, order }: Run): string | null {
  if (mayBeLate || outcomes.length > 1) return null;
  const ends = processes.filter((one) => !hasWorked(one)).map(({ node, end }) => `${node} ${end}`);
  // Planned runs have a separate problem, so the same error is news again.
  const isPlanned = order.startsWith('o');
  return [isPlanned, ...outcomes, ...new Set(ends.sort())].join();
}

/** Returns how often a job may have failed in a new way: after a run with another result, on other nodes, or with another error. */
function countNewFailures({ runs }: Reader): number {
  const symptoms = runs.map(symptomOf);
  const counts = runs.map((run, at) => {
    if (!mayHaveFailed(run)) return 0;
    // Each attempt may be told as lost, and then with its own error.
    if (run.mayBeLate) return 1 + run.processes.length;
    const isOvertaken = runs.some((other) => other.forMs > run.forMs && other.fromMs <= run.fromMs);
    const isNew = symptoms[at] === null || symptoms[at] !== symptoms[at - 1] || isOvertaken;
    // A failure that spreads to further nodes is news again.
    const failedNodes = new Set(run.processes.filter((one) => !hasWorked(one)).map(({ node }) => node));
    return isNew ? Math.max(1, isOnAllNodes(run.job) ? failedNodes.size : 1) : 0;
  });
  return counts.reduce((sum: number, count) => sum + count, 0);
}

/** Returns how many messages of a kind have a cause of their own. No scenario is long enough for the reminders about an error. */
function maxMessages(reader: Reader, event: Event): number {
  const { books, job, messages, repeatMs } = reader;
  const all = eventsOfPrograms(books, job);
  // One success can end several problems.
  if (event === 'recovery') return Math.max(messages.filter(saysTrouble).length, all.filter(saysTrouble).length);
  const events = all.filter((one) => one.event === event).length;
  // After a fault, programs may lack an event: an alarm was outdated before it could be delivered, or an outage has followed
  // another run that didn't start.
  if (event !== 'failure') return events + books.timeline.deeds(job, [...nodeFaults, 'breakReceivers']).length;
  if (mayFailUnseen(books, job, books.history.endMs)) return Number.POSITIVE_INFINITY;
  const reminders = repeatMs > 0 ? Math.floor(books.history.endMs / repeatMs) : 0;
  const restarts = books.timeline.deeds(job, ['rename', 'delete', 'restore', 'resume', 'disable']).length;
  const pauses = job.pause_after_failures === undefined ? 0 : 1 + restarts;
  return countNewFailures(reader) + reminders + restarts + pauses;
}

function* checkNumberIsBounded(reader: Reader): Generator<Finding> {
  for (const event of new Set(reader.messages.map((one) => one.event))) {
    const messages = reader.about(event);
    if (messages.length > maxMessages(reader, event) + reader.doubles(event))
      yield [`people get too many messages (${event})`, messages.at(-1)?.atMs ?? 0];
  }
}

export const peopleChecks = [checkTroubleIsTold, checkEndIsTold, checkAllClearIsTrue, checkNumberIsBounded];
