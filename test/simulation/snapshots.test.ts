import { describe, expect, it } from 'vitest';
import { runSeed } from '../support/seed.ts';
import { stormOfSnapshots } from './support/snapshot-storm.ts';

/** `SNAPSHOT_SEEDS=200` tests more seeds. */
const SEEDS = Number(process.env.SNAPSHOT_SEEDS ?? 3);

describe('an interrupted snapshot transfer', () => {
  it(`leaves the old or the new state wherever a crash occurs, and the server catches up (${SEEDS} seeds)`, () => {
    let deaths = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) deaths += stormOfSnapshots(seed);
    expect(deaths).toBeGreaterThan(0);
  }, 120_000);

  it('an interrupted snapshot transfer from etcd leaves either the complete old state or the complete new one', () => {
    let deaths = 0;
    for (let seed = 1; seed <= SEEDS / 3; seed += 1) deaths += stormOfSnapshots(seed, true);
    expect(deaths).toBeGreaterThan(0);
  }, 120_000);

  it('leaves the old or the new state with the seed of the test run', () => {
    expect(() => stormOfSnapshots(runSeed)).not.toThrow();
  }, 120_000);
});
