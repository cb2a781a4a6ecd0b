import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { firesAlert } from '../support/services/promtool.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DiskImage } from './support/disk-image.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';
import { SmallDisk } from './support/small-disk.ts';

const DISK_BYTES = 64 << 20;
/**
 * Less than the disk reserve (a twentieth of the disk), so that client changes are rejected. But more than half of it,
 * so that jobs are still launched.
 */
const ON_RESERVE_BYTES = 2.5 * 2 ** 20;
/** Less than half of the reserve, so that no jobs start. But more than a quarter, so that problems are still stored. */
const NO_STARTS_BYTES = 1.25 * 2 ** 20;

/** Number of clients that change jobs while the disk fills up. */
const WRITERS = 8;
const refusal = [507, 'storage_full; The disk is full: free space on the servers, or in etcd if it stores the log.'];

/** Sends a request. Returns the status and the error of the response. */
async function ask(node: NodeProcess, method: string, path: string, body = ''): Promise<[number, string]> {
  const answer = await node.request({ method, path, body });
  return [answer.status, String(answer.headers['carillon-error'] ?? '')];
}

/** Creates a job with a certain size. By default, it is about 16 KB. */
async function create(node: NodeProcess, name: string, bytes = 16_000): Promise<[number, string]> {
  const job = { name, schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } };
  const body = JSON.stringify({ ...job, metadata: { filling: 'x'.repeat(bytes) } });
  return ask(node, 'POST', '/v1/jobs', body);
}

/**
 * Several clients create jobs until the requests are rejected because the disk is full. Returns the names of the
 * created jobs.
 */
