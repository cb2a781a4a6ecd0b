import { beforeEach, expect, it } from 'vitest';
import { textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

let world: WhyWorld;
beforeEach(() => {
  world = new WhyWorld('2026-11-21T00:00:00Z');
  for (const name of ['a', 'b']) world.set(name, { schedule: '@hourly' });
});

const days = (query: string): readonly Record<string, unknown>[] =>
  JSON.parse(textOf(world.api.send('GET', `/v1/stats?${query}`))).stats;
const active = (query: string) => days(query).filter((day) => day.success_count !== 0 || day.failed_count !== 0);

it('counts the attempts of each day as in Dkron, even those of deleted jobs', () => {
  world.run('a', '2026-11-21T08:00:00Z');
  world.run('b', '2026-11-21T09:00:00Z', { outcome: 'failed' });
  world.run('b', '2026-11-21T10:00:00Z');
  world.run('a', '2026-12-05T08:00:00Z', { outcome: 'lost' });
  world.delete('b');
  expect(active('days=15')).toEqual([
    { date: '2026-11-21T00:00:00Z', success_count: 2, failed_count: 1 },
    { date: '2026-12-05T00:00:00Z', success_count: 0, failed_count: 1 },
  ]);
  expect(days('days=1')).toEqual(days('days=15').slice(-1));
});

it('does not mix a day with that of a year before', () => {
  world.run('a', '2026-11-21T08:00:00Z', { outcome: 'failed' });
  world.clock('2027-11-21T07:00:00Z');
  expect(active('days=365')).toEqual([]);
  world.run('a', '2027-11-21T08:00:00Z');
  expect(active('days=365')).toEqual([{ date: '2027-11-21T00:00:00Z', success_count: 1, failed_count: 0 }]);
});

it.each([
  ['', 30],
  ['days=week', 30],
  ['days=-1', 30],
  ['days=1000', 365],
])('the query "%s" returns %d days', (query, length) => {
  expect(days(query)).toHaveLength(length);
});
