import { describe, expect, it } from 'vitest';
import type { Role } from '../../../../../src/state/access/records.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';

const nightly = { schedule: '0 0 2 * * *', timezone: 'UTC' };
const copies = ['copy-1', 'copy-2', 'copy-3', 'copy-4'];

function afterFailures(jobs: readonly string[], nights = 1, settings: object = {}): NightWorld {
  const world = new NightWorld('2027-03-01T12:00:00Z');
  for (const job of jobs) world.save(job, { ...nightly, ...settings });
  world.behaviour = () => ({ fails: true });
  world.pass(nights * 24 * 60);
  world.behaviour = () => undefined;
  return world;
}

/** Returns the solution of the only problem, and the actions for all runs. The row and the page of the problem must agree. */
function offersIn({ api }: NightWorld, ...roles: readonly (readonly [Role, string])[]) {
  const headers = roles.length === 0 ? {} : personWithRoles(api, ...roles);
  const get = (target: string) => JSON.parse(textOf(api.send('GET', target, { headers })));
  const { rows, actions } = get('/v1/attention');
  expect(rows).toHaveLength(1);
  const [{ cause, solution }] = rows;
  expect(get(`/v1/problems/${cause.id}`).solution).toEqual(solution);
  return { solution, actions };
}

const backfill = (world: NightWorld, times: readonly string[]) =>
  world.ask('POST', '/v1/jobs/orders/backfill', { due_times: times });
const rerun = (world: NightWorld, times: readonly string[]) =>
  world.rerun({ runs: times.map((at) => ({ job: 'orders', scheduled_at: at })) });

describe('the solution of a problem', () => {
  it('names its only run, which the server then repeats', () => {
    const world = afterFailures(['orders']);
    const { solution, actions } = offersIn(world);
    const runs = [{ job: 'orders', scheduled_at: '2027-03-02T02:00:00Z', id: '' }];
    expect(solution).toEqual({ actions: ['rerun'], runs, job_count: 1, run_count: 1 });
    expect(actions).toEqual(['rerun', 'dismiss']);
    expect(world.ask('POST', '/v1/reruns', { runs })[0]).toBeLessThan(300);
    expect(offersIn(world).solution).toEqual({ actions: ['wait'] });
  });

  it('has no rerun while its work is being repeated, and neither has the job or the run', () => {
    const world = afterFailures(['orders']);
    const offers = () => [
      offersIn(world).actions.includes('rerun'),
      world.ask('GET', '/v1/jobs/orders?health=true')[1].actions.includes('rerun'),
      world.ask('GET', '/v1/not-repeated-runs')[1].runs[0].actions.includes('rerun'),
    ];
    expect(offers()).toEqual([true, true, true]);
    world.rerun({ runs: offersIn(world).solution.runs });
    expect(offers()).toEqual([false, false, false]);
  });

  it('offers no rerun of a run that waits for its turn in a backfill', () => {
    const world = afterFailures(['orders'], 2, { latest_only: false });
    const both = { due_times: ['2027-03-02T02:00:00Z', '2027-03-03T02:00:00Z'] };
    expect(world.ask('POST', '/v1/jobs/orders/backfill', both)[0]).toBeLessThan(300);
    expect(offersIn(world).actions).toEqual(['dismiss']);
    expect(world.ask('GET', '/v1/jobs/orders?health=true')[1].actions).not.toContain('rerun');
  });

  // No other rerun may include the jobs of an active one, whereas a backfill only claims its own runs.
  it.each([
    ['a backfill of all', 0, 0, backfill],
    ['a backfill of all but one', 1, 1, backfill],
    ['a rerun of all but one', 1, 0, rerun],
  ])('of 30 runs, offers those that a plan would include during %s', (_, leftOut, expected, repeat) => {
    const world = afterFailures(['orders'], 30, { latest_only: false });
    const listed = (): { scheduled_at: string; actions: string[] }[] =>
      world.ask('GET', '/v1/not-repeated-runs')[1].runs;
    const times = listed().map((run) => run.scheduled_at);
    expect(times).toHaveLength(30);
    repeat(world, times.slice(leftOut).toReversed());
    const offered = listed().filter(({ actions }) => actions.includes('rerun'));
    // The button of a row names its run, which a plan leaves out while the job is running.
    expect(offered).toEqual([]);
    const named = { runs: [{ job: 'orders', scheduled_at: times[0] }] };
    expect(world.ask('POST', '/v1/reruns/plan', named)[1].steps).toEqual([]);
    expect(offersIn(world).actions.includes('rerun')).toBe(expected > 0);
    expect(world.ask('GET', '/v1/jobs/orders?health=true')[1].actions.includes('rerun')).toBe(expected > 0);
    expect(world.ask('POST', '/v1/reruns/plan', { not_repeated: true })[1].steps).toHaveLength(expected);
  });

  it('offers no rerun of a job that waits for its turn in the rerun of several jobs', () => {
    const world = afterFailures(copies);
    const { id: plan } = world.ask('POST', '/v1/reruns/plan', { not_repeated: true })[1];
    expect(world.ask('POST', '/v1/reruns', { not_repeated: true, plan, at_once: 1 })[0]).toBe(201);
    expect(offersIn(world).actions).toEqual(['dismiss']);
    for (const job of copies) expect(world.ask('GET', `/v1/jobs/${job}?health=true`)[1].actions).not.toContain('rerun');
  });

  it('counts the jobs and runs of a shared error', () => {
    const world = afterFailures(copies, 2, { latest_only: false });
    expect(offersIn(world).solution).toEqual({ actions: ['rerun'], job_count: 4, run_count: 8 });
  });

  it('has no rerun after its runs were dismissed', () => {
    const world = afterFailures(copies);
    world.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: { names: copies } });
    expect(offersIn(world)).toEqual({ solution: { actions: ['why'] }, actions: [] });
  });

  it('has no rerun for a manual run that has found no node, because it is not stored', () => {
    const world = new NightWorld('2027-03-01T12:00:00Z').save('orders', nightly);
    world.state.run('orders', []);
    expect(offersIn(world).solution).toEqual({ actions: ['why'] });
  });

  it('leaves out the jobs whose runs were dismissed', () => {
    const world = afterFailures(copies);
    world.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: { names: copies.slice(1) } });
    expect(offersIn(world).solution.runs).toMatchObject([{ job: 'copy-1' }]);
  });

  it.each([
    ['a viewer', [['viewer', '']], ['why'], []],
    ['a runner', [['runner', '']], ['rerun'], ['rerun']],
    [
      'an operator of other jobs',
      [
        ['viewer', ''],
        ['operator', 'other-'],
      ],
      ['why'],
      [],
    ],
  ] as const)('only has what %s may do', (_, roles, ofProblem, ofAllRuns) => {
    const { solution, actions } = offersIn(afterFailures(copies), ...roles);
    expect([solution.actions, actions]).toEqual([ofProblem, ofAllRuns]);
  });
});
