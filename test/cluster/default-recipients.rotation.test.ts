import { Pool } from 'undici';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';

/** With `JOBS=20000`, the test also checks the delay of launches. That needs an otherwise idle host. */
const JOBS = Number(process.env.JOBS ?? 1_000);
const FAILING = JOBS / 20;
const PHASE_MS = 120_000;
const TICKS = 10;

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

async function ask(method: string, path: string, body?: object) {
  const { status, text } = await node.request({ method, path, ...(body && { body: JSON.stringify(body) }) });
  expect(status, `${method} ${path}: ${text}`).toBeLessThan(300);
  return JSON.parse(text);
}

const until = (what: string, isDone: () => boolean | Promise<boolean>): Promise<unknown> =>
  waitUntil(isDone, { what, deadlineMs: PHASE_MS, intervalMs: 500 });

const calling = (name: string, path: string, schedule = '@manually') => ({
  name,
  schedule,
  executor: 'http',
  executor_config: { method: 'GET', url: `${receivers.url}${path}`, expectCode: '200' },
});

const requestsTo = (wanted: string) => receivers.requests.filter(({ path }) => path === wanted);

/** Waits for further runs of the job that is due every second. Returns the delays of the starts since this time. */
async function delaysSince(sinceMs: number): Promise<readonly number[]> {
  const before = requestsTo('/tick').length;
  await until('the job keeps running', () => requestsTo('/tick').length >= before + TICKS);
  const runs: readonly { scheduled_at: string; started_at: string }[] = await ask(
    'GET',
    '/v1/executions?job=tick&_end=100',
  );
  const recent = runs.filter(({ scheduled_at: due }) => Date.parse(due) >= sinceMs);
  return recent.map(({ scheduled_at: due, started_at: started }) => Date.parse(started) - Date.parse(due));
}

it('new default recipients of many jobs get one message about those that fail', { timeout: 4 * PHASE_MS }, async () => {
  const jobs = Array.from({ length: JOBS }, (_, at) => calling(`job-${at}`, at < FAILING ? '/status/500' : '/'));
  const form = new FormData();
  form.set('file', new Blob([JSON.stringify(jobs)]));
  expect(await (await fetch(`${node.url}/v1/restore`, { method: 'POST', body: form })).text()).not.toContain('error');
  const pool = new Pool(node.url, { connections: 16 });
  const start = async ({ name }: { readonly name: string }): Promise<void> => {
    const { body } = await pool.request({ method: 'POST', path: `/v1/jobs/${name}/runs?wait=0` });
    await body.dump();
  };
  await Promise.all(jobs.slice(0, FAILING).map(start));
  await pool.close();
  await until('the jobs are failing', async () => (await ask('GET', '/v1/problems?_end=0')).counts.failed === FAILING);
  expect(await ask('GET', '/v1/unheard-jobs')).toMatchObject({ count: JOBS });
  await ask('POST', '/v1/jobs', calling('tick', '/tick', '* * * * * *'));
  const usual = await delaysSince(Date.now());

  const setMs = Date.now();
  const recipients = ['ops@example.com', `slack:${receivers.url}/slack`, `webhook:${receivers.url}/pager`];
  await ask('PUT', '/v1/settings', { default_recipients: recipients });
  expect(await receivers.mail('ops@example.com')).toContain(`${FAILING} jobs failed`);
  const delays = await delaysSince(setMs);
  expect([receivers.mails.length, requestsTo('/slack').length, requestsTo('/pager').length]).toEqual([1, 1, 0]);
  expect(delays.length).toBeGreaterThanOrEqual(TICKS - 1);
  if (process.env.JOBS === undefined) return;
  console.log(`longest delay of a start: ${Math.max(...usual)} ms before, ${Math.max(...delays)} ms afterwards`);
  expect(Math.max(...delays)).toBeLessThan(Math.max(100, 2 * Math.max(...usual)));
});
