import { randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';

const PAYMENTS = 1_000;
const PHASE_MS = 240_000;

/** How often the application has processed each order. */
const processed = new Map<string, number>();
const application = createServer(({ url = '' }, response) => {
  const order = url.slice(1);
  processed.set(order, (processed.get(order) ?? 0) + 1);
  // The work takes time, so that the queue fills.
  setTimeout(() => response.end(), 5);
});
let nodes: NodeProcess[] = [];

beforeAll(async () => {
  await new Promise<void>((listening) => application.listen(0, '127.0.0.1', listening));
  nodes = await NodeProcess.startCluster({
    servers: 3,
    agents: 1,
    flags: [fewThreads, `--encrypt=${randomBytes(32).toString('base64')}`],
    ownOptions: (name) => (name === 'a1' ? { flags: ['--tag=role=worker'] } : {}),
  });
}, 120_000);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.dispose()));
  application.closeAllConnections();
  application.close();
});

async function ask(node: NodeProcess, method: string, path: string, body?: object) {
  const request = { method, path, ...(body && { body: JSON.stringify(body) }) };
  const { status, text } = await node.request(request, { timeoutMs: PHASE_MS });
  expect(status, `${path}: ${text.slice(0, 500)}`).toBeLessThan(300);
  return JSON.parse(text);
}

it('each accepted payment is processed once, despite a pause, a full queue and a failover', {
  timeout: 4 * PHASE_MS,
}, async () => {
  const servers = nodes.filter(({ name }) => name !== 'a1');
  const { Name: leaderName } = await ask(servers[0] as NodeProcess, 'GET', '/v1/leader');
  const leader = servers.find(({ name }) => name === leaderName) as NodeProcess;
  const follower = servers.find((node) => node !== leader) as NodeProcess;
  const { port } = application.address() as AddressInfo;
  await ask(follower, 'PUT', '/v1/secrets/shop', { value: 'token' });
  await ask(follower, 'POST', '/v1/jobs', {
    name: 'pay',
    latest_only: false,
    concurrency: 'queue',
    queue_limit: 5,
    tags: { role: 'worker' },
    trigger: { from: 'token', secret: 'shop', params: { order: 'order' } },
    executor: 'http',
    executor_config: { method: 'POST', url: `http://127.0.0.1:${port}/\${param.order}`, expectCode: '200' },
  });
  const { pathname } = new URL((await ask(follower, 'POST', '/v1/jobs/pay/url', {})).url);

  const outcomes = new Set<string>();
  const accepted = new Set<string>();
  /** Like a payment provider, this sends the delivery again until it gets 200. */
  const send = (order: number): Promise<unknown> => {
    let attempt = order;
    const tryOnce = async (): Promise<boolean> => {
      attempt += 1;
      const headers = { authorization: 'Bearer token', 'idempotency-key': `order-${order}` };
      const url = `${servers[attempt % servers.length]?.url}${pathname}`;
      const answer = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ order }) }).catch(() => null);
      const text = await answer?.text().catch(() => '');
      if (answer?.status !== 200 || !text) return false;
      outcomes.add(JSON.parse(text).outcome);
      accepted.add(String(order));
      return true;
    };
    return waitUntil(tryOnce, { what: `order ${order} is accepted`, deadlineMs: PHASE_MS, intervalMs: 200 });
  };
  const sendAll = async (from: number, to: number): Promise<void> => {
    for (let first = from; first < to; first += 25) {
      const orders = Array.from({ length: 25 }, (_, at) => first + at);
      await Promise.all([...orders, ...orders.filter((order) => order % 10 === 0)].map(send));
    }
  };

  await sendAll(0, 400);
  const pause = await ask(follower, 'POST', '/v1/schedule-pauses', { until: '1h' });
  await sendAll(400, 700);
  await ask(follower, 'DELETE', `/v1/schedule-pauses/${pause.id}`);
  await Promise.all([sendAll(700, PAYMENTS), leader.kill()]);
  expect([accepted.size, ...[...outcomes].sort()]).toEqual([PAYMENTS, 'duplicate', 'started', 'waiting']);

  const isIdle = async (): Promise<boolean> => {
    const job = await ask(follower, 'GET', '/v1/jobs/pay?consistent=true');
    const reruns: { readonly state: string }[] = await ask(follower, 'GET', '/v1/reruns');
    const open = [
      ...(await ask(follower, 'GET', '/v1/executions?state=waiting&job=pay')),
      ...(await ask(follower, 'GET', '/v1/executions?state=running&job=pay')),
    ];
    return (
      job.waiting_deliveries === undefined && open.length === 0 && reruns.every(({ state }) => state !== 'running')
    );
  };
  await waitUntil(isIdle, {
    what: 'all deliveries have had their turn',
    deadlineMs: PHASE_MS,
    intervalMs: 500,
    seen: () => `${processed.size} payments were processed`,
  });
  const listed = await ask(follower, 'GET', `/v1/not-repeated-runs?limit=${PAYMENTS}`);
  expect(listed.total).toBeGreaterThan(0);
  const wish = { not_repeated: true };
  const plan = await ask(follower, 'POST', '/v1/reruns/plan', wish);
  await ask(follower, 'POST', '/v1/reruns?steps=none', { ...wish, plan: plan.id });
  await waitUntil(isIdle, { what: 'the rerun has ended', deadlineMs: PHASE_MS, intervalMs: 500 });

  type Listed = { readonly state: string; readonly params: { readonly order: string } };
  const lost = new Set(listed.runs.flatMap(({ state, params }: Listed) => (state === 'lost' ? params.order : [])));
  expect([...accepted].filter((order) => !processed.has(order))).toEqual([]);
  expect([...processed].filter(([order, times]) => times > 1 && !lost.has(order))).toEqual([]);
  expect((await ask(follower, 'GET', '/v1/not-repeated-runs')).total).toBe(0);
});
