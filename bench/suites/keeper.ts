import { assert } from '../../src/common/assert.ts';
import { atMost, type Findings } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { runDueJobs } from '../support/due-jobs.ts';
import { openPool } from '../support/http.ts';
import { clientConnections } from '../support/jobs.ts';
import { carillon, NodeProcess } from '../support/node-process.ts';
import { descendantNamed, memoryOf, processorSeconds } from '../support/processes.ts';

const memoryPollMs = 20;

async function openNode(scope: Scope, flags: readonly string[]) {
  const node = await NodeProcess.start(scope, carillon, flags);
  const pool = openPool(scope, node.url, clientConnections);
  /** Runs jobs, and returns the CPU time of all processes for each of them. */
  const cpuMsOf = async (count: number, command = '/usr/bin/true'): Promise<number> => {
    const before = processorSeconds([node.pid]);
    await runDueJobs(pool, count, { executor: 'shell', executor_config: { command } });
    return ((processorSeconds([node.pid]) - before) * 1_000) / count;
  };
  return { node, cpuMsOf };
}

export const keeperSuite: Suite = {
  name: 'keeper',
  about: 'what --keep-jobs costs: CPU time for each shell launch, and the memory of the keeper',
  async open(scope, effort) {
    const plain = await openNode(scope, []);
    const kept = await openNode(scope, ['--keep-jobs']);
    const count = effort.amount(4_000, 20);
    const run = async (): Promise<Findings> => {
      await kept.cpuMsOf(1);
      const keeper = descendantNamed(kept.node.pid, 'carillon-keeper');
      assert(keeper !== undefined, 'the node has a keeper');
      let peakMegabytes = 0;
      const watch = setInterval(() => {
        peakMegabytes = Math.max(peakMegabytes, memoryOf(keeper).anonymousMegabytes);
      }, memoryPollMs);
      const extrasMs: number[] = [];
      try {
        for (let round = -effort.warmups; round < effort.amount(5, 1); round += 1) {
          const extraMs = (await kept.cpuMsOf(count)) - (await plain.cpuMsOf(count));
          if (round >= 0) extrasMs.push(extraMs);
        }
        await kept.cpuMsOf(1, `head -c ${effort.amount(200_000_000, 1_000)} /dev/zero`);
      } finally {
        clearInterval(watch);
      }
      await kept.node.stop();
      return {
        readings: [
          {
            what: 'additional CPU time per launch',
            unit: 'ms',
            ours: median(extrasMs),
            baseline: null,
            target: atMost(0.4, ''),
          },
          {
            what: 'highest private memory of the keeper',
            unit: 'MB',
            ours: peakMegabytes,
            baseline: null,
            target: atMost(50, ''),
          },
        ],
        curves: [],
      };
    };
    return [{ type: 'experiment', name: `bursts of ${count} shell jobs, then a long output`, run }];
  },
};
