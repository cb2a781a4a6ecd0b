import { availableParallelism } from 'node:os';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { assertNever } from '../../common/assert.ts';
import type { ActorHost } from '../actor-host.ts';
import type { Counters, SharedMetrics } from '../counters.ts';
import { describeError, type LogFormat, type LogLine } from '../log.ts';
import type { HostEvent } from '../platform.ts';
import { MAIN, type Placement } from '../router.ts';
import type { ChildSpec, SupervisionTable } from '../supervision.ts';
import type { LogLevel } from '../types.ts';
import { loadActor } from './module.ts';
import type { GuestTask, PeerPort } from './protocol.ts';
import { getHangTimeoutMs } from './test-faults.ts';
import { ActorWorker, FreshThread, type ThreadOptions, type ThreadReport } from './worker.ts';

/**
 * An actor in the supervision table, with the module that implements it (see module.ts) and the options of its thread.
 */
export interface ThreadRow extends ChildSpec {
  readonly module: URL;
  /** Configuration of the actor. It must be supported by the structured clone algorithm. */
  readonly config: unknown;
  readonly thread?: ThreadOptions;
}

export type ThreadTable = SupervisionTable<ThreadRow>;

/** Callbacks from a launcher to the node. */
export interface LaunchListener {
  event(event: Exclude<HostEvent, { type: 'failed' }>): void;
  log(line: LogLine): void;
  /** Called with the port that connects the main thread to a new thread. */
  peer(thread: string, port: MessagePort): void;
  ended(actor: string, incarnation: number, error: string | null): void;
  /** The actor's thread hasn't responded within its `hangMs`. */
  hung(actor: string, incarnation: number): void;
}

/** Starts and ends actors, on the main thread or on separate ones. */
export interface ActorLauncher {
  /** Loads the code of actors that will be started soon. Resolves when all code is loaded. */
  prepare(rows: readonly ThreadRow[]): Promise<void>;
  start(row: ThreadRow, incarnation: number): void;
  stop(actor: string): void;
  kill(actor: string): void;
  /** Releases all resources. Called when all actors have ended and no more will be started. */
  close(): void;
}

/** Runs actors on the main thread. If such an actor is in an endless loop, it can't be terminated. */
export class LocalLauncher implements ActorLauncher {
  readonly #node: string;
  readonly #host: ActorHost;
  readonly #metrics: Counters;
  readonly #listener: LaunchListener;
  /** The current incarnation of each actor whose end hasn't been reported yet. */
  readonly #incarnations = new Map<string, number>();

  constructor(node: string, host: ActorHost, metrics: Counters, listener: LaunchListener) {
    this.#node = node;
    this.#host = host;
    this.#metrics = metrics;
    this.#listener = listener;
  }

  /**
   * Begins to load all modules at the same time. This doesn't delay the first one, because a thread loads its modules
   * one by one anyway.
   */
  async prepare(rows: readonly ThreadRow[]): Promise<void> {
    // Errors are ignored here. The same error occurs again when the actor is started, and is then reported.
    await Promise.allSettled(rows.map(({ module }) => loadActor(module.href)));
  }

  close(): void {}

  start(row: ThreadRow, incarnation: number): void {
    this.#incarnations.set(row.id, incarnation);
    this.#load(row, incarnation).catch((error: unknown) => this.ended(row.id, describeError(error)));
  }

  stop(actor: string): void {
    this.#host.stop(actor);
  }

  kill(actor: string): void {
    this.#host.kill(actor);
    this.ended(actor, 'killed');
  }

  /** Handles the end of an actor, as reported by its host. */
  ended(actor: string, error: string | null): void {
    const incarnation = this.#incarnations.get(actor);
    if (incarnation === undefined) return;
    this.#incarnations.delete(actor);
    this.#listener.ended(actor, incarnation, error);
  }

