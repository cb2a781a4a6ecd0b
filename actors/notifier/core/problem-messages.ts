import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import type { ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import { shortHash } from '../../../src/state/problems/causes.ts';
import { jobsOf, openProblems, partKey, resolvedProblems } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem, ToldRecipient } from '../../../src/state/problems/records.ts';
import { type Addressee, ownerOf, recipientsFor } from './addressees.ts';
import type { DueMessage } from './combined-messages.ts';
import { GATHER_MS } from './job-lists.ts';
import { decide, eventsOf, messagesInRow, type Subscription } from './problem-news.ts';
import { type TextSources, writeAllClear, writeNews } from './problem-texts.ts';

/** A new leader first waits until the former one, if it still works, has recorded the messages that it was sending. */
const HANDOVER_MS = 10_000;
/** A new leader also reports problems that were resolved within this time, which a receiver may have been busy for. */
const RESOLVED_MS = 70 * 60_000;
/** Number of jobs that are examined per second, which takes some tens of milliseconds. */
const JOBS_PER_SECOND = 2_000;

export interface ProblemSources extends TextSources {
  readonly state: TableReader;
  /** Also returns the last definition of a deleted job. */
  addressee(job: JobName): Addressee | undefined;
  /** Returns the people among these recipients, with one entry for each address. */
  people(recipients: readonly Recipient[]): readonly Recipient[];
  /** Whether the owner of a job without `notify` gets its failures in combined emails. */
  combinesOwnerMails(): boolean;
}

const hashOf = (recipient: Recipient): string => {
  const text = JSON.stringify(recipient);
  return shortHash(text) + shortHash([...text].reverse().join(''));
};

/**
 * Compares the records of problems with what each recipient has been told, and returns the messages that are missing.
 * Both are in the replicated state, so a new leader, or this actor after a restart, continues where the former one was.
 */
export class ProblemMessages {
  readonly #sources: ProblemSources;
  /** The problems to examine, each with the time at which that is due. */
  readonly #due = new Map<string, number>();
  /** Problems with many jobs are examined less often: not before these times. */
  readonly #resting = new Map<string, number>();
  /** What recipients will know when the messages that are on their way have arrived. */
  readonly #sending = new Map<string, ToldRecipient>();
  /** What recipients know, but the state doesn't contain yet. */
  readonly #unsaved = new Map<string, ToldRecipient>();
  /** When to look for problems that the former leader has left. Null if that is done. */
  #handoverMs: number | null = null;

  constructor(sources: ProblemSources) {
    this.#sources = sources;
  }

  /** Must be called when this node becomes the leader, and when it may have missed changes. */
  begin(nowMs: WallMs): void {
    this.#handoverMs = nowMs + HANDOVER_MS;
  }

  changed(id: string, nowMs: WallMs): void {
    this.#examineAt(id, nowMs + GATHER_MS);
  }

