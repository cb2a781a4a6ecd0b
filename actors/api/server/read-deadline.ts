import { assert } from '../../../src/common/assert.ts';
import type { MonoMs } from '../../../src/common/units.ts';
import type { Call } from './call.ts';

/** The watchdog ends the whole node if the thread of the API is blocked for 20 s. Both limits stay below that. */
export const limits = {
  /** A request that only reads is ended when the actor has been reading for this long without a pause, in ms. */
  uninterruptedReadMs: 10_000,
  /**
   * Longest turn before the actor is restarted, in ms. Only reads can be aborted without a restart. Time in which the
   * thread waits for a CPU doesn't count.
   */
  uninterruptedWorkMs: 15_000,
} as const;

/** A longer time between two records probably means that the process was suspended, so no more of it counts. */
const MAX_GAP_MS = 2_000;

/** Finding out how long the thread has waited for a CPU is too expensive for shorter turns. */
const LONG_TURN_MS = 1_000;

const tooLong =
  'Reading this took so long that it blocked the server: request a smaller page, a shorter period or fewer jobs.';

class ReadEnded extends Error {}

interface Read {
  readonly call: Call;
  /** Unlike the path, this contains no secret. */
  readonly route: string;
  isEnded: boolean;
}

interface Sources {
  readonly monoNow: () => MonoMs;
  /** For how long the thread has waited for a CPU since its start. */
  readonly waitedMs: () => number;
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
}

/**
 * The last defence against a turn that grows with the stored work. It knows for which request the actor is reading, and
 * ends this request before the watchdog ends the node.
 */
export class ReadDeadline {
  readonly #sources: Sources;
  #current: Read | null = null;
  #lastRecordMs: MonoMs | null = null;
  #blockedMs = 0;
  #turnMs = 0;
  /** The latest result of `waitedMs` in this turn. Null while the turn is short. */
  #waitedMs: number | null = null;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Must be called before each record is read. Throws if the time is up. */
  check(): void {
    const nowMs = this.#sources.monoNow();
    const passedMs = Math.min(nowMs - (this.#lastRecordMs ?? nowMs), MAX_GAP_MS);
    this.#lastRecordMs = nowMs;
    this.#blockedMs += passedMs;
    this.#turnMs += passedMs;
    if (this.#blockedMs >= limits.uninterruptedReadMs && this.#current?.call.hasResponded === false)
      throw new ReadEnded();
    if (this.#turnMs >= LONG_TURN_MS) this.#checkLongTurn();
  }

  #checkLongTurn(): void {
    this.#waitedMs ??= this.#sources.waitedMs();
    if (this.#turnMs < limits.uninterruptedWorkMs) return;
    const waitedMs = this.#sources.waitedMs();
    this.#turnMs -= waitedMs - this.#waitedMs;
    this.#waitedMs = waitedMs;
    assert(this.#turnMs < limits.uninterruptedWorkMs, 'the API must pause while it reads many records');
  }

  /** Many short turns in a row only show that the server is busy, which a restart wouldn't change. */
  turnEnded(): void {
    this.#turnMs = 0;
    this.#waitedMs = null;
  }

  /** Must be called when the actor lets its thread do other work. */
  paused(): void {
    this.#lastRecordMs = null;
    this.#blockedMs = 0;
  }

  /** Runs the first turn of a request that changes nothing. */
  serve(call: Call, route: string, turn: () => void): void {
    this.#continue({ call, route, isEnded: false }, turn);
  }

  /** Returns a callback that belongs to the current request, whenever it is called. */
  bind<Values extends unknown[]>(callback: (...values: Values) => void): (...values: Values) => void {
    const read = this.#current;
    return read === null ? callback : (...values) => this.#continue(read, () => callback(...values));
  }

  /**
   * Wraps a service whose work many requests share. If it were ended with one of them, the others would wait for ever.
   * The first function among the arguments of a method receives the result, and belongs to the request again.
   */
  shared<Service extends object>(service: Service): Service {
    const wrap =
      (method: (...values: unknown[]) => unknown) =>
      (...values: unknown[]): unknown => {
        const done = values.find(isFunction);
        const given = done === undefined ? values : values.with(values.indexOf(done), this.bind(done));
        return this.#runFor(null, () => method.apply(service, given));
      };
    return new Proxy(service, {
      get(_, key) {
        const member: unknown = Reflect.get(service, key);
        return isFunction(member) ? wrap(member) : member;
      },
    });
  }

  #continue(read: Read, turn: () => void): void {
    if (read.isEnded) return;
    try {
      this.#runFor(read, turn);
    } catch (error) {
      if (!(error instanceof ReadEnded)) throw error;
      read.isEnded = true;
      const fields = { route: read.route, blocked_ms: String(Math.round(this.#blockedMs)) };
      this.#sources.warn('ended a request, because reading has blocked the API for too long', fields);
      read.call.refuse({ code: 'overloaded', message: tooLong });
    }
  }

  #runFor<Result>(read: Read | null, work: () => Result): Result {
    const outer = this.#current;
    this.#current = read;
    try {
      return work();
    } finally {
      this.#current = outer;
    }
  }
}

const isFunction = (value: unknown): value is (...values: unknown[]) => unknown => typeof value === 'function';
