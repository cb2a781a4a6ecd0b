import { expect, it } from 'vitest';
import { NightWorld } from '../../../../support/api/night-world.ts';

/** In each night, one of the jobs fails. */
function afterNights(...failing: readonly string[]): NightWorld {
  const world = new NightWorld('2027-03-01T12:00:00Z')
    .save('orders', { schedule: '0 0 2 * * *', timezone: 'UTC', owner: 'Data' })
    .save('report', { after: { jobs: ['orders'] }, owner: 'Finance' })
    .save('mail', { after: { jobs: ['report'] }, owner: 'Finance' });
  for (const name of failing) {
    world.behaviour = (job) => ({ fails: job === name });
    world.pass(24 * 60);
  }
  return world;
}

const rowsOf = (world: NightWorld, query = '') => world.ask('GET', `/v1/not-repeated-runs?by_job&fold${query}`)[1];
const problemsOf = (world: NightWorld, query: string) => world.ask('GET', `/v1/problems?${query}`)[1];

it('a failed step and the jobs that it blocks are one problem and one row', () => {
  const world = afterNights('orders');
  expect(problemsOf(world, 'fold').causes).toMatchObject([
    { jobs: ['orders'], blocked: [{ job: 'report' }, { job: 'mail' }] },
  ]);
  expect(problemsOf(world, 'fold&_end=0').open.causes).toBe(1);
  expect(rowsOf(world, '&limit=1')).toMatchObject({
    runs: [{ job: 'orders', owner: 'Data', blocks: ['report', 'mail'], step: { for: '2027-03-02 02:00:00' } }],
    total: 3,
    jobs: 3,
    folded_jobs: 2,
  });
});

it('without `fold`, each problem and each job is listed', () => {
  const world = afterNights('orders');
  expect(problemsOf(world, '').causes).toHaveLength(2);
  expect(world.ask('GET', '/v1/not-repeated-runs?by_job')[1].runs).toHaveLength(3);
});

it('a blocked job is listed for somebody who does not see its cause', () => {
  const world = afterNights('orders');
  expect(problemsOf(world, 'fold&owner=Finance').causes).toMatchObject([{ title: 'Blocked by orders' }]);
  expect(rowsOf(world, '&owner=Finance').runs).toMatchObject([{ job: 'report', blocks: ['mail'] }]);
});

it('a blocked job keeps its row if it has also failed itself', () => {
  expect(rowsOf(afterNights('orders', 'report')).runs).toMatchObject([
    { job: 'orders' },
    { job: 'report', job_runs: 2, blocks: ['mail'] },
  ]);
});

it('a blocked job gets its row back when the work for which it waits is dismissed', () => {
  const world = afterNights('orders', 'orders');
  world.ask('POST', '/v1/not-repeated-runs/dismiss', {
    runs: [{ job: 'orders', scheduled_at: '2027-03-02T02:00:00Z' }],
  });
  expect(rowsOf(world).runs).toMatchObject([
    { job: 'report', job_runs: 2 },
    { job: 'orders', job_runs: 1 },
  ]);
});
