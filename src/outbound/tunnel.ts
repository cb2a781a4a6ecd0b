import { type MonoMs, monoMs } from '../common/units.ts';
import {
  bodyCodec,
  encodePlainFrame,
  type Frame,
  type FrameKind,
  FrameReader,
  join,
  joinMessages,
  splitMessages,
} from '../encoding/frames.ts';
import { nodeLimits } from '../state/nodes/limits.ts';
import { LONGEST_RETURN_SPREAD_MS } from '../state/nodes/registration.ts';
import {
  type Hello,
  hello,
  ping,
  type RefusalReason,
  refusal,
  type TunnelMessage,
  tunnelMessage,
  type Welcome,
  welcome,
} from './messages.ts';

export const limits = {
  /** Maximum size of a frame before the welcome, in bytes. It is small because the sender isn't accepted yet. */
  helloBytes: 8 << 10,
  /** Maximum size of a later frame, in bytes. It can contain the longest output of a job. */
  tunnelFrameBytes: 33 << 20,
} as const;

/**
 * After `quietMs` without receiving anything, a side sends a ping, and gives up if there is no response within
 * `answerMs`. The agent waits longer, so that usually only the server asks, and does so for many agents at once.
 */
const timing = {
  busy: { quietMs: { server: 2_000, agent: 2_500 }, answerMs: 4_000 },
  /**
   * Thousands of busy agents would spend more time on pings than on anything else. So in a large fleet, the renewals of
   * the lease take their place. A failure just after a renewal is noticed no later than one just before the next.
   */
  busyAmongMany: { quietMs: { server: nodeLimits.leaseRenewMs + 500, agent: nodeLimits.leaseRenewMs + 1_000 } },
  idle: { quietMs: { server: 18_000, agent: 21_000 }, answerMs: 8_000 },
} as const;

/**
 * After a slow response, a busy connection waits this many times as long for the next one, up to the limit. If it gave up
 * on an overloaded peer, the next handshake would only add to the load. The limit leaves an agent time to find another
 * server before its lease ends.
 */
const patience = { factor: 3, maxAnswerMs: 12_000, decay: 0.9 } as const;

/** An agent splits longer messages. */
export const PIECE_BYTES = 32 << 10;

/** While a response is missing, `tick` must be called at this interval. A later call shows that this side is slow. */
export const TUNNEL_TICK_MS = 500;
/** A server sends the pings for its idle agents together, at this interval. */
const IDLE_PING_STEP_MS = 2_000;

const codecs = {
  hello: bodyCodec(hello),
  welcome: bodyCodec(welcome),
  refusal: bodyCodec(refusal),
  ping: bodyCodec(ping),
  message: bodyCodec(tunnelMessage),
};

export type TunnelEvent =
  | { readonly type: 'hello'; readonly hello: Hello }
  | { readonly type: 'welcome'; readonly welcome: Welcome }
  | { readonly type: 'refusal'; readonly reason: string }
  /** The other side has responded to the request with this number, and to all earlier ones. */
  | { readonly type: 'answered'; readonly number: number }
  /** The other side has sent something invalid. Nothing more can be read. */
  | { readonly type: 'fault' }
  | Exclude<TunnelMessage, Piece>;

type Piece = Extract<TunnelMessage, { type: 'piece' }>;

/** One end of the connection between an outbound agent and a server, inside TLS: its frames and its pings. */
export class Tunnel {
  /** Set by the agent, and sent to the server with each ping. */
  hasWork = false;
  /** Set by the server, and sent to the agent with each ping. It also shows how large the fleet is. */
  spreadMs = 0;
  readonly #side: 'server' | 'agent';
  readonly #reader = new FrameReader(limits.helloBytes);
  /** The beginning of the message that is arriving in each lane. */
  readonly #pieces = new Map<Piece['lane'], Uint8Array[]>();
  #output: Uint8Array[] = [];
  #isOpen = false;
  readonly #createdAtMs: MonoMs;
  #heardAtMs: MonoMs;
  #sentAtMs: MonoMs;
  /** When the request was sent whose response is missing. Null if there is none. */
  #askedAtMs: MonoMs | null = null;
  #lookedAtMs: MonoMs;
  #requests = 0;
  /** The longest recent wait for the other side. It shrinks with each faster response. */
  #slowestMs = 0;
  /** True if messages were sent since the other side was last heard, for example the start of a job. */
  #awaitsReaction = false;
  /** True if data other than pings has arrived since this side last sent anything. */
  #owesReaction = false;

