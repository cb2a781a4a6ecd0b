import { expect, it } from 'vitest';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';

interface ShownMember {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly statusText: string;
}

const key = 'AAECAwQFBgcICQoLDA0ODw==';

async function membersOf(node: NodeProcess): Promise<readonly ShownMember[]> {
  const { text } = await node.request({ method: 'GET', path: '/v1/members' });
  return JSON.parse(text);
}

const seenBy = async (node: NodeProcess): Promise<string> =>
  (await membersOf(node)).map(({ Name, statusText }) => `${Name} ${statusText}`).join(', ');

it('nodes discover each other, notice that one died, and reject a second node with the same name', {
  timeout: 180_000,
}, async () => {
  const first = { name: 'n1', flags: [fewThreads, `--encrypt=${key}`, '--profile=local'], servesWithinMs: 60_000 };
  await withNode(first, async (n1) => {
    const [{ Addr, Port }] = (await membersOf(n1)) as [ShownMember];
    const flags = [...first.flags, `--join=${Addr}:${Port}`];
    await withNode({ ...first, name: 'n2', flags }, async (n2) => {
      const agreed = async (): Promise<boolean> =>
        (await seenBy(n1)) === 'n1 alive, n2 alive' && (await seenBy(n2)) === 'n1 alive, n2 alive';
      await waitUntil(agreed, { what: 'both nodes see each other as alive', seen: () => n1.log + n2.log });

      const second = NodeProcess.start({ ...first, flags });
      await expect(second).rejects.toThrow(`exit code ${exitCodes.nameTaken}: another running node`);
      expect(await agreed()).toBe(true);

      await n2.kill();
      const hasFailed = async (): Promise<boolean> => (await seenBy(n1)) === 'n1 alive, n2 failed';
      await waitUntil(hasFailed, { what: 'the failure of n2 is detected', seen: () => n1.log });
    });
  });
});

it('a server whose only join address is its own creates a new cluster', { timeout: 120_000 }, async () => {
  const [node] = await NodeProcess.startCluster({ servers: 1, flags: [fewThreads] });
  try {
    const job = JSON.stringify({ name: 'a', schedule: '@manually', executor: 'shell' });
    expect(await node?.request({ method: 'POST', path: '/v1/jobs', body: job })).toMatchObject({ status: 201 });
  } finally {
    await node?.dispose();
  }
});
