import { appendFileSync, cpSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { EtcdServer } from '../support/services/etcd.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { type Ended, run, start } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { MockAgent, OtherServer } from './support/mock-peers.ts';
import {
  call,
  createToken,
  findMember,
  RecordingProxy,
  resultsOf,
  startJob,
  startOutbound,
  untilLogged,
  untilStatus,
} from './support/outbound.ts';

const folder = new TemporaryFolder();
const nodes: NodeProcess[] = [];
const kept = async (starting: Promise<NodeProcess>): Promise<NodeProcess> => nodes[nodes.push(await starting) - 1]!;

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.dispose()));
  folder.remove();
});

/** A command that prints a line, and waits until the file `gate` exists. */
const waitingFor = (gate: string): string =>
  `echo before; while [ ! -e ${path.join(folder.path, gate)} ]; do sleep 0.1; done; echo after`;

// The tests use the same agent, one after the other.
describe('a server with an outbound agent behind a proxy', { timeout: 180_000 }, () => {
  const password = 'correct horse battery';
  let server: NodeProcess;
  let inboundUrl: string;
  let proxy: RecordingProxy;
  let url: string;
  let agent: NodeProcess;
  let token: string;
  const flags = [fewThreads, '--tag=kind=db', '--max-executions=2', '--manage-crontabs'];
  const carillon = (...args: readonly string[]): Promise<Ended> => run(server, folder.path, args);
  const runAgent = (directory: string, ...more: readonly string[]): Promise<Ended> =>
    carillon('agent', fewThreads, `--connect=${url}`, `--data-dir=${directory}`, ...more);
  const untilBegun = (job: string): Promise<unknown> =>
    waitUntil(async () => (await server.request({ method: 'GET', path: '/v1/busy' })).text.includes(`"${job}"`), {
      what: `${job} runs`,
    });

  async function startServer(): Promise<void> {
    const [port = 0] = await freePorts(1);
    proxy ??= new RecordingProxy(port);
    url ??= await proxy.listen();
    proxy.target = port;
    inboundUrl = `http://127.0.0.1:${port}`;
    server = await kept(NodeProcess.start({ flags: [`--inbound-addr=127.0.0.1:${port}`, `--inbound-url=${url}`] }));
  }

  beforeAll(startServer, 120_000);
  afterAll(() => proxy.close());

  it('the printed line adds the host, with the tags of the token instead of its own', async () => {
    const { out } = await carillon('nodes', 'add', 'web1', '--tag', 'kind=web');
    expect(out).toMatch(new RegExp(`^carillon agent --connect ${url} --register carillon_host_\\S+\n$`));
    const words = out.trim().split(' ').slice(2);
    token = words.at(-1)!;
    flags.push(...words);
    agent = await kept(NodeProcess.start({ name: 'web1', isAgent: true, flags }));
    await untilStatus(server, 'web1', 'alive');
    expect((await carillon('nodes')).out).toMatch(
      /^web1 +\S+ +alive +outbound +\d\S+ +\d{4}-\S+ +kind=web max_executions=2 region=global$/m,
    );
    expect(agent.log).toContain('ignoring the configured tags');
    expect(statSync(path.join(agent.dataDir, 'data/registration.json')).mode & 0o777).toBe(0o600);
  });

  it('a job gets its secret, and the proxy sees no token, command, secret or output', async () => {
    await call(server, 'PUT', '/v1/secrets/db', { value: password });
    const job = await startJob(server, 'web1', 'echo "$PASSWORD" | tr a-z A-Z', { env_secrets: { PASSWORD: 'db' } });
    expect(await resultsOf(server, job)).toEqual([[true, `${password.toUpperCase()}\n`]]);
    expect(proxy.seen).toContain('GET /connect?cluster=');
    for (const text of [token, 'tr a-z', password, password.toUpperCase(), 'web1'])
      expect(proxy.seen).not.toContain(text);
  });

  it("the cluster's private key is not readable in the data directory or a backup", async () => {
    const { bytes } = await server.request({ method: 'GET', path: '/v1/backup' });
    const files = readdirSync(server.dataDir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
    const stored = Buffer.concat(files.map(({ parentPath, name }) => readFileSync(path.join(parentPath, name))));
    for (const data of [Buffer.from(bytes), stored])
      expect([data.includes('BEGIN CERTIFICATE'), data.includes('PRIVATE KEY')]).toEqual([true, false]);
  });

  it('runs HTTP jobs, and sends long outputs', async () => {
    const config = { method: 'GET', url: `${server.url}/health`, expectCode: '200' };
    const http = await startJob(server, 'web1', '', { executor: 'http', executor_config: config });
    expect(await resultsOf(server, http)).toEqual([[true, expect.stringContaining('healthy')]]);
    const lines = Array.from({ length: 30_000 }, (_, at) => `${at + 1}\n`).join('');
    expect(await resultsOf(server, await startJob(server, 'web1', 'seq 30000'))).toEqual([[true, lines]]);
  });

  it('shows the output of a running job, and stops it', async () => {
    const job = await startJob(server, 'web1', waitingFor('never'));
    let shown = '';
    const [, followed] = start(server, folder.path, ['logs', job, '--follow'], (out) => {
      shown = out;
    });
    await waitUntil(() => shown.includes('before'), { what: 'the output is shown', seen: () => shown });
    expect((await carillon('stop', job)).code).toBe(0);
    await followed;
    expect(await resultsOf(server, job)).toEqual([[false, expect.stringContaining('stopped')]]);
  });

  it('a run that ends while the connection is broken reports its result and output once', async () => {
    const job = await startJob(server, 'web1', `${waitingFor('cut')}; touch ${folder.path}/ended`);
    await untilBegun(job);
    proxy.isOpen = false;
    proxy.cut();
    folder.write('cut', '');
    await waitUntil(() => existsSync(`${folder.path}/ended`), { what: 'the command has ended' });
    await untilLogged(agent, "can't connect");
    proxy.isOpen = true;
    expect(await resultsOf(server, job)).toEqual([[true, 'before\nafter\n']]);
  });

  it('starts no runs while it is cordoned', async () => {
    const job = await startJob(server, 'web1', 'true');
    await resultsOf(server, job);
    await carillon('nodes', 'cordon', 'web1');
    expect((await server.request({ method: 'POST', path: `/v1/jobs/${job}/run` })).status).toBeGreaterThan(400);
    await carillon('nodes', 'uncordon', 'web1');
    await resultsOf(server, await startJob(server, 'web1', 'true'));
    expect(await new DkronClient(server).executions(job)).toHaveLength(1);
  });

  it('reports its crontabs', async () => {
    const { hosts } = await call<{ hosts: readonly object[] }>(server, 'GET', '/v1/crontabs');
    expect(hosts).toContainEqual(
      expect.objectContaining({ node: 'web1', state: expect.stringMatching(/^(?:cron|empty)$/) }),
    );
  });

  it('a copy of its data directory is refused, and the list of nodes shows that', async () => {
    cpSync(path.join(agent.dataDir, 'data'), path.join(folder.path, 'copy'), {
      recursive: true,
      filter: (source) => statSync(source).isDirectory() || (statSync(source).isFile() && !source.endsWith('.lock')),
    });
    expect(await runAgent('copy')).toMatchObject({
      code: exitCodes.agentRefused,
      error: expect.stringContaining('this data directory is a copy'),
    });
    await waitUntil(async () => (await findMember(server, 'web1'))?.Tags.carillon_copy ?? false, { what: 'a copy' });
    expect((await carillon('nodes')).out).toContain('A copy of web1 was refused');
    expect(await resultsOf(server, await startJob(server, 'web1', 'echo original'))).toEqual([[true, 'original\n']]);
  });

  it('a second host with the used token exits, and says what to do', async () => {
    expect(await runAgent('second', `--register=${token}`)).toMatchObject({
      code: exitCodes.agentRefused,
      error: expect.stringContaining("the token is used up: ask an admin to run 'carillon nodes add web1'"),
    });
  });

  it('an agent that claims other tags gets neither them nor their jobs', async () => {
    const claimed = { kind: 'db', node: server.name, server: 'true', dc: 'dc1', carillon_outbound: 'elsewhere' };
    const mock = new MockAgent(
      inboundUrl,
      await createToken(server, { name: 'mock', tags: { a: 'b' } }),
      'mock',
      claimed,
    );
    expect(await mock.verdict()).toBe('welcome');
    await untilStatus(server, 'mock', 'alive');
    expect((await findMember(server, 'mock'))?.Tags).toEqual({ a: 'b', region: 'global', carillon_outbound: 'n0' });
    await new DkronClient(server).create({ name: 'of-db', tags: { kind: 'db' }, executor_config: { command: 'dump' } });
    const answer = await server.request({ method: 'POST', path: '/v1/jobs/of-db/run' });
    expect(String(answer.headers['carillon-error'])).toMatch(/^no_targets/);
    await call(server, 'DELETE', '/v1/members/mock');
    await waitUntil(() => mock.isClosed, { what: 'the connection is closed' });
    expect(mock.events.at(-1)).toEqual({ type: 'refusal', reason: 'removed' });
  });

  it('a token registers a limited number of hosts with its prefix, from one address, and no existing name', async () => {
    const forTwo = await createToken(server, { prefix: 'web', count: 2 });
    const names = ['db1', 'web1', 'web2', 'web3', 'web4'];
    const mocks: MockAgent[] = [];
    const verdicts: string[] = [];
    for (const name of names)
      verdicts.push(await mocks[mocks.push(new MockAgent(inboundUrl, forTwo, name)) - 1]!.verdict());
    expect(verdicts).toEqual(['other_name', 'name_taken', 'welcome', 'welcome', 'token_used']);
    expect(mocks.at(-1)?.events).toHaveLength(1);
    const ofServer = new MockAgent(inboundUrl, await createToken(server, { prefix: 'n', count: 1 }), server.name);
    expect(await ofServer.verdict()).toBe('name_taken');
    for (const name of ['web2', 'web3']) await call(server, 'DELETE', `/v1/members/${name}`);
    for (const mock of mocks) mock.close();
  });

  it('an agent sends nothing to a server with another identity', async () => {
    const other = new OtherServer();
    const misled = await startOutbound('misled', await other.listen(), await createToken(server, { name: 'misled' }));
    try {
      await untilLogged(misled, 'the server has another identity');
      expect(other.received).toEqual([]);
    } finally {
      await misled.dispose();
      other.close();
    }
  });

  it('is drained after its run, and needs no token for its next start', async () => {
    const job = await startJob(server, 'web1', waitingFor('drained'));
    await untilBegun(job);
    await call(server, 'POST', '/v1/members/web1/drain');
    await untilStatus(server, 'web1', 'leaving');
    folder.write('drained', '');
    expect(await agent.exited()).toEqual({ code: 0, signal: null });
    expect(await resultsOf(server, job)).toEqual([[true, 'before\nafter\n']]);
    await untilStatus(server, 'web1', 'left');
    flags.splice(-2);
    await agent.boot();
    await untilStatus(server, 'web1', 'alive');
  });

  it('is a problem while it is dead', async () => {
    await new DkronClient(server).deleteAll();
    const job = await startJob(server, 'web1', 'true', { schedule: '@every 1h' });
    await resultsOf(server, job);
    await agent.kill();
    await untilStatus(server, 'web1', 'failed');
    const problems = async (): Promise<string> => (await server.request({ method: 'GET', path: '/v1/problems' })).text;
    await waitUntil(async () => /"title":"[^"]*web1/.test(await problems()), { what: 'a problem names the node' });
    await agent.boot();
    await untilStatus(server, 'web1', 'alive');
  });

  it('follows a new server that was restored from a backup', async () => {
    const old = server;
    expect((await carillon('backup', '-o', 'saved')).code).toBe(0);
    await old.kill();
    await startServer();
    await untilLogged(agent, 'its backup has not been restored yet');
    const keysOf = ({ dataDir }: NodeProcess): string => path.join(dataDir, 'data/secrets.key');
    appendFileSync(keysOf(server), readFileSync(keysOf(old)), { mode: 0o600 });
    expect(await carillon('restore', '--take-over', 'saved')).toMatchObject({ code: 0 });
    const job = await startJob(server, 'web1', 'echo ${#PASSWORD}', { env_secrets: { PASSWORD: 'db' } });
    expect(await resultsOf(server, job)).toEqual([[true, `${password.length}\n`]]);
  });

  it('that is off during a restore becomes a problem, whose command moves it to the new server', async () => {
    const old = server;
    await agent.stop();
    expect((await carillon('backup', '-o', 'without-agent')).code).toBe(0);
    await old.kill();
    await startServer();
    const keysOf = ({ dataDir }: NodeProcess): string => path.join(dataDir, 'data/secrets.key');
    appendFileSync(keysOf(server), readFileSync(keysOf(old)), { mode: 0o600 });
    expect(await carillon('restore', '--take-over', 'without-agent')).toMatchObject({ code: 0 });
    await agent.boot();
    const advice = async () =>
      /refuses all jobs.* run: carillon (nodes \S+ \S+)/.exec((await carillon('problems', 'list')).out)?.[1];
    const waiting = { deadlineMs: 60_000, intervalMs: 1_000 };
    const command = await waitUntil(advice, { what: 'a problem says what to do', ...waiting });
    expect((await carillon(...command.split(' '))).code).toBe(0);
    expect(await resultsOf(server, await startJob(server, 'web1', 'echo moved'))).toEqual([[true, 'moved\n']]);
    await waitUntil(async () => (await advice()) === undefined, { what: 'the problem has ended', ...waiting });
  });

  it('when it is removed, it stops its job and exits, and only returns with a new token', async () => {
    await untilBegun(await startJob(server, 'web1', waitingFor('never')));
    const { error } = await carillon('nodes', 'remove', 'web1', '--yes');
    expect(error).toContain('its key was revoked\nWarning: it had 1 active run, which will be recorded as lost');
    expect((await agent.exited()).code).toBe(exitCodes.agentRefused);
    await agent.boot();
    expect((await agent.exited()).code, 'it does not retry for ever').toBe(exitCodes.agentRefused);
    expect((await carillon('restore', 'saved')).code).toBe(0);
    expect(await findMember(server, 'web1'), 'an older backup does not bring it back').toBeUndefined();
    const storedKey = (): string =>
      JSON.parse(readFileSync(path.join(agent.dataDir, 'data', 'registration.json'), 'utf8')).key;
    const revokedKey = storedKey();
    flags.push(`--register=${await createToken(server, { name: 'web1' })}`);
    await agent.boot();
    expect(await resultsOf(server, await startJob(server, 'web1', 'echo back'))).toEqual([[true, 'back\n']]);
    expect(storedKey()).not.toBe(revokedKey);
  });
});

