import { describe, it, vi } from 'vitest';
import { sampleOf } from '../support/sample.ts';
import { stormOfPauses } from './support/pause-storm.ts';

vi.setConfig({ testTimeout: 600_000 });

/** With these seeds, the simulation detects all mutants whose names start with `pause-`, unless they name other tests. */
const seeds = sampleOf([1, 3, 4, 5, 16]);

describe('schedule pauses while leaders crash', () => {
  it.each(seeds)('skip due times, and start each job once when the pause ends (seed %i)', (seed) => {
    stormOfPauses(seed);
  });
});
