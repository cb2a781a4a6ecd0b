import { describe, expect, it } from 'vitest';
import type { RaftCluster } from '../support/cluster/raft-cluster.ts';
import { runSeed } from '../support/seed.ts';
import { stormOfRaft } from './support/raft-storm.ts';

/** `RAFT_SEEDS=5000` tests more seeds. */
const SEEDS = Number(process.env.RAFT_SEEDS ?? 15);

describe('Raft voters under lost, delayed and duplicate messages, partitions, crashes, full disks, membership changes and snapshots', () => {
  for (const size of [1, 2, 3, 5]) {
    it(`keep the safety properties of the Raft thesis (figure 3.2) and recover (${size} voters, ${SEEDS} seeds)`, () => {
      let committed = 0;
      let changes = 0;
      let snapshots = 0;
      for (let seed = 1; seed <= SEEDS; seed += 1) {
        let cluster: RaftCluster;
        try {
          cluster = stormOfRaft(seed, size);
        } catch (error) {
          throw new Error(`seed ${seed}, ${size} voters: ${error instanceof Error ? error.message : String(error)}`, {
            cause: error,
          });
        }
        committed += cluster.committed.length;
        snapshots += cluster.snapshotsAdopted;
        changes += cluster.committed.filter((entry) => entry.kind === 'configuration').length;
      }
      // If there are too many faults, nothing is committed, and there is nothing to check.
      expect(committed / SEEDS).toBeGreaterThan(20);
      expect(changes / SEEDS).toBeGreaterThan(1);
      expect(snapshots / SEEDS).toBeGreaterThan(0.2);
    }, 120_000);
  }

  it.each([1, 2, 3, 5])('keep these properties with the seed of the test run (%i voters)', (size) => {
    expect(() => stormOfRaft(runSeed, size)).not.toThrow();
  });
});
