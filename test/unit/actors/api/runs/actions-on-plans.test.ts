import { describe, expect, it } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { readVersion } from '../../../../../src/state/jobs/job-changes.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { commandLevel, oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { notDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { readPlanBacklogs } from '../../../../../src/state/runs/planned/plan-backlogs.ts';
import { inUtc } from '../../../../../src/state/runs/timing/may-start.ts';
import { unstartedRuns } from '../../../../../src/state/runs/waiting/held-runs.ts';
import { HOUR_MS, plansPath, ReminderWorld } from '../../../../support/api/reminder-world.ts';

const MINUTE_MS = 60_000;
const job = jobName('remind');
const keysUpTo = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `k${at}`);
const notDone = ({ state }: ReminderWorld): readonly string[] =>
  notDoneRuns(state.reader, job)
    .map(({ purpose }) => purpose.key ?? '')
    .sort();

function withPlans(keys: readonly string[], fields: Partial<SubmittedJob> = {}): ReminderWorld {
  const world = new ReminderWorld(fields);
  for (const key of keys) world.put(key);
  return world;
}

function undoDeletion(world: ReminderWorld): void {
  const { state } = world;
  const { former = '', id = '' } = state.reader.deletedJob(job) ?? {};
  state.apply({ type: 'setJob', nowMs: state.nowMs, job: readVersion(former), next: null, jobId: id });
}

describe('a stop', () => {
  it('treats all sleeping retries alike, however few attempts the job keeps', () => {
    const world = withPlans(keysUpTo(3), { retries: 3, retention: { count: 1, age: null } });
    world.fails = () => true;
    world.pass(MINUTE_MS);
    world.put('k3');
    world.pass(MINUTE_MS);
    expect(world.state.job(job).openRuns).toBe(0);
    expect(world.ask('GET', '/v1/executions?state=waiting&job=remind')[1]).toHaveLength(4);
    const { run } = world.read('k0');
    expect(world.ask('GET', `/v1/runs/${run}`)).toMatchObject([
      200,
      { actions: ['stop'], attempts: [{ state: 'waiting' }] },
    ]);
    expect(world.ask('POST', '/v1/jobs/remind/stop', { run })[1]).toMatchObject({
      stopped: [{ run }],
      remaining: { waiting: 3 },
    });
    const [, { stopped, remaining }] = world.ask('POST', '/v1/jobs/remind/stop', { all: true });
    expect([stopped.length, remaining]).toEqual([3, { running: 0, waiting: 0, planned: 0, not_done: 4 }]);
    world.pass(2 * HOUR_MS);
    expect([world.called, notDone(world), world.state.changesOf('jobEvent')]).toEqual([keysUpTo(4), keysUpTo(4), []]);
  });

  it('takes effect at once, and goes through a backlog in steps that survive a restart', () => {
    const world = withPlans(keysUpTo(250));
    const { state } = world;
    world.put('later', '5h');
    state.nowMs = wallMs(state.nowMs + MINUTE_MS);
    state.apply({
      type: 'stopJob',
      name: job,
      nowNs: wallNsOf(state.nowMs),
      items: [{ job, scope: 'due', runStamps: [] }],
    });
    expect(notDone(world)).toHaveLength(200);
    state.restart();
    state.startPlans();
    expect(state.job(job).openRuns).toBe(0);
    world.pass(5 * HOUR_MS);
    expect([notDone(world).length, world.called]).toEqual([250, ['later']]);
  });

  it('ends a rollout while servers of the previous release remain', () => {
    const world = new ReminderWorld({ maxExecutions: 1 });
    world.state.useRules(oldestLevel);
    world.state.run(job, ['a', 'b']);
    expect(world.ask('POST', '/v1/jobs/remind/stop', {})[1]).toMatchObject({
      stopped: [{ node_name: 'a' }],
      remaining: { waiting: 0 },
    });
  });
});

