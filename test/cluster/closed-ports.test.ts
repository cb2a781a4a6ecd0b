import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { expect, it } from 'vitest';
import { acceptsNodes, checksTokens, fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { run } from './support/cli-process.ts';

const ways = /^Error: .*opens no port for other nodes.*--join-token-file.*--encrypt KEY.*--insecure-open/;

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy().destroyed));
    socket.on('error', () => resolve(false));
  });

it('a server without a key opens no port for other nodes, and no longer starts once it has had peers', {
  timeout: 120_000,
}, async () => {
  await withNode({ flags: [fewThreads, checksTokens] }, async (node) => {
    const openPorts = () => Promise.all([node.ports.bind, node.ports.rpc].map(isListening));
    expect(await openPorts()).toEqual([false, false]);
    const join = `--join=${node.gossipAddress}`;
    const second = await run(node, node.dataDir, [
      'agent',
      '--server',
      '--bind-addr=127.0.0.1',
      join,
      '--data-dir=new',
    ]);
    expect([second.code, second.error]).toEqual([1, expect.stringMatching(ways)]);
    expect(existsSync(path.join(node.dataDir, 'new'))).toBe(false);

    await node.stop();
    await node.boot([acceptsNodes]);
    expect(await openPorts()).toEqual([true, true]);
    const agent = await NodeProcess.start({ name: 'a1', isAgent: true, flags: [fewThreads, join] });
    await node.stop().finally(() => agent.dispose());
    const withoutKey = await run(node, node.dataDir, ['agent', '--server', '--data-dir=data']);
    expect([withoutKey.code, withoutKey.error]).toEqual([1, expect.stringMatching(ways)]);
    expect(withoutKey.error).toContain(`belongs to a cluster with the node at ${agent.gossipAddress}`);
  });
});
