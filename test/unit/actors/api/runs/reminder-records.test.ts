import { describe, expect, it, vi } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { notDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { HOUR_MS, plansPath, ReminderWorld } from '../../../../support/api/reminder-world.ts';
import { startDuePlans } from '../../../../support/state/due-plans.ts';

const MINUTE_MS = 60_000;

const keysIn = (world: ReminderWorld, query: string): readonly string[] =>
  world.ask('GET', `${plansPath}?${query}`)[1].map(({ id }: { id: string }) => id);

describe('the record of a planned run', () => {
  it('keeps its attempts and its error after retention has deleted them', () => {
    const world = new ReminderWorld({ retries: 1, retention: { count: 1, age: null } });
    world.fails = (text) => text === 'ann';
    world.put('ann');
    world.pass(MINUTE_MS);
    const failure = { last_error: expect.stringContaining('status 502') };
    expect(world.read('ann')).toMatchObject({ phase: 'retrying', attempts: 1, ...failure });
    expect(Date.parse(world.read('ann').next_attempt_at)).toBe(world.state.nowMs - 1 + HOUR_MS);
    world.pass(HOUR_MS);
    for (let at = 0; at < 5; at += 1) world.put(`other-${at}`);
    world.pass(MINUTE_MS);
    expect(world.read('ann')).toMatchObject({ phase: 'not_done', attempts: 2, ...failure });
    expect(world.read('other-0')).toMatchObject({ phase: 'settled', attempts: 1 });
  });

  it('is listed by its phase, in pages', () => {
    const world = new ReminderWorld();
    world.fails = (text) => text.startsWith('bad');
    for (const key of ['bad-1', 'bad-2', 'good']) world.put(key);
    world.pass(MINUTE_MS);
    world.put('calling');
    world.put('later', '5h');
    world.start(MINUTE_MS);
    const phases = ['planned', 'running', 'not_done', 'settled'].map((phase) => keysIn(world, `phase=${phase}`));
    expect(phases).toEqual([['later'], ['calling'], ['bad-1', 'bad-2'], ['good']]);
    expect(keysIn(world, 'phase=all&after=bad-1&_end=2')).toEqual(['bad-2', 'calling']);
  });
});

describe('an identical request', () => {
  function withStoppedRun(at: (nowMs: number) => string): readonly [ReminderWorld, string] {
    const world = new ReminderWorld();
    const time = at(world.state.nowMs);
    expect(world.put('ann', time)[1].changed).toBe(true);
    world.ask('POST', '/v1/schedule-pauses', { until: '3m', hold_planned: true });
    world.pass(MINUTE_MS);
    world.ask('POST', '/v1/jobs/remind/stop', { all: true, waiting: true });
    for (const { id } of world.state.reader.list('schedulePauses')) world.ask('DELETE', `/v1/schedule-pauses/${id}`);
    return [world, time];
  }

  it("doesn't undo a stop, but a new time does", () => {
    const [world, time] = withStoppedRun((nowMs) => new Date(nowMs + MINUTE_MS).toISOString());
    for (const laterMs of [0, 2 * HOUR_MS]) {
      world.pass(laterMs);
      expect(world.put('ann', time)).toMatchObject([200, { phase: 'not_done', changed: false }]);
    }
    expect(world.called).toEqual([]);
    expect(world.put('ann', '5m')[1]).toMatchObject({ phase: 'planned', changed: true });
    world.pass(5 * MINUTE_MS);
    expect(world.called).toEqual(['ann']);
  });

  it('counts as new after ten minutes if its time is a duration', () => {
    const [world] = withStoppedRun(() => '1m');
    expect(world.put('ann')[1].changed).toBe(false);
    world.pass(10 * MINUTE_MS);
    expect(world.put('ann')[1].changed).toBe(true);
  });
});

describe('a cancellation', () => {
  it('by prefix starts none of the keys that its sweep has yet to reach, and spares later ones', () => {
    const world = new ReminderWorld();
    const runs = Array.from({ length: 1_000 }, (_, at) => ({ key: `z:${at}`, at: 'now', params: { text: 'old' } }));
    world.ask('PUT', `${plansPath}?create`, { runs });
    world.put('other');
    expect(world.api.request('DELETE', `${plansPath}?prefix=z:`)).toBeNull();
    for (const key of ['z:999', 'z:new']) world.put(key);
    world.pass(MINUTE_MS);
    expect(world.called.sort()).toEqual(['other', 'z:999', 'z:new']);
    expect(world.read('z:998')).toMatchObject({ state: 'cancelled', phase: 'settled' });
  });

  it('makes a running attempt the last one', () => {
    const world = new ReminderWorld({ retries: 3 });
    world.fails = () => true;
    world.put('ann');
    world.start(MINUTE_MS);
    expect(world.cancel('ann')).toMatchObject([409, { message: expect.stringContaining('It is the last one') }]);
    world.pass(1);
    world.pass(2 * HOUR_MS);
    expect([world.called, world.read('ann').state]).toEqual([['ann'], 'cancelled']);
  });

  it('names the new name of a renamed job', () => {
    const world = new ReminderWorld();
    world.put('ann');
    world.ask('POST', '/v1/jobs/remind/rename', { name: 'notify' });
    expect(world.cancel('ann')).toMatchObject([404, { message: 'job remind was renamed to notify' }]);
  });
});

it('a pause that holds planned runs also holds their reruns', () => {
  const world = new ReminderWorld();
  world.fails = () => true;
  for (const key of ['ann', 'bob']) world.put(key);
  world.pass(MINUTE_MS);
  world.fails = () => false;
  world.rerun();
  const [, { id }] = world.ask('POST', '/v1/schedule-pauses', { until: '2h', hold_planned: true });
  world.pass(HOUR_MS);
  expect(world.delivered).toEqual([]);
  world.ask('DELETE', `/v1/schedule-pauses/${id}`);
  world.pass(MINUTE_MS);
  expect(world.delivered).toEqual(['ann', 'bob']);
});

it('the record of a key follows its repetition, and says who has ended it', () => {
  const world = new ReminderWorld({ retries: 1, retention: { count: 1, age: null } });
  world.fails = (text) => text === 'ann';
  world.put('ann');
  for (const ms of [MINUTE_MS, HOUR_MS]) world.pass(ms);
  const first = world.read('ann');
  world.rerun();
  expect(world.read('ann')).toMatchObject({ phase: 'queued', at: first.at });
  world.start(1);
  expect(world.read('ann')).toMatchObject({ phase: 'running', attempts: 1, last_error: first.last_error });
  expect(world.read('ann').run).not.toBe(first.run);
  for (let at = 0; at < 5; at += 1) world.put(`other-${at}`);
  world.pass(MINUTE_MS);
  expect(world.read('ann')).toMatchObject({ phase: 'retrying', attempts: 1, next_attempt_at: expect.any(String) });
  expect([keysIn(world, 'phase=retrying'), keysIn(world, 'phase=not_done')]).toEqual([['ann'], []]);
  expect(world.ask('GET', '/v1/jobs/remind/planned-counts')[1]).toMatchObject({ waiting: 1, retrying: 1 });
  world.pass(HOUR_MS);
  expect(world.read('ann')).toMatchObject({ phase: 'not_done', attempts: 2 });
  expect(world.read('ann').ended_by).toBeUndefined();
  const [listed] = notDoneRuns(world.state.reader, jobName('remind'));
  const items = [{ job: jobName('remind'), works: listed ? [listed.purpose] : [], includesCounted: false }];
  const { nowMs } = world.state;
  world.state.apply({ type: 'dismiss', items, nowMs, by: { who: 'support', from: '', atMs: nowMs } });
  expect(world.read('ann')).toMatchObject({ phase: 'settled', ended_by: 'support' });
});

describe('retrying now', () => {
  const retryNow = (world: ReminderWorld, body = {}) => world.ask('POST', '/v1/jobs/remind/planned-retries', body)[1];

  it('starts each sleeping retry once, even if it fails again during the sweep', () => {
    const world = new ReminderWorld({ retries: 5 });
    world.fails = () => true;
    world.ask('PUT', `${plansPath}?create`, {
      runs: Array.from({ length: 450 }, (_, at) => ({ key: `k${at}`, at: '1m' })),
    });
    world.pass(MINUTE_MS);
    expect(retryNow(world)).toEqual({ retrying: 450, changed: true });
    world.state.apply(startDuePlans(world.state.reader, world.state.nowMs) ?? expect.fail('the first step is due'));
    world.state.assignAll();
    world.end(world.state.running('remind'));
    world.pass(MINUTE_MS);
    expect(world.called).toHaveLength(900);
  });

  it('can be limited to one key, and includes repetitions', () => {
    const world = new ReminderWorld({ retries: 1 });
    world.fails = () => true;
    for (const key of ['ann', 'bob']) world.put(key);
    world.pass(MINUTE_MS);
    expect(retryNow(world, { key: 'bob' })).toEqual({ retrying: 1, changed: true });
    world.pass(1);
    expect(retryNow(world, { key: 'bob' })).toEqual({ retrying: 0, changed: false });
    world.rerun();
    world.pass(1);
    world.fails = () => false;
    expect([world.called, retryNow(world).retrying]).toEqual([['ann', 'bob', 'bob', 'bob'], 2]);
    world.pass(1);
    expect(world.delivered.sort()).toEqual(['ann', 'bob']);
  });
});

it('a list that was only partly stored gets 504, and an untouched one 503', () => {
  const world = new ReminderWorld();
  const { writes } = world.api.services;
  const submit = writes.submit.bind(writes);
  const runs = Array.from({ length: 300 }, (_, at) => ({ key: `k${at}`, at: '1m' }));
  world.api.failNext = 'overloaded';
  expect([world.ask('PUT', `${plansPath}?create`, { runs })[0], keysIn(world, 'phase=all')]).toEqual([503, []]);
  vi.spyOn(writes, 'submit').mockImplementationOnce((command, done) =>
    submit(command, (outcome) => {
      world.api.failNext = 'overloaded';
      done(outcome);
    }),
  );
  const [status, { message }] = world.ask('PUT', `${plansPath}?create`, { runs });
  expect([status, message]).toEqual([504, expect.stringContaining('only the first 200')]);
  expect(keysIn(world, 'phase=all')).toHaveLength(200);
});
