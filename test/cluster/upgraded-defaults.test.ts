import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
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

async function startApplication(): Promise<string> {
  const statuses: Readonly<Record<string, number>> = { '/broken': 500, '/private': 302 };
  const server = createServer(({ url = '' }, response) =>
    response.writeHead(statuses[url] ?? 200, { location: '/login' }).end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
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
  expect([await names(), (await dkron.job('filed')).disabled]).toEqual([before, true]);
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
    const backup = path.join(folder.path, 'backup');
    await runProgram(earlier, node, 'backup', '-o', backup);

    await node.stop();
    install(folder, 'n0', current);
    await node.boot();
    const restored = await NodeProcess.start({ flags });
    onTestFinished(() => restored.dispose());
    await runProgram(current, restored, 'restore', backup);
    for (const server of [node, restored]) {
      // The key stays in its partition.
      await expect
        .poll(() => new DkronClient(server).job('to-kafka'), { timeout: 60_000 })
        .toMatchObject({ executor_config: { ...message, partitioner: 'default' } });
      await checkAlerts(server, pager);
      await checkPause(server);
      await checkNodes(server);
    }
  },
);
