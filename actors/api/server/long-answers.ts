import { indentJson } from '../../../src/encoding/json-writer.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { jsonAnswer } from './answers.ts';
import type { Call } from './call.ts';
import type { Clock } from './clock.ts';
import type { AnswerHead, Header } from './http.ts';

export const limits = {
  /**
   * A backup or long list is aborted if its client reads nothing for `responseStallTimeoutMs`, or after
   * `responseTimeoutMs` in total.
   */
  responseStallTimeoutMs: 30_000,
  responseTimeoutMs: 3_600_000,
  /** How often a response checks whether it may continue. */
  obstacleCheckMs: 250,
  /** Length of job JSON, in characters, that a list produces without interruption. */
  listingTurnCharacters: 256 << 10,
} as const;

/** Produces a response body while it is being sent. */
export interface ChunkSource {
  /** Produces the next piece. Null if the body is complete. */
  next(): Uint8Array | null;
  /** Returns why the response must be cut off, or null. It is also called while the client reads nothing. */
  readonly findObstacle?: () => string | null;
  /**
   * Called once, after the last call of `next`. If the server has cut off the response, `cutOff` contains the reason.
   * It is null if the response is complete or the client has disconnected.
   */
  finished(cutOff: string | null): void;
}

/** Sends a response piece by piece, as fast as the client reads it. A client that is too slow is disconnected. */
export function sendChunks(call: Call, { after }: Pick<Clock, 'after'>, head: AnswerHead, pieces: ChunkSource): void {
  const stream = call.stream(head);
  let isOver = false;
  const over = (cutOff: string | null): void => {
    if (isOver) return;
    isOver = true;
    cancelLimit();
    cancelStall();
    cancelCheck();
    pieces.finished(cutOff);
  };
  const cut = (reason: string): void => {
    over(reason);
    stream.cut();
  };
  const cutAfter = (delayMs: number, reason: string): (() => void) => after(delayMs, () => cut(reason));
  let cancelCheck = (): void => undefined;
  const checkLater = (findObstacle: () => string | null): void => {
    cancelCheck = after(limits.obstacleCheckMs, () => {
      const obstacle = findObstacle();
      if (obstacle === null) checkLater(findObstacle);
      else cut(obstacle);
    });
  };
  if (pieces.findObstacle !== undefined) checkLater(pieces.findObstacle);
  const cancelLimit = cutAfter(
    limits.responseTimeoutMs,
    `the response took longer than ${limits.responseTimeoutMs} ms`,
  );
  let cancelStall = (): void => undefined;
  call.onAborted(() => over(null));
  const sendNext = (): void => {
    if (isOver) return;
    cancelStall();
    const piece = pieces.next();
    if (piece === null) {
      over(null);
      stream.end();
      return;
    }
    if (piece.length > 0) stream.write(piece);
    cancelStall = cutAfter(
      limits.responseStallTimeoutMs,
      `the client received no data for ${limits.responseStallTimeoutMs} ms`,
    );
    stream.whenReady(sendNext);
  };
  sendNext();
}

/**
 * Responds with a JSON list. A long list is produced in pieces, as fast as the client reads it. If 100,000 jobs were
 * written in one go, other requests would be blocked for seconds, and the text would need a lot of memory.
 * `items` are JSON texts that are produced on demand. `total` is the length of the whole list, even if only one page of
 * it is sent.
 */
export function answerList(
  call: Call,
  clock: Pick<Clock, 'after'>,
  total: number,
  items: Iterable<string>,
  /** Returns additional headers. Called when the first items have been read. `isWhole`: whether these are all items. */
  moreHeaders: (isWhole: boolean) => readonly Header[] = () => [],
): void {
  const list = new ListText(items, call.query.has('pretty'));
  const first = list.next();
  const headers: readonly Header[] = [['X-Total-Count', String(total)], ...moreHeaders(list.isWhole)];
  const answer = jsonAnswer(200, first, false, headers);
  if (list.isWhole) {
    call.answer(answer);
    return;
  }
  let waiting: string | null = first;
  const next = (): Uint8Array | null => {
    const text = waiting ?? (list.isWhole ? null : list.next());
    waiting = null;
    return text === null ? null : Buffer.from(text);
  };
  sendChunks(call, clock, answer, { next, finished: () => undefined });
}

/** Like `map`, but only converts each item when it is needed. */
export function* mapLazily<From, To>(items: Iterable<From>, convert: (item: From) => To): Generator<To> {
  for (const item of items) yield convert(item);
}

/** Writes a JSON list in chunks of `jobLimits.jobsPerListingTurn` items, or fewer if they are large. */
class ListText {
  readonly #items: Iterator<string>;
  readonly #isPretty: boolean;
  #upcoming: IteratorResult<string>;
  #isBegun = false;

  constructor(items: Iterable<string>, isPretty: boolean) {
    this.#items = items[Symbol.iterator]();
    this.#isPretty = isPretty;
    this.#upcoming = this.#items.next();
  }

  /** True if the closing bracket has been written. */
  get isWhole(): boolean {
    return this.#isBegun && this.#upcoming.done === true;
  }

  next(): string {
    const texts: string[] = [];
    let left: number = limits.listingTurnCharacters;
    while (texts.length < jobLimits.jobsPerListingTurn && left > 0 && this.#upcoming.done !== true) {
      texts.push(this.#upcoming.value);
      left -= this.#upcoming.value.length;
      this.#upcoming = this.#items.next();
    }
    const compact = `[${texts.join(',')}]`;
    const list = this.#isPretty ? indentJson(compact) : compact;
    // Each chunk is formatted as a separate list, so the brackets between two chunks are replaced by a comma.
    const from = this.#isBegun ? `,${list.slice(1)}` : list;
    this.#isBegun = true;
    return this.isWhole ? from : from.slice(0, this.#isPretty ? -'\n]'.length : -']'.length);
  }
}
