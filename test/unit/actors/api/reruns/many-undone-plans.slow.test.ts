import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { limits as foldLimits } from '../../../../../src/state/reruns/fold-plans.ts';
import { rerunLimits } from '../../../../../src/state/reruns/limits.ts';
import { countUndoneBefore, limits } from '../../../../../src/state/runs/not-done/undone-plans.ts';
import { HOUR_MS, ReminderWorld } from '../../../../support/api/reminder-world.ts';

const FAILED = 230;
const keys = Array.from({ length: FAILED }, (_, at) => `k${at}`);

beforeEach(() => {
  const lists = { ...limits };
  const reruns = { ...rerunLimits };
  Object.assign(limits, { undonePlansAtOnce: 10 });
  const folds = { ...foldLimits };
  Object.assign(foldLimits, { sampledSteps: 3, concurrentFurtherRuns: 40 });
  Object.assign(rerunLimits, { notableSteps: 5 });
  return () => {
    Object.assign(limits, lists);
    Object.assign(foldLimits, folds);
    Object.assign(rerunLimits, reruns);
  };
});

function afterOutage(fields: ConstructorParameters<typeof ReminderWorld>[0] = {}): ReminderWorld {
  const world = new ReminderWorld(fields);
  for (const [at, key] of keys.entries()) world.put(key, `${1 + at * 777}ms`);
  world.fails = () => true;
  world.pass(HOUR_MS);
  world.fails = () => false;
  return world;
}

function startRerun(world: ReminderWorld, query = '?fold=true') {
  const [, plan] = world.ask('POST', `/v1/reruns/plan${query}`, { not_repeated: true });
  expect(world.ask('POST', `/v1/reruns${query}`, { not_repeated: true, plan: plan.id })[0]).toBe(201);
  return plan;
}

const undone = (world: ReminderWorld): number => world.ask('GET', '/v1/not-repeated-runs?limit=0')[1].total;
const progress = (world: ReminderWorld) => world.ask('GET', '/v1/reruns')[1][0];

describe('a rerun of many planned runs', () => {
  it('repeats each once, and only stores the first steps', () => {
    const world = afterOutage();
    expect(startRerun(world)).toMatchObject({
      steps: { length: 3 },
      further_runs: [{ job: 'remind', runs: FAILED - 3 }],
    });
    expect(world.start(1)).toHaveLength(40);
    world.pass(1);
    expect(world.delivered.toSorted()).toEqual(keys.toSorted());
    expect(progress(world)).toMatchObject({ state: 'finished', total: FAILED, succeeded: FAILED });
    expect([undone(world), world.state.reader.list('rerunSteps').length]).toEqual([0, 3]);
  });

  it('lists each step for a released client, unless they are too many for a rerun', () => {
    const world = afterOutage();
    expect(world.ask('POST', '/v1/reruns/plan', { not_repeated: true })[1].steps).toHaveLength(FAILED);
    Object.assign(rerunLimits, { rerunSteps: 100 });
    expect(startRerun(world, '').further_runs).toEqual([{ job: 'remind', runs: FAILED - 3 }]);
  });

  it('leaves out what is cancelled meanwhile, and tries what fails again only once', () => {
    const world = afterOutage();
    startRerun(world);
    world.cancel('k200');
    world.fails = (text) => text.endsWith('7');
    world.pass(1);
    expect(progress(world)).toMatchObject({ state: 'finished', succeeded: FAILED - 24, failed: 23, cancelled: 1 });
    expect([world.called.length, undone(world)]).toEqual([2 * FAILED - 1, 23]);
    expect(world.state.reader.list('rerunSteps')).toHaveLength(3 + 5);
  });

  it("doesn't double the runs that a stopped rerun still has", () => {
    const world = afterOutage();
    startRerun(world);
    world.start(1);
    world.ask('DELETE', '/v1/reruns/1');
    startRerun(world);
    world.pass(1);
    expect(world.delivered.toSorted()).toEqual(keys.toSorted());
  });

  it('ends if its job is disabled, and the runs stay listed', () => {
    const world = afterOutage();
    startRerun(world);
    world.start(1);
    world.ask('POST', '/v1/jobs/remind/toggle');
    world.pass(1);
    expect(progress(world)).toMatchObject({ state: 'finished', succeeded: 40, cancelled: FAILED - 40 });
    expect(undone(world)).toBe(FAILED - 40);
  });
});

describe('a long list of planned runs that are not done', () => {
  it('is counted up to any time', () => {
    const { reader } = afterOutage().state;
    const times = reader.list('undonePlans').map(({ atMs }) => atMs);
    for (const untilMs of times.flatMap((atMs) => [atMs, atMs + 1]))
      expect(countUndoneBefore(reader, jobName('remind'), untilMs)).toBe(times.filter((atMs) => atMs < untilMs).length);
  });

  it('follows its job through a rename, a deletion and the undo, without being written', () => {
    const world = afterOutage();
    const stored = world.state.reader.list('undonePlans');
    expect(world.ask('POST', '/v1/jobs/remind/rename', { name: 'nudge' })[0]).toBe(200);
    const by = { who: 'ann', from: '', atMs: world.state.nowMs };
    world.state.apply({ type: 'deleteJob', name: jobName('nudge'), by, keepsFormer: true });
    expect(undone(world)).toBe(0);
    expect(world.ask('DELETE', '/v1/jobs/nudge/planned-runs/k5')[0]).toBe(200);
    expect(world.state.reader.list('deletedWork').flatMap(({ runs }) => runs)).toEqual([]);
    const [deletion] = world.ask('GET', '/v1/jobs/nudge/changes')[1];
    expect(world.ask('POST', `/v1/jobs/nudge/changes/${deletion.id}/undo`)[0]).toBeLessThan(300);
    expect(world.ask('GET', '/v1/not-repeated-runs?limit=1')[1]).toMatchObject({
      total: FAILED - 1,
      runs: [{ job: 'nudge' }],
    });
    expect(world.state.reader.list('undonePlans')).toEqual(stored.toSpliced(5, 1));
  });

  it('forgets a removed node in steps', () => {
    const world = new ReminderWorld();
    const { state } = world;
    for (const key of keys) world.put(key, '1ms');
    state.nowMs = wallMs(state.nowMs + 1);
    state.startPlans();
    state.assignAll(['n0', 'n1']);
    for (const attempt of state.running('remind')) state.finish(attempt, attempt.node === 'n0' ? 'success' : 'failed');
    expect(undone(world)).toBe(FAILED);
    state.apply({ type: 'releaseNode', node: nodeName('n1'), nowMs: state.nowMs });
    expect(undone(world)).toBe(FAILED - 200);
    world.pass(1);
    expect(undone(world)).toBe(0);
  });

  it('is settled in steps by a success with latest_only', () => {
    const world = afterOutage({ latestOnly: true });
    expect(undone(world)).toBe(FAILED);
    world.put('last');
    for (const attempt of world.start(HOUR_MS)) world.state.finish(attempt, 'success');
    expect(undone(world)).toBe(FAILED - 200);
    world.pass(1);
    expect([undone(world), world.state.reader.list('undoneTimes')]).toEqual([0, []]);
  });
});