  async #load(row: ThreadRow, incarnation: number): Promise<void> {
    const { id, module } = row;
    const config = structuredClone(row.config);
    const { definition, openPorts } = await loadActor(module.href);
    const ports = await openPorts(config, { node: this.#node, actor: id, metrics: this.#metrics });
    if (this.#incarnations.get(id) === incarnation) this.#host.start({ id, incarnation, definition, config, ports });
  }
}

/** Forwards each call to the launcher for the thread on which the actor runs. */
export class PlacedLauncher implements ActorLauncher {
  readonly #placement: Placement;
  readonly #onMain: ActorLauncher;
  readonly #onThreads: ActorLauncher;

  constructor(placement: Placement, onMain: ActorLauncher, onThreads: ActorLauncher) {
    this.#placement = placement;
    this.#onMain = onMain;
    this.#onThreads = onThreads;
  }

  async prepare(rows: readonly ThreadRow[]): Promise<void> {
    const isOnMain = ({ id }: ThreadRow): boolean => this.#of(id) === this.#onMain;
    // The separate threads are prepared first, so that they load their code while this thread loads its own.
    const onThreads = this.#onThreads.prepare(rows.filter((row) => !isOnMain(row)));
    await this.#onMain.prepare(rows.filter(isOnMain));
    await onThreads;
  }

  start(row: ThreadRow, incarnation: number): void {
    this.#of(row.id).start(row, incarnation);
  }

  stop(actor: string): void {
    this.#of(actor).stop(actor);
  }

  kill(actor: string): void {
    this.#of(actor).kill(actor);
  }

  close(): void {
    this.#onMain.close();
    this.#onThreads.close();
  }

  #of(actor: string): ActorLauncher {
    return this.#placement.get(actor) === MAIN ? this.#onMain : this.#onThreads;
  }
}

interface WorkerLauncherOptions {
  readonly node: string;
  readonly placement: Placement;
  /** The module that each thread runs. */
  readonly threadMain: URL;
  readonly metrics: SharedMetrics;
  readonly logLevel: LogLevel;
  readonly logDescriptor: number;
  readonly logFormat: LogFormat;
  readonly checkAlways: boolean;
}

/** An actor that runs on the thread of another one, its host. */
interface Guest {
  readonly host: string;
  readonly task: GuestTask;
  readonly hangMs: number | undefined;
  /** False while it waits until its host is ready. */
  isSent: boolean;
}

/**
 * Runs each actor on its own thread, and guests on that of their host. Each thread has direct message ports to all other threads, including the main
 * thread.
 */
export class WorkerLauncher implements ActorLauncher {
  readonly #options: WorkerLauncherOptions;
  readonly #listener: LaunchListener;
  readonly #workers = new Map<string, ActorWorker>();
  readonly #guests = new Map<string, Guest>();
  /** The actors with their own thread that are ready, or that wait for the end of their guests before they stop. */
  readonly #hosts = new Map<string, 'ready' | 'stopping'>();
  /** Threads of actors that haven't been started yet. */
  readonly #prepared = new Map<string, FreshThread>();
  /** Actors that don't have a thread yet, in the order in which they will start. */
  readonly #toPrepare = new Map<string, ThreadRow>();

  constructor(options: WorkerLauncherOptions, listener: LaunchListener) {
    this.#options = options;
    this.#listener = listener;
  }

