import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { isInstalled, needs, needsFeature } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';

/** `.ci/install` puts the clients here. */
const clients = join(homedir(), '.cache/carillon/inbound-clients');
const taskMon = join(clients, 'bin/task-mon');
const secret = `whsec_${randomBytes(32).toString('base64')}`;
const folder = new TemporaryFolder();

const execute = async (program: string, ...args: readonly string[]): Promise<string> => {
  const env = { PATH: process.env.PATH, HOME: folder.path, PYTHONPATH: join(clients, 'python') };
  return (await promisify(execFile)(program, args, { cwd: clients, env })).stdout.trim();
};
/** Runs a module that can import the clients from npm. It gets the secret and these arguments as `args`. */
const script = (code: string, ...args: readonly string[]): Promise<string> =>
  execute(
    process.execPath,
    '--input-type=module',
    '-e',
    `const args = process.argv.slice(1); ${code}`,
    secret,
    ...args,
  );

const proxyConfig = (port: number, servers: readonly number[]): string => `
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path a; proxy_temp_path b; fastcgi_temp_path c; uwsgi_temp_path d; scgi_temp_path e;
  upstream servers { ${servers.map((one) => `server 127.0.0.1:${one};`).join(' ')} }
  server {
    listen 127.0.0.1:${port};
    location /carillon/ { proxy_pass http://servers/; proxy_http_version 1.1; client_max_body_size 0; }
  }
}`;

const canRun = isInstalled('nginx') && existsSync(join(clients, 'python'));

