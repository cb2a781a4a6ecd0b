import { assert } from '../../src/common/assert.ts';
import { limits } from '../../src/executors/shell/executor.ts';
import { ShellSlots } from '../baselines/shell-slots.ts';
import type { Effort } from '../frame/effort.ts';
import type { Findings } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { Bursts } from '../support/bursts.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { openPool } from '../support/http.ts';
import { clientConnections } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { experimentSuite, type Lineup, prepareEach, Rounds, withBarePool } from './contenders.ts';

const secondMs = 1_000;
const command = '/usr/bin/true';
const work = { executor: 'shell', executor_config: { command } };

export const throughputBeside = (lineup: Lineup): Suite =>
  experimentSuite(
    'throughput',
    'shell jobs that are due at the same time, until the last one has ended, while each run replaces a stored one',
    (scope, effort) => {
      const count = effort.amount(1_000, 20);
      return { name: `${count} shell jobs at the same time`, run: () => measure(scope, lineup, count, effort) };
    },
  );

async function measure(scope: Scope, lineup: Lineup, count: number, effort: Effort): Promise<Findings> {
  const burstsOf = await prepareEach(lineup, async ({ program }) => {
    const node = await NodeProcess.start(scope, program);
    return Bursts.start(openPool(scope, node.url, clientConnections), 'burst', count, work);
  });
  const slots = new ShellSlots(scope, limits.shellPoolSize);
  const rawRates: number[] = [];
  const rounds = await Rounds.run(lineup, effort.amount(3, 1), async (one) => {
    if (one !== lineup.ours) return burstsOf(one).ratePerSecond(work);
    const { elapsedMs } = await closedLoop(limits.shellPoolSize, count, async () => {
      assert((await slots.run(command)).exitCode === 0, 'the command succeeds');
    });
    rawRates.push((count * secondMs) / elapsedMs);
    return burstsOf(one).ratePerSecond(work);
  });
  const rate = rounds.readings('launches', 'per second', (perSecond) => perSecond);
  return { readings: withBarePool(rate, median(rawRates)), curves: [] };
}
