import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { SkippingClock } from '../support/processes/skipping-clock.ts';
import { waitUntil } from '../support/wait-until.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { call, createToken, startOutbound, untilStatus } from './support/outbound.ts';

const PAYMENTS = 300;
const PHASE_MS = 240_000;
const DAY_MS = 86_400_000;
const steps = ['charge', 'book', 'ship'] as const;
type Step = (typeof steps)[number];

const folder = mkdtempSync(path.join(tmpdir(), 'carillon-payments-'));
/** Each command that has done its work appends a line. */
const journal = path.join(folder, 'journal');
/** While this file exists, each step fails for another tenth of the orders. */
const defect = path.join(folder, 'defect');

let clock: SkippingClock;
let servers: readonly NodeProcess[] = [];
const hosts: NodeProcess[] = [];

const runningServers = (): readonly NodeProcess[] => servers.filter(({ running }) => running);
const leader = (): Promise<NodeProcess> => leaderOf(servers);
const ask = async <Body>(method: string, target: string, body?: object): Promise<Body> =>
  call<Body>(await leader(), method, target, body);
const until = (what: string, isTrue: () => Promise<boolean>): Promise<unknown> =>
  waitUntil(isTrue, { what, deadlineMs: PHASE_MS, intervalMs: 250 });

beforeAll(async () => {
  for (const file of [journal, defect]) writeFileSync(file, '');
  clock = await SkippingClock.start();
  const ports = await freePorts(3);
  const addressOf = (server: string): string => `127.0.0.1:${ports[Number(server.slice(1)) - 1]}`;
  servers = await NodeProcess.startCluster({
    servers: 3,
    flags: [fewThreads, `--encrypt=${randomBytes(32).toString('base64')}`],
    ownOptions: (name) => ({ env: clock.env, flags: [`--inbound-addr=${addressOf(name)}`] }),
  });
  for (const name of ['a', 'b']) {
    const token = await createToken(await leader(), { name, tags: { role: 'shop' } });
    hosts.push(await startOutbound(name, `http://${addressOf('s1')}`, token, { env: clock.env }));
    await untilStatus(await leader(), name, 'alive');
  }
}, PHASE_MS);

afterAll(async () => {
  await Promise.all([...servers, ...hosts].map((node) => node.dispose()));
  clock.close();
  rmSync(folder, { recursive: true });
});

/** Only the first step says that each payment counts. Returns the path of its webhook. */
async function createChain(): Promise<string> {
  await ask('PUT', '/v1/secrets/shop', { value: 'token' });
  const trigger = { from: 'token', secret: 'shop', params: { order: 'order' } };
  for (const [at, name] of steps.entries()) {
    const command = `order=$${at === 0 ? 'PARAM' : 'VALUE'}_ORDER
      if [ -e ${defect} ] && [ $((order % 10)) = ${at} ]; then exit 1; fi
      echo "${name} $order $CARILLON_EXECUTION_ID" >> ${journal}
      echo "order=$order" >> "$CARILLON_VALUES"`;
    const start =
      at === 0
        ? { trigger, latest_only: false, tags: { role: 'shop:1' }, placement: 'round_robin' }
        : { parent_job: steps[at - 1], placement: 'parent', catchup: { window: '1s' } };
    await ask('POST', '/v1/jobs', { name, ...start, executor: 'shell', executor_config: { command, shell: 'true' } });
  }
  const { url } = await ask<{ url: string }>('POST', '/v1/jobs/charge/url', {});
  return new URL(url).pathname;
}

/** Like a payment provider, this sends each delivery again until it gets 200. */
async function pay(hook: string, from: number, to: number): Promise<void> {
  for (let order = from; order < to; order += 1)
    await until(`order ${order} is accepted`, async () => {
      const headers = { authorization: 'Bearer token', 'idempotency-key': `order-${order}` };
      const request = { method: 'POST', headers, body: JSON.stringify({ order }) };
      const answer = await fetch(`${runningServers()[0]?.url}${hook}`, request).catch(() => null);
      await answer?.body?.cancel();
      return answer?.status === 200;
    });
}

/** Returns the function that ends the pause. */
async function pause(step: Step): Promise<() => Promise<unknown>> {
  const { id } = await ask<{ id: string }>('POST', '/v1/schedule-pauses', { until: '1h', selector: { names: [step] } });
  return () => ask('DELETE', `/v1/schedule-pauses/${id}`);
}

