import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';

const MINUTE_MS = 60_000;

it('a shutdown that has held back a due run for ten minutes is a problem until the server is back', () => {
  const world = new FateWorld({ schedule: '@every 5m' });
  world.members = [{ ...testMember, status: 'leaving', tags: { server: 'true', carillon_stopping: 'true' } }];
  const problemsAfter = (minutes: number): readonly string[] => {
    world.state.nowMs = wallMs(world.state.nowMs + minutes * MINUTE_MS);
    world.checkProblems();
    return world.problems;
  };
  const title = expect.stringMatching(/^Due runs don't start, because server \S+ is shutting down/);
  expect([problemsAfter(14), problemsAfter(2)]).toEqual([[], [title]]);
  world.members = [testMember];
  world.watchProblems();
  expect(world.problems).not.toContainEqual(title);
});
