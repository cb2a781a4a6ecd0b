import { expect, it } from 'vitest';
import { idOfStamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { HOUR_MS, ReminderWorld } from '../../../../support/api/reminder-world.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';

const keys = Array.from({ length: 70 }, (_, at) => `k${String(at).padStart(2, '0')}`);

/** All runs have failed with their retries. A rerun has begun, in which the first 60 fail again. */
function duringRerun(): ReminderWorld {
  const world = new ReminderWorld({ retries: 1 });
  for (const key of keys) world.put(key);
  world.fails = () => true;
  world.pass(60_000);
  world.pass(2 * HOUR_MS);
  world.fails = (key) => key < 'k60';
  world.rerun();
  return world;
}

it('planned runs that fail again hold up no other step of their rerun', () => {
  const world = duringRerun();
  expect(world.start(1)).toHaveLength(50);
  world.pass(1_000);
  expect(world.delivered.sort()).toEqual(keys.slice(60));
  world.pass(2 * HOUR_MS);
  expect(world.ask('GET', '/v1/reruns/1')[1]).toMatchObject({ state: 'finished', succeeded: 10, failed: 60 });
});

it('a planned run is not called after its cancellation was confirmed during a rerun', () => {
  const world = duringRerun();
  expect(world.cancel('k69')[0]).toBe(200);
  world.pass(1_000);
  expect(world.cancel('k00')[0]).toBe(200);
  world.fails = () => false;
  world.pass(2 * HOUR_MS);
  expect(world.delivered.sort()).toEqual(keys.slice(1, -1));
});

it('a cancellation also reaches the retry of a rerun that was stopped', () => {
  const world = duringRerun();
  world.pass(1_000);
  world.state.apply({ type: 'stopRerun', id: 1, nowNs: wallNsOf(world.state.nowMs) });
  expect(world.cancel('k00')[0]).toBe(200);
  world.fails = () => false;
  world.pass(2 * HOUR_MS);
  expect(world.delivered.sort()).toEqual(keys.slice(1));
});

it.each(['k00', 'k69'])('the key %s leads to the run of its rerun', (key) => {
  const world = duringRerun();
  world.pass(1_000);
  const attempt = world.state.attemptsOfJob('remind').findLast(({ input }) => input?.params.text === key);
  world.pass(2 * HOUR_MS);
  expect(attempt?.startedBy?.how).toBe('rerun');
  expect(world.read(key).run).toBe(attempt && idOfStamp(attempt.runStamp));
});

/** The run `a` has failed, and a minute later the run `b`. */
function afterOutage(): ReminderWorld {
  const world = new ReminderWorld();
  world.fails = () => true;
  for (const key of ['a', 'b']) {
    world.put(key);
    world.pass(60_000);
  }
  world.fails = () => false;
  return world;
}

it('the plan of a rerun names the keys', () => {
  const [, { steps }] = afterOutage().ask('POST', '/v1/reruns/plan', { not_repeated: true });
  expect(steps).toMatchObject([{ key: 'a' }, { key: 'b' }]);
});

it('a rerun ends the problem, although the latest failed run was cancelled instead', () => {
  const world = afterOutage();
  world.cancel('b');
  world.rerun();
  world.pass(1_000);
  expect(world.state.job('remind').status).toBe('success');
  expect(world.ask('GET', '/v1/problems')[1].causes).toEqual([]);
});

it('a key shows the success of a rerun that was recorded as lost at first', () => {
  const world = afterOutage();
  world.rerun();
  for (const attempt of world.start(1)) {
    world.state.finish(attempt, 'lost');
    world.state.finish(attempt, 'success');
  }
  expect(world.read('a').result).toBe('succeeded');
});

it('a run that has started cannot be moved, even by less than a second', () => {
  const world = new ReminderWorld();
  const { nowMs } = world.state;
  const moveTo = (afterMs: number) => world.put('a', new Date(nowMs + afterMs).toISOString())[0];
  moveTo(1_000);
  world.start(1_000);
  expect([moveTo(1_000), moveTo(1_800)]).toEqual([200, 409]);
});

/** Some runs have failed with their retries, and later ones sleep before a retry. */
function withSleepingRetries(failed: number, sleeping: number, latestOnly: boolean | null = null): ReminderWorld {
  const world = new ReminderWorld({ retries: 1, latestOnly });
  world.fails = () => true;
  for (let at = 0; at < failed; at += 1) world.put(`failed-${at}`);
  world.pass(60_000);
  world.pass(2 * HOUR_MS);
  for (let at = 0; at < sleeping; at += 1) world.put(`sleeping-${at}`);
  world.pass(60_000);
  world.fails = () => false;
  return world;
}

function chooseAll(world: ReminderWorld) {
  const listed: readonly Record<string, string>[] = world.ask('GET', '/v1/not-repeated-runs?limit=1000')[1].runs;
  return { runs: listed.map(({ job, scheduled_at, id }) => ({ job, scheduled_at, id })) };
}

it('a failed planned run is repeated while another one sleeps before a retry', () => {
  const world = withSleepingRetries(1, 1);
  expect(world.ask('POST', '/v1/reruns', chooseAll(world))[0]).toBe(201);
  world.pass(1_000);
  expect(world.delivered).toEqual(['failed-0']);
});

it.each([null, true])('a plan reads a few records for each failed run, with latest_only: %s', (latestOnly) => {
  const failed = 150;
  const world = withSleepingRetries(failed, 50, latestOnly);
  const { store } = world.state;
  for (const wish of [{ from: '00:00' }, { not_repeated: true }, chooseAll(world)]) {
    const before = store.reads + store.visits;
    const [, plan] = world.ask('POST', '/v1/reruns/plan', wish);
    expect(latestOnly ? plan.left_out[0].runs : plan.steps.length).toBeGreaterThanOrEqual(failed);
    expect(store.reads + store.visits - before).toBeLessThan(20 * failed);
  }
});

it('after a restore, the plan says that planned runs may have been sent', () => {
  const before = new ReminderWorld();
  before.put('running');
  before.put('due', '10m');
  before.start(60_000);
  const api = new ApiHarness();
  const { state } = api;
  state.nowMs = wallMs(before.state.nowMs + 2 * HOUR_MS);
  restoreBytes(state, backupBytes(before.state), (command) => state.apply(command));
  const plan = api.send('POST', '/v1/reruns/plan', { body: '{"not_repeated":true}' });
  expect(textOf(plan)).toContain('2 planned runs may have been sent or cancelled since the backup');
});
