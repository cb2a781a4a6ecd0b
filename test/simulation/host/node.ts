import { unaccountedWarning } from '../../../actors/api/problems/verdict-watch.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert, assertNever } from '../../../src/common/assert.ts';
import { type MonoMs, monoMs, type WallMs, type WallNs, wallMsOf } from '../../../src/common/units.ts';
import { ExternalCaller } from '../../../src/runtime/actor-host.ts';
import { Counters, makeSharedMetrics } from '../../../src/runtime/counters.ts';
import type { Envelope } from '../../../src/runtime/envelope.ts';
import type { Inspect, InspectionEvent } from '../../../src/runtime/inspection.ts';
import { describeError, type LogLine } from '../../../src/runtime/log.ts';
import type { HostEvent } from '../../../src/runtime/platform.ts';
import { MAIN, type Placement, type PlacementKind, placeActors } from '../../../src/runtime/router.ts';
import { Supervisor } from '../../../src/runtime/supervisor.ts';
import type { AskOutcome, Ref, Replies } from '../../../src/runtime/types.ts';
import { refusedEventError } from '../../../src/state/runs/planned/plan-ledger.ts';
import type { Simulation } from './simulation.ts';
import { SimulatedDisk } from './store.ts';
import type { SimulationTable } from './table.ts';
import { Connection, type PortsFor, SimulatedThread, type SimulatedWorld, virtualWallNs } from './thread.ts';

export interface SimulatedNodeOptions {
  readonly placement?: PlacementKind;
  /** Difference of the node's wall clock from the simulation's. */
  readonly wallOffsetMs?: number;
}

/** One incarnation of an actor on this node, and the callbacks for its end. */
interface Incarnation {
  readonly actor: string;
  readonly incarnation: number;
  readonly thread: SimulatedThread;
  readonly onEnd: (() => void)[];
  ended: boolean;
}

/** A simulated node, with its actors, threads, disk and wall clock. The disk survives crashes. */
export class SimulatedNode {
  readonly name: string;
  disk: SimulatedDisk;
  readonly listeners: Inspect[] = [];
  /** All inspection events and log lines of all incarnations, for assertions. */
  readonly events: InspectionEvent[] = [];
  readonly logLines: LogLine[] = [];
  metrics: Counters;
  /** Number of times that the node was started. */
  starts = 0;
  readonly #simulation: Simulation;
  readonly #table: SimulationTable;
  readonly #placement: Placement;
  readonly #portsFor: PortsFor;
  readonly #random: Prng;
  readonly #threads = new Map<string, SimulatedThread>();
  readonly #incarnations = new Map<string, Incarnation>();
  #supervisor: Supervisor | null = null;
  #outside: ExternalCaller | null = null;
  #wallOffsetMs: number;
  #monoBaseMs = 0;
  #exitCode: number | null = null;

