import { setTimeout as pause } from 'node:timers/promises';
import { assert } from '../../src/common/assert.ts';
import type { Effort } from '../frame/effort.ts';
import type { Findings, Reading, ReadingUnit } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Suite } from '../frame/suite.ts';
import { Cluster } from '../support/cluster.ts';
import { NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds, threadCount } from '../support/processes.ts';
import { type Contender, experimentSuite, type Pair } from './contenders.ts';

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

export const idleBeside = (pair: Pair): Suite =>
  experimentSuite(
    'idle',
    'a single idle server, and an idle agent in a cluster with three servers, including their child processes',
    (scope, effort) => ({ name: 'idle nodes', run: () => measure(scope, pair, effort) }),
  );

/**
 * Measures all nodes at the same time, because they hardly affect each other, and other load on the machine then
 * affects both.
 */
async function measure(scope: Scope, pair: Pair, effort: Effort): Promise<Findings> {
  const [ourNodes, otherNodes] = [await start(scope, pair.ours), await start(scope, pair.other)];
  // Waits until garbage from the start has been collected and the JIT compilers are idle.
  await pause(effort.amount(40, 1) * secondMs);
  const measureBoth = async (nodes: Nodes<NodeProcess>): Promise<Nodes<Idle>> => {
    const seconds = effort.amount(40, 1);
    const [server, agent] = await Promise.all([idleOf(nodes.server, seconds), idleOf(nodes.agent, seconds)]);
    return { server, agent };
  };
  const [ours, other] = await Promise.all([measureBoth(ourNodes), measureBoth(otherNodes)]);
  const readings = (['server', 'agent'] as const).flatMap((role) => {
    const reading = (what: string, unit: ReadingUnit, key: keyof Idle): Reading => ({
      what: `${role}, ${what}`,
      unit,
      ours: ours[role][key],
      target: null,
      baseline: { contender: pair.other.name, value: other[role][key] },
    });
    return [
      reading('CPU time per second', 'ms', 'cpuMsPerSecond'),
      reading('memory', 'MB', 'megabytes'),
      reading('threads', 'count', 'threads'),
    ];
  });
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
