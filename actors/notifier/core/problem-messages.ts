import type { WallMs } from '../../../src/common/units.ts';
import { subjectOf } from '../../../src/notifications/message-texts.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import { hashOf } from '../../../src/state/notifications/channels.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import { includesPlans } from '../../../src/state/problems/not-done-work.ts';
import { jobsOf, partKey, seenWith } from '../../../src/state/problems/problem-reads.ts';
import type { Problem, ToldRecipient } from '../../../src/state/problems/records.ts';
import { DueProblems, pauseAfterEndMs } from './due-problems.ts';
import { type AddressedLetter, FRESH_MS } from './effects.ts';
import type { Listener } from './listeners.ts';
import { beginsThread, threadOf } from './mail-threads.ts';
import { PendingMessages } from './pending-messages.ts';
import { decideAboutPlans, writePlanNews } from './plan-news.ts';
import { type Decision, decide, messagesInRow } from './problem-news.ts';
import { ProblemScans, SCANNED_JOBS, type Subscriptions, subscriptionsOf } from './problem-scans.ts';
import { writeAllClear, writeNews } from './problem-texts.ts';
import type { NewsSources } from './untold-events.ts';

type News = Exclude<Decision, { readonly type: 'wait' }>;

const ruleFor = (problem: Problem): typeof decide => (includesPlans(problem) ? decideAboutPlans : decide);

const clearedKeysOf = (news: News): readonly string[] =>
  news.type === 'allClear' ? news.items.map(({ jobId, listener }) => `${jobId} ${listener.hash}`) : [];

/** A message about a problem that is on its way to a person. */
interface Draft {
  /** Null if the message has become untrue. */
  news: News | null;
  /** What is stored about the messages so far when this one has arrived. */
  record: ToldRecipient;
}

/**
 * Sends each person one message for all its jobs with the same problem. The problems, and what was told about them, are in
 * the replicated state. So a new leader, or this actor after a restart, continues where the former one was.
 */
export class ProblemMessages {
  readonly due: DueProblems;
  readonly pending = new PendingMessages<Draft>();
  readonly #sources: NewsSources;
  readonly #scans: ProblemScans;
  /** The jobs whose all-clear is on its way to a person. One success can end two problems, but only needs one message. */
  readonly #clearing = new Set<string>();

  constructor(sources: NewsSources) {
    this.#sources = sources;
    this.due = new DueProblems(sources.state, Number.POSITIVE_INFINITY);
    this.#scans = new ProblemScans(sources);
  }