  constructor(
    simulation: Simulation,
    name: string,
    table: SimulationTable,
    portsFor: PortsFor,
    options: SimulatedNodeOptions,
  ) {
    this.name = name;
    this.#simulation = simulation;
    this.#table = table;
    this.#placement = placeActors(table, options.placement ?? 'threads');
    this.#portsFor = portsFor;
    this.#random = simulation.random.fork(name);
    this.#wallOffsetMs = options.wallOffsetMs ?? 0;
    this.disk = new SimulatedDisk(simulation, this.#random.fork('disk'));
    this.metrics = new Counters(makeSharedMetrics());
  }

  get running(): boolean {
    return this.#supervisor !== null;
  }

  /** Whether the actor runs at the moment. */
  runs(actor: string): boolean {
    return this.#incarnations.has(actor);
  }

  /** Exit code of the node's last process. Null if the node is running or has crashed. */
  get exitCode(): number | null {
    return this.#exitCode;
  }

  /** Starts the node, for the first time or after `crash` or a stop. */
  start(): void {
    assert(!this.running, `${this.name} must not be running`);
    this.starts += 1;
    this.#exitCode = null;
    // Each incarnation has a different offset, because monotonic clocks of different processes or nodes can't be
    // compared.
    this.#monoBaseMs = this.#random.below(1_000_000);
    this.metrics = new Counters(makeSharedMetrics());
    this.disk.boot();
    const main = this.#makeThread(MAIN);
    this.#supervisor = new Supervisor(this.#table, this.#launcher(), {
      random: this.#random.fork(`supervisor ${this.starts}`),
      inspect: (event) => this.#inspect(event),
      monoNow: () => this.#monoNow(),
      defer: (wake) => this.#simulation.afterUs(this.#simulation.drawUs('scheduling'), wake),
      wakeAt: this.#makeAlarm(),
    });
    this.#outside = new ExternalCaller(main.host);
    this.#supervisor.submit({ type: 'start' });
  }

  /** Requests a shutdown, like a signal to a real process. */
  stop(exitCode = 0): void {
    this.#supervisor?.submit({ type: 'shutdown', exitCode, message: 'stopped by the test' });
  }

  /** Kills the process. Writes that were in progress may be lost or not, depending on the seed. */
  crash(): void {
    assert(this.running, `${this.name} must be running`);
    this.#simulation.trace('crash', this.name);
    this.#tearDown();
  }

  /** Crashes the machine on which the node runs. Data that was written but not flushed may be lost, too. */
  crashMachine(): void {
    this.crash();
    this.#simulation.trace('crashMachine', this.name);
    this.disk.machineDied();
  }

  /** Crashes the thread of an actor. */
  crashActor(actor: string, error = 'crashed by the test'): void {
    const incarnation = this.#incarnations.get(actor);
    assert(incarnation !== undefined, `${actor} must be running on ${this.name}`);
    this.#simulation.trace('crashActor', this.name, actor);
    this.#endIncarnation(incarnation, error);
  }

  /**
   * Crashes the thread of an actor in the middle of a later turn: after it has sent `posts` batches of messages, just
   * before it sends the next one.
   */
  crashActorAfterPosts(actor: string, posts: number, error = 'crashed by the test', died = () => {}): void {
    const incarnation = this.#incarnations.get(actor);
    assert(
      incarnation !== undefined && incarnation.thread.name !== MAIN,
      `${actor} must run on its own thread on ${this.name}`,
    );
    incarnation.thread.dieBeforePost(posts, () => {
      this.#simulation.trace('crashActorAfterPosts', this.name, actor);
      died();
      this.#endIncarnation(incarnation, error);
    });
  }

  /**
   * Blocks the thread of an actor for `durationMs`. If the actor has a `hangMs` in its table row, and `durationMs`
   * isn't shorter, the thread is terminated after `hangMs`.
   */
  hangActor(actor: string, durationMs: number): void {
    const incarnation = this.#incarnations.get(actor);
    assert(
      incarnation !== undefined && incarnation.thread.name !== MAIN,
      `${actor} must run on its own thread on ${this.name}`,
    );
    this.#simulation.trace('hangActor', this.name, actor, durationMs);
    incarnation.thread.hang(durationMs);
    const hangMs = this.#table.children.find(({ id }) => id === actor)?.hangMs;
    if (hangMs === undefined || durationMs < hangMs) return;
    this.#simulation.after(hangMs, () => {
      if (!incarnation.ended) this.#supervisor?.submit({ type: 'hung', actor, incarnation: incarnation.incarnation });
    });
  }

  /** Suspends the whole process for `durationMs`, including the watchdog that would detect hung threads. */
  freeze(durationMs: number): void {
    this.#simulation.trace('freeze', this.name, durationMs);
    for (const thread of this.#threads.values()) thread.hang(durationMs);
  }

  /** Sets the wall clock forward, or back if `byMs` is negative. */
  jumpWallClock(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** Keeps the monotonic clock from counting time that `Simulation.skip` has just skipped. */
  holdMonoClock(skippedMs: number): void {
    this.#monoBaseMs -= skippedMs;
  }

  wallNow(): WallMs {
    return wallMsOf(this.#wallNowNs());
  }

  /** Sends a message from outside of any actor. */
  send<To>(to: Ref<To>, message: To): void {
    assert(this.#outside !== null, `${this.name} must be running`);
    this.#outside.send(to, message);
  }

  ask<To, Reply>(to: Ref<To>, message: To & Replies<Reply>, timeoutMs: number, done: (o: AskOutcome<Reply>) => void) {
    assert(this.#outside !== null, `${this.name} must be running`);
    this.#outside.ask(to, message, timeoutMs, done);
  }

  /** Delivers a message from another node. */
  receive(envelope: Envelope): void {
    const thread = this.#threads.get(this.#placement.get(envelope.to) ?? MAIN);
    if (thread === undefined) return;
    this.#simulation.trace(this.name, envelope);
    this.#simulation.onWakeUp(this.name, thread.name, 'node');
    thread.host.deliver(envelope, null);
  }

  #launcher(): ConstructorParameters<typeof Supervisor>[1] {
    return {
      startActor: (actor, incarnation) => this.#startActor(actor, incarnation),
      stopActor: (actor) => this.#incarnations.get(actor)?.thread.host.stop(actor),
      killActor: (actor) => {
        const incarnation = this.#incarnations.get(actor);
        if (incarnation !== undefined) this.#endIncarnation(incarnation, 'killed');
      },
      nodeStopped: (exitCode) => this.#exited(exitCode),
      exitProcess: (exitCode) => this.#exited(exitCode),
    };
  }

  #startActor(actor: string, incarnationNumber: number): void {
    const row = this.#table.children.find(({ id }) => id === actor);
    assert(row !== undefined, `${actor} is not a known actor`);
    const name = this.#placement.get(actor);
    assert(name !== undefined, `${actor} must be assigned to a thread`);
    const thread = this.#threads.get(name) ?? this.#makeThread(name);
    const incarnation: Incarnation = { actor, incarnation: incarnationNumber, thread, onEnd: [], ended: false };
    this.#incarnations.set(actor, incarnation);
    const { definition } = row;
    let ports: unknown;
    try {
      ports = this.#portsFor(actor, this.#world(incarnation));
    } catch (error) {
      this.#endIncarnation(incarnation, describeError(error));
      return;
    }
    // In production, the configuration is passed to another thread. So if it can't be cloned, it must fail here, too.
    thread.host.start({
      id: actor,
      incarnation: incarnationNumber,
      definition,
      config: structuredClone(row.config),
      ports,
      onTurn: () => this.disk.meter.turnChanged(actor),
    });
  }

  #makeThread(name: string): SimulatedThread {
    const thread: SimulatedThread = new SimulatedThread({
      simulation: this.#simulation,
      node: this.name,
      name,
      placement: this.#placement,
      random: this.#random.fork(`thread ${this.#simulation.nowUs}`),
      metrics: this.metrics,
      monoNow: () => this.#monoNow(),
      wallNowNs: () => this.#wallNowNs(),
      report: (event) => this.#report(event),
      log: (line) => this.#log(line),
    });
    for (const peer of this.#threads.values()) new Connection(this.#simulation, thread, peer);
    this.#threads.set(name, thread);
    return thread;
  }

  /** Lines that report a bug fail each simulation. The error is thrown outside the actor, which would only be restarted. */
  #log(line: LogLine): void {
    this.logLines.push(line);
    const isUnaccounted = line.message === unaccountedWarning && !this.#simulation.options.dropsWork;
    if (!isUnaccounted && line.message !== refusedEventError) return;
    this.#simulation.after(0, () => {
      throw new Error(`${this.name} has logged: ${line.message}: ${JSON.stringify(line.fields)}`);
    });
  }

  #world(incarnation: Incarnation): SimulatedWorld {
    const whenAwake = (action: () => void): void => {
      incarnation.thread.whenAwake(() => {
        if (!incarnation.ended) action();
      });
    };
    return {
      node: this.name,
      actor: incarnation.actor,
      incarnation: incarnation.incarnation,
      random: this.#random.fork(`ports of ${incarnation.actor} ${this.starts} ${incarnation.incarnation}`),
      disk: this.disk,
      monoNow: () => this.#monoNow(),
      wallNow: () => this.wallNow(),
      after: (delayMs, action) => this.#simulation.after(delayMs, () => whenAwake(action)),
      whenAwake,
      onEnd: (action) => incarnation.onEnd.push(action),
    };
  }

  #report(event: HostEvent): void {
    switch (event.type) {
      case 'ready':
        this.#supervisor?.submit(event);
        break;
      case 'stopped':
        this.#reportEnd(event.actor, null);
        break;
      case 'failed':
        this.#reportEnd(event.actor, describeError(event.error));
        break;
      case 'deadLetters':
        for (const letter of event.letters) this.#inspect({ type: 'deadLetter', ...letter });
        break;
      case 'stopNode':
        this.#supervisor?.submit({ type: 'shutdown', exitCode: event.exitCode, message: event.message });
        break;
      default:
        assertNever(event);
    }
  }

  #reportEnd(actor: string, error: string | null): void {
    const incarnation = this.#incarnations.get(actor);
    if (incarnation !== undefined) this.#endIncarnation(incarnation, error);
  }

  #endIncarnation(incarnation: Incarnation, error: string | null): void {
    this.#finishIncarnation(incarnation);
    const { actor, thread } = incarnation;
    if (thread.name === MAIN) thread.host.kill(actor);
    else this.#endThread(thread);
    this.#supervisor?.submit({ type: 'ended', actor, incarnation: incarnation.incarnation, error });
  }

  #finishIncarnation(incarnation: Incarnation): void {
    if (incarnation.ended) return;
    incarnation.ended = true;
    this.#incarnations.delete(incarnation.actor);
    for (const action of incarnation.onEnd) action();
  }

  #endThread(thread: SimulatedThread): void {
    thread.end();
    this.#threads.delete(thread.name);
    for (const connection of thread.connections.values()) connection.close(thread);
  }

  #exited(exitCode: number): void {
    this.#tearDown();
    this.#exitCode = exitCode;
  }

  #tearDown(): void {
    this.#supervisor?.close();
    this.#supervisor = null;
    this.#outside = null;
    for (const incarnation of [...this.#incarnations.values()]) this.#finishIncarnation(incarnation);
    for (const thread of this.#threads.values()) thread.end();
    this.#threads.clear();
  }

  #makeAlarm(): (at: MonoMs | null, wake: () => void) => void {
    let cancel = () => {};
    return (at, wake) => {
      cancel();
      cancel = at === null ? () => {} : this.#simulation.after(Math.max(0, at - this.#monoNow()), wake);
    };
  }

  #inspect(event: InspectionEvent): void {
    this.events.push(event);
    this.#simulation.trace(this.name, event);
    for (const listener of this.listeners) listener(event, this.#monoNow());
  }

  #monoNow(): MonoMs {
    return monoMs(this.#monoBaseMs + this.#simulation.nowMs);
  }

  #wallNowNs(): WallNs {
    return virtualWallNs(this.#simulation.options.startWallMs, this.#simulation.nowMs, this.#wallOffsetMs);
  }
}
