import { describe, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

it.each([
  ['run-once', true],
  ['skip', false],
])('a manual run during a pause with %s warns that the job runs again: %s', async (onResume, warns) => {
  const world = new FateWorld({ schedule: '@every 1m' });
  world.save('b', { parent_job: 'a' });
  const cli = await commandLineOf(world);
  const warning = 'runs again when the pause ends';
  world.ask('POST', '/v1/schedule-pauses', { selector: { names: ['b'] }, until: '12h', on_resume: onResume });
  const isNoted = () =>
    JSON.stringify(world.ask('POST', '/v1/reruns/plan', { runs: [], new_runs: ['b'] }).notes).includes(warning);
  expect(isNoted()).toBe(false);
  world.tick();
  world.drain();
  expect(isNoted()).toBe(warns);
  expect((await cli('run', 'b', '--detach')).error.includes(warning)).toBe(warns);
});

it.each([true, false])('a job runs after its pause, unless it is disabled until then: %s', (disabled) => {
  const world = new FateWorld({ schedule: '@every 1m' });
  world.save('b', { parent_job: 'a' });
  world.tick();
  const resume = world.pause();
  world.drain();
  world.save('b', { disabled });
  resume();
  world.save('b', { disabled: false });
  expect(world.running('b')).toHaveLength(disabled ? 0 : 1);
});

it.each([
  { onResume: 'run-once', disabled: false, runs: true },
  { onResume: 'run-once', disabled: true, runs: false },
  { onResume: 'skip', disabled: false, runs: false },
])('why and resume say whether a job runs after its pause: %o', async ({ onResume, disabled, runs }) => {
  const world = new FateWorld({ schedule: '@every 1m' });
  world.save('b', { parent_job: 'a' });
  const cli = await commandLineOf(world);
  const { error } = await cli('pause', 'b', '--until', '12h', '--on-resume', onResume);
  expect(error.includes('the earlier runs stay skipped')).toBe(onResume === 'run-once');
  world.tick();
  world.drain();
  world.save('b', { disabled });
  expect((await cli('why', 'b')).out.includes('The job runs once when the pause ends')).toBe(runs);
  expect((await cli('resume', 'b')).error).toMatch(runs ? /now run once: b\n.*the earlier runs stay skipped/ : /^$/);
});

describe('a paused step in the middle of a chain', () => {
  async function pausedChain() {
    const world = new FateWorld({ schedule: '@every 1m' });
    world.save('b', { parent_job: 'a' });
    world.save('c', { parent_job: 'b' });
    const cli = await commandLineOf(world);
    const resume = world.pause('run-once', { names: ['b'] });
    const runParent = (): number => {
      world.tick();
      const dueMs = world.state.nowMs;
      world.drain();
      return dueMs;
    };
    /** Lets the steps run, and returns the due times that each of them has run for so far. */
    const finish = () =>
      ['b', 'c'].map((name) => {
        world.drain(name);
        return world.state.reader.runs(jobName(name)).map(({ purpose }) => purpose?.forMs);
      });
    return { world, cli, resume, runParent, finish, dueMs: runParent() };
  }

  it('runs only once, with the result of its parent, if a rerun starts it during the pause', async () => {
    const { world, cli, resume, finish, dueMs } = await pausedChain();
    await cli('rerun', '--job', 'b', '--state', 'skipped', '--from', new Date(dueMs).toISOString(), '--run');
    expect(finish()).toEqual([[dueMs], [dueMs]]);
    expect(world.state.reader.runs(jobName('b'))).toMatchObject([{ startedBy: { parents: [{ job: 'a' }] } }]);
    resume();
    expect(finish()).toEqual([[dueMs], [dueMs]]);
  });

  it.each([100, 1])(
    'can make up for an earlier cycle after the pause, but only once (retention: %i)',
    async (count) => {
      const { world, cli, resume, runParent, finish, dueMs } = await pausedChain();
      world.save('b', { retention: { count } });
      const laterMs = runParent();
      resume();
      finish();
      for (let times = 0; times < 2; times += 1) {
        await cli('rerun', '--job', 'b', '--state', 'skipped', '--from', new Date(dueMs).toISOString(), '--run');
        expect(finish()[1]).toEqual([laterMs, dueMs]);
      }
    },
  );

  it('is found by carillon why, even if the requested time has no milliseconds', async () => {
    const { world, cli, runParent } = await pausedChain();
    world.pass(250);
    for (let cycles = 0; cycles < 4; cycles += 1) runParent();
    const ends = world.state.reader.runs(jobName('a')).map(({ endedAtMs }) => new Date(endedAtMs).toISOString());
    expect(ends).toHaveLength(5);
    for (const end of ends)
      expect((await cli('why', 'b', end.replace(/\.\d+/, ''))).out).toContain('\nSkipped: schedules are paused');
  });

  it('has a child whose run carillon why finds by the due time of the first job', async () => {
    const { world, cli, resume, finish, dueMs } = await pausedChain();
    world.pass(3_600_000);
    resume();
    finish();
    expect((await cli('why', 'c', new Date(dueMs).toISOString())).out).toContain('\nSucceeded');
  });

  it("warns that a trial doesn't start the next step", async () => {
    const { cli } = await pausedChain();
    const { error } = await cli('run', 'b', '--env', 'A=1', '--detach');
    expect(error).toContain("doesn't start c");
    expect(error).not.toContain('can still start');
  });

  it('is left out of a rerun for the cycle that a user has skipped', async () => {
    const { cli, runParent, finish, dueMs } = await pausedChain();
    await cli('jobs', 'skip', 'b', '--after-pause');
    expect((await cli('why', 'b')).out).toContain('A user has also skipped the run after the pause');
    const laterMs = runParent();
    await cli('rerun', '--job', 'b', '--state', 'skipped', '--from', new Date(dueMs).toISOString(), '--run');
    expect(finish()).toEqual([[laterMs], [laterMs]]);
  });

  it('can be skipped, and the next step can still run for that cycle', async () => {
    const { cli, resume, finish, dueMs } = await pausedChain();
    expect((await cli('jobs', 'skip', 'b')).error).toContain('carillon jobs skip b --after-pause');
    const { error } = await cli('jobs', 'skip', 'b', '--after-pause');
    const [, suggestion = ''] = error.trim().split('carillon ');
    expect((await cli('jobs', 'skip', 'b', '--after-pause')).exitCode).not.toBe(0);
    resume();
    expect(finish()).toEqual([[], []]);
    await cli(...suggestion.split(' '), '--run');
    expect(finish()).toEqual([[], [dueMs]]);
  });

  it('still runs for a later cycle after a skip, even if the skip is applied late', async () => {
    const { world, cli, resume, runParent, finish, dueMs } = await pausedChain();
    await cli('jobs', 'skip', 'b', '--after-pause');
    const laterMs = runParent();
    const late = world.state.apply({
      type: 'skipRunAfterPause',
      name: jobName('b'),
      forMs: wallMs(dueMs),
      id: '',
      nowMs: world.state.nowMs,
    });
    expect(late).toMatchObject({ type: 'refused' });
    resume();
    expect(finish()).toEqual([[laterMs], [laterMs]]);
  });
});

it('a rerun leaves out a scheduled run that a user has skipped during its pause', async () => {
  const world = new FateWorld({ schedule: '@every 1h' });
  const cli = await commandLineOf(world);
  const from = new Date(world.state.nowMs).toISOString();
  world.pause();
  world.tick();
  await cli('jobs', 'skip', 'a', '--after-pause');
  const { out } = await cli('rerun', '--state', 'skipped', '--from', from, '--run');
  expect(out).toContain('is no longer needed');
  expect(world.drain()).toEqual([]);
});

it('carillon why reports a skipped parent, even if the requested time has no milliseconds', async () => {
  const world = new FateWorld({ schedule: '@every 1h' });
  world.save('b', { parent_job: 'a' });
  world.save('c', { parent_job: 'b' });
  const cli = await commandLineOf(world);
  world.pause('run-once', { names: ['b'] });
  world.tick();
  world.pass(250);
  world.end();
  const second = new Date(world.state.nowMs - 250).toISOString();
  world.pass(60_000);
  expect((await cli('why', 'c', second)).out).toContain("Didn't run: b was skipped");
});

it('skipped runs start only once if their pause ends during their rerun', async () => {
  const world = new FateWorld({ schedule: '@every 1h' });
  world.save('b', { schedule: '@every 1h' });
  const cli = await commandLineOf(world);
  const from = new Date(world.state.nowMs).toISOString();
  const resume = world.pause();
  for (const name of ['a', 'b']) world.tick(name);
  await cli('rerun', '--state', 'skipped', '--from', from, '--at-once', '1', '--run');
  expect([world.running('a').length, world.running('b').length]).toEqual([1, 0]);
  resume();
  expect([world.drain('a').length, world.drain('b').length]).toEqual([1, 1]);
});

it('a skipped run starts only once if a user chooses it for a rerun during its pause', () => {
  const world = new FateWorld({ schedule: '@every 1h' });
  const resume = world.pause();
  world.tick();
  world.ask('POST', '/v1/reruns', { runs: [{ job: 'a', scheduled_at: new Date(world.state.nowMs).toISOString() }] });
  expect(world.drain()).toHaveLength(1);
  resume();
  expect(world.drain()).toEqual([]);
});

it('a run starts only once if a backfill has done its work during the pause', () => {
  const world = new FateWorld({ schedule: '@every 1m' });
  const resume = world.pause();
  world.tick();
  const due = new Date(world.state.nowMs).toISOString();
  world.pass(1_000);
  world.ask('POST', '/v1/jobs/a/backfill', { due_times: [due] });
  expect(world.drain()).toHaveLength(1);
  resume();
  expect(world.drain()).toEqual([]);
});

it("carillon why doesn't answer with a later cycle of the same minute", async () => {
  const world = new FateWorld({ schedule: '0/20 * * * * *' });
  world.save('b', { parent_job: 'a' });
  world.save('c', { parent_job: 'b' });
  const cli = await commandLineOf(world);
  const minuteMs = (Math.floor(world.state.nowMs / 60_000) + 1) * 60_000;
  const runChain = (dueMs: number): void => {
    world.pass(dueMs - world.state.nowMs);
    world.state.launch('a', 0, ['n0']);
    for (const name of ['a', 'b', 'c']) world.drain(name);
  };
  const resume = world.pause('skip', { names: ['b'] });
  runChain(minuteMs);
  resume();
  runChain(minuteMs + 20_000);
  expect((await cli('why', 'c', new Date(minuteMs).toISOString())).out).toContain("\nDidn't run");
  expect((await cli('why', 'c', new Date(minuteMs + 20_000).toISOString())).out).toContain('\nSucceeded');
});

it('a job only runs once after its pause, even if this run fails and the leader repeats its command', () => {
  const world = new FateWorld({ schedule: '@every 1h' });
  const resume = world.pause();
  world.tick();
  resume();
  expect(world.end('failed')).toHaveLength(1);
  resume();
  expect(world.drain()).toEqual([]);
  expect(world.state.reader.list('schedulePauses')).toEqual([]);
});
