import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocketClient } from '../support/api/web-socket-client.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

const VALUE = 'correct horse/battery+staple=Ünicode';
const key = Buffer.alloc(16, 7).toString('base64');

/**
 * Encoded forms in which the value could appear in a file: as it is, in a URL, and in Base64 at each offset. The Base64
 * forms are shortened at both ends, where they depend on the surrounding bytes.
 */
const forms: readonly Buffer[] = [
  VALUE,
  encodeURIComponent(VALUE),
  encodeURIComponent(VALUE).replaceAll('%20', '+'),
  ...[0, 1, 2].map((before) =>
    Buffer.from('x'.repeat(before) + VALUE)
      .toString('base64')
      .slice(4, -4),
  ),
].map((text) => Buffer.from(text));
const containsValue = (content: Buffer | string): boolean => forms.some((form) => Buffer.from(content).includes(form));

const filesIn = (folder: string): readonly string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => path.join(parentPath, name));

/**
 * A job that prints the value in several ways: as it is, in two parts, in Base64 and for a URL. At the end, it prints a
 * hash, which proves that it has received the value.
 */
const revealingScript = [
  'printf "%s\\n" "$TOKEN"',
  'printf "%s" "${TOKEN%battery*}"; sleep 0.3; printf "%s\\n" "${TOKEN#*horse/}"',
  'printf "%s" "$TOKEN" | base64 -w0; echo; printf "user:%s" "$TOKEN" | base64',
  `${process.execPath} -p 'encodeURIComponent(process.env.TOKEN)'`,
  'echo "token=$TOKEN" >"$CARILLON_VALUES"',
  'printf "%s" "$TOKEN" | cksum; exit 3',
].join('; ');

describe('the value of a secret', () => {
  const receivers = new MessageReceivers();
  let nodes: readonly NodeProcess[] = [];

  beforeAll(async () => {
    await receivers.start();
    const common = [fewThreads, '--log-level=debug', '--encrypt=AAECAwQFBgcICQoLDA0ODw==', '--profile=local'];
    const told = [
      '--mail-host=127.0.0.1',
      `--mail-port=${receivers.mailPort}`,
      `--webhook-endpoint=${receivers.url}/all`,
      '--webhook-payload={{.Output}}',
    ];
    const env = { CARILLON_SECRETS_KEY: key };
    const server = await NodeProcess.start({ name: 's1', flags: [...common, ...told], env });
    nodes = [server];
    const join = `--retry-join=${server.gossipAddress}`;
    nodes = [
      server,
      await NodeProcess.start({ name: 'a1', isAgent: true, flags: [...common, join, '--tag=place=agent'] }),
    ];
  }, 90_000);

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.dispose()));
    await receivers.close();
  });

  it('the value of a secret reaches the jobs that use it, and appears nowhere else', { timeout: 120_000 }, async () => {
    const [server, agent] = nodes;
    if (server === undefined || agent === undefined) throw new Error('no cluster');
    const dkron = new DkronClient(server);
    const events = new WebSocketClient(server.httpPort, '/v1/events?topics=job,launch,execution,output,audit');
    await waitUntil(() => events.isOpen, { what: 'the WebSocket is open' });
    const body = JSON.stringify({ value: VALUE });
    const answers = [(await server.request({ method: 'PUT', path: '/v1/secrets/token', body })).text];

    const tags = { place: 'agent' };
    await dkron.create({ name: 'ready', tags, executor_config: { command: 'true' } });
    const runs = async (): Promise<boolean> =>
      (await server.request({ method: 'POST', path: '/v1/jobs/ready/run?wait' })).status === 200;
    await waitUntil(runs, { what: 'the agent runs jobs' });
    await dkron.create({
      name: 'tells',
      tags,
      env_secrets: { TOKEN: 'token' },
      executor_config: { command: revealingScript, shell: 'true' },
      owner_email: 'ops@example.com',
      processors: { log: { forward: 'true' }, files: { log_dir: server.dataDir, forward: 'true' } },
    });
    const url = `${receivers.url}/called?key=\${secret.token}`;
    const headers = `["Authorization: Bearer \${secret.token}"]`;
    const http = { method: 'GET', url, headers: '[]', debug: 'true', timeout: '5', placeholders: 'strict' };
    await dkron.create({ name: 'calls', executor: 'http', executor_config: { ...http, headers: '["X-Key: a"]' } });
    await dkron.create({
      name: 'refused',
      executor: 'http',
      executor_config: { ...http, headers, url: `http://127.0.0.1:1/\${secret.token}` },
    });
    for (const name of ['tells', 'calls', 'refused']) await dkron.run(name, '?wait');

    const [told] = await dkron.executions('tells');
    const sum = execFileSync('cksum', { input: VALUE, encoding: 'utf8' });
    expect(told?.output).toBe(`exit status 3\n***\n***\n***\ndXNlcjp***\n***\n${sum}`);
    const called = await receivers.request('/called');
    expect(called.query.get('key')).toBe(VALUE);
    await receivers.mail('ops@example.com');
    await receivers.request('/all', (request) => request.body.includes(sum.trim()));
    await waitUntil(() => events.texts.some((text) => text.includes(sum.trim())), { what: 'the output as an event' });

    const ids = (await dkron.executions('tells')).map(({ id }) => id);
    const backup = await server.request({ method: 'GET', path: '/v1/backup' });
    for (const route of [
      ...['jobs', 'jobs/tells?secrets=shown', 'secrets', 'executions', 'busy', 'problems', 'audit', 'members', 'keys'],
      ...['', 'settings', 'jobs/tells/executions', 'jobs/refused/executions', 'jobs/calls/executions'],
      ...ids.flatMap((id) => [`jobs/tells/executions/${id}`, `jobs/tells/executions/${id}/output`]),
    ]) {
      const answer = await server.request({ method: 'GET', path: `/v1/${route}` });
      expect(answer.status, route).toBe(200);
      answers.push(answer.text);
    }
    answers.push((await server.request({ method: 'GET', path: '/metrics' })).text, backup.text);
    for (const node of nodes) await node.stop();

    const shown = new Map<string, Buffer | string>([
      ...answers.map((text, at) => [`answer ${at}`, text] as const),
      ...events.texts.map((text, at) => [`event ${at}`, text] as const),
      ...receivers.mails.map(({ text }, at) => [`mail ${at}`, text] as const),
      ...receivers.requests.filter((one) => one !== called).map((one) => [`call of ${one.path}`, one.body] as const),
      ...nodes.map((node) => [`log of ${node.name}`, node.log] as const),
      ...nodes.flatMap(({ dataDir }) => filesIn(dataDir).map((file) => [file, readFileSync(file)] as const)),
    ]);
    expect([...shown].filter(([, content]) => containsValue(content)).map(([what]) => what)).toEqual([]);
    // Checks that the search would find the value.
    expect(containsValue(`${called.path}?key=${encodeURIComponent(called.query.get('key') ?? '')}`)).toBe(true);
    expect([...shown.keys()].filter((file) => file.includes('/data/'))).not.toHaveLength(0);
  });
});

