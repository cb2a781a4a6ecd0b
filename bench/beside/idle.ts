import { setTimeout as pause } from 'node:timers/promises';
import { assert } from '../../src/common/assert.ts';
import type { Effort } from '../frame/effort.ts';
import type { Findings } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Suite } from '../frame/suite.ts';
import { Cluster } from '../support/cluster.ts';
import { NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds, threadCount } from '../support/processes.ts';
import { type Contender, experimentSuite, type Lineup, prepareEach, Rounds } from './contenders.ts';

const secondMs = 1_000;

/** Resource usage of an idle node, including all of its child processes. */
interface Idle {
  readonly cpuMsPerSecond: number;
  readonly megabytes: number;
  readonly threads: number;
}

interface Nodes<Value> {
  readonly server: Value;
  readonly agent: Value;
}

export const idleBeside = (lineup: Lineup): Suite =>
  experimentSuite(
    'idle',
    'a single idle server, and an idle agent in a cluster with three servers, including their child processes',
    (scope, effort) => ({ name: 'idle nodes', run: () => measure(scope, lineup, effort) }),
  );

/**
 * Measures all nodes at the same time, because they hardly affect each other, and other load on the machine then
 * affects all of them.
 */
async function measure(scope: Scope, lineup: Lineup, effort: Effort): Promise<Findings> {
  const nodesOf = await prepareEach(lineup, (one) => start(scope, one));
  // Waits until garbage from the start has been collected and the JIT compilers are idle.
  await pause(effort.amount(40, 1) * secondMs);
  const seconds = effort.amount(40, 1);
  const rounds = await Rounds.runTogether(lineup, async (one): Promise<Nodes<Idle>> => {
    const nodes = nodesOf(one);
    const [server, agent] = await Promise.all([idleOf(nodes.server, seconds), idleOf(nodes.agent, seconds)]);
    return { server, agent };
  });
  const readings = (['server', 'agent'] as const).flatMap((role) => [
    ...rounds.readings(`${role}, CPU time per second`, 'ms', (idle) => idle[role].cpuMsPerSecond),
    ...rounds.readings(`${role}, memory`, 'MB', (idle) => idle[role].megabytes),
    ...rounds.readings(`${role}, threads`, 'count', (idle) => idle[role].threads),
  ]);
  return { readings, curves: [] };
}

async function start(scope: Scope, { program }: Contender): Promise<Nodes<NodeProcess>> {
  const server = await NodeProcess.start(scope, program);
  const cluster = await Cluster.start(scope, 3, program);
  await cluster.growTo(4);
  const [agent] = cluster.agents;
  assert(agent !== undefined, 'the cluster has an agent');
  return { server, agent };
}

async function idleOf({ pid }: NodeProcess, seconds: number): Promise<Idle> {
  const usedBefore = processorSeconds([pid]);
  await pause(seconds * secondMs);
  const cpuMsPerSecond = ((processorSeconds([pid]) - usedBefore) * secondMs) / seconds;
  return { cpuMsPerSecond, megabytes: anonymousMegabytes([pid]), threads: threadCount([pid]) };
}
