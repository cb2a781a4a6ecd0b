import type { WallMs } from '../../../src/common/units.ts';
import type { DeliveryFailure } from '../../../src/notifications/delivery-failures.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import { type Channel, mailServerChannel } from '../../../src/state/notifications/channels.ts';
import type { ChannelState } from '../../../src/state/notifications/records.ts';
import { shorten } from '../../../src/state/problems/causes.ts';

export const limits = {
  /** A channel whose failures may be temporary counts as broken when an attempt fails this long after the first one. */
  brokenAfterMs: 20_000,
  /** Maximum number of stored channels. If there are more, the failures of URLs and addresses in jobs are only logged. */
  storedChannels: 300,
} as const;

/** If a channel has the same result as before, the time of its last delivery is only stored this often. */
const SAME_RESULT_MS = 10_000;
/** Failed attempts belong together if they are at most this far apart, which is longer than any pause between retries. */
const SERIES_MS = 15 * 60_000;

/** Minimum time between two early retries, because a channel may always accept some messages and reject others. */
const EARLY_RETRY_MS = 30_000;
/** The time in which the messages of an early retry are written and sent. */
const CONFIRMATION_MS = 10_000;

/** A broken channel has delivered a message. Its problem only ends if the messages that wait for it don't fail again. */
interface Comeback {
  readonly channel: Channel;
  readonly deliveredMs: WallMs;
  /** When the waiting messages were released. Null until then. */
  retriedMs: WallMs | null;
}

/** `channel`: a message about a channel. */
export type MessagePurpose = 'job' | 'test' | 'channel';

export interface Attempt {
  readonly channels: readonly Channel[];
  readonly purpose: MessagePurpose;
  readonly job: string;
  readonly failure: DeliveryFailure | null;
}

export interface ChannelUses {
  /** Whether the channel is set up in the cluster or on a server, is a default recipient, or gets a summary. */
  isSetUp(channel: Channel): boolean;
  isUsedBy(job: string, channel: Channel): boolean;
  /** Whether the default recipients get the failures of this job, beside its own recipients. */
  notifiesDefaults(job: string): boolean;
  /** Returns a text that changes if somebody edits the channel, or a secret that it uses. */
  settingsOf(channel: Channel): string;
  /** Must be called every second, because the recipients of summaries can change. */
  forget(): void;
}

/** What has to be stored with the command `recordDeliveries`, by the keys of the channels. Null deletes a record. */
export type UnsavedDeliveries = ReadonlyMap<string, ChannelState | null>;

/** Knows the last delivery of each channel, and decides whether a channel is a problem. */
export class ChannelHealth {
  readonly #state: TableReader;
  readonly #uses: ChannelUses;
  readonly #unsaved = new Map<string, ChannelState | null>();
  /** The first and the last attempt that have failed since a message has last arrived. */
  readonly #failing = new Map<string, { readonly firstMs: WallMs; readonly lastMs: WallMs }>();
  /** The keys of the stored channels at the last review, with those that were added since. */
  #known = new Set<string>();
  readonly #comebacks = new Map<string, Comeback>();
  /** The settings of the broken channels at the last review. */
  #brokenSettings = new Map<string, string>();
  #lastPassedTestMs = 0;
  #lastRetryMs = 0;

  constructor(state: TableReader, uses: ChannelUses) {
    this.#state = state;
    this.#uses = uses;
  }

  last(key: string): ChannelState | undefined {
    return this.#unsaved.has(key) ? (this.#unsaved.get(key) ?? undefined) : this.#state.get('channelStates', key);
  }

  attempted(attempt: Attempt, nowMs: WallMs): void {
    const { channels, purpose, failure } = attempt;
    if (failure === null) {
      for (const channel of channels) this.#delivered(channel, purpose, nowMs);
      return;
    }
    // If a message about one channel could make another one a problem, two unreliable channels would never stop.
    if (purpose === 'channel') return;
    const failed = failure.isOfAddress ? channels.find((one) => one !== mailServerChannel) : channels[0];
    if (failed === undefined) return;
    this.#comebacks.delete(failed.key);
    const isBroken = this.#hasFailedForLong(failed, nowMs) || failure.isFinal || purpose === 'test';
    if (isBroken) this.#failed(failed, attempt, failure, nowMs);
  }

  #delivered(channel: Channel, purpose: MessagePurpose, nowMs: WallMs): void {
    const { key } = channel;
    this.#failing.delete(key);
    const isBroken = this.last(key)?.failure != null;
    // A user waits for the result of a test.
    if (!isBroken || purpose === 'test') this.#storeDelivery(channel, purpose, nowMs);
    else if (!this.#comebacks.has(key)) this.#comebacks.set(key, { channel, deliveredMs: nowMs, retriedMs: null });
  }

