import { describe, expect, it } from 'vitest';
import { eventSchema } from '../../../../../actors/api/server/events/event-schema.ts';
import { changeEvent, messageOf } from '../../../../../actors/api/server/events/event-texts.ts';
import { jobName, logIndex, wallMs } from '../../../../../src/common/units.ts';
import { decodeChanges, encodeChanges } from '../../../../../src/state/machine/change-messages.ts';
import { resolvePlaceholders } from '../../../../../src/state/runs/placeholders/run-placeholders.ts';
import { planOfKey } from '../../../../../src/state/runs/planned/find-plan.ts';
import { errorsOf, openApi } from '../../../../support/api/openapi.ts';
import { HOUR_MS, plansPath, ReminderWorld } from '../../../../support/api/reminder-world.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';

const DAY_MS = 24 * HOUR_MS;
const keys = (count: number, prefix = 'k'): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${String(at).padStart(4, '0')}`);

/** Returns a world in which these runs have failed once. */
function afterFailure(failing: readonly string[], fields: ConstructorParameters<typeof ReminderWorld>[0] = {}) {
  const world = new ReminderWorld(fields);
  world.fails = () => true;
  for (const key of failing) {
    world.put(key);
    world.pass(60_000);
  }
  world.fails = () => false;
  return world;
}

/** The job keeps one attempt, so all but the last of the runs sleep as their own records. */
const sleeping = { retries: 2, retention: { count: 1, age: null } };

describe('many planned runs', () => {
  it('are all repeated by one rerun after they have failed', () => {
    const world = new ReminderWorld();
    for (const key of keys(1_100)) world.put(key);
    world.fails = () => true;
    world.pass(60_000);
    world.fails = () => false;
    world.rerun();
    world.pass(1_000);
    expect(world.delivered.sort()).toEqual(keys(1_100));
    expect([world.state.job('remind').notDone, world.read('k0000').result]).toEqual([null, 'succeeded']);
  }, 120_000);

  it('hold up no other one while they wait for a retry, and are few open runs', () => {
    const world = new ReminderWorld({ retries: 1 });
    for (const key of keys(1_100)) world.put(key);
    world.put('other', '10m');
    world.fails = (text) => text !== 'other';
    world.pass(60_000);
    expect(world.state.job('remind').openRuns).toBeLessThanOrEqual(200);
    world.pass(540_000);
    expect(world.delivered).toEqual(['other']);
    world.fails = () => false;
    world.pass(HOUR_MS);
    expect(world.delivered.sort()).toEqual([...keys(1_100), 'other']);
    expect(world.state.job('remind')).toMatchObject({ openRuns: 0, quarantine: null, notDone: null });
  }, 120_000);

  it('are one problem of their job while they are overdue', () => {
    const world = new ReminderWorld();
    for (const key of keys(1_010)) world.put(key);
    world.start(60_000);
    world.start(600_000);
    world.api.watchProblems();
    world.start(10_000);
    world.api.watchProblems();
    expect(JSON.stringify(world.ask('GET', '/v1/problems'))).toContain('planned runs that are overdue');
    expect(world.state.reader.list('affectedJobs')).toHaveLength(1);
  }, 120_000);
});

describe('a run that sleeps as its own record', () => {
  it('keeps its ID and the number of its attempts, also if the job is renamed and back', () => {
    const world = afterFailure(['a', 'b'], sleeping);
    const before = world.read('a');
    expect([before.state, before.result, world.state.job('remind').openRuns]).toEqual(['started', undefined, 0]);
    for (const [name, to] of [
      ['remind', 'x'],
      ['x', 'remind'],
    ] as const)
      world.state.apply({ type: 'renameJob', name: jobName(name), to: jobName(to), nowMs: world.state.nowMs });
    world.fails = () => true;
    for (const _ of [1, 2, 3]) world.pass(HOUR_MS);
    expect(world.called.filter((text) => text === 'a')).toHaveLength(3);
    expect(world.read('a')).toMatchObject({ run: before.run, result: 'failed' });
    expect(world.state.job('remind').notDone).toMatchObject({ listed: 2 });
  });

  it('is not done after a restore, like one that is open', () => {
    const [world, restored] = [afterFailure(['a', 'b'], sleeping), new ReminderWorld()];
    restored.state.nowMs = world.state.nowMs;
    restoreBytes(restored.state, backupBytes(world.state), (command) => restored.state.apply(command));
    restored.pass(HOUR_MS);
    expect([restored.delivered, planOfKey(restored.state.reader, jobName('remind'), 'a')?.state]).toEqual([
      [],
      'not_done',
    ]);
  });

  it("doesn't get more time than run_timeout allows", () => {
    const world = afterFailure(['a', 'b'], { ...sleeping, runTimeout: '90m' });
    world.fails = () => true;
    for (const _ of [1, 2]) world.pass(HOUR_MS);
    expect(world.called.sort()).toEqual(['a', 'a', 'b', 'b']);
  });
});

describe('the key of a planned run', () => {
  it.each([
    ['waiting retries', sleeping],
    ['waiting retries of a job in which each run counts', { ...sleeping, latestOnly: false }],
    ['runs that have failed', {}],
  ])('cancels %s', (_, fields) => {
    const world = afterFailure(['a', 'b'], fields);
    for (const key of ['a', 'b', 'a']) expect(world.cancel(key)).toMatchObject([200, { state: 'cancelled' }]);
    world.pass(2 * HOUR_MS);
    expect([world.delivered, world.read('b').state]).toEqual([[], 'cancelled']);
    expect(world.state.job('remind')).toMatchObject({ openRuns: 0, notDone: null, quarantine: null });
  });

  it('cancels the step of a rerun, until its call has begun', () => {
    const world = afterFailure(['a', 'b']);
    world.rerun();
    expect(world.cancel('a')[0]).toBe(200);
    world.start(1);
    expect(world.cancel('b')).toMatchObject([409, { code: 'planned_run_started' }]);
    world.pass(1);
    expect([world.delivered, world.read('a').state]).toEqual([['b'], 'cancelled']);
  });

  it.each([[{}], [sleeping]])('plans a failed run again, but only for a new time: %j', (fields) => {
    const world = afterFailure(['a', 'b'], fields);
    expect(world.put('a')).toMatchObject([200, { state: 'started' }]);
    expect(world.put('a', '1m', 'other text')[0]).toBe(409);
    expect(world.put('a', '5h')).toMatchObject([200, { state: 'planned' }]);
    world.pass(4 * HOUR_MS);
    expect(world.delivered).not.toContain('a');
    world.pass(HOUR_MS);
    expect([world.delivered.filter((text) => text === 'a'), world.put('a', '2h')[0]]).toEqual([['a'], 409]);
  });

  it('lasts while the run is not done, and a day after that. The result lasts for retention.age', () => {
    const world = afterFailure(['a'], { retention: { count: 1, age: '720h' } });
    const passDays = (days: number): void => {
      for (const key of keys(days, `${world.state.nowMs}-`)) {
        world.put(key);
        world.pass(DAY_MS);
      }
    };
    passDays(40);
    expect([world.put('a')[0], world.read('a').result]).toEqual([409, 'failed']);
    world.rerun();
    world.pass(1);
    world.pass(DAY_MS - 1_000);
    expect([world.put('a')[0], world.read('a').result]).toEqual([409, 'succeeded']);
    world.put('b');
    passDays(21);
    expect([world.read('a').result, world.put('b')[1].state]).toEqual(['succeeded', 'planned']);
    passDays(11);
    expect(world.read('a').code).toBe('planned_run_not_found');
  });

  it('still says that a rerun has done the work after a restore', () => {
    const [world, restored] = [afterFailure(['a', 'b']), new ReminderWorld()];
    world.cancel('b');
    world.rerun();
    world.pass(1);
    restored.state.nowMs = world.state.nowMs;
    restoreBytes(restored.state, backupBytes(world.state), (command) => restored.state.apply(command));
    expect([restored.read('a').result, restored.read('b').state]).toEqual(['succeeded', 'cancelled']);
  });

  it('lists and cancels by its beginning', () => {
    const world = afterFailure(['c1:failed']);
    for (const key of ['c1:done', 'c1:running', 'c1:waiting', 'c10:other'])
      world.put(key, { 'c1:done': '1m', 'c1:running': '2m' }[key] ?? '1h');
    world.pass(60_000);
    world.start(60_000);
    const states = (method: string, query: string) =>
      world
        .ask(method, `${plansPath}?${query}`)[1]
        .map(({ cursor, state }: Record<string, string>) => `${cursor} ${state}`);
    expect(states('GET', 'prefix=c1:&after=c1:done&_end=2')).toEqual(['c1:failed started', 'c1:running started']);
    expect(states('DELETE', 'prefix=c1:')).toEqual([
      'c1:done started',
      'c1:failed cancelled',
      'c1:running started',
      'c1:waiting cancelled',
    ]);
    for (const query of ['', '?prefix=']) expect(world.ask('DELETE', plansPath + query)[0]).toBe(400);
    expect(world.read('c10:other').state).toBe('planned');
  });
});

it.each([plansPath, '/v1/planned-runs'])('the cursor of %s skips no run if others are cancelled', (path) => {
  const world = new ReminderWorld();
  for (const key of keys(25)) world.put(key);
  const seen: string[] = [];
  for (let after = ''; ; ) {
    const [, page] = world.ask('GET', `${path}?_end=10${after}`);
    if (page.length === 0) break;
    seen.push(...page.map(({ id }: { id: string }) => id));
    world.cancel(page.at(-1).id);
    after = `&after=${page.at(-1).cursor}`;
  }
  expect(seen).toEqual(keys(25));
  expect(JSON.stringify(world.api.send('GET', `${path}?_end=1`).headers)).toMatch(/X-Total-Count\W+22/i);
  expect(world.ask('GET', `${path}?after=k0001`)).toMatchObject([400, { code: 'query_invalid' }]);
});

it('a run whose time has just passed starts now', () => {
  const world = new ReminderWorld();
  world.put('late', new Date(world.state.nowMs - 600_000).toISOString());
  world.pass(0);
  expect(world.delivered).toEqual(['late']);
});

it.each([
  ['${var.nope} ${var.region} ${run.date} ${secret.key}', '${var.nope} ${var.region} ${run.date} ${secret.key}'],
  ['${var.region} ${run.date}', 'north today'],
])('the parameter %s of a planned run arrives as %s', (given, expected) => {
  const params = [{ name: 'text', default: '${var.region} ${run.date}', choices: null, help: null }];
  const world = new ReminderWorld({ params });
  const { state } = world;
  state.apply({ type: 'setVariable', variable: { name: 'region', value: 'north', changedAtMs: wallMs(0) } });
  world.put('a', '1m', given);
  world.start(60_000);
  const [opened] = state.changes.flatMap((change) => (change.type === 'attemptOpened' ? change.start : []));
  const { start } = resolvePlaceholders(opened ?? expect.fail(), {
    variable: () => undefined,
    defaults: () => ({ text: 'north ${run.date}' }),
    fillDates: (texts) =>
      Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, text.replace('${run.date}', 'today')])),
  });
  expect(start.params).toEqual({ text: expected });
});

describe('an application that follows events', () => {
  it('gets the key of a planned run, and of its rerun', () => {
    const world = afterFailure(['order-7']);
    world.rerun();
    world.pass(1_000);
    const changes = [...world.state.changesOf('launchBegan'), ...world.state.changesOf('launchEnded')];
    const events = encodeChanges(changes, [{ index: logIndex(1), end: changes.length }]).flatMap(decodeChanges);
    expect(events.map(changeEvent).at(-1)).toMatchObject({ type: 'ended', details: { result: 'succeeded' } });
    for (const event of events) expect(changeEvent(event).details).toMatchObject({ key: 'order-7' });
  });
});

it("an application's planned runs take few records of the audit log in each hour", () => {
  const world = new ReminderWorld();
  const recorded = (): number => world.ask('GET', '/v1/audit?search=job_run_planned')[1].length;
  const plan = (key: string): void => {
    world.api.signature = { by: { who: 'shop', from: '127.0.0.1', atMs: world.state.nowMs } };
    world.put(key, '9h');
  };
  for (const key of keys(30)) plan(key);
  expect(recorded()).toBe(20);
  world.pass(HOUR_MS);
  plan('next');
  expect(recorded()).toBe(21);
});

it('the OpenAPI document describes the events of planned runs', () => {
  const { changes } = afterFailure(['a']).state;
  const schema = openApi.components.schemas[eventSchema.component?.name ?? ''] ?? expect.fail('there is no schema');
  const events = encodeChanges(changes, [{ index: logIndex(1), end: changes.length }])
    .flatMap(decodeChanges)
    .map(changeEvent);
  const messages = events.map((event) =>
    JSON.parse(String(messageOf({ index: 1, ordinal: 1 }, event, '2030-01-01T00:00:00Z'))),
  );
  expect(messages).toContainEqual(expect.objectContaining({ type: 'ended', key: 'a' }));
  expect(messages.flatMap((message) => errorsOf(schema, message))).toEqual([]);
});
