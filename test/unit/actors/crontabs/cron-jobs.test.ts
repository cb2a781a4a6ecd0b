import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { expect, it } from 'vitest';
import { listCronJobs } from '../../../../actors/crontabs/cron-jobs.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

it('lists the CronJobs of the namespace if the node may not list those of the whole cluster', async () => {
  const folder = new TemporaryFolder();
  const server = createServer((request, response) => {
    const isAllowed = request.url?.startsWith('/apis/batch/v1/namespaces/shop/cronjobs') === true;
    response.writeHead(isAllowed ? 200 : 403);
    response.end(JSON.stringify({ items: [{ metadata: { namespace: 'shop', name: 'report' } }] }));
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  try {
    const { port } = server.address() as AddressInfo;
    folder.write(
      'kubeconfig',
      `clusters: [{name: c, cluster: {server: "http://127.0.0.1:${port}"}}]
users: [{name: u, user: {token: t}}]
contexts: [{name: x, context: {cluster: c, user: u, namespace: shop}}]
current-context: x
`,
    );
    const settings = { kubeconfig: path.join(folder.path, 'kubeconfig'), namespace: '' };
    expect(await listCronJobs({ mode: 'on', ...settings })).toEqual(['shop/report']);
    expect(await listCronJobs({ mode: 'off', ...settings })).toEqual([]);
  } finally {
    server.close();
    folder.remove();
  }
});
