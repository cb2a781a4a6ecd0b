import { expect, it } from 'vitest';
import { wallNsOf } from '../../../../../src/common/units.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { Fleet } from '../../../../support/api/fleet-of-parts.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import { NotifiedWorld } from '../../../../support/state/notified-world.ts';

function stop({ state }: FateWorld, name: string): void {
  for (const attempt of state.running(name)) {
    const { job, stamp, node } = attempt;
    state.apply({ type: 'stop', nowNs: wallNsOf(state.nowMs), job, stamp, node });
    state.finish(attempt, 'failed');
  }
}

it.each<[string, (world: Fleet) => unknown]>([
  ['failed', (world) => world.finish('a', 'b')],
  ['partly failed', (world) => world.finish('b')],
  ['lost', ({ state }) => state.running('p').map((attempt) => state.finish(attempt, 'lost'))],
  ['stopped', (world) => stop(world, 'p')],
])('each list calls a run %s', async (word, end) => {
  const world = new Fleet({ latest_only: false });
  const cli = await commandLineOf(world);
  world.due(['a', 'b'], []);
  end(world);
  world.pass(1_000);
  for (const line of ['runs p', 'chain p', 'rerun --not-done', 'status p']) {
    const { out } = await cli(...line.split(' '));
    const rows = out
      .split('\n')
      .map((row) => row.split(/ {2,}/))
      .filter((cells) => cells.includes('p'));
    expect(rows, line).not.toEqual([]);
    for (const cells of rows) expect(cells, line).toContain(word);
  }
  expect((await cli('status', 'p')).out.split('\n')[0]).toMatch(new RegExp(`^p: ${word}( on 2 of 2 nodes)?$`));
  expect((await cli('jobs', 'list')).out).toMatch(new RegExp(`^p .*  ${word}\\b`, 'm'));
});

it('a stopped parent is shown as stopped, and the jobs that need it as blocked, until they have succeeded again', async () => {
  const world = new Fleet();
  const cli = await commandLineOf(world);
  world.save('child', { parent_job: 'p' });
  world.save('grandchild', { parent_job: 'child' });
  world.save('cleanup', { after: { jobs: ['p'], on: 'end' } });
  const names = ['p', 'child', 'grandchild', 'cleanup'];
  const playNight = async (isStopped: boolean) => {
    world.tick('p');
    if (isStopped) stop(world, 'p');
    for (const name of names) world.drain(name);
    return Promise.all(names.map(async (name) => (await cli('status', name)).out.split('\n')[0]));
  };
  await playNight(false);
  expect(await playNight(true)).toEqual([
    'p: stopped',
    'child: blocked by p',
    'grandchild: blocked by child',
    'cleanup: succeeded',
  ]);
  expect((await cli('jobs', 'list')).out).toMatch(/^child .* blocked by p,/m);
  expect(await playNight(false)).toEqual(names.map((name) => `${name}: succeeded`));
});

it.each([
  [['p'], /p\W* was replaced at /],
  [['p', 'q'], /2 jobs\W* were replaced: /],
])('runs of %j that are always replaced are not called missed', async (names, message) => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  const notify = { to: ['slack:https://chat.example/'] };
  for (const name of names) world.save(name, { schedule: '@every 1m', concurrency: 'replace', notify });
  for (const name of names) {
    world.tick(name);
    for (let times = 0; times < 3; times += 1) {
      world.state.assignAll();
      const replaced = world.state.running(name);
      world.tick(name);
      for (const attempt of replaced) world.state.finish(attempt, 'failed');
    }
  }
  expect((await cli('problems')).out).toMatch(/ stopped .* were replaced/);
  const notified = new NotifiedWorld(world.state);
  await notified.pass(100);
  expect(notified.chats[0]).toMatch(message);
});

it.each([
  ['0 30 2 * * MON-FRI', '30 2 * * MON-FRI'],
  ['TZ=Asia/Tokyo 0 0 2 * * *', 'TZ=Asia/Tokyo 0 2 * * *'],
  ['0 0 2 * * *;0 30 4 * * *', '0 2 * * *;30 4 * * *'],
  ['15 30 2 * * *', '15 30 2 * * *'],
  ['0 0 2 ? * MON', '0 0 2 ? * MON'],
])('lists and plans show the schedule %s as %s', async (schedule, shown) => {
  const cli = await commandLineOf(new Fleet({ schedule }));
  expect((await cli('jobs', 'list')).out).toContain(`  ${shown}  `);
  expect((await cli('why', 'p')).out).toContain(`Schedule ${shown},`);
  expect((await cli('jobs', 'change', 'p', '--set', 'schedule=5 4 * * *', '--dry-run')).out).toContain(
    `schedule: ${shown} → 5 4 * * *\n`,
  );
  expect(JSON.parse((await cli('jobs', 'get', 'p', '--json')).out).schedule).toBe(schedule);
});

it('jobs list says only once that the work of a job is not done', async () => {
  const world = new FateWorld();
  const cli = await commandLineOf(world);
  world.save('audit', { schedule: '@every 1m' });
  world.tick('audit');
  world.end('failed', 'audit');
  world.state.run('audit');
  world.drain('audit');
  expect((await cli('jobs', 'list')).out).toMatch(/^audit .*\dZ +succeeded, 1 not done /m);
});
