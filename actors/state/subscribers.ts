import type { JobName, LogIndex } from '../../src/common/units.ts';
import type { Context, ReplyToken } from '../../src/runtime/types.ts';
import { type EntryEnd, encodeChanges } from '../../src/state/machine/change-messages.ts';
import { type Change, isRunChange, isTroubleChange, isWorkChange } from '../../src/state/machine/changes.ts';
import { isScheduleChange } from '../../src/state/schedules/schedule-changes.ts';
import type { StateChanged, StateFollowing, StateTextsChanged, WatchState } from './protocol.ts';

export interface VisibleBatch extends Pick<StateChanged, 'appliedIndex' | 'changes'> {
  readonly entries: readonly EntryEnd[];
  readonly jobs: readonly JobName[];
  /**
   * True if the batch contains the entry that begins a new term, or adopts new rules. All subscribers must learn that everything before it
   * has been applied.
   */
  readonly hasBarrier: boolean;
}

/** These functions select the changes that each kind of subscriber gets. */
const filters = {
  schedules: isScheduleChange,
  work: isWorkChange,
  troubles: isTroubleChange,
  runs: isRunChange,
  agents: ({ type }: Change) => type === 'agentChanged',
} as const;

/** Changes to which a subscriber may have to react immediately, for example by starting a job. */
const isUrgent = ({ type }: Change): boolean => urgent.has(type);
const urgent: ReadonlySet<Change['type']> = new Set<Change['type']>([
  'jobSet',
  'attemptOpened',
  'attemptStopping',
  'workOpened',
  'poolFreed',
  'untaggedSet',
  'cordonSet',
  'allowListSet',
  'agentChanged',
  'timezoneSet',
]);

/** A job was changed or deleted, usually by a client. */
const isWrite = ({ type }: Change): boolean => type === 'jobSet' || type === 'jobDeleted' || type === 'jobRenamed';

interface Subscriber {
  readonly watch: WatchState;
  /** The last entry that the subscriber has been notified about. */
  notifiedIndex: LogIndex;
}

/**
 * Sends changes to subscribers. Each message is copied and wakes a thread, so subscribers only get the changes that
 * they need.
 */
export class Subscribers {
  readonly #subscribers = new Map<string, Subscriber>();
  readonly #context: Pick<Context<never>, 'send' | 'sendSoon' | 'reply'>;
  /** Actors that wait until a certain entry is applied. */
  #waiting: { readonly index: LogIndex; readonly token: ReplyToken }[] = [];

  constructor(context: Pick<Context<never>, 'send' | 'sendSoon' | 'reply'>) {
    this.#context = context;
  }

  subscribe(watch: WatchState, appliedIndex: LogIndex): void {
    const { node, actor } = watch.watcher;
    this.#subscribers.set(`${node ?? ''}/${actor}`, { watch, notifiedIndex: appliedIndex });
    this.#sendFollowing(watch, appliedIndex);
  }

  /** The whole state was replaced, so all subscribers must read it again. */
  restartAll(appliedIndex: LogIndex): void {
    for (const { watch } of [...this.#subscribers.values()]) this.subscribe(watch, appliedIndex);
    this.#replyUpTo(appliedIndex);
  }

  awaitApplied(index: LogIndex, token: ReplyToken, appliedIndex: LogIndex): void {
    this.#waiting.push({ index, token });
    this.#replyUpTo(appliedIndex);
  }

  /**
   * Replies to the actors that wait for an entry up to `appliedIndex`. A reply also sends all changes that `sendSoon`
   * is still holding back for the same thread.
   */
  #replyUpTo(appliedIndex: LogIndex): void {
    if (this.#waiting.length === 0) return;
    const reached = this.#waiting.filter(({ index }) => index <= appliedIndex);
    this.#waiting = this.#waiting.filter(({ index }) => index > appliedIndex);
    for (const { token } of reached) this.#context.reply(token, null);
  }

  #sendFollowing(watch: WatchState, appliedIndex: LogIndex): void {
    const following: StateFollowing = { type: 'following', appliedIndex };
    this.#context.send<StateFollowing>(watch.watcher, following);
  }

  /** Notifies the actors in `waiting` first, because they are waiting for the result of a command. */
  notify(batch: VisibleBatch, waiting: ReadonlySet<string>): void {
    const all = [...this.#subscribers.values()];
    const isWaiting = ({ watch }: Subscriber): boolean => waiting.has(watch.watcher.actor);
    for (const watcher of [...all.filter(isWaiting), ...all.filter((each) => !isWaiting(each))]) {
      this.#notify(watcher, batch);
    }
    this.#replyUpTo(batch.appliedIndex);
  }

  #notify(watcher: Subscriber, { appliedIndex, changes, entries, jobs, hasBarrier }: VisibleBatch): void {
    const { watch, notifiedIndex: after } = watcher;
    if (watch.of === 'texts') {
      const texts = { changes: encodeChanges(changes, entries), jobs: JSON.stringify(jobs) };
      const problems = [...new Set(changes.flatMap((change) => (change.type === 'problemChanged' ? change.id : [])))];
      const startedAttempts = changes.filter(({ type }) => type === 'attemptOpened').length;
      const event: StateTextsChanged = { type: 'stateTold', after, appliedIndex, ...texts, problems, startedAttempts };
      // Sent without delay, because a client may immediately read the changed job from this server, even if another
      // server handled the change.
      if (changes.some(isWrite)) this.#context.send(watch.watcher, event);
      else this.#context.sendSoon(watch.watcher, event);
    } else {
      const wanted = watch.of === undefined ? changes : changes.filter(filters[watch.of]);
      if (watch.of !== undefined && wanted.length === 0 && !hasBarrier) return;
      const event: StateChanged = { type: 'changed', after, appliedIndex, changes: wanted };
      // New jobs are sent to the scheduler with a delay, so that one message contains many of them.
      // The delay does no harm, because most new jobs are due much later.
      const isHurried = watch.of !== 'schedules' && wanted.some(isUrgent);
      if (hasBarrier || isHurried) this.#context.send(watch.watcher, event);
      else this.#context.sendSoon(watch.watcher, event);
    }
    watcher.notifiedIndex = appliedIndex;
  }
}
