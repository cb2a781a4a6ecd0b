import type {
  AnswerHead,
  AnswerStream,
  Exchange,
  HttpAnswer,
  HttpHandler,
  HttpRequest,
  RequestLine,
  WebSocketListener,
} from './http.ts';

export const limits = {
  /** Maximum total size of request bodies in memory, in bytes. Beyond that, requests get status 503. */
  bufferedBodyBytes: 512 << 20,
  /**
   * How much of an oversized request body is discarded before the 413 response. A body without a length then loses its connection.
   */
  discardedBodyBytes: 64 << 20,
  /** Like `bufferedBodyBytes`, for inbound requests. They are counted separately, so that they can't block the API. */
  bufferedInboundBytes: 128 << 20,
  /** The part of this that the requests to the URL of one job may use, so that they can't block other jobs. */
  bufferedBytesPerUrl: 48 << 20,
  /** The same for all unknown URLs together. Their bodies are read too, because this server may not know a new URL yet. */
  bufferedUnknownUrlBytes: 8 << 20,
  /**
   * Time limit for the body of a request to the URL of a job, which may be output that is still being written. Then the
   * response is 408, and the connection is closed.
   */
  inboundBodyMs: 240_000,
  /** The same for other inbound requests. */
  unknownUrlBodyMs: 10_000,
} as const;

/**
 * If `SMALL_TOGETHER` chunks in a row have less than `SMALL_BYTES` bytes, they are joined, because each chunk needs
 * several hundred additional bytes of memory.
 */
const SMALL_BYTES = 1_024;
const SMALL_TOGETHER = 256;

interface Budget {
  take(bytes: number): boolean;
  give(bytes: number): void;
}

/** Limits the memory for the request bodies of all clients together. */
class BodyBudget implements Budget {
  readonly #maxBytes: number;
  #heldBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  take(bytes: number): boolean {
    if (this.#heldBytes + bytes > this.#maxBytes) return false;
    this.#heldBytes += bytes;
    return true;
  }

  give(bytes: number): void {
    this.#heldBytes -= bytes;
  }
}

/** Limits the memory for the bodies of inbound requests, in total and for each URL. */
class InboundBudget {
  readonly #total = new BodyBudget(limits.bufferedInboundBytes);
  /** Only has the URLs whose requests hold memory. */
  readonly #heldBytes = new Map<string | null, number>();

