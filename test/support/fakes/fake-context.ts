import { assert } from '../../../src/common/assert.ts';
import { type MonoMs, monoMs, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { exitCodes } from '../../../src/runtime/exit-codes.ts';
import type {
  Actor,
  ActorDefinition,
  AskOutcome,
  Context,
  Logger,
  LogLevel,
  Ref,
  ReplyToken,
} from '../../../src/runtime/types.ts';

export interface SentMessage {
  readonly to: Ref<never>;
  readonly message: unknown;
}

/** A request that the actor sent with `ask`. `answer` passes the outcome to the actor in a new turn. */
export interface MadeAsk {
  readonly to: Ref<never>;
  readonly message: unknown;
  readonly timeoutMs: number;
  answer(outcome: AskOutcome<unknown>): void;
}

export interface LoggedLine {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/**
 * Initial time of the wall clock: 2024-01-15T10:20:30Z. The monotonic clock doesn't start at 0, so that tests can
 * detect code that expects this.
 */
export const startWallMs = 1_705_314_030_000;
const startMonoMs = 1_000;

/**
 * Runs a single actor in virtual time and records all of its effects. There are no other actors. Each turn ends with
 * `endOfBatch` and `check`, as if it were a separate batch.
 */
export class ActorHarness<Message> {
  readonly sent: SentMessage[] = [];
  readonly asks: MadeAsk[] = [];
  readonly replies: { readonly token: ReplyToken; readonly reply: unknown }[] = [];
  readonly lines: LoggedLine[] = [];
  readonly counters = new Map<string, number>();
  readonly gauges = new Map<string, number>();
  readonly context: Context<Message>;
  isReady = false;
  stoppedNode: { readonly exitCode: number; readonly message: string } | null = null;

  #wallStartMs: number;
  #elapsedMs = 0;
  #inTurn = false;
  #isStopTaken = false;
  #nextAskId = 1;
  #actor: Actor<Message> | null = null;
  readonly #timers = new Map<string, number>();
  readonly #alarms = new Set<{ readonly at: number; readonly fire: () => void }>();
  readonly #turns: (() => void)[] = [];
  readonly #waiting: { readonly holds: () => boolean; readonly resolve: () => void }[] = [];

  constructor(name = 'under-test', wallStartMs: number = startWallMs) {
    this.#wallStartMs = wallStartMs;
    this.context = this.#createContext({ actor: name, node: null });
  }

  start<Config, Ports>(definition: ActorDefinition<Message, Config, Ports>, config: Config, ports: Ports): void {
    assert(this.#actor === null, 'a harness must start only one actor');
    this.#turn(() => {
      this.#actor = definition.start(this.context, config, ports);
    });
  }

  /** Delivers one message as one turn. */
  deliver(message: Message): void {
    this.#turn(() => this.#running().receive(message, null));
  }

  /** Delivers a request that expects a reply. The reply is added to `replies` with the returned token. */
  deliverAsk(message: Message, node: ReplyToken['to']['node'] = null): ReplyToken {
    const token: ReplyToken = { to: { actor: 'asker', node }, askId: this.#nextAskId++ };
    this.#turn(() => this.#running().receive(message, token));
    return token;
  }

  peerStarted(actor: string): void {
    this.#turn(() => this.#running().peerStarted?.(actor));
  }

  /** Stops the actor. Resolves when it has stopped. */
  stop(): Promise<void> {
    return new Promise((resolve) => this.#turn(() => this.#running().stop?.(resolve)));
  }

  /** A timer for simulated ports. It fires in virtual time, but outside of the actor's turns. */
  after(delayMs: number, fire: () => void): { cancel(): void } {
    const alarm = { at: startMonoMs + this.#elapsedMs + delayMs, fire };
    this.#alarms.add(alarm);
    return { cancel: () => this.#alarms.delete(alarm) };
  }

  /**
   * Advances both clocks. Timers that become due fire in order, each at its own time. `afterEach` is called after each of
   * them, for example to respond to the messages that the actor has sent.
   */
  advance(durationMs: number, afterEach: () => void = () => undefined): void {
    const endAt = startMonoMs + this.#elapsedMs + durationMs;
    for (let due = this.#nextDue(endAt); due !== undefined; due = this.#nextDue(endAt)) {
      this.#elapsedMs = Math.max(this.#elapsedMs, due.at - startMonoMs);
      due.fire();
      afterEach();
    }
    this.#elapsedMs = endAt - startMonoMs;
  }

  /** How long it takes until the actor's next timer is due, in ms. Infinite if there is none. */
  get timerDelayMs(): number {
    return Math.min(...this.#timers.values()) - startMonoMs - this.#elapsedMs;
  }

  /**
   * Simulates that the process was suspended: the clocks advance, but no timer fires before the next call of `advance`.
   */
  standStill(durationMs: number): void {
    this.#elapsedMs += durationMs;
  }

  /** Simulates that a user sets the wall clock. The monotonic clock doesn't change, and no timer fires. */
  setWallClock(nowMs: number): void {
    this.#wallStartMs = nowMs - this.#elapsedMs;
  }

  /** Returns all messages that were sent so far, or only those to one actor. */
  messages<Type = unknown>(actor?: string): Type[] {
    return this.sent
      .filter(({ to }) => actor === undefined || to.actor === actor)
      .map(({ message }) => message as Type);
  }

  /** Returns the messages that were sent since the last call. */
  takeMessages<Type = unknown>(): Type[] {
    return this.sent.splice(0).map(({ message }) => message as Type);
  }

  /**
   * Returns the name of the exit code and the first sentence of the message with which the actor has stopped the node.
   * Returns null if the node isn't stopped, and if this is not the first call since then.
   */
  takeStop(): string | null {
    if (this.stoppedNode === null || this.#isStopTaken) return null;
    this.#isStopTaken = true;
    const { exitCode, message } = this.stoppedNode;
    const [name = exitCode] = Object.entries(exitCodes).find(([, code]) => code === exitCode) ?? [];
    return `the node stops (${name}): ${message.split(/[;.] |: (?!the stored record)/)[0]}`;
  }

  /**
   * Resolves after the turn in which `holds` becomes true. This is for actors with real ports, whose callbacks can
   * arrive at any time.
   */
  until(holds: () => boolean): Promise<void> {
    if (holds()) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ holds, resolve }));
  }

  /** Returns the earliest timer or alarm that is due by `endAt`. Alarms are also removed. */
  #nextDue(endAt: number): { readonly at: number; readonly fire: () => void } | undefined {
    const timers = [...this.#timers].map(([key, at]) => ({ at, fire: () => this.#fireTimer(key) }));
    const [due] = [...timers, ...this.#alarms].filter(({ at }) => at <= endAt).sort((a, b) => a.at - b.at);
    if (due !== undefined) this.#alarms.delete(due);
    return due;
  }

  #fireTimer(key: string): void {
    this.#timers.delete(key);
    this.#turn(() => this.#running().timer?.(key));
  }

  #running(): Actor<Message> {
    assert(this.#actor !== null, 'the actor must have been started');
    return this.#actor;
  }

  /** Runs a turn. If another turn is in progress, the new one starts after it, because turns must not overlap. */
  #turn(turn: () => void): void {
    this.#turns.push(turn);
    if (this.#inTurn) return;
    this.#inTurn = true;
    try {
      for (let next = this.#turns.shift(); next !== undefined; next = this.#turns.shift()) {
        next();
        this.#actor?.endOfTurn?.();
        this.#actor?.endOfBatch?.();
        this.#actor?.check?.();
      }
    } finally {
      this.#inTurn = false;
    }
    for (const waiter of this.#waiting.filter(({ holds }) => holds())) {
      this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
      waiter.resolve();
    }
  }

  #createContext(self: Ref<Message>): Context<Message> {
    const monoNow = (): MonoMs => monoMs(startMonoMs + this.#elapsedMs);
    const wallNow = (): WallMs => wallMs(this.#wallStartMs + this.#elapsedMs);
    const send = <To>(to: Ref<To>, message: To): void => {
      this.sent.push({ to, message: structuredClone(message) });
    };
    return {
      self,
      // Not random. Tests that need random numbers pass a seed to the core.
      random: { below: () => 0 },
      log: this.#createLogger(),
      wallNow,
      wallNowNs: () => wallNsOf(wallNow()),
      monoNow,
      send,
      sendSoon: send,
      sendWithin: (_delayMs, to, message) => send(to, message),
      ask: (to, message, timeoutMs, done) => {
        const answer = (outcome: AskOutcome<unknown>): void => this.#turn(() => done(outcome as never));
        this.asks.push({ to, message: structuredClone(message), timeoutMs, answer });
      },
      reply: (token, reply) => {
        assert(!this.replies.some((given) => given.token.askId === token.askId), 'a request must get only one reply');
        this.replies.push({ token, reply: structuredClone(reply) });
      },
      arm: (key, at) => {
        this.#timers.set(key, at);
      },
      disarm: (key) => {
        this.#timers.delete(key);
      },
      ready: () => {
        assert(!this.isReady, '`ready` must be called only once');
        this.isReady = true;
      },
      count: (name, by = 1) => {
        this.counters.set(name, (this.counters.get(name) ?? 0) + by);
      },
      gauge: (name, value) => {
        this.gauges.set(name, value);
      },
      enter: (turn) => this.#turn(turn),
      stopNode: (exitCode, message) => {
        this.stoppedNode = { exitCode, message };
      },
    };
  }

  #createLogger(): Logger {
    const at =
      (level: LogLevel) =>
      (message: string, fields: Readonly<Record<string, unknown>> = {}): void => {
        this.lines.push({ level, message, fields });
      };
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), fatal: at('fatal') };
  }
}
