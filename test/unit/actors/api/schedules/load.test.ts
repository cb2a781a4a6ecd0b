import { beforeEach, expect, it, vi } from 'vitest';
import { JobLoads } from '../../../../../actors/api/schedules/job-loads.ts';
import { jobName } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';
import { matchNodes } from '../../../../support/state/fleet-jobs.ts';

const minute = 60_000;
let world: WhyWorld;

/** Three jobs of 20 minutes are due at 02:00. After `extract`, `load` runs for 10 minutes. */
beforeEach(() => {
  world = new WhyWorld('2027-03-10T00:00:00Z');
  world.api.state.adoptRules();
  world.apply({ type: 'setPool', name: 'db', size: 3 });
  const timing = { schedule: '0 0 2 * * *', timezone: 'UTC' };
  for (const name of ['extract', 'backup', 'rates']) world.set(name, { ...timing, owner: 'data', pool: 'db' });
  world.set('load', { parent_job: 'extract' });
  world.set('tick', { schedule: '@every 10s' });
  for (const day of ['10', '11']) {
    for (const name of ['extract', 'backup', 'rates'])
      world.run(name, `2027-03-${day}T02:00:00Z`, { tookMs: 20 * minute });
    world.api.state.assignAll(['n0']);
    world.finish('load', { tookMs: 10 * minute });
  }
  world.clock('2027-03-11T20:00:30Z');
});

function send(method: string, path: string, body?: object, headers = {}) {
  const answer = world.api.send(method, path, { headers, ...(body && { body: JSON.stringify(body) }) });
  return { status: answer.status, json: JSON.parse(textOf(answer)) };
}

/** The steps of five minutes in which this number of attempts is active, as times of day. */
const stepsWith = (runs: readonly number[], count: number): string[] =>
  runs.flatMap((active, step) =>
    active === count ? [new Date(Date.UTC(2027, 2, 11, 20, step * 5)).toISOString().slice(11, 16)] : [],
  );

it('returns the expected number of active attempts, busy nodes and pools', () => {
  const { json } = send('GET', '/v1/forecast/load');
  expect([json.from, json.step_seconds, json.nodes]).toEqual(['2027-03-11T20:00:00Z', 300, 1]);
  // `tick` is always active.
  expect(stepsWith(json.runs, 4)).toEqual(['02:00', '02:05', '02:10', '02:15']);
  expect(stepsWith(json.runs, 2)).toEqual(['02:20', '02:25']);
  expect(Math.max(...json.busy_nodes)).toBe(1);
  expect(json.pools).toMatchObject([{ name: 'db', size: 3 }]);
  expect(json.peak).toEqual({ at: '2027-03-12T02:00:00Z', runs: 4 });
});

it('shows a full pool, and the runs that wait for it', () => {
  world.apply({ type: 'setPool', name: 'db', size: 2 });
  const [pool] = send('GET', '/v1/forecast/load').json.pools;
  expect([Math.max(...pool.runs), Math.max(...pool.waiting)]).toEqual([2, 1]);
});

it('counts only the nodes that match a job', () => {
  for (const name of ['load', 'extract', 'backup', 'rates', 'tick']) world.delete(name);
  world.setNodes({ w1: 'alive', w2: 'alive' }, { role: 'web', zone: 'eu' });
  for (const tags of [{ role: 'web' }, { zone: 'eu' }])
    world.set(`by-${Object.keys(tags)}`, { schedule: '@hourly', tags });
  const { json } = send('GET', '/v1/forecast/load');
  expect([json.nodes, json.matching_nodes, Math.max(...json.busy_nodes)]).toEqual([3, 2, 2]);
});