/** The IDs of all attempts that were recorded as lost. Retention and the deletion remove them later. */
const lost = new Set<string>();

async function isIdle(step: Step): Promise<boolean> {
  const attempts = (state: string) =>
    ask<readonly { id: string }[]>('GET', `/v1/executions?job=${step}&state=${state}`);
  const job = await ask<{ waiting_deliveries?: number }>('GET', `/v1/jobs/${step}?consistent=true`);
  const open = [...(await attempts('waiting')), ...(await attempts('running'))];
  for (const { id } of await attempts('lost')) lost.add(id);
  return job.waiting_deliveries === undefined && open.length === 0;
}

async function untilIdle(some: readonly Step[] = steps): Promise<void> {
  for (const step of some) await until(`${step} is idle`, () => isIdle(step));
}

/** Describes each piece of work that is not done. */
async function listed(): Promise<readonly string[]> {
  type Listed = { readonly job: Step; readonly id: string; readonly state: string };
  const { runs } = await ask<{ runs: readonly Listed[] }>('GET', '/v1/not-repeated-runs?limit=10000');
  return runs.map(({ job, state, id }) => `${job} ${state} ${id}`).sort();
}

function readJournal() {
  const lines = readFileSync(journal, 'utf8').trim().split('\n');
  return lines.map((line) => {
    const [step, order, id = ''] = line.split(' ');
    return { work: `${step} ${order}`, order, id, host: id.split('-')[1] };
  });
}

it('three weeks after a bad day, one rerun lets each step of a chain handle each payment once', {
  timeout: 5 * PHASE_MS,
}, async () => {
  const hook = await createChain();
  const absent = hosts[1] ?? expect.fail('there must be two hosts');
  await pay(hook, 0, 80);
  const deposed = await leader();
  await Promise.all([deposed.kill(), pay(hook, 80, 160)]);
  await deposed.boot();
  for (const { name } of hosts) await untilStatus(await leader(), name, 'alive');
  await untilIdle();

  // Half of the payments that wait for the pause need the host that then goes away.
  const resumeBooking = await pause('book');
  await pay(hook, 160, 220);
  await absent.kill();
  await resumeBooking();
  await pay(hook, 220, 260);
  await untilIdle();

  // The deleted step has finished, failed, blocked and waiting payments.
  const resumeShipping = await pause('ship');
  await pay(hook, 260, PAYMENTS);
  await untilIdle(['charge', 'book']);
  await ask('DELETE', '/v1/jobs/ship');
  const [deletion] = await ask<readonly { id: string }[]>('GET', '/v1/jobs/ship/changes');
  await ask('POST', `/v1/jobs/ship/changes/${deletion?.id}/undo`);
  await resumeShipping();
  await untilIdle();

  const owed = await listed();
  for (const kind of ['charge failed', 'book failed', 'book missed', 'ship failed', 'ship blocked'])
    expect(owed).toContainEqual(expect.stringContaining(kind));

  // Periodic work only gets one turn for each skip.
  for (let day = 0; day < 21; day += 1) {
    await clock.skip(DAY_MS);
    await untilIdle();
  }
  rmSync(defect);
  await absent.boot();
  for (const { name } of hosts) await untilStatus(await leader(), name, 'alive');
  // The host may have returned with the results of lost attempts.
  await untilIdle();

  const wish = { not_repeated: true };
  const plan = await ask<{ id: string }>('POST', '/v1/reruns/plan', wish);
  const { id } = await ask<{ id: number }>('POST', '/v1/reruns?steps=none', { ...wish, plan: plan.id });
  await until(
    'the rerun has ended',
    async () => (await ask<{ state: string }>('GET', `/v1/reruns/${id}`)).state !== 'running',
  );
  await untilIdle();

  const handled = readJournal();
  const certain = handled.filter((one) => !lost.has(one.id));
  const all = steps.flatMap((step) => Array.from({ length: PAYMENTS }, (_, order) => `${step} ${order}`));
  console.log(`${owed.length} runs were owed, ${handled.length} were handled, ${lost.size} attempts were lost`);
  expect(await listed()).toEqual([]);
  expect(new Set(handled.map(({ work }) => work))).toEqual(new Set(all));
  const doubled = certain.filter((one) => certain.some((other) => other !== one && other.work === one.work));
  const moved = certain.filter((one) => certain.some(({ order, host }) => order === one.order && host !== one.host));
  expect({ doubled, moved }).toEqual({ doubled: [], moved: [] });
});
