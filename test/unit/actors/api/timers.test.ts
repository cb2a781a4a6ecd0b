import { expect, it } from 'vitest';
import { runInSlices } from '../../../../src/common/time-slices.ts';
import { Timers } from '../../../../src/runtime/callback-timers.ts';
import { type ActorDefinition, localRef } from '../../../../src/runtime/types.ts';
import { Simulation } from '../../../simulation/host/simulation.ts';
import { simulationRow } from '../../../simulation/host/table.ts';

it('an actor handles its messages between the slices of long work', () => {
  const handled: string[] = [];
  const definition: ActorDefinition<'work' | 'other', null, unknown> = {
    mailbox: { capacity: 9, overflow: { policy: 'credit' } },
    start(context) {
      const timers = new Timers(context);
      context.ready();
      return {
        receive(message) {
          handled.push(message);
          if (message === 'other') return;
          context.send(localRef('worker'), 'other');
          const slices = (function* () {
            for (let slice = 0; slice < 100; slice += 1) yield;
          })();
          const after = (delayMs: number, turn: () => void) => timers.after(delayMs, turn);
          runInSlices(slices, after, () => handled.push('done'));
        },
        timer: (key) => void timers.timer(key),
      };
    },
  };
  const sim = new Simulation(1);
  const group = { id: 'work', strategy: 'one_for_one', intensity: { restarts: 3, withinMs: 10_000 } } as const;
  const row = simulationRow({ id: 'worker', group: 'work', shutdownMs: 1_000, definition, config: null });
  const groups = [{ ...group, backoff: { firstMs: 10, maxMs: 1_000 } }];
  const node = sim.addNode('n0', { groups, children: [row] }, () => ({}), {});
  sim.runUntil(() => node.events.some(({ type }) => type === 'nodeStarted'));
  node.send(localRef('worker'), 'work');
  sim.runUntil(() => handled.includes('done'));
  expect(handled).toEqual(['work', 'other', 'done']);
});
