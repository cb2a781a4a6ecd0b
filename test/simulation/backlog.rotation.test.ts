import { beforeAll, expect, it, vi } from 'vitest';
import { keysOf, type ShopCall, ShopFleet } from './support/shop-fleet.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 900_000 });

/* The tests share one cluster, in which the job `campaign` always has nearly all of these runs waiting. */
const BACKLOG = Number(process.env.BACKLOG ?? 100_000);

let shop: ShopFleet;

const shareOf = (job: string, calls: readonly ShopCall[]): number =>
  calls.filter((call) => call.job === job).length / calls.length;

/** Returns the calls of all jobs, from the time at which another job gets some runs until its last one. */
function callsBeside(job: string, fields: object, runs: number): readonly ShopCall[] {
  shop.saveJob(job, fields);
  shop.plan(job, keysOf('k', runs), '2s');
  shop.simulation.runFor(1_900);
  const calls: ShopCall[] = [];
  for (let second = 0; second < 120 && calls.filter((call) => call.job === job).length < runs; second += 1)
    calls.push(...shop.callsWithin(1_000));
  return calls.slice(0, 1 + calls.findLastIndex((call) => call.job === job));
}

beforeAll(() => {
  shop = new ShopFleet(1, 1, 1_000);
  shop.saveJob('campaign');
  const dueMs = shop.awaitLeader().node.wallNow() + 60_000;
  shop.plan('campaign', keysOf('k', BACKLOG), new Date(dueMs).toISOString());
  shop.simulation.runFor(dueMs + 3_000 - shop.awaitLeader().node.wallNow());
});

it('a backlog waits in its own records', () => {
  expect(shop.calls.length).toBeGreaterThan(0);
  expect(shop.state.list('work')).toEqual([]);
});

it('the planned runs of another job take turns with it', () => {
  expect(shareOf('other', callsBeside('other', {}, 300))).toBeCloseTo(0.5, 1);
});

it('those with a higher priority come first', () => {
  expect(shareOf('urgent', callsBeside('urgent', { priority: 'high' }, 300))).toBeGreaterThan(0.85);
});

it('a scheduled job for the same host gets the next connection', () => {
  shop.saveJob('tick', { schedule: '*/2 * * * * *' });
  const ticks = shop.callsWithin(9_500).filter(({ job }) => job === 'tick');
  shop.ask('DELETE', '/v1/jobs/tick');
  expect(ticks.length).toBeGreaterThanOrEqual(4);
});

it('a pool limits its concurrent calls, and is kept full', () => {
  shop.ask('PUT', '/v1/pools/mailer', { size: 5 });
  shop.saveJob('campaign', { pool: 'mailer' });
  shop.simulation.runFor(3_000);
  const calls = shop.callsWithin(10_000);
  expect(Math.max(...calls.map(({ concurrent }) => concurrent))).toBe(5);
  expect(calls.length).toBeGreaterThanOrEqual(45);
});

it('a higher priority also comes first in that pool', () => {
  expect(shareOf('pooled', callsBeside('pooled', { pool: 'mailer', priority: 'high' }, 50))).toBeGreaterThan(0.85);
});

it("the pool's rate holds, and no run has started twice", () => {
  shop.ask('PUT', '/v1/pools/mailer', { size: 50, rate: '120/1m' });
  shop.simulation.runFor(3_000);
  const { length } = shop.callsWithin(20_000);
  expect(length).toBeLessThanOrEqual(41);
  expect(length).toBeGreaterThanOrEqual(36);
  const sent = shop.calls.flatMap(({ job, key }) => (key === '' ? [] : job + key));
  expect(new Set(sent).size).toBe(sent.length);
});
