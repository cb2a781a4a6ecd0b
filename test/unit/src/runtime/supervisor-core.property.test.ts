import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Prng } from '../../../../bench/support/prng.ts';
import { monoMs } from '../../../../src/common/units.ts';
import type { GroupSpec, Strategy, SupervisionTable } from '../../../../src/runtime/supervision.ts';
import { SupervisorCore, type SupervisorEffect, type SupervisorInput } from '../../../../src/runtime/supervisor.ts';

type Incarnation = 'starting' | 'up' | 'stopping' | 'killed';

const group = (id: string, strategy: Strategy): GroupSpec => ({
  id,
  strategy,
  intensity: { restarts: 4, withinMs: 2_000 },
  backoff: { firstMs: 10, maxMs: 200 },
});

const table: SupervisionTable = {
  groups: [group('chain', 'rest_for_one'), group('free', 'one_for_one')],
  children: ['a', 'b', 'c', 'd', 'e'].map((id) => ({
    id,
    group: id <= 'c' ? 'chain' : 'free',
    startMs: 300,
    shutdownMs: 100,
  })),
};

/** Executes the effects of the core, and checks the rules for which threads may exist at the same time. */
class World {
  readonly core = new SupervisorCore(table, new Prng(1));
  readonly incarnations = new Map<string, { incarnation: number; state: Incarnation }>();
  stopped: number | null = null;
  now = 0;

  step(input: SupervisorInput): void {
    const out: SupervisorEffect[] = [];
    this.core.step(input, monoMs(this.now), out);
    this.core.check();
    for (const effect of out) this.#perform(effect);
  }

  #perform(effect: SupervisorEffect): void {
    switch (effect.type) {
      case 'startActor':
        expect(this.incarnations.has(effect.actor), `${effect.actor} is down before it starts`).toBe(false);
        if (effect.actor <= 'c') {
          const dependsOn = ['a', 'b', 'c'].filter((id) => id < effect.actor);
          const dependants = ['a', 'b', 'c'].filter((id) => id > effect.actor);
          for (const id of dependsOn)
            expect(this.incarnations.get(id)?.state, `${id} is up before ${effect.actor}`).toBe('up');
          for (const id of dependants)
            expect(this.incarnations.has(id), `${id} is down while ${effect.actor} starts`).toBe(false);
        }
        this.incarnations.set(effect.actor, { incarnation: effect.incarnation, state: 'starting' });
        break;
      case 'stopActor':
        expect(['starting', 'up']).toContain(this.incarnations.get(effect.actor)?.state);
        this.incarnations.set(effect.actor, { incarnation: effect.incarnation, state: 'stopping' });
        break;
      case 'killActor':
        expect(['starting', 'stopping']).toContain(this.incarnations.get(effect.actor)?.state);
        this.incarnations.set(effect.actor, { incarnation: effect.incarnation, state: 'killed' });
        break;
      case 'nodeStopped':
        expect(this.incarnations.size).toBe(0);
        this.stopped = effect.exitCode;
        break;
      case 'exitProcess':
        expect(
          [...this.incarnations.values()].some(
            ({ incarnation, state }) => state === 'killed' || (incarnation > 1 && state === 'starting'),
          ),
        ).toBe(true);
        this.incarnations.clear();
        this.stopped = effect.exitCode;
        break;
      case 'inspect':
        break;
    }
  }

  /** Simulates what a thread does by itself: it gets ready, ends when requested, or fails. */
  act(actor: string, fails: boolean): void {
    const known = this.incarnations.get(actor);
    if (known === undefined) return;
    const { incarnation, state } = known;
    if (state === 'starting' && !fails) {
      this.incarnations.set(actor, { incarnation, state: 'up' });
      this.step({ type: 'ready', actor, incarnation });
    } else if (fails || state !== 'up') {
      this.incarnations.delete(actor);
      this.step({ type: 'ended', actor, incarnation, error: fails ? 'it broke' : null });
    }
  }

  pass(ms: number): void {
    const next = this.core.nextDeadline();
    this.now = next !== null && next <= this.now + ms ? Math.max(this.now, next) : this.now + ms;
    this.step({ type: 'deadline' });
  }
}

const moves = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: fc.record({ actor: fc.constantFrom('a', 'b', 'c', 'd', 'e'), fails: fc.boolean() }) },
    { weight: 4, arbitrary: fc.record({ ms: fc.nat(400) }) },
  ),
  { maxLength: 300 },
);

describe('the supervisor', () => {
  it('follows its rules for any sequence of events, and always reaches a stable state', () => {
    fc.assert(
      // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
      fc.property(moves, fc.boolean(), (script, calmStart) => {
        const world = new World();
        world.step({ type: 'start' });
        if (calmStart) for (const actor of ['a', 'b', 'c', 'd', 'e']) world.act(actor, false);
        for (const move of script) {
          if ('ms' in move) world.pass(move.ms);
          else world.act(move.actor, move.fails);
        }
        // If no more actors fail, all of them are up again in the end, unless the node has stopped.
        for (let round = 0; round < 60; round += 1) {
          for (const actor of ['a', 'b', 'c', 'd', 'e']) world.act(actor, false);
          world.pass(200);
        }
        if (world.stopped === null) {
          for (const { state } of world.incarnations.values()) expect(state).toBe('up');
          expect(world.incarnations.size).toBe(5);
          expect(world.core.nextDeadline()).toBe(null);
          world.step({ type: 'shutdown', exitCode: 9, message: '' });
          for (const actor of ['e', 'd', 'c', 'b', 'a']) world.act(actor, false);
          expect(world.stopped).toBe(9);
        } else {
          expect([70, 71, 72]).toContain(world.stopped);
        }
      }),
      { numRuns: 500 },
    );
  });
});