it('forecasts what then runs: short jobs in every minute, and long ones that wait for their pool', () => {
  for (const name of ['load', 'extract', 'backup', 'rates', 'tick']) world.delete(name);
  const jobs = [
    ...Array.from({ length: 12 }, (_, at) => ({
      name: `short-${at}`,
      schedule: `${at * 5} * * * * *`,
      tookMs: 5_000,
      pool: '',
    })),
    ...Array.from({ length: 6 }, (_, at) => ({
      name: `long-${at}`,
      schedule: '0 5 * * * *',
      tookMs: 5 * minute,
      pool: 'db',
    })),
  ];
  const fromMs = Date.parse('2027-03-11T22:00:00Z');
  const iso = (atMs: number): string => new Date(atMs).toISOString();
  for (const [at, { name, tookMs, ...fields }] of jobs.entries()) {
    world.set(name, { ...fields, timezone: 'UTC' });
    world.runManually(name, iso(fromMs - (100 - at * 5) * minute));
    world.finish(name, { tookMs });
  }
  world.clock(iso(fromMs));
  const { json: forecast } = send('GET', '/v1/forecast/load');

  // The state machine decides when the pool lets a run start. Every five seconds, the active attempts are counted.
  const peaks = { runs: [0, 0, 0, 0], pool: [0, 0, 0, 0] };
  let active: typeof jobs = [];
  for (let second = 0; second < 20 * 60; second += 5) {
    const nowMs = world.clock(iso(fromMs + second * 1_000));
    for (const { name, tookMs } of active)
      for (const record of world.running(name))
        if (Number(record.startedAtNs / 1_000_000n) + tookMs <= nowMs) world.finish(name, { tookMs }, record);
    const short = `short-${(second % 60) / 5}`;
    world.launch(short, iso(nowMs));
    if (second === 300) for (const { name, pool } of jobs) if (pool !== '') world.launch(name, iso(nowMs));
    if (second >= 300) world.assign(iso(nowMs));
    const mayRun = (job: (typeof jobs)[number]): boolean =>
      active.includes(job) || job.pool !== '' || job.name === short;
    active = jobs.filter((job) => mayRun(job) && world.running(job.name).length > 0);
    const step = Math.floor(second / 300);
    peaks.runs[step] = Math.max(peaks.runs[step] ?? 0, active.length);
    peaks.pool[step] = Math.max(peaks.pool[step] ?? 0, active.filter(({ pool }) => pool !== '').length);
  }
  expect(peaks).toEqual({ runs: [1, 4, 4, 1], pool: [0, 3, 3, 0] });
  expect({ runs: forecast.runs.slice(0, 4), pool: forecast.pools[0].runs.slice(0, 4) }).toEqual(peaks);
});

it('lists the jobs of a period, with those that run after them', () => {
  const { json } = send('GET', '/v1/forecast/jobs?from=2027-03-12T01:00:00Z&to=2027-03-12T03:00:00Z');
  expect(json.map(({ job }: { job: string }) => job)).toEqual(['extract', 'backup', 'rates', 'tick']);
  expect(json[0]).toMatchObject({ at: '2027-03-12T02:00:00Z', duration_ms: 30 * minute, followers: 1, pool: 'db' });
  expect(send('GET', '/v1/forecast/jobs?from=2027-03-12T01:00:00Z&to=2027-03-12T01:00:00Z').status).toBe(400);
});

const newLoads = () =>
  new JobLoads(
    world.api.state.reader,
    () => 'all',
    (_, turn) => {
      turn();
      return () => undefined;
    },
  );

it("doesn't count a changed instance in addition to its job", () => {
  const loads = newLoads();
  world.api.state.setJob('dump', { perNode: true, schedule: '@daily' });
  const sizes: number[] = [];
  loads.read(({ size }) => sizes.push(size));
  matchNodes(world.api.state, 'dump', { matched: ['a1'] });
  loads.changed([jobName('dump@a1')]);
  loads.read(({ size }) => sizes.push(size));
  expect(sizes).toEqual([sizes[0], sizes[0]]);
});

it('takes into account on how many nodes untagged jobs run now', () => {
  const loads = newLoads();
  const nodesOf = (job: string): number | undefined => {
    let found: number | undefined;
    loads.read((all) => {
      found = all.get(jobName(job))?.maxNodes;
    });
    return found;
  };
  for (const untagged of ['one', 'all', 'one'] as const) {
    world.apply({ type: 'setUntagged', untagged });
    expect(nodesOf('backup')).toBe(untagged === 'one' ? 1 : Number.MAX_SAFE_INTEGER);
  }
});

it('does not list a job whose only due time has passed', () => {
  const due = '2027-03-11T20:10:00Z';
  world.set('once', { schedule: `@at ${due}` });
  const listed = (): string[] =>
    send('GET', '/v1/forecast/jobs?from=2027-03-11T20:00:00Z').json.map(({ job }: { job: string }) => job);
  expect(listed()).toContain('once');
  world.run('once', due);
  expect(listed()).not.toContain('once');
});

it('does not count jobs that are paused after failures', () => {
  const peak = (): number => send('GET', '/v1/forecast/load').json.peak.runs;
  const pausing = { schedule: '0 0 2 * * *', timezone: 'UTC', pause_after_failures: 1 };
  world.set('backup', pausing);
  expect(peak()).toBe(4);
  world.run('backup', '2027-03-11T20:00:00Z', { outcome: 'failed' });
  expect(peak()).toBe(3);
  world.api.state.run('backup');
  world.finish('backup', { tookMs: 20 * minute });
  expect(peak()).toBe(4);
});