describe('real clients of a cluster behind nginx', {
  ...needsFeature('nginx and the clients of pings', canRun),
  timeout: 120_000,
}, () => {
  let nodes: readonly NodeProcess[] = [];
  let nginx: ChildProcess | null = null;
  let base = '';
  let inbound: number[] = [];
  const server = (): NodeProcess => nodes.find((node) => node.running) as NodeProcess;
  const api = new DkronClient({ request: (request) => server().request(request) });
  const read = async (path: string) => JSON.parse((await server().request({ method: 'GET', path })).text);

  beforeAll(async () => {
    const [port = 0, ...others] = await freePorts(4);
    inbound = others;
    base = `http://127.0.0.1:${port}/carillon`;
    nodes = await NodeProcess.startCluster({
      servers: 3,
      agents: 1,
      flags: [fewThreads, '--log-level=debug'],
      ownOptions: (name) =>
        name === 'a1'
          ? {}
          : {
              // Both HTTP servers receive requests.
              flags: [
                `--inbound-url=${base}`,
                `--inbound-addr=127.0.0.1:${inbound[Number(name.slice(1)) - 1]}`,
                `--http-server=${name === 's2' ? 'node' : 'auto'}`,
              ],
              env: { CARILLON_SECRETS_KEY: Buffer.alloc(16, 7).toString('base64') },
            },
    });
    folder.write('nginx.conf', proxyConfig(port, inbound));
    nginx = spawn('nginx', ['-e', 'stderr', '-p', folder.path, '-c', 'nginx.conf'], { stdio: 'ignore' });
    const put = { method: 'PUT', path: '/v1/secrets/key', body: JSON.stringify({ value: secret }) };
    await waitUntil(async () => (await server().request(put)).status === 200, { what: 'the secret is stored' });
    await waitUntil(
      () =>
        fetch(`${base}/v1/jobs`).then(
          ({ status }) => status === 404,
          () => false,
        ),
      { what: 'nginx hides the API' },
    );
  }, 120_000);

  afterAll(async () => {
    const ended = nginx === null ? null : once(nginx, 'exit');
    nginx?.kill();
    await Promise.all([ended, ...nodes.map((node) => node.dispose())]);
    folder.remove();
  });

  async function urlOf(job: Readonly<Record<string, unknown>> & { readonly name: string }): Promise<string> {
    await api.create(job);
    return JSON.parse((await server().request({ method: 'POST', path: `/v1/jobs/${job.name}/url` })).text).url;
  }
  const heartbeat = (name: string): Promise<string> =>
    urlOf({ name, executor: '', schedule: '@every 1h', heartbeat: {} });

  /** Waits until the job has this many attempts that have ended, and returns their results and outputs. */
  const resultsOf = (job: string, count: number) =>
    waitUntil(
      async () => {
        const all = await api.executions(job);
        return all.length >= count && !all.some(isRunning) && all.map(({ success, output = '' }) => [success, output]);
      },
      { what: `${count} executions of ${job} have ended`, deadlineMs: 60_000, intervalMs: 200 },
    );

  it('borgmatic reports a failed and a successful backup with its logs', needs('borg'), async () => {
    const repository = join(folder.path, 'repository');
    const healthchecks = { ping_url: await heartbeat('borgmatic'), send_logs: true };
    const config = {
      source_directories: [join(folder.path, 'nginx.conf')],
      repositories: [{ path: repository }],
      healthchecks,
    };
    folder.write(
      'borgmatic.yaml',
      JSON.stringify({ ...config, unknown_unencrypted_repo_access_is_ok: true, user_runtime_directory: folder.path }),
    );
    const backUp = () =>
      execute('python3', join(clients, 'python/bin/borgmatic'), '-c', join(folder.path, 'borgmatic.yaml'), 'create');
    await expect(backUp()).rejects.toThrow();
    await execute('borg', 'init', '--encryption=none', repository);
    await backUp();
    expect(await resultsOf('borgmatic', 2)).toEqual([
      [false, expect.stringContaining('does not exist')],
      [true, expect.stringContaining('Creating archive')],
    ]);
  });

  it(
    'task-mon reports the start, the exit code and the output',
    needsFeature('task-mon', existsSync(taskMon)),
    async () => {
      const uuid = (await heartbeat('task-mon')).slice(-36);
      for (const command of ['echo saved', 'echo disk full; exit 3'])
        await execute(taskMon, '--time', `--base-url=${base}/ping`, `--uuid=${uuid}`, '--', 'sh', '-c', command).catch(
          () => '',
        );
      expect(await resultsOf('task-mon', 2)).toEqual([
        [true, 'saved\n'],
        [false, 'exit status 3\ndisk full\n'],
      ]);
    },
  );

  it('each server stores the end of a body that is too long', async () => {
    const url = await heartbeat('long');
    for (const at of [0, 1, 2])
      expect(await (await fetch(url, { method: 'POST', body: `${'x'.repeat(3 << 20)}${at}` })).text()).toBe('OK');
    expect(await resultsOf('long', 3)).toEqual([0, 1, 2].map((at) => [true, `${'x'.repeat(99_999)}${at}`]));
  });

  it('the largest webhook reaches a command on each node, and a larger one is refused', async () => {
    const command = 'wc -c < "$CARILLON_WEBHOOK_BODY"';
    const url = await urlOf({ name: 'large', trigger: {}, executor_config: { shell: 'true', command } });
    const send = async (bytes: number) => (await fetch(url, { method: 'POST', body: randomBytes(bytes) })).status;
    expect([await send(4 << 20), await send(5 << 20)]).toEqual([200, 413]);
    expect(await resultsOf('large', nodes.length)).toEqual(nodes.map(() => [true, expect.stringContaining('4194304')]));
  });

  it('150 webhooks at once all run, and one that a follower refuses becomes a problem', async () => {
    const job = {
      name: 'many',
      trigger: { from: 'token', secret: 'key' },
      tags: { node: 'a1' },
      retention: { count: 200 },
    };
    const url = await urlOf({ ...job, executor_config: { command: 'true' } });
    const { Name: leader } = await read('/v1/leader');
    const follower = nodes.findIndex(({ name }, at) => at < 3 && name !== leader);
    const direct = url.replace(base, `http://127.0.0.1:${inbound[follower]}`);
    const send = async (token: string) =>
      (await fetch(direct, { method: 'POST', headers: { authorization: `Bearer ${token}` }, body: 'x'.repeat(30_000) }))
        .status;
    expect(new Set(await Promise.all(Array.from({ length: 150 }, () => send(secret))))).toEqual(new Set([200]));
    await waitUntil(async () => (await read('/v1/jobs/many')).success_count === 150, {
      what: 'all have run',
      deadlineMs: 60_000,
    });
    expect(await send('old')).toBe(401);
    const titles = async () => (await read('/v1/problems')).nodes.map(({ title }: { title: string }) => title).join();
    await waitUntil(async () => (await titles()).includes('A webhook for many could not be verified'), {
      what: 'a problem is open',
    });
    expect(nodes[follower]?.log).toContain('refused a webhook');
  });

  const signers = {
    github: `import { sign } from '@octokit/webhooks-methods';
      console.log(JSON.stringify({ 'X-Hub-Signature-256': await sign(...args) }));`,
    stripe: `import Stripe from 'stripe';
      console.log(JSON.stringify({ 'Stripe-Signature': Stripe.webhooks.generateTestHeaderString({ secret: args[0], payload: args[1] }) }));`,
    standard: `import { Webhook } from 'standardwebhooks';
      const now = new Date(), signature = new Webhook(args[0]).sign('msg_1', now, args[1]);
      console.log(JSON.stringify({ 'webhook-id': 'msg_1', 'webhook-timestamp': String(Math.floor(now / 1000)), 'webhook-signature': signature }));`,
  };

  it.each(Object.entries(signers))('a webhook that the library of %s has signed starts one run', async (from, code) => {
    const url = await urlOf({
      name: from,
      tags: { node: 'a1' },
      trigger: { from, secret: 'key', params: { text: 'text' } },
      executor_config: { shell: 'true', command: 'echo "$PARAM_TEXT"; cat "$CARILLON_WEBHOOK_BODY"' },
    });
    const words = '🚀 $(echo no) ${run.id}';
    const body = JSON.stringify({ id: 'evt_1', text: words, padding: 'x'.repeat(50_000) });
    const headers = JSON.parse(await script(code, body));
    const statuses: number[] = [];
    for (const sent of [body, body, body, `${body} `])
      statuses.push((await fetch(url, { method: 'POST', headers, body: sent })).status);
    expect(statuses).toEqual([200, 200, 200, 401]);
    expect(await resultsOf(from, 1)).toEqual([[true, `${words}\n${body}`]]);
    const { requests } = await read(`/v1/jobs/${from}/inbound`);
    expect(requests.map(({ outcome }: { outcome: string }) => outcome)).toEqual([
      'refused',
      'duplicate',
      'duplicate',
      'started',
    ]);
  });

  it('the verifiers accept calls and notifications, and a result and a ping count after the leader was killed', async () => {
    const calls: { readonly headers: string; readonly body: string }[] = [];
    const application = createServer(async (request, response) => {
      const body = await text(request);
      calls.push({ headers: JSON.stringify(request.headers), body });
      response.writeHead(202).end(body);
    });
    const [port = 0] = await freePorts(1);
    await once(application.listen(port, '127.0.0.1'), 'listening');
    try {
      const url = `http://127.0.0.1:${port}/`;
      await server().request({ method: 'PUT', path: '/v1/webhooks/shop', body: JSON.stringify({ url, sign: 'key' }) });
      const pingUrl = await heartbeat('failover');
      const leader: string = (await read('/v1/leader')).Name;
      const notify = { on: ['success'], to: ['webhook:shop'] };
      const config = { url, sign: 'key', result_within: '1h' };
      await api.create({ name: 'invoices', tags: { node: leader }, executor: 'http', executor_config: config, notify });
      await api.run('invoices');
      await waitUntil(async () => (await read('/v1/jobs/invoices/executions'))[0]?.awaits_until, {
        what: 'the 202 is stored',
      });
      await nodes.find(({ name }) => name === leader)?.kill();

      const resultUrl: string = JSON.parse(calls[0]?.body ?? '').result_url;
      const answers = await Promise.all(
        [resultUrl, pingUrl].map((one) => fetch(one, { method: 'POST', body: 'done' })),
      );
      expect(answers.map(({ status }) => status)).toEqual([200, 200]);
      expect(await resultsOf('invoices', 1)).toEqual([[true, expect.stringMatching(/ping\/\*\*\*"}\ndone$/)]]);
      expect(await resultsOf('failover', 1)).toEqual([[true, 'done']]);
      await waitUntil(() => calls.length > 1, { what: 'the success is notified', deadlineMs: 60_000 });
      const inPython =
        'import json, sys, standardwebhooks as s; print(s.Webhook(sys.argv[1]).verify(sys.argv[2], json.loads(sys.argv[3]))["job"])';
      const inNode = `import { Webhook } from 'standardwebhooks'; console.log(new Webhook(args[0]).verify(args[1], JSON.parse(args[2])).job);`;
      for (const { body, headers } of calls) {
        const verified = [execute('python3', '-c', inPython, secret, body, headers), script(inNode, body, headers)];
        expect(await Promise.all(verified)).toEqual(['invoices', 'invoices']);
      }
      for (const one of [resultUrl, pingUrl]) expect(nodes.map(({ log }) => log).join()).not.toContain(one.slice(-30));
    } finally {
      application.closeAllConnections();
      application.close();
    }
  });
});