  /** Returns the messages that are due. Must be called every second while this node leads. */
  takeDue(nowMs: WallMs, isClockSettled: boolean): readonly AddressedLetter[] {
    this.pending.endPauses(nowMs);
    const due = this.due.take(nowMs, isClockSettled);
    for (const { id } of due.filter(({ jobs }) => jobs > SCANNED_JOBS)) {
      if (this.#scans.has(id)) this.due.examineAt(id, nowMs);
      else this.#scans.begin(id, this.pending.snapshot());
    }
    const small = due.filter(({ jobs }) => jobs <= SCANNED_JOBS);
    return [...small.flatMap((problem) => this.#examine(problem, nowMs, false)), ...this.#examineScanned(nowMs)];
  }

  /** Leaves the waiting problems to the next leader, and returns them. */
  end(): readonly Problem[] {
    for (const id of this.#scans.cancel()) this.due.examineAt(id, 0);
    return this.due.takeAll();
  }

  /** Returns the waiting messages without their pauses, because this node stops leading, or shuts down. */
  flush(nowMs: WallMs): readonly AddressedLetter[] {
    return this.end().flatMap((problem) => this.#examine(problem, nowMs, true));
  }

  /** Trouble stays worth knowing if it is some seconds old. That it is over must be checked again, for all jobs at once. */
  #examineScanned(nowMs: WallMs): readonly AddressedLetter[] {
    const { state, recipients } = this.#sources;
    const scan = this.#scans.advance(nowMs);
    const problem = scan === null ? undefined : state.get('problems', scan.problem);
    if (scan === null || problem === undefined) return [];
    const announcesEnd = [...scan.subscriptions].some(([hash, subscriptions]) => {
      const decision = decide(problem, subscriptions, recipients.last(problem.id, hash), nowMs, false);
      return decision.type === 'allClear' || (decision.type === 'news' && decision.isOver);
    });
    return this.#examine(problem, nowMs, false, announcesEnd ? undefined : scan.subscriptions);
  }

  #examine(problem: Problem, nowMs: WallMs, isFlush: boolean, scanned?: Subscriptions): readonly AddressedLetter[] {
    const { id } = problem;
    const sources = this.#sources;
    const letters: AddressedLetter[] = [];
    for (const [hash, subscriptions] of scanned ?? subscriptionsOf(sources, id, jobsOf(sources.state, id), nowMs)) {
      const [first] = subscriptions;
      // The problem is examined again when the earlier message has arrived.
      if (this.pending.sending(id, hash) !== undefined || first === undefined) continue;
      const retryMs = this.pending.retryMs(id, hash);
      const decision: Decision =
        retryMs === undefined
          ? ruleFor(problem)(problem, subscriptions, sources.recipients.last(id, hash), nowMs, isFlush)
          : { type: 'wait', waitUntilMs: retryMs };
      if (decision.type === 'wait') this.due.examineAt(id, decision.waitUntilMs);
      else if (clearedKeysOf(decision).some((key) => this.#clearing.has(key))) this.due.examineAt(id, nowMs + 1);
      else letters.push(this.#write(problem, first.listener, decision, nowMs));
    }
    return letters;
  }

  #write(problem: Problem, { recipient, hash }: Listener, news: News, writtenMs: WallMs): AddressedLetter {
    const { id, revision } = problem;
    const last = this.#sources.recipients.last(id, hash);
    const before = { thread: '', allClears: 0, isOver: false, ...last, problem: id, recipient: hash, revision };
    const record = { ...before, messages: messagesInRow(last, writtenMs) + 1, sentMs: writtenMs };
    const draft: Draft = { news, record };
    this.pending.begin(id, hash, draft);
    for (const key of clearedKeysOf(news)) this.#clearing.add(key);
    const notification = this.#textOf(problem, news);
    return {
      recipient,
      notification,
      current: (nowMs) => {
        // Writing about thousands of jobs takes a while, and checking them again would take even longer.
        if (nowMs - writtenMs <= FRESH_MS * Math.max(1, news.items.length / SCANNED_JOBS)) return notification;
        const latest = this.#sources.state.get('problems', id);
        draft.news = latest === undefined ? null : this.#decideAgain(latest, hash, news, last, nowMs);
        return latest === undefined || draft.news === null ? null : this.#textOf(latest, draft.news);
      },
      settled: (end, nowMs) => {
        const retryMs = nowMs + pauseAfterEndMs[end];
        this.pending.end(id, hash, retryMs, nowMs);
        for (const key of clearedKeysOf(news)) this.#clearing.delete(key);
        this.due.examineAt(id, retryMs);
        if (end === 'delivered' && draft.news !== null)
          this.#recordDelivery(recipient, draft.record, draft.news, nowMs);
        return [];
      },
    };
  }

  /** Returns what is still true of a message that had to wait. Null if nothing is. */
  #decideAgain(
    problem: Problem,
    hash: string,
    news: News,
    last: ToldRecipient | undefined,
    nowMs: WallMs,
  ): News | null {
    const { state } = this.#sources;
    const parts = news.items.flatMap(
      ({ job }) => state.get('affectedJobs', partKey(problem.id, currentName(state, job))) ?? [],
    );
    const subscriptions = subscriptionsOf(this.#sources, problem.id, parts, nowMs).get(hash) ?? [];
    const again = ruleFor(problem)(problem, subscriptions, last, nowMs, true);
    // Only the examination of all jobs shows whether news has turned into an all-clear.
    if (again.type === 'allClear' && news.type === 'allClear') return { ...news, items: again.items };
    return again.type === news.type ? again : null;
  }

  #recordDelivery(recipient: Recipient, record: ToldRecipient, news: News, nowMs: WallMs): void {
    const { told, recipients } = this.#sources;
    const isOver = news.type === 'allClear' ? news.isPartial !== true : news.isOver;
    const isRelapse = news.type === 'news' && news.sequel === 'relapse';
    for (const item of news.items) {
      // A job that has recovered early is still part of the all-clear.
      const events = item.untold.filter(({ type }) => isOver || news.type === 'allClear' || type !== 'recovery');
      told.record(item, events, nowMs);
    }
    const messages = isRelapse ? 1 : record.messages;
    const allClears = record.allClears + Number(isOver);
    recipients.record({ ...record, messages, isOver, allClears }, recipient, news.items[0]?.job);
  }

  #textOf(problem: Problem, news: News): Notification {
    if (includesPlans(problem)) return writePlanNews(this.#sources, problem, news);
    const jobs = news.items.map(({ affected }) => affected);
    const seen = seenWith(problem, jobs);
    return news.type === 'news'
      ? writeNews(this.#sources, seen, news.items, news.sequel, news.isOver)
      : writeAllClear(this.#sources, seen, jobs, problem.resolvedMs ?? news.endMs);
  }

  /** Adds its thread to an email, which may be about several problems. */
  withThread(recipient: Recipient, notification: Notification): Notification {
    if (recipient.type !== 'mail') return notification;
    const { recipients, labelOf } = this.#sources;
    const hash = hashOf(recipient);
    const parts = (notification.problems ?? []).flatMap((id) => {
      const draft = this.pending.sending(id, hash);
      return draft === undefined ? [] : { draft, record: draft.record, last: recipients.last(id, hash) };
    });
    const thread = threadOf(parts);
    if (thread === undefined) return notification;
    for (const { draft, record } of parts.filter(beginsThread))
      draft.record = { ...record, thread: thread.id, subject: subjectOf(notification, labelOf(notification.job)) };
    return { ...notification, thread };
  }
}
