import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Server, type Socket } from 'node:net';
import path from 'node:path';
import { connect as connectToRabbit } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { acceptsNodes, fewThreads, type NodeOptions, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { rabbitProgram, startRabbit } from '../support/services/brokers.ts';
import { GrpcTower } from '../support/services/grpc-tower.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { current, earlier, install, runProgram } from './support/installations.ts';

/** Each job succeeds in the previous release. */
interface Row {
  readonly job: object;
  readonly turnsRed?: true;
  /** What the job has after its conversion. */
  readonly gets?: object;
}

const script = (command: string, more: object = {}) => ({ executor_config: { shell: 'true', command, ...more } });
const request = (url: string, more: object = {}) => ({
  executor: 'http',
  executor_config: { method: 'GET', url, ...more },
});

/** A job that is now refused, and keeps these keys. */
const refused = (keys: object): Row => ({ job: { ...script('true'), ...keys }, gets: keys });

const rowsFor = (app: string, envFile: string): Readonly<Record<string, Row>> => ({
  'failed-dump': { job: script('false | gzip > dump.gz'), turnsRed: true },
  'status-500': { job: request(`${app}/broken`), turnsRed: true },
  'login-page': { job: request(`${app}/private`), turnsRed: true },
  'expected-500': { job: request(`${app}/broken`, { expectCode: '500' }) },
  'followed-redirect': { job: request(`${app}/private`, { redirects: 'follow' }) },
  'plain-sh': { job: script('false; true') },
  'ignored-option': { job: { executor_config: { command: '#!/bin/sh -e\nfalse\ntrue', shell: 'true' } } },
  'cut-value': { job: script('test "$HOSTS" = a', { env: 'HOSTS=a,b,c' }) },
  'cut-command': { job: { executor_config: { command: 'echo a=1&dry=1 && false' } } },
  'stopped-reader': { job: script('if cat /etc/passwd | grep -q root; then true; fi') },
  'inner-pipe': { job: { executor_config: { command: "sh -c 'false | cat'" } } },
  'cut-password': { job: script('true', { env_file: envFile }), turnsRed: true },
  'missing-certificate': {
    job: request(app, { tlsCertificateFile: '/missing', tlsCertificateKeyFile: '/missing' }),
    turnsRed: true,
  },
  'unreadable-headers': { job: request(app, { headers: 'Accept: text/plain' }) },
  'ignored-user': { job: script('true', { user: 'nobody' }) },
  'unused-delays': refused({ retry: { interval: '5s' } }),
  'unknown-pool': refused({ pool: 'none' }),
  'unknown-calendar': refused({ calendars: { except: ['none'] } }),
  'useless-day': refused({ schedule: '0 0 9 LB * MON-FRI' }),
  'listed-nodes': refused({ tags: { node: 'except a, b' } }),
  'kept-count': { job: { ...script('true'), retention: { age: '2160h' } }, gets: { retention: { count: 100 } } },
  'dated-work': {
    job: { ...script('true', { env: `DAY=\${run.date}` }), schedule: '0 0 3 1 1 *' },
    gets: { latest_only: false },
  },
  'own-midnight': {
    job: { ...script('true'), schedule: '@yearly', timezone: 'Asia/Tokyo' },
    gets: { next: expect.stringMatching(/-12-31T15:00:00Z|-01-01T00:00:00\+09:00/) },
  },
});

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function startApplication(): Promise<string> {
  const statuses: Readonly<Record<string, number>> = { '/broken': 500, '/private': 302 };
  const server = createServer(({ url = '' }, response) =>
    response.writeHead(statuses[url] ?? 200, { location: '/login' }).end(),
  );
  return `http://${await listen(server)}`;
}

async function failingJobs(dkron: DkronClient, names: readonly string[]): Promise<readonly string[]> {
  const failing: string[] = [];
  for (const name of names) {
    await dkron.run(name, '?wait');
    if ((await dkron.job(name)).status !== 'success') failing.push(name);
  }
  return failing;
}

/** It fails if two of its runs overlap. */
const exclusive = { name: 'exclusive', concurrency: 'forbid', ...script('mkdir lock && sleep 1 && rmdir lock') };
const filed = { name: 'filed', schedule: '@manually', node: 'n0', command: 'true' };

/** Manual runs, deletions and `apply` follow the new rules with the jobs of the previous release. */
async function checkActions(node: NodeProcess, folder: TemporaryFolder): Promise<void> {
  const dkron = new DkronClient(node);
  await Promise.all([dkron.run('exclusive'), dkron.run('exclusive')]);
  await dkron.untilEnded('exclusive', 2);
  expect((await dkron.executions('exclusive')).map(({ success }) => success)).toEqual([true, true]);

  const attempts = await dkron.executions('plain-sh');
  await ask(node, 'DELETE', 'jobs/plain-sh');
  await ask(node, 'POST', 'jobs/plain-sh/changes/latest/undo');
  expect(await dkron.executions('plain-sh')).toEqual(attempts);

  const names = async () => (await ask(node, 'GET', 'jobs')).map(({ name }: { name: string }) => name);
  const before = await names();
  await runProgram(current, node, 'apply', path.join(folder.path, 'filed.json'), '--prune', '--yes');
  // Only these two come from other files.
  const kept = before.filter((name: string) => !['misdated', 'n0-job'].includes(name));
  expect([await names(), (await dkron.job('filed')).disabled]).toEqual([kept, true]);
}

/** Both begin on a Monday, and wait for their hours. On the next Sunday, New York skips the hour after 02:00. */
const startsAt = '2058-03-04T00:00:00Z';
const withHours = [
  { name: 'split-hours', schedule: '0 0 12 * * *', hours: 'except SAT; SUN' },
  { name: 'skipped-hours', schedule: '0 0 2 * * *', hours: 'SUN 02:00-03:00', timezone: 'America/New_York' },
];

async function nextRun(node: NodeProcess, name: string): Promise<string> {
  const preview = await ask(node, 'GET', `schedule/preview?n=1&name=${name}`);
  return new Date(preview.waiting?.[0]?.starts_at ?? preview.next[0]).toISOString();
}

const nextRuns = (node: NodeProcess) => Promise.all(withHours.map(({ name }) => nextRun(node, name)));

/** A job that leaves its name in a file, because a backup has no attempts. */
const onceIn = (name: string, laterMs: number, folder: TemporaryFolder) => ({
  name,
  schedule: `@at ${new Date(Date.now() + laterMs).toISOString()}`,
  ...script(`echo ${name} >> ${folder.path}/once`),
});

async function storeTimedJobs(node: NodeProcess, folder: TemporaryFolder): Promise<void> {
  const dkron = new DkronClient(node);
  for (const job of withHours) await dkron.create({ ...job, ...script('true'), starts_at: startsAt });
  expect.soft(await nextRuns(node)).toEqual(['2058-03-10T00:00:00.000Z', '2058-03-17T06:00:00.000Z']);
  await dkron.create(onceIn('too-late', -1_000, folder));
  await dkron.create(onceIn('in-time', 3_000, folder));
  await dkron.untilEnded('in-time', 1);
}

async function checkTimes(node: NodeProcess, folder: TemporaryFolder): Promise<void> {
  const dkron = new DkronClient(node);
  for (const name of ['split-hours', 'too-late', 'in-time'])
    await dkron.create({ ...(await dkron.job(name)), displayname: 'edited' });
  expect.soft(await nextRuns(node)).toEqual(['2058-03-10T00:00:00.000Z', '2058-03-10T07:00:00.000Z']);
  const changed = { ...(await dkron.job('split-hours')), hours: 'except FRI; SUN' };
  expect.soft(await refusalOf(node, 'jobs', changed)).toContain('except FRI,SUN');

  // Only a new job makes up for a time that has passed.
  await dkron.create(onceIn('new', -1_000, folder));
  await dkron.untilEnded('new', 1);
  expect.soft(readFileSync(path.join(folder.path, 'once'), 'utf8')).toBe('in-time\nnew\n');
  folder.write('once', 'in-time\n');
  expect
    .soft((await ask(node, 'GET', 'not-repeated-runs')).runs)
    .not.toContainEqual(expect.objectContaining({ job: 'in-time' }));
}

const misdated = (format: string) => ({
  name: 'misdated',
  schedule: '@manually',
  node: 'n0',
  command: 'true',
  env: { DAY: `\${run.date:${format}}` },
});

async function importCrontab(node: NodeProcess, folder: TemporaryFolder): Promise<void> {
  const { stdout } = await runProgram(earlier, node, 'jobs', 'import', path.join(folder.path, 'crontab'), '--host=n0');
  folder.write('imported.yaml', stdout);
  await runProgram(earlier, node, 'apply', path.join(folder.path, 'imported.yaml'), '--yes');
}

async function checkFiles(node: NodeProcess, folder: TemporaryFolder): Promise<void> {
  const dkron = new DkronClient(node);
  // Its line may have left the crontab long ago, so nothing else would run it.
  expect.soft(await dkron.job('n0-job')).toMatchObject({ disabled: false });
  await runProgram(current, node, 'apply', path.join(folder.path, 'imported.yaml'), '--yes');
  expect.soft(await dkron.job('n0-job')).toMatchObject({ disabled: false });
  await runProgram(current, node, 'run', 'filed', '--anyway');
  expect.soft(await dkron.untilEnded('filed', 1)).toMatchObject([{ success: true }]);

  const apply = (job: object) => {
    folder.write('misdated.json', job);
    return runProgram(current, node, 'apply', path.join(folder.path, 'misdated.json'), '--yes');
  };
  await apply({ ...misdated('YYYY-MM-DD'), displayname: 'edited' });
  expect.soft(await dkron.job('misdated')).toMatchObject({ displayname: 'edited' });
  await expect(apply(misdated('YYYYMMDD'))).rejects.toThrow('needs a format of strftime');
}

async function checkConverted(
  node: NodeProcess,
  rows: Readonly<Record<string, Row>>,
  folder: TemporaryFolder,
): Promise<void> {
  const dkron = new DkronClient(node);
  const names = Object.keys(rows);
  expect(await failingJobs(dkron, names)).toEqual(names.filter((name) => rows[name]?.turnsRed));
  for (const [name, { gets = {} }] of Object.entries(rows)) {
    const stored = await dkron.job(name);
    expect(stored, name).toMatchObject(gets);
    // A job with a key that is now refused can still be edited.
    await dkron.create({ ...stored, displayname: 'edited' });
  }
  await checkTimes(node, folder);
  await checkFiles(node, folder);
  await checkActions(node, folder);
  const { text } = await node.request({ method: 'GET', path: '/v1/settings' });
  expect(JSON.parse(text)).toMatchObject({ clock_change: 'once', catchup_window: 'half_interval' });
}

it.runIf(earlier !== '')(
  'jobs of the previous release keep their commands and lose their false successes, in an upgrade and in a restore',
  { timeout: 300_000 },
  async () => {
    const folder = new TemporaryFolder();
    onTestFinished(() => folder.remove());
    folder.write('env', 'PASSWORD=abc$def\n');
    folder.write('filed.json', filed);
    const rows = rowsFor(await startApplication(), path.join(folder.path, 'env'));
    const node = await NodeProcess.start({ flags: [fewThreads], program: install(folder, 'n0', earlier) });
    onTestFinished(() => node.dispose());
    const dkron = new DkronClient(node);
    for (const [name, { job }] of Object.entries(rows)) await dkron.create({ name, ...job });
    expect(await failingJobs(dkron, Object.keys(rows))).toEqual([]);
    await dkron.create(exclusive);
    await runProgram(earlier, node, 'apply', path.join(folder.path, 'filed.json'), '--yes');
    await runProgram(earlier, node, 'jobs', 'disable', 'filed');
    await storeTimedJobs(node, folder);
    folder.write('misdated.json', misdated('YYYY-MM-DD'));
    await runProgram(earlier, node, 'apply', path.join(folder.path, 'misdated.json'), '--yes');
    folder.write('crontab', '0 3 1 1 * true\n');
    await importCrontab(node, folder);
    const backup = path.join(folder.path, 'backup');
    await runProgram(earlier, node, 'backup', '-o', backup);

    await node.stop();
    install(folder, 'n0', current);
    await node.boot();
    const isConverted = async () => 'latest_only' in (await dkron.job('dated-work'));
    await waitUntil(isConverted, { what: 'the cluster has adopted the new defaults' });
    await checkConverted(node, rows, folder);

    const restored = await NodeProcess.start({ flags: [fewThreads] });
    onTestFinished(() => restored.dispose());
    await runProgram(current, restored, 'restore', backup);
    await checkConverted(restored, rows, folder);
  },
);

async function ask(node: NodeProcess, method: string, target: string, body?: object) {
  const { status, text } = await node.request({
    method,
    path: `/v1/${target}`,
    ...(body && { body: JSON.stringify(body) }),
  });
  expect(status, text).toBeLessThan(300);
  return JSON.parse(text);
}

async function refusalOf(node: NodeProcess, target: string, body: object): Promise<string> {
  const { status, text } = await node.request({ method: 'POST', path: `/v1/${target}`, body: JSON.stringify(body) });
  expect(status, text).toBe(400);
  return text;
}

/** In the previous release, each of these keys kept a failure from the default recipients. */
const silenced = {
  'with-owner': { owner_email: 'ann@example.com' },
  'only-successes': { notify: { on: ['success'] } },
  'with-start': { notify: { to: ['start:webhook:http://127.0.0.1:9/'] } },
};
const fails = script('false');

async function checkAlerts(node: NodeProcess, pager: MessageReceivers): Promise<void> {
  pager.requests.length = 0;
  const dkron = new DkronClient(node);
  for (const name of ['opted-out', ...Object.keys(silenced)]) await dkron.run(name, '?wait');
  for (const name of Object.keys(silenced)) await pager.request('/pager', ({ body }) => JSON.parse(body).job === name);
  expect(pager.requests.filter(({ body }) => body.includes('opted-out'))).toEqual([]);
}

async function checkPause(node: NodeProcess): Promise<void> {
  const dkron = new DkronClient(node);
  for (const name of ['paused', 'free']) await ask(node, 'PUT', `jobs/${name}/planned-runs/k?create`, { at: '1s' });
  await dkron.untilEnded('free', 1);
  expect(await dkron.executions('paused')).toEqual([]);
  const [{ id }] = await ask(node, 'GET', 'schedule-pauses');
  await ask(node, 'DELETE', `schedule-pauses/${id}`);
  await dkron.untilEnded('paused', 1);
}

async function checkNodes(node: NodeProcess): Promise<void> {
  const dkron = new DkronClient(node);
  const notDone = async (): Promise<readonly string[]> =>
    (await ask(node, 'GET', 'jobs?not_repeated=true&q=on-all')).map(({ name }: { name: string }) => name);
  // The node that left before the upgrade owes nothing.
  await dkron.run('on-all', '?wait');
  expect([(await dkron.job('on-all')).status, await notDone()]).toEqual(['success', []]);
  const attempts = await dkron.executions('on-all');
  expect(await refusalOf(node, 'jobs/on-all/runs', { nodes: ['later'] })).toContain('nodes');
  expect(await dkron.executions('on-all')).toEqual(attempts);
  await joinAndLeave(node, 'later', current);
  await dkron.run('on-all');
  const status = async () => (await runProgram(current, node, 'status', 'on-all').catch((failed) => failed)).stdout;
  await expect.poll(status, { timeout: 60_000, interval: 2_000 }).toMatch(/NOT DONE.*\n.*missed .*; on later;/);
}

async function joinAndLeave(server: NodeProcess, name: string, program: string): Promise<void> {
  const flags = [fewThreads, `--retry-join=${server.gossipAddress}`, '--tag=fleet=db'];
  const agent = await NodeProcess.start({ name, isAgent: true, flags, program });
  onTestFinished(() => agent.dispose());
  const dkron = new DkronClient(server);
  const hasRun = async (): Promise<boolean> => {
    await dkron.run('on-all', '?wait');
    return (await dkron.executions('on-all')).some(({ node_name: node, success }) => node === name && success);
  };
  await waitUntil(hasRun, { what: `${name} has run the job`, deadlineMs: 60_000 });
  await dkron.run('untagged', '?wait');
  expect((await dkron.executions('untagged')).map(({ node_name: node }) => node)).toContain(name);
  // The leader records new nodes every second.
  await ask(server, 'PUT', `jobs/free/planned-runs/${name}?create`, { at: '3s' });
  await expect
    .poll(() => ask(server, 'GET', `jobs/free/planned-runs/${name}`), { timeout: 60_000 })
    .toHaveProperty('result', 'succeeded');
  await agent.stop();
}

/** Returns the upgraded server, and a new one with its backup. */
async function upgradeAndRestore(node: NodeProcess, folder: TemporaryFolder, options: NodeOptions) {
  const backup = path.join(folder.path, 'backup');
  await runProgram(earlier, node, 'backup', '-o', backup);
  await node.stop();
  install(folder, 'n0', current);
  await node.boot();
  const restored = await NodeProcess.start(options);
  onTestFinished(() => restored.dispose());
  await runProgram(current, restored, 'restore', backup);
  return [node, restored] as const;
}

it.runIf(earlier !== '')(
  'alerts, pauses, absent nodes and brokers get the new defaults, in an upgrade and in a restore',
  { timeout: 400_000 },
  async () => {
    const folder = new TemporaryFolder();
    const pager = new MessageReceivers();
    await pager.start();
    onTestFinished(() => pager.close().then(() => folder.remove()));
    const flags = [fewThreads, acceptsNodes, '--tag=fleet=db'];
    const node = await NodeProcess.start({ flags, program: install(folder, 'n0', earlier) });
    onTestFinished(() => node.dispose());
    const dkron = new DkronClient(node);
    await ask(node, 'PUT', 'settings', { default_recipients: [`webhook:${pager.url}/pager`] });
    const onServer = { ...script('true'), tags: { node: 'n0' } };
    for (const [name, keys] of Object.entries({ ...silenced, 'opted-out': { notify: { to: ['none'] } } }))
      await dkron.create({ ...onServer, ...fails, ...keys, name });
    for (const name of ['paused', 'free']) await dkron.create({ ...onServer, name });
    await ask(node, 'POST', 'schedule-pauses', { until: '1h', selector: { names: ['paused'] } });
    await dkron.create({ ...script('true'), name: 'on-all', tags: { fleet: 'db' } });
    await dkron.create({ ...script('true'), name: 'untagged' });
    await joinAndLeave(node, 'former', earlier);
    const message = { brokerAddress: '127.0.0.1:9', topic: 'orders', key: 'ann' };
    await dkron.create({ name: 'to-kafka', executor: 'kafka', executor_config: message });
    folder.write('pinned.json', { ...filed, node: 'former' });
    const pinned = path.join(folder.path, 'pinned.json');
    await runProgram(earlier, node, 'apply', pinned, '--yes');

    for (const server of await upgradeAndRestore(node, folder, { flags })) {
      // The key stays in its partition.
      await expect
        .poll(() => new DkronClient(server).job('to-kafka'), { timeout: 60_000 })
        .toMatchObject({ executor_config: { ...message, partitioner: 'default' } });
      await checkAlerts(server, pager);
      await checkPause(server);
      await checkNodes(server);
      // The only host of this job is down.
      expect((await runProgram(current, server, 'apply', pinned, '--strict', '--yes')).stdout).toContain('1 unchanged');
    }
  },
);

const untilProblem = (node: NodeProcess, title: RegExp) =>
  expect
    .poll(async () => JSON.stringify(await ask(node, 'GET', 'problems')), { timeout: 90_000, interval: 1_000 })
    .toMatch(title);

const onHost = ['host-1', 'host-2', 'host-3'];

/** Stores the channels with the templates of the previous release. Only the one for PagerDuty has a job, and a mock. */
async function storeChannels(node: NodeProcess, pager: MessageReceivers): Promise<void> {
  const recipes: readonly Readonly<Record<string, string>>[] = await ask(node, 'GET', 'webhook-recipes');
  const recipeOf = (name: string) => recipes.find(({ service }) => service === name) ?? {};
  const body = recipeOf('PagerDuty').body?.replace(/\$\{secret\}/, 'key');
  await ask(node, 'PUT', 'webhooks/pager', { url: `${pager.url}/pager`, body });
  await ask(node, 'PUT', 'webhooks/genie', { url: recipeOf('Opsgenie').url, body: recipeOf('Opsgenie').body });
  const job = { ...script('true'), schedule: '@every 5s', tags: { fleet: 'db' }, notify: { to: ['webhook:pager'] } };
  for (const name of onHost) await new DkronClient(node).create({ ...job, name, disabled: true });
}

/** If each of these chose one of the two nodes by itself, they would agree with their parent once in 4,096 times. */
const secondSteps = Array.from({ length: 12 }, (_, index) => `second-step-${index}`);

async function checkSteps(node: NodeProcess): Promise<void> {
  const dkron = new DkronClient(node);
  await dkron.run('first-step');
  const nodeOf = async (name: string) => (await dkron.untilEnded(name, 1))[0]?.node_name;
  const first = await nodeOf('first-step');
  expect.soft(await Promise.all(secondSteps.map(nodeOf))).toEqual(secondSteps.map(() => first));
}

async function checkSecondHost(server: NodeProcess, name: string, pager: MessageReceivers): Promise<void> {
  const flags = [fewThreads, '--profile=local', `--retry-join=${server.gossipAddress}`, '--tag=fleet=db'];
  const agent = await NodeProcess.start({ name, isAgent: true, flags });
  onTestFinished(() => agent.dispose());
  const dkron = new DkronClient(server);
  const runsJobs = async () =>
    (await server.request({ method: 'POST', path: '/v1/jobs/probe/run?wait' })).status === 200;
  await waitUntil(runsJobs, { what: `${name} runs jobs`, deadlineMs: 60_000, intervalMs: 500 });
  await checkSteps(server);

  for (const job of onHost) await ask(server, 'POST', `jobs/${job}/toggle`);
  for (const job of onHost) await dkron.untilEnded(job, 1);
  const events = () =>
    pager.requests
      .map(({ body }) => JSON.parse(body))
      .filter(({ dedup_key: key }) => key === `carillon-node:${name}`)
      .map(({ event_action: action }) => action);
  // A run that is lost with its host would be an incident of its own.
  await agent.stop();
  await expect.poll(events, { timeout: 150_000 }).toEqual(['trigger']);
  await agent.boot();
  await expect.poll(events, { timeout: 150_000 }).toEqual(['trigger', 'resolve']);
}

/** Forwards connections, like a load balancer. Returns its address, and the open connections. */
async function startBalancer(target: string) {
  const open = new Set<Socket>();
  const server = createTcpServer((client) => {
    const service = connect(Number(target.split(':')[1]), '127.0.0.1');
    for (const socket of [client, service]) socket.on('error', () => undefined);
    open.add(client);
    client.on('close', () => open.delete(client));
    service.on('close', () => client.destroy());
    client.pipe(service).pipe(client);
  });
  return { address: await listen(server), open };
}

/** Starts an emulator of Pub/Sub that refuses every second request with the status 502. */
function startPubSub(): Promise<string> {
  let requests = 0;
  return listen(
    createServer((_, response) => {
      requests += 1;
      response.writeHead(requests % 2 === 1 ? 502 : 200).end('{"messageIds":["4711"]}');
    }),
  );
}

it.runIf(earlier !== '')(
  'steps, folders, on-call channels and clients of services get the new defaults, in an upgrade and in a restore',
  { timeout: 500_000 },
  async () => {
    const folder = new TemporaryFolder();
    const pager = new MessageReceivers();
    await pager.start();
    onTestFinished(() => pager.close().then(() => folder.remove()));
    const tower = await GrpcTower.start({ reflects: true });
    onTestFinished(() => tower.stop());
    const balancer = await startBalancer(tower.address);
    const flags = [fewThreads, acceptsNodes, '--profile=local'];
    const env = { CARILLON_JOB_DIR_DEFAULT: '', PUBSUB_EMULATOR_HOST: await startPubSub() };
    // `npm start` of the previous release had this flag.
    const program = install(folder, 'n0', earlier);
    const node = await NodeProcess.start({ flags: [...flags, '--untagged-jobs=one'], env, program });
    onTestFinished(() => node.dispose());
    const dkron = new DkronClient(node);
    await storeChannels(node, pager);
    await dkron.create({ ...script('true'), name: 'probe', tags: { fleet: 'db' } });
    await dkron.create({ ...script('true'), name: 'first-step' });
    for (const name of secondSteps)
      await dkron.create({ ...script('true'), name, schedule: '', parent_job: 'first-step' });
    const call = { url: `${balancer.address}/bells.v1.Tower/Ring`, headers: '["Bell-Key: tenor"]' };
    await dkron.create({ name: 'to-grpc', executor: 'grpc', executor_config: call });
    const message = { project: 'tower', topic: 'bells', data: 'ZGluZw==' };
    await dkron.create({ name: 'to-pubsub', executor: 'gcppubsub', executor_config: message });
    await dkron.create({ ...script('touch litter'), name: 'litter' });
    const names = ['to-grpc', 'to-pubsub', 'litter'];
    // The previous release gives up after a 502.
    expect.soft(await failingJobs(dkron, [...names, 'to-pubsub'])).toEqual(['to-pubsub']);
    await dkron.create({ ...script('rm litter'), name: 'clean-up' });

    const [upgraded, restored] = await upgradeAndRestore(node, folder, { flags, env });
    // An existing node still finds the files of its jobs.
    expect.soft(await failingJobs(dkron, ['clean-up'])).toEqual([]);
    for (const server of [upgraded, restored])
      expect.soft(await failingJobs(new DkronClient(server), names)).toEqual([]);
    expect.soft(existsSync(path.join(restored.dataDir, 'carillon.jobs/litter'))).toBe(true);
    expect.soft([tower.keys, balancer.open.size]).toEqual([['tenor', 'tenor', 'tenor'], 2]);

    await Promise.all([checkSecondHost(upgraded, 'a1', pager), checkSecondHost(restored, 'a2', pager)]);
    expect
      .soft(pager.requests.map(({ body }) => JSON.parse(body).dedup_key).sort())
      .toEqual(['a1', 'a1', 'a2', 'a2'].map((name) => `carillon-node:${name}`));
    await untilProblem(upgraded, /can delete the data of n0/);
    for (const server of [upgraded, restored])
      await untilProblem(server, /webhook:genie, only lasts until 2027-04-05.*api\.atlassian\.com/);
    await waitUntil(() => balancer.open.size === 0, { what: 'the idle connections have ended', deadlineMs: 70_000 });
  },
);

it.runIf(earlier !== '')(
  'RabbitMQ jobs keep their queues, become durable and name an alarm, in an upgrade and in a restore',
  { ...needs('epmd', rabbitProgram), timeout: 400_000 },
  async () => {
    const folder = new TemporaryFolder();
    onTestFinished(() => folder.remove());
    const broker = await startRabbit();
    onTestFinished(() => broker.stop());
    const url = `amqp://guest:guest@127.0.0.1:${broker.ports[0]}`;
    const node = await NodeProcess.start({ flags: [fewThreads], program: install(folder, 'n0', earlier) });
    onTestFinished(() => node.dispose());
    const dkron = new DkronClient(node);
    const queues = ['existing', 'created'];
    for (const name of queues) {
      const config = { url, 'queue.name': name, 'queue.create': 'true', 'message.body': 'ding', timeout: '5' };
      await dkron.create({ name, executor: 'rabbitmq', executor_config: config });
    }
    expect(await failingJobs(dkron, ['existing'])).toEqual([]);
    const connection = await connectToRabbit(url);
    connection.on('error', () => undefined);
    const channel = await connection.createChannel();
    const take = (queue: string) => channel.get(queue, { noAck: true });
    expect(await take('existing')).toMatchObject({ properties: { deliveryMode: undefined } });

    const servers = await upgradeAndRestore(node, folder, { flags: [fewThreads] });
    const clients = servers.map((server) => new DkronClient(server));
    for (const client of clients) {
      expect(await failingJobs(client, queues)).toEqual([]);
      for (const queue of queues) expect(await take(queue)).toMatchObject({ properties: { deliveryMode: 2 } });
      // The broker refuses a declaration that differs from the queue.
      await channel.assertQueue('existing', { durable: false });
      await channel.assertQueue('created', { durable: true });
      await channel.deleteQueue('created');
    }
    await connection.close();

    await broker.control('set_vm_memory_high_watermark', '0');
    const checkAlarm = async (client: DkronClient): Promise<void> => {
      expect(await failingJobs(client, ['existing', 'existing'])).toHaveLength(2);
      expect((await client.executions('existing')).at(-1)?.output).toContain(
        '(low on memory), so the message was not sent',
      );
    };
    await Promise.all(clients.map(checkAlarm));
  },
);
