import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { firstDueTimes } from '../../../../actors/scheduler/core/due-times.ts';
import { Planner } from '../../../../actors/scheduler/core/planner.ts';
import { epoch, jobName, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import { cronExtensions } from '../../../../src/schedule/cron-extensions.ts';
import { ScheduleInterner } from '../../../../src/schedule/schedule.ts';
import { jobSchedule } from '../../../../src/state/jobs/job-schedule.ts';
import {
  type PlannerEffect,
  type PlannerInput,
  plannerInput,
} from '../../../../src/state/schedules/schedule-changes.ts';
import { compiled, testZones } from '../../../support/state/schedules.ts';
import { NODE, StateHarness, T0 } from '../../../support/state/state-harness.ts';

const interner = new ScheduleInterner(testZones, cronExtensions);
const name = jobName('a');

/** A planner with a real state machine, and a log that never fails. */
class World {
  readonly state = new StateHarness();
  readonly #planner = new Planner(interner, T0);
  #told = 0;
  /** The correct time, and how far the server's clock is ahead of it. */
  trueMs: number = T0;
  aheadMs = 0;

  constructor(schedule: string, policy: 'skip' | 'once' | 'all') {
    const catchup = { policy, window: '60s', cap: 100 };
    this.state.setJob(name, { schedule, catchup, retention: { count: 10_000, age: null } });
    this.#step({ type: 'lead' });
  }

  run(ms: number): void {
    const endMs = this.trueMs + ms;
    do {
      this.trueMs = Math.min(endMs, this.trueMs + 900);
      this.#step({ type: 'time', nowMs: wallMs(this.trueMs + this.aheadMs) });
    } while (this.trueMs < endMs);
  }

  rewind(): void {
    this.state.apply({ type: 'rewindClock', nowMs: wallMs(this.trueMs), items: [{ job: name, next: null }] });
    this.#follow();
  }

  #step(input: PlannerInput): void {
    const out: PlannerEffect[] = [];
    this.#planner.step(input, out);
    this.#planner.check();
    for (const effect of out) if (effect.type === 'due') this.#commit(effect);
    this.#follow();
  }

  #commit({ launches, missed }: Extract<PlannerEffect, { type: 'due' }>): void {
    const targets = [{ node: NODE, epoch: epoch(1) }];
    const nowNs = wallNsOf(wallMs(this.trueMs + this.aheadMs));
    if (missed.length > 0) this.state.apply({ type: 'missed', items: missed });
    this.state.apply({ type: 'launch', nowNs, items: launches.map(({ tags: _, ...item }) => ({ ...item, targets })) });
  }

  #follow(): void {
    while (this.#told < this.state.changes.length) {
      const change = this.state.changes[this.#told];
      this.#told += 1;
      const input = change === undefined ? null : plannerInput(change);
      if (input === null) continue;
      this.#step(input.type === 'readAgain' ? { type: 'jobSet', job: jobSchedule(this.state.job(name)) } : input);
    }
  }
}

const leap = fc.record({
  calmMs: fc.nat(100_000),
  aheadMs: fc.oneof(fc.nat(30_000), fc.nat(500_000), fc.nat(400_000_000)),
  lastsMs: fc.nat(100_000),
});

describe('a clock that is repeatedly ahead', () => {
  it('a clock that is repeatedly ahead causes no duplicate launch, and every due time is recorded (P1)', () => {
    fc.assert(
      fc.property(
        fc.constantFrom('@every 17s', '0 * * * * *', '0 */5 * * * *'),
        fc.constantFrom('skip' as const, 'once' as const, 'all' as const),
        fc.array(leap, { minLength: 1, maxLength: 3 }),
        (schedule, policy, leaps) => {
          const world = new World(schedule, policy);
          for (const { calmMs, aheadMs, lastsMs } of leaps) {
            world.run(calmMs);
            world.aheadMs = aheadMs;
            world.run(lastsMs);
            world.aheadMs = 0;
            world.rewind();
          }
          world.run(600_000);
          const launched = world.state.attemptsOfJob(name).map(({ scheduledAtMs }) => scheduledAtMs);
          expect(new Set(launched).size).toBe(launched.length);
          const notes = world.state.reader.notes(name);
          const isNoted = (atMs: number): boolean => notes.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
          const of = { schedule: compiled(schedule), anchorMs: world.state.job(name).anchorMs };
          for (const dueMs of firstDueTimes(of, T0, wallMs(world.trueMs), 100_000)) {
            expect([dueMs, launched.includes(dueMs) !== isNoted(dueMs)]).toEqual([dueMs, true]);
          }
          // No due time in the last minutes was missed. Each one was launched on time, or early because the clock was
          // ahead.
          expect(notes.filter(({ toMs }) => toMs > world.trueMs - 200_000)).toEqual([]);
        },
      ),
      { numRuns: 15, examples: [['@every 17s', 'skip', [{ calmMs: 0, aheadMs: 86_407_018, lastsMs: 3_982 }]]] },
    );
  });
});
