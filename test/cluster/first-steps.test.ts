import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { WebSocketClient } from '../support/api/web-socket-client.ts';
import { checksTokens, fewThreads, type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needs, needsRoot, needsSocketOwners } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run, start } from './support/cli-process.ts';
import { asStranger, STRANGER } from './support/stranger.ts';

const timeout = 180_000;
const jobOf = (name: string, command = 'true'): string =>
  JSON.stringify({ name, schedule: '@manually', executor: 'shell', executor_config: { command, shell: 'true' } });

const statusOf = async (node: NodeProcess, headers: Record<string, string> = {}): Promise<number> =>
  (await node.request({ method: 'GET', path: '/v1/jobs', headers })).status;

describe.each(['auto', 'node'])('with --http-server=%s', (server) => {
  const flags = [fewThreads, checksTokens, `--http-server=${server}`];

  it('only the own user needs no token', {
    ...needs('curl'),
    ...needsSocketOwners,
    ...needsRoot,
    timeout,
  }, async () => {
    await withNode({ flags }, async (node) => {
      const refused = await asStranger('curl', '-si', `${node.url}/v1/jobs`, '-d', jobOf('theirs'));
      expect(refused.out).toMatch(/^HTTP\/1.1 401 .*carillon tokens create/s);
      expect((await asStranger('curl', '-sf', `${node.url}/health/ready`, `${node.url}/v1`)).code).toBe(0);
      expect(await statusOf(node)).toBe(200);
      for (const name of ['Forwarded', 'X-Forwarded-For', 'X-Forwarded-Proto', 'X-Real-IP', 'Via'])
        expect(await statusOf(node, { [name]: 'a' }), name).toBe(401);

      // The kernel reports root as the owner of a socket that was closed before the server has looked at it.
      const body = jobOf('theirs');
      const request = `POST /v1/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
      const sendAndLeave = `exec 3<>/dev/tcp/127.0.0.1/${node.httpPort}; printf %s "$0" >&3`;
      const refusals = async (): Promise<string | undefined> =>
        /http_answers_total\{class="4xx"\} (\d+)/.exec(
          (await node.request({ method: 'GET', path: '/metrics' })).text,
        )?.[1];
      const before = Number(await refusals());
      process.kill(node.pid, 'SIGSTOP');
      await asStranger('bash', '-c', sendAndLeave, request).finally(() => process.kill(node.pid, 'SIGCONT'));
      await waitUntil(async () => Number(await refusals()) > before, { what: 'the request is refused' });
      expect((await node.request({ method: 'GET', path: '/v1/jobs?consistent' })).text).toBe('[]');

      // Each connection gives its descriptor back.
      const descriptors = (): number => readdirSync(`/proc/${node.pid}/fd`).length;
      const idle = descriptors();
      expect(new Set(await Promise.all(Array.from({ length: 60 }, () => statusOf(node))))).toEqual(new Set([200]));
      await waitUntil(() => descriptors() < idle + 10, { what: 'the connections are closed' });
    });
  });

  it('a revoked token gets 401, and its streams end', { ...needsSocketOwners, timeout }, async () => {
    await withNode({ flags }, async (node) => {
      await node.request({ method: 'POST', path: '/v1/jobs', body: jobOf('long', 'echo begun; sleep 600') });
      await node.request({ method: 'POST', path: '/v1/jobs/long/run' });
      const created = await node.request({
        method: 'POST',
        path: '/v1/tokens',
        body: '{"name":"ann","role":"viewer"}',
      });
      const { token } = JSON.parse(created.text);
      const headers = { authorization: `Bearer ${token}` };
      const withToken = ['env', `CARILLON_TOKEN=${token}`];
      let printed = '';
      const [, following] = start(
        node,
        node.dataDir,
        ['logs', 'long', '--follow'],
        (out) => (printed = out),
        withToken,
      );
      const events = new WebSocketClient(node.httpPort, '/v1/events', headers);
      await waitUntil(() => printed.includes('begun') && events.isOpen, { what: 'both streams have begun' });

      const admin = { authorization: `Bearer ${await node.ownToken()}` };
      expect((await node.request({ method: 'DELETE', path: '/v1/tokens/ann', headers: admin })).status).toBe(200);
      expect((await following).code).not.toBe(0);
      await waitUntil(() => !events.isOpen, { what: 'the events have ended' });
      expect((await node.request({ method: 'POST', path: '/v1/jobs', headers, body: jobOf('a') })).status).toBe(401);
      await node.kill();
      await node.boot();
      expect([await statusOf(node), await statusOf(node, admin)]).toEqual([401, 200]);
    });
  });
});

it('a process that is not root recognises its user and root, also over IPv6', {
  ...needs('curl'),
  ...needsSocketOwners,
  ...needsRoot,
  timeout,
}, async () => {
  const script = `
    import { createServer } from 'node:net';
    import { LocalSockets } from '${path.resolve(import.meta.dirname, '../../dist/src/platform/local-sockets.js')}';
    const sockets = LocalSockets.open();
    process.setuid(${STRANGER});
    const server = createServer((socket) => socket.once('data', () => socket.end(String(sockets.isFromOwnUser(socket)))));
    server.listen(0, () => console.log(server.address().port + ' ' + server.address().family));`;
  const server = spawn(process.execPath, ['--input-type=module', '--eval', script]);
  try {
    const [port, family] = String((await once(server.stdout, 'data'))[0])
      .trim()
      .split(' ');
    for (const host of family === 'IPv6' ? ['127.0.0.1', '[::1]', '[::ffff:127.0.0.1]'] : ['127.0.0.1']) {
      const ask = (uid: number) => text(spawn('curl', ['-s', '--http0.9', `http://${host}:${port}`], { uid }).stdout);
      expect(await Promise.all([0, STRANGER, STRANGER + 1].map(ask)), host).toEqual(['true', 'true', 'false']);
    }
  } finally {
    server.kill();
  }
});

describe('whoever ends the first steps on the command line can go on working, and others get 401', () => {
  const flags = [fewThreads, checksTokens];

  async function expectEnded(node: NodeProcess, home: string, args: readonly string[], env: readonly string[] = []) {
    const ended = await run(node, home, args, ['env', ...env]);
    expect(ended.code, ended.error).toBe(0);
    expect((await run(node, home, ['tokens', 'list'], ['env', ...env])).code).toBe(0);
    const refused = await node.request({ method: 'GET', path: '/v1/jobs' });
    expect([refused.status, refused.text]).toEqual([401, expect.stringContaining('carillon tokens create')]);
    return ended;
  }

  it('with a token for somebody else, and then with a restore', { ...needsSocketOwners, timeout }, async () => {
    const folder = new TemporaryFolder();
    try {
      await withNode({ flags }, async (node) => {
        await node.request({ method: 'POST', path: '/v1/jobs', body: jobOf('ann-1') });
        const env = [`CARILLON_DATA_DIR=${node.dataDir}/data`];
        await expectEnded(node, folder.path, ['tokens', 'create', 'ann', '--jobs', 'ann-'], env);
        expect(existsSync(path.join(folder.path, '.carillon/logins'))).toBe(false);
        expect((await run(node, folder.path, ['backup', '-o', 'saved'], ['env', ...env])).code).toBe(0);

        // The command finds the token of the first server, which this one doesn't know, and not its own.
        await withNode({ flags }, async (other) => {
          const { error } = await expectEnded(other, folder.path, ['restore', 'saved'], env);
          expect(error).toContain('Yours is saved in');
          expect((await run(other, folder.path, ['jobs', 'list'])).out).toContain('ann-1');
        });
      });
    } finally {
      folder.remove();
    }
  });

  it('with a saved token of a cluster that has had the same address', { ...needsSocketOwners, timeout }, async () => {
    const folder = new TemporaryFolder();
    try {
      await withNode({ flags }, async (node) => {
        const saveLostToken = () => folder.write('.carillon/logins', JSON.stringify({ [`${node.url}/`]: 'lost' }));
        saveLostToken();
        await expectEnded(node, folder.path, ['tokens', 'create', 'ann', '--role', 'viewer']);

        saveLostToken();
        const refused = await run(node, folder.path, ['jobs', 'list']);
        expect([refused.code, refused.error]).toEqual([3, expect.stringContaining('revoked')]);
      });
    } finally {
      folder.remove();
    }
  });

  it('with a file that requires tokens, whose jobs are still saved', { ...needsSocketOwners, timeout }, async () => {
    const folder = new TemporaryFolder();
    folder.write(
      'all.yaml',
      'format: carillon/v1\ncluster: { tokens: everywhere }\njobs: [{ name: a, schedule: "@daily", command: date }]\n',
    );
    try {
      await withNode({ flags }, async (node) => {
        await expectEnded(node, folder.path, ['apply', 'all.yaml', '--yes']);
        expect((await run(node, folder.path, ['jobs', 'get', 'a'])).code).toBe(0);
        expect((await run(node, folder.path, ['tokens', 'require', '--everywhere'])).code).toBe(0);
      });
    } finally {
      folder.remove();
    }
  });
});
