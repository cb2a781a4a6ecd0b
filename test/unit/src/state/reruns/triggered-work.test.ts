import { expect, it } from 'vitest';
import { FateWorld } from '../../../../support/api/fate-world.ts';

it('a blocked job stays listed if a later run has taken the place of its parent', () => {
  const world = new FateWorld({ latest_only: false });
  world.save('build', { parent_job: 'a', latest_only: false });
  world.save('join', { after: { jobs: ['build', 'a'] }, latest_only: true });
  world.save('report', { parent_job: 'join', latest_only: false });
  const countRuns = (...jobs: readonly string[]): readonly number[] => jobs.map((job) => world.drain(job).length);
  world.deliver(1);
  world.end();
  world.end('failed', 'build');
  world.deliver(2);
  expect(countRuns('a', 'build', 'join', 'report')).toEqual([1, 1, 1, 1]);
  expect([world.notDone('join'), world.notDone('report')]).toEqual([[], ['blocked']]);

  const { id: plan } = world.ask('POST', '/v1/reruns/plan', { not_repeated: true });
  world.ask('POST', '/v1/reruns', { not_repeated: true, plan });
  expect(countRuns('build', 'report', 'join', 'report')).toEqual([1, 0, 0, 0]);
  expect(world.notDone('report')).toEqual(['blocked']);
});
