import { expect, it } from 'vitest';
import { makeFleet } from '../../cluster/support/kills/fleet.ts';
import { dueTimesByHand } from './due-times.ts';

it.each([25, 200])('the jobs of a crash test have at least %i due times per second', (perSecond) => {
  // A common multiple of the intervals of all schedules.
  const spanMs = 210_000;
  const fleet = makeFleet(perSecond, { command: (what) => what }, 'episode');
  const due = fleet.reduce((sum, { schedule }) => sum + dueTimesByHand(schedule, 1, spanMs, 0).length, 0);
  const each = due / (spanMs / 1_000);
  expect(each).toBeGreaterThanOrEqual(perSecond);
  expect(each).toBeLessThan(perSecond * 1.2);
});
