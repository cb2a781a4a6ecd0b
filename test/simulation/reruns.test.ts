import { describe, it, vi } from 'vitest';
import { sampleOf } from '../support/sample.ts';
import { stormOfReruns } from './support/rerun-storm.ts';

vi.setConfig({ testTimeout: 180_000 });

/** With these seeds, the simulation detects all mutants whose names start with `rerun-`. */
const seeds = sampleOf([1, 2, 3, 4, 15]);

describe('a rerun while leaders die', () => {
  it.each(seeds)('repeats each run exactly once, in order (seed %i)', (seed) => {
    stormOfReruns(seed);
  });
});
