import { jobName, type WallMs } from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import {
  describeChannel,
  pageOfProblem,
  titleOfCause,
  UNDELIVERED_SUBJECT,
} from '../../../src/notifications/problem-titles.ts';
import { channelsOf } from '../../../src/state/notifications/channels.ts';
import { kindOf, shortHash } from '../../../src/state/problems/causes.ts';
import { validAcknowledgement } from '../../../src/state/problems/problem-reads.ts';
import type { Problem, ToldRecipient } from '../../../src/state/problems/records.ts';
import { DueProblems } from './due-problems.ts';
import type { AddressedLetter } from './effects.ts';
import { LONGEST_PAUSE_MS, pauseAfter } from './job-lists.ts';
import type { Listener } from './listeners.ts';
import { type ChannelNews, newsOfChannel } from './news.ts';
import { PendingMessages } from './pending-messages.ts';
import { messagesInRow } from './problem-news.ts';
import type { NewsSources } from './untold-events.ts';

/** A person gets at most one message about channels in this time, even if the URLs of many jobs fail one after the other. */
const PERSON_PAUSE_MS = 30_000;

interface Item {
  readonly problem: Problem;
  readonly news: ChannelNews;
}

type Sources = Pick<NewsSources, 'state' | 'recipients'> & {
  defaultListeners(): readonly Listener[];
  isBroken(channel: string): boolean;
};

/** Notifies the default recipients that another channel doesn't deliver, and that it works again. */
export class ChannelMessages {
  readonly due: DueProblems;
  readonly pending = new PendingMessages<Item>();
  readonly #sources: Sources;
  /** When each person last got a message. */
  readonly #sentMs = new Map<string, WallMs>();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.due = new DueProblems(sources.state);
  }

  /** Returns the messages that are due. Must be called every second while this node leads. */
  takeDue(nowMs: WallMs, isClockSettled: boolean): readonly AddressedLetter[] {
    this.pending.endPauses(nowMs);
    for (const [hash, atMs] of this.#sentMs) if (Math.abs(nowMs - atMs) >= PERSON_PAUSE_MS) this.#sentMs.delete(hash);
    const problems = this.due.take(nowMs, isClockSettled).filter(({ cause }) => kindOf(cause) === 'channel');
    if (problems.length === 0) return [];
    return this.#sources.defaultListeners().flatMap((listener) => {
      const items = problems.flatMap((problem) => this.#examine(problem, listener, nowMs));
      if (!listener.isPerson) return items.map((item) => this.#write([item], listener, nowMs));
      if (items.length === 0) return [];
      this.#sentMs.set(listener.hash, nowMs);
      return [this.#write(items, listener, nowMs)];
    });
  }

  #examine(problem: Problem, listener: Listener, nowMs: WallMs): readonly Item[] {
    const { id, cause } = problem;
    const channels = channelsOf(listener.recipient);
    if (channels.some(({ key }) => key === cause.key) || this.pending.sending(id, listener.hash) !== undefined)
      return [];
    const last = this.#sources.recipients.last(id, listener.hash);
    const news = newsOfChannel(problem, listener, last);
    if (news === null) return [];
    const isBroken = channels.some(({ key }) => this.#sources.isBroken(key));
    const waitUntilMs = isBroken
      ? nowMs + PERSON_PAUSE_MS
      : this.#endOfPauses({ problem, news }, listener, last, nowMs);
    if (waitUntilMs <= nowMs) return [{ problem, news }];
    this.due.examineAt(id, waitUntilMs);
    return [];
  }

  /** A channel that only rejects some messages begins and ends its problem with each of them. */
  #endOfPauses({ problem, news }: Item, listener: Listener, last: ToldRecipient | undefined, nowMs: WallMs): number {
    const isFirstAllClear = news === 'recovery' && last?.allClears === 0;
    const pauseMs = isFirstAllClear ? 0 : pauseAfter(messagesInRow(last, nowMs));
    const acknowledged = listener.isPerson ? validAcknowledgement(problem, [jobName('')], nowMs) : undefined;
    return Math.max(
      Math.min(last?.sentMs ?? 0, nowMs) + pauseMs,
      (this.#sentMs.get(listener.hash) ?? -PERSON_PAUSE_MS) + PERSON_PAUSE_MS,
      this.pending.retryMs(problem.id, listener.hash) ?? 0,
      acknowledged === undefined ? 0 : (acknowledged.untilMs ?? Number.POSITIVE_INFINITY),
    );
  }

  #write(items: readonly Item[], listener: Listener, writtenMs: WallMs): AddressedLetter {
    const { recipient, hash } = listener;
    for (const item of items) this.pending.begin(item.problem.id, hash, item);
    return {
      recipient,
      notification: writeNotice(items),
      settled: (end, nowMs) => {
        const retryMs = end === 'delivered' ? nowMs : nowMs + LONGEST_PAUSE_MS;
        for (const item of items) {
          this.pending.end(item.problem.id, hash, retryMs, nowMs);
          this.due.examineAt(item.problem.id, retryMs);
          if (end === 'delivered') this.#recordDelivery(item, listener, writtenMs);
        }
        return [];
      },
    };
  }

  #recordDelivery({ problem: { id, revision }, news }: Item, listener: Listener, sentMs: WallMs): void {
    const { recipients } = this.#sources;
    const last = recipients.last(id, listener.hash);
    const isOver = news === 'recovery';
    const counts = { messages: messagesInRow(last, sentMs) + 1, allClears: (last?.allClears ?? 0) + Number(isOver) };
    const told = { problem: id, recipient: listener.hash, revision, sentMs, isOver, thread: '', ...counts };
    recipients.record(told, listener.recipient);
  }
}

function sentenceOf({ problem: { cause }, news }: Item): string {
  return news === 'failure'
    ? titleOfCause(cause)
    : `${UNDELIVERED_SUBJECT} ${describeChannel(cause.values)} no longer fail`;
}

function writeNotice(items: readonly Item[]): Notification {
  const sentences = items.map(sentenceOf);
  const [only] = items.length === 1 ? items : [];
  const failing = items.filter(({ news }) => news === 'failure').length;
  const several =
    failing === 0 ? `to ${items.length} channels no longer fail` : `to ${countChannels(failing)} are not delivered`;
  const summary = only === undefined ? several : sentenceOf(only).slice(UNDELIVERED_SUBJECT.length + 1);
  const lines = only === undefined ? sentences : [];
  const page = only === undefined ? 'ui/problems' : pageOfProblem(only.problem.id);
  return {
    event: failing > 0 ? 'failure' : 'recovery',
    // On-call services have one incident for each job, so each channel needs another name.
    job: jobName(`channel-${shortHash(only?.problem.cause.key ?? '')}`),
    subject: UNDELIVERED_SUBJECT,
    summary,
    headline: () => summary,
    output: '',
    run: null,
    problems: items.map(({ problem }) => problem.id),
    list: { title: UNDELIVERED_SUBJECT, jobs: [], lines, headlines: [], count: lines.length, page },
  };
}

const countChannels = (count: number): string => `${count} ${count === 1 ? 'channel' : 'channels'}`;