  #storeDelivery(channel: Channel, purpose: MessagePurpose, atMs: WallMs): void {
    const { key } = channel;
    const last = this.last(key);
    this.#comebacks.delete(key);
    if (!this.#uses.isSetUp(channel)) {
      if (last !== undefined) this.#unsaved.set(key, null);
      return;
    }
    const isTest = purpose === 'test';
    const isRecent = last?.failure === null && !last.isTest && Math.abs(atMs - last.atMs) < SAME_RESULT_MS;
    if (isTest || !isRecent) this.#put({ ...channel, atMs, failure: null, job: '', isTest });
  }

  #hasFailedForLong({ key }: Channel, nowMs: WallMs): boolean {
    const firstMs = this.#failing.get(key)?.firstMs ?? nowMs;
    this.#failing.set(key, { firstMs, lastMs: nowMs });
    return nowMs - firstMs >= limits.brokenAfterMs;
  }

  #failed(channel: Channel, { purpose, job }: Attempt, { reason, response }: DeliveryFailure, nowMs: WallMs): void {
    const last = this.last(channel.key);
    const isTest = purpose === 'test';
    // An alert that nobody gets must not be hidden behind the lost copy of another one.
    const isCopy = this.#isCopy(channel, job);
    if (isCopy && last?.failure != null && !this.losesOnlyCopies(channel.key)) return;
    const isWorse = !isCopy && this.losesOnlyCopies(channel.key);
    if (!isTest && !isWorse && last?.failure?.reason === reason && Math.abs(nowMs - last.atMs) < SAME_RESULT_MS) return;
    const isSetUp = this.#uses.isSetUp(channel);
    if (!isSetUp && last === undefined && this.#known.size >= limits.storedChannels) return;
    const lastJob = isTest ? (last?.job ?? '') : job;
    if (!isSetUp && !this.#uses.isUsedBy(lastJob, channel)) return;
    this.#put({
      ...channel,
      isShared: channel.isShared || isSetUp,
      atMs: nowMs,
      failure: { reason, response: shorten(response) },
      job: lastJob,
      isTest,
    });
  }

  /** Whether the problem of a channel costs no alert. Nobody is paged for it then. */
  losesOnlyCopies(key: string): boolean {
    const last = this.last(key);
    return last?.failure != null && this.#isCopy(last, last.job);
  }

  /** A job from a crontab emails its output, as cron did, even if the cluster has never had a mail server. */
  #isCopy(channel: Channel, job: string): boolean {
    return channel.key === mailServerChannel.key && !this.#uses.isSetUp(channel) && this.#uses.notifiesDefaults(job);
  }

  #put(state: ChannelState): void {
    this.#unsaved.set(state.key, state);
    this.#known.add(state.key);
  }

  /**
   * Returns whether the messages that wait for a retry should be sent now, because a channel works again. Must be called
   * every second while this node leads.
   */
  review(nowMs: WallMs): boolean {
    const stored: ChannelState[] = [];
    this.#state.scan('channelStates', '', (_, state) => {
      stored.push(state);
      return true;
    });
    this.#forgetUnused(stored);
    const hasPassedTest = this.#noticePassedTest(stored);
    const hasComeback = this.#beginEarlyRetry(nowMs);
    const hasCorrection = this.#noticeCorrection(stored);
    return hasPassedTest || hasComeback || hasCorrection;
  }

  /** Returns whether a broken channel was edited since the last call. */
  #noticeCorrection(stored: readonly ChannelState[]): boolean {
    const before = this.#brokenSettings;
    const broken = stored.filter(({ failure }) => failure !== null);
    this.#brokenSettings = new Map(broken.map((channel) => [channel.key, this.#uses.settingsOf(channel)]));
    return [...this.#brokenSettings].some(([key, settings]) => (before.get(key) ?? settings) !== settings);
  }

  /** This ends the problems of these channels. */
  #forgetUnused(stored: readonly ChannelState[]): void {
    this.#known = new Set([...stored.map(({ key }) => key), ...this.#unsaved.keys()]);
    for (const state of stored) {
      const isUsed = this.#uses.isSetUp(state) || this.#uses.isUsedBy(state.job, state);
      if (!isUsed && !this.#unsaved.has(state.key)) this.#unsaved.set(state.key, null);
    }
  }

  /** Returns whether a test has succeeded since the last call, on any server. */
  #noticePassedTest(stored: readonly ChannelState[]): boolean {
    const passedMs = Math.max(0, ...stored.flatMap((one) => (one.isTest && one.failure === null ? one.atMs : [])));
    const hasPassed = passedMs > this.#lastPassedTestMs;
    this.#lastPassedTestMs = Math.max(passedMs, this.#lastPassedTestMs);
    return hasPassed;
  }

  #beginEarlyRetry(nowMs: WallMs): boolean {
    const waiting = [...this.#comebacks.values()].filter(({ retriedMs }) => retriedMs === null);
    if (waiting.length === 0 || Math.abs(nowMs - this.#lastRetryMs) < EARLY_RETRY_MS) return false;
    for (const comeback of waiting) comeback.retriedMs = nowMs;
    this.#lastRetryMs = nowMs;
    return true;
  }

  /** Must be called every second. */
  advance(nowMs: WallMs, isLeader: boolean): void {
    this.#uses.forget();
    for (const { channel, deliveredMs, retriedMs } of this.#comebacks.values()) {
      const isConfirmed = retriedMs !== null && Math.abs(nowMs - retriedMs) >= CONFIRMATION_MS;
      // The next leader sends the waiting messages, and opens the problem again if they fail.
      if (isConfirmed || !isLeader) this.#storeDelivery(channel, 'job', deliveredMs);
    }
    for (const [key, { lastMs }] of this.#failing) if (Math.abs(nowMs - lastMs) > SERIES_MS) this.#failing.delete(key);
  }

  unsaved(): UnsavedDeliveries {
    return new Map(this.#unsaved);
  }

  /** Must be called when the state contains these records. */
  saved(records: UnsavedDeliveries): void {
    for (const [key, state] of records) if (this.#unsaved.get(key) === state) this.#unsaved.delete(key);
  }
}
