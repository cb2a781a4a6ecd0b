import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Pool } from 'undici';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { customerName, saveDueSoon } from '../../bench/midnight/daily-jobs.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';

/** By default, just enough that the rerun needs several log entries. */
const JOBS = Number(process.env.JOBS ?? 1_100);
const PHASE_MS = 120_000 + 30 * JOBS;

const receivers = new MessageReceivers();
const successfulCalls = new Map<string, number>();
let isBroken = true;
const application = createServer(({ url = '' }, response) => {
  if (!isBroken) successfulCalls.set(url, (successfulCalls.get(url) ?? 0) + 1);
  response.writeHead(isBroken ? 500 : 200).end();
});
let nodes: NodeProcess[] = [];

beforeAll(async () => {
  await receivers.start();
  await new Promise<void>((listening) => application.listen(0, '127.0.0.1', listening));
  nodes = await NodeProcess.startCluster({
    servers: 3,
    agents: 1,
    flags: [fewThreads, '--mail-host=127.0.0.1', `--mail-port=${receivers.mailPort}`],
    ownOptions: (name) => (name === 'a1' ? { flags: ['--tag=role=worker'] } : {}),
  });
}, 120_000);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.dispose()));
  application.closeAllConnections();
  application.close();
  await receivers.close();
});

async function ask(node: NodeProcess, path: string, body?: object) {
  const request = body === undefined ? { method: 'GET', path } : { method: 'POST', path, body: JSON.stringify(body) };
  const { status, text } = await node.request(request, { timeoutMs: PHASE_MS });
  expect(status, `${path}: ${text.slice(0, 500)}`).toBeLessThan(300);
  return JSON.parse(text);
}

/** Returns their due time, which is minutes away if the host was busy while they were saved. */
async function saveJobs(server: NodeProcess): Promise<number> {
  const { port } = application.address() as AddressInfo;
  const jobs = Array.from({ length: JOBS }, (_, index) => ({
    name: customerName(index),
    schedule: '@manually',
    tags: { role: 'worker' },
    executor: 'http',
    executor_config: { method: 'POST', url: `http://127.0.0.1:${port}/${index}`, expectCode: '200' },
    notify: { on: ['failure', 'recovery'], to: ['mail:ops@example.com'] },
  }));
  const pool = new Pool(server.url, { connections: 16 });
  const dueMs = await saveDueSoon(pool, jobs, JOBS > 5_000 ? 2 : 6);
  await pool.close();
  if (dueMs === null) throw new Error('the jobs were due before all of them were saved');
  return dueMs;
}

it('a burst that fails is one problem, and one rerun repeats it once although the leader is killed', {
  timeout: 4 * PHASE_MS,
}, async () => {
  const [first] = nodes;
  const { Name: leaderName } = await ask(first as NodeProcess, '/v1/leader');
  const leader = nodes.find(({ name }) => name === leaderName) as NodeProcess;
  const follower = nodes.find((node) => node !== leader) as NodeProcess;
  const until = (what: string, isDone: () => boolean | Promise<boolean>): Promise<unknown> =>
    waitUntil(isDone, { what, deadlineMs: PHASE_MS, intervalMs: 500 });
  const dueMs = await saveJobs(leader);
  await waitUntil(async () => (await ask(follower, '/v1/problems')).counts.failed === JOBS, {
    what: 'all jobs have failed',
    deadlineMs: dueMs - Date.now() + PHASE_MS,
    intervalMs: 500,
  });
  const { causes: all } = await ask(follower, '/v1/problems');
  // On a busy host, late starts are a problem of their own.
  const causes = all.filter(({ code }: { code: string }) => code !== 'no_server');
  expect(causes).toMatchObject([{ job_count: JOBS }]);

  isBroken = false;
  const wish = { problem: causes[0].id };
  const plan = await ask(follower, '/v1/reruns/plan', wish);
  const rerun = await ask(follower, '/v1/reruns?steps=none', { ...wish, plan: plan.id, at_once: 50 });
  expect(rerun.total).toBe(JOBS);
  await waitUntil(() => successfulCalls.size > JOBS / 10, { what: 'the rerun has begun', deadlineMs: PHASE_MS });
  await leader.kill();
  expect(successfulCalls.size).toBeLessThan(JOBS);

  const progress = () => ask(follower, `/v1/reruns/${rerun.id}?steps=none`);
  await until('the rerun has ended', async () => (await progress()).state === 'finished');
  expect(await progress()).toMatchObject({ succeeded: JOBS, failed: 0, cancelled: 0 });
  expect([successfulCalls.size, new Set(successfulCalls.values())]).toEqual([JOBS, new Set([1])]);
  expect((await ask(follower, '/v1/problems')).counts.failed).toBe(0);
  // If the leader was killed before its first email, the next one sends that within a minute.
  await until('an email has arrived', () => receivers.mails.length > 0);
  expect(receivers.mails.length).toBeLessThan(10);
});
