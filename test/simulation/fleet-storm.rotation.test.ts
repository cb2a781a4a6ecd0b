import { describe, expect, it } from 'vitest';
import { FleetStorm } from './support/fleet-storm.ts';

/**
 * By default, only seed 12, which simulates five servers with short logs. `fleet.smoke.test.ts` tests three servers,
 * which takes less time.
 */
const first = Number(process.env.SIM_SEED ?? 12);
const count = Number(process.env.SIM_SEEDS ?? 1);

const isInEtcd = process.env.SIM_ETCD !== undefined;
const hasKeepers = process.env.SIM_KEEPERS !== undefined;
/** `npm run campaign sim` selects one kind of cluster. By default, both are simulated. */
const kinds = process.env.SIM_SEED === undefined ? [false, true] : [process.env.SIM_OUTBOUND !== undefined];

describe.each(kinds)('a cluster with failing nodes, clocks and links (outbound agents: %s)', (hasOutbound) => {
  for (let seed = first; seed < first + count; seed += 1) {
    it(`keeps its guarantees and recovers (seed ${seed})`, () => {
      const storm = new FleetStorm(seed, { isInEtcd, hasOutbound, hasKeepers });
      try {
        storm.run();
      } catch (error) {
        console.log(`seed ${seed}:\n${storm.faults.log.join('\n')}`);
        throw error;
      } finally {
        if (process.env.SIM_SEEDS !== undefined) console.log(`seed ${seed}: ${storm.summary}`);
      }
      expect(storm.replication.leaderChanges).toBeGreaterThanOrEqual(2);
      expect(storm.replication.compared).toBeGreaterThan(50);
    }, 600_000);
  }
});
