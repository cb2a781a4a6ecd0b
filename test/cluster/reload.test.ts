import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { ThreadFaults } from './support/thread-faults.ts';

async function zoneOf(node: NodeProcess): Promise<string | undefined> {
  const { text } = await node.request({ method: 'GET', path: '/v1/members' });
  const [member] = JSON.parse(text) as { Tags: Record<string, string> }[];
  return member?.Tags.zone;
}

it('reloaded tags survive a restart of the thread that stores them', { timeout: 120_000 }, async () => {
  const threadFaults = new ThreadFaults();
  const hasZone = (node: NodeProcess, zone: string): Promise<boolean> =>
    waitUntil(async () => (await zoneOf(node)) === zone, { what: `the zone is ${zone}`, seen: () => node.log });
  try {
    await withNode(threadFaults.nodeOptions(), async (node) => {
      expect(await zoneOf(node)).toBeUndefined();
      const folder = path.join(node.dataDir, 'config');
      mkdirSync(folder);
      writeFileSync(path.join(folder, 'carillon.yml'), 'tags: { zone: b }\n');
      process.kill(node.pid, 'SIGHUP');
      await hasZone(node, 'b');
      expect(await threadFaults.strike(node, ['membership'], 'throw')).toBe('restarted');
      await hasZone(node, 'b');
    });
  } finally {
    threadFaults.close();
  }
});
