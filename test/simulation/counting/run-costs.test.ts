import { expect, it } from 'vitest';
import type { Command } from '../../../src/state/machine/commands.ts';
import { decodeEntry, splitEntry } from '../../../src/state/machine/log-entries.ts';
import { Cluster } from '../actions/harness/cluster.ts';
import { timeText } from '../actions/harness/starts.ts';
import { watchCommitted } from '../support/committed-log.ts';

/* What one run of a burst costs the server. The bounds are about a tenth above the counts, so raise one only for a reason. */

const RUNS = 300;
const DUE_MS = 20_000;
const numbers = Array.from({ length: RUNS }, (_, at) => at);
const calling = {
  executor: 'http',
  executor_config: { method: 'POST', url: 'http://app.invalid/' },
  tags: { node: 'a1:1' },
};

/** A command for many runs is a step of each. */
function stepsIn(command: Command): number {
  if ('items' in command) return command.items.length;
  return 'runs' in command ? command.runs.length : 1;
}

/** Returns the logged steps, and the accesses of all actors to the state, for each run. */
async function costsOf(cluster: Cluster, act: () => Promise<unknown>) {
  const appliedBefore = cluster.server.read()?.appliedIndex();
  const entries = watchCommitted([cluster.server]);
  const { accesses } = cluster.server.node.disk.meter;
  const before = { ...accesses };
  await act();
  const applied = entries.slice(appliedBefore).flatMap(splitEntry);
  const steps = applied.reduce((sum, entry) => sum + stepsIn(decodeEntry(entry).command), 0);
  const perRun = (kind: keyof typeof accesses): number => (accesses[kind] - before[kind]) / RUNS;
  return { steps: steps / RUNS, puts: perRun('puts'), deletes: perRun('deletes'), gets: perRun('gets') };
}

type Costs = Awaited<ReturnType<typeof costsOf>>;

async function costsOfBurst(cluster: Cluster): Promise<Costs> {
  await cluster.runTo(DUE_MS - 1_000);
  return await costsOf(cluster, async () => {
    await cluster.runUntil(() => cluster.starts[RUNS - 1]?.end === 'success');
    await cluster.runFor(2_000);
  });
}

function expectAtMost(costs: Costs, bounds: Costs): void {
  // A few commands belong to no run, and the first runs needn't wait.
  expect.soft(Math.abs(costs.steps - bounds.steps), `${costs.steps} steps`).toBeLessThan(0.15);
  for (const kind of ['puts', 'deletes', 'gets'] as const)
    expect.soft(costs[kind], kind).toBeLessThanOrEqual(bounds[kind]);
}

it('a planned run takes one logged step to plan, and two to deliver', async () => {
  const cluster = await Cluster.start({ agents: 1 });
  await cluster.ask('POST', '/v1/jobs', { name: 'remind', schedule: '@manually', ...calling });
  const runs = numbers.map((at) => ({ key: `k${at}`, at: timeText(DUE_MS) }));
  const planning = await costsOf(cluster, () => cluster.ask('PUT', '/v1/jobs/remind/planned-runs?create', { runs }));
  expectAtMost(planning, { steps: 1, puts: 3.4, deletes: 0, gets: 12 });
  expectAtMost(await costsOfBurst(cluster), { steps: 2, puts: 7.5, deletes: 5.5, gets: 18.5 });
});

it('a scheduled run that has to wait for its node takes three logged steps', async () => {
  const cluster = await Cluster.start({ agents: 1 });
  const schedule = `${DUE_MS / 1_000} 0 0 * * *`;
  for (const at of numbers) await cluster.ask('POST', '/v1/jobs', { name: `job-${at}`, schedule, ...calling });
  expectAtMost(await costsOfBurst(cluster), { steps: 3, puts: 8.8, deletes: 1.1, gets: 16.5 });
});
