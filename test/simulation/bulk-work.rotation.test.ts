import { expect, it, vi } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { keysOf, ShopFleet } from './support/shop-fleet.ts';

vi.setConfig({ testTimeout: 300_000 });

const RUNS = 2_400;
const keys = keysOf('k', RUNS);

const countUndone = (shop: ShopFleet): number => shop.state.list('undoneTotals')[0]?.runs ?? 0;
const isSweeping = (shop: ShopFleet): boolean => shop.state.list('planSweeps').length > 0;

function runWhile(shop: ShopFleet, holds: () => boolean): void {
  for (let leftMs = 120_000; holds(); leftMs -= 10) {
    expect(leftMs).toBeGreaterThan(0);
    shop.simulation.runFor(10);
  }
}

function undoDeletion(shop: ShopFleet, job: string): void {
  const [deletion] = shop.ask<{ id: string }[]>('GET', `/v1/jobs/${job}/changes`);
  shop.ask('POST', `/v1/jobs/${job}/changes/${deletion?.id}/undo`);
}

/** Returns while a sweep lists all runs as not done. */
function whileSweeping(seed: number): ShopFleet {
  const shop = new ShopFleet(seed, 3, 5);
  shop.saveJob('remind');
  const { id } = shop.ask<{ id: string }>('POST', '/v1/schedule-pauses', {
    until: '1h',
    hold_planned: true,
    on_resume: 'skip',
  });
  shop.plan('remind', keys, '1s');
  shop.simulation.runFor(3_000);
  shop.ask('DELETE', `/v1/schedule-pauses/${id}`);
  runWhile(shop, () => countUndone(shop) === 0);
  return shop;
}

it.each([1, 2])('a sweep and a rerun go on after killed leaders, a rename and an undone deletion (seed %i)', (seed) => {
  const shop = whileSweeping(seed);
  shop.killLeader();
  shop.ask('DELETE', '/v1/jobs/remind');
  shop.killLeader();
  expect([isSweeping(shop), countUndone(shop) < RUNS]).toEqual([true, true]);
  undoDeletion(shop, 'remind');
  shop.killLeader();
  runWhile(shop, () => isSweeping(shop));
  expect([shop.ask('GET', '/v1/not-repeated-runs?limit=0'), shop.calls]).toMatchObject([{ total: RUNS }, []]);

  const plan = shop.ask<{ id: string }>('POST', '/v1/reruns/plan?fold=true', { not_repeated: true });
  shop.ask('POST', '/v1/reruns?fold=true&steps=none', { not_repeated: true, plan: plan.id });
  runWhile(shop, () => shop.calls.length < 400);
  shop.killLeader();
  shop.ask('POST', '/v1/jobs/remind/rename', { name: 'nudge' });
  runWhile(shop, () => shop.calls.length < 1_200);
  shop.killLeader();
  runWhile(shop, () => countUndone(shop) > 0);
  expect(shop.calls.map(({ key }) => key).sort()).toEqual(keys.toSorted());
  expect(shop.ask('GET', '/v1/reruns')).toMatchObject([{ state: 'finished', total: RUNS, succeeded: RUNS }]);
});

it('the runs of a job whose deletion is final are erased, although leaders are killed meanwhile', () => {
  const shop = whileSweeping(3);
  runWhile(shop, () => isSweeping(shop));
  // The success of an ephemeral job deletes it for good.
  shop.saveJob('remind', { ephemeral: true });
  shop.plan('remind', ['last'], '1s');
  runWhile(shop, () => !isSweeping(shop));
  shop.killLeader();
  runWhile(shop, () => countUndone(shop) === RUNS);
  shop.killLeader();
  expect(countUndone(shop)).toBeGreaterThan(0);
  runWhile(shop, () => isSweeping(shop));
  const tables = ['runs', 'undonePlans', 'undoneTotals', 'undoneTimes'] as const;
  expect(tables.flatMap<unknown>((table) => shop.state.list(table))).toEqual([]);
});

it.each([1, 2, 3, 4])(
  'a list of plans whose leader is killed can be sent again, and means its single requests (seed %i)',
  (seed) => {
    const shop = new ShopFleet(seed, 3, 5);
    const random = new Prng(seed);
    const runs = Array.from({ length: 120 }, () => ({
      key: `k${random.below(60)}`,
      at: random.below(8) === 0 ? 'soon' : `2035-01-0${random.between(1, 9)}T00:00:00Z`,
    }));
    const timesOf = (job: string) =>
      shop
        .ask<{ id: string; at: string }[]>('GET', `/v1/jobs/${job}/planned-runs?prefix=k`)
        .map(({ id, at }) => [id, at]);
    for (const job of ['single', 'listed']) shop.saveJob(job);
    for (const { key, at } of runs)
      shop.request(shop.awaitLeader(), 'PUT', `/v1/jobs/single/planned-runs/${key}?create`, JSON.stringify({ at }));
    const request = ['PUT', '/v1/jobs/listed/planned-runs?create', JSON.stringify({ runs })] as const;
    const { state } = shop;
    const killedAt = state.appliedIndex() + seed;
    shop.awaitLeader().http.request(...request, () => undefined);
    shop.simulation.runUntil(() => state.appliedIndex() >= killedAt);
    shop.killLeader();
    shop.simulation.runFor(1_000);
    expect(timesOf('listed')).not.toEqual(timesOf('single'));
    expect(shop.request(shop.awaitLeader(), ...request)).toMatchObject({ answer: { status: 422 } });
    expect(timesOf('listed')).toEqual(timesOf('single'));
  },
);