  /**
   * Loads the code of the actors in parallel, although the actors start one after the other. Only as many threads as
   * there are CPUs load code at the same time, because more would delay the first actors.
   */
  async prepare(rows: readonly ThreadRow[]): Promise<void> {
    for (const row of rows) if (row.guestOf === undefined) this.#toPrepare.set(row.id, row);
    await Promise.all(Array.from({ length: availableParallelism() }, () => this.#prepareOneByOne()));
  }

  async #prepareOneByOne(): Promise<void> {
    for (const [actor, row] of this.#toPrepare) {
      this.#toPrepare.delete(actor);
      const thread = this.#freshThread(row);
      this.#prepared.set(actor, thread);
      await thread.prepared;
    }
  }

  start(row: ThreadRow, incarnation: number): void {
    const { id: actor, module, config, guestOf: host } = row;
    const turnCounter = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    if (host !== undefined) {
      const task = { actor, incarnation, module: module.href, config, turnCounter };
      this.#guests.set(actor, { host, task, hangMs: getHangTimeoutMs(row.hangMs), isSent: false });
      this.#sendGuests(host);
      return;
    }
    const { placement, threadMain: _, ...options } = this.#options;
    const task = {
      ...options,
      actor,
      incarnation,
      module: module.href,
      config,
      turnCounter,
      placement: [...placement],
    };
    const toMain = new MessageChannel();
    this.#listener.peer(actor, toMain.port1);
    const fresh = this.#prepared.get(actor) ?? this.#freshThread(row);
    this.#prepared.delete(actor);
    this.#toPrepare.delete(actor);
    const worker = new ActorWorker(task, toMain.port2, fresh, {
      introduce: () => this.#introduce(actor),
      message: (message) => {
        if (message.type === 'event' && message.event.type === 'ready' && message.event.actor === actor) {
          this.#watch(row, incarnation);
          if (!this.#hosts.has(actor)) this.#hosts.set(actor, 'ready');
          this.#sendGuests(actor);
        }
        this.#heard(message);
      },
      ended: (error) => {
        this.#workers.delete(actor);
        this.#hosts.delete(actor);
        const guests = this.#runningGuestsOf(actor);
        this.#listener.ended(actor, incarnation, error === null ? null : describeError(error));
        for (const guest of guests) this.#guestEnded(guest, `the thread of ${actor} has ended`);
      },
    });
    this.#workers.set(actor, worker);
  }

  stop(actor: string): void {
    const guest = this.#guests.get(actor);
    if (guest?.isSent === false) this.#dropGuest(actor);
    else if (guest !== undefined) this.#workers.get(guest.host)?.post({ type: 'stop', actor });
    else {
      // The thread ends with this actor, so its guests are stopped first.
      const guests = this.#runningGuestsOf(actor);
      if (this.#workers.has(actor)) this.#hosts.set(actor, 'stopping');
      for (const stopped of guests.length > 0 ? guests : [actor])
        this.#workers.get(actor)?.post({ type: 'stop', actor: stopped });
    }
  }

  kill(actor: string): void {
    const guest = this.#guests.get(actor);
    if (guest?.isSent === false) this.#dropGuest(actor);
    else this.#workers.get(guest?.host ?? actor)?.kill();
  }

  #sendGuests(host: string): void {
    if (this.#hosts.get(host) !== 'ready') return;
    for (const guest of this.#guests.values()) {
      if (guest.host !== host || guest.isSent) continue;
      guest.isSent = true;
      const { task, hangMs } = guest;
      const worker = this.#workers.get(host);
      worker?.post({ type: 'startGuest', ...task });
      if (hangMs !== undefined)
        worker?.watchGuest(task, hangMs, () => this.#listener.hung(task.actor, task.incarnation));
    }
  }

  #runningGuestsOf(actor: string): readonly string[] {
    return [...this.#guests].flatMap(([id, { host, isSent }]) => (host === actor && isSent ? [id] : []));
  }

  /** Ends a guest that still waits for its host. The supervisor must not learn of this during its own call. */
  #dropGuest(actor: string): void {
    queueMicrotask(() => this.#guestEnded(actor, null));
  }

  #guestEnded(actor: string, error: string | null): void {
    const guest = this.#guests.get(actor);
    if (guest === undefined) return;
    this.#guests.delete(actor);
    if (guest.isSent && this.#hosts.get(guest.host) === 'stopping') this.stop(guest.host);
    this.#listener.ended(actor, guest.task.incarnation, error);
  }

  /** Ends the threads of actors that were never started. */
  close(): void {
    this.#toPrepare.clear();
    for (const thread of this.#prepared.values()) void thread.end();
    this.#prepared.clear();
  }

  #freshThread({ module, thread = {} }: ThreadRow): FreshThread {
    return new FreshThread({ threadMain: this.#options.threadMain, module }, thread);
  }

  /** Creates a message channel between a new thread and each thread that is already running. */
  #introduce(thread: string): PeerPort[] {
    const peers: PeerPort[] = [];
    for (const [peer, worker] of this.#workers) {
      if (!worker.hasBegun) continue;
      const channel = new MessageChannel();
      worker.post({ type: 'connect', thread, port: channel.port1 });
      peers.push({ thread: peer, port: channel.port2 });
    }
    return peers;
  }

  /** Begins to monitor whether the actor's thread hangs. */
  #watch(row: ThreadRow, incarnation: number): void {
    const hangMs = getHangTimeoutMs(row.hangMs);
    if (hangMs === undefined) return;
    this.#workers.get(row.id)?.watch(hangMs, () => this.#listener.hung(row.id, incarnation));
  }

  #heard(message: ThreadReport): void {
    switch (message.type) {
      case 'event':
        this.#listener.event(message.event);
        break;
      case 'guestEnded':
        this.#guestEnded(message.actor, message.error);
        break;
      case 'log':
        for (const line of message.lines) this.#listener.log(line);
        break;
      default:
        assertNever(message);
    }
  }
}
