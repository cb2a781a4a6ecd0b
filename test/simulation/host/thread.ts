import type { Prng } from '../../../bench/support/prng.ts';
import { type MonoMs, type WallMs, type WallNs, wallMsOf, wallNs } from '../../../src/common/units.ts';
import { ActorHost } from '../../../src/runtime/actor-host.ts';
import type { Batch } from '../../../src/runtime/envelope.ts';
import type { LogLine } from '../../../src/runtime/log.ts';
import type { HostEvent, Metrics, Platform } from '../../../src/runtime/platform.ts';
import type { Placement } from '../../../src/runtime/router.ts';
import { copyPlain } from './copy-plain.ts';
import type { Simulation } from './simulation.ts';
import type { SimulatedDisk } from './store.ts';

/** The environment of one incarnation of an actor, from which its simulated ports are created. */
export interface SimulatedWorld {
  readonly node: string;
  readonly actor: string;
  readonly incarnation: number;
  readonly random: Prng;
  readonly disk: SimulatedDisk;
  monoNow(): MonoMs;
  wallNow(): WallMs;
  /**
   * Runs `action` after `delayMs` of virtual time, unless the incarnation has ended by then. Returns a function that
   * cancels it.
   */
  after(delayMs: number, action: () => void): () => void;
  /** Runs `action` now, or once the thread of the incarnation runs again, unless the incarnation has ended by then. */
  whenAwake(action: () => void): void;
  /** Registers a callback for the end of the incarnation, whatever the cause. It must drop what a crash would lose. */
  onEnd(action: () => void): void;
}

/** Creates the ports for one incarnation of an actor. */
export type PortsFor = (actor: string, world: SimulatedWorld) => unknown;

/** What a thread needs from its node. */
export interface SimulatedThreadOptions {
  readonly simulation: Simulation;
  readonly node: string;
  readonly name: string;
  readonly placement: Placement;
  readonly random: Prng;
  readonly metrics: Metrics;
  readonly monoNow: () => MonoMs;
  readonly wallNowNs: () => WallNs;
  readonly report: (event: HostEvent) => void;
  readonly log: (line: LogLine) => void;
}

/** Thrown to end a thread in the middle of its work, so that the code after this point doesn't run. */
class ThreadDied extends Error {}

interface Death {
  /** Number of batches that are still sent before the thread dies. */
  postsLeft: number;
  readonly died: () => void;
}

/** One thread of a simulated node: an actor host that is run by events of the simulation's queue. */
export class SimulatedThread {
  readonly name: string;
  readonly host: ActorHost;
  readonly connections = new Map<string, Connection>();
  readonly #options: SimulatedThreadOptions;
  #alive = true;
  #pumpRequested = false;
  #hungUntilUs = 0;
  #isPumping = false;
  #death: Death | null = null;
  #cancelWake: () => void = () => {};