describe('three servers with --encrypt and their log in etcd', needs('etcd'), () => {
  it('an outbound agent is listed by all, and moves on when its server is killed', { timeout: 240_000 }, async () => {
    const etcd = new EtcdServer();
    await etcd.start();
    const key = Buffer.alloc(32, 9).toString('base64');
    const keyFile = path.join(folder.path, 'secrets.key');
    writeFileSync(keyFile, key, { mode: 0o600 });
    const flags = [fewThreads, ...etcd.flags, `--encrypt=${key}`, `--secrets-key-file=${keyFile}`];
    const ports = await freePorts(3);
    const ownOptions = (name: string) => ({ flags: [`--inbound-addr=127.0.0.1:${ports[Number(name[1]) - 1]}`] });
    const servers = await NodeProcess.startCluster({ servers: 3, flags, ownOptions, servesWithinMs: 120_000 });
    try {
      const leader = await leaderOf(servers);
      // With etcd, a server can lead before gossip has told it of the others.
      for (const { name } of servers) await untilStatus(leader, name, 'alive');
      const create = () =>
        call<{ token: string; urls: string[] }>(leader, 'POST', '/v1/registration-tokens', { name: 'web1' });
      const created = await waitUntil(() => create().catch(() => null), {
        what: 'the leader has learned that all servers have the secrets key',
      });
      expect(created.urls).toHaveLength(3);
      await kept(startOutbound('web1', created.urls.join(), created.token));
      for (const server of servers) await untilStatus(server, 'web1', 'alive');
      const job = await startJob(leader, 'web1', waitingFor('moved'));
      const holder = (await findMember(leader, 'web1'))?.Tags.carillon_outbound;
      await servers.find(({ name }) => name === holder)?.kill();
      folder.write('moved', '');
      expect(await resultsOf(servers.find(({ running }) => running)!, job)).toEqual([[true, 'before\nafter\n']]);
    } finally {
      await Promise.all(servers.map((server) => server.dispose()));
      await etcd.stop();
    }
  });
});
