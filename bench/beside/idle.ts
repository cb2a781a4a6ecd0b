import { setTimeout as pause } from 'node:timers/promises';
import type { Effort } from '../frame/effort.ts';
import type { Findings, Reading, ReadingUnit } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Suite } from '../frame/suite.ts';
import { Cluster } from '../support/cluster.ts';
import type { NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds, sharedOutMegabytes } from '../support/processes.ts';
import type { Pair } from './contenders.ts';

const secondMs = 1_000;

/** Resource usage of an idle node, including all of its child processes. */
interface Idle {
  readonly busyMs: number;
  readonly megabytes: number;
  readonly withFiles: number;
}

export const idleBeside = (pair: Pair): Suite => ({
  name: 'idle',
  about: 'resource usage of an idle server and an idle agent, including their child processes',
  async open(scope, effort) {
    return [{ type: 'experiment', name: 'an agent and its server', run: () => measure(scope, pair, effort) }];
  },
});

/**
 * Measures all nodes at the same time, because they hardly affect each other, and other load on the machine then
 * affects both.
 */
async function measure(scope: Scope, { ours, other }: Pair, effort: Effort): Promise<Findings> {
  const clusters = await Promise.all(
    [ours, other].map(async ({ program }) => {
      const cluster = await Cluster.start(scope, 1, program);
      await cluster.growTo(2);
      return cluster;
    }),
  );
  // Waits until garbage from the start has been collected and the JIT compilers are idle.
  await pause(effort.amount(90, 1) * secondMs);
  const found = await Promise.all(
    clusters
      .flatMap(({ agents, servers }) => [...agents, ...servers])
      .map((node) => idleOf(node, effort.amount(60, 1))),
  );
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  const [ourAgent, ourServer, otherAgent, otherServer] = found;
  const reading = (what: string, unit: ReadingUnit, mine = 0, theirs = 0): Reading => ({
    what,
    unit,
    ours: mine,
    target: null,
    baseline: { contender: other.name, value: theirs },
  });
  return {
    readings: [
      reading('agent, processor time per second', 'ms', ourAgent?.busyMs, otherAgent?.busyMs),
      reading('agent, memory', 'MB', ourAgent?.megabytes, otherAgent?.megabytes),
      reading('agent, memory with mapped files', 'MB', ourAgent?.withFiles, otherAgent?.withFiles),
      reading('server, processor time per second', 'ms', ourServer?.busyMs, otherServer?.busyMs),
      reading('server, memory', 'MB', ourServer?.megabytes, otherServer?.megabytes),
    ],
    curves: [],
  };
}

async function idleOf({ pid }: NodeProcess, seconds: number): Promise<Idle> {
  const usedBefore = processorSeconds([pid]);
  await pause(seconds * secondMs);
  const busyMs = ((processorSeconds([pid]) - usedBefore) * secondMs) / seconds;
  return { busyMs, megabytes: anonymousMegabytes([pid]), withFiles: sharedOutMegabytes([pid]) };
}
