import { expect, it } from 'vitest';
import { NightWorld } from '../../../../support/api/night-world.ts';

const withJoin = (settings: object = {}): NightWorld =>
  new NightWorld('2027-03-01T00:00Z')
    .save('o', { schedule: '0 0 1 * * *', ...settings })
    .save('p', { schedule: '0 30 1 * * *' })
    .save('r', { after: { jobs: ['o', 'p'] }, ...settings });

it('a step of an old night gets the values with which its parent was redone', () => {
  const world = withJoin();
  world.until('2027-03-10T12:00Z');
  world.mark = ' new';
  world.rerun({ step: { job: 'o', for: '2027-03-01' } });
  world.pass(10);
  world.rerun({ step: { job: 'r', for: '2027-03-01' } });
  expect(world.pass(10)).toEqual(['r 03-01 01:00 o=03-01 01:00 new p=03-01 01:30']);
});

it.each([1, 100])('a date means its stored cycle after a change of the schedule, with a retention of %i', (count) => {
  const world = withJoin({ retention: { count } });
  world.until('2027-03-04T12:00Z');
  world.save('o', { schedule: '0 30 0 * * *' });
  const timesOf = (job: string) => world.ask('POST', '/v1/reruns/plan', { step: { job, for: '2027-03-01' } })[1].steps;
  expect(timesOf('o')).toMatchObject([{ scheduled_at: '2027-03-01T01:00:00Z' }]);
  expect(timesOf('r')).toMatchObject([{ scheduled_at: '2027-03-01T01:31:00Z' }]);
});
