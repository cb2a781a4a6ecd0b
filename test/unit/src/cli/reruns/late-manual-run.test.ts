import { expect, it } from 'vitest';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

/** One parent of a report fails at night. A user runs it when the result of the other parent has expired. */
async function runParentLate() {
  const world = new FateWorld({ schedule: '@every 24h' });
  world.save('b', { schedule: '@every 24h' });
  world.save('report', { after: { jobs: ['a', 'b'], within: '6h' } });
  const cli = await commandLineOf(world);
  world.pass(86_400_000);
  const due = new Date(world.state.nowMs).toISOString();
  for (const name of ['a', 'b']) world.state.launch(name, 0, ['n0']);
  world.end('failed');
  world.drain('b');
  world.pass(14 * 3_600_000);
  const { error: advice } = await cli('run', 'a', '--detach');
  world.drain();
  expect(world.running('report')).toEqual([]);
  return { world, cli, due, advice };
}

it.each([[[]], [['--with-blocked']]])(
  'dismiss %j warns that the manual run has not started the child',
  async (flags) => {
    const { cli, due, advice } = await runParentLate();
    expect(advice).not.toContain('--with-blocked');
    const { error } = await cli('jobs', 'dismiss', '--job', 'a', '--yes', ...flags);
    expect(error).toContain('no run has done the blocked work of report');
    expect((await cli('why', 'a', due)).out).toContain('A user has dismissed this run');
  },
);

it('the child no longer waits when a user has started its blocked run', async () => {
  const { world, cli, due } = await runParentLate();
  await cli('jobs', 'dismiss', '--job', 'a', '--yes');
  await cli('rerun', '--job', 'report', '--only', due, '--run');
  expect(world.drain('report')).toHaveLength(1);
  expect((await cli('jobs', 'list')).out).not.toContain('waits for');
  await cli('run', 'b', '--detach');
  world.drain('b');
  expect(world.running('report')).toEqual([]);
});
