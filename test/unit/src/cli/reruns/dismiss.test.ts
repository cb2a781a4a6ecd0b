import { expect, it } from 'vitest';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

it.each([
  ['failed', true],
  ['success', false],
] as const)('after a latest run with the result %s, dismiss says that the job still fails: %s', async (last, fails) => {
  const world = new FateWorld({ schedule: '@every 1m' });
  const cli = await commandLineOf(world);
  for (const outcome of ['failed', last] as const) {
    world.tick();
    world.end(outcome);
  }
  const { out, error } = await cli('jobs', 'dismiss', '--job', 'a', '--yes');
  expect(out).toContain('Dismissed');
  expect(error.includes('a counts as failing until its next success')).toBe(fails);
});

it('status shows the rerun of a child whose failed parent was dismissed', async () => {
  const world = new FateWorld({ schedule: '@every 1h' });
  world.save('b', { parent_job: 'a' });
  const cli = await commandLineOf(world);
  world.tick();
  const due = new Date(world.state.nowMs).toISOString();
  world.end('failed');
  world.pass(60_000);
  await cli('jobs', 'dismiss', '--job', 'a', '--yes');
  await cli('rerun', '--job', 'b', '--only', due, '--run');
  expect(world.drain('b')).toHaveLength(1);
  expect((await cli('status', 'b')).out).toMatch(/Latest run: .*Rerun .*succeeded/);
});
