import { assertNever } from '../../../src/common/assert.ts';
import { TailBuffer } from '../../../src/common/tail-buffer.ts';
import type { AttemptId } from '../../../src/common/units.ts';
import type { Timers } from '../../../src/platform/timers.ts';
import type { AttemptHandle, ProcessIdentity } from '../../../src/state/jobs/executors.ts';
import type { SkippedOutput } from '../core/live-output.ts';
import type { AdoptedAttempt } from '../core/types.ts';
import { Liveness } from './liveness.ts';
import type { AttemptFacts, KeeperEvent, KeeperHello, KeptEnd, LinkToKeeper } from './messages.ts';
import type { Work } from './work.ts';

export const limits = {
  /** A keeper without attempts exits after this time. The next attempt starts a new one. */
  keeperIdleMs: 300_000,
  /** If a keeper can't be started, attempts run in the node for this time. */
  keeperRetryMs: 60_000,
  /** Journalled results are collected for this time, because each message wakes the keeper. */
  forgetDelayMs: 100,
} as const;

/** A keeper that has responded. */
export interface KeeperProcess {
  readonly link: LinkToKeeper;
  readonly hello: KeeperHello;
  /** For messages to people. */
  readonly pid?: string;
  /**
   * Gives the keeper a moment to exit, kills it otherwise, and deletes its files. `done` gets its last error, if any, and
   * a stand-in that has the results which the keeper has left.
   */
  remove(done: (error: string, ended: KeeperProcess | null) => void): void;
}

export interface KeepersPorts {
  /** The keepers that earlier processes of this node have started. */
  readonly older: readonly KeeperProcess[];
  /** The executors whose new attempts run in a keeper. */
  readonly executors: ReadonlySet<string>;
  /** Starts a keeper. `done` is called later, with a text if that has failed. */
  spawn(done: (keeper: KeeperProcess | string) => void): void;
  readonly timers: Timers;
  machineMs(): number;
}

export interface KeptEvents {
  /** The attempt no longer depends on this process. */
  kept(): void;
  started(process: ProcessIdentity | null): void;
  output(chunk: Uint8Array): void;
  skipped(output: SkippedOutput): void;
  ended(end: KeptEnd): void;
  /** The keeper has died. The processes of the attempt may still be running. */
  lost(process: ProcessIdentity | null, error: string): void;
}

interface Connection {
  readonly keeper: KeeperProcess;
  readonly attempts: Set<AttemptId>;
  /** Attempts that the keeper may forget, but doesn't know it yet. */
  readonly journalled: AttemptId[];
  /** Null for a keeper that doesn't answer pings, such as the stand-in for one that has ended. */
  liveness: Liveness | null;
  phase: 'open' | 'closing' | 'removed';
}

interface Attempt {
  readonly facts: AttemptFacts;
  connection: Connection;
  /** Null before it is taken over, and after its end. */
  events: KeptEvents | null;
  process: ProcessIdentity | null;
  /** A copy of the stored output, for clients that begin to follow it. */
  tail: TailBuffer;
  writtenBytes: number;
}

/** The node's side of its keepers. Only the current one gets new work. */
export class Keepers {
  readonly #ports: KeepersPorts;
  readonly #connections = new Set<Connection>();
  readonly #attempts = new Map<string, Attempt>();
  #current: Connection | null = null;
  /** The starts that wait until a keeper has been started, or has responded. */
  readonly #waiting: (() => void)[] = [];
  #isSpawning = false;
  #silenceChanged: () => void = () => undefined;
  #failure = { reason: '', retryAtMs: Number.NEGATIVE_INFINITY };
  #leaseEndMs: number | null = null;
  #cancelIdle: () => void = () => undefined;
  #cancelForget: (() => void) | null = null;
  #closed: (() => void) | null = null;

  constructor(ports: KeepersPorts) {
    this.#ports = ports;
    for (const keeper of ports.older) {
      const connection = this.#add(keeper);
      for (const { facts } of keeper.hello.attempts) this.#track(facts, connection, null);
      if (connection.attempts.size === 0) this.#disconnect(connection);
    }
    if (ports.executors.size > 0) this.#spawn();
  }

  runs(executor: string): boolean {
    return this.#ports.executors.has(executor);
  }

