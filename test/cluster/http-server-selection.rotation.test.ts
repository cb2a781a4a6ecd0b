import { cpSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { loadUws } from '../../actors/api/server/uws-package.ts';
import { repackagedUws } from '../../src/http/uws-package.ts';
import { send } from '../support/api/http-client.ts';
import { RawSocket } from '../support/api/raw-socket.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';

describe('the HTTP server of a node', () => {
  /** Nodes look for packages in this folder, too. */
  let modules: TemporaryFolder;
  beforeEach(() => {
    modules = new TemporaryFolder();
  });
  afterEach(() => modules.remove());

  /** Starts a node, and checks that it responds and that its log contains all of these texts. */
  const expectLog = (flags: readonly string[], ...texts: readonly string[]) =>
    withNode({ flags, env: { NODE_PATH: modules.path } }, async (node) => {
      expect((await node.request({ method: 'GET', path: '/v1/jobs' })).status).toBe(200);
      await waitUntil(() => texts.every((text) => node.log.includes(text)), {
        what: `the log contains ${texts.join(' and ')}`,
        seen: () => node.log,
      });
    });

  it.runIf(loadUws().ok)('is the repackaged uWebSockets.js by default', async () => {
    await expectLog([], `"package":"${repackagedUws}"`);
  });

  it.runIf(loadUws().ok)("is the makers' uWebSockets.js if that is installed", async () => {
    const original = path.resolve(import.meta.dirname, '../../node_modules', repackagedUws);
    cpSync(original, path.join(modules.path, 'uWebSockets.js'), { recursive: true });
    await expectLog([], '"package":"uWebSockets.js"');
  });

  it("is that of Node.js, with a warning, if the makers' package can't be loaded", async () => {
    modules.write('uWebSockets.js/index.js', 'throw new Error("no binary for this system");');
    await expectLog([], '"package":"node:http"', 'no binary for this system');
  });

  it('is that of Node.js with --trusted-proxy, so that names of people arrive completely', async () => {
    await withNode({ flags: ['--trusted-proxy=127.0.0.1'] }, async (node) => {
      const headers = { 'X-Forwarded-User': Buffer.from('José').toString('latin1') };
      const { text } = await node.request({ method: 'GET', path: '/v1/whoami', headers });
      expect(text).toContain('logged in as José');
    });
  });

  it('serves nothing of the API at --inbound-addr', async () => {
    const [port = 0] = await freePorts(1);
    await withNode({ flags: [fewThreads, `--inbound-addr=127.0.0.1:${port}`] }, async (node) => {
      const request = { method: 'GET', path: '/v1/jobs' };
      expect([(await node.request(request)).status, (await send(port, request)).status]).toEqual([200, 404]);
    });
  });

  it('accepts a ping in HTTP/1.0 at --inbound-addr, and keeps idle connections longer than load balancers', async () => {
    const [port = 0] = await freePorts(1);
    await withNode({ flags: [fewThreads, `--inbound-addr=127.0.0.1:${port}`] }, async (node) => {
      const body = JSON.stringify({ name: 'a', schedule: '@daily', heartbeat: {} });
      await node.request({ method: 'POST', path: '/v1/jobs', body });
      const { url } = JSON.parse((await node.request({ method: 'POST', path: '/v1/jobs/a/url' })).text);
      const socket = await RawSocket.open(port);
      await socket.write(`GET ${new URL(url).pathname} HTTP/1.0\r\nConnection: keep-alive\r\n\r\n`);
      expect(await socket.outcome()).toBe(200);
      socket.destroy();
      const ready = await fetch(`http://127.0.0.1:${port}/health/ready`);
      expect([ready.status, ready.headers.get('keep-alive')]).toEqual([200, 'timeout=620']);
    });
  });

  it('is that of Node.js with --http-server=node, which loads no uWebSockets.js', async () => {
    modules.write('uWebSockets.js/index.js', 'process.kill(process.pid, "SIGKILL");');
    await expectLog(['--http-server=node'], '"package":"node:http"');
  });
});