describe('a pause that holds planned runs', () => {
  it.each([
    ['run-once', ['open', 'a', 'b'], []],
    ['skip', [], ['a', 'b', 'open']],
  ])('with %s, then starts %j and lists %j, whatever latest_only says', (rule, started, listed) => {
    const world = withPlans(['open'], { latestOnly: true });
    world.state.nowMs = wallMs(world.state.nowMs + MINUTE_MS);
    world.state.startPlans();
    const [, { id }] = world.ask('POST', '/v1/schedule-pauses', { until: '9h', hold_planned: true, on_resume: rule });
    expect([world.put('a', '1m')[0], world.put('b', '2m')[0]]).toEqual([200, 200]);
    world.pass(HOUR_MS);
    const { reader, nowMs } = world.state;
    const backlogs = readPlanBacklogs(reader, inUtc, reader.list('work'), nowMs).next().value;
    expect(backlogs).toEqual(new Map([['remind', { waiting: 3, notDone: 0, dueSinceMs: null }]]));
    expect([world.called, unstartedRuns([], reader.list('work'), nowMs)]).toEqual([[], []]);
    world.ask('DELETE', `/v1/schedule-pauses/${id}`);
    world.pass(1);
    expect([world.called, notDone(world)]).toEqual([started, listed]);
  });
});

describe('a deleted job', () => {
  it('starts the runs that are up to an hour late when the deletion is undone, and lists older ones', () => {
    const world = withPlans(['old', 'cancelled']);
    world.put('recent', '90m');
    world.api.signature = { by: { who: 'ann', from: '', atMs: world.state.nowMs }, keepsFormer: true };
    world.ask('DELETE', '/v1/jobs/remind');
    world.pass(2 * HOUR_MS);
    expect(world.cancel('cancelled')).toMatchObject([200, { state: 'cancelled' }]);
    undoDeletion(world);
    world.pass(1);
    expect([world.called, notDone(world)]).toEqual([['recent'], ['old']]);
  });

  it('loses its runs if the deletion cannot be undone', () => {
    const world = withPlans(keysUpTo(3));
    world.cancel('k0');
    world.state.apply({ type: 'deleteJob', name: job });
    world.pass(1);
    expect([world.state.reader.list('runs'), world.state.reader.list('planIndex')]).toEqual([[], []]);
  });
});

describe('a cancellation', () => {
  it.each([
    ['failed', 'cancelled'],
    ['success', 'started'],
  ] as const)('by prefix makes the running call the last one (%s)', (outcome, state) => {
    const world = withPlans(['ann:1'], { retries: 5 });
    const running = world.start(MINUTE_MS);
    expect(world.ask('DELETE', `${plansPath}?prefix=ann:`)).toMatchObject([200, [{ state: 'started' }]]);
    for (const attempt of running) world.state.finish(attempt, outcome);
    world.pass(HOUR_MS);
    expect([world.called, notDone(world), world.read('ann:1').state]).toEqual([[], [], state]);
  });

  it.each([commandLevel, oldestLevel])(
    'lets a run for 2035 expire a day later on an idle server (level %i)',
    (level) => {
      const world = new ReminderWorld();
      world.state.useRules(level);
      world.put('far', '2035-12-24T09:00:00Z');
      world.cancel('far');
      world.state.adoptRules();
      world.pass(23 * HOUR_MS);
      expect(world.read('far').state).toBe('cancelled');
      world.pass(2 * HOUR_MS);
      expect(world.state.reader.list('runs')).toEqual([]);
    },
  );
});

describe('a repeated request for a run that has started', () => {
  it('is refused ten minutes after the first one if it has a duration', () => {
    const world = withPlans(['idle']);
    world.pass(9 * MINUTE_MS);
    expect(world.put('idle')).toMatchObject([200, { state: 'started' }]);
    world.pass(2 * MINUTE_MS);
    expect(world.put('idle')).toMatchObject([409, { message: expect.stringContaining('use a new key') }]);
  });

  it('is confirmed if the start has overtaken it in the log', () => {
    const world = new ReminderWorld();
    const { state } = world;
    const at = new Date(state.nowMs).toISOString();
    world.put('k', at);
    const apply = state.apply.bind(state);
    state.apply = (command, origin) => {
      if (command.type === 'setPlannedRun') state.startPlans();
      return apply(command, origin);
    };
    expect(world.put('k', at)).toMatchObject([200, { state: 'started' }]);
  });
});

it('why says that a run waits for its retry, however many others do', () => {
  const world = withPlans(keysUpTo(120), { retries: 1, retention: { count: 200, age: null } });
  world.fails = () => true;
  world.pass(MINUTE_MS);
  expect(world.ask('GET', '/v1/jobs/remind/why')[1]).toMatchObject({ outcome: 'waiting' });
});