it('servers without a configured secrets key share a key that their leader generates', {
  timeout: 240_000,
}, async () => {
  const flags = [fewThreads, '--encrypt=AAECAwQFBgcICQoLDA0ODw=='];
  const servers = await NodeProcess.startCluster({ servers: 3, flags, servesWithinMs: 120_000 });
  const log = (): string => servers.map((server) => `--- ${server.name}\n${server.log}`).join('\n');
  try {
    // Only one of them is the leader. The others get the key from it.
    const put = servers.map((server) =>
      server.request({ method: 'PUT', path: `/v1/secrets/${server.name}`, body: JSON.stringify({ value: VALUE }) }),
    );
    expect((await Promise.all(put)).map(({ status, text }) => [status, text])).toEqual(
      servers.map(({ name }) => [200, expect.stringContaining(`"name":"${name}"`)]),
    );
    const keys = (): readonly string[] =>
      servers.map(({ dataDir }) => {
        const file = path.join(dataDir, 'data/secrets.key');
        return existsSync(file) ? `${statSync(file).mode & 0o777} ${readFileSync(file, 'utf8')}` : '';
      });
    await waitUntil(() => !keys().includes('') && new Set(keys()).size === 1, {
      what: 'all servers have the key',
      seen: log,
    });
    expect(keys()[0]).toMatch(/^384 \S{44}\n$/);

    const [server] = servers as [NodeProcess];
    const command = 'printf "%s" "$A$B$C" | wc -c | tr -d " "';
    const job = { name: 'reads', schedule: '@manually', executor: 'shell', env_secrets: { A: 's1', B: 's2', C: 's3' } };
    const body = JSON.stringify({ ...job, executor_config: { command, shell: 'true' }, tags: { server: 'true:1' } });
    expect((await server.request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    expect((await server.request({ method: 'POST', path: '/v1/jobs/reads/run?wait' })).status, log()).toBe(200);
    const { text } = await server.request({ method: 'GET', path: '/v1/jobs/reads/executions' });
    expect(text).toContain(`"output":"${Buffer.byteLength(VALUE) * 3}\\n"`);
  } finally {
    await Promise.all(servers.map((one) => one.dispose()));
  }
});
