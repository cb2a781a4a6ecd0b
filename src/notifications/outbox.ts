import type { Timers } from '../platform/timers.ts';
import type { Logger } from '../runtime/types.ts';
import { notificationLimits } from './limits.ts';

export const limits = {
  /**
   * Longest delay that a receiver can request with one `Retry-After`. A message that is older is dropped if it is
   * rejected again.
   */
  maxPostponementMs: 3_600_000,
  /** Pause after the first failed delivery. Later pauses grow by a factor of five. */
  sendPauseMs: 1_000,
  /** Maximum number of undelivered messages, and their total size. */
  maxPendingDeliveries: 4_096,
  maxPendingDeliveryBytes: 64 << 20,
  /** Maximum number of messages that are sent to one address at the same time. */
  maxConcurrentSendsPerAddress: 4,
} as const;

/** Thrown if the receiver permanently rejected the message, so that it must not be retried. */
export class SendRefused extends Error {
  override readonly name = 'SendRefused';
  /** The HTTP status of the response. Null if the message was rejected for another reason. */
  readonly status: number | null;

  constructor(message: string, status: number | null = null) {
    super(message);
    this.status = status;
  }
}

/** Thrown instead of an attempt if the message has become untrue while it was waiting. */
export class SendOutdated extends SendRefused {}

/** `refused`: another attempt is useless at the moment. */
export type DeliveryEnd = 'delivered' | 'outdated' | 'refused' | 'failed';

/** Thrown if the receiver did not respond in time. It may nevertheless have accepted the message. */
export class SendTimeout extends Error {
  override readonly name = 'SendTimeout';
}

/** Thrown if the receiver accepts no messages at the moment, because it is busy or requests a delay (`Retry-After`). */
export class SendLater extends Error {
  override readonly name = 'SendLater';
  readonly afterMs: number;

  constructor(message: string, afterMs: number) {
    super(message);
    this.afterMs = afterMs;
  }
}

/**
 * Thrown if the receiver rejected the message because of a rate limit, without saying how long to wait. It may accept
 * other messages, because the limit may only apply to one second, or to one job.
 */
export class SendLimited extends Error {
  override readonly name = 'SendLimited';
}

export const refuse = (reason: string): Promise<never> => Promise.reject(new SendRefused(reason));

/** A message with its destination. */
export interface Message {
  /** The destination as shown in the log. It must not contain secrets. */
  readonly address: string;
  /**
   * Name of the queue, which is never displayed. Messages in the same queue share a concurrency limit. Defaults to
   * `address`.
   */
  readonly queue?: string;
  /** Concurrency limit of the queue. Defaults to `limits.maxConcurrentSendsPerAddress`. */
  readonly maxConcurrent?: number;
  /**
   * Needed if several addresses share the queue, so that one of them can't use up its capacity. As soon as the queue
   * contains twice this number of messages, more are only accepted for addresses that have fewer than this number.
   */
  readonly maxPerAddress?: number;
  /** Makes one attempt to send the message. If it takes longer than `timeoutMs`, its result is ignored. */
  readonly send: () => Promise<void>;
  /** Time limit for one attempt. Defaults to `notificationLimits.sendMs`. */
  readonly timeoutMs?: number;
  /**
   * Messages with the same `sequence` in the same queue are sent in order. Each waits until the previous one was
   * delivered or dropped.
   */
  readonly sequence?: string;
}

export interface Delivery extends Message {
  /** Approximate memory usage of the message while it waits to be delivered. */
  readonly bytes: number;
  readonly job: string;
  /** Called once, with null when the message was delivered, or with the reason when it was dropped. */
  readonly settled?: (failure: string | null, end: DeliveryEnd) => void;
  /** Called after each attempt, with null if it has succeeded. */
  readonly attempted?: (failure: Error | null) => void;
  /** Number of attempts. Defaults to `notificationLimits.sendTries`. */
  readonly tries?: number;
  /**
   * Maximum age of the message at the next attempt if the receiver requests a delay. If the message would be older than
   * that, it is dropped. Rejections because of a rate limit then count as failed attempts. By default, the message is
   * dropped if the receiver requests a delay, or rejects it because of a rate limit, when it is already older than
   * `limits.maxPostponementMs`.
   */
  readonly postponedMs?: number;
}

