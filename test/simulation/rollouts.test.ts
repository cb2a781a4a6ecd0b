import { describe, it, vi } from 'vitest';
import { stormOfRollouts } from './support/rollout-storm.ts';

vi.setConfig({ testTimeout: 600_000 });

/**
 * With the first seed, the simulation detects all mutants whose names start with `rollout-`. `ROLLOUT_SEEDS=20` tests
 * more seeds.
 */
const seeds = Array.from({ length: Number(process.env.ROLLOUT_SEEDS ?? 1) }, (_, index) => index + 1);

describe('rollouts while leaders crash', () => {
  it.each(seeds)('include each node once, a few at a time, and stop after failures, with seed %i', (seed) => {
    stormOfRollouts(seed);
  });
});
