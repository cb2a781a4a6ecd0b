import type { WallMs } from '../../../src/common/units.ts';
import { subjectOf } from '../../../src/notifications/message-texts.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import { jobSlices, jobsOf, partKey, RECORDS_PER_SLICE, seenWith } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem, ToldRecipient } from '../../../src/state/problems/records.ts';
import { DueProblems, pauseAfterEndMs } from './due-problems.ts';
import { type AddressedLetter, FRESH_MS, type Letter } from './effects.ts';
import { hashOf } from './listeners.ts';
import { type Decision, decide, messagesInRow, type Subscription } from './problem-news.ts';
import { writeAllClear, writeNews } from './problem-texts.ts';
import { type NewsSources, untoldEvents } from './untold-events.ts';

/** Problems with more jobs are read in slices, this many each second, so that they don't delay other messages. */
const SCANNED_JOBS = 1_000;

/** The jobs of each person, by the hash of its address. */
type Subscriptions = ReadonlyMap<string, readonly Subscription[]>;

/** The examination of a large problem. */
interface Scan {
  readonly slices: Iterator<readonly AffectedJob[], void>;
  /** By the hash of each person and the ID of each job, because a job that is renamed meanwhile can be read twice. */
  readonly found: Map<string, Map<string, Subscription>>;
  /** The messages that were on their way when it began. Their recipients know more by now. */
  readonly sending: ReadonlySet<string>;
}

/** A message about a problem that is on its way to a person. */
interface Draft {
  decision: Exclude<Decision, { readonly type: 'wait' }> | null;
  /** What is stored about the messages so far when this one has arrived. */
  record: ToldRecipient;
}

/**
 * Sends each person one message for all its jobs with the same problem. The problems, and what was told about them, are in
 * the replicated state. So a new leader, or this actor after a restart, continues where the former one was.
 */
export class ProblemMessages {
  readonly due: DueProblems;
  readonly #sources: NewsSources;
  readonly #sending = new Map<string, Draft>();
  /** The times before which a message that couldn't be delivered isn't sent again. */
  readonly #retriesMs = new Map<string, number>();
  /** What was delivered, but the state doesn't contain yet. */
  readonly #unsaved = new Map<string, ToldRecipient>();
  readonly #scans = new Map<string, Scan>();

  constructor(sources: NewsSources) {
    this.#sources = sources;
    this.due = new DueProblems(sources.state);
  }

