import { expect, it } from 'vitest';
import { runListLimits } from '../../../../../actors/api/runs/limits.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

interface Run {
  readonly run?: string;
  readonly job: string;
  readonly state: string;
  readonly reason?: string;
  readonly after: readonly number[];
  readonly late_ms?: number;
  readonly delay?: string;
  readonly critical: boolean;
}
interface Chain {
  readonly answer: string;
  readonly from: string;
  readonly to: string;
  readonly complete: boolean;
  readonly runs: readonly Run[];
}

const day = (number: number, time: string): string => `2027-03-${number}T${time}:00Z`;
const minutes = (count: number): number => count * 60_000;

/** A night with extracts that two jobs wait for: shop (01:00) and bank (01:30) → load → report → mail. */
function startNight(): WhyWorld {
  const world = new WhyWorld(day(10, '00:00'));
  world.api.state.adoptRules();
  world.set('shop', { schedule: '0 0 1 * * *', timezone: 'UTC' });
  world.set('bank', { schedule: '0 30 1 * * *', timezone: 'UTC' });
  world.set('load', { after: { jobs: ['shop', 'bank'] } });
  world.set('report', { parent_job: 'load' });
  world.set('mail', { parent_job: 'report' });
  world.set('alert', { after: { jobs: ['load'], on: 'failure' } });
  return world;
}

/** Runs the jobs of one night. `loadMinutes`: how long the job `load` takes. */
function runNight(world: WhyWorld, date: number, loadMinutes = 10, outcome: 'success' | 'failed' = 'success'): void {
  world.run('shop', day(date, '01:00'), { tookMs: minutes(10) });
  world.run('bank', day(date, '01:30'), { tookMs: minutes(10) });
  const next = (name: string, tookMs: number, result: 'success' | 'failed' = 'success'): void => {
    world.api.state.assignAll(['n0']);
    world.finish(name, { tookMs, outcome: result });
  };
  next('load', minutes(loadMinutes), outcome);
  if (outcome === 'failed') {
    next('alert', 1_000);
    return;
  }
  next('report', minutes(5));
  next('mail', 1_000);
}

const runOf = (world: WhyWorld, job: string): string =>
  JSON.parse(textOf(world.api.send('GET', `/v1/executions?job=${job}`)))[0].run;

function chainOf(world: WhyWorld, run: string, headers = {}): Chain {
  const answer = world.api.send('GET', `/v1/runs/${run}/chain`, { headers });
  if (answer.status !== 200) throw new Error(textOf(answer));
  return JSON.parse(textOf(answer));
}

it('returns the same chain for each of its runs, with what was late and why', () => {
  const world = startNight();
  for (const date of [10, 11, 12]) runNight(world, date);
  runNight(world, 13, 48);
  const chains = ['shop', 'bank', 'load', 'report', 'mail'].map((job) => chainOf(world, runOf(world, job)));
  expect(new Set(chains.map((chain) => JSON.stringify(chain))).size).toBe(1);
  const [{ answer, from, to, runs } = chains[0] as Chain] = chains;
  expect([from, to]).toEqual([day(13, '01:00'), '2027-03-13T02:33:01Z']);
  expect(runs.map(({ job, after }) => [job, after])).toEqual([
    ['shop', []],
    ['bank', []],
    ['load', [0, 1]],
    ['report', [2]],
    ['mail', [3]],
  ]);
  expect(runs.map(({ critical }) => critical)).toEqual([false, true, true, true, true]);
  const delay = 'load took 48 min instead of 10 min';
  expect(runs.map(({ late_ms, delay }) => [late_ms, delay]).slice(2)).toEqual([
    [undefined, undefined],
    [minutes(38), delay],
    [minutes(38), delay],
  ]);
  expect(answer).toBe(`Finished at 02:33, 38 min later than usual, because ${delay}.`);
});

it('shows where the chain has stopped, and continues with the rerun', () => {
  const world = startNight();
  runNight(world, 10, 10, 'failed');
  const stopped = chainOf(world, runOf(world, 'shop'));
  expect(stopped.answer).toBe('load failed. report and mail did not run.');
  expect(stopped.runs.map(({ job, state, reason }) => [job, state, reason])).toEqual([
    ['shop', 'succeeded', undefined],
    ['bank', 'succeeded', undefined],
    ['load', 'failed', undefined],
    ['alert', 'succeeded', undefined],
    ['report', 'not_started', 'load failed'],
    ['mail', 'not_started', 'report did not run'],
  ]);
  world.clock(day(10, '07:00'));
  const [load] = JSON.parse(textOf(world.api.send('GET', '/v1/executions?job=load')));
  const body = JSON.stringify({ runs: [{ job: 'load', scheduled_at: load.scheduled_at }] });
  expect(world.api.send('POST', '/v1/reruns', { body }).status).toBe(201);
  const active = chainOf(world, runOf(world, 'shop'));
  expect(active.runs.slice(-3).map(({ job, state, reason }) => [job, state, reason])).toEqual([
    ['load', 'waiting', undefined],
    ['report', 'waiting', 'waits for load'],
    ['mail', 'waiting', 'waits for report'],
  ]);
  world.api.state.assignAll(['n0']);
  for (const job of ['load', 'report', 'mail']) {
    world.finish(job);
    world.api.state.assignAll(['n0']);
  }
  const repeated = chainOf(world, runOf(world, 'mail'));
  expect(repeated.runs.map(({ job }) => job)).toEqual(['shop', 'bank', 'load', 'alert', 'load', 'report', 'mail']);
  expect(repeated.answer).toMatch(/^Finished at 07:03/);
  const inTokyo = world.api.send('GET', `/v1/runs/${runOf(world, 'mail')}/chain?timezone=Asia/Tokyo`);
  expect(JSON.parse(textOf(inTokyo)).answer).toMatch(/^Finished at 1\d:03/);
});

