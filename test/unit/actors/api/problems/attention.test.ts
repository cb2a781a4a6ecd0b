import { describe, expect, it } from 'vitest';
import { NightWorld } from '../../../../support/api/night-world.ts';

const nightly = { schedule: '0 0 2 * * *', timezone: 'UTC' };

const newWorld = (): NightWorld =>
  new NightWorld('2027-03-01T12:00:00Z')
    .save('archive', nightly)
    .save('orders', { ...nightly, owner: 'Data' })
    .save('report', { after: { jobs: ['orders'] }, owner: 'Finance' })
    .save('mail', { after: { jobs: ['report'] }, owner: 'Finance' });

function passNight(world: NightWorld, ...failing: readonly string[]): NightWorld {
  world.behaviour = (job) => ({ fails: failing.includes(job) });
  world.pass(24 * 60);
  return world;
}

/** Also checks that the rows and the groups add up to the total of the list of runs. */
function attentionOf(world: NightWorld, query = '') {
  const [, attention] = world.ask('GET', `/v1/attention?${query}`);
  const [, { total }] = world.ask('GET', `/v1/not-repeated-runs?${query}`);
  const sumOf = (parts: readonly { runs: number }[]): number => parts.reduce((sum, { runs }) => sum + runs, 0);
  expect([attention.runs, sumOf(attention.rows), sumOf(Object.values(attention.groups))]).toEqual([
    total,
    total,
    total,
  ]);
  return attention;
}

const namesOf = (world: NightWorld, query = ''): readonly string[] =>
  world.ask('GET', `/v1/jobs?attention=true&${query}`)[1].map(({ name }: { name: string }) => name);

describe('GET /v1/attention', () => {
  it('counts blocked runs in the row of their cause', () => {
    expect(attentionOf(passNight(newWorld(), 'orders'))).toMatchObject({
      groups: { open: { jobs: 1, rows: 1, runs: 3 } },
      rows: [{ job: 'orders', runs: 3, blocked_runs: 2, repeatable: 1, oldest: { blocks: ['mail', 'report'] } }],
    });
  });

  it('gives a blocked job a row if its cause belongs to another owner', () => {
    expect(attentionOf(passNight(newWorld(), 'orders'), 'owner=Finance').rows).toMatchObject([
      { job: 'report', runs: 2 },
    ]);
  });

  it('needs no attention for a job that has succeeded since', () => {
    const world = passNight(passNight(newWorld(), 'archive'));
    expect(attentionOf(world)).toMatchObject({ groups: { open: { jobs: 0 } }, rows: [{ group: 'earlier', runs: 1 }] });
  });

  it.each([
    [3, 3],
    [4, 1],
  ])('lists %i jobs with the same error in %i rows', (count, rows) => {
    const world = newWorld();
    const names = Array.from({ length: count }, (_, at) => `copy-${at}`);
    for (const name of names) world.save(name, nightly);
    expect(attentionOf(passNight(world, ...names)).groups.open).toEqual({ jobs: count, rows, runs: count });
  });

  it('still counts the runs of an acknowledged problem', () => {
    const world = passNight(newWorld(), 'archive');
    world.ask('PUT', `/v1/problems/${attentionOf(world).rows[0].cause.id}/acknowledgement`, {});
    expect(attentionOf(world)).toMatchObject({ runs: 1, groups: { open: { jobs: 0 }, acknowledged: { jobs: 1 } } });
  });
});

describe('GET /v1/jobs?attention=true', () => {
  it('lists the jobs that need attention first, in both directions and across pages', () => {
    const world = passNight(newWorld(), 'orders');
    expect(namesOf(world)).toEqual(['orders', 'archive', 'mail', 'report']);
    expect(namesOf(world, '_order=DESC')).toEqual(['orders', 'report', 'mail', 'archive']);
    expect(namesOf(world, '_start=1&_end=3')).toEqual(['archive', 'mail']);
    expect(namesOf(world, 'search=ma')).toEqual(['mail']);
  });

  it('says how many runs of each job are not done', () => {
    const [, jobs] = passNight(newWorld(), 'orders').ask('GET', '/v1/jobs?attention=true');
    expect(jobs).toMatchObject([
      { attention: 'open', runs_not_done: 1 },
      {},
      { runs_not_done: 1 },
      { runs_not_done: 1 },
    ]);
  });

  it("refuses a cursor, because the order isn't that of the names", () => {
    expect(newWorld().ask('GET', '/v1/jobs?attention=true&after=mail')[0]).toBe(400);
  });
});
