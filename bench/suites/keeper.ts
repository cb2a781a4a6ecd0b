import { setTimeout as pause } from 'node:timers/promises';
import { assert } from '../../src/common/assert.ts';
import { atMost, type Findings } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { runDueJobs } from '../support/due-jobs.ts';
import { openPool } from '../support/http.ts';
import { clientConnections, createJobs } from '../support/jobs.ts';
import { readMetrics } from '../support/node-metrics.ts';
import { carillon, NodeProcess } from '../support/node-process.ts';
import { descendantNamed, memoryOf, processorSeconds } from '../support/processes.ts';

const memoryPollMs = 20;
const launchPollMs = 1_000;

const shellWork = (command: string) => ({ executor: 'shell', executor_config: { command } });

async function openNode(scope: Scope, flags: readonly string[]) {
  const node = await NodeProcess.start(scope, carillon, flags);
  const pool = openPool(scope, node.url, clientConnections);
  const read = async () => ({
    launches: (await readMetrics(pool)).started,
    cpuMs: processorSeconds([node.pid]) * 1_000,
  });
  /** Waits for this many launches, and returns the CPU time of all processes for each of them. */
  const cpuMsOf = async (count: number): Promise<number> => {
    const before = await read();
    while ((await readMetrics(pool)).started < before.launches + count) await pause(launchPollMs);
    const after = await read();
    return (after.cpuMs - before.cpuMs) / (after.launches - before.launches);
  };
  return { node, pool, cpuMsOf };
}

export const keeperSuite: Suite = {
  name: 'keeper',
  about: 'what --keep-jobs costs: CPU time for each shell launch, and the memory of the keeper',
  async open(scope, effort) {
    const plain = await openNode(scope, []);
    const kept = await openNode(scope, ['--keep-jobs']);
    const count = effort.amount(2_000, 5);
    const jobs = Array.from({ length: effort.amount(100, 5) }, (_, at) => ({
      name: `each-second-${at}`,
      schedule: '* * * * * *',
      ...shellWork('/usr/bin/true'),
    }));
    const run = async (): Promise<Findings> => {
      await runDueJobs(kept.pool, 1, shellWork('/usr/bin/true'));
      const keeper = descendantNamed(kept.node.pid, 'carillon-keeper');
      assert(keeper !== undefined, 'the node has a keeper');
      let peakMegabytes = 0;
      const watch = setInterval(() => {
        peakMegabytes = Math.max(peakMegabytes, memoryOf(keeper).anonymousMegabytes);
      }, memoryPollMs);
      const extrasMs: number[] = [];
      try {
        await runDueJobs(kept.pool, 1, shellWork(`head -c ${effort.amount(200_000_000, 1_000)} /dev/zero`));
        for (const { pool } of [plain, kept]) await createJobs(pool, jobs);
        for (let round = -effort.warmups; round < effort.repetitions; round += 1) {
          // Both nodes run at the same time, so that other load on the machine affects them equally.
          const [keptMs, plainMs] = await Promise.all([kept.cpuMsOf(count), plain.cpuMsOf(count)]);
          if (round >= 0) extrasMs.push(keptMs - plainMs);
        }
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
    return [{ type: 'experiment', name: `a long output, then ${jobs.length} shell jobs each second`, run }];
  },
};
