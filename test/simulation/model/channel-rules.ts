import type { Sent } from '../support/receivers.ts';
import type { Books } from './books.ts';
import type { Contradiction, History } from './history.ts';
import { isNotice, messagesOf, noticesOf } from './messages.ts';
import type { Finding } from './reader.ts';
import { breakagesOf, recipientOf, reliableDefaults } from './recipients.ts';
import { type Breakage, serverFaults } from './scenario.ts';

/** A broken channel is a problem within this time, and the default recipients know within the same time again. */
const NOTICED_MS = 35_000;

const staysBroken = ({ defect, toS }: Breakage): boolean => toS === undefined && defect !== 'picky';

const acceptedIn = ({ sent }: History): readonly Sent[] => sent.filter(({ isAccepted }) => isAccepted);

/** Returns the messages about jobs that a channel has refused. Only these can make it a problem. */
function refusalsOf({ sent }: History, breakage: Breakage): readonly Sent[] {
  const { address } = recipientOf(breakage);
  return sent.filter((one) => one.to === address && !one.isAccepted && !isNotice(one));
}

/** Returns when a channel has certainly counted as broken. Temporary errors have to last, and the leader has to store them. */
function brokenSince({ history, timeline }: Books, breakage: Breakage): number | undefined {
  const refusals = refusalsOf(history, breakage);
  const hasLasted = ({ atMs }: Sent): boolean =>
    refusals.some((later) => later.atMs > atMs + 21_000 && later.atMs < atMs + NOTICED_MS - 2_000);
  const isRejection = ({ atMs }: Sent): boolean =>
    breakage.defect === 'rejects' &&
    !history.deeds.some((deed) => deed.type === 'breakReceivers' && deed.atMs <= atMs && atMs <= deed.untilMs);
  const first = refusals.find(
    (one) =>
      (isRejection(one) || hasLasted(one)) && !timeline.isDisturbed(one.atMs, one.atMs + NOTICED_MS, serverFaults),
  );
  return first && first.atMs + NOTICED_MS;
}

/** The problem of a URL or address in a job ends if the job is deleted. */
function mayBeRemoved({ timeline }: Books, { job, kind }: Breakage): boolean {
  if (job === undefined || kind === 'named') return false;
  return timeline.job(job).ephemeral === true || timeline.has(timeline.job(job), ['delete']);
}

function* checkProblem(books: Books, breakage: Breakage): Generator<Finding> {
  const { history } = books;
  const { label, address } = recipientOf(breakage);
  const [first] = refusalsOf(history, breakage);
  const sinceMs = mayBeRemoved(books, breakage) ? undefined : brokenSince(books, breakage);
  const deliveries = acceptedIn(history).filter(({ to, atMs }) => to === address && atMs > (first?.atMs ?? 0));
  for (const { atMs, channelProblems } of history.views) {
    const isShown = channelProblems.some((title) => title.includes(` to ${label} `));
    const hasRefused = first !== undefined && first.atMs < atMs;
    const isBroken = sinceMs !== undefined && sinceMs < atMs && deliveries.every((one) => one.atMs > atMs);
    if (isShown && !hasRefused) yield ['a channel that has delivered all alerts is a problem', atMs];
    // While the mail server is away, nobody can know that it would reject an address.
    const isHidden =
      breakage.kind === 'mail' && channelProblems.some((title) => title.includes(' to the mail server '));
    if (!isShown && !isHidden && isBroken) yield ['a broken channel is no problem', atMs];
  }
}

/** Each notice that a channel is broken needs a new refusal of an alert. So notices can't cause further ones. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* checkNotices(books: Books, breakage: Breakage): Generator<Finding> {
  const { history, timeline } = books;
  const { label, address: own } = recipientOf(breakage);
  const refusals = refusalsOf(history, breakage);
  const sinceMs = mayBeRemoved(books, breakage) ? undefined : brokenSince(books, breakage);
  const dueMs = (sinceMs ?? Number.POSITIVE_INFINITY) + NOTICED_MS;
  const isDelayed = timeline.isDisturbed(0, dueMs) || history.deeds.some(({ type }) => type === 'breakReceivers');
  const isInTime = dueMs < history.endMs && !isDelayed;
  const isOwed = staysBroken(breakage) && sinceMs !== undefined && (isInTime || history.calmMs !== null);
  for (const { address } of Object.values(reliableDefaults)) {
    const notices = noticesOf(acceptedIn(history), address, label);
    if (isOwed && !notices.some(({ atMs }) => !isInTime || atMs <= dueMs))
      yield ['a default recipient is not told of a broken channel', dueMs];
    for (const [at, { atMs, isOver }] of notices.entries()) {
      const last = notices[at - 1] ?? { atMs: 0, isOver: true };
      // A leader that is killed may not have stored its last messages.
      if (timeline.isDisturbed(last.atMs, last.atMs + 2_500, serverFaults)) continue;
      const hasRefused = refusals.some((one) => one.atMs > last.atMs - NOTICED_MS && one.atMs < atMs);
      const hasDelivered = acceptedIn(history).some((one) => one.to === own && one.atMs < atMs);
      if (isOver === last.isOver) yield ['a notice about a channel is repeated', atMs];
      if (!isOver && !hasRefused) yield ['a notice about a channel has no cause', atMs];
      if (isOver && (staysBroken(breakage) || !hasDelivered) && !mayBeRemoved(books, breakage))
        yield ['the all-clear for a channel is false', atMs];
    }
  }
  for (const { atMs } of noticesOf(history.sent, own, label)) yield ['a channel is told that it is broken', atMs];
}

/** A channel that works again gets the failures that it has refused. */
function* checkRepair({ history, timeline }: Books, breakage: Breakage): Generator<Finding> {
  if (history.calmMs === null || staysBroken(breakage)) return;
  const { address } = recipientOf(breakage);
  const channel = breakage.kind === 'webhook' ? 'webhook' : 'chat';
  for (const job of timeline.jobs.filter((one) => breakagesOf(history.scenario, one).includes(breakage))) {
    if (job.ephemeral === true || timeline.has(job, ['delete', 'disable', 'acknowledge'])) continue;
    const refused = messagesOf(refusalsOf(history, breakage), job, channel, address);
    const failure = refused.findLast(({ event, atMs }) => event === 'failure' && atMs < history.endMs);
    const accepted = messagesOf(acceptedIn(history), job, channel, address);
    if (failure !== undefined && !accepted.some(({ atMs }) => atMs > failure.atMs))
      yield ['a refused failure is not sent again', failure.atMs];
  }
}

/** When nothing happens any more, only the alerts for channels that are still broken are tried again. */
function* checkCalm({ scenario: { breakages = [] }, sent, calmMs }: History): Generator<Contradiction> {
  if (calmMs === null) return;
  const broken = breakages.filter(staysBroken).map((one) => recipientOf(one).address);
  for (const { atMs, to, text } of sent)
    if (atMs > calmMs && !broken.includes(to))
      yield { rule: 'messages go on although nothing happens', details: `${to} at ${Math.round(atMs)}: ${text}` };
}

export function* checkChannels(books: Books): Generator<Contradiction> {
  for (const breakage of books.history.scenario.breakages ?? [])
    for (const check of [checkProblem, checkNotices, checkRepair])
      for (const [rule, atMs] of check(books, breakage))
        yield { rule, details: `${recipientOf(breakage).label}, at ${Math.round(atMs)}` };
  yield* checkCalm(books.history);
}
