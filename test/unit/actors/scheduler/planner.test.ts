import { beforeEach, describe, expect, test } from 'vitest';
import { limits } from '../../../../actors/scheduler/core/planner.ts';
import { instantOfMs, wallMs } from '../../../../src/common/units.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { jobOf, PlannerWorld, START } from '../../../support/state/planner-world.ts';

let world: PlannerWorld;
beforeEach(() => {
  world = new PlannerWorld();
});

describe('the planner of a leader', () => {
  beforeEach(() => world.step({ type: 'lead' }));

  test('sends a due time with all data that the launch needs', () => {
    world.set(jobOf('a', '@every 10s', { tags: { role: 'web' }, scheduleRevision: 7 }));
    expect(world.pass(9_999)).toEqual([]);
    expect(world.pass(1)).toEqual([
      {
        type: 'due',
        missed: [],
        launches: [
          {
            name: 'a',
            scheduleRevision: 7,
            scheduledAtMs: START + 10_000,
            next: instantOfMs(wallMs(START + 20_000)),
            tags: { role: 'web' },
          },
        ],
      },
    ]);
  });

  test('reports the missed runs of many jobs in several turns of the event loop, and omits none', () => {
    const count = 2 * limits.missedPerTurn + 1;
    for (let at = 0; at < count; at += 1) world.set(jobOf(`j${at}`, '0 * * * * *'));
    const turns = [world.pass(8 * 3_600_000)];
    while ((world.planner.nextDeadline() ?? Number.POSITIVE_INFINITY) <= world.nowMs) turns.push(world.look());
    const missed = turns.map((turn) => turn.reduce((sum, due) => sum + due.missed.length, 0));
    expect(missed).toEqual([limits.missedPerTurn, limits.missedPerTurn, 1]);
  });

  test('splits due launches into batches that fit into a message', () => {
    const count = limits.dueItemsPerBatch + 5;
    for (let index = 0; index < count; index += 1) world.set(jobOf(`job${index}`, '@every 10s'));
    expect(world.pass(10_000).map(({ launches }) => launches.length)).toEqual([limits.dueItemsPerBatch, 5]);
  });

  test('limits the number of launches that are not recorded yet, and sends more once records arrive', () => {
    const ofEach = 60;
    const handedOver = Math.ceil(scheduleLimits.maxPendingLaunches / ofEach);
    for (let index = 0; index < handedOver + 3; index += 1) world.set(jobOf(`job${index}`, '@every 1s'));
    world.pass(ofEach * 1_000);
    const jobs = (): number => new Set(world.handedOver.map((key) => key.split('@')[0])).size;
    expect(jobs()).toBe(handedOver);
    // The planner waits for records or for its next retry, instead of checking in a loop.
    expect(world.planner.nextDeadline()).toBe(START + ofEach * 1_000 + scheduleLimits.dueRetryMs);
    world.commit();
    world.pass(1);
    expect(jobs()).toBe(handedOver + 3);
  });

  test('reuses the IDs of deleted jobs', () => {
    for (let round = 0; round < 5; round += 1) {
      world.set(jobOf(`job${round}`, '@every 10s'));
      world.delete(`job${round}`);
    }
    expect(world.planner.jobCount).toBe(0);
    expect(world.planner.nextDeadline()).toBeNull();
  });
});

describe('the planner of a follower', () => {
  test('sets no timer for overdue launches', () => {
    world.set(jobOf('a', '@every 10s'));
    world.pass(10_000);
    expect(world.planner.nextDeadline()).toBeNull();
  });
});
