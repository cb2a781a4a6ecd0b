import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { declaredLimits, limitNamed } from '../support/repository/limits.ts';

it('a node has its full thread pool even if an address in its settings requires a DNS lookup', {
  ...needsProc,
  timeout: 60_000,
}, async () => {
  const [port] = await freePorts(1);
  await withNode({ flags: [`--bind-addr=localhost:${port}`] }, async (node) => {
    expect(readdirSync(`/proc/${node.pid}/task`).length).toBeGreaterThan(
      limitNamed(declaredLimits(), 'poolThreads').value,
    );
  });
});

it('an agent has few threads, and does not load LMDB', { ...needsProc, timeout: 60_000 }, async () => {
  const nodes = await NodeProcess.startCluster({ servers: 1, agents: 1 });
  try {
    const hasLmdb = nodes.map(({ pid }) => /lmdb/.test(readFileSync(`/proc/${pid}/maps`, 'utf8')));
    expect(hasLmdb).toEqual([true, false]);
    // Later versions of Node.js may have a few more threads of their own.
    expect(readdirSync(`/proc/${nodes[1]?.pid}/task`).length).toBeLessThan(20);
  } finally {
    await Promise.all(nodes.map((node) => node.dispose()));
  }
});
