import { describe, expect, it } from 'vitest';
import { HOUR_MS, plansPath, ReminderWorld } from '../../../../support/api/reminder-world.ts';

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
  it('covers all keys with a prefix, although the response only has the first page', () => {
    const world = new ReminderWorld();
    const runs = Array.from({ length: 1_005 }, (_, at) => ({ key: `z:${at}`, at: '1m' }));
    for (const part of [runs.slice(0, 1_000), runs.slice(1_000)])
      world.ask('PUT', `${plansPath}?create`, { runs: part });
    world.put('other');
    const [, page] = world.ask('DELETE', `${plansPath}?prefix=z:`);
    world.pass(MINUTE_MS);
    expect([page.length, world.called]).toEqual([1_000, ['other']]);
    expect(world.ask('DELETE', `${plansPath}?prefix=z:&after=${page.at(-1).cursor}`)[1]).toHaveLength(5);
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
