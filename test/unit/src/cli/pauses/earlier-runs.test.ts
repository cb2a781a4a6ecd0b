import { expect, it } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

const counting = { schedule: '@every 1m', latest_only: false };

const doneFor = (world: FateWorld, name: string): readonly number[] =>
  world.state.reader
    .runs(jobName(name))
    .filter(({ result }) => result === 'succeeded')
    .map(({ purpose, scheduledAtMs }) => purpose?.forMs ?? scheduledAtMs)
    .sort();

/** Lets the jobs of a chain succeed, also for cycles that start one after the other. */
function finish(world: FateWorld, names: readonly string[]): void {
  while (names.flatMap((name) => world.drain(name)).length > 0);
}

function runCycles(world: FateWorld, names: readonly string[]): readonly number[] {
  return [1, 2, 3].map(() => {
    world.tick();
    const dueMs = world.state.nowMs;
    finish(world, names);
    return dueMs;
  });
}

it.each([
  { latestOnly: false, onResume: 'run-once', listed: 2 },
  { latestOnly: false, onResume: 'skip', listed: 0 },
  { latestOnly: true, onResume: 'run-once', listed: 0 },
  { latestOnly: undefined, onResume: 'run-once', listed: 0 },
])('three due times in a pause, a month later: %o', ({ latestOnly, onResume, listed }) => {
  const world = new FateWorld({ ...counting, latest_only: latestOnly });
  const resume = world.pause(onResume);
  runCycles(world, ['a']);
  resume();
  world.drain();
  world.pass(31 * 86_400_000);
  expect(world.notDone()).toHaveLength(listed);
});

it.each([
  { paused: 'a', states: 'skipped' },
  { paused: 'b', states: 'skipped' },
  { paused: 'a', states: 'missed,skipped' },
  { paused: 'b', states: 'missed' },
])('each step of a chain that forks and joins does each cycle once: %o', async ({ paused, states }) => {
  const world = new FateWorld(counting);
  const names = ['a', 'b', 'c', 'd'];
  for (const name of ['b', 'c']) world.save(name, { parent_job: 'a' });
  world.save('d', { after: { jobs: ['b', 'c'] } });
  const cli = await commandLineOf(world);
  const from = new Date(world.state.nowMs).toISOString();
  const resume = world.pause('run-once', { names: [paused] });
  const dueTimes = runCycles(world, names);
  resume();
  finish(world, names);
  expect((await cli('status', paused)).out.match(new RegExp(`^${paused} .* skipped `, 'gm'))).toHaveLength(2);
  for (let times = 0; times < 2; times += 1) {
    await cli('rerun', '--state', states, '--from', from, '--run');
    finish(world, names);
  }
  expect(names.map((name) => doneFor(world, name))).toEqual(names.map(() => dueTimes));
  expect(names.flatMap((name) => world.notDone(name))).toEqual([]);
});

it.each(['a', 'b'])('if a user has done a skipped run of %s by hand, only the next step is left', async (paused) => {
  const world = new FateWorld(counting);
  const names = ['a', 'b', 'c'];
  world.save('b', { parent_job: 'a' });
  world.save('c', { parent_job: paused });
  const cli = await commandLineOf(world);
  const resume = world.pause('run-once', { names: [paused] });
  const dueTimes = runCycles(world, names);
  const [first, firstListed] = [0, paused === 'a' ? 0 : 1_000].map((delayMs) =>
    new Date((dueTimes[0] ?? 0) + delayMs).toISOString(),
  ) as [string, string];
  expect((await cli('why', 'c', first)).out).toContain(`Didn't run: ${paused} was skipped`);
  expect((await cli('jobs', 'dismiss', '--job', paused, '--only', firstListed, '--yes')).error).toContain('--job c');
  resume();
  finish(world, names);
  await cli('rerun', '--job', paused, '--state', 'skipped', '--from', first, '--run');
  finish(world, names);
  expect(world.notDone('c')).toEqual(['blocked']);
  await cli('rerun', '--job', 'c', '--only', first, '--run');
  finish(world, names);
  expect([doneFor(world, paused), doneFor(world, 'c')]).toEqual([dueTimes.slice(1), dueTimes]);
});

it.each(['allow', 'queue'])('does each due time once if a run hangs beyond the pause: %s', (concurrency) => {
  const world = new FateWorld({ ...counting, concurrency });
  world.tick();
  const hangingMs = world.state.nowMs;
  expect(world.running()).toHaveLength(1);
  const resume = world.pause();
  const dueTimes = runCycles(world, []);
  resume();
  world.pass(10 * 86_400_000);
  world.drain();
  world.rerun();
  world.drain();
  expect(doneFor(world, 'a')).toEqual([hangingMs, ...dueTimes]);
});

it('with forbid, the last due time of a pause stays skipped if an earlier run still hangs', async () => {
  const world = new FateWorld({ ...counting, concurrency: 'forbid' });
  const cli = await commandLineOf(world);
  world.tick();
  expect(world.running()).toHaveLength(1);
  const resume = world.pause();
  world.tick();
  resume();
  expect((await cli('runs', 'a')).out).toMatch(/^1 skipped$/m);
  expect(world.drain()).toHaveLength(1);
});

it('lists the earlier due time if two pauses overlap', () => {
  const world = new FateWorld(counting);
  const endFirst = world.pause();
  for (const pause of world.state.reader.list('schedulePauses'))
    world.state.apply({ type: 'pauseSchedules', pause: { ...pause, id: 'second' } });
  world.tick();
  endFirst();
  expect(world.notDone()).toEqual([]);
  world.tick();
  world.pass(1_000);
  world.state.apply({ type: 'resumeSchedules', id: 'second', nowNs: wallNsOf(world.state.nowMs), jobs: 100 });
  expect([world.drain().length, world.notDone().length]).toEqual([1, 1]);
});

it('lists the waiting run if the job is due at the end of its pause', () => {
  const world = new FateWorld(counting);
  world.ask('POST', '/v1/schedule-pauses', { selector: {}, until: '2m' });
  world.tick();
  world.tick();
  expect([world.drain().length, world.notDone().length]).toEqual([1, 1]);
});

it('lists the earlier due times of an outage during a pause', () => {
  const world = new FateWorld(counting);
  const resume = world.pause();
  const { name, scheduleRevision } = world.state.job('a');
  const due = { fromMs: wallMs(world.state.nowMs + 60_000), toMs: wallMs(world.state.nowMs + 120_000), count: 2 };
  world.pass(150_000);
  const item = { name, scheduleRevision, ...due, reason: 'not launched in time', next: null };
  world.state.apply({ type: 'missed', items: [item] });
  resume();
  world.drain();
  world.rerun();
  world.drain();
  expect(doneFor(world, 'a')).toEqual([due.fromMs, due.toMs]);
});
