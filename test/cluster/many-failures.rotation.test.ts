import { afterAll, beforeAll, expect, it } from 'vitest';
import { NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

/** With `JOBS=10000`, the test also checks the delay. That needs an otherwise idle host. */
const JOBS = Number(process.env.JOBS ?? 300);
const CONCURRENT_REQUESTS = 16;
const PHASE_MS = 300_000;

const receivers = new MessageReceivers();
let node: NodeProcess;

beforeAll(async () => {
  await receivers.start();
  node = await NodeProcess.start({ flags: ['--mail-host=127.0.0.1', `--mail-port=${receivers.mailPort}`] });
}, 90_000);

afterAll(async () => {
  await node.dispose();
  await receivers.close();
});

async function send(method: 'POST' | 'DELETE', path: string, body?: object): Promise<void> {
  const { status, text } = await node.request({ method, path, ...(body && { body: JSON.stringify(body) }) });
  expect(status, `${method} ${path}: ${text}`).toBeLessThan(300);
}

async function forEachJob(work: (number: number) => Promise<void>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < JOBS) await work(next++);
  };
  await Promise.all(Array.from({ length: CONCURRENT_REQUESTS }, worker));
}

/** All jobs have the same webhook, and use the same mail server. */
const notifyOf = (address: string): object => ({
  on: ['failure', 'recovery'],
  to: [`mail:${address}`, `webhook:${receivers.url}/pager`],
  repeat: 'once',
});

let otherJobs = 0;

/** Lets another job fail with a new error. Returns the time until its email and its request have arrived. */
async function measureDelayMs(): Promise<number> {
  otherJobs += 1;
  const [name, dkron] = [`other-${otherJobs}`, new DkronClient(node)];
  // Errors that only differ in numbers are one problem.
  const error = `no table ${String(otherJobs).replace(/\d/g, (digit) => 'ghijklmnop'[Number(digit)] ?? '')}`;
  const executor_config = { command: `echo ${error}; exit 3`, shell: 'true' };
  await dkron.create({ name, executor_config, notify: notifyOf(`${name}@example.com`) });
  await dkron.run(name);
  const [mail, request] = await Promise.all([
    receivers.mail(`${name}@example.com`),
    receivers.request('/pager', ({ body }) => body.includes(`"job":"${name}"`)),
  ]);
  expect(mail).toContain(error);
  return Date.now() - Date.parse(JSON.parse(request.body).finished_at);
}

/** Returns the longest delay of the messages about other jobs, during the work and directly after it. */
async function longestDelayMs(work: Promise<unknown>): Promise<number> {
  let isOver = false;
  const measure = async (): Promise<number> => {
    let longestMs = 0;
    while (!isOver) longestMs = Math.max(longestMs, await measureDelayMs());
    return Math.max(longestMs, await measureDelayMs());
  };
  const ended = work.finally(() => {
    isOver = true;
  });
  return (await Promise.all([measure(), ended]))[0];
}

const reported = (): readonly string[] =>
  receivers.requests.flatMap(({ body }) => /^\{"event":"\w+","job":"((?:job|renamed)-\d+)"/.exec(body)?.[1] ?? []);

it('the message about a job arrives while many others fail, are renamed and are deleted', {
  timeout: 5 * PHASE_MS,
}, async () => {
  // These jobs fail without starting a process.
  const failing = {
    executor: 'http',
    executor_config: { method: 'GET', url: `${receivers.url}/status/500`, expectCode: '200' },
  };
  await forEachJob((number) =>
    send('POST', '/v1/jobs', {
      name: `job-${number}`,
      schedule: '@manually',
      ...failing,
      notify: notifyOf('ops@example.com'),
    }),
  );
  const fail = async (): Promise<void> => {
    await forEachJob((number) => send('POST', `/v1/jobs/job-${number}/run`));
    const seen = (): string => String(reported().length);
    await waitUntil(() => reported().length >= JOBS, {
      what: 'all failures are reported',
      deadlineMs: PHASE_MS,
      intervalMs: 500,
      seen,
    });
  };
  const delaysMs = {
    failing: await longestDelayMs(fail()),
    renaming: await longestDelayMs(
      forEachJob((number) => send('POST', `/v1/jobs/job-${number}/rename`, { name: `renamed-${number}` })),
    ),
    deleting: await longestDelayMs(forEachJob((number) => send('DELETE', `/v1/jobs/renamed-${number}`))),
  };
  console.log(`longest delay of the messages about ${otherJobs} other jobs, in ms:`, delaysMs);
  const { text: metrics } = await node.request({ method: 'GET', path: '/metrics' });
  expect(metrics.match(/^carillon_runtime_actor_failures_total.* [1-9]\d*$/gm), node.log.slice(-3_000)).toBeNull();
  expect([reported().length, new Set(reported()).size]).toEqual([JOBS, JOBS]);
  // The pauses between the emails about one problem grow to ten minutes.
  expect(receivers.mails.filter(({ to }) => to.includes('ops@example.com')).length).toBeLessThan(6);
  if (process.env.JOBS !== undefined) expect(Math.max(...Object.values(delaysMs))).toBeLessThan(5_000);
});
