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

  describe('with more due jobs than it may launch at a time', () => {
    const { maxPendingLaunches } = limits;
    const count = 3 * maxPendingLaunches;
    const daily = '40 20 10 * * *';
    const setAll = (schedule: string): void => {
      for (let at = 0; at < count; at += 1) world.set(jobOf(`job${at}`, schedule));
    };
    const namesOf = (keys: readonly string[]) => keys.map((key) => key.split('@')[0]);
    /** Lets the log record one batch after the other, each within this time. */
    const workOff = (batchMs: number): void => {
      while (world.inFlight.length > 0) {
        world.commit();
        world.pass(batchMs);
      }
    };

    test('waits until launches are recorded, instead of checking in a loop', () => {
      setAll(daily);
      world.pass(10_000);
      expect(world.handedOver).toHaveLength(maxPendingLaunches);
      expect(world.planner.isBusy).toBe(true);
      expect(world.planner.nextDeadline()).toBe(START + 10_000 + scheduleLimits.dueRetryMs);
      workOff(1);
      expect(new Set(world.handedOver).size).toBe(count);
      expect(world.planner.isBusy).toBe(false);
    });

    test('begins with high priority and with jobs that are soon due again, and keeps these on time', () => {
      setAll(daily);
      world.set(jobOf('urgent', daily, { priority: 'high' }));
      world.set(jobOf('tick', '* * * * * *', { effectiveFromMs: wallMs(START + 9_500) }));
      world.pass(10_000);
      expect(namesOf(world.handedOver.slice(0, 2))).toEqual(['urgent', 'tick']);
      world.commit();
      const [second] = world.pass(1_000);
      expect(second?.launches.map(({ name }) => name)).toContain('tick');
    });

    test('misses no run because of the wait, and says that it was behind others', () => {
      for (let at = 0; at < count; at += 1)
        world.set(jobOf(`job${at}`, daily, { catchup: { policy: 'all', window: '2s', cap: 1 } }));
      world.pass(9_999);
      world.pass(1);
      workOff(4_000);
      expect([world.missed, world.recorded.size]).toEqual([[], count]);
      expect(world.effects.at(-1)).toMatchObject({
        launches: expect.arrayContaining([expect.objectContaining({ isBehindOthers: true })]),
      });
    });

    test('counts the time in which the log records nothing against the catch-up window', () => {
      setAll(daily);
      world.pass(10_000);
      world.run(70_000, () => world.lose());
      world.pass(scheduleLimits.dueRetryMs);
      workOff(1);
      expect([world.missed.length, world.recorded.size]).toEqual([count, 0]);
    });

    test('after an outage, launches each job once before any a second time, and misses only what was too late', () => {
      setAll('@every 20s');
      world.pass(110_000);
      workOff(1);
      expect(new Set(namesOf(world.handedOver.slice(0, count))).size).toBe(count);
      expect(world.handedOver).toHaveLength(3 * count);
      expect(world.missed.map((item) => item.count)).toEqual(Array(count).fill(2));
    });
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
