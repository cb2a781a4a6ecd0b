import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { schedulerLimits } from '../../../../actors/scheduler/core/limits.ts';
import { RetentionSchedule } from '../../../../actors/scheduler/core/retention.ts';
import { monoMs, wallMs } from '../../../../src/common/units.ts';
import type { PruneItem } from '../../../../src/state/runs/command-fields.ts';
import { limits } from '../../../../src/state/runs/history/retention.ts';
import { runLimits } from '../../../../src/state/runs/limits.ts';
import { jobOf } from '../../../support/state/planner-world.ts';
import { StateHarness, T0 } from '../../../support/state/state-harness.ts';

/** The retention schedule of a leader, with a real state machine. */
class World {
  readonly state = new StateHarness();
  readonly keeper = new RetentionSchedule();
  looks = 0;
  #told = 0;

  /**
   * Advances the time second by second. The schedule is notified of all changes, and its deletions are applied. Returns
   * these deletions.
   */
  pass(seconds: number): PruneItem[] {
    const asked: PruneItem[] = [];
    for (let second = 0; second < seconds; second += 1) {
      this.state.nowMs = wallMs(this.state.nowMs + 1_000);
      asked.push(...this.look());
    }
    return asked;
  }

  look(): PruneItem[] {
    const { state, keeper } = this;
    const { nowMs } = state;
    for (const change of state.changes.slice(this.#told)) keeper.changed(change, nowMs);
    this.#told = state.changes.length;
    const items: PruneItem[] = [];
    for (const name of keeper.takeDue(nowMs, monoMs(nowMs))) {
      this.looks += 1;
      const job = state.reader.job(name);
      if (job === undefined) continue;
      const item = keeper.checked(state.reader, job, nowMs);
      if (item !== null) items.push(item);
    }
    if (items.length > 0) state.apply({ type: 'prune', items });
    keeper.check();
    return items;
  }

  run(name: string): void {
    this.state.launch(name, 0);
    const record = this.state.running(name).at(-1);
    if (record !== undefined) this.state.finish(record, 'success');
  }
}

describe('RetentionSchedule', () => {
  it('prunes nothing while no attempt exceeds the maximum age or count', () => {
    const world = new World();
    world.state.setJob('plain');
    world.state.setJob('aged', { retention: { count: 5, age: '1h' } });
    for (let round = 0; round < 20; round += 1) {
      world.run('plain');
      world.run('aged');
      expect(world.pass(1)).toEqual([]);
    }
    expect(world.looks).toBeLessThan(3);
  });

  it('prunes repeatedly until a lowered or removed retention count is reached', () => {
    const world = new World();
    const count = runLimits.attemptsPerJob + limits.attemptsPerPrune + 10;
    // By default, a job on all nodes keeps the latest attempt of each.
    const tags = { role: `db:${count}` };
    world.state.setJob('a', { tags, retention: { count, age: null } });
    world.state.runOnMany('a', count - 1);
    world.state.runOnMany('a', 1);
    world.look();
    world.state.setJob('a', { tags });
    expect(world.pass(5).length).toBeGreaterThan(0);
    expect(world.state.attemptsOfJob('a')).toHaveLength(runLimits.attemptsPerJob);
    expect(world.pass(5)).toEqual([]);
  });

  it('checks a limited number of jobs per second, in turn', () => {
    const keeper = new RetentionSchedule();
    const names = Array.from({ length: 2 * schedulerLimits.historiesPerPruneTurn + 1 }, (_, index) => `job-${index}`);
    for (const name of names) keeper.jobSet(jobOf(name, '@daily', { retentionAgeMs: 5_000 }), T0);
    const checked = [0, 1, 1_000, 1_999, 2_000].map((afterMs) => keeper.takeDue(wallMs(T0 + afterMs), monoMs(afterMs)));
    expect(checked.map(({ length }) => length)).toEqual([
      schedulerLimits.historiesPerPruneTurn,
      0,
      schedulerLimits.historiesPerPruneTurn,
      0,
      1,
    ]);
    expect(checked.flat()).toEqual(names);
  });

  it('prunes all finished attempts above the maximum age or count, except the latest run, after any sequence of events', () => {
    const step = fc.oneof(
      fc.record({ type: fc.constant('pass' as const), seconds: fc.integer({ min: 1, max: 30 }) }),
      fc.record({ type: fc.constantFrom('open' as const, 'end' as const, 'run' as const) }),
      fc.record({
        type: fc.constant('set' as const),
        count: fc.integer({ min: 1, max: 4 }),
        age: fc.constantFrom(null, '5s', '40s'),
      }),
    );
    fc.assert(
      // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const world = new World();
        const { state } = world;
        let retention: { count: number; age: string | null } = { count: 3, age: '20s' };
        state.setJob('a', { retention });
        let ended = 0;
        let open = 0;
        for (const { type, ...rest } of steps) {
          state.nowMs = wallMs(state.nowMs + 1);
          if ('seconds' in rest) world.pass(rest.seconds);
          else if ('count' in rest) {
            retention = rest;
            state.setJob('a', { retention });
          } else if (type === 'open') {
            state.launch('a', 0);
            open += 1;
          } else if (type === 'run') {
            world.run('a');
            ended += 1;
          } else {
            const [oldest] = state.running('a');
            if (oldest !== undefined) {
              const startedAtNs = (BigInt(state.nowMs) * 1_000_000n) as typeof oldest.startedAtNs;
              state.finish({ ...oldest, startedAtNs }, 'success');
              ended += 1;
              open -= 1;
            }
          }
        }
        world.pass(60);
        const records = state.attemptsOfJob('a');
        const running = records.filter(({ state }) => state.result === 'running').length;
        expect(running).toBe(open);
        const { latestRun } = state.job('a');
        const older = records.filter(({ state, runStamp }) => state.result !== 'running' && runStamp !== latestRun);
        expect(older.length === 0 || records.length <= retention.count).toBe(true);
        expect(retention.age === null ? [] : older).toEqual([]);
        expect(state.job('a')).toMatchObject({
          attemptsKept: records.length,
          attemptsRunning: running,
          successCount: ended,
        });
      }),
      { numRuns: 150 },
    );
  });
});
