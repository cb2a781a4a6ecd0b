import { expect, it, onTestFinished } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { HOUR_MS, ReminderWorld } from '../../../../support/api/reminder-world.ts';

async function start() {
  const world = new ReminderWorld();
  world.api.signature = { by: { who: 'local', from: '', atMs: world.state.nowMs }, keepsFormer: true };
  const api = await HttpApi.serve(world.api);
  onTestFinished(() => api.close());
  for (const key of ['a', 'b']) world.put(key, '30m');
  const file = 'name: remind\nschedule: "@manually"\ncommand: work\n';
  return { world, cli: (line: string) => api.cli(line.split(' '), undefined, '/work', file) };
}

it('apply counts the planned runs of a deleted job, and its way back works afterwards', async () => {
  const { world, cli } = await start();
  await cli('jobs delete remind');
  const { error, exitCode } = await cli('apply - --yes --strict');
  expect([exitCode, error]).toEqual([0, expect.stringContaining('Note: a deleted job remind has 2 planned runs')]);
  const [, deletion = '', restore = ''] = /carillon (jobs delete .*); carillon (.*)/.exec(error) ?? [];
  expect((await cli(restore)).error).toContain('First delete the current one');
  for (const line of [deletion, restore]) expect(await cli(line)).toMatchObject({ exitCode: 0 });
  world.pass(HOUR_MS);
  expect(world.delivered).toEqual(['a', 'b']);
});

it('jobs disable names the pause that holds planned runs, if the job has any', async () => {
  const { world, cli } = await start();
  world.state.setJob('other');
  expect((await cli('jobs disable other')).error).toBe('');
  expect((await cli('jobs disable remind')).error).toMatch(/2 planned runs .*carillon pause .*--until/);
});

it('why counts the planned runs, because the latest run says nothing about a backlog', async () => {
  const { cli } = await start();
  expect((await cli('why remind')).out).toContain('Planned runs: 0 due or waiting for a retry, 2 for later');
});
