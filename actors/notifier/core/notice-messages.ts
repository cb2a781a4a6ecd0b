import { type JobName, jobName, type WallMs } from '../../../src/common/units.ts';
import { channelsOf, hashForNodeNotices } from '../../../src/state/notifications/channels.ts';
import { jobOfCause, kindOf, namedValuesOf } from '../../../src/state/problems/causes.ts';
import { openSince, validAcknowledgement } from '../../../src/state/problems/problem-reads.ts';
import type { Problem, ToldRecipient } from '../../../src/state/problems/records.ts';
import { DueProblems } from './due-problems.ts';
import type { AddressedLetter } from './effects.ts';
import { LONGEST_PAUSE_MS, pauseAfter } from './job-lists.ts';
import type { Listener } from './listeners.ts';
import { NODE_DOWN_MS, type NoticeCause, newsOfProblem, noticeCauses } from './news.ts';
import { type Notice, writeNotices } from './notice-texts.ts';
import { PendingMessages } from './pending-messages.ts';
import { messagesInRow } from './problem-news.ts';
import type { NewsSources } from './untold-events.ts';

/** A person gets at most one message for each code in this time, even if the URLs of many jobs fail one after the other. */
const PERSON_PAUSE_MS = 30_000;

/** The notices with one code that are due for a listener. */
interface Batch {
  readonly listener: Listener;
  readonly notices: Notice[];
}

const batchKey = (code: NoticeCause, { hash }: Listener): string => `${code} ${hash}`;

const codeOf = ({ cause }: Problem): NoticeCause | undefined =>
  kindOf(cause) === 'node' ? 'node_down' : noticeCauses.find((one) => one === cause.code);

const recordedHashOf = (code: NoticeCause, { hash }: Listener): string =>
  code === 'node_down' ? hashForNodeNotices(hash) : hash;

const isAboutDeadNode = ({ code, event }: Notice): boolean => code === 'node_down' && event !== 'recovery';

type Sources = Pick<NewsSources, 'state' | 'recipients' | 'audiencesOf'> & {
  defaultListeners(): readonly Listener[];
  isBroken(channel: string): boolean;
  losesOnlyCopies(channel: string): boolean;
};