async function createUntilFull(node: NodeProcess, prefix: string, bytes?: number): Promise<readonly string[]> {
  const created: string[] = [];
  const write = async (writer: number): Promise<void> => {
    for (let at = 0; ; at += 1) {
      const name = `${prefix}-${writer}-${at}`;
      const outcome = await create(node, name, bytes);
      if (outcome[0] !== 201) return expect(outcome).toEqual(refusal);
      created.push(name);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  return created;
}

/** Checks that all requests that only read data still work. */
async function readAll(node: NodeProcess, jobs: number): Promise<void> {
  const dkron = new DkronClient(node);
  expect(await dkron.jobNames()).toHaveLength(jobs);
  const [attempt] = await dkron.executions('tick');
  const paths = ['', '/executions', `/executions/${attempt?.id}`, `/executions/${attempt?.id}/output`];
  for (const path of paths) expect(await ask(node, 'GET', `/v1/jobs/tick${path}`), path).toEqual([200, '']);
  for (const path of ['/health', '/health/ready', '/metrics', '/v1/busy', '/v1/stats']) {
    expect(await ask(node, 'GET', path), path).toEqual([200, '']);
  }
}

/**
 * Runs a test with a node whose data is on a small disk. Returns the reason if there is no such disk. Otherwise,
 * returns null.
 */
async function onSmallDisk(runTest: (node: NodeProcess, disk: SmallDisk) => Promise<void>): Promise<string | null> {
  const disk = await SmallDisk.mount(DISK_BYTES);
  if (typeof disk === 'string') return disk;
  try {
    await withNode({ flags: [`--data-dir=${path.join(disk.directory, 'data')}`] }, (node) => runTest(node, disk));
  } finally {
    await disk.unmount();
  }
  return null;
}

describe('a node on a small disk', { timeout: 120_000 }, () => {
  it('a node whose disk is full rejects client changes but launches jobs, and recovers when there is free space', async ({
    skip,
  }) => {
    const whyNot = await onSmallDisk(fillAndFree);
    if (whyNot !== null) skip(whyNot);
  });

  it("the alert rules fire with a full disk's metrics", needs('promtool'), async ({ skip }) => {
    const whyNot = await onSmallDisk(async (node, disk) => {
      const readMetrics = async (): Promise<string> => (await node.request({ method: 'GET', path: '/metrics' })).text;
      expect(firesAlert('CarillonDiskFull', await readMetrics())).toBe(false);
      disk.fill(DISK_BYTES / 8);
      const hasProblem = async (): Promise<boolean> => (await readMetrics()).includes('{kind="disk"} 1');
      await waitUntil(hasProblem, { what: 'the problem about the disk', deadlineMs: 90_000 });
      expect(firesAlert('CarillonDiskFilling', await readMetrics())).toBe(true);
      disk.fill(0);
      expect(firesAlert('CarillonDiskFull', await readMetrics())).toBe(true);
    });
    if (whyNot !== null) skip(whyNot);
  });

  it('the problem of a run that was missed because of a full disk names the disk', async ({ skip }) => {
    const whyNot = await onSmallDisk(missRun);
    if (whyNot !== null) skip(whyNot);
  });

  it('the problem of a run that waits for a full disk names the disk', async ({ skip }) => {
    const whyNot = await onSmallDisk(delayRun);
    if (whyNot !== null) skip(whyNot);
  });

  it('a node whose disk was full accepts changes again after some data is deleted', async ({ skip }) => {
    const whyNot = await onSmallDisk(fillWithHistory);
    if (whyNot !== null) skip(whyNot);
  });
});

it('a node whose disk becomes read-only exits with code 77 and logs one line of advice', { timeout: 60_000 }, async ({
  skip,
}) => {
  const disk = DiskImage.make(2 * DISK_BYTES);
  if (typeof disk === 'string') return skip(disk);
  try {
    await withNode({ flags: [`--data-dir=${path.join(disk.directory, 'data')}`] }, async (node) => {
      await new DkronClient(node).create({ name: 'tick', schedule: '@every 1s', executor_config: { command: 'date' } });
      disk.fail();
      await waitUntil(() => !node.running, { what: 'the node has exited', seen: () => node.log });
      expect(node.log).toContain('ended: code 77,');
      expect(node.log.match(/"level":50,.*/g)).toEqual([expect.stringMatching(/read-only: find out why/)]);
      expect(node.log).not.toMatch(/^ {4}at /m);
    });
  } finally {
    disk.dispose();
  }
});

const readJson = async (node: NodeProcess, path: string) =>
  JSON.parse((await node.request({ method: 'GET', path })).text);

/** Waits until a problem with this code is open, and returns it. */
async function untilProblem(node: NodeProcess, code: string): Promise<unknown> {
  let causes: readonly { readonly code: string }[] = [];
  const find = () => causes.find((cause) => cause.code === code);
  const isListed = async (): Promise<boolean> => {
    ({ causes } = await readJson(node, '/v1/problems'));
    return find() !== undefined;
  };
  await waitUntil(isListed, { what: `the problem ${code}`, deadlineMs: 50_000, seen: () => JSON.stringify(causes) });
  return find();
}

/** Creates the job `once`, which is due in a few seconds. Returns its due time. */
async function createDueSoon(node: NodeProcess, catchup: object): Promise<string> {
  const dueAt = new Date(Math.ceil(Date.now() / 1_000) * 1_000 + 5_000).toISOString();
  const job = { name: 'once', schedule: `@at ${dueAt}`, executor: 'shell', executor_config: { command: 'true' } };
  expect(await ask(node, 'POST', '/v1/jobs', JSON.stringify({ ...job, catchup }))).toEqual([201, '']);
  return dueAt;
}

async function missRun(node: NodeProcess, disk: SmallDisk): Promise<void> {
  const dueAt = await createDueSoon(node, { policy: 'skip', window: '1s' });
  const readMetrics = async (): Promise<string> => (await node.request({ method: 'GET', path: '/metrics' })).text;
  disk.fill(0);
  // The first refusal is that of the start, and the second that of the note that the run was missed.
  const isMissed = async () =>
    Number(/^carillon_log_refused_storage_full_total (\d+)/m.exec(await readMetrics())?.[1]) >= 2;
  await waitUntil(isMissed, { what: 'the run is missed', deadlineMs: 50_000 });
  expect(await readMetrics()).toContain('carillon_log_disk_full 1');
  expect(await untilProblem(node, 'no_space')).toMatchObject({ jobs: ['once'] });
  expect((await readJson(node, '/v1/jobs/once/why')).answer).toMatch(/^Not started yet: the disk of the leader n0 /);
  disk.empty();
  const title = expect.stringMatching(/^Disk of n0 was full (?:at|from) \d\d:\d\d/);
  expect(await untilProblem(node, 'disk_full')).toMatchObject({ kind: 'outage', title, jobs: ['once'] });
  expect((await readJson(node, `/v1/jobs/once/why?at=${dueAt}`)).answer).toMatch(/^Missed: disk of n0 was full /);
  expect(await readMetrics()).toContain('carillon_log_disk_full 0');
  const isNamed = async () => 'carillon-disk-full' in (await node.request({ method: 'GET', path: '/v1/jobs' })).headers;
  await waitUntil(async () => !(await isNamed()), { what: 'responses no longer name the disk' });
}

async function delayRun(node: NodeProcess, disk: SmallDisk): Promise<void> {
  await createDueSoon(node, { policy: 'all', window: '10m' });
  disk.fill(NO_STARTS_BYTES);
  expect(await untilProblem(node, 'not_started')).toMatchObject({ title: 'The leader n0 has run out of disk space' });
}

/** Number of jobs with large outputs. */
const WORDY_JOBS = 4;
/** Size of each job that is created after the outputs were stored. A few hundred of them fill the rest of the disk. */
const LARGE_JOB_BYTES = 100_000;
/**
 * Total size of the outputs in each round. The files of a store never shrink, so the second round has to reuse the
 * space that was freed in them after the first one.
 */
const WORDY_ROUNDS = { first: DISK_BYTES / 2, second: DISK_BYTES / 4 };

async function fillWithHistory(node: NodeProcess, disk: SmallDisk): Promise<void> {
  const dkron = new DkronClient(node);
  const names = Array.from({ length: WORDY_JOBS }, (_, at) => `wordy-${at}`);
  const command = `head -c ${outputLimits.outputBytes} /dev/urandom`;
  const acknowledged: string[] = [];
  for (const [round, outputBytes] of Object.entries(WORDY_ROUNDS)) {
    for (const name of names) await dkron.create({ name, executor_config: { command, shell: 'true' } });
    const runs = outputBytes / outputLimits.outputBytes / WORDY_JOBS;
    const runSome = async (name: string): Promise<void> => {
      for (let run = 0; run < runs; run += 1) {
        const path = `/v1/jobs/${name}/run?wait`;
        // In the second round, the log may have no space until the state has flushed the previous runs.
        await waitUntil(async () => (await ask(node, 'POST', path))[0] === 200, {
          what: 'there is enough space for a run',
        });
      }
    };
    await Promise.all(names.map(runSome));
    acknowledged.push(...(await createUntilFull(node, round, LARGE_JOB_BYTES)));
    for (const name of names) expect(await ask(node, 'DELETE', `/v1/jobs/${name}`)).toEqual([200, '']);
    expect(disk.freeBytes).toBeLessThan(DISK_BYTES / 8);
    const again = `${round}-again`;
    await waitUntil(async () => (await create(node, again))[0] === 201, { what: 'the node accepts changes again' });
    acknowledged.push(again);
  }
  await node.kill();
  await node.boot();
  expect(await dkron.jobNames()).toEqual(acknowledged.sort());
}

async function fillAndFree(node: NodeProcess, disk: SmallDisk): Promise<void> {
  const dkron = new DkronClient(node);
  await dkron.create({ name: 'tick', schedule: '@every 1s', executor_config: { command: 'date' } });
  const acknowledged = ['tick'];
  const createMany = async (prefix: string, count: number): Promise<void> => {
    for (let at = 0; at < count; at += 1) {
      const name = `${prefix}-${at}`;
      if ((await create(node, name))[0] === 201) acknowledged.push(name);
    }
  };
  await createMany('first', 50);
  expect(acknowledged).toHaveLength(51);
  const before = await dkron.untilEnded('tick', 2);

  let writing = createUntilFull(node, 'while-filling');
  disk.fill(ON_RESERVE_BYTES);
  acknowledged.push(...(await writing));
  expect(await create(node, 'refused')).toEqual(refusal);
  expect(await ask(node, 'POST', '/v1/jobs/first-1/toggle')).toEqual(refusal);
  await readAll(node, acknowledged.length);
  // Deletions are accepted, because they free space.
  expect(await ask(node, 'DELETE', '/v1/jobs/first-2')).toEqual([200, '']);
  acknowledged.splice(acknowledged.indexOf('first-2'), 1);
  // Starts and results of jobs are still written, in the reserved space.
  const meanwhile = await dkron.untilEnded('tick', before.length + 3);
  expect(meanwhile.filter((attempt) => !isRunning(attempt) && !attempt.success)).toEqual([]);

  disk.fill(0);
  await waitUntil(() => /no disk space/.test(node.log), {
    what: 'the node reports that there is no disk space',
    seen: () => node.log,
  });
  expect(await create(node, 'refused-too')).toEqual(refusal);
  await readAll(node, acknowledged.length);

  disk.empty();
  await waitUntil(async () => (await create(node, 'again'))[0] === 201, { what: 'the node accepts changes again' });
  acknowledged.push('again');
  const beforeSecond = acknowledged.length;
  await createMany('second', 50);
  expect(acknowledged).toHaveLength(beforeSecond + 50);
  // The disk becomes full immediately, while the node is writing.
  writing = createUntilFull(node, 'from-plenty');
  disk.fill(0);
  acknowledged.push(...(await writing));
  await readAll(node, acknowledged.length);
  // Restarts the node while the disk is full, as users may do to solve the problem.
  expect((await node.stop()).code).toBe(0);
  disk.fill(0);
  await node.boot();
  await readAll(node, acknowledged.length);
  disk.empty();
  await waitUntil(async () => (await create(node, 'once-more'))[0] === 201, { what: 'the node accepts changes again' });
  acknowledged.push('once-more');
  const count = (await dkron.job('tick')).success_count;
  await waitUntil(async () => (await dkron.job('tick')).success_count >= count + 2, {
    what: 'jobs are still launched',
  });

  await node.kill();
  await node.boot();
  expect(await dkron.jobNames()).toEqual(acknowledged.sort());
  const known = new Set((await dkron.executions('tick')).map(({ id }) => id));
  for (const { id } of meanwhile) expect(known).toContain(id);
  await dkron.run('first-0', '?wait');
  expect((await node.stop()).code).toBe(0);
}