  constructor(options: SimulatedThreadOptions) {
    this.name = options.name;
    this.#options = options;
    this.host = new ActorHost(this.#platform(), options.node, options.name, options.placement);
  }

  get alive(): boolean {
    return this.#alive;
  }

  /** Blocks the thread for `durationMs`. Messages that arrive in the meantime wait. */
  hang(durationMs: number): void {
    const untilUs = this.#options.simulation.nowUs + Math.ceil(durationMs * 1000);
    this.#hungUntilUs = Math.max(this.#hungUntilUs, untilUs);
  }

  /** Runs `action` now, or as soon as the thread no longer hangs. */
  whenAwake(action: () => void): void {
    const { simulation } = this.#options;
    const leftUs = this.#hungUntilUs - simulation.nowUs;
    if (leftUs <= 0) action();
    else simulation.afterUs(leftUs, () => this.whenAwake(action));
  }

  /**
   * Ends the thread in the middle of a later turn: after it has sent `posts` batches, just before it sends the next
   * one. The effects of the turn remain, but not all other threads are notified of them.
   */
  dieBeforePost(posts: number, died: () => void): void {
    this.#death = { postsLeft: posts, died };
  }

  /** Must be called before each batch is sent. */
  beforePost(): void {
    if (!this.#isPumping || this.#death === null) return;
    if (this.#death.postsLeft === 0) throw new ThreadDied('dies before it posts');
    this.#death.postsLeft -= 1;
  }

  /** Ends the thread. None of its code runs any more. */
  end(): void {
    this.#alive = false;
    this.#cancelWake();
  }

  #platform(): Platform {
    const { simulation, node, name, random, metrics, monoNow, wallNowNs, report, log } = this.#options;
    return {
      logLevel: 'debug',
      checkAlways: simulation.options.checksActors,
      metrics,
      monoNow,
      wallNowNs,
      wallNow: () => wallMsOf(wallNowNs()),
      randomFor: (actor) =>
        simulation.options.predictableActors.includes(actor) ? { below: () => 0 } : random.fork(`${name}/${actor}`),
      requestPump: () => this.#requestPump(),
      wakeAt: (at) => this.#wake(at),
      sendToNode: (target, envelope) => simulation.sendToNode(node, target, envelope),
      log: (line) => log(line),
      report: (event) => {
        if (this.#alive) report(event);
      },
    };
  }

  #requestPump(): void {
    if (this.#pumpRequested || !this.#alive) return;
    this.#pumpRequested = true;
    const { simulation } = this.#options;
    simulation.afterUs(simulation.drawUs('scheduling'), () => this.whenAwake(() => this.#pump()));
  }

  #pump(): void {
    this.#pumpRequested = false;
    if (!this.#alive) return;
    this.#isPumping = true;
    try {
      this.host.pump();
    } catch (error) {
      if (!(error instanceof ThreadDied)) throw error;
      this.#death?.died();
    } finally {
      this.#isPumping = false;
    }
    if (this.#alive) this.host.check();
  }

  #wake(at: MonoMs | null): void {
    this.#cancelWake();
    if (at === null || !this.#alive) return;
    const delayMs = Math.max(0, at - this.#options.monoNow());
    const { simulation, node } = this.#options;
    this.#cancelWake = simulation.after(delayMs, () => {
      simulation.onWakeUp(node, this.name, 'timer');
      this.#requestPump();
    });
  }
}

/** The connection between two threads. In each direction, batches arrive in order, each after its own delay. */
export class Connection {
  readonly #simulation: Simulation;
  readonly #ends: readonly [SimulatedThread, SimulatedThread];
  /** When the last batch arrives at each of the threads. */
  readonly #freeAtUs: [number, number] = [0, 0];
  #open = true;

  constructor(simulation: Simulation, first: SimulatedThread, second: SimulatedThread) {
    this.#simulation = simulation;
    this.#ends = [first, second];
    first.connections.set(second.name, this);
    second.connections.set(first.name, this);
    first.host.connect(second.name, (batch) => this.#post(first, second, copyPlain(batch)));
    second.host.connect(first.name, (batch) => this.#post(second, first, copyPlain(batch)));
  }

  /**
   * Called when one of the threads has died. The other one is notified after it has received the batches that were in
   * transit.
   */
  close(dead: SimulatedThread): void {
    const survivor = this.#ends[0] === dead ? this.#ends[1] : this.#ends[0];
    this.#deliver(survivor, () => {
      this.#open = false;
      survivor.host.disconnect(dead.name);
    });
  }

  #post(from: SimulatedThread, to: SimulatedThread, batch: Batch): void {
    from.beforePost();
    this.#deliver(to, () => {
      this.#simulation.trace(to.host.node, from.name, to.name, batch);
      this.#simulation.onWakeUp(to.host.node, to.name, 'thread');
      to.host.receive(from.name, batch);
    });
  }

  #deliver(to: SimulatedThread, action: () => void): void {
    const [end, peer] = this.#ends[0] === to ? ([0, this.#ends[1]] as const) : ([1, this.#ends[0]] as const);
    const { nowUs } = this.#simulation;
    const atUs = Math.max(this.#freeAtUs[end], nowUs + this.#simulation.drawUs('betweenThreads'));
    this.#freeAtUs[end] = atUs;
    this.#simulation.afterUs(atUs - nowUs, () => {
      // A later incarnation of the peer has its own connection. Batches that were still in transit on this one are
      // lost.
      if (this.#open && to.alive && to.connections.get(peer.name) === this) action();
    });
  }
}

/** Returns a node's wall clock in nanoseconds. Only uses whole microseconds, so that nothing has to be rounded. */
export function virtualWallNs(startWallMs: number, nowMs: MonoMs, offsetMs: number): WallNs {
  const micros = Math.round((startWallMs + offsetMs) * 1000) + Math.round(nowMs * 1000);
  return wallNs(BigInt(micros) * 1000n);
}
