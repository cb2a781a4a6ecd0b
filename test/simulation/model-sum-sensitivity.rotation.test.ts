import { beforeAll, describe, expect, it, vi } from 'vitest';
import { falsifications } from './model/falsifications.ts';
import type { History } from './model/history.ts';
import { withInstances } from './model/instances.ts';
import { PERIOD_MS, Periods } from './model/periods.ts';
import { drawSumScenario, sumSeeds } from './model/sum-generator.ts';
import { checkSum, dueWorkIn } from './model/sum-rule.ts';
import { Timeline } from './model/timeline.ts';
import { play } from './model/world.ts';

/* The sum alone judges these histories, so no other rule of the model can notice a mistake in its place. */

vi.setConfig({ testTimeout: 3_600_000, hookTimeout: 3_600_000 });

const SEEDS = 30;
/** Maximum number of falsifications of each kind. */
const MAX_TRIED = 100;

const hosts: History[] = [];
const joins: History[] = [];

const isNoticed = (history: History): boolean => checkSum(history).next().done !== true;
const periodsOf = (history: History): Periods => new Periods(new Timeline(history));

beforeAll(async () => {
  for (const scenario of sumSeeds.slice(0, SEEDS).map(drawSumScenario)) {
    const family = scenario.jobs.some(({ per_node }) => per_node) ? hosts : joins;
    family.push(withInstances(await play(scenario)));
  }
});

describe.each(Object.entries({ hosts, joins }))('the sum for %s', (family, histories) => {
  it('holds, and needs each of its terms', () => {
    expect(histories.flatMap((history) => [...checkSum(history)])).toEqual([]);
    const terms = histories.flatMap((history) => [...dueWorkIn(periodsOf(history))].map(({ term }) => term));
    expect(new Set(terms)).toEqual(new Set(['done', 'open', 'listed', 'skipped']));
  });

  it.each([
    ['a run vanishes', 0.7],
    ['a listed run is missing', 0.7],
    ['a run is doubled', 0.5],
  ])('fails if %s, in a share of %d', (kind, share) => {
    const all = histories.flatMap((history) => falsifications[kind]?.(history) ?? []);
    const tried = all.filter((_, at) => at % Math.ceil(all.length / MAX_TRIED) === 0);
    const noticed = tried.filter(isNoticed).length;
    console.log(`${family}, ${kind}: noticed in ${noticed} of ${tried.length} cases`);
    expect(tried.length).toBeGreaterThan(30);
    expect(noticed / tried.length).toBeGreaterThanOrEqual(share);
  });
});

it('the joins have offsets, and parents with both kinds of calendars', () => {
  const jobs = joins.flatMap(({ scenario }) => scenario.jobs);
  const keys = jobs.flatMap(({ after, calendars }) => Object.keys({ ...after, ...calendars }));
  expect(keys).toEqual(expect.arrayContaining(['offsets', 'only', 'except']));
});

it('joins are edited while a cycle has the result of one parent, and waits for another', () => {
  const whileWaiting = joins.map(periodsOf).flatMap((periods) => {
    const join = periods.timeline.job('e');
    return periods.timeline.deeds(join, ['editJoin']).filter(({ atMs }) => {
      const period = Math.floor(atMs / PERIOD_MS);
      const parents = periods.parentsBetween(join, period * PERIOD_MS, period * PERIOD_MS);
      const results = parents.flatMap((parent) => periods.processesOf(parent, period).slice(0, 1));
      return (
        results.some(({ end, endMs }) => end === 'success' && endMs < atMs) && results.some(({ endMs }) => endMs > atMs)
      );
    });
  });
  expect(whileWaiting.length).toBeGreaterThanOrEqual(10);
});
