import { expect, it, vi } from 'vitest';
import { drawScenario } from './model/generator.ts';
import { findContradictions, shrink } from './model/judge.ts';

vi.setConfig({ testTimeout: 24 * 3_600_000 });

/** `npm run sim -- --model` sets these. */
const first = Number(process.env.SIM_SEED ?? 1);
const count = Number(process.env.SIM_SEEDS ?? 12);

it('Carillon agrees with the model about drawn combinations of jobs, actions and faults', () => {
  for (let seed = first; seed < first + count; seed += 1) {
    const scenario = drawScenario(seed);
    const [found] = findContradictions(scenario);
    if (found !== undefined)
      expect.fail(`seed ${seed}; save this in test/interaction/combinations:\n${shrink(scenario, found)}`);
  }
});
