import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { Piscina } from 'piscina';
import { HangDetector, PINGS_PER_HANG, type ProcessorTimes, readProcessorTimes, UNKNOWN_TIMES } from './hang-watch.ts';
import type { FromThread, GuestTask, PeerPort, ThreadTask, ToThread } from './protocol.ts';

/** Messages from a thread, except for those that are only used to detect hangs. */
export type ThreadReport = Exclude<FromThread, { type: 'pong' | 'waits' }>;

interface WorkerListener {
  /**
   * Creates message channels between this thread and all running ones. Called when this thread gets its task, which
   * contains the channels. The task must be sent in the same turn of the event loop.
   */
  introduce(): readonly PeerPort[];
  message(message: ThreadReport): void;
  /** The thread has ended, so its files and locks are released. `error` is null if it ended normally. */
  ended(error: unknown): void;
}

/** No actor has this ID. */
const OWN_ACTOR = '';

/** Runs one incarnation of an actor on its own thread. */
export class ActorWorker {
  readonly #control: MessagePort;
  readonly #thread: FreshThread;
  #detector: HangDetector | null = null;
  #waitsFile: string | null = null;
  readonly #watches = new Map<string, NodeJS.Timeout>();
  /** Those of the thread's own actor, and of its guests. */
  readonly #turnCounters = new Map<string, Int32Array>();
  #hasBegun = false;

  constructor(
    task: Omit<ThreadTask, 'control' | 'peers'>,
    toMain: MessagePort,
    thread: FreshThread,
    listener: WorkerListener,
  ) {
    this.#thread = thread;
    this.#turnCounters.set(OWN_ACTOR, task.turnCounter);
    const channel = new MessageChannel();
    this.#control = channel.port1;
    const closed = new Promise<void>((resolve) => {
      this.#control.once('close', resolve);
    });
    this.#control.on('message', (message: FromThread) => {
      if (message.type === 'pong') this.#detector?.answered();
      else if (message.type === 'waits') this.#waitsFile = message.file;
      else listener.message(message);
    });
    const ports = [channel.port2, toMain];
    const begin = (): ThreadTask => {
      const peers = [{ thread: 'main', port: toMain }, ...listener.introduce()];
      ports.push(...peers.slice(1).map(({ port }) => port));
      this.#hasBegun = true;
      return { ...task, control: channel.port2, peers };
    };
    void this.#run(begin, ports, closed).then((error) => {
      this.#unwatch();
      listener.ended(error);
    });
  }

  /** Whether the thread has received its task. Only then can threads that are started later connect to it. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /**
   * Pings the thread regularly, and calls `hung` if it neither responds nor completes a turn for `hangMs`. A ping can wait
   * behind thousands of short turns. The time for which the thread waits for a CPU isn't counted. In both cases, a restart
   * would only add to the load.
   */
  watch(hangMs: number, hung: () => void): void {
    const everyMs = hangMs / PINGS_PER_HANG;
    const detector = new HangDetector(everyMs, () => this.#readTimes());
    this.#detector = detector;
    // Each ping contains the interval of the pings. With this, the thread can in turn detect that the main thread
    // hangs.
    this.post({ type: 'ping', everyMs });
    let before = this.#countTurns();
    this.#lookRegularly(OWN_ACTOR, everyMs, hung, () => {
      this.post({ type: 'ping', everyMs });
      const count = this.#countTurns();
      if (count !== before) detector.answered();
      before = count;
      return detector.isHung();
    });
  }

  #countTurns(): number {
    return [...this.#turnCounters.values()].reduce((sum, counter) => sum + Atomics.load(counter, 0), 0);
  }

  /**
   * Calls `hung` if one turn of a guest takes longer than `hangMs`, without the time for which the thread waits for a
   * CPU. Pings can't show this, because the thread's own actor may be allowed longer turns.
   */
  watchGuest({ actor, turnCounter }: GuestTask, hangMs: number, hung: () => void): void {
    const everyMs = hangMs / PINGS_PER_HANG;
    const detector = new HangDetector(everyMs, () => this.#readTimes());
    this.#turnCounters.set(actor, turnCounter);
    let before = 0;
    this.#lookRegularly(actor, everyMs, hung, () => {
      const count = Atomics.load(turnCounter, 0);
      if (count !== before || count % 2 === 0) detector.answered();
      before = count;
      return detector.isHung();
    });
  }

  /** Replaces the previous checks of this actor. */
  #lookRegularly(actor: string, everyMs: number, hung: () => void, isHung: () => boolean): void {
    clearInterval(this.#watches.get(actor));
    const look = (): void => {
      if (!isHung()) return;
      clearInterval(this.#watches.get(actor));
      hung();
    };
    // All threads are checked at the same times, so that the main thread only wakes up once for all of them.
    const begin = (): void => {
      this.#watches.set(actor, setInterval(look, everyMs));
      look();
    };
    this.#watches.set(actor, setTimeout(begin, everyMs - (performance.now() % everyMs)));
  }

  #readTimes(): ProcessorTimes {
    return this.#waitsFile === null ? UNKNOWN_TIMES : readProcessorTimes(this.#waitsFile);
  }

  post(message: ToThread): void {
    this.#control.postMessage(message, message.type === 'connect' ? [message.port] : []);
  }

  /** Terminates the thread, even if it is blocked. */
  kill(): void {
    this.#thread.kill();
  }

  #unwatch(): void {
    for (const timer of this.#watches.values()) clearInterval(timer);
    this.#watches.clear();
  }

  async #run(begin: () => ThreadTask, ports: MessagePort[], closed: Promise<void>): Promise<unknown> {
    const error = await this.#thread.run(begin, ports).then(
      () => null,
      (reason: unknown) => reason ?? new Error('the thread ended without a reason'),
    );
    // Each incarnation gets a new thread, so that no modules, timers or handles of the old one remain.
    await this.#thread.end();
    // If the task was never sent to the thread, its ports must be closed here. Otherwise the ports were transferred to
    // the thread, and closing them has no effect.
    for (const port of ports) port.close();
    await closed;
    return error;
  }
}

