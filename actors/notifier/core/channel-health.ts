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

/** `notice`: a message about a channel. */
export type MessagePurpose = 'job' | 'test' | 'notice';

export interface Attempt {
  readonly channels: readonly Channel[];
  readonly purpose: MessagePurpose;
  readonly job: string;
  readonly failure: DeliveryFailure | null;
}

export interface ChannelUses {
  /** Whether the channel is set up in the cluster or on a server, or is a default recipient. */
  isSetUp(channel: Channel): boolean;
  isUsedBy(job: string, channel: Channel): boolean;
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
  #lastPassedTestMs = 0;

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
    if (purpose === 'notice') return;
    const failed = failure.isOfAddress ? channels.find((one) => one !== mailServerChannel) : channels[0];
    if (failed === undefined) return;
    const isBroken = this.#hasFailedForLong(failed, nowMs) || failure.isFinal || purpose === 'test';
    if (isBroken) this.#failed(failed, attempt, failure, nowMs);
  }

  #delivered(channel: Channel, purpose: MessagePurpose, nowMs: WallMs): void {
    const { key } = channel;
    const last = this.last(key);
    this.#failing.delete(key);
    if (!this.#uses.isSetUp(channel)) {
      if (last !== undefined) this.#unsaved.set(key, null);
      return;
    }
    const isTest = purpose === 'test';
    const isRecent = last?.failure === null && !last.isTest && Math.abs(nowMs - last.atMs) < SAME_RESULT_MS;
    if (isTest || !isRecent) this.#put({ ...channel, atMs: nowMs, failure: null, job: '', isTest });
  }

  #hasFailedForLong({ key }: Channel, nowMs: WallMs): boolean {
    const firstMs = this.#failing.get(key)?.firstMs ?? nowMs;
    this.#failing.set(key, { firstMs, lastMs: nowMs });
    return nowMs - firstMs >= limits.brokenAfterMs;
  }

  #failed(channel: Channel, { purpose, job }: Attempt, { reason, response }: DeliveryFailure, nowMs: WallMs): void {
    const last = this.last(channel.key);
    const isTest = purpose === 'test';
    if (!isTest && last?.failure?.reason === reason && Math.abs(nowMs - last.atMs) < SAME_RESULT_MS) return;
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

  #put(state: ChannelState): void {
    this.#unsaved.set(state.key, state);
    this.#known.add(state.key);
  }

  /**
   * Forgets the channels that nothing uses any more, which ends their problems. Returns whether a test has succeeded since
   * the last call, on any server. Must be called every second while this node leads.
   */
  review(): boolean {
    const stored: ChannelState[] = [];
    this.#state.scan('channelStates', '', (_, state) => stored.push(state) > 0);
    this.#known = new Set([...stored.map(({ key }) => key), ...this.#unsaved.keys()]);
    for (const state of stored) {
      const isUsed = this.#uses.isSetUp(state) || this.#uses.isUsedBy(state.job, state);
      if (!isUsed && !this.#unsaved.has(state.key)) this.#unsaved.set(state.key, null);
    }
    const passedMs = Math.max(0, ...stored.flatMap((one) => (one.isTest && one.failure === null ? one.atMs : [])));
    const hasPassed = passedMs > this.#lastPassedTestMs;
    this.#lastPassedTestMs = Math.max(passedMs, this.#lastPassedTestMs);
    return hasPassed;
  }

  /** Must be called every second. */
  forgetOldAttempts(nowMs: WallMs): void {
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