  #examineAt(id: string, atMs: number): void {
    if (atMs < (this.#due.get(id) ?? Number.POSITIVE_INFINITY)) this.#due.set(id, atMs);
  }

  /** Must be called when the clock was changed, because the times at which problems are due have lost their meaning. */
  clockChanged(nowMs: WallMs): void {
    for (const [id, atMs] of this.#due) this.#due.set(id, Math.min(atMs, nowMs + GATHER_MS));
    if (this.#handoverMs !== null) this.#handoverMs = Math.min(this.#handoverMs, nowMs + HANDOVER_MS);
    this.#resting.clear();
  }

  /** Returns the messages that are due. Must be called every second while this node leads. */
  takeDue(nowMs: WallMs, isClockSettled: boolean): readonly DueMessage[] {
    const { state } = this.#sources;
    if (this.#handoverMs !== null && this.#handoverMs <= nowMs) {
      this.#handoverMs = null;
      for (const { id } of [
        ...openProblems(state),
        ...resolvedProblems(state, wallMs(Math.max(0, nowMs - RESOLVED_MS))),
      ])
        this.#examineAt(id, nowMs);
    }
    for (const [id, untilMs] of this.#resting) if (untilMs <= nowMs) this.#resting.delete(id);
    const messages: DueMessage[] = [];
    let examined = 0;
    for (const [id, atMs] of [...this.#due]) {
      if (examined >= JOBS_PER_SECOND) break;
      const problem = atMs <= nowMs && !this.#resting.has(id) ? state.get('problems', id) : null;
      // The scheduler records runs as missed while the clock is ahead, and starts them after it was corrected.
      if (problem === null || (problem?.cause.code === 'no_server' && !isClockSettled)) continue;
      this.#due.delete(id);
      if (problem === undefined) continue;
      messages.push(...this.#examine(problem, nowMs, false));
      examined += problem.jobs + 1;
      if (problem.jobs > JOBS_PER_SECOND) this.#resting.set(id, nowMs + (2_000 * problem.jobs) / JOBS_PER_SECOND);
    }
    return messages;
  }

  /** Returns the waiting messages without their pauses, because this node stops leading, or shuts down. */
  flush(nowMs: WallMs): readonly DueMessage[] {
    const problems = [...this.#due.keys()].flatMap((id) => this.#sources.state.get('problems', id) ?? []);
    const messages = problems.flatMap((problem) => this.#examine(problem, nowMs, true));
    this.end();
    return messages;
  }

  /** Leaves the problems to the next leader. */
  end(): void {
    this.#due.clear();
    this.#handoverMs = null;
  }

  #examine(problem: Problem, nowMs: WallMs, isFlush: boolean): readonly DueMessage[] {
    const sources = this.#sources;
    const { id, revision } = problem;
    const mark = sources.state.single('notified');
    const messages: DueMessage[] = [];
    for (const [hash, { recipient, subscriptions }] of this.#subscriptionsOf(problem, nowMs)) {
      const key = partKey(id, hash);
      // Messages must not overtake each other. The problem is examined again when this one has arrived.
      if (this.#sending.has(key)) continue;
      const told = this.#told(key);
      const decision = decide(problem, subscriptions, { told, mark }, nowMs, isFlush);
      if (decision.type === 'wait') {
        this.#examineAt(id, decision.waitUntilMs);
        continue;
      }
      const isOver = decision.type === 'allClear' || decision.isOver;
      const isRelapse = decision.type === 'news' && decision.sequel === 'relapse';
      this.#sending.set(key, {
        problem: id,
        recipient: hash,
        revision,
        messages: isRelapse ? 1 : messagesInRow(told, nowMs) + 1,
        sentMs: nowMs,
        isOver,
        allClears: (told?.allClears ?? 0) + Number(isOver),
        thread: told?.thread ?? '',
      });
      const notification =
        decision.type === 'news'
          ? writeNews(sources, problem, decision.items, decision.sequel, decision.isOver)
          : writeAllClear(sources, problem, decision.jobs, problem.resolvedMs ?? decision.endMs);
      messages.push({ recipient, notification });
    }
    return messages;
  }

  #told(key: string): ToldRecipient | undefined {
    const [own, stored] = [this.#unsaved.get(key), this.#sources.state.get('toldRecipients', key)];
    return own === undefined || (stored !== undefined && stored.revision > own.revision) ? stored : own;
  }

  #subscriptionsOf(
    { id }: Problem,
    nowMs: WallMs,
  ): ReadonlyMap<string, { readonly recipient: Recipient; readonly subscriptions: readonly Subscription[] }> {
    const all = new Map<string, { readonly recipient: Recipient; readonly subscriptions: Subscription[] }>();
    const hashes = new Map<string, string>();
    for (const affected of jobsOf(this.#sources.state, id)) {
      const { state, atMs = 0 } = affected.latest?.run ?? {};
      // A run in the future was recorded as missed while the clock was ahead, and will still take place.
      const job = state === 'missed' && atMs > nowMs ? undefined : this.#sources.addressee(affected.job);
      if (job === undefined) continue;
      const own = new Map<string, Set<ReportedEvent>>();
      for (const event of [...eventsOf(affected), 'recovery'] as const) {
        for (const recipient of this.#sources.people(this.#recipientsFor(job, affected, event))) {
          const text = JSON.stringify(recipient);
          const hash = hashes.get(text) ?? hashOf(recipient);
          hashes.set(text, hash);
          if (own.get(hash)?.add(event) !== undefined) continue;
          const events = new Set([event]);
          own.set(hash, events);
          if (all.get(hash)?.subscriptions.push({ affected, job, events }) === undefined)
            all.set(hash, { recipient, subscriptions: [{ affected, job, events }] });
        }
      }
    }
    return all;
  }

  /** Without a `notify` setting, the owner hears of failures, and of runs that no leader has launched. */
  #recipientsFor(job: Addressee, { latest }: AffectedJob, event: ReportedEvent): readonly Recipient[] {
    if (job.notify !== null) return recipientsFor(job, event);
    const isUnlaunched = latest?.reason?.code === 'not_in_time' || latest?.reason?.code === 'rolled_back';
    const isWanted =
      event === 'missed'
        ? isUnlaunched
        : (event === 'failure' || event === 'recovery') && this.#sources.combinesOwnerMails();
    return isWanted ? ownerOf(job) : [];
  }

  #sendingOf({ recipient, notification: { problems = [] } }: DueMessage): readonly ToldRecipient[] {
    return problems.flatMap((id) => this.#sending.get(partKey(id, hashOf(recipient))) ?? []);
  }

  /** Makes a message the first one of the thread of its problems, or a reply in it. */
  withThread(message: DueMessage): Notification {
    const records = this.#sendingOf(message);
    const [first] = records;
    if (first === undefined) return message.notification;
    const references = [...new Set(records.map(({ thread }) => thread))].filter((thread) => thread !== '');
    const id = `<${first.problem}.${first.recipient}.${first.revision}.${first.allClears}@carillon.invalid>`;
    for (const one of records)
      if (one.thread === '') this.#sending.set(partKey(one.problem, one.recipient), { ...one, thread: id });
    return { ...message.notification, thread: { id, references } };
  }

  /** Must be called when a message was delivered or dropped. */
  settled(message: DueMessage): void {
    for (const told of this.#sendingOf(message)) {
      const key = partKey(told.problem, told.recipient);
      this.#sending.delete(key);
      this.#unsaved.set(key, told);
      this.#examineAt(told.problem, 0);
    }
  }

  /** Returns what has to be stored with the command `recordTold`. */
  unsaved(limit: number): readonly ToldRecipient[] {
    return [...this.#unsaved.values()].slice(0, limit);
  }

  /** Must be called when the state contains these records. */
  saved(records: readonly ToldRecipient[]): void {
    for (const told of records) {
      const key = partKey(told.problem, told.recipient);
      if (this.#unsaved.get(key) === told) this.#unsaved.delete(key);
    }
  }
}
