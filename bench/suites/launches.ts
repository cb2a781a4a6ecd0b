import type { Pool } from 'undici';
import { assert } from '../../src/common/assert.ts';
import { limits as shellExecutorLimits } from '../../src/executors/shell/executor.ts';
import { httpLimits } from '../../src/http/limits.ts';
import { type ConstantServer, startConstantServer } from '../baselines/constant-server.ts';
import { ShellSlots } from '../baselines/shell-slots.ts';
import { runTimed } from '../baselines/timed-slots.ts';
import type { Effort } from '../frame/effort.ts';
import { atLeast, atMost, type Findings, ratioReading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Case, Experiment, Suite } from '../frame/suite.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { lastEndOf, runDueJobs } from '../support/due-jobs.ts';
import { ask, openPool } from '../support/http.ts';
import { clientConnections } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';

const command = '/usr/bin/true';
/** Time until the timer of the baseline fires. Its shells are ready by then. */
const timerLeadMs = 200;

export const launchesSuite: Suite = {
  name: 'launches',
  about:
    'jobs that are due at the same time, until the last one has ended, compared with the same work without a scheduler',
  async open(scope, effort) {
    const node = openPool(scope, (await NodeProcess.start(scope)).url, clientConnections);
    const target = await startConstantServer(scope, [{ path: '/', status: '200 OK', headers: [], body: 'done' }]);
    const slots = new ShellSlots(scope, shellExecutorLimits.shellPoolSize);
    return [
      burst(node, slots, effort),
      shellCase(node, slots, effort.amount(12_000, 20)),
      httpCase(scope, node, target, effort.amount(20_000, 20)),
    ];
  },
};

const shellWork = { executor: 'shell', executor_config: { command } };

function burst(node: Pool, slots: ShellSlots, effort: Effort): Experiment {
  const jobs = effort.amount(500, 20);
  const rounds = effort.amount(15, 1);
  const raw = async (): Promise<number> => {
    const atMs = Date.now() + timerLeadMs;
    await runTimed(
      slots,
      Array.from({ length: jobs }, () => ({ atMs, command })),
    );
    return Date.now() - atMs;
  };
  return {
    type: 'experiment',
    name: `${jobs} shell jobs at the same time`,
    async run(): Promise<Findings> {
      const ends: { readonly ours: number; readonly raw: number }[] = [];
      for (let round = -effort.warmups; round < rounds; round += 1) {
        const end = { raw: await raw(), ours: await lastEndOf(node, jobs, shellWork) };
        if (round >= 0) ends.push(end);
      }
      const value = median(ends.map((end) => end.raw));
      const ours = median(ends.map((end) => end.ours));
      const baseline = { contender: 'raw', value };
      const target = atMost(1.3 * value, '1.3 × raw');
      return { readings: [{ what: 'end of the last job', unit: 'ms', ours, baseline, target }], curves: [] };
    },
  };
}

function shellCase(node: Pool, slots: ShellSlots, count: number): Case {
  return {
    type: 'case',
    name: `${count} shell jobs`,
    unit: 'launches',
    ours: { name: 'node', run: () => runDueJobs(node, count, shellWork) },
    baselines: [
      {
        name: `${shellExecutorLimits.shellPoolSize} pre-forked shells`,
        run: () =>
          closedLoop(shellExecutorLimits.shellPoolSize, count, async () => {
            const { exitCode, stdout, stderr } = await slots.run(command);
            assert(exitCode === 0 && stdout === '' && stderr === '', 'a job succeeds silently');
          }),
      },
    ],
    judge: (_ours, [raw]) => [ratioReading('rate ÷ raw', raw?.ratio, 0.8)],
  };
}

function httpCase(scope: Scope, node: Pool, target: ConstantServer, count: number): Case {
  // Uses as many connections as the executor may open to one host.
  const client = openPool(scope, target.url, httpLimits.httpConnectionsPerHost);
  const work = { executor: 'http', executor_config: { method: 'GET', url: `${target.url}/` } };
  return {
    type: 'case',
    name: `${count} http jobs`,
    unit: 'launches',
    ours: { name: 'node', run: () => runDueJobs(node, count, work) },
    baselines: [
      {
        name: `undici Pool, ${httpLimits.httpConnectionsPerHost} connections, to a ${target.name}`,
        run: () =>
          closedLoop(httpLimits.httpConnectionsPerHost, count, async () => {
            const { body } = await ask(client, { method: 'GET', path: '/', status: 200 });
            assert(body === 'done', 'the target answers');
          }),
      },
    ],
    judge: ({ perSecond }, [raw]) => [
      { what: 'rate', unit: 'per second', ours: perSecond, baseline: null, target: atLeast(8_000, '') },
      ratioReading('rate ÷ raw', raw?.ratio, 0.25),
    ],
  };
}
