import { expect, it } from 'vitest';
import type { Nights } from '../../../../../dist/api-types.d.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';

const at = (schedule: string) => ({ schedule, timezone: 'UTC' });
const follows = (...jobs: string[]) => ({ after: { jobs } });

/** The parents of the join are due on different dates. */
const join = (): NightWorld =>
  new NightWorld('2027-03-01T12:00:00Z')
    .save('orders', at('0 0 23 * * *'))
    .save('prices', at('0 0 1 * * *'))
    .save('join', follows('orders', 'prices'))
    .save('stock', follows('prices'))
    .save('mail', follows('join'));

const nightsOf = (world: NightWorld, job: string, query = ''): Nights =>
  world.ask('GET', `/v1/jobs/${job}/nights${query}`)[1];

const gridOf = ({ nights }: Nights): readonly string[] =>
  nights.map(
    (night) => `${night.for.slice(5, 16)}: ${night.steps.map(({ job, state }) => `${job} ${state}`).join(', ')}`,
  );

const green = 'orders succeeded, prices succeeded, join succeeded, stock succeeded, mail succeeded';

function withFailedPrices(): NightWorld {
  const world = join();
  world.behaviour = (job, date) => ({ fails: job === 'prices' && date.startsWith('03-03') });
  world.until('2027-03-04T12:00Z');
  world.behaviour = () => undefined;
  return world;
}

it.each(['orders', 'prices', 'stock', 'mail'])('a night has the times that a join pairs, as seen from %s', (job) => {
  expect(gridOf(nightsOf(withFailedPrices(), job))).toEqual([
    `03-01 23:00: ${green}`,
    '03-02 23:00: orders succeeded, prices failed, join blocked, stock blocked, mail blocked',
    `03-03 23:00: ${green}`,
  ]);
});

it.each(['a', 'b', 'd'])(
  'a manual run that stands in for a failed step neither hides it nor adds a night (%s)',
  (chosen) => {
    const world = new NightWorld('2027-03-01T12:00:00Z')
      .save('a', at('@manually'))
      .save('b', follows('a'))
      .save('c', follows('a'))
      .save('d', follows('b', 'c'));
    world.behaviour = (job) => ({ fails: job === 'b' });
    world.ask('POST', '/v1/jobs/a/run');
    world.pass(10);
    world.behaviour = () => undefined;
    world.ask('POST', '/v1/jobs/b/run');
    world.pass(10);
    expect(gridOf(nightsOf(world, chosen))).toEqual(['03-01 12:00: a succeeded, b failed, c succeeded, d succeeded']);
    world.rerun({ not_repeated: true });
    world.pass(10);
    expect(gridOf(nightsOf(world, chosen))).toEqual(['03-01 12:00: a succeeded, b repaired, c succeeded, d repaired']);
  },
);

it('a rerun stays in its night, and the date of a step names it for both actions', () => {
  const [repeated, marked] = [withFailedPrices(), withFailedPrices()];
  const step = nightsOf(repeated, 'mail').nights[1]?.steps[1];
  expect(step).toMatchObject({ at: '2027-03-03T01:00:00Z', for: '2027-03-03 01:00:00', actions: ['rerun', 'done'] });
  repeated.rerun({ step: { job: 'prices', for: step?.for } });
  marked.ask('POST', '/v1/jobs/prices/done', { for: step?.for, values: { file: 'by-hand.csv' } });
  for (const world of [repeated, marked]) world.pass(10);
  expect(gridOf(nightsOf(repeated, 'mail'))[1]).toMatch(
    /^03-02 23:00: orders succeeded, prices repaired, join (repaired|succeeded)/,
  );
  expect(nightsOf(marked, 'mail').nights[1]?.steps[1]).toMatchObject({
    state: 'marked',
    values: { file: 'by-hand.csv' },
    actions: ['rerun'],
  });
  expect([nightsOf(repeated, 'mail').total, nightsOf(marked, 'mail').total]).toEqual([3, 3]);
});

it('the results of an hourly parent that a nightly join has not used make no nights', () => {
  const world = new NightWorld('2027-03-01T00:00:00Z')
    .save('rates', at('0 10 * * * *'))
    .save('orders', at('0 0 2 * * *'))
    .save('join', follows('orders', 'rates'));
  world.until('2027-03-03T02:30Z');
  expect(nightsOf(world, 'join').nights.map(({ steps }) => steps.length)).toEqual([3, 3, 3]);
});

it('earlier nights come in pages, and lose their actions with their inputs', () => {
  const world = join();
  world.until('2027-03-12T12:00Z');
  const page = nightsOf(world, 'mail', '?skip=9&limit=5');
  expect([page.total, gridOf(page)]).toEqual([11, [`03-01 23:00: ${green}`, `03-02 23:00: ${green}`]]);
  expect(page.nights[0]?.steps.map(({ actions }) => actions.length)).toEqual([1, 1, 0, 0, 0]);
});

it('work that is not done can be listed by job, oldest first', () => {
  const world = new NightWorld('2027-03-01T00:00:00Z')
    .save('often', at('0 0 * * * *'))
    .save('daily', at('0 30 0 * * *'));
  world.behaviour = () => ({ fails: true });
  world.until('2027-03-01T05:30Z');
  expect(world.ask('GET', '/v1/not-repeated-runs?by_job&limit=2')[1].runs).toMatchObject([
    { job: 'daily', job_runs: 1 },
    { job: 'often', job_runs: 5, scheduled_at: '2027-03-01T01:00:00Z' },
  ]);
});
