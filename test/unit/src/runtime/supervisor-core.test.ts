import { describe, expect, it } from 'vitest';
import { Prng } from '../../../../bench/support/prng.ts';
import { monoMs } from '../../../../src/common/units.ts';
import type { ChildSpec, GroupSpec, Strategy } from '../../../../src/runtime/supervision.ts';
import { limits, SupervisorCore, type SupervisorInput } from '../../../../src/runtime/supervisor.ts';

const group = (id: string, strategy: Strategy): GroupSpec => ({
  id,
  strategy,
  intensity: { restarts: 2, withinMs: 1_000 },
  backoff: { firstMs: 100, maxMs: 150 },
});

const child = (id: string, groupId: string, more: Partial<ChildSpec> = {}): ChildSpec => ({
  id,
  group: groupId,
  startMs: 500,
  shutdownMs: 50,
  ...more,
});

/** Two groups: a, b, c depend on each other; d and e don't. */
const table = (strategy: Strategy = 'rest_for_one') => ({
  groups: [group('chain', strategy), group('free', 'one_for_one')],
  // The children are not sorted, because the order of the groups has precedence.
  children: [child('d', 'free'), child('a', 'chain'), child('b', 'chain'), child('c', 'chain'), child('e', 'free')],
});

/** Runs a core step by step. Returns its effects as short strings, and tracks the incarnations of the actors. */
class Drive {
  readonly #core: SupervisorCore;
  readonly #incarnations = new Map<string, number>();
  now = 0;

  constructor(groups = table()) {
    this.#core = new SupervisorCore(groups, new Prng(1));
  }

  step(input: SupervisorInput): string[] {
    const out: Parameters<SupervisorCore['step']>[2] = [];
    this.#core.step(input, monoMs(this.now), out);
    this.#core.check();
    return out.flatMap((effect) => {
      switch (effect.type) {
        case 'inspect':
          return [];
        case 'nodeStopped':
        case 'exitProcess':
          return [`${effect.type} ${effect.exitCode}`];
        default:
          this.#incarnations.set(effect.actor, effect.incarnation);
          return [`${effect.type} ${effect.actor}`];
      }
    });
  }