  constructor(side: 'server' | 'agent', nowMs: MonoMs) {
    this.#side = side;
    this.#createdAtMs = nowMs;
    this.#heardAtMs = nowMs;
    this.#sentAtMs = nowMs;
    this.#lookedAtMs = nowMs;
  }

  get heardAtMs(): MonoMs {
    return this.#heardAtMs;
  }

  /** Whether a broken connection must be noticed soon. */
  get isBusy(): boolean {
    return this.hasWork || this.#awaitsReaction;
  }

  /** Called with the time for which this side has waited for the other one, for example until it was welcomed. */
  waited(durationMs: number): void {
    this.#slowestMs = Math.max(durationMs, this.#slowestMs * patience.decay);
  }

  sendHello(given: Hello): void {
    this.#write('hello', codecs.hello.encode(given));
  }

  sendWelcome(given: Welcome, nowMs: MonoMs): void {
    this.#write('welcome', codecs.welcome.encode(given));
    this.#open();
    this.waited(nowMs - this.#createdAtMs);
    this.#heardAtMs = nowMs;
    this.sendPing();
  }

  sendRefusal(reason: RefusalReason): void {
    this.#write('refusal', codecs.refusal.encode({ reason }));
  }

  send(message: TunnelMessage): void {
    this.#write('messages', joinMessages([codecs.message.encode(message)]));
    this.#awaitsReaction = true;
  }

  /** Sends `hasWork` and `spreadMs`. `answers`: the number of the request to which this is the response. */
  sendPing(answers = 0): void {
    this.#ping(false, answers);
  }

  /** Requests a response, and returns the number of the request. */
  ask(nowMs: MonoMs): number {
    if (this.#askedAtMs === null) this.#lookedAtMs = nowMs;
    this.#askedAtMs ??= nowMs;
    return this.requestReceipt();
  }

  /** Like `ask`, without a time limit. The response shows that all earlier messages have arrived. */
  requestReceipt(): number {
    this.#requests += 1;
    this.#ping(true, this.#requests);
    return this.#requests;
  }

  /** Like `ask`, with the time limit of a busy connection. */
  askUrgently(nowMs: MonoMs): number {
    this.#awaitsReaction = true;
    return this.ask(nowMs);
  }

  /** Returns the bytes to send, or null if there are none. */
  takeOutput(nowMs: MonoMs): Uint8Array | null {
    const [first] = this.#output;
    if (first === undefined) return null;
    const bytes = this.#output.length === 1 ? first : join(this.#output);
    this.#output = [];
    this.#sentAtMs = nowMs;
    this.#owesReaction = false;
    return bytes;
  }

  receive(bytes: Uint8Array, nowMs: MonoMs): readonly TunnelEvent[] {
    if (this.#askedAtMs !== null) this.waited(nowMs - this.#askedAtMs);
    this.#heardAtMs = nowMs;
    this.#askedAtMs = null;
    this.#awaitsReaction = false;
    this.#reader.add(bytes);
    const events: TunnelEvent[] = [];
    let hasPing = false;
    for (let frame = this.#reader.next(); frame !== null; frame = this.#reader.next()) {
      const read = typeof frame === 'string' ? null : this.#read(frame);
      if (typeof frame === 'string' || read === null) return [...events, { type: 'fault' }];
      hasPing ||= frame.kind === 'ping';
      events.push(...read);
    }
    this.#owesReaction ||= !hasPing;
    return events;
  }

  /** Sends the pings that are due. Returns false if the other side has been silent for too long. */
  tick(nowMs: MonoMs): boolean {
    const pausedMs = nowMs - this.#lookedAtMs;
    this.#lookedAtMs = nowMs;
    if (this.#askedAtMs !== null) {
      // While this side is suspended or busy, the request or its response may be waiting here. So that time doesn't count.
      this.#askedAtMs = monoMs(this.#askedAtMs + Math.max(0, pausedMs - TUNNEL_TICK_MS));
      return nowMs < this.#askedAtMs + this.#answerMs;
    }
    if (nowMs >= this.#askAtMs) this.ask(nowMs);
    else if (nowMs >= this.#reactAtMs) this.sendPing();
    return true;
  }

  /** When `tick` must be called next. */
  nextDeadline(): MonoMs {
    if (this.#askedAtMs !== null) return monoMs(this.#lookedAtMs + TUNNEL_TICK_MS);
    return monoMs(Math.min(this.#askAtMs, this.#reactAtMs));
  }

  get #answerMs(): number {
    if (!this.isBusy) return timing.idle.answerMs;
    return Math.min(patience.maxAnswerMs, Math.max(timing.busy.answerMs, patience.factor * this.#slowestMs));
  }

  get #busyQuietMs(): Readonly<Record<'server' | 'agent', number>> {
    return timing[this.spreadMs >= LONGEST_RETURN_SPREAD_MS ? 'busyAmongMany' : 'busy'].quietMs;
  }

  get #askAtMs(): number {
    const atMs = this.#heardAtMs + (this.isBusy ? this.#busyQuietMs : timing.idle.quietMs)[this.#side];
    return this.isBusy || this.#side === 'agent' ? atMs : Math.ceil(atMs / IDLE_PING_STEP_MS) * IDLE_PING_STEP_MS;
  }

  /**
   * On a slow line, the requests of the other side wait behind its long message. So while it sends, this side shows
   * that it is alive without being asked.
   */
  get #reactAtMs(): number {
    return this.#owesReaction ? this.#sentAtMs + this.#busyQuietMs.server : Number.POSITIVE_INFINITY;
  }

  #open(): void {
    this.#isOpen = true;
    this.#reader.maxBodyBytes = limits.tunnelFrameBytes;
  }

  #ping(isRequest: boolean, number: number): void {
    this.#write('ping', codecs.ping.encode({ isRequest, number, hasWork: this.hasWork, spreadMs: this.spreadMs }));
  }

  #write(kind: FrameKind, body: Uint8Array): void {
    this.#output.push(encodePlainFrame(kind, body));
  }

  /** Returns null if the frame is invalid, or not allowed at this point. */
  #read({ kind, isSealed, body }: Frame): readonly TunnelEvent[] | null {
    const isServer = this.#side === 'server';
    if (isSealed) return null;
    if (kind === 'refusal' && !isServer) {
      const given = codecs.refusal.decode(body);
      return given && [{ type: 'refusal', reason: given.reason }];
    }
    if (this.#isOpen && kind === 'ping') return this.#readPing(body);
    if (this.#isOpen) return kind === 'messages' ? this.#readMessages(body) : null;
    if (isServer) {
      const given = kind === 'hello' ? codecs.hello.decode(body) : null;
      return given && [{ type: 'hello', hello: given }];
    }
    const given = kind === 'welcome' ? codecs.welcome.decode(body) : null;
    if (given !== null) this.#open();
    return given && [{ type: 'welcome', welcome: given }];
  }

  #readPing(body: Uint8Array): readonly TunnelEvent[] | null {
    const given = codecs.ping.decode(body);
    if (given === null) return null;
    if (this.#side === 'server') this.hasWork = given.hasWork;
    else this.spreadMs = given.spreadMs;
    if (!given.isRequest) return [{ type: 'answered', number: given.number }];
    this.sendPing(given.number);
    return [];
  }

  /** Unknown messages are ignored, because they may be from a later release. */
  #readMessages(body: Uint8Array): readonly TunnelEvent[] | null {
    const messages = splitMessages(body)?.flatMap((message) => codecs.message.decode(message) ?? []);
    return messages?.flatMap((message) => (message.type === 'piece' ? this.#addPiece(message) : message)) ?? null;
  }

  #addPiece({ lane, server, bytes, isLast }: Piece): readonly TunnelEvent[] {
    const pieces = this.#pieces.get(lane) ?? [];
    this.#pieces.set(lane, pieces);
    pieces.push(new Uint8Array(bytes));
    if (bytes.length > PIECE_BYTES || pieces.length > limits.tunnelFrameBytes / PIECE_BYTES) return [{ type: 'fault' }];
    if (!isLast) return [];
    this.#pieces.delete(lane);
    return [{ type: 'relayed', server, message: join(pieces) }];
  }
}
