import { describe, expect, it } from 'vitest';
import { noteRepetitionsOf } from '../../../../../actors/api/reruns/repetitions.ts';
import { jobName } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';

/** The job b has failed, and then an admin has paused its child c. Requests come from a runner of these jobs. */
function withPausedStep(prefixes: readonly string[]) {
  const world = new NightWorld('2027-03-01T00:00Z');
  const { api } = world;
  world.ask('PUT', '/v1/settings', { timezone: 'UTC' });
  world.save('b', { schedule: '0 0 1 * * *' }).save('b2', { parent_job: 'b' }).save('c', { parent_job: 'b2' });
  world.behaviour = () => ({ fails: true });
  world.pass(120);
  world.behaviour = () => undefined;
  const [, pause] = world.ask('POST', '/v1/schedule-pauses', {
    selector: { names: ['c'] },
    until: '2027-03-01T12:00:00Z',
  });
  const headers = personWithRoles(api, ...prefixes.map((prefix) => ['runner', prefix] as const));
  api.services.writes.onBehalfOf = (by) => {
    api.signature = { by };
    return api.services.writes;
  };
  const post = (path: string, body: object) =>
    JSON.parse(textOf(api.send('POST', path, { headers, body: JSON.stringify(body) })));
  const started = (): readonly string[] => {
    const early = world.pass(1);
    world.state.startPlans();
    return [...early, ...world.pass(10)].map((line) => line.split(' ')[0] ?? '');
  };
  return { post, started, resume: () => world.resume(pause.id) };
}

describe.each([
  ['/v1/jobs/b/run', {}],
  ['/v1/jobs/b/planned-runs', { at: '1m' }],
  ['/v1/bulk-changes', { action: 'run', names: ['b'] }],
  ['/v1/jobs/b/run-failed', {}],
  ['/v1/jobs/b/backfill', { due_times: ['2027-03-01T01:00:00Z'] }],
  ['/v1/reruns', { runs: [{ job: 'b', scheduled_at: '2027-03-01T01:00:00Z' }] }],
])('after %s, a paused step', (path, body) => {
  it('waits for the end of its pause if the requester may not run it', () => {
    const { post, started, resume } = withPausedStep(['b']);
    post(path, body);
    expect(started()).toEqual(['b', 'b2']);
    resume();
    expect(started()).toEqual(['c']);
  });

  it('starts if the requester may run it', () => {
    const { post, started } = withPausedStep(['b', 'c']);
    post(path, body);
    expect(started()).toEqual(['b', 'b2', 'c']);
  });
});

describe('a plan', () => {
  it('counts the runs of jobs that the requester may not see', () => {
    const plan = withPausedStep(['b']).post('/v1/reruns/plan', { not_repeated: true });
    expect(plan).toMatchObject({ following_runs: [{ job: 'b2' }], hidden_runs: 1 });
    expect(JSON.stringify(plan)).not.toContain('"c"');
  });

  const daily = { schedule: '0 0 1 * * *' };
  const diamond = {
    a: daily,
    b: { parent_job: 'a' },
    c: { parent_job: 'a' },
    c2: { parent_job: 'c' },
    d: { after: { jobs: ['b', 'c2'], within: '168h' } },
  };
  // The Monday of the weekly parent is the closest for several cycles of the other one.
  const shared = {
    a: { schedule: '0 0 1 1,2,3 * *' },
    b: { schedule: '0 0 1 * * 1' },
    d: { after: { jobs: ['a', 'b'], within: '168h' } },
    e: { parent_job: 'd' },
  };
  it.each([
    ['the failed start of a diamond', diamond, 'a', { not_repeated: true }, 12],
    ['a failed branch', diamond, 'c', { not_repeated: true, latest: true }, 2],
    ['a step that has succeeded', diamond, '', { step: { job: 'a', for: '2027-03-02' } }, 4],
    ['a result that several cycles share', shared, 'b', { not_repeated: true }, 6],
  ])('for %s lists each run that follows', (_, jobs, failing, wish, count) => {
    const world = new NightWorld('2027-03-01T00:00Z');
    for (const [name, settings] of Object.entries(jobs)) world.save(name, settings);
    world.behaviour = (job) => ({ fails: job === failing });
    world.until('2027-03-03T12:00Z');
    world.behaviour = () => undefined;
    const plan = world.rerun(wish);
    const runs: readonly Record<string, string>[] = [...plan.steps, ...plan.following_runs];
    const shown = runs.map(({ job, scheduled_at, cycle_at = scheduled_at }) => `${job} ${cycle_at?.slice(5, 10)}`);
    const started = world.pass(60).map((line) => line.split(' ', 2).join(' '));
    expect(shown.sort()).toEqual(started.sort());
    expect(plan.following_runs).toHaveLength(count);
  });

  it("the child's blocked runs say which of them were repeated", () => {
    const world = new NightWorld('2027-03-01T00:00Z');
    world.save('a', { schedule: '0 0 1 * * *' }).save('b', { parent_job: 'a' });
    world.behaviour = (job) => ({ fails: job === 'a' });
    world.until('2027-03-02T12:00Z');
    world.behaviour = () => undefined;
    world.rerun({ runs: [{ job: 'a', scheduled_at: '2027-03-01T01:00:00Z' }] });
    world.until('2027-03-03T12:00Z');
    const [, [second, first]] = world.ask('GET', '/v1/executions?job=b&state=missed');
    expect(first).toMatchObject({
      from: '2027-03-01T01:00:00Z',
      repeated_by: { state: 'succeeded' },
      repeated_runs: 1,
    });
    expect(second).toMatchObject({ from: '2027-03-02T01:00:00Z', blocked: true });
    expect(second.repeated_by).toBeUndefined();
    const [one, other] = world.api.services.state.notes(jobName('b'));
    const both = one && other && { ...one, toMs: other.toMs, count: 2 };
    expect(both && noteRepetitionsOf(world.api.services, jobName('b'))(both)).toMatchObject({ repeated_runs: 1 });
  });

  it("the child's history says which night each of its repeated runs was for", () => {
    const world = new NightWorld('2027-03-01T00:00Z');
    world.save('a', { schedule: '0 0 1 * * *' }).save('b', { parent_job: 'a' });
    world.behaviour = (job) => ({ fails: job === 'a' });
    world.until('2027-03-02T12:00Z');
    world.behaviour = () => undefined;
    world.rerun({ not_repeated: true });
    world.until('2027-03-03T12:00Z');
    const [, runs] = world.ask('GET', '/v1/executions?job=b');
    const nights = runs.map(({ cycle_at }: { cycle_at?: string }) => cycle_at);
    expect(nights).toEqual([undefined, '2027-03-02T01:00:00Z', '2027-03-01T01:00:00Z']);
  });
});
