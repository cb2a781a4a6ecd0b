import { describe, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { jobLimits } from '../../../../../src/state/jobs/limits.ts';
import type { CommandResult } from '../../../../../src/state/machine/command-results.ts';
import { limits } from '../../../../../src/state/runs/history/retention.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

/** Runs a job `count` times, once per second. Each run ends and has an output. */
function fill(harness: StateHarness, name: string, count: number): void {
  for (let index = 1; index <= count; index += 1) {
    harness.nowMs = wallMs(harness.nowMs + 1_000);
    harness.launch(name, 0);
    const record = harness.running(name).at(-1);
    if (record === undefined) throw new Error('no execution is running');
    harness.finish(record, 'success', 'out');
  }
}

/** Deletes old attempts in the same way as the leader. If `endedBeforeMs` is null, only their number is limited. */
const prune = (harness: StateHarness, names: readonly string[], endedBeforeMs: number | null = null): CommandResult =>
  harness.apply({
    type: 'prune',
    items: names.map((name) => ({
      job: jobName(name),
      endedBeforeMs: endedBeforeMs === null ? null : wallMs(endedBeforeMs),
    })),
  });

const kept = (harness: StateHarness, name: string): number => harness.attemptsOfJob(name).length;

/** Returns the number of stored attempts that have an output. */
const outputs = (harness: StateHarness, name: string): number =>
  harness.attemptsOfJob(name).filter((record) => harness.reader.output(record).length > 0).length;

describe('attempt history', () => {
  it('retains the number of attempts set in the job, which may be lower or higher than the default', () => {
    const harness = new StateHarness();
    harness.setJob('few', { retention: { count: 3, age: null } });
    harness.setJob('many', { retention: { count: runLimits.attemptsPerJob + 20, age: null } });
    fill(harness, 'few', 10);
    fill(harness, 'many', 200);
    expect(kept(harness, 'few')).toBe(3);
    // A tenth of the limit is deleted at once.
    expect(kept(harness, 'many')).toBeGreaterThanOrEqual(120);
    expect(kept(harness, 'many')).toBeLessThan(132);
    expect(harness.job('few')).toMatchObject({ attemptsKept: 3, attemptsRunning: 0, successCount: 10 });
  });

  it('removes old attempts in groups of a tenth of the retention count, at another launch for each job', () => {
    const harness = new StateHarness();
    harness.adoptRules();
    const names = Array.from({ length: 6 }, (_, index) => `job-${index}`);
    for (const name of names) {
      harness.setJob(name, { retention: { count: 40, age: null } });
      fill(harness, name, 44);
    }
    const dropsByRound = Array.from({ length: 4 }, () =>
      names.flatMap((name) => {
        const before = harness.attemptsOfJob(name);
        fill(harness, name, 1);
        const after = harness.attemptsOfJob(name);
        if (after.length > before.length) return [];
        expect([after[0], after.length, outputs(harness, name)]).toEqual([before[4], 40, 40]);
        return [name];
      }),
    );
    expect(dropsByRound.flat().sort()).toEqual(names.toSorted());
    expect(Math.max(...dropsByRound.map((drops) => drops.length))).toBeLessThanOrEqual(names.length / 2);
    expect(harness.changesOf('attemptEnded').some(({ hasSurplus }) => hasSurplus)).toBe(false);
  });

  it('is trimmed when the retention count is lowered or removed', () => {
    const harness = new StateHarness();
    harness.setJob('a', { retention: { count: 200, age: null } });
    fill(harness, 'a', 150);
    harness.setJob('a', { retention: { count: 120, age: null } });
    expect(kept(harness, 'a')).toBe(120);
    harness.setJob('a');
    expect([kept(harness, 'a'), outputs(harness, 'a')]).toEqual([100, 100]);
    expect(harness.job('a')).toMatchObject({ attemptsKept: 100, successCount: 150 });
    expect(harness.changesOf('jobSet').map(({ schedule }) => schedule.hasSurplus)).toEqual([false, false, false]);
  });

  it('is trimmed by a limited number of attempts per command', () => {
    const harness = new StateHarness();
    const count = 2 * limits.attemptsPerPrune + 100;
    harness.setJob('a', { retention: { count, age: null } });
    harness.runOnMany('a', count - 1);
    harness.runOnMany('a', 1);
    harness.setJob('a', { retention: { count: 1, age: null } });
    expect(kept(harness, 'a')).toBe(count - limits.attemptsPerPrune);
    expect(harness.changesOf('jobSet').at(-1)?.schedule.hasSurplus).toBe(true);
    prune(harness, ['a']);
    expect(kept(harness, 'a')).toBe(count - 2 * limits.attemptsPerPrune);
    prune(harness, ['a']);
    expect([kept(harness, 'a'), harness.job('a').attemptsKept]).toEqual([1, 1]);
    prune(harness, ['a']);
    expect(kept(harness, 'a')).toBe(1);
  });

  it('retains running attempts regardless of their age and number', () => {
    const harness = new StateHarness();
    harness.setJob('a', { retention: { count: 2, age: '10s' } });
    for (let index = 0; index < 5; index += 1) harness.launch('a', index * 1_000 + 1_000);
    prune(harness, ['a'], T0 + 1_000_000);
    expect(harness.running('a')).toHaveLength(5);
    const [, second] = harness.running('a');
    if (second === undefined) throw new Error('five executions should be running');
    harness.finish(second, 'failed');
    expect(harness.changesOf('attemptEnded').at(-1)?.hasSurplus).toBe(true);
    prune(harness, ['a']);
    expect(harness.attemptsOfJob('a').map(({ state }) => state.result)).toEqual(Array(4).fill('running'));
    expect(harness.job('a')).toMatchObject({ attemptsKept: 4, attemptsRunning: 4, errorCount: 1 });
  });

  it('drops attempts and their outputs by end time, not by start time', () => {
    const harness = new StateHarness();
    harness.setJob('a', { retention: { count: 100, age: '1m' } });
    harness.launch('a', 1);
    const [slow] = harness.running('a');
    fill(harness, 'a', 10);
    if (slow === undefined) throw new Error('an execution should be running');
    harness.finish(
      { ...slow, startedAtNs: harness.attemptsOfJob('a').at(-1)?.startedAtNs ?? slow.startedAtNs },
      'success',
    );
    prune(harness, ['a'], T0 + 5_000);
    // The runs of the first 4 seconds ended before the limit. The slow run is the oldest, but it ended in the tenth
    // second.
    expect(kept(harness, 'a')).toBe(7);
    expect(harness.attemptsOfJob('a')[0]?.stamp).toBe(slow.stamp);
    expect(outputs(harness, 'a')).toBe(6);
    expect(harness.job('a')).toMatchObject({ attemptsKept: 7, successCount: 11, status: 'success' });
  });

  it('is trimmed for several jobs with one command, by a limited number of attempts', () => {
    const harness = new StateHarness();
    const count = limits.attemptsPerPrune - 100;
    for (const name of ['a', 'b']) {
      harness.setJob(name, { retention: { count: jobLimits.maxRetentionCount, age: '10s' } });
      harness.runOnMany(name, count);
      harness.runOnMany(name, 1);
    }
    prune(harness, ['gone', 'a', 'b'], harness.nowMs + 1_000_000);
    expect([kept(harness, 'a'), kept(harness, 'b')]).toEqual([1, count - 99]);
    prune(harness, ['gone', 'a', 'b'], harness.nowMs + 1_000_000);
    expect(kept(harness, 'b')).toBe(1);
  });
});