it('does not count disabled jobs that run after others', () => {
  const steps = () => stepsWith(send('GET', '/v1/forecast/load').json.runs, 2);
  expect(steps()).toEqual(['02:20', '02:25']);
  world.set('load', { parent_job: 'extract', disabled: true });
  expect(steps()).toEqual([]);
});

it('spreads jobs, compares the peaks, and returns schedules for one bulk change', () => {
  const jobs = ['extract', 'backup', 'rates', 'tick', 'load', 'nothing'];
  const { json: plan } = send('POST', '/v1/forecast/plan', { jobs, spread_minutes: 60 });
  expect([plan.before.peak.runs, plan.after.peak.runs]).toEqual([4, 2]);
  expect(plan.moves).toEqual([
    { job: 'backup', minutes: 30, before: '0 0 2 * * *', after: '0 30 2 * * *' },
    { job: 'rates', minutes: 50, before: '0 0 2 * * *', after: '0 50 2 * * *' },
  ]);
  expect(plan.problems.map(({ job }: { job: string }) => job)).toEqual(['tick', 'load', 'nothing']);
  const { json: change } = send('POST', '/v1/bulk-changes', { action: 'change', each: plan.each });
  expect(world.api.state.job('rates').schedule).toBe('0 50 2 * * *');
  expect(send('GET', '/v1/forecast/load').json.peak.runs).toBe(2);
  world.api.uuid = '2de66b1e';
  expect(send('POST', `/v1/bulk-changes/${change.id}/undo`).status).toBe(202);
  expect(send('GET', '/v1/forecast/load').json.peak.runs).toBe(4);
});

it('moves jobs by a fixed time', () => {
  const { json } = send('POST', '/v1/forecast/plan', { jobs: ['backup'], move_minutes: -30 });
  expect(json.each).toEqual({ backup: { schedule: '0 30 1 * * *' } });
  expect(json.after.peak.runs).toBe(3);
});

it('moves an abbreviation within the time zone of the job', () => {
  world.set('daily', { schedule: '@daily', timezone: 'America/New_York' });
  const { json } = send('POST', '/v1/forecast/plan', { jobs: ['daily'], move_minutes: 90 });
  expect(json.each).toEqual({ daily: { schedule: '0 30 1 * * *' } });
});

it('leaves out jobs that do not have to move', () => {
  world.set('backup', { schedule: '@daily', timezone: '' });
  const { json } = send('POST', '/v1/forecast/plan', { jobs: ['backup'], spread_minutes: 60 });
  expect([json.moves, json.each]).toEqual([[], {}]);
});

it('lists the jobs that are getting slower', () => {
  for (let day = 12; day < 24; day += 1)
    world.run('rates', `2027-03-${day}T02:00:00Z`, { tookMs: (day < 20 ? 20 : 30) * minute });
  expect(send('GET', '/v1/forecast/load').json.slower).toEqual([
    { job: 'rates', owner: 'data', before_ms: 20 * minute, now_ms: 30 * minute },
  ]);
});

it.each([
  [{ jobs: [], move_minutes: 5 }, 'jobs must contain at least one job'],
  [{ jobs: ['backup'] }, 'the body must contain either move_minutes or spread_minutes'],
])('refuses %j', (body, message) => {
  expect(send('POST', '/v1/forecast/plan', body)).toMatchObject({
    status: 400,
    json: { code: 'load_plan_invalid', message },
  });
});

it('only lists and moves jobs that the user may see', () => {
  const headers = personWithRoles(world.api, ['operator', 'back']);
  expect(send('GET', '/v1/forecast/jobs', undefined, headers).json).toHaveLength(1);
  const { json } = send('POST', '/v1/forecast/plan', { jobs: ['rates'], move_minutes: 5 }, headers);
  expect([json.moves, json.problems]).toEqual([[], [{ job: 'rates', problem: 'does not exist' }]]);
});

it('reads a one-time job only for a period in which it is due', () => {
  world.set('later', { schedule: '@at 2027-03-14T20:10:00Z' });
  const read = vi.spyOn(world.api.state.reader, 'job');
  const listed = (from: string): string[] =>
    send('GET', `/v1/forecast/jobs?from=${from}`).json.map(({ job }: { job: string }) => job);
  expect(listed('2027-03-11T20:00:00Z')).not.toContain('later');
  expect(read).not.toHaveBeenCalledWith('later');
  expect(listed('2027-03-14T20:00:00Z')).toContain('later');
  expect(read).toHaveBeenCalledWith('later');
});
