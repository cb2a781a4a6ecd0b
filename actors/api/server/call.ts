import type { WallMs } from '../../../src/common/units.ts';
import { secondOf } from '../../../src/encoding/json-time.ts';
import type { Caller } from '../access/authentication.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import { emptyError, jsonAnswer, jsonError, textError } from './answers.ts';
import { sentenceOf } from './errors.ts';
import type { AnswerHead, AnswerStream, Exchange, Header, HttpAnswer, HttpRequest } from './http.ts';
import type { Failure } from './outcomes.ts';
import type { Query } from './query.ts';

/**
 * Returns the error message for the user. If the error was caused by a missing leader, the message says since when
 * there is none.
 */
export function messageOf(
  { code, message, explanation = message }: Failure,
  cluster: Pick<ClusterView, 'leaderlessSince'>,
): string {
  if (explanation !== '') return explanation;
  const sinceMs = cluster.leaderlessSince();
  const isAboutLeader = code === 'no_leader' || code === 'leader_unknown' || code === 'not_ready';
  return sinceMs === null || !isAboutLeader ? sentenceOf(code) : noLeaderSentence(sinceMs);
}

const noLeaderSentence = (sinceMs: WallMs): string =>
  `There has been no leader since ${secondOf(sinceMs)}: no jobs start, and nothing can be changed, until a majority of the servers responds.`;

/** Serves the parts of a batch. */
export interface PartHandler {
  isBatchable(method: string, target: string): boolean;
  handle(part: Exchange): void;
}

/** A request, and the methods that respond to it. */
export class Call {
  readonly request: HttpRequest;
  readonly query: Query;
  /** The client that sent the request. Null if the route is open to everyone and the client sent no token. */
  readonly caller: Caller | null;
  readonly #exchange: Exchange;
  readonly #headers: readonly Header[];
  readonly #describe: (failure: Failure) => string;
  readonly #parts: PartHandler;
  #hasResponded = false;

  constructor(
    exchange: Exchange,
    query: Query,
    headers: readonly Header[],
    caller: Caller | null,
    /** Returns the error message for the user. */
    describe: (failure: Failure) => string,
    parts: PartHandler,
  ) {
    this.caller = caller;
    this.request = exchange.request;
    this.query = query;
    this.#exchange = exchange;
    this.#headers = headers;
    this.#describe = describe;
    this.#parts = parts;
  }

  canPerform(method: string, target: string): boolean {
    return this.#parts.isBatchable(method, target);
  }

  /** Handles a part of a batch like a request that the same client has sent. */
  perform(request: Omit<HttpRequest, 'headers'>, answer: (answer: HttpAnswer) => void): void {
    const exchange = this.#exchange;
    let isAnswered = false;
    this.#parts.handle({
      request: { headers: this.request.headers, ...request },
      isInBatch: true,
      answer(given) {
        if (isAnswered) return;
        isAnswered = true;
        answer(given);
      },
      stream() {
        throw new Error('a part of a batch must send its response at once');
      },
      address: () => exchange.address(),
      isFromOwnUser: () => exchange.isFromOwnUser(),
      upgrade: null,
      onAborted: (listener) => exchange.onAborted(listener),
    });
  }

  get isInBatch(): boolean {
    return this.#exchange.isInBatch === true;
  }

  /** Sends the response. The `headers` that were passed to the constructor are added to it. */
  answer(answer: HttpAnswer): void {
    this.#hasResponded = true;
    this.#exchange.answer({ ...answer, headers: [...answer.headers, ...this.#headers] });
  }

  /** Whether the response was sent, or has begun. */
  get hasResponded(): boolean {
    return this.#hasResponded;
  }

  /** The address of the client. Empty after the response was sent. */
  get address(): string {
    return this.#exchange.address();
  }

  /** Turns the connection into a WebSocket. Null if the client has not requested that. */
  get upgrade(): Exchange['upgrade'] {
    return this.#exchange.upgrade;
  }

  /** Begins a response that is sent in pieces. */
  stream(head: AnswerHead): AnswerStream {
    this.#hasResponded = true;
    return this.#exchange.stream({ ...head, headers: [...head.headers, ...this.#headers] });
  }

  /** Sends JSON. It is indented if the query contains `pretty`, with any value. */
  json(status: number, compact: string | Uint8Array, headers: readonly Header[] = []): void {
    this.answer(jsonAnswer(status, compact, this.query.has('pretty'), headers));
  }

  /** Sends an error without a body, as Dkron does for most errors. */
  fail(failure: Failure): void {
    this.answer(emptyError(failure.code, this.messageOf(failure)));
  }

  /** Sends an error whose body is only the message, as Dkron does if a job can't be saved. */
  explain(failure: Failure): void {
    const { code, message, explanation, field } = failure;
    this.answer(textError(code, message || this.messageOf(failure), explanation, field));
  }

  /** Sends an error with a message in the body, for routes that Dkron doesn't have. */
  refuse(failure: Failure): void {
    this.answer(jsonError(failure.code, this.messageOf(failure), failure.field));
  }

  messageOf(failure: Failure): string {
    return this.#describe(failure);
  }

  onAborted(listener: () => void): void {
    this.#exchange.onAborted(listener);
  }
}