export interface OutboxOptions {
  readonly log: Logger;
  readonly count: (name: string) => void;
  readonly timers: Timers;
  /** Returns the time of a monotonic clock. */
  readonly nowMs: () => number;
  /** Time limit for one attempt, for messages without `timeoutMs`. Defaults to `notificationLimits.sendMs`. */
  readonly timeoutMs?: number;
}

interface Entry {
  readonly delivery: Delivery;
  readonly postedAtMs: number;
  failedTries: number;
  /** Number of attempts that were rejected because of a rate limit. They don't count as failed. */
  limitedTries: number;
  isSending: boolean;
  /** When the next regular attempt is due. Null before the first failure, and during a regular attempt. */
  retryAtMs: number | null;
  /** Cancels the timer for the next regular attempt. Null if the message isn't waiting for it. */
  cancelRetry: (() => void) | null;
  /** Whether the receiver may have accepted the message, because the last attempt timed out. */
  mayHaveArrived: boolean;
}

/** A period in which a queue is closed, because the receiver is busy or has requested a delay. */
interface Closure {
  readonly fromMs: number;
  readonly untilMs: number;
  /** The receiver's response. */
  readonly reason: string;
}

interface Queue {
  readonly key: string;
  /** All messages that are neither delivered nor dropped, oldest first. This includes those that are being sent. */
  readonly entries: Entry[];
  /** Total size of these messages. */
  bytes: number;
  /** Number of messages that are being sent. */
  active: number;
  maxActive: number;
  closure: Closure | null;
}