  /** Returns the messages that are due. Must be called every second while this node leads. */
  takeDue(nowMs: WallMs, isClockSettled: boolean): readonly AddressedLetter[] {
    for (const [key, atMs] of this.#retriesMs) if (atMs <= nowMs || !isClockSettled) this.#retriesMs.delete(key);
    const due = this.due.take(nowMs, isClockSettled);
    for (const { id } of due.filter(({ jobs }) => jobs > SCANNED_JOBS)) {
      const slices = jobSlices(this.#sources.state, id);
      if (this.#scans.has(id)) this.due.examineAt(id, nowMs);
      else this.#scans.set(id, { slices, found: new Map(), sending: new Set(this.#sending.keys()) });
    }
    const small = due.filter(({ jobs }) => jobs <= SCANNED_JOBS);
    return [...small.flatMap((problem) => this.#examine(problem, nowMs, false)), ...this.#continueScan(nowMs)];
  }

  /** Leaves the waiting problems to the next leader, and returns them. */
  end(): readonly Problem[] {
    for (const id of this.#scans.keys()) this.due.examineAt(id, 0);
    this.#scans.clear();
    return this.due.takeAll();
  }

  /** Returns the waiting messages without their pauses, because this node stops leading, or shuts down. */
  flush(nowMs: WallMs): readonly AddressedLetter[] {
    return this.end().flatMap((problem) => this.#examine(problem, nowMs, true));
  }

  #continueScan(nowMs: WallMs): readonly AddressedLetter[] {
    const [oldest] = this.#scans;
    if (oldest === undefined) return [];
    const [id, { slices, found, sending }] = oldest;
    for (let read = 0; read < SCANNED_JOBS; read += RECORDS_PER_SLICE) {
      const slice = slices.next();
      if (slice.done === true) {
        this.#scans.delete(id);
        const known = [...found].filter(([hash]) => !sending.has(partKey(id, hash)));
        return this.#endScan(id, new Map(known.map(([hash, jobs]) => [hash, [...jobs.values()]])), nowMs);
      }
      for (const [hash, subscriptions] of this.#subscriptionsOf(id, slice.value, nowMs)) {
        const jobs = found.get(hash) ?? new Map();
        found.set(hash, jobs);
        for (const one of subscriptions) jobs.set(one.jobId, one);
      }
    }
    return [];
  }

  /** Trouble stays worth knowing if it is some seconds old. That it is over must be checked again, for all jobs at once. */
  #endScan(id: string, all: Subscriptions, nowMs: WallMs): readonly AddressedLetter[] {
    const problem = this.#sources.state.get('problems', id);
    if (problem === undefined) return [];
    const announcesEnd = [...all].some(([hash, subscriptions]) => {
      const decision = decide(problem, subscriptions, this.#last(partKey(id, hash)), nowMs, false);
      return decision.type === 'allClear' || (decision.type === 'news' && decision.isOver);
    });
    return this.#examine(problem, nowMs, false, announcesEnd ? undefined : all);
  }

  #examine(problem: Problem, nowMs: WallMs, isFlush: boolean, scanned?: Subscriptions): readonly AddressedLetter[] {
    const { id } = problem;
    const letters: AddressedLetter[] = [];
    for (const [hash, subscriptions] of scanned ?? this.#subscriptionsOf(id, jobsOf(this.#sources.state, id), nowMs)) {
      const [key, [first]] = [partKey(id, hash), subscriptions];
      // Messages must not overtake each other. The problem is examined again when this one has arrived.
      if (this.#sending.has(key) || first === undefined) continue;
      const [last, retryMs] = [this.#last(key), this.#retriesMs.get(key)];
      const decision: Decision =
        retryMs === undefined
          ? decide(problem, subscriptions, last, nowMs, isFlush)
          : { type: 'wait', waitUntilMs: retryMs };
      if (decision.type === 'wait') this.due.examineAt(id, decision.waitUntilMs);
      else letters.push({ recipient: first.listener.recipient, ...this.#write(problem, hash, decision, nowMs) });
    }
    return letters;
  }

  #write(problem: Problem, hash: string, decision: NonNullable<Draft['decision']>, writtenMs: WallMs): Letter {
    const { id } = problem;
    const { state, told } = this.#sources;
    const key = partKey(id, hash);
    const last = this.#last(key);
    const record = {
      thread: '',
      allClears: 0,
      isOver: false,
      ...last,
      problem: id,
      recipient: hash,
      revision: problem.revision,
    };
    const draft: Draft = {
      decision,
      record: { ...record, messages: messagesInRow(last, writtenMs) + 1, sentMs: writtenMs },
    };
    this.#sending.set(key, draft);
    const notification = this.#textOf(problem, decision);
    const current = (nowMs: WallMs): Notification | null => {
      // Writing about thousands of jobs takes a while, and checking them again would take even longer.
      if (nowMs - writtenMs <= FRESH_MS * Math.max(1, decision.items.length / SCANNED_JOBS)) return notification;
      const latest = state.get('problems', id);
      const parts = decision.items.flatMap(
        ({ job }) => state.get('affectedJobs', partKey(id, currentName(state, job))) ?? [],
      );
      const again =
        latest && decide(latest, this.#subscriptionsOf(id, parts, nowMs).get(hash) ?? [], last, nowMs, true);
      // Only the examination of all jobs shows whether news has turned into an all-clear.
      draft.decision = again?.type === decision.type ? again : null;
      return latest === undefined || draft.decision === null ? null : this.#textOf(latest, draft.decision);
    };
    const settled: Letter['settled'] = (end, nowMs) => {
      this.#sending.delete(key);
      const [sent, retryMs] = [draft.decision, nowMs + pauseAfterEndMs[end]];
      this.due.examineAt(id, retryMs);
      if (retryMs > nowMs) this.#retriesMs.set(key, retryMs);
      if (end !== 'delivered' || sent === null) return [];
      const isOver = sent.type === 'allClear' || sent.isOver;
      const isRelapse = sent.type === 'news' && sent.sequel === 'relapse';
      // A job that has recovered early is still part of the all-clear.
      for (const item of sent.items)
        told.record(
          item,
          item.untold.filter(({ type }) => isOver || type !== 'recovery'),
          nowMs,
        );
      const { messages, allClears } = draft.record;
      this.#unsaved.set(key, {
        ...draft.record,
        messages: isRelapse ? 1 : messages,
        isOver,
        allClears: allClears + Number(isOver),
      });
      return [];
    };
    return { notification, current, settled };
  }

  #textOf(problem: Problem, decision: NonNullable<Draft['decision']>): Notification {
    const jobs = decision.items.map(({ affected }) => affected);
    const seen = seenWith(problem, jobs);
    return decision.type === 'news'
      ? writeNews(this.#sources, seen, decision.items, decision.sequel, decision.isOver)
      : writeAllClear(this.#sources, seen, jobs, problem.resolvedMs ?? decision.endMs);
  }

  #last(key: string): ToldRecipient | undefined {
    const [own, stored] = [this.#unsaved.get(key), this.#sources.state.get('toldRecipients', key)];
    return own === undefined || (stored !== undefined && stored.revision > own.revision) ? stored : own;
  }

  #subscriptionsOf(problem: string, parts: readonly AffectedJob[], nowMs: WallMs): Subscriptions {
    const sources = this.#sources;
    const all = new Map<string, Subscription[]>();
    for (const affected of parts) {
      for (const audience of sources.audiencesOf(affected.job)) {
        const { listener } = audience;
        if (!listener.isPerson) continue;
        const told = sources.told.expected(audience);
        const one = {
          ...audience,
          affected,
          told,
          untold: untoldEvents(sources, { problem, affected }, listener, told, nowMs),
        };
        if (all.get(listener.hash)?.push(one) === undefined) all.set(listener.hash, [one]);
      }
    }
    return all;
  }

  /** Makes an email the first one of the thread of its problems, or a reply in it. */
  withThread(recipient: Recipient, notification: Notification): Notification {
    const { problems = [], job } = notification;
    const drafts = problems.flatMap((id) => this.#sending.get(partKey(id, hashOf(recipient))) ?? []);
    const [first] = drafts;
    if (first === undefined || recipient.type !== 'mail') return notification;
    const earlier = drafts.flatMap(({ record }) => this.#last(partKey(record.problem, record.recipient)) ?? []);
    const references = [...new Set(earlier.map(({ thread }) => thread))].filter((thread) => thread !== '');
    const { problem, recipient: hash, revision, allClears, messages } = first.record;
    const id = `<${problem}.${hash}.${revision}.${allClears}.${messages}@carillon.invalid>`;
    // An email that also begins another problem must not hide under an old subject.
    const subject = earlier.length === drafts.length && references.length === 1 ? earlier[0]?.subject : undefined;
    for (const draft of drafts) {
      if (earlier.some((one) => one.problem === draft.record.problem && one.thread !== '')) continue;
      draft.record = { ...draft.record, thread: id, subject: subjectOf(notification, this.#sources.labelOf(job)) };
    }
    return { ...notification, thread: { id, references, ...(subject !== undefined && { subject }) } };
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