/** Options of an actor's thread. They are passed to Piscina unchanged. */
export interface ThreadOptions {
  /**
   * Limits for the heap of the thread in MiB. If the old generation exceeds its limit, the thread is terminated. So
   * `maxOldGenerationSizeMb` must not be set for actors that can't be terminated.
   */
  readonly resourceLimits?: { readonly maxOldGenerationSizeMb?: number; readonly maxYoungGenerationSizeMb?: number };
  /** Added to the thread's nice value, to lower the priority of work that isn't urgent. */
  readonly niceIncrement?: number;
}

/** The code that a thread loads. */
interface ThreadCode {
  readonly threadMain: URL;
  readonly module: URL;
}

/**
 * A thread for one incarnation of an actor. It is a Piscina pool with a single thread and a single long-running task.
 * If the thread ends because of an exception, `process.exit`, lack of memory or an abort, the promise of this task
 * rejects in all cases. The thread immediately begins to load the actor's code, in parallel with other threads.
 */
export class FreshThread {
  readonly #pool: Piscina;
  /**
   * The script that each task runs. It is an option of each task and not of the pool. So if the script can't be loaded,
   * only one task is rejected.
   */
  readonly #filename: string;
  readonly #abort = new AbortController();
  /** Resolves when the actor's code has been loaded, or when loading it has failed. */
  readonly prepared: Promise<void>;

  constructor({ threadMain, module }: ThreadCode, options: ThreadOptions) {
    this.#filename = threadMain.href;
    this.#pool = new Piscina({
      minThreads: 1,
      maxThreads: 1,
      concurrentTasksPerWorker: 1,
      // By default, an idle thread of Piscina sleeps in `Atomics.wait`, where it can't process timers or messages.
      atomics: 'disabled',
      maxQueue: 0,
      idleTimeout: Number.POSITIVE_INFINITY,
      recordTiming: false,
      // By default, Node.js closes a thread's file descriptors when the thread ends, even if they were passed to a
      // socket.
      trackUnmanagedFds: false,
      ...options,
    });
    // An error on an idle thread must not end the process. Such an error can come from code of a stopped actor that is
    // still running.
    this.#pool.on('error', () => {});
    const task = { filename: this.#filename, name: 'prepareThread', signal: this.#abort.signal };
    // Errors are ignored here. The same error occurs again when the actor is started, and is then reported.
    this.prepared = this.#pool.run({ module: module.href }, task).catch(() => undefined);
  }

  /**
   * Runs the actor. Rejects with the error that ended the thread. `begin` creates the task and adds its ports to
   * `transferList`. It is only called when the thread is ready. If it were called earlier, the other end of a port
   * could be closed in the meantime, and the port could then no longer be transferred.
   */
  async run(begin: () => ThreadTask, transferList: MessagePort[]): Promise<void> {
    await this.prepared;
    await this.#pool.run(begin(), { filename: this.#filename, transferList, signal: this.#abort.signal });
  }

  /** Terminates the thread, even if it is blocked. */
  kill(): void {
    this.#abort.abort();
  }

  /** Resolves when the thread has ended. */
  async end(): Promise<void> {
    await this.#pool.destroy();
  }
}