/**
 * Sends messages with limited concurrency per receiver. Failed messages are retried with increasing delays, or after
 * the delay that the receiver requests. A message is dropped if too many are waiting, or if its last attempt fails.
 * Dropped messages are counted and logged.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #queues = new Map<string, Queue>();
  /** Number and total size of the messages in all queues. */
  #held = 0;
  #bytes = 0;
  #whenIdle: (() => void) | null = null;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get held(): number {
    return this.#held;
  }

  post(delivery: Delivery): void {
    const key = delivery.queue ?? delivery.address;
    const queue = this.#queues.get(key) ?? newQueue(key, delivery);
    this.#queues.set(key, queue);
    const entry: Entry = {
      delivery,
      postedAtMs: this.#options.nowMs(),
      failedTries: 0,
      limitedTries: 0,
      isSending: false,
      retryAtMs: null,
      cancelRetry: null,
      mayHaveArrived: false,
    };
    queue.entries.push(entry);
    queue.bytes += delivery.bytes;
    this.#held += 1;
    this.#bytes += delivery.bytes;
    if (this.#isFull(queue, delivery)) this.#end(queue, entry, 'too many messages are waiting to be sent');
    else if (delivery.sequence !== undefined) {
      // If an earlier message of the sequence is in a pause between two attempts, the receiver may already work again.
      // Without an additional attempt, messages of later runs could be delayed by two minutes. After a timeout, there is
      // none, because each attempt may deliver the earlier message once more.
      const first = queue.entries.find((each) => each.delivery.sequence === delivery.sequence);
      if (first?.mayHaveArrived === false) endPause(first);
    }
    this.#next(queue);
  }

  /** Makes an additional attempt for the messages that are in a pause, except for those that may have arrived. */
  retryNow(): void {
    for (const queue of [...this.#queues.values()]) {
      for (const entry of queue.entries) if (!entry.mayHaveArrived) endPause(entry);
      this.#next(queue);
    }
  }

  /**
   * Calls `done` as soon as there are no messages left. The node is stopping, so messages that are in a pause between two
   * attempts are tried immediately.
   */
  whenIdle(done: () => void): void {
    this.#whenIdle = done;
    for (const queue of [...this.#queues.values()]) {
      for (const entry of queue.entries) endPause(entry);
      this.#next(queue);
    }
    this.#checkIdle();
  }

  /**
   * Whether there are too many messages to accept the last one. A queue may use three times the capacity that is still
   * free, and so at most three quarters of the total. Messages to other receivers are then still accepted, even if
   * several receivers are down for hours.
   */
  #isFull({ entries, bytes }: Queue, { address, maxPerAddress, sequence }: Delivery): boolean {
    const count = (isCounted: (delivery: Delivery) => boolean): number =>
      entries.filter(({ delivery }) => isCounted(delivery)).length;
    if (entries.length > 3 * (limits.maxPendingDeliveries - this.#held)) return true;
    if (bytes > 3 * (limits.maxPendingDeliveryBytes - this.#bytes)) return true;
    const isCrowded = maxPerAddress !== undefined && entries.length > 2 * maxPerAddress;
    if (isCrowded && count((each) => each.address === address) > maxPerAddress) return true;
    return sequence !== undefined && count((each) => each.sequence === sequence) > MAX_IN_SEQUENCE;
  }

  /** Sends the messages that can be sent now. Must be called after each change of the queue. */
  #next(queue: Queue): void {
    if (queue.closure !== null) this.#dropPostponed(queue, queue.closure);
    while (queue.closure === null && queue.active < queue.maxActive) {
      const entry = nextEntry(queue);
      if (entry === null) break;
      this.#try(queue, entry);
    }
    if (queue.entries.length === 0 && queue.closure === null) this.#queues.delete(queue.key);
  }

  #try(queue: Queue, entry: Entry): void {
    const { delivery } = entry;
    const ended = (failure: Error | null): void => {
      queue.active -= 1;
      if (!(failure instanceof SendOutdated)) delivery.attempted?.(failure);
      if (failure === null) this.#end(queue, entry, null, 'delivered');
      else if (failure instanceof SendRefused) {
        this.#end(queue, entry, failure.message, failure instanceof SendOutdated ? 'outdated' : 'refused');
      } else if (failure instanceof SendLater) this.#close(queue, failure);
      else if (failure instanceof SendLimited && delivery.postponedMs === undefined) {
        this.#limited(queue, entry, failure);
      } else this.#failed(queue, entry, failure);
      entry.isSending = false;
      this.#next(queue);
    };
    queue.active += 1;
    entry.isSending = true;
    withinMs(
      delivery.send(),
      delivery.timeoutMs ?? this.#options.timeoutMs ?? notificationLimits.sendMs,
      this.#options.timers,
    ).then(
      () => ended(null),
      (error: unknown) => ended(error instanceof Error ? error : new Error(String(error))),
    );
  }

  /** Retries a message after a pause, or drops it if the last attempt has failed. */
  #failed(queue: Queue, entry: Entry, failure: Error): void {
    if (entry.retryAtMs === null) {
      if (triesLeft(entry) <= 1) this.#limitFollowers(queue, entry.delivery);
      entry.failedTries += 1;
    }
    this.#retry(queue, entry, triesLeft(entry) > 0, failure);
  }

  /** Retries a message that was rejected because of a rate limit, until it is too old. */
  #limited(queue: Queue, entry: Entry, failure: SendLimited): void {
    if (entry.retryAtMs === null) entry.limitedTries += 1;
    const oldestMs = this.#options.nowMs() - limits.maxPostponementMs;
    this.#retry(queue, entry, entry.postedAtMs > oldestMs, failure);
  }

  /**
   * Sets a timer for the next attempt, or drops the message if `isRetried` is false. Additional attempts, which take
   * place before the timer has fired, don't change the time of the next regular one.
   */
  #retry(queue: Queue, entry: Entry, isRetried: boolean, failure: Error): void {
    if (!isRetried) {
      this.#end(queue, entry, failure.message);
      return;
    }
    const { retryAtMs } = entry;
    const nowMs = this.#options.nowMs();
    const pauseMs =
      retryAtMs === null ? pauseAfter(entry.failedTries + entry.limitedTries) : Math.max(0, retryAtMs - nowMs);
    entry.mayHaveArrived = failure instanceof SendTimeout;
    entry.retryAtMs = nowMs + pauseMs;
    entry.cancelRetry = this.#options.timers.after(pauseMs, () => {
      entry.retryAtMs = null;
      entry.cancelRetry = null;
      this.#next(queue);
    });
  }

  /**
   * Called when the last attempt to send a message has failed. If a later message of its sequence has already waited
   * for as long as all retries take, that message gets only a single attempt. Otherwise, the sequence would grow until
   * the receiver works again.
   */
  #limitFollowers({ entries }: Queue, { sequence }: Delivery): void {
    if (sequence === undefined) return;
    const postedByMs = this.#options.nowMs() - RETRIES_MS;
    for (const entry of entries) {
      const isLate = entry.delivery.sequence === sequence && entry.postedAtMs <= postedByMs;
      if (isLate) entry.failedTries = notificationLimits.sendTries - 1;
    }
  }

  /**
   * Closes a queue because the receiver is busy or has requested a delay. This doesn't count as a failed attempt, because
   * the receiver is working. From then on, only one message is sent at a time. The queue is opened after an hour at the
   * latest, because the receiver may work again long before the end of the requested delay.
   */
  #close(queue: Queue, { message: reason, afterMs }: SendLater): void {
    const fromMs = this.#options.nowMs();
    const untilMs = Math.max(queue.closure?.untilMs ?? 0, fromMs + Math.min(afterMs, limits.maxPostponementMs));
    const closure = { fromMs, untilMs, reason };
    queue.closure = closure;
    queue.maxActive = 1;
    this.#options.timers.after(untilMs - fromMs, () => {
      // Another response may have closed the queue again in the meantime.
      if (queue.closure !== closure) return;
      queue.closure = null;
      this.#next(queue);
    });
  }

  #dropPostponed(queue: Queue, { fromMs, untilMs, reason }: Closure): void {
    const late = queue.entries.filter((entry) => {
      const { postponedMs } = entry.delivery;
      const isLate =
        postponedMs === undefined
          ? fromMs - entry.postedAtMs >= limits.maxPostponementMs
          : untilMs - entry.postedAtMs > postponedMs;
      return isLate && isWaiting(entry);
    });
    const seconds = Math.ceil((untilMs - this.#options.nowMs()) / 1_000);
    const failure = `${reason} (the server accepts no messages for another ${seconds} s)`;
    for (const entry of late) this.#end(queue, entry, failure);
  }

  /** Removes a message that was delivered, or that is dropped because of `failure`. */
  #end(queue: Queue, entry: Entry, failure: string | null, end: DeliveryEnd = 'failed'): void {
    const { delivery } = entry;
    queue.entries.splice(queue.entries.indexOf(entry), 1);
    queue.bytes -= delivery.bytes;
    this.#held -= 1;
    this.#bytes -= delivery.bytes;
    const { log, count } = this.#options;
    if (end !== 'outdated') count(`notifications_total{result="${failure === null ? 'sent' : 'failed'}"}`);
    if (end === 'refused' || end === 'failed') {
      log.error('a message could not be delivered', { to: delivery.address, job: delivery.job, reason: failure });
    }
    delivery.settled?.(failure, end);
    this.#checkIdle();
  }

  #checkIdle(): void {
    if (this.#held > 0) return;
    this.#whenIdle?.();
    this.#whenIdle = null;
  }
}

