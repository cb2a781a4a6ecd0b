import { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { type MonoMs, monoMs } from '../../../src/common/units.ts';
import { CARRIER, type Carry, type Envelope } from '../../../src/runtime/envelope.ts';
import type { Inspect } from '../../../src/runtime/inspection.ts';
import { TimerHeap } from '../../../src/runtime/timer-heap.ts';
import { SimulatedNetwork } from './network.ts';
import { SimulatedNode, type SimulatedNodeOptions } from './node.ts';
import type { SimulationTable } from './table.ts';
import type { PortsFor } from './thread.ts';
import { TraceHash } from './trace-hash.ts';

/** Delays in microseconds of virtual time, drawn from [first, last] for each batch. */
export interface SimulatedDelays {
  readonly betweenThreads: readonly [number, number];
  readonly betweenNodes: readonly [number, number];
  /** From the request to run the actors of a thread until they run. This varies the order in which actors run. */
  readonly scheduling: readonly [number, number];
}

export interface SimulationOptions {
  readonly delays: SimulatedDelays;
  /** Wall clock at virtual time 0; default 2026-01-01T00:00:00Z. */
  readonly startWallMs: number;
  /** A run with more events is considered an endless loop. */
  readonly maxEvents: number;
  /** Whether events are added to the trace hash, which takes time. */
  readonly isTraced: boolean;
  /** Whether actors check their invariants after each batch, which takes long with hundreds of nodes. */
  readonly checksActors: boolean;
  /** Whether a test lets work vanish on purpose. */
  readonly dropsWork: boolean;
  /** The actors whose random numbers are always 0. */
  readonly predictableActors: readonly string[];
  /**
   * Replaces the codec of the network. Returns null if the message can't be sent. By default, `structuredClone`, which
   * leaves references to actors unchanged.
   */
  readonly networkCodec: (envelope: Envelope, toNode: string) => Envelope | null;
}

export type WakeUpCause = 'thread' | 'node' | 'timer';

const DEFAULTS: SimulationOptions = {
  delays: { betweenThreads: [10, 200], betweenNodes: [100, 2_000], scheduling: [1, 30] },
  startWallMs: Date.UTC(2026, 0, 1),
  maxEvents: 10_000_000,
  isTraced: true,
  checksActors: true,
  dropsWork: false,
  predictableActors: [],
  networkCodec: (envelope) => structuredClone(envelope),
};

/**
 * Runs nodes and their actors on a single thread with virtual time. Everything that happens is an event in one queue,
 * which is ordered by time, and events with the same time by when they were added. All random choices depend on the
 * seed, so the same seed and the same calls always have the same result.
 */
export class Simulation {
  readonly options: SimulationOptions;
  readonly random: Prng;
  readonly network = new SimulatedNetwork();
  /** Called after each event. */
  afterEvent: () => void = () => {};
  /**
   * Called for each event that would wake up a real thread: a batch from another thread, a message from another node,
   * or a timer.
   */
  onWakeUp: (node: string, thread: string, cause: WakeUpCause) => void = () => {};
  /** Messages for these nodes are passed to the `relay` actor of their sender, as `transport` would do. */
  readonly outboundAgents = new Set<string>();
  readonly #queue = new TimerHeap<() => void>();
  readonly #nodes = new Map<string, SimulatedNode>();
  readonly #linkFreeAtUs = new Map<string, number>();
  readonly #trace = new TraceHash();
  #nowUs = 0;
  #lastEventUs = 0;

  constructor(seed: number, options: Partial<SimulationOptions> = {}) {
    this.options = { ...DEFAULTS, ...options };
    this.random = new Prng(seed);
  }

  /** Virtual time since the start of the simulation. */
  get nowMs(): MonoMs {
    return monoMs(this.#nowUs / 1000);
  }

  /** The same time in whole microseconds, which is the unit of the queue. */
  get nowUs(): number {
    return this.#nowUs;
  }

  /** Adds a node and starts it. `portsFor` is called for each incarnation of each actor. */
  addNode(
    name: string,
    table: SimulationTable,
    portsFor: PortsFor = () => ({}),
    options: SimulatedNodeOptions = {},
  ): SimulatedNode {
    assert(!this.#nodes.has(name), `the node ${name} must only be added once`);
    const node = new SimulatedNode(this, name, table, portsFor, options);
    this.#nodes.set(name, node);
    node.start();
    return node;
  }

  node(name: string): SimulatedNode {
    const node = this.#nodes.get(name);
    assert(node !== undefined, `the node ${name} must have been added`);
    return node;
  }

  /** Runs `action` after `delayMs` of virtual time. Returns a function that cancels it. */
  after(delayMs: number, action: () => void): () => void {
    return this.afterUs(Math.ceil(delayMs * 1000), action);
  }

  afterUs(delayUs: number, action: () => void): () => void {
    assert(delayUs >= 0, 'an event must not be in the past');
    const handle = this.#queue.add(this.#nowUs + delayUs, action);
    return () => this.#queue.cancel(handle);
  }

  /** Draws a random delay of this kind. */
  drawUs(kind: keyof SimulatedDelays): number {
    const [first, last] = this.options.delays[kind];
    return this.random.between(first, last);
  }

  /**
   * Sends an envelope to another node. Messages between two actors stay in order. Returns false if the node isn't
   * running or the envelope can't be sent.
   */
  sendToNode(fromNode: string, toNode: string, envelope: Envelope): boolean {
    const isRelayed = this.outboundAgents.has(toNode);
    const target = this.#nodes.get(isRelayed ? fromNode : toNode);
    if (target === undefined || !target.running) return false;
    const carry: Carry = { type: 'carry', node: toNode, envelope: { ...envelope, fromNode: null } };
    const copy = isRelayed
      ? { to: 'relay', from: CARRIER, fromNode: null, body: carry }
      : this.options.networkCodec(envelope, toNode);
    if (copy === null) return false;
    const link = `${fromNode}/${envelope.from}>${toNode}/${envelope.to}`;
    const arrives = this.network.passage(fromNode, target.name);
    const delayUs = this.drawUs('betweenNodes') + this.network.slowerByUs(fromNode, target.name);
    const at = Math.max(this.#linkFreeAtUs.get(link) ?? 0, this.#nowUs + delayUs);
    this.#linkFreeAtUs.set(link, at);
    const { starts } = target;
    this.afterUs(at - this.#nowUs, () => {
      // After a restart, the node has new connections, so the message is lost.
      if (arrives() && target.starts === starts) target.receive(copy);
    });
    return true;
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    const at = this.#queue.nextAt();
    if (at === null) return false;
    const action = this.#queue.popDue(at);
    assert(action !== null && at >= this.#lastEventUs, 'events must be in the order of their times');
    this.#lastEventUs = at;
    this.#nowUs = Math.max(this.#nowUs, at);
    action();
    this.afterEvent();
    return true;
  }

  /** Runs for `durationMs` of virtual time. */
  runFor(durationMs: number): void {
    const endUs = this.#nowUs + Math.ceil(durationMs * 1000);
    this.#run(() => false, endUs);
    this.#nowUs = endUs;
  }

  /** Lets time pass as if all machines were suspended. The events of this time then happen at its end, in their order. */
  skip(durationMs: number): void {
    this.#nowUs += Math.ceil(durationMs * 1000);
  }

  /** Runs until `predicate`, which is called after each event, returns true. Fails after `withinMs` of virtual time. */
  runUntil(predicate: () => boolean, withinMs = 60_000): void {
    const endUs = this.#nowUs + Math.ceil(withinMs * 1000);
    const met = predicate() || this.#run(predicate, endUs);
    assert(met, `not reached within ${withinMs} ms of virtual time, at ${this.nowMs} ms`);
  }

  /** Hash of everything that happened so far. */
  traceHash(): string {
    return this.#trace.toString();
  }

  /** Adds something that happened to the trace hash. */
  trace(...what: readonly unknown[]): void {
    if (!this.options.isTraced) return;
    this.#trace.add(this.#nowUs);
    for (const value of what) this.#trace.add(value);
  }

  /** Subscribes to the inspection events of a node. */
  inspect(node: string, listener: Inspect): void {
    this.node(node).listeners.push(listener);
  }

  #run(predicate: () => boolean, endUs: number): boolean {
    for (let events = 0; ; events += 1) {
      assert(
        events < this.options.maxEvents,
        `more than ${this.options.maxEvents} events: probably an endless loop, at ${this.nowMs} ms`,
      );
      const at = this.#queue.nextAt();
      if (at === null || at > endUs) return false;
      this.step();
      if (predicate()) return true;
    }
  }
}
