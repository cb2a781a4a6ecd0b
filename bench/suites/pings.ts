import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import { assert } from '../../src/common/assert.ts';
import type { Effort } from '../frame/effort.ts';
import { atLeast, atMost, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { percentile } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { coresOf, oursEachSecond } from '../lateness/rounds.ts';
import { Observer } from '../observer/observer.ts';
import { listenOnMs } from '../observer/protocol.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { ask, askUntilTaken, openPool } from '../support/http.ts';
import { clientConnections, createJobs } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';

const secondMs = 1_000;
/** Few runs are stored for each heartbeat, so that retention soon deletes one for each ping. */
const storedRuns = 2;
/** With this many connections, no request waits for another one. */
const senderConnections = 512;

export const pingsSuite: Suite = {
  name: 'pings',
  about: 'pings for many heartbeats, and launches during a flood of wrong requests, compared with launches without it',
  async open(scope, effort) {
    const [heartbeats, perSecond] = [effort.amount(20_000, 50), effort.amount(300, 50)];
    const wrongPerSecond = effort.amount(500, 100);
    return [
      {
        type: 'experiment',
        name: `${perSecond} pings per second for ${heartbeats} heartbeats`,
        run: () => measurePings(scope, effort, heartbeats, perSecond),
      },
      {
        type: 'experiment',
        name: `${wrongPerSecond} wrong URLs and signatures per second`,
        run: () => measureFlood(scope, effort, wrongPerSecond),
      },
    ];
  },
};

const reading = (what: string, unit: Reading['unit'], ours: number, target: Reading['target'] = null): Reading => ({
  what,
  unit,
  ours,
  baseline: null,
  target,
});

/** Begins operations at a fixed rate, however long they take. Returns how long after its turn each has ended, in ms. */
async function atRate(perSecond: number, goesOn: (index: number) => boolean, one: (index: number) => Promise<unknown>) {
  const begunAt = performance.now();
  const ends: Promise<number>[] = [];
  for (let index = 0; goesOn(index); index += 1) {
    const turnAt = begunAt + (index * secondMs) / perSecond;
    const waitMs = turnAt - performance.now();
    if (waitMs > 0) await pause(waitMs);
    const end = one(index).then(() => performance.now() - turnAt);
    // The error is thrown below, when all operations have begun.
    end.catch(() => undefined);
    ends.push(end);
  }
  return await Promise.all(ends);
}

async function pathOf(pool: Pool, job: string): Promise<string> {
  const { body } = await ask(pool, { method: 'POST', path: `/v1/jobs/${job}/url`, status: 200 });
  const { url }: { readonly url: string } = JSON.parse(body);
  return new URL(url).pathname;
}

async function measurePings(scope: Scope, effort: Effort, count: number, perSecond: number): Promise<Findings> {
  const node = await NodeProcess.start(scope);
  const pool = openPool(scope, node.url, senderConnections);
  const names = Array.from({ length: count }, (_, index) => `heartbeat-${index}`);
  const settings = { schedule: '@every 70s', heartbeat: { grace: '10m' }, retention: { count: storedRuns } };
  await createJobs(
    pool,
    names.map((name) => ({ name, ...settings })),
  );
  const paths: string[] = [];
  await closedLoop(clientConnections / 2, count, async (index) => {
    paths[index] = await pathOf(pool, names[index] ?? '');
  });
  // Equal pings within a few seconds would count as one. After a 503, the repeated request counts towards the delay.
  const ping = async (index: number): Promise<void> => {
    const body = `saved 12 files in ${randomUUID()}\n`;
    await askUntilTaken(pool, { method: 'POST', path: paths[index % count] ?? '', body, status: 200 });
  };
  await closedLoop(clientConnections, storedRuns * count, ping);

  const measured = 2 * count;
  const [fromMs, durationMs] = [Date.now(), (measured * secondMs) / perSecond];
  const [latencies, cores] = await Promise.all([
    atRate(perSecond, (index) => index < measured, ping),
    coresOf([node.pid], false, { fromMs, untilMs: fromMs + durationMs }),
  ]);
  const rate = (measured * secondMs) / (Date.now() - fromMs);
  const { body } = await ask(pool, { method: 'GET', path: '/v1/jobs', status: 200 });
  const jobs: readonly { readonly success_count: number }[] = JSON.parse(body);
  const successes = jobs.reduce((sum, job) => sum + job.success_count, 0);
  assert(successes === storedRuns * count + measured, 'each ping is one successful run');
  for (const name of names.slice(0, effort.amount(200, 5))) {
    const { headers } = await ask(pool, { method: 'GET', path: `/v1/jobs/${name}/executions`, status: 200 });
    assert(Number(headers['x-total-count']) === storedRuns, 'retention has deleted the older runs');
  }
  await node.stop();
  const readings = [
    reading('stored pings', 'per second', rate, atLeast(0.99 * perSecond, 'keeps up')),
    reading('response, p50', 'ms', percentile(latencies, 50)),
    reading('response, p99', 'ms', percentile(latencies, 99), atMost(secondMs, '')),
    reading('processor use', 'cores', cores),
  ];
  return { readings, curves: [] };
}

async function appliedIndex(pool: Pool): Promise<number> {
  const { body } = await ask(pool, { method: 'GET', path: '/metrics', status: 200 });
  const [, index] = /^carillon_state_applied_index (\d+)$/m.exec(body) ?? [];
  assert(index !== undefined, 'the metrics contain the applied index');
  return Number(index);
}

async function measureFlood(scope: Scope, effort: Effort, perSecond: number): Promise<Findings> {
  const node = await NodeProcess.start(scope);
  const [pool, strangers] = [
    openPool(scope, node.url, clientConnections),
    openPool(scope, node.url, senderConnections),
  ];
  await ask(pool, { method: 'PUT', path: '/v1/secrets/hook', body: '{"value":"the real secret"}', status: 200 });
  const work = { executor: 'shell', executor_config: { command: 'true' } };
  await createJobs(pool, [{ name: 'deploy', trigger: { from: 'github', secret: 'hook' }, ...work }]);
  const path = await pathOf(pool, 'deploy');
  const forged = { headers: { 'x-hub-signature-256': `sha256=${'0'.repeat(64)}` }, body: 'x'.repeat(8_000) };
  const wrong = (index: number): Promise<unknown> =>
    index % 2 === 0
      ? askUntilTaken(strangers, { method: 'GET', path: `/ping/${randomUUID()}`, status: 404 })
      : askUntilTaken(strangers, { method: 'POST', path, ...forged, status: 401 });

  const seconds = effort.amount(30, 1);
  const entriesDuring = async (act: () => Promise<unknown>): Promise<number> => {
    const before = await appliedIndex(pool);
    await act();
    return (await appliedIndex(pool)) - before;
  };
  const idleEntries = await entriesDuring(() => pause(seconds * secondMs));
  const entries = await entriesDuring(() => atRate(perSecond, (index) => index < seconds * perSecond, wrong));

  const world = { pool, observer: new Observer(scope, effort.amount(listenOnMs, 100)), pids: [node.pid] };
  const launches = async (prefix: string): Promise<readonly number[]> => {
    const names = Array.from({ length: 10 }, (_, index) => `${prefix}-${index}`);
    return (await oursEachSecond(world, names, { warmSeconds: effort.amount(10, 1), seconds })).values;
  };
  const usual = await launches('usual');
  let isFlooded = true;
  const [flooded] = await Promise.all([
    launches('flooded').finally(() => {
      isFlooded = false;
    }),
    atRate(perSecond, () => isFlooded, wrong),
  ]);
  const contender = 'without the flood';
  const delay = (percent: number): Reading => {
    const value = percentile(usual, percent);
    const target = atMost(1.3 * value + 20, `1.3 × ${contender} + 20 ms`);
    return {
      ...reading(`start delay, p${percent}`, 'ms', percentile(flooded, percent), target),
      baseline: { contender, value },
    };
  };
  const mostEntries = atMost(idleEntries + 1, `${contender}, and one problem about the signatures`);
  const written = reading('log entries', 'count', entries, mostEntries);
  return { readings: [{ ...written, baseline: { contender, value: idleEntries } }, delay(50), delay(99)], curves: [] };
}
