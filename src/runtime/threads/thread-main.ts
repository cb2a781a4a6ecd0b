import { assertNever } from '../../common/assert.ts';
import { nameThread } from '../../platform/thread-name.ts';
import { ActorHost } from '../actor-host.ts';
import { Counters } from '../counters.ts';
import { endProcess } from '../exit-codes.ts';
import { describeError, type LogLine, writeFatal } from '../log.ts';
import type { HostEvent } from '../platform.ts';
import { exitCodes } from '../supervision.ts';
import { findSchedulerStatFile, MainWatch } from './hang-watch.ts';
import { collectWhenIdle } from './idle-collector.ts';
import { loadActor } from './module.ts';
import { type ClosablePlatform, makeThreadPlatform, Peers } from './platform.ts';
import type { FromThread, GuestTask, ThreadTask, ToThread } from './protocol.ts';
import { armTestFaults } from './test-faults.ts';

/** Main function of a worker thread. Runs the actor until it has stopped or failed. */
export default async function runThread(task: ThreadTask): Promise<void> {
  nameThread(task.actor);
  const metrics = new Counters(task.metrics);
  const { definition, openPorts } = await loadActor(task.module);
  armTestFaults(task.actor);
  const ports = await openPorts(task.config, { node: task.node, actor: task.actor, metrics });
  return new Promise((resolve) => {
    const thread = new ActorThread(task, metrics, resolve);
    thread.start(definition, ports);
  });
}

/** Loads the actor's code in advance, while other actors are being started. */
export async function prepareThread({ module }: Pick<ThreadTask, 'module'>): Promise<void> {
  await loadActor(module);
}

const countingIn = (counter: Int32Array) => (): void => void Atomics.add(counter, 0, 1);

class ActorThread {
  readonly #task: ThreadTask;
  readonly #platform: ClosablePlatform;
  readonly #host: ActorHost;
  readonly #peers: Peers;
  readonly #stopped: () => void;
  readonly #stopCollecting: () => void;
  readonly #mainWatch = new MainWatch(() => this.#mainHangs());
  readonly #metrics: Counters;
  /** Resolves when all guests so far have been started. A request to stop one must wait for this. */
  #guestsStarted = Promise.resolve();
  #lines: LogLine[] = [];
  #ending = false;

  constructor(task: ThreadTask, metrics: Counters, stopped: () => void) {
    this.#task = task;
    this.#metrics = metrics;
    this.#stopped = stopped;
    this.#platform = makeThreadPlatform({
      metrics,
      logLevel: task.logLevel,
      checkAlways: task.checkAlways,
      pump: () => this.#pump(),
      log: (line) => this.#log(line),
      report: (event) => this.#report(event),
    });
    this.#host = new ActorHost(this.#platform, task.node, task.actor, new Map(task.placement));
    this.#peers = new Peers(this.#host);
    this.#stopCollecting = collectWhenIdle();
    process.once('exit', () => this.#flushLines());
  }

  start(definition: Parameters<ActorHost['start']>[0]['definition'], ports: unknown): void {
    const { actor: id, incarnation, config, control, peers, turnCounter } = this.#task;
    for (const { thread, port } of peers) this.#peers.connect(thread, port);
    control.on('message', (message: ToThread) => this.#obey(message));
    const file = findSchedulerStatFile();
    if (file !== null) this.#tell({ type: 'waits', file });
    this.#host.start({ id, incarnation, definition, config, ports, onTurn: countingIn(turnCounter) });
  }

  #obey(message: ToThread): void {
    switch (message.type) {
      case 'connect':
        this.#peers.connect(message.thread, message.port);
        break;
      case 'ping':
        this.#mainWatch.heard(message.everyMs);
        this.#tell({ type: 'pong' });
        break;
      case 'stop':
        void this.#guestsStarted.then(() => this.#host.stop(message.actor));
        break;
      case 'startGuest':
        this.#guestsStarted = this.#guestsStarted
          .then(() => this.#startGuest(message))
          .catch((error: unknown) => this.#guestEnded(message.actor, describeError(error)));
        break;
      default:
        assertNever(message);
    }
  }

  async #startGuest({ actor, incarnation, module, config, turnCounter }: GuestTask): Promise<void> {
    const { definition, openPorts } = await loadActor(module);
    armTestFaults(actor);
    const ports = await openPorts(config, { node: this.#task.node, actor, metrics: this.#metrics });
    this.#host.start({ id: actor, incarnation, definition, config, ports, onTurn: countingIn(turnCounter) });
  }

  #guestEnded(actor: string, error: string | null): void {
    this.#flushLines();
    this.#tell({ type: 'guestEnded', actor, error });
  }

  #pump(): void {
    this.#host.pump();
    this.#flushLines();
    if (this.#ending) this.#end();
  }

  #report(event: HostEvent): void {
    if ((event.type === 'failed' || event.type === 'stopped') && event.actor !== this.#task.actor) {
      this.#guestEnded(event.actor, event.type === 'failed' ? describeError(event.error) : null);
      return;
    }
    if (event.type === 'failed') {
      this.#flushLines();
      // The error is thrown in a separate turn of the event loop, where no library can catch it. So it ends the thread,
      // and the supervisor receives it.
      setImmediate(() => {
        throw event.error;
      });
      return;
    }
    this.#tell({ type: 'event', event });
    if (event.type === 'stopped') this.#ending = true;
  }

  /**
   * Called when the actor has stopped and its last messages have been sent. Closes all ports and timers, so that the
   * thread can end.
   */
  #end(): void {
    this.#stopCollecting();
    this.#mainWatch.close();
    this.#platform.close();
    this.#peers.close();
    this.#task.control.close();
    this.#stopped();
  }

  #mainHangs(): void {
    const message = 'the main thread no longer responds, so the process exits';
    this.#log({ level: 'fatal', at: this.#platform.wallNow(), actor: this.#task.actor, message, fields: null });
    endProcess(exitCodes.unstoppable);
  }

  #log(line: LogLine): void {
    if (line.level === 'fatal') {
      writeFatal(this.#task.logDescriptor, this.#task.logFormat, this.#task.node, line);
      return;
    }
    this.#lines.push(line);
    this.#platform.requestPump();
  }

  #flushLines(): void {
    if (this.#lines.length === 0) return;
    this.#tell({ type: 'log', lines: this.#lines });
    this.#lines = [];
  }

  #tell(message: FromThread): void {
    this.#task.control.postMessage(message);
  }
}