  /** `url`: null for all URLs that no job has. */
  of(url: string | null): Budget {
    const maxBytes = url === null ? limits.bufferedUnknownUrlBytes : limits.bufferedBytesPerUrl;
    return {
      take: (bytes) => {
        const heldBytes = (this.#heldBytes.get(url) ?? 0) + bytes;
        if (heldBytes > maxBytes || !this.#total.take(bytes)) return false;
        this.#heldBytes.set(url, heldBytes);
        return true;
      },
      give: (bytes) => {
        const heldBytes = (this.#heldBytes.get(url) ?? 0) - bytes;
        this.#total.give(bytes);
        if (heldBytes === 0) this.#heldBytes.delete(url);
        else this.#heldBytes.set(url, heldBytes);
      },
    };
  }
}

/** Collects the body of one request. If it is too large, all of it is discarded or, with `isCut`, its beginning. */
export class BodyBuffer {
  readonly line: RequestLine;
  readonly limitBytes: number;
  /** Ends an inbound request if its body is late. Undefined for other requests, and when the body has ended. */
  deadline: NodeJS.Timeout | undefined;
  readonly #budget: Budget;
  readonly #isCut: boolean;
  #chunks: Uint8Array[] = [];
  /** Number of small chunks at the end of `#chunks`. */
  #small = 0;
  #heldBytes = 0;
  #discardedBytes = 0;
  #refusal: 'too_large' | 'overloaded' | null = null;

  constructor(line: RequestLine, limitBytes: number, budget: Budget, isCut: boolean) {
    this.line = line;
    this.#isCut = isCut;
    this.limitBytes = limitBytes;
    this.#budget = budget;
  }

  /** Why the body is refused. Null if everything that has arrived so far was stored. */
  get refusal(): 'too_large' | 'overloaded' | null {
    return this.#refusal;
  }

  /** True if so much of the body was discarded that it isn't worthwhile to read the rest. */
  get isEndless(): boolean {
    return this.#discardedBytes > limits.discardedBodyBytes;
  }

  /** Copies the chunk, because the HTTP server reuses its memory. */
  add(chunk: Uint8Array): void {
    if (this.#isCut) this.#dropBeginning(chunk.length);
    const tooLarge = !this.#isCut && this.#heldBytes + chunk.length > this.limitBytes;
    if (this.#refusal === null && (tooLarge || !this.#budget.take(chunk.length))) {
      this.#discard();
      this.#refusal = tooLarge ? 'too_large' : 'overloaded';
    }
    if (this.#refusal !== null) {
      this.#discardedBytes += chunk.length;
      return;
    }
    this.#heldBytes += chunk.length;
    this.#chunks.push(chunk.slice());
    this.#small = chunk.length < SMALL_BYTES ? this.#small + 1 : 0;
    if (this.#small < SMALL_TOGETHER) return;
    this.#chunks.push(Buffer.concat(this.#chunks.splice(-SMALL_TOGETHER)));
    this.#small = 0;
  }

  bytes(): Uint8Array {
    const [only] = this.#chunks;
    const all = only !== undefined && this.#chunks.length === 1 ? only : Buffer.concat(this.#chunks);
    return all.length > this.limitBytes ? all.subarray(-this.limitBytes) : all;
  }

  /** Drops the chunks that are no longer needed when this many bytes are added. */
  #dropBeginning(addedBytes: number): void {
    for (let [first] = this.#chunks; first !== undefined; [first] = this.#chunks) {
      if (this.#heldBytes + addedBytes - first.length < this.limitBytes) break;
      this.#chunks.shift();
      this.#heldBytes -= first.length;
      this.#budget.give(first.length);
    }
    this.#small = Math.min(this.#small, this.#chunks.length);
  }

  /** Called when no more of the body is needed. Can be called repeatedly. */
  release(): void {
    clearTimeout(this.deadline);
    this.deadline = undefined;
    this.#discard();
  }

  #discard(): void {
    this.#budget.give(this.#heldBytes);
    this.#heldBytes = 0;
    this.#chunks = [];
    this.#small = 0;
  }
}

/** Sends the response to one request. */
export interface ResponseTransport {
  send(answer: HttpAnswer, closesConnection: boolean): void;
  begin(head: AnswerHead): BodySink;
  /** The address of the client. Only available until the response is sent. */
  address(): string;
  isFromOwnUser(): boolean;
  /** Opens a WebSocket and passes its events to the listener. Null if the client has not requested a WebSocket. */
  readonly upgrade: ((listener: WebSocketListener) => void) | null;
}

/** A response body that is being sent. No method may be called after `end`, `cut` or the client's disconnect. */
export interface BodySink {
  write(chunk: Uint8Array): void;
  readonly isBehind: boolean;
  /** Calls `drained` once, when the client has received everything that was written. */
  onDrained(drained: () => void): void;
  end(): void;
  cut(): void;
}

/** Makes sure that each request gets exactly one response, or none if the client has disconnected. */
export class PendingResponse {
  readonly #transport: ResponseTransport;
  readonly #ended: () => void;
  readonly #abortListeners: (() => void)[] = [];
  #isOpen = true;
  #address: string | undefined;
  /** The response body that is being sent in pieces. Null if no such response has begun. */
  #sink: BodySink | null = null;

  /** `ended` is called once, when the response is complete or the client has disconnected. */
  constructor(transport: ResponseTransport, ended: () => void) {
    this.#transport = transport;
    this.#ended = ended;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /**
   * Sends the response. If a response in pieces has already begun, an error can no longer be reported, so the
   * connection is closed.
   */
  answer(answer: HttpAnswer, closesConnection = false): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    if (this.#sink === null) this.#transport.send(answer, closesConnection);
    else this.#sink.cut();
    this.#ended();
  }

  stream(head: AnswerHead): AnswerStream {
    if (this.#isOpen && this.#sink === null) this.#sink = this.#transport.begin(head);
    const sink = this.#sink;
    const ifOpen = (act: (sink: BodySink) => void): void => {
      if (this.#isOpen && sink !== null) act(sink);
    };
    return {
      write: (chunk) => ifOpen((open) => open.write(chunk)),
      get isBehind() {
        return sink?.isBehind === true;
      },
      whenReady: (ready) =>
        ifOpen((open) => {
          // With a fast client, Node.js reports `drain` without returning to the event loop. A long response would then
          // block the thread until its end.
          const inNextTurn = (): void => void setImmediate(() => ifOpen(() => ready()));
          if (open.isBehind) open.onDrained(inNextTurn);
          else inNextTurn();
        }),
      end: () => this.#endBody((open) => open.end()),
      cut: () => this.#endBody((open) => open.cut()),
    };
  }

  #upgrade(upgrade: (listener: WebSocketListener) => void, listener: WebSocketListener): void {
    if (!this.#isOpen || this.#sink !== null) return;
    this.#isOpen = false;
    upgrade(listener);
    this.#ended();
  }

  #endBody(end: (sink: BodySink) => void): void {
    if (!this.#isOpen || this.#sink === null) return;
    this.#isOpen = false;
    end(this.#sink);
    this.#ended();
  }

  aborted(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    for (const listener of this.#abortListeners) listener();
    this.#ended();
  }

  onAborted(listener: () => void): void {
    this.#abortListeners.push(listener);
  }

  exchange(request: HttpRequest): Exchange {
    const { upgrade } = this.#transport;
    return {
      request,
      answer: (answer) => this.answer(answer),
      stream: (head) => this.stream(head),
      address: () => (this.#isOpen ? this.#readAddress() : ''),
      isFromOwnUser: this.#transport.isFromOwnUser,
      upgrade: upgrade === null ? null : (listener) => this.#upgrade(upgrade, listener),
      onAborted: (listener) => this.onAborted(listener),
    };
  }

  /** Both the check of a token and the audit log need it. */
  #readAddress(): string {
    this.#address ??= shortAddress(this.#transport.address());
    return this.#address;
  }
}

/**
 * Returns an IPv4 address in its usual form. A socket that accepts both IP versions reports it as an IPv6 address,
 * which uWebSockets.js doesn't abbreviate.
 */
function shortAddress(address: string): string {
  const [, high, low] = /^(?:0{1,4}:){5}ffff:([0-9a-f]{4}):([0-9a-f]{4})$/.exec(address) ?? [];
  if (high === undefined || low === undefined) return address.replace(/^::ffff:(?=\d+\.)/, '');
  return [high.slice(0, 2), high.slice(2), low.slice(0, 2), low.slice(2)]
    .map((byte) => Number.parseInt(byte, 16))
    .join('.');
}

type RequestHead = Omit<HttpRequest, 'body'>;

const NO_BODY = new Uint8Array(0);

/**
 * The common part of both HTTP servers: counts open requests, limits request bodies, calls the handler, and waits for
 * open requests at shutdown.
 */
export class RequestIntake {
  readonly #handler: HttpHandler;
  readonly #budget = new BodyBudget(limits.bufferedBodyBytes);
  readonly #inboundBudget = new InboundBudget();
  #openRequests = 0;
  #drained: (() => void) | null = null;

  constructor(handler: HttpHandler) {
    this.#handler = handler;
  }

  /** Begins a request. It counts as open until it has a response or the client has disconnected. */
  open(transport: ResponseTransport): PendingResponse {
    this.#openRequests += 1;
    return new PendingResponse(transport, () => {
      this.#openRequests -= 1;
      this.#checkDrained();
    });
  }

  /** Calls `serve`. If it throws, sends an error response. */
  guard(pending: PendingResponse, serve: () => void): void {
    try {
      serve();
    } catch (error) {
      pending.answer(this.#handler.failed(error));
    }
  }

  /**
   * If the headers announce a body that is far too long, sends an error at once, and returns true. The connection stays open
   * while the body is discarded. Otherwise, a client that is still sending would get EPIPE instead of the response.
   */
  refuseDeclared(pending: PendingResponse, line: RequestLine, declaredBytes: number, limitBytes: number): boolean {
    if (declaredBytes <= limits.discardedBodyBytes || declaredBytes <= limitBytes) return false;
    pending.answer(this.#handler.refuseBody('too_large', limitBytes, line));
    return true;
  }

  bodyBuffer(pending: PendingResponse, line: RequestLine, limitBytes: number): BodyBuffer {
    const { method, target } = line;
    const isInbound = this.#handler.isInbound?.(method, target) === true;
    const isCut = isInbound && this.#handler.isBodyCut?.(method, target) === true;
    const url = isInbound && limitBytes > 0 ? (this.#handler.findJobUrl?.(method, target) ?? null) : null;
    const body = new BodyBuffer(line, limitBytes, isInbound ? this.#inboundBudget.of(url) : this.#budget, isCut);
    pending.onAborted(() => body.release());
    const giveUp = (): void => {
      body.release();
      pending.answer(this.#handler.refuseBody('too_slow', limitBytes, line), true);
    };
    if (isInbound) body.deadline = setTimeout(giveUp, url === null ? limits.unknownUrlBodyMs : limits.inboundBodyMs);
    return body;
  }

  /**
   * Adds a part of the body. Returns true if a response was already sent, so that the rest of the body isn't needed.
   */
  receive(pending: PendingResponse, body: BodyBuffer, chunk: Uint8Array): boolean {
    if (!pending.isOpen) return true;
    body.add(chunk);
    if (!body.isEndless) return false;
    body.release();
    pending.answer(this.#handler.refuseBody(body.refusal ?? 'too_large', body.limitBytes, body.line), true);
    return true;
  }

  /** Called when the body is complete. If the route accepts no body, the handler gets an empty one. */
  received(pending: PendingResponse, body: BodyBuffer, head: () => RequestHead): void {
    if (!pending.isOpen) return;
    if (body.limitBytes === 0) this.handle(pending, head(), NO_BODY);
    else if (body.refusal !== null) pending.answer(this.#handler.refuseBody(body.refusal, body.limitBytes, body.line));
    else this.handle(pending, head(), body.bytes());
    body.release();
  }

  handle(pending: PendingResponse, head: RequestHead, body: Uint8Array = NO_BODY): void {
    const { method, target, headers, allHeaders } = head;
    this.guard(pending, () => this.#handler.handle(pending.exchange({ method, target, headers, allHeaders, body })));
  }

  /** Calls `done` when no request is open. */
  drain(done: () => void): void {
    this.#drained = done;
    this.#checkDrained();
  }

  #checkDrained(): void {
    if (this.#drained === null || this.#openRequests > 0) return;
    const done = this.#drained;
    this.#drained = null;
    done();
  }
}
