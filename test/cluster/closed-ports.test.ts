import { existsSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { run } from './support/cli-process.ts';

it('a node that listens on all interfaces refuses to start without an encryption key, with new and existing data', {
  timeout: 120_000,
}, async () => {
  await withNode({}, async (node) => {
    const open = (directory: string): ReturnType<typeof run> =>
      run(node, node.dataDir, ['agent', '--server', '--bind-addr=0.0.0.0:8946', `--data-dir=${directory}`]);
    const begun = await open('new');
    expect([begun.code, begun.error]).toEqual([
      1,
      expect.stringMatching(
        /^Error: the cluster ports 0\.0\.0\.0:8946 and 0\.0\.0\.0:6868 are not protected: anyone .* could run any command .*--encrypt KEY, from `carillon keys generate`.*--insecure-open \(DKRON_INSECURE_OPEN=true\)\n/,
      ),
    ]);
    expect(existsSync(path.join(node.dataDir, 'new'))).toBe(false);

    await node.stop();
    expect((await open('data')).error).toMatch(/^Error: the cluster ports/);
  });
});