  ready = (actor: string) => this.step({ type: 'ready', actor, incarnation: this.#incarnations.get(actor) ?? 0 });
  fails = (actor: string) =>
    this.step({ type: 'ended', actor, incarnation: this.#incarnations.get(actor) ?? 0, error: 'it broke' });
  ends = (actor: string) =>
    this.step({ type: 'ended', actor, incarnation: this.#incarnations.get(actor) ?? 0, error: null });
  shutdown = (exitCode = 0) => this.step({ type: 'shutdown', exitCode, message: '' });

  /** Lets time pass to the next deadline. */
  deadline(hasProgressed = false): string[] {
    const at = this.#core.nextDeadline();
    expect(at).not.toBe(null);
    this.now = at ?? 0;
    return this.step({ type: 'deadline', hasProgressed });
  }

  get nextDeadline(): number | null {
    return this.#core.nextDeadline();
  }

  started(): this {
    this.step({ type: 'start' });
    for (const actor of ['a', 'b', 'c', 'd', 'e']) this.ready(actor);
    return this;
  }
}

describe('starting a node', () => {
  it.each([
    ['until it stops making progress', 2, false],
    ['but not forever', limits.startExtensions, true],
  ])('a slow start gets more time, %s', (_, extensions, hasProgressed) => {
    const drive = new Drive();
    drive.step({ type: 'start' });
    for (let count = 0; count < extensions; count += 1) expect(drive.deadline(true)).toEqual([]);
    expect(drive.deadline(hasProgressed)).toEqual(['killActor a']);
  });

  it('starts its actors group by group, each once the previous one is ready', () => {
    const drive = new Drive();
    expect(drive.step({ type: 'start' })).toEqual(['startActor a']);
    expect(['a', 'b', 'c', 'd', 'e'].map((actor) => drive.ready(actor))).toEqual([
      ['startActor b'],
      ['startActor c'],
      ['startActor d'],
      ['startActor e'],
      [],
    ]);
    expect(drive.nextDeadline).toBe(null);
  });

  it('stops the node if an actor fails before all are ready', () => {
    const drive = new Drive();
    drive.step({ type: 'start' });
    drive.ready('a');
    expect(drive.fails('b')).toEqual(['stopActor a']);
    expect(drive.ends('a')).toEqual(['nodeStopped 71']);
  });

  it('stops the node if an actor is not ready in time', () => {
    const drive = new Drive();
    drive.step({ type: 'start' });
    expect(drive.nextDeadline).toBe(500);
    expect(drive.deadline()).toEqual(['killActor a']);
    expect(drive.fails('a')).toEqual(['nodeStopped 71']);
  });
});

describe('the restart strategy one_for_one', () => {
  it('restarts only the failed actor, after a delay', () => {
    const drive = new Drive().started();
    expect(drive.fails('d')).toEqual([]);
    expect(drive.nextDeadline).toBeGreaterThanOrEqual(50);
    expect(drive.nextDeadline).toBeLessThanOrEqual(100);
    expect(drive.deadline()).toEqual(['startActor d']);
    expect(drive.ready('d')).toEqual([]);
    expect(drive.nextDeadline).toBe(null);
  });

  it('counts the failures of all actors in a group together', () => {
    const drive = new Drive().started();
    drive.fails('d');
    drive.fails('e');
    expect(drive.deadline().concat(drive.deadline()).sort()).toEqual(['startActor d', 'startActor e']);
    drive.ready('d');
    expect(drive.fails('d')).toEqual(['stopActor e']);
  });

  it('ignores failures that are older than the time window', () => {
    const drive = new Drive().started();
    for (let round = 0; round < 10; round += 1) {
      drive.fails('d');
      expect(drive.deadline()).toEqual(['startActor d']);
      drive.ready('d');
      drive.now += 600;
    }
  });

  it('ends the process if a restarted actor is not ready in time', () => {
    const drive = new Drive().started();
    drive.fails('d');
    expect(drive.deadline()).toEqual(['startActor d']);
    expect(drive.deadline()).toEqual(['exitProcess 70']);
  });

  it('counts an actor that exits without a stop request as failed', () => {
    const drive = new Drive().started();
    drive.ends('d');
    expect(drive.deadline()).toEqual(['startActor d']);
  });
});

describe("an actor whose thread doesn't respond", () => {
  const hung = (actor: string, incarnation: number): SupervisorInput => ({ type: 'hung', actor, incarnation });

  it('an actor that does not respond is killed and restarted, which counts as one failure', () => {
    const drive = new Drive().started();
    expect(drive.step(hung('d', 1))).toEqual(['killActor d']);
    expect(drive.fails('d')).toEqual([]);
    expect(drive.deadline()).toEqual(['startActor d']);
    expect(drive.step(hung('d', 1))).toEqual([]);
  });

  it('if an actor does not respond, the actors that depend on it are stopped', () => {
    const drive = new Drive().started();
    expect(drive.step(hung('b', 1))).toEqual(['killActor b']);
    expect(drive.fails('b')).toEqual(['stopActor c']);
  });

  it('while the node stops, an actor that does not respond is only killed at its shutdown deadline', () => {
    const drive = new Drive().started();
    drive.shutdown();
    expect(drive.step(hung('e', 1))).toEqual([]);
  });

  it('the process ends if the thread of a killed actor still exists after a long time', () => {
    const drive = new Drive().started();
    expect(drive.step(hung('e', 1))).toEqual(['killActor e']);
    // The time limit of the actor itself doesn't apply. It may be short, but the machine determines how long it takes
    // to end a thread.
    expect(drive.nextDeadline).toBe(limits.forcedEndMs);
    expect(drive.deadline()).toEqual(['exitProcess 72']);
  });

  it('the process ends if an actor does not respond and its thread must not be killed', () => {
    const { groups } = table();
    const drive = new Drive({ groups, children: [child('a', 'chain', { terminable: false })] });
    drive.step({ type: 'start' });
    drive.ready('a');
    expect(drive.step(hung('a', 1))).toEqual(['exitProcess 72']);
  });
});

describe('the restart strategy rest_for_one', () => {
  it('rest_for_one stops the actors that depend on the failed one in reverse order, and then starts all in order', () => {
    const drive = new Drive().started();
    expect(drive.fails('a')).toEqual(['stopActor c']);
    expect(drive.ends('c')).toEqual(['stopActor b']);
    expect(drive.ends('b')).toEqual([]);
    expect(drive.deadline()).toEqual(['startActor a']);
    expect(drive.ready('a')).toEqual(['startActor b']);
    expect(drive.ready('b')).toEqual(['startActor c']);
    expect(drive.ready('c')).toEqual([]);
  });

  it("doesn't restart actors that started before the failed one", () => {
    const drive = new Drive().started();
    expect(drive.fails('c')).toEqual([]);
    expect(drive.deadline()).toEqual(['startActor c']);
  });

  it('if several actors have failed, all actors from the first failed one on are restarted', () => {
    const drive = new Drive().started();
    drive.fails('b');
    expect(drive.fails('a')).toEqual([]);
    expect(drive.ends('c')).toEqual([]);
    expect(drive.deadline()).toEqual(['startActor a']);
    expect(drive.ready('a')).toEqual(['startActor b']);
  });

  it('a restarting actor is stopped if an actor that it depends on fails', () => {
    const drive = new Drive().started();
    drive.fails('b');
    drive.ends('c');
    expect(drive.deadline()).toEqual(['startActor b']);
    expect(drive.fails('a')).toEqual(['stopActor b']);
    expect(drive.ends('b')).toEqual([]);
    expect(drive.deadline()).toEqual(['startActor a']);
  });

  it("kills a dependant that doesn't stop in time", () => {
    const drive = new Drive().started();
    drive.fails('b');
    expect(drive.deadline()).toEqual(['killActor c']);
    drive.now = 100;
    expect(drive.fails('c')).toEqual(['startActor b']);
  });
});

describe('stopping a node', () => {
  it('stops its actors in reverse order, one at a time, and returns the first exit code', () => {
    const drive = new Drive().started();
    expect(drive.shutdown(5)).toEqual(['stopActor e']);
    expect(drive.shutdown(6)).toEqual([]);
    expect(['e', 'd', 'c', 'b', 'a'].map((actor) => drive.ends(actor))).toEqual([
      ['stopActor d'],
      ['stopActor c'],
      ['stopActor b'],
      ['stopActor a'],
      ['nodeStopped 5'],
    ]);
  });

  it("restarts no actor, and doesn't stop one that has already failed", () => {
    const drive = new Drive().started();
    drive.shutdown();
    expect(drive.fails('b')).toEqual([]);
    drive.ends('e');
    drive.ends('d');
    expect(drive.ends('c')).toEqual(['stopActor a']);
  });

  it('kills an actor that misses its deadline', () => {
    const drive = new Drive().started();
    drive.shutdown();
    expect(drive.deadline()).toEqual(['killActor e']);
    expect(drive.fails('e')).toEqual(['stopActor d']);
  });

  it('a stop after a fault has a shorter time limit than a requested stop', () => {
    const { groups } = table();
    const shutdownMs = 3 * 3_600_000;
    for (const { exitCode, waitsMs } of [
      { exitCode: 0, waitsMs: shutdownMs },
      { exitCode: 75, waitsMs: limits.faultStopMs },
    ]) {
      const drive = new Drive({ groups, children: [child('a', 'chain', { shutdownMs })] });
      drive.step({ type: 'start' });
      drive.ready('a');
      expect(drive.shutdown(exitCode)).toEqual(['stopActor a']);
      expect(drive.deadline()).toEqual(['killActor a']);
      expect(drive.now).toBe(waitsMs);
      expect(drive.ends('a')).toEqual([`nodeStopped ${exitCode}`]);
    }
  });

  it('ends the process if an actor misses its deadline and must not be killed', () => {
    const { groups } = table();
    const drive = new Drive({ groups, children: [child('a', 'chain', { terminable: false })] });
    drive.step({ type: 'start' });
    drive.ready('a');
    drive.shutdown();
    expect(drive.deadline()).toEqual(['exitProcess 72']);
  });

  it('reports about earlier incarnations of an actor are ignored', () => {
    const drive = new Drive().started();
    drive.fails('d');
    drive.deadline();
    expect(drive.step({ type: 'ready', actor: 'd', incarnation: 1 })).toEqual([]);
    expect(drive.step({ type: 'ended', actor: 'd', incarnation: 1, error: 'old' })).toEqual([]);
    drive.ready('d');
    expect(drive.nextDeadline).toBe(null);
  });
});

describe('a supervision table', () => {
  it('a supervision table is rejected if it has duplicate IDs, unknown groups or invalid values', () => {
    const { groups } = table();
    const make = (children: ChildSpec[]) => () => new Drive({ groups, children });
    expect(make([child('a', 'chain'), child('a', 'free')])).toThrow('unique');
    expect(make([child('a', 'nowhere')])).toThrow('does not exist');
    expect(make([child('main', 'chain')])).toThrow('main');
    expect(make([child('a', 'chain', { shutdownMs: 0 })])).toThrow('positive');
  });
});
