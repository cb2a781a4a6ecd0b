import { describe, expect, it, onTestFinished } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';
import { cli as runCommand } from '../../../../support/cli/cli.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

const dateAfter = (days: number): string => new Date(Date.UTC(2027, 0, 1 + days)).toISOString().slice(0, 10);

/** A backup at 00:30 in Tokyo has run on 150 days. It failed for most of February, and wasn't launched on 10 March. */
function playBackups(): WhyWorld {
  const world = new WhyWorld('2026-12-31T12:00:00+09:00');
  world.api.state.adoptRules();
  world.set('backup', { schedule: '0 30 0 * * *', timezone: 'Asia/Tokyo', latest_only: true, retention: { count: 5 } });
  for (let day = 0; day < 150; day += 1) {
    const date = dateAfter(day);
    const outcome = date >= '2027-02-03' && date <= '2027-02-25' ? 'failed' : 'success';
    if (date !== '2027-03-10')
      world.run('backup', `${date}T00:30:00+09:00`, { outcome, tookMs: 60_000 * Number(date.slice(5, 7)) });
  }
  return world;
}

describe('runs of a job for a long period', () => {
  const world = playBackups();

  it('accounts for each day, although the runs are deleted', async () => {
    const cli = await commandLineOf(world.api);
    expect(world.api.state.attemptsOfJob('backup').length).toBeLessThan(30);
    expect((await cli('runs', 'backup', '--since', '365d')).out).toMatchInlineSnapshot(`
      "backup from 2026-05-30 to 2027-05-30 (Asia/Tokyo): 126 succeeded, 23 failed
      Days with a success: 126. Days with runs, but no success: 23

      FROM        TO          DAYS  RUNS ON EACH DAY  USUAL  LONGEST
      2026-05-30  2026-12-31   216  no runs               -        -
      2027-01-01  2027-01-31    31  1 succeeded       1 min    1 min
      2027-02-01  2027-02-02     2  1 succeeded       2 min    2 min
      2027-02-03  2027-02-25    23  1 failed              -    2 min
      2027-02-26  2027-02-28     3  1 succeeded       2 min    2 min
      2027-03-01  2027-03-09     9  1 succeeded       3 min    3 min
      2027-03-10  2027-03-10     1  no runs               -        -
      2027-03-11  2027-03-31    21  1 succeeded       3 min    3 min
      2027-04-01  2027-04-30    30  1 succeeded       4 min    4 min
      2027-05-01  2027-05-30    30  1 succeeded       5 min    5 min
      "
    `);
  });

  it('prints the days as JSON, and reads dates in the time zone of the job', async () => {
    const cli = await commandLineOf(world.api);
    const { out } = await cli('runs', 'backup', '--since', '2027-02-01', '--before', '2027-04-01', '--json');
    const { days, ...period } = JSON.parse(out);
    expect(period).toMatchObject({ first_day: '2027-02-01', last_day: '2027-03-31', is_complete: true });
    expect(period.runs).toEqual({ succeeded: 35, failed: 23 });
    expect(days[2]).toEqual({
      date: '2027-02-03',
      from: '2027-02-02T15:00:00Z',
      to: '2027-02-03T15:00:00Z',
      runs: { failed: 1 },
      deleted_runs: 1,
      longest_ms: 120_000,
    });
  });

  it('counts the failures of an earlier month, whose list is incomplete', async () => {
    const cli = await commandLineOf(world.api);
    const words = ['runs', 'backup', '--since', '2027-02-01T00:00:00+09:00', '--before', '2027-03-01T00:00:00+09:00'];
    expect((await cli(...words)).out).toMatch(/^backup from 2027-02-01 to 2027-02-28 .*: 5 succeeded, 23 failed\n/);
    expect(await cli(...words, '--json')).toMatchObject({
      out: expect.stringMatching(/^\[/),
      error: expect.stringContaining('Incomplete'),
    });
  });

  it('says which days are no longer known', async () => {
    const cli = await commandLineOf(world.api);
    const { out } = await cli('runs', 'backup', '--since', '500d');
    expect(out).toMatch(/\nIncomplete: not all runs before 2026-04-26 are known\n.* 101 +not known /s);
  });

  it.each([
    ['backup --since 365d --status failed', 'Remove --status'],
    ['backup --since soon', 'from must be'],
    ['backup --since 100d --before 200d', 'before `to`'],
    ['backups --since 365d', 'backups'],
    ['--since 365d', 'at most 31 days'],
  ])('refuses runs %s', async (line, error) => {
    const cli = await commandLineOf(world.api);
    expect(await cli('runs', ...line.split(' '))).toMatchObject({ out: '', error: expect.stringContaining(error) });
  });
});

describe('after weeks', () => {
  function startNightly(): WhyWorld {
    const world = new WhyWorld('2027-05-01T12:00:00Z');
    world.by('ann').set('sync', { schedule: '0 0 2 * * *' });
    world.launch('sync', '2027-05-02T02:00:00Z');
    return world;
  }

  it('why names the day on which an active run began', () => {
    const world = startNightly();
    world.clock('2027-05-28T01:00:00Z');
    expect(world.ask('sync', '2027-05-02T02:00:00Z').answer).toBe('Still running on n0 since 02:00 on Sun 2 May');
  });

  it('why says that a job is disabled, once this has prevented a run', () => {
    const world = startNightly();
    world.finish('sync');
    world.by('ann').set('sync', { schedule: '0 0 2 * * *', disabled: true });
    expect(world.ask('sync').outcome).toBe('succeeded');
    world.clock('2027-11-28T01:00:00Z');
    expect(world.ask('sync').answer).toBe("Didn't run: the job was disabled at 02:01 on Sun 2 May by ann");
  });

  it('logs names the date of the latest output', async () => {
    const world = startNightly();
    world.finish('sync');
    const api = await HttpApi.serve(world.api);
    onTestFinished(() => api.close());
    const logsAt = (time: string) =>
      runCommand(['logs', 'sync'], { environment: { CARILLON_API: api.url }, nowMs: Date.parse(time) });
    expect((await logsAt('2027-05-02T03:00:00Z')).error).not.toContain('started at');
    expect((await logsAt('2027-06-02T03:00:00Z')).error).toContain(
      'The latest attempt of sync started at 2027-05-02T02:00:00Z\n',
    );
  });
});

it('a search says how to look further back, even if some outputs are deleted', async () => {
  const world = new WhyWorld('2027-05-01T00:00:00Z');
  world.api.state.adoptRules();
  world.set('sync', { schedule: '0 0 * * * *', retention: { count: 1 } });
  for (let hour = 10; hour < 24; hour += 1) world.run('sync', `2027-05-01T${hour}:00:00Z`);
  const cli = await commandLineOf(world.api);
  const { error } = await cli('runs', '--search', 'full', '--since', '2027-05-01T00:00:00Z');
  expect(error).toMatch(/To look further back, change --since\nIncomplete/);
});

it('runs of a job for a month shows durations, even if all runs are stored', async () => {
  const world = new WhyWorld('2027-05-01T12:00:00Z');
  world.set('sync', { schedule: '0 0 2 * * *' });
  world.run('sync', '2027-05-02T02:00:00Z');
  const cli = await commandLineOf(world.api);
  expect((await cli('runs', 'sync', '--since', '30d')).out).toMatch(
    /USUAL.* 1 min\n\nIn the exact .*: 1 succeeded\n\nJOB /s,
  );
  expect((await cli('load', '--help')).out).toMatch(/suddenly.*--since/s);
});

it('runs only calls a long period incomplete once the cluster is old enough for results to expire', async () => {
  const world = new WhyWorld('2027-05-01T12:00:00Z');
  world.by('ann').set('sync', { schedule: '0 0 2 * * *' });
  world.run('sync', '2027-05-02T02:00:00Z');
  const cli = await commandLineOf(world.api);
  expect((await cli('runs', '--since', '30d')).out).toBe('1 succeeded\n');
  world.clock('2027-05-20T12:00:00Z');
  expect((await cli('runs', '--since', '30d')).out).toContain('Incomplete');
});
