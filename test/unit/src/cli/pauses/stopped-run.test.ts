import { expect, it } from 'vitest';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

/** The job has been due during a pause. */
function paused() {
  const world = new FateWorld({ schedule: '@every 1m' });
  const resume = world.pause();
  world.tick();
  return { world, resume };
}

it('the response to a stop of all waiting work names the run that no longer starts after a pause', () => {
  const { world, resume } = paused();
  const stop = (body: object) => world.ask('POST', '/v1/jobs/a/stop', body).after_pause;
  expect(stop({ all: true })).toBeUndefined();
  const [run, ...others] = stop({ all: true, waiting: true });
  expect([run.job, Date.parse(run.scheduled_at), others]).toEqual(['a', world.state.nowMs, []]);
  expect(stop({ all: true, waiting: true })).toBeUndefined();
  resume();
  expect(world.drain()).toEqual([]);
});

it('stop --all --waiting names the run that no longer starts after a pause', async () => {
  const cli = await commandLineOf(paused().world);
  expect(await cli('stop', 'a', '--all', '--waiting')).toMatchObject({
    exitCode: 0,
    error: expect.stringMatching(/^The run of a for .*\d\d:\d\d.* won't start after the pause\.\n/),
  });
});
