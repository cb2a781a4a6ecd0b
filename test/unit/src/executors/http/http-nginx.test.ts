import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createHttpExecutor } from '../../../../../src/executors/http/executor.ts';
import type { ExecutorResult } from '../../../../../src/state/jobs/executors.ts';
import { freePorts } from '../../../../support/processes/free-ports.ts';
import { needs } from '../../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const sites = (port: number): string => `
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path a; proxy_temp_path b; fastcgi_temp_path c; uwsgi_temp_path d; scgi_temp_path e;
  server {
    listen 127.0.0.1:${port} default_server;
    location /cookie { return 200 "cookies: $http_cookie"; }
    location /method { return 200 "$request_method"; }
    location /moved { return 301 /method; }
    location /broken { return 500 "out of order"; }
    location / { return 200 "default site"; }
  }
  server { listen 127.0.0.1:${port}; server_name shop.example; location / { return 200 "shop"; } }
}`;

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(true)).on('error', () => resolve(false));
    socket.once('close', () => socket.destroy()).end();
  });

describe('HTTP jobs that call nginx', needs('nginx'), () => {
  const folder = new TemporaryFolder();
  const executor = createHttpExecutor({ version: '1.2.3' });
  let url = '';
  let nginx: ChildProcess | null = null;

  beforeAll(async () => {
    const [port = 0] = await freePorts(1);
    url = `http://127.0.0.1:${port}`;
    writeFileSync(`${folder.path}/nginx.conf`, sites(port));
    nginx = spawn('nginx', ['-e', 'stderr', '-p', folder.path, '-c', 'nginx.conf'], { stdio: 'ignore' });
    await waitUntil(() => isListening(port), { what: 'nginx listens' });
  });

  afterAll(async () => {
    const ended = nginx === null ? null : once(nginx, 'exit');
    nginx?.kill();
    await ended;
    await new Promise<void>((resolve) => executor.close(resolve));
    folder.remove();
  });

  const run = async (path: string, config: Readonly<Record<string, string>>) => {
    const { success, output, values } = await new Promise<ExecutorResult>((ended) => {
      executor.start(
        {
          executionId: '1-n0',
          jobName: 'visit',
          scheduledAtMs: 0,
          attempt: 1,
          config: { url: `${url}${path}`, method: 'GET', ...config },
          outputLimitBytes: 10_000,
        },
        { output: () => undefined, ended },
      );
    });
    return [success, values?.http_status, Buffer.from(output).toString()];
  };

  it('HTTP jobs reach the virtual host that is named in their Host header', async () => {
    expect(await run('/', {})).toEqual([true, '200', 'default site']);
    expect(await run('/', { headers: '["Host: shop.example"]' })).toEqual([true, '200', 'shop']);
  });

  it('HTTP jobs send all of their Cookie headers', async () => {
    const headers = '["Cookie: a=1", "Cookie: b=2"]';
    expect(await run('/cookie', { headers })).toEqual([true, '200', 'cookies: a=1; b=2']);
  });

  it('HTTP jobs send their method in upper case, even if it is configured in lower case', async () => {
    expect(await run('/method', { method: 'post', body: 'run=1' })).toEqual([true, '200', 'POST']);
  });

  it('HTTP jobs report that a redirect has changed their POST to a GET', async () => {
    const note = `Redirected with status 301: POST became GET ${url}/method, without the body\n`;
    expect(await run('/moved', { method: 'POST', body: 'run=1', redirects: 'follow' })).toEqual([
      true,
      '200',
      `${note}GET`,
    ]);
  });

  it('HTTP jobs return the response status, and can require a class of statuses such as 2xx', async () => {
    expect(await run('/broken', {})).toEqual([false, '500', 'out of order']);
    expect(await run('/broken', { expectCode: '5xx' })).toEqual([true, '500', 'out of order']);
    expect(await run('/', { expectCode: '2xx' })).toEqual([true, '200', 'default site']);
  });
});