/** Returns the pause before the next attempt to send a message, after this number of unsuccessful ones. */
const pauseAfter = (tries: number): number =>
  limits.sendPauseMs * 5 ** (Math.min(tries, notificationLimits.sendTries - 1) - 1);

/** Total duration of the pauses between all attempts. */
const RETRIES_MS = Array.from({ length: notificationLimits.sendTries - 1 }, (_, at) => pauseAfter(at + 1)).reduce(
  (a, b) => a + b,
);

/** Maximum number of undelivered messages in one sequence, so that one job can't use up the capacity of a receiver. */
const MAX_IN_SEQUENCE = notificationLimits.deliveriesPerAddress / 4;

const newQueue = (key: string, { maxConcurrent }: Delivery): Queue => ({
  key,
  entries: [],
  bytes: 0,
  active: 0,
  maxActive: maxConcurrent ?? limits.maxConcurrentSendsPerAddress,
  closure: null,
});

const triesLeft = ({ delivery, failedTries }: Entry): number =>
  (delivery.tries ?? notificationLimits.sendTries) - failedTries;

/** Whether the message is neither being sent nor in a pause between two attempts. */
const isWaiting = ({ isSending, cancelRetry }: Entry): boolean => !isSending && cancelRetry === null;

/** If the message is in a pause between two attempts, ends the pause, so that there is an additional attempt. */
function endPause(entry: Entry): void {
  entry.cancelRetry?.();
  entry.cancelRetry = null;
}

/** Returns the oldest message that can be sent now. Null if there is none. */
function nextEntry({ entries }: Queue): Entry | null {
  const begun = new Set<string>();
  for (const entry of entries) {
    const { sequence } = entry.delivery;
    if (sequence !== undefined && begun.has(sequence)) continue;
    if (isWaiting(entry)) return entry;
    if (sequence !== undefined) begun.add(sequence);
  }
  return null;
}

function withinMs(work: Promise<void>, mostMs: number, timers: Timers): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = timers.after(mostMs, () => reject(new SendTimeout(`no response within ${mostMs / 1_000} s`)));
    work.then(resolve, reject).finally(cancel);
  });
}
