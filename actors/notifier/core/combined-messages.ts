import type { JobName, WallMs } from '../../../src/common/units.ts';
import { headlineOf, type JobLabel } from '../../../src/notifications/message-texts.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import { pageOfProblem } from '../../../src/notifications/problem-titles.ts';
import type { ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import type { AddressedLetter, Letter } from './effects.ts';
import {
  countJobs,
  GATHER_MS,
  type JobNews,
  LISTED_JOBS,
  LONGEST_PAUSE_MS,
  listOf,
  listVerbs,
  pauseAfter,
  sortedByTitle,
  verbOf,
} from './job-lists.ts';

/** Maximum number of messages to one recipient per minute. If there are more, the last one lists the others. */
const MESSAGES_PER_MINUTE = 10;
/**
 * If there is news about more problems of a recipient at the same time, it is sent in one message. For example, each job
 * may report a broken database with a different error.
 */
const SEPARATE_PROBLEMS = 3;
/** Maximum number of topics that are remembered for one recipient. */
const TOPICS_PER_RECIPIENT = 100;

/** Each of these events is reported separately, and immediately. */
const isPlain = (event: ReportedEvent): boolean => event === 'start' || event === 'success' || event === 'output';

type CompareTitles = (a: string, b: string) => number;

/** Events of one kind that belong to no problem, such as runs that were stopped, or skipped on purpose. */
class Topic {
  /** When the next message is due. Infinite if there is no news. */
  dueMs = Number.POSITIVE_INFINITY;
  readonly #news = new Map<JobName, JobNews>();
  readonly #letters = new Map<JobName, Letter>();
  #messages = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  isQuiet(nowMs: WallMs): boolean {
    return this.dueMs === Number.POSITIVE_INFINITY && nowMs - this.#lastMs > LONGEST_PAUSE_MS;
  }

  report(letter: Letter, news: JobNews, nowMs: WallMs): void {
    const isListed = this.#news.size < LISTED_JOBS || this.#news.has(news.job);
    this.#news.set(news.job, isListed ? news : { ...news, title: '', line: '' });
    this.#letters.get(news.job)?.settled?.('outdated', nowMs);
    // Only a message that is sent by itself needs the output.
    const isAlone = this.#news.size === 1;
    const { settled = () => [], notification } = letter;
    this.#letters.set(
      news.job,
      isAlone ? letter : { settled, notification: { ...notification, output: '', run: null } },
    );
    this.dueMs = Math.min(this.dueMs, Math.max(nowMs + GATHER_MS, this.#lastMs + pauseAfter(this.#messages)));
  }

  take(nowMs: WallMs, compareTitles: CompareTitles): readonly Letter[] {
    const [news, letters] = [sortedByTitle([...this.#news.values()], compareTitles), [...this.#letters.values()]];
    this.#news.clear();
    this.#letters.clear();
    this.dueMs = Number.POSITIVE_INFINITY;
    const [first] = letters;
    if (first === undefined) return [];
    this.#messages += 1;
    this.#lastMs = nowMs;
    if (letters.length === 1) return letters;
    const cause = first.notification.cause?.title;
    const summary = cause === undefined ? listVerbs(news) : `${listVerbs(news)}: ${cause}`;
    const notification = listOf(news, {
      title: `${news.length} jobs`,
      summary,
      shown: cause === undefined ? 'line' : 'title',
    });
    return [{ notification, settled: (end, atMs) => letters.flatMap((one) => one.settled?.(end, atMs) ?? []) }];
  }
}

interface Inbox {
  readonly recipient: Recipient;
  readonly topics: Map<string, Topic>;
  /** Messages about problems. There is at most one for each problem. */
  readonly ofProblems: Letter[];
  /** Starts, successes and outputs. */
  readonly others: Letter[];
  /** Number of further messages that were too many to list. */
  unlisted: number;
  /** Whether messages are waiting because too many were sent in the last minute. */
  isDelayed: boolean;
  /** When messages were sent in the last minute. */
  sentMs: readonly WallMs[];
}

interface CombinedMessagesOptions {
  readonly labelOf: (job: JobName) => JobLabel;
  readonly compareTitles: CompareTitles;
}

/** Limits the number of messages that each person or chat gets, by combining them. */
export class CombinedMessages {
  readonly #options: CombinedMessagesOptions;
  readonly #inboxes = new Map<string, Inbox>();

  constructor(options: CombinedMessagesOptions) {
    this.#options = options;
  }

  #inboxOf(recipient: Recipient): Inbox {
    const id = JSON.stringify(recipient);
    const inbox = this.#inboxes.get(id) ?? {
      recipient,
      topics: new Map(),
      ofProblems: [],
      others: [],
      unlisted: 0,
      isDelayed: false,
      sentMs: [],
    };
    this.#inboxes.set(id, inbox);
    return inbox;
  }

  /** Adds a message about a problem. The next call of `check` returns it, unless the recipient has had too many. */
  addProblem({ recipient, ...letter }: AddressedLetter): void {
    this.#inboxOf(recipient).ofProblems.push(letter);
  }

  /** Adds an event that belongs to no problem. Returns the messages that are sent immediately. */
  add(recipient: Recipient, letter: Letter, nowMs: WallMs): readonly AddressedLetter[] {
    const { notification } = letter;
    const { event, cause } = notification;
    // Each of these emails contains the output of a run.
    if (isPlain(event) && recipient.type === 'mail') return [{ recipient, ...letter }];
    const inbox = this.#inboxOf(recipient);
    if (isPlain(event)) {
      this.#addOther(inbox, notification);
      return this.#takeDue(inbox, nowMs);
    }
    const { topics } = inbox;
    const key = `${event} ${cause?.key ?? ''}`;
    const [oldest] = topics;
    if (oldest !== undefined && topics.size >= TOPICS_PER_RECIPIENT && !topics.has(key)) {
      inbox.ofProblems.push(...oldest[1].take(nowMs, this.#options.compareTitles));
      topics.delete(oldest[0]);
    }
    const topic = topics.get(key) ?? new Topic();
    topics.set(key, topic);
    topic.report(letter, this.#newsOf(notification), nowMs);
    return [];
  }

  #newsOf(notification: Notification): JobNews {
    const { job, event } = notification;
    const label = this.#options.labelOf(job);
    return { job, event, verb: verbOf(notification), title: label.title, line: headlineOf(notification, label) };
  }

  #addOther(inbox: Inbox, notification: Notification): void {
    const { others } = inbox;
    if (others.length < MESSAGES_PER_MINUTE) others.push({ notification });
    else if (others.length < LISTED_JOBS) {
      // This message will only be a line in a list, so its output isn't stored.
      const { title, line } = this.#newsOf(notification);
      const summary = line.slice(title.length).trim();
      others.push({ notification: { ...notification, headline: () => summary, output: '', run: null } });
    } else inbox.unlisted += 1;
  }

  /** Returns the messages that are due. Must be called every second. */
  check(nowMs: WallMs): readonly AddressedLetter[] {
    const due: AddressedLetter[] = [];
    for (const [id, inbox] of this.#inboxes) {
      due.push(...this.#takeDue(inbox, nowMs));
      for (const [key, topic] of inbox.topics) if (topic.isQuiet(nowMs)) inbox.topics.delete(key);
      if (inbox.topics.size + inbox.ofProblems.length + inbox.others.length + inbox.sentMs.length === 0)
        this.#inboxes.delete(id);
    }
    return due;
  }

  /** Returns all waiting messages. Must be called when this node stops leading, and when it shuts down. */
  flush(nowMs: WallMs): readonly AddressedLetter[] {
    const due: AddressedLetter[] = [];
    for (const inbox of this.#inboxes.values()) {
      inbox.sentMs = [];
      for (const topic of inbox.topics.values()) topic.dueMs = Math.min(topic.dueMs, nowMs);
      due.push(...this.#takeDue(inbox, nowMs));
    }
    this.#inboxes.clear();
    return due;
  }

  /** Combines messages about different problems. */
  #digestOf(letters: readonly Letter[], adverb = '', unlisted = 0): Letter {
    const current = (nowMs: WallMs): Notification | null => {
      const messages = letters.flatMap((one) =>
        one.current === undefined ? one.notification : (one.current(nowMs) ?? []),
      );
      return messages.length === 0 ? null : this.#listOf(messages, adverb, unlisted);
    };
    return {
      notification: this.#listOf(
        letters.map(({ notification }) => notification),
        adverb,
        unlisted,
      ),
      current,
      settled: (end, nowMs) => letters.flatMap((one) => one.settled?.(end, nowMs) ?? []),
    };
  }

  #listOf(messages: readonly Notification[], adverb: string, unlisted: number): Notification {
    const news = messages.flatMap((message) => {
      const one = this.#newsOf(message);
      const lines = message.list?.headlines ?? [one.line];
      const [problem] = message.problems ?? [];
      // The link to a problem follows its last job.
      const pageOf = (at: number): string =>
        problem !== undefined && at === lines.length - 1 ? pageOfProblem(problem) : '';
      return lines.map((line, at) => ({ ...one, job: message.list?.jobs[at] ?? message.job, line, page: pageOf(at) }));
    });
    const hidden = messages.reduce(
      (count, { list }) => count + (list === undefined ? 0 : list.count - list.headlines.length),
      unlisted,
    );
    // A job has a line for each of its problems.
    const title = countJobs(new Set(news.map(({ job }) => job)).size + hidden, adverb);
    const problems = messages.flatMap((message) => message.problems ?? []);
    const pages = news.filter(({ line }) => line !== '').map(({ page }) => page);
    const undoneRuns = messages.reduce((sum, message) => sum + (message.undoneRuns ?? 0), 0);
    return {
      ...listOf(news, { title, summary: listVerbs(news), shown: 'line', unlisted: hidden, pages }),
      problems,
      undoneRuns,
    };
  }

  #takeDue(inbox: Inbox, nowMs: WallMs): readonly AddressedLetter[] {
    const { recipient, topics, ofProblems, others } = inbox;
    inbox.sentMs = inbox.sentMs.filter((sentMs) => nowMs - sentMs < 60_000);
    const left = MESSAGES_PER_MINUTE - inbox.sentMs.length;
    const due = [...topics.values()].filter(({ dueMs }) => dueMs <= nowMs);
    if (others.length + ofProblems.length + due.length === 0) return [];
    if (left === 0) {
      inbox.isDelayed = true;
      return [];
    }
    const news = [...ofProblems.splice(0), ...due.flatMap((topic) => topic.take(nowMs, this.#options.compareTitles))];
    const isEnd = ({ notification }: Letter): boolean => notification.event === 'recovery';
    const parts = [news.filter((one) => !isEnd(one)), news.filter(isEnd)];
    const combined = parts.flatMap((part) => (part.length > SEPARATE_PROBLEMS ? [this.#digestOf(part)] : part));
    const messages = [...others.splice(0), ...combined];
    // Messages that had to wait because of the limit are combined into one.
    const separate = inbox.isDelayed ? 1 : left;
    const single = messages.length <= separate ? messages : messages.slice(0, separate - 1);
    inbox.isDelayed = false;
    const rest = messages.slice(single.length);
    const last = rest.length === 0 ? [] : [this.#digestOf(rest, 'more ', inbox.unlisted)];
    inbox.unlisted = 0;
    const sent = [...single, ...last];
    inbox.sentMs = [...inbox.sentMs, ...sent.map(() => nowMs)];
    return sent.map((letter) => ({ recipient, ...letter }));
  }
}
