import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { NightWorld } from '../../../../support/api/night-world.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

const START = '2027-03-01T00:00:00Z';
const daily = (hour: number) => ({ schedule: `0 0 ${hour} * * *`, timezone: 'UTC' });

/** The line a, b, c on the morning after b has failed. */
async function afterBadNight() {
  const world = new NightWorld(START)
    .save('a', daily(23))
    .save('b', { parent_job: 'a' })
    .save('c', { parent_job: 'b' });
  world.behaviour = (job) => ({ fails: job === 'b' });
  world.until('2027-03-02T09:00Z');
  world.behaviour = () => undefined;
  return { world, cli: await commandLineOf(world.api) };
}

it('jobs done shows its plan, and only continues the chain with --run', async () => {
  const { world, cli } = await afterBadNight();
  const words = ['jobs', 'done', 'b', '--for', '2027-03-01', '--value', 'rows=7'];
  expect((await cli(...words)).out).toBe('b will be marked as done for 2027-03-01 23:00:00, with rows=7\nc starts\n');
  expect(world.pass(5)).toEqual([]);
  await cli(...words, '--run');
  expect(world.pass(5)).toEqual(['c 03-01 23:00 a=03-01 23:00 rows=7']);
  expect((await cli('runs', '--attempts', 'b')).out).toContain('marked as done');
});

it('a manual run names the commands for the night that is not done, and the steps that are paused', async () => {
  const { world, cli } = await afterBadNight();
  const [, pause] = world.ask('POST', '/v1/schedule-pauses', { selector: { names: ['c'] }, until: '12h' });
  const { error } = await cli('run', 'b', '--detach');
  expect(error).toContain("carillon rerun --job b --for '2027-03-01 23:00:00'");
  expect(error).toContain('c is paused');
  expect((await cli('jobs', 'backfill', 'a', '--from', '2027-03-01T00:00:00Z', '--all')).error).toContain(
    'c is paused',
  );
  world.pass(5);
  expect((await cli('rerun', '--job', 'b', '--for', '2027-03-01 23:00:00')).error).toMatch(/c.*paused/);
  world.resume(pause.id);
  world.pass(180);
  await cli('rerun', '--job', 'b', '--for', '2027-03-01 23:00:00', '--run');
  expect(world.pass(5)).toEqual(['b 03-01 23:00 a=03-01 23:00', 'c 03-01 23:00 a=03-01 23:00 b=03-01 23:00']);
});

it('a manual run names the active run of a job whose runs must not overlap', async () => {
  const world = new NightWorld(START).save('a', { ...daily(1), concurrency: 'forbid' });
  world.until('2027-03-01T01:00:30Z');
  const cli = await commandLineOf(world.api);
  expect((await cli('run', 'a', '--detach')).error).toMatch(/run \w+ has been active on n0 since/);
});

async function applying(world: NightWorld) {
  const [cli, folder] = [await commandLineOf(world.api), mkdtempSync(join(tmpdir(), 'steps-'))];
  onTestFinished(() => rmSync(folder, { recursive: true }));
  function fileOf(jobs: readonly object[]): string {
    const path = join(folder, 'jobs.json');
    writeFileSync(path, JSON.stringify({ jobs: jobs.map((job) => ({ command: 'work', ...job })) }));
    return path;
  }
  return {
    apply: (jobs: readonly object[], ...flags: readonly string[]) => cli('apply', fileOf(jobs), '--yes', ...flags),
    diff: (jobs: readonly object[]) => cli('jobs', 'diff', fileOf(jobs), '--exit-code'),
  };
}

const farApart = [
  { name: 'o', ...daily(6) },
  { name: 'p', ...daily(20) },
  { name: 'r', after: { jobs: ['o', 'p'], within: '18h' } },
];

it('apply shows the pair of a new join, with both choices if they are far apart', async () => {
  const { apply } = await applying(new NightWorld(START));
  const { error, exitCode } = await apply(farApart, '--strict');
  expect(error).toMatch(/its next cycle combines o of \S+ 06:00 with p of \S+ 20:00/);
  expect(error).toMatch(/add "offsets: \{p: -10h\}" to after. For p of \S+ 20:00 instead, add "offsets: \{p: 14h\}"/);
  expect([exitCode, (await apply(farApart)).error]).toEqual([0, expect.not.stringContaining('cycle')]);
});

it('apply refuses a file that lacks the offsets from an upgrade, and names the lines between which to choose', async () => {
  const world = new NightWorld(START);
  const { apply, diff } = await applying(world);
  await apply(farApart);
  world.upgradeWithPairs('r', { o: '06:00', p: '20:00' });
  expect((await apply(farApart)).error).toMatch(/add "offsets: \{p: 14h\}" to after. .* add "offsets: \{p: 0s\}"/);
  expect(world.state.job('r').after?.offsets).toEqual({ p: '14h' });
  const after = { jobs: ['o', 'p'], within: '18h', offsets: { p: '14h' } };
  expect(await diff(farApart.map((job) => (job.name === 'r' ? { ...job, after } : job)))).toMatchObject({
    exitCode: 0,
  });
});

it('apply says where deliveries can be dropped or overtaken', async () => {
  const { apply } = await applying(new NightWorld(START));
  const { error } = await apply([
    { name: 'push', trigger: { from: 'url' }, latest_only: true },
    { name: 'deploy', after: 'push' },
    { name: 'o', ...daily(6) },
    { name: 'r', after: { jobs: ['o', 'push'] }, placement: 'parent' },
  ]);
  for (const text of [
    /Note: job deploy: push has latest_only/,
    /Warning: job r: .*Other deliveries never/,
    /Warning: job r: .*absent/,
  ])
    expect(error).toMatch(text);
});

it('status says that the latest run was marked as done', async () => {
  const { cli } = await afterBadNight();
  await cli('jobs', 'done', 'b', '--for', '2027-03-01', '--run');
  expect((await cli('status', 'b')).out).toMatch(/^Latest run: .*Marked as done/m);
});

it('lists a backfilled step with its date', async () => {
  const { world, cli } = await afterBadNight();
  const due = '2027-02-20T23:00:00Z';
  world.behaviour = (job) => ({ fails: job === 'b' });
  await cli('jobs', 'backfill', 'a', '--from', due, '--to', due, '--run');
  world.pass(10);
  expect((await cli('status', 'b')).out).toMatch(new RegExp(`^b +${due} +failed`, 'm'));
  expect((await cli('runs', 'b')).out).toMatch(new RegExp(`^b +${due} +failed +\\w{12}`, 'm'));
  expect((await cli('rerun', '--not-done', '--job', 'b', '--only', due)).out).toContain(due);
});
