// node test/support/released-data/record.mjs PROGRAM FOLDER
// Records the data that a release stores, so that later releases can be tested with it. PROGRAM is the
// dist/bundle/actors/main.js of the release. FOLDER gets its data directory as data.tar.gz, its responses as
// responses.json, and a backup as backup. For releases since 0.4.0, interrupted.tar.gz is the data directory of a node
// that was killed during a backfill, and before a planned run.
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const [program, folder] = process.argv.slice(2).map((argument) => path.resolve(argument));
const work = mkdtempSync(path.join(tmpdir(), 'carillon-record-'));
const data = path.join(work, 'data');
const pollMs = 100;
const begunAt = new Date().toISOString();
const secretsKeyFile = path.resolve(import.meta.dirname, '../../fixtures/released-data/secrets.key');

const freePort = () =>
  new Promise((resolve) => {
    const server = createServer().listen(0, '127.0.0.1', () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
const ports = { http: await freePort(), bind: await freePort(), rpc: await freePort() };
const api = `http://127.0.0.1:${ports.http}`;

async function request(method, target, body) {
  const response = await fetch(api + target, { method, body: body === undefined ? undefined : JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok)
    throw new Error(`${method} ${target}: ${response.status} ${response.headers.get('carillon-error')}`);
  return text === '' ? null : JSON.parse(text);
}
const get = (target) => request('GET', target);
const run = (job, body) => request('POST', `/v1/jobs/${job}/run?wait`, body);
const shell = (name, command, more) =>
  request('POST', '/v1/jobs', {
    name,
    schedule: '@manually',
    executor: 'shell',
    executor_config: { command, shell: 'true' },
    ...more,
  });

async function until(what, isTrue) {
  for (const endMs = Date.now() + 60_000; Date.now() < endMs; await sleep(pollMs)) {
    if (await isTrue().catch(() => false)) return;
  }
  throw new Error(`timeout: ${what}`);
}

/** Starts the node. Resolves when it is ready. */
async function start(flags) {
  const child = spawn(
    process.execPath,
    [
      program,
      'agent',
      '--server',
      '--node-name=n0',
      `--data-dir=${data}`,
      `--http-addr=127.0.0.1:${ports.http}`,
      `--bind-addr=127.0.0.1:${ports.bind}`,
      `--rpc-port=${ports.rpc}`,
      '--threads=compact',
      ...flags,
    ],
    {
      cwd: work,
      env: { PATH: process.env.PATH, HOME: work, TZ: 'UTC', CARILLON_CONTAINER_SOCKET: path.join(work, 'none') },
      stdio: ['ignore', 'inherit', 'inherit'],
    },
  );
  const ended = new Promise((resolve) => child.once('exit', resolve));
  await until('the node is ready', async () => (await fetch(`${api}/health/ready`)).ok);
  return {
    end: (signal) => {
      child.kill(signal);
      return ended;
    },
  };
}

const inSeconds = (seconds) => new Date(Date.now() + seconds * 1_000).toISOString();
/** A schedule that is only due on 29 February, so that its jobs don't start while a test runs. */
const rarely = '0 0 3 29 2 *';

/** Jobs and records that each release has had. */
async function createBasics() {
  await request('PUT', '/v1/pools/disks', { size: 2 });
  await request('PUT', '/v1/settings', { untagged_jobs: 'one' });
  await shell('full', 'echo full', {
    displayname: 'Päckchen <&>',
    schedule: rarely,
    timezone: 'Europe/Berlin',
    owner: 'ops',
    owner_email: 'ops@example.org',
    tags: { dc: 'dc1:1' },
    metadata: { team: 'a', ключ: '値' },
    retries: 2,
    concurrency: 'queue',
    queue_limit: 7,
    max_executions: 3,
    pool: 'disks',
    placement: 'sticky',
    on_lost: 'rerun',
    catchup: { policy: 'once', window: '12h', cap: 5 },
    retry: { interval: '1s', backoff: 2, max_interval: '5s', elsewhere: true },
    retention: { count: 5 },
    notify: { on: ['failure', 'recovery', 'missed'], to: ['mail:ops@example.org'] },
    processors: { log: { forward: 'true' } },
    starts_at: '2026-01-01T00:00:00Z',
    expires_at: '2099-01-01T00:00:00Z',
  });
  await run('full');
  await run('full');
  await shell('disabled', 'true', { schedule: '@hourly', disabled: true });
  await shell('fails', 'echo "no route"; exit 3', { retries: 1, retry: { interval: '1ms' } });
  await run('fails');
  await shell('large', 'seq 3000');
  await run('large');
  await shell('once', 'true', { ephemeral: true });
  await run('once');
  await request('POST', '/v1/jobs', {
    name: 'request',
    schedule: '@manually',
    executor: 'http',
    executor_config: { method: 'GET', url: `http://user:password@127.0.0.1:${ports.http}/health`, expectCode: '200' },
  });
  await run('request');
  await request('POST', '/v1/tokens', { name: 'ci', role: 'operator', jobs: 'fa', expires_at: '2099-01-31T00:00:00Z' });
  await request('POST', '/v1/tokens', { name: 'revoked', role: 'viewer' });
  await request('DELETE', '/v1/tokens/revoked');
}

/** Creates jobs that are due every second for this time, and a child job. */
async function createScheduled(seconds) {
  const scheduled = { schedule: '@every 1s', expires_at: inSeconds(seconds) };
  await shell('tick', 'echo tick', scheduled);
  await shell('child', 'echo child', { schedule: '', parent_job: 'tick' });
  await shell('skips', 'sleep 2.5', { ...scheduled, concurrency: 'forbid' });
  await shell('misses', 'true', { ...scheduled, catchup: { policy: 'skip' } });
}

/** Jobs and records that only newer releases have. */
async function createNewer() {
  await request('PUT', '/v1/calendars/holidays', { days: { '2026-12-25': 'Christmas', '2027-01-01': 'New Year' } });
  await request('PUT', '/v1/calendars/workdays', { days: ['2028-02-29', '2032-02-29'] });
  await request('PUT', '/v1/secrets/database', { value: 'correct horse' });
  await shell('secret', 'echo "$PGPASSWORD has ${#PGPASSWORD} characters"', {
    env_secrets: { PGPASSWORD: 'database' },
  });
  await run('secret');
  await shell('calendars', 'true', {
    schedule: rarely,
    clock_change: 'once',
    calendars: { except: ['holidays'], only: ['workdays'] },
    notify: {
      on: ['failure', 'late'],
      to: ['mail:ops@example.org'],
      repeat: 'once',
      slow_after: '1m',
      overdue_after: '720h',
    },
    retention: { count: 50, age: '87600h' },
  });
  await shell('params', 'echo "$PARAM_DAY $PARAM_TABLE"', {
    params: [
      { name: 'day', required: true, help: 'YYYY-MM-DD' },
      { name: 'table', default: 'all', choices: ['all', 'some'] },
    ],
  });
  await run('params', { params: { day: '2026-12-01' } });
  await shell('orders', 'echo 12 orders; echo "rows=12" >> "$CARILLON_VALUES"');
  await shell('prices', 'echo 3 prices');
  await shell('report', 'echo "$VALUE_ROWS: $CARILLON_PARENT_2_OUTPUT"', {
    schedule: '',
    after: { jobs: ['orders', 'prices'], within: '6h', on: 'end' },
  });
  await run('orders');
  await run('prices');
  for (const text of ['first', 'second', 'third']) await shell('changed', `echo ${text}`);
  await shell('deleted', 'echo deleted');
  await request('DELETE', '/v1/jobs/deleted');
}

/** Records that releases since 0.4.0 have. Must be called after the scheduled jobs have ended. */
async function createPlans() {
  await request('PUT', '/v1/webhooks/ops', {
    url: 'http://127.0.0.1:9/hook',
    headers: ['X-Team: ops'],
    accepted: 'ok',
  });
  await request('POST', '/v1/jobs/params/planned-runs', { at: '2099-01-01T00:00:00Z', params: { day: '2099-01-01' } });
  await request('POST', '/v1/schedule-pauses', {
    selector: { owner: 'billing' },
    until: '2099-01-01T00:00:00Z',
    reason: 'year end',
    on_resume: 'skip',
  });
  const missed = { from: begunAt, states: ['missed'], selector: { names: ['misses'] } };
  const { id } = await request('POST', '/v1/reruns/plan', missed);
  await request('POST', '/v1/reruns', { ...missed, plan: id });
  await until('the rerun has ended', async () => (await get('/v1/reruns')).every(({ state }) => state !== 'running'));
  await until('all executions have ended', isIdle);
}

/** Kills the node during a backfill, and before a planned run. */
async function interruptRuns() {
  await shell('daily', 'sleep 2; echo "$PARAM_DAY"', { schedule: '0 0 3 * * *', params: [{ name: 'day' }] });
  const days = [4, 3, 2, 1].map((ago) => new Date(Date.now() - ago * 86_400_000).toISOString().slice(0, 10));
  await request('POST', '/v1/jobs/params/planned-runs', { at: inSeconds(4), params: { day: 'planned' } });
  const due_times = days.map((day) => ({ time: `${day}T03:00:00Z`, params: { day } }));
  await request('POST', '/v1/jobs/daily/backfill', { due_times });
  await until('the backfill has begun', async () =>
    (await get('/v1/busy')).some(({ job_name }) => job_name === 'daily'),
  );
  await node.end('SIGKILL');
}

const unneeded = ['lock.mdb', 'scratch'].map((name) => `--exclude=${name}`);
const store = (name) => execFileSync('tar', [...unneeded, '-czf', path.join(folder, name), '-C', data, '.']);

async function acknowledge() {
  const { causes } = await get('/v1/problems');
  const cause = causes.find(({ jobs }) => JSON.stringify(jobs).includes('fails'));
  await request('PUT', `/v1/problems/${cause.id}/acknowledgement`, {
    note: 'being repaired',
    until: '2099-01-01T00:00:00Z',
  });
}

const isIdle = async () => {
  const open = await Promise.all(['running', 'waiting'].map((state) => get(`/v1/executions?state=${state}`)));
  return open.flat().length === 0;
};

let node = null;
try {
  mkdirSync(data);
  const help = execFileSync(process.execPath, [program, 'agent', '--help'], { encoding: 'utf8' });
  const isNewer = help.includes('--secrets-key-file');
  const flags = isNewer ? [`--secrets-key-file=${secretsKeyFile}`] : [];

  node = await start(flags);
  await createBasics();
  if (isNewer) await createNewer();
  await createScheduled(12);
  await shell('lost', 'echo begun; sleep 20');
  await request('POST', '/v1/jobs/lost/run');
  await until('the job has begun', async () => (await get('/v1/busy')).some(({ output }) => output.includes('begun')));
  await sleep(3_000);
  await node.end('SIGKILL');
  await sleep(3_000);
  node = await start(flags);
  await until('the execution is lost', async () =>
    (await get('/v1/launches?state=lost')).some(({ job }) => job === 'lost'),
  );
  await sleep(Date.parse((await get('/v1/jobs/tick')).expires_at) - Date.now() + 2_000);
  await until('all executions have ended', isIdle);
  const hasPlans = await get('/v1/webhooks').then(
    () => true,
    () => false,
  );
  if (hasPlans) await createPlans();
  if (isNewer) await acknowledge();

  const jobs = await get('/v1/jobs?secrets=shown&_sort=name');
  const names = [...jobs.map(({ name }) => name), ...(isNewer ? ['deleted'] : [])];
  const targets = [
    '/v1/jobs?secrets=shown&_sort=name',
    ...jobs.map(({ name }) => `/v1/jobs/${name}/executions`),
    ...['missed', 'skipped', 'lost', 'late'].map((state) => `/v1/launches?state=${state}`),
    '/v1/pools',
    '/v1/settings',
    '/v1/tokens',
    '/v1/audit?_end=1000',
    ...(isNewer
      ? ['/v1/calendars', '/v1/secrets', '/v1/problems', ...names.map((name) => `/v1/jobs/${name}/changes`)]
      : []),
    ...(hasPlans ? ['/v1/webhooks', '/v1/planned-runs', '/v1/schedule-pauses', '/v1/reruns'] : []),
  ];
  // The backup comes first, because it adds an entry to the audit log.
  const backup = Buffer.from(await (await fetch(`${api}/v1/backup`)).arrayBuffer());
  const responses = {};
  for (const target of targets) responses[target] = await get(target);
  const code = await node.end('SIGTERM');
  if (code !== 0) throw new Error(`the node ended with ${code}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(path.join(folder, 'responses.json'), `${JSON.stringify(responses, null, 1)}\n`);
  writeFileSync(path.join(folder, 'backup'), backup);
  store('data.tar.gz');
  if (hasPlans) {
    node = await start(flags);
    await interruptRuns();
    store('interrupted.tar.gz');
  }
} finally {
  await node?.end('SIGKILL');
  rmSync(work, { recursive: true, force: true });
}