it('shows the jobs that were skipped', () => {
  const world = startNight();
  const skippedAfter = (date: number, skip: () => void): string => {
    world.run('shop', day(date, '01:00'), { tookMs: minutes(10) });
    skip();
    world.run('bank', day(date, '01:30'), { tookMs: minutes(10) });
    world.api.state.assignAll([]);
    const { answer, runs } = chainOf(world, runOf(world, 'bank'));
    expect(answer).toBe('load, report and mail did not run.');
    const { state, reason = '' } = runs.find(({ job }) => job === 'load') ?? {};
    return `${state}: ${reason}`;
  };
  expect(skippedAfter(10, () => undefined)).toMatch(/^missed: no /);
  const pause = { selector: { names: ['load'] }, until: '1h', reason: 'upgrade' };
  const begin = () => world.api.send('POST', '/v1/schedule-pauses', { body: JSON.stringify(pause) });
  expect(skippedAfter(11, begin)).toMatch(/^skipped: .*upgrade/);
  world.set('load', { after: { jobs: ['shop', 'bank'] }, concurrency: 'forbid' });
  expect(skippedAfter(12, () => world.runManually('load', day(12, '01:20')))).toMatch(/^missed: /);
});

it('still contains all runs after a job was renamed', () => {
  const world = startNight();
  runNight(world, 10);
  const run = runOf(world, 'load');
  const jobsOf = () => chainOf(world, run).runs.map(({ job }) => job);
  const before = jobsOf();
  for (const name of ['shop', 'load'])
    world.api.send('POST', `/v1/jobs/${name}/rename`, { body: JSON.stringify({ name: `new-${name}` }) });
  expect(jobsOf()).toEqual(before.map((job) => (job === 'shop' || job === 'load' ? `new-${job}` : job)));
});

it('leaves out jobs that the user may not see', () => {
  const world = startNight();
  runNight(world, 10);
  const headers = personWithRoles(world.api, ['viewer', 'load'], ['viewer', 'report']);
  expect(chainOf(world, runOf(world, 'load'), headers).runs.map(({ job }) => job)).toEqual(['load', 'report']);
  expect(() => chainOf(world, runOf(world, 'shop'), headers)).toThrow('run_not_found');
  for (const job of ['load', 'report'])
    expect(world.api.send('GET', `/v1/runs/${runOf(world, job)}`, { headers }).status).toBe(200);
});

it('returns a limited number of runs', () => {
  const world = new WhyWorld(day(10, '00:00'));
  world.api.state.adoptRules();
  const state = world.api.state;
  state.setJob('root');
  for (let at = 0; at < runListLimits.chainRuns; at += 1)
    state.setJob(`child${at}`, { schedule: '', parentJob: 'root' });
  world.run('root', day(10, '01:00'));
  state.assignAll(['n0']);
  const chain = chainOf(world, runOf(world, 'child7'));
  expect([chain.complete, chain.runs.length]).toEqual([false, runListLimits.chainRuns]);
});

it('reports a job as blocked, not as waiting, if one of its parents has failed', () => {
  const world = startNight();
  runNight(world, 10);
  world.run('shop', day(11, '01:00'));
  const states = (job: string) => chainOf(world, runOf(world, job)).runs.map((run) => `${run.job} ${run.state}`);
  expect(states('shop')).toEqual(['shop succeeded', 'load waiting', 'report waiting', 'mail waiting']);
  world.run('bank', day(11, '01:30'), { outcome: 'failed' });
  const stopped = ['shop succeeded', 'bank failed', 'load not_started', 'report not_started', 'mail not_started'];
  expect([states('shop'), states('bank')]).toEqual([stopped, stopped]);
  // The failure of the previous night doesn't block the next one.
  world.run('shop', day(12, '01:00'));
  expect(states('shop')).not.toContain('bank failed');
});

it('lists the nights of a chain side by side, including one that has stopped before the job', () => {
  const world = startNight();
  const read = (query = '', headers = {}) => {
    const answer = world.api.send('GET', `/v1/jobs/report/chains${query}`, { headers });
    return { status: answer.status, ...JSON.parse(textOf(answer)) };
  };
  expect(read()).toEqual({ status: 200, neighbours: [] });
  for (let date = 10; date < 20; date += 1) runNight(world, date, 10, date === 19 ? 'failed' : 'success');
  type Night = { readonly from: string; readonly selected: boolean; readonly states: Record<string, string> };
  const days = (nights: readonly Night[]): string =>
    nights.map(({ from, selected }) => from.slice(8, 10) + (selected ? '*' : '')).join(' ');
  const latest = read();
  expect(days(latest.neighbours)).toBe('13 14 15 16 17 18 19*');
  expect(latest.chain.answer).toBe('load failed. report and mail did not run.');
  expect(latest.neighbours.slice(-2).map(({ states }: Night) => states.report)).toEqual(['succeeded', 'not_started']);
  expect(days(read(`?run=${latest.neighbours[0].run}`).neighbours)).toBe('10 11 12 13* 14 15 16');
  expect(read('?run=nothing')).toMatchObject({ status: 404, code: 'run_not_found' });
  const limited = read('', personWithRoles(world.api, ['viewer', 'rep']));
  expect(Object.keys(limited.neighbours[0].states)).toEqual(['report']);
});
