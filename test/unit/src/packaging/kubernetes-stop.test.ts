import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { newAuthority, serverPair } from '../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const script = path.resolve(import.meta.dirname, '../../../../bin/give-up-vote.cjs');
let folder: TemporaryFolder;
let api: Server;
let answer: { readonly status: number; readonly body: object };
let asked: readonly unknown[];

beforeEach(async () => {
  folder = new TemporaryFolder();
  const authority = newAuthority();
  const { certificate, key } = serverPair(authority, 'kubernetes');
  folder.write('ca.crt', authority.certificate);
  folder.write('token', 'secret token\n');
  folder.write('namespace', 'jobs');
  folder.write('carillon', `#!/bin/sh\necho "$@" >"${folder.path}/called"\n`);
  asked = [];
  api = createServer({ cert: certificate, key }, (request, response) => {
    asked = [request.url, request.headers.authorization];
    response.writeHead(answer.status).end(JSON.stringify(answer.body));
  });
  await once(api.listen(0, '127.0.0.1'), 'listening');
});

afterEach(() => {
  api.close();
  folder.remove();
});

/** Runs the script that Kubernetes runs before it ends the pod. Returns the exit code and Carillon's arguments. */
async function stop(pod: string, status: number, body: object): Promise<readonly unknown[]> {
  answer = { status, body };
  const address = api.address();
  const port = typeof address === 'object' ? address?.port : 0;
  const env = {
    PATH: process.env.PATH,
    POD_NAME: pod,
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: String(port),
    KUBERNETES_ACCOUNT_FOLDER: folder.path,
    CARILLON_PROGRAM: path.join(folder.path, 'carillon'),
  };
  const child = spawn(process.execPath, [script], { env, stdio: 'ignore' });
  const [code] = await once(child, 'exit');
  const called = path.join(folder.path, 'called');
  return [code, existsSync(called) ? readFileSync(called, 'utf8').trim() : null];
}

it('a server gives up its vote when its StatefulSet is scaled down and its pod is removed', async () => {
  expect(await stop('bells-server-2', 200, { spec: { replicas: 2 } })).toEqual([
    0,
    'nodes drain --no-wait bells-server-2',
  ]);
  expect(asked).toEqual(['/apis/apps/v1/namespaces/jobs/statefulsets/bells-server', 'Bearer secret token']);
});

it.each([
  ['restarts', 'bells-server-1', 200, { spec: { replicas: 2 } }, 0],
  [
    'has a number that is still used, because the numbers start later',
    'bells-server-5',
    200,
    { spec: { replicas: 3, ordinals: { start: 3 } } },
    0,
  ],
  [
    'is deleted together with all others',
    'bells-server-2',
    200,
    { metadata: { deletionTimestamp: 'now' }, spec: { replicas: 0 } },
    0,
  ],
  ['has no permission to read its StatefulSet', 'bells-server-2', 403, { message: 'forbidden' }, 1],
])('a server that %s keeps its vote', async (_, pod, status, body, code) => {
  expect(await stop(pod, status, body)).toEqual([code, null]);
});
