import { endedKeeper } from '../../../actors/executor/keeper/ended-keeper.ts';
import { Keeper } from '../../../actors/executor/keeper/keeper.ts';
import { type KeeperProcess, Keepers } from '../../../actors/executor/keeper/keepers.ts';
import {
  type KeeperEvent,
  keeperEvent,
  keeperOrder,
  type StoredResult,
} from '../../../actors/executor/keeper/messages.ts';
import { assert } from '../../../src/common/assert.ts';
import { type WallMs, wallNsOf } from '../../../src/common/units.ts';
import type { Timers } from '../../../src/platform/timers.ts';
import type { Executor } from '../../../src/state/jobs/executors.ts';
import { MemoryLink } from '../../support/fakes/memory-link.ts';
import type { Simulation } from '../host/simulation.ts';
import type { SimulatedWorld } from '../host/thread.ts';
import { createSimulatedExecutor, type SimulatedMachine } from './simulated-executor.ts';

/** As on a real node, `http` jobs don't run in a keeper. */
const keptExecutors = ['simulated', 'shell'];
const longestStartMs = 200;
const longestMessageMs = 3;

interface Process {
  readonly keeper: Keeper;
  /** They no longer fire when the process has ended. */
  readonly timers: Timers;
  readonly links: { close(): void }[];
  /** The results in its folder. */
  readonly results: Map<string, StoredResult>;
  /** The timers that are due while it is frozen. Null if it isn't. */
  delayed: (() => void)[] | null;
}

/** An executor that shares its machine with others must not end their processes when it closes. */
export const sharingMachine = (executor: Executor, timers: Timers): Executor => ({
  ...executor,
  close: (done) => void timers.after(0, done),
});

/** The keepers of a simulated machine. Only their processes and sockets are simulated. */
export class SimulatedKeepers {
  readonly #simulation: Simulation;
  readonly #machine: SimulatedMachine;
  readonly #wallNow: () => WallMs;
  readonly #running = new Set<Process>();
  /** The keepers that have ended, until their folders are deleted. */
  readonly #ended = new Set<Process>();

  constructor(simulation: Simulation, machine: SimulatedMachine, wallNow: () => WallMs) {
    this.#simulation = simulation;
    this.#machine = machine;
    this.#wallNow = wallNow;
  }

  get count(): number {
    return this.#running.size;
  }

  /** Their jobs continue until a node kills them. */
  killAll(): void {
    for (const running of this.#running) this.#end(running);
  }

  /** Like the signal STOP. Returns a function that resumes the keepers. */
  freezeAll(): () => void {
    const frozen = [...this.#running];
    for (const running of frozen) running.delayed = [];
    return () => {
      for (const running of frozen) {
        const { delayed } = running;
        running.delayed = null;
        for (const fire of delayed ?? []) running.timers.after(0, fire);
      }
    };
  }

  /** Like the signal TERM. */
  terminateAll(graceMs: number): void {
    for (const { keeper } of this.#running) keeper.terminate(graceMs);
  }

  openFor(world: SimulatedWorld): Keepers {
    return new Keepers({
      older: [
        ...[...this.#running].map((running) => this.#connect(running, world)),
        ...[...this.#ended].flatMap((ended) => this.#readFolder(ended, world) ?? []),
      ],
      executors: new Set(keptExecutors),
      spawn: (done) =>
        void world.after(world.random.below(longestStartMs), () => done(this.#connect(this.#start(), world))),
      timers: world,
      machineMs: () => this.#simulation.nowMs,
    });
  }

  #start(): Process {
    const timers: Timers = {
      after: (delayMs, fire) =>
        this.#simulation.after(delayMs, () => {
          if (started.delayed !== null) started.delayed.push(fire);
          else if (this.#running.has(started)) fire();
        }),
    };
    const simulated = createSimulatedExecutor(this.#machine, (delayMs, fire) => ({
      cancel: timers.after(delayMs, fire),
    }));
    const results = new Map<string, StoredResult>();
    const keeper = new Keeper({
      results: {
        write: (result) => results.set(result.facts.id, result).has(result.facts.id),
        delete: (id) => void results.delete(id),
      },
      executors: new Map(keptExecutors.map((name) => [name, sharingMachine(simulated, timers)])),
      timers,
      machineMs: () => this.#simulation.nowMs,
      wallNowNs: () => wallNsOf(this.#wallNow()),
      exit: () => this.#end(started),
    });
    const started: Process = { keeper, timers, links: [], results, delayed: null };
    this.#running.add(started);
    return started;
  }

  #end(running: Process): void {
    this.#running.delete(running);
    if (running.results.size > 0) this.#ended.add(running);
    for (const link of running.links) link.close();
  }

  #readFolder(ended: Process, world: SimulatedWorld): KeeperProcess | null {
    if (!this.#ended.has(ended)) return null;
    return endedKeeper([...ended.results.values()], world, (done) => {
      this.#ended.delete(ended);
      world.after(longestMessageMs, done);
    });
  }

  #connect(running: Process, world: SimulatedWorld): KeeperProcess {
    const { keeper, timers, links } = running;
    const delayMs = (): number => world.random.below(longestMessageMs);
    const link = new MemoryLink(keeperOrder, keeperEvent, (deliver) => deliver());
    const events: KeeperEvent[] = [];
    link.listen({ received: (event) => void events.push(event), closed: () => undefined });
    keeper.connect(link.openOtherEnd((deliver) => void timers.after(delayMs(), deliver)));
    const [hello] = events;
    assert(hello?.type === 'hello', 'a keeper must greet its node');
    link.schedule = (deliver) => void world.after(delayMs(), deliver);
    links.push(link);
    world.onEnd(() => link.close());
    return {
      link,
      hello,
      remove: (done) => void world.after(longestMessageMs, () => done('', this.#readFolder(running, world))),
    };
  }
}