  /** The PIDs of the keepers that don't respond. */
  get silent(): readonly string[] {
    return [...this.#connections].flatMap(({ keeper, liveness }) => (liveness?.isSilent ? [keeper.pid ?? '?'] : []));
  }

  onSilenceChanged(changed: () => void): void {
    this.#silenceChanged = changed;
  }

  has(id: string): boolean {
    return this.#attempts.has(id);
  }

  /** The attempts that older keepers had at the start. Each must be passed to `follow` or `discard`. */
  found(): readonly AdoptedAttempt[] {
    return this.#ports.older.flatMap(({ hello: { attempts, leaseEndMs } }) => {
      const leaseMs = leaseEndMs === null ? null : leaseEndMs - this.#ports.machineMs();
      return attempts.map(({ facts, hasEnded }) => ({ ...facts, hasEnded, leaseMs }));
    });
  }

  /** Starts an attempt in the current keeper. If none can be started, calls `startHere` with the reason instead. */
  start(
    facts: AttemptFacts,
    work: Work,
    events: KeptEvents,
    startHere: (reason: string) => AttemptHandle,
  ): AttemptHandle {
    const begin = (): AttemptHandle =>
      this.#current === null ? startHere(this.#failure.reason) : this.#startIn(this.#current, facts, work, events);
    let handle: AttemptHandle | null = null;
    const earlyStopsMs: number[] = [];
    this.#waiting.push(() => {
      handle = begin();
      for (const graceMs of earlyStopsMs) handle.stop(graceMs);
    });
    this.#startWaiting();
    return {
      stop: (graceMs) => (handle === null ? void earlyStopsMs.push(graceMs) : handle.stop(graceMs)),
      written: () => handle?.written?.() ?? { output: new Uint8Array(0), droppedBytes: 0 },
    };
  }

  #startWaiting(): void {
    if (this.#waiting.length === 0 || this.#isSpawning || this.#closed !== null) return;
    const liveness = this.#current?.liveness;
    if (this.#current === null && this.#ports.machineMs() >= this.#failure.retryAtMs) this.#spawn();
    else if (liveness?.isFresh === false) liveness.ask();
    else for (const begin of this.#waiting.splice(0)) begin();
  }

  /** Takes over an attempt of an older keeper. */
  follow(id: AttemptId, events: KeptEvents): AttemptHandle {
    const attempt = this.#attempts.get(id);
    if (attempt === undefined) {
      this.#ports.timers.after(0, () => events.lost(null, ''));
      return { stop: () => undefined };
    }
    attempt.events = events;
    attempt.connection.keeper.link.send({ type: 'follow', id });
    return handleOf(attempt);
  }

  /** Kills an attempt of an older keeper, and drops its result. */
  discard(id: AttemptId, done: () => void): void {
    const ignore = (): void => undefined;
    const ended = (): void => {
      this.forget(id);
      done();
    };
    this.follow(id, { kept: ignore, started: ignore, output: ignore, skipped: ignore, ended, lost: done }).stop(0);
  }

  /** Called when the result of an attempt is in the journal. Unknown IDs are ignored. */
  forget(id: AttemptId): void {
    const connection = this.#attempts.get(id)?.connection;
    if (connection === undefined) return;
    this.#attempts.delete(id);
    connection.attempts.delete(id);
    connection.journalled.push(id);
    this.#cancelForget ??= this.#ports.timers.after(limits.forgetDelayMs, () => {
      this.#cancelForget = null;
      for (const each of this.#connections) this.#tidy(each);
    });
  }

  /** In `leaseMs`, the keepers must stop the attempts that need a lease. Null for never. */
  setLease(leaseMs: number | null): void {
    this.#leaseEndMs = leaseMs === null ? null : this.#ports.machineMs() + leaseMs;
    for (const { keeper } of this.#connections) {
      keeper.link.send({ type: 'lease', leaseEndMs: this.#leaseEndMs });
      // If the lease has become shorter, the keeper must know that before the leader does.
      keeper.link.flush();
    }
  }

  /** Leaves all keepers. Those with attempts continue, and `done` is called when the others have exited. */
  close(done: () => void): void {
    this.#closed = done;
    this.#cancelIdle();
    this.#cancelForget?.();
    for (const connection of this.#connections) this.#disconnect(connection);
    this.#finishClose();
  }

  #finishClose(): void {
    if (this.#connections.size === 0 && !this.#isSpawning) this.#closed?.();
  }

  #spawn(): void {
    this.#isSpawning = true;
    this.#ports.spawn((keeper) => {
      this.#isSpawning = false;
      if (typeof keeper === 'string')
        this.#failure = { reason: keeper, retryAtMs: this.#ports.machineMs() + limits.keeperRetryMs };
      else {
        this.#current = this.#add(keeper);
        keeper.link.send({ type: 'lease', leaseEndMs: this.#leaseEndMs });
        this.#tidy(this.#current);
      }
      if (this.#closed !== null) this.close(this.#closed);
      else this.#startWaiting();
    });
  }

  #add(keeper: KeeperProcess): Connection {
    const connection: Connection = { keeper, attempts: new Set(), journalled: [], liveness: null, phase: 'open' };
    if (keeper.hello.answersPings === true) connection.liveness = this.#watch(connection);
    this.#connections.add(connection);
    keeper.link.listen({
      received: (event) => {
        if (connection.phase !== 'open') return;
        connection.liveness?.heard();
        this.#received(event);
        if (connection === this.#current) this.#startWaiting();
      },
      closed: () => this.#linkClosed(connection),
    });
    return connection;
  }

  #watch(connection: Connection): Liveness {
    return new Liveness({
      timers: this.#ports.timers,
      machineMs: () => this.#ports.machineMs(),
      ping: () => connection.keeper.link.send({ type: 'ping' }),
      hasAttempts: () => connection.attempts.size > 0,
      changed: () => {
        // A silent keeper isn't killed, because its jobs may be fine. It gets no new ones, even if it resumes.
        this.#replace(connection);
        this.#tidy(connection);
        this.#silenceChanged();
      },
    });
  }

  #replace(connection: Connection): void {
    if (this.#current !== connection) return;
    this.#current = null;
    this.#startWaiting();
  }

  #track(facts: AttemptFacts, connection: Connection, events: KeptEvents | null): Attempt {
    const tail = new TailBuffer(facts.outputLimitBytes);
    const attempt = { facts, connection, events, process: null, tail, writtenBytes: 0 };
    this.#attempts.set(facts.id, attempt);
    connection.attempts.add(facts.id);
    return attempt;
  }

  #startIn(connection: Connection, facts: AttemptFacts, work: Work, events: KeptEvents): AttemptHandle {
    const { webhookBody, ...request } = work.request;
    const body = webhookBody === undefined ? {} : { webhookBody };
    connection.keeper.link.send({ type: 'start', facts, work: JSON.stringify({ ...work, request }), ...body });
    const attempt = this.#track(facts, connection, events);
    events.kept();
    return handleOf(attempt);
  }

  #received(event: KeeperEvent): void {
    if (event.type === 'hello' || event.type === 'pong') return;
    const attempt = this.#attempts.get(event.id);
    if (attempt === undefined) return;
    const { events } = attempt;
    switch (event.type) {
      case 'started':
        attempt.process = event.process;
        events?.started(event.process);
        break;
      case 'output':
        attempt.tail.add(event.chunk);
        attempt.writtenBytes += event.chunk.length;
        events?.output(event.chunk);
        break;
      case 'skipped':
        attempt.tail = new TailBuffer(attempt.facts.outputLimitBytes);
        attempt.tail.add(event.tail);
        attempt.writtenBytes = event.writtenBytes;
        events?.skipped(event);
        break;
      case 'ended':
        attempt.events = null;
        events?.ended(event);
        break;
      default:
        assertNever(event);
    }
  }

  /** The node decides when an idle keeper exits, so that this can't happen while a start is on its way. */
  #tidy(connection: Connection): void {
    sendJournalled(connection);
    if (connection.attempts.size > 0 || connection.liveness?.isSilent === true) return;
    if (connection !== this.#current) {
      this.#disconnect(connection);
      return;
    }
    this.#cancelIdle();
    this.#cancelIdle = this.#ports.timers.after(limits.keeperIdleMs, () => {
      if (connection.attempts.size === 0 && connection === this.#current) this.#disconnect(connection);
    });
  }

  #disconnect(connection: Connection): void {
    if (connection.phase !== 'open') return;
    connection.phase = 'closing';
    connection.liveness?.close();
    sendJournalled(connection);
    connection.keeper.link.close();
    if (connection.attempts.size === 0) this.#remove(connection);
  }

  #linkClosed(connection: Connection): void {
    if (connection.phase === 'open') this.#remove(connection);
    else if (connection.phase === 'closing') {
      this.#connections.delete(connection);
      this.#finishClose();
    }
  }

  #remove(connection: Connection): void {
    connection.phase = 'removed';
    connection.liveness?.close();
    this.#replace(connection);
    connection.keeper.remove((error, ended) => {
      this.#connections.delete(connection);
      if (ended !== null) this.#moveResults(connection, ended);
      for (const id of connection.attempts) {
        const attempt = this.#attempts.get(id);
        this.#attempts.delete(id);
        attempt?.events?.lost(attempt.process, error);
      }
      this.#finishClose();
    });
  }

  #moveResults(from: Connection, ended: KeeperProcess): void {
    const to = this.#add(ended);
    for (const { id } of ended.hello.attempts.map(({ facts }) => facts)) {
      const attempt = this.#attempts.get(id);
      if (attempt === undefined) continue;
      from.attempts.delete(id);
      to.attempts.add(id);
      attempt.connection = to;
      if (attempt.events !== null) ended.link.send({ type: 'follow', id });
    }
    if (to.attempts.size === 0 || this.#closed !== null) this.#disconnect(to);
  }
}

function sendJournalled({ keeper, journalled }: Connection): void {
  if (journalled.length > 0) keeper.link.send({ type: 'forget', ids: journalled.splice(0) });
}

const handleOf = (attempt: Attempt): AttemptHandle => ({
  stop: (graceMs) => attempt.connection.keeper.link.send({ type: 'stop', id: attempt.facts.id, graceMs }),
  written: () => {
    const output = attempt.tail.bytes();
    return { output, droppedBytes: Math.max(0, attempt.writtenBytes - output.length) };
  },
});