/** Reports the problems that affect no run: to the recipients of their job or, if they have none, to the default recipients. */
export class NoticeMessages {
  readonly due: DueProblems;
  readonly pending = new PendingMessages<Notice>();
  readonly #sources: Sources;
  /** When each person last got a message, by `batchKey`. */
  readonly #sentMs = new Map<string, WallMs>();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.due = new DueProblems(sources.state);
  }

  /** Returns the messages that are due. Must be called every second while this node leads. */
  takeDue(nowMs: WallMs, isClockSettled: boolean): readonly AddressedLetter[] {
    this.pending.endPauses(nowMs);
    for (const [key, atMs] of this.#sentMs) if (Math.abs(nowMs - atMs) >= PERSON_PAUSE_MS) this.#sentMs.delete(key);
    const batches = this.#batchesOf(this.due.take(nowMs, isClockSettled), nowMs);
    return [...batches].flatMap(([key, { listener, notices }]) => {
      if (!listener.isPerson) return notices.map((notice) => this.#write([notice], listener, nowMs));
      this.#sentMs.set(key, nowMs);
      return this.#write(notices, listener, nowMs);
    });
  }

  #batchesOf(problems: readonly Problem[], nowMs: WallMs): ReadonlyMap<string, Batch> {
    const batches = new Map<string, Batch>();
    for (const problem of problems) {
      const code = codeOf(problem);
      if (code === undefined) continue;
      for (const listener of this.#listenersOf(problem)) {
        const notice = this.#examine(code, problem, listener, nowMs);
        if (notice === null) continue;
        const key = batchKey(code, listener);
        const batch = batches.get(key) ?? { listener, notices: [] };
        batch.notices.push(notice);
        batches.set(key, batch);
      }
    }
    return batches;
  }

  #listenersOf({ cause }: Problem): readonly Listener[] {
    if (cause.code === 'refusing_host') return this.#withDefaults(jobName(namedValuesOf(cause).job ?? ''));
    const job = jobOfCause(cause);
    if (job === undefined) return this.#sources.defaultListeners();
    return this.#sources.audiencesOf(job).map(({ listener }) => listener);
  }

  #withDefaults(job: JobName): readonly Listener[] {
    const own = this.#sources.audiencesOf(job).map(({ listener }) => listener);
    const others = this.#sources
      .defaultListeners()
      .filter(({ hash }) => !own.some((listener) => listener.hash === hash));
    return [...own, ...others];
  }

  #examine(code: NoticeCause, problem: Problem, listener: Listener, nowMs: WallMs): Notice | null {
    const { id, cause } = problem;
    // Only channels that work are told about broken ones.
    const channels = code === 'undelivered' ? channelsOf(listener.recipient) : [];
    if (channels.some(({ key }) => key === cause.key) || this.pending.sending(id, listener.hash) !== undefined)
      return null;
    // Programs hear of dead nodes as incidents.
    const isForPeople = code === 'node_down' || (code === 'undelivered' && this.#sources.losesOnlyCopies(cause.key));
    if (isForPeople && !listener.isPerson) return null;
    const last = this.#sources.recipients.last(id, recordedHashOf(code, listener));
    // Whoever only knows of a dead node from its jobs must also learn that it was removed or forgotten.
    const known = problem.nodeEnd === null ? last : (last ?? this.#sources.recipients.last(id, listener.hash));
    const event = newsOfProblem(problem, listener, known);
    if (event === null) return null;
    const notice = { code, problem, event };
    if (isAboutDeadNode(notice) && this.#knowsFromJobs(problem, listener)) return null;
    const isBroken = channels.some(({ key }) => this.#sources.isBroken(key));
    const waitUntilMs = isBroken ? nowMs + PERSON_PAUSE_MS : this.#endOfPauses(notice, listener, last, nowMs);
    if (waitUntilMs <= nowMs) return notice;
    this.due.examineAt(id, waitUntilMs);
    return null;
  }

  #knowsFromJobs(problem: Problem, { hash }: Listener): boolean {
    const last = this.#sources.recipients.last(problem.id, hash);
    return last !== undefined && last.sentMs >= openSince(problem);
  }

  /** A channel that only rejects some messages begins and ends its problem with each of them. */
  #endOfPauses(notice: Notice, listener: Listener, last: ToldRecipient | undefined, nowMs: WallMs): number {
    const { code, problem, event } = notice;
    const isFirstAllClear = event === 'recovery' && last?.allClears === 0;
    const pauseMs = isFirstAllClear ? 0 : pauseAfter(messagesInRow(last, nowMs));
    const job = jobOfCause(problem.cause) ?? jobName('');
    const acknowledged = listener.isPerson ? validAcknowledgement(problem, [job], nowMs) : undefined;
    return Math.max(
      isAboutDeadNode(notice) ? openSince(problem) + NODE_DOWN_MS : 0,
      Math.min(last?.sentMs ?? 0, nowMs) + pauseMs,
      (this.#sentMs.get(batchKey(code, listener)) ?? -PERSON_PAUSE_MS) + PERSON_PAUSE_MS,
      this.pending.retryMs(problem.id, listener.hash) ?? 0,
      acknowledged === undefined ? 0 : (acknowledged.untilMs ?? Number.POSITIVE_INFINITY),
    );
  }

  #write(notices: readonly Notice[], listener: Listener, writtenMs: WallMs): AddressedLetter {
    const { recipient, hash } = listener;
    for (const notice of notices) this.pending.begin(notice.problem.id, hash, notice);
    return {
      recipient,
      notification: writeNotices(notices),
      isAboutChannel: notices.some(({ code }) => code === 'undelivered'),
      settled: (end, nowMs) => {
        const retryMs = end === 'delivered' ? nowMs : nowMs + LONGEST_PAUSE_MS;
        for (const notice of notices) {
          this.pending.end(notice.problem.id, hash, retryMs, nowMs);
          this.due.examineAt(notice.problem.id, retryMs);
          if (end === 'delivered') this.#recordDelivery(notice, listener, writtenMs);
        }
        return [];
      },
    };
  }

  #recordDelivery({ code, problem: { id, revision }, event }: Notice, listener: Listener, sentMs: WallMs): void {
    const { recipients } = this.#sources;
    const hash = recordedHashOf(code, listener);
    const last = recipients.last(id, hash);
    const isOver = event === 'recovery';
    const counts = { messages: messagesInRow(last, sentMs) + 1, allClears: (last?.allClears ?? 0) + Number(isOver) };
    const told = { problem: id, recipient: hash, revision, sentMs, isOver, thread: '', ...counts };
    recipients.record(told, listener.recipient);
  }
}
