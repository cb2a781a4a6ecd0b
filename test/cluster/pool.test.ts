import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { withNode } from '../support/processes/node-process.ts';
import { declaredLimits, limitNamed } from '../support/repository/limits.ts';

it.runIf(process.platform === 'linux')(
  'a node has its full thread pool even if an address in its settings requires a DNS lookup',
  { timeout: 60_000 },
  async () => {
    const [port] = await freePorts(1);
    await withNode({ flags: [`--bind-addr=localhost:${port}`] }, async (node) => {
      expect(readdirSync(`/proc/${node.pid}/task`).length).toBeGreaterThan(
        limitNamed(declaredLimits(), 'poolThreads').value,
      );
    });
  },
);
