import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { newAuthority, serverPair, writePair } from '../support/cluster/certificates.ts';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';

it('a node serves HTTPS and loads a renewed certificate without a restart', { timeout: 120_000 }, async () => {
  const folder = new TemporaryFolder();
  const file = join(folder.path, 'node.pem');
  const [first, second] = [newAuthority('first'), newAuthority('second')];
  writePair(file, serverPair(first, 'n0'));
  writeFileSync(join(folder.path, 'ca.pem'), first.certificate);
  const options = { authority: first.certificate, flags: [fewThreads, `--cert-file=${file}`] };
  try {
    await withNode(options, async (node) => {
      const asked = await run(node, folder.path, ['jobs', 'list', '--ca-file', 'ca.pem']);
      expect([asked.code, asked.error]).toEqual([0, 'No jobs found\n']);
      const stranger = await run(node, folder.path, ['jobs', 'list']);
      expect([stranger.code, stranger.error]).toEqual([4, expect.stringContaining('certificate')]);
      // A client that can read the node's configuration and data trusts its certificate.
      folder.write('config/carillon.yml', `data-dir: ${join(node.dataDir, 'data')}\n`);
      const neighbour = await run(node, folder.path, ['jobs', 'list']);
      expect([neighbour.code, neighbour.error]).toEqual([0, 'No jobs found\n']);

      writeFileSync(file, 'half a file');
      const isKept = (): boolean => node.log.includes("THE NEW CERTIFICATE CAN'T BE USED");
      await waitUntil(isKept, { what: 'the node reports the invalid file', seen: () => node.log });
      const isServed = async (authority: string): Promise<boolean> =>
        node.request({ method: 'GET', path: '/health/ready' }, { authority }).then(
          ({ status }) => status === 200,
          () => false,
        );
      expect(await isServed(first.certificate)).toBe(true);

      writePair(file, serverPair(second, 'n0'));
      await waitUntil(() => isServed(second.certificate), {
        what: 'the node uses the new certificate',
        seen: () => node.log,
      });
      expect(await isServed(first.certificate)).toBe(false);
    });
  } finally {
    folder.remove();
  }
});
