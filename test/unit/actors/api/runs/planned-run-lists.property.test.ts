import fc from 'fast-check';
import { expect, it } from 'vitest';
import { HOUR_MS, plansPath, ReminderWorld } from '../../../../support/api/reminder-world.ts';

const keys = ['done', 'failed', 'running', 'later', 'cancelled', 'new', 'other'];

/** Has a run in each state. */
function busyWorld(): ReminderWorld {
  const world = new ReminderWorld();
  world.fails = (text) => text === 'failed';
  for (const key of ['done', 'failed']) world.put(key, '1m');
  for (const key of ['later', 'cancelled']) world.put(key, '9h');
  world.pass(60_000);
  world.cancel('cancelled');
  world.put('running', '1m');
  world.start(60_000);
  return world;
}

const item = fc.record(
  {
    key: fc.constantFrom(...keys, 'ä'),
    at: fc.constantFrom('1m', '2h', '2035-01-01T00:00:00Z', '2001-01-01T00:00:00Z', 'soon', 7),
    params: fc.constantFrom({ text: 'a' }, { text: 'running' }, { unknown: 'b' }, 'none'),
  },
  { requiredKeys: ['key', 'at'] },
);

const stored = ({ state: { reader } }: ReminderWorld) =>
  (['runs', 'planIndex', 'undonePlans', 'work'] as const).map((table) => reader.list(table));

it('a list of plans has the results and leaves the state of its single requests', () => {
  const property = fc.property(fc.array(item, { maxLength: 12 }), fc.constantFrom('?create', ''), (runs, query) => {
    const single = busyWorld();
    const expected = runs.map(({ key, ...wish }) => {
      const [status, body] = single.ask('PUT', `${plansPath}/${encodeURIComponent(key)}${query}`, wish);
      return status === 200 ? { key, status, run: body } : { key, status, code: body.code, message: body.message };
    });
    const listed = busyWorld();
    const [status, { results }] = listed.ask('PUT', `${plansPath}${query}`, { runs });
    expect(results).toEqual(expected);
    expect(status).toBe(expected.every((one) => one.status === 200) ? 200 : 422);
    expect(stored(listed)).toEqual(stored(single));
  });
  fc.assert(property, { numRuns: 25 });
});

it('takes 1,000 runs, and no more', () => {
  const world = new ReminderWorld();
  const runs = Array.from({ length: 1_001 }, (_, at) => ({ key: `k${at}`, at: `${HOUR_MS}ms` }));
  expect(world.ask('PUT', `${plansPath}?create`, { runs })[1].code).toBe('run_invalid');
  expect(world.ask('PUT', `${plansPath}?create`, { runs: runs.slice(1) })[0]).toBe(200);
  expect(world.ask('GET', '/v1/jobs/remind/planned-counts')[1].later).toBe(1_000);
});
