import { beforeEach, describe, expect, it } from 'vitest';
import { instantOfMs, jobName, type WallMs, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { readOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const hourMs = 3_600_000;
const later = (ms: number): WallMs => wallMs(T0 + ms);
const next = instantOfMs(later(20_000));

let harness: StateHarness;
beforeEach(() => {
  harness = new StateHarness();
});

const missed = (fromMs: number, toMs: number, count = 1): void => {
  harness.apply({
    type: 'missed',
    items: [
      {
        name: jobName('a'),
        scheduleRevision: harness.job('a').scheduleRevision,
        fromMs: later(fromMs),
        toMs: later(toMs),
        count,
        reason: 'not launched in time',
        next: null,
      },
    ],
  });
};
const rewind = (atMs: number, name = 'a'): void => {
  harness.apply({ type: 'rewindClock', nowMs: later(atMs), items: [{ job: jobName(name), next }] });
};

describe('after a clock that was ahead is corrected', () => {
  it.each([2, 119])('%i due times that are due again are no longer recorded as missed', (count) => {
    harness.setJob('a');
    missed(10_000, 20_000, count);
    missed(30_000, 2 * hourMs, count);
    rewind(25_000);
    const { ranges } = readOutcomes(harness.reader, jobName('a'));
    expect(ranges).toMatchObject([{ kind: 'missed', firstMs: later(10_000), lastMs: later(20_000), count }]);
  });

  it('correcting the clock does not change jobs without missed due times, and can be repeated without effect', () => {
    harness.setJob('a');
    harness.launch('a', 10_000);
    missed(20_000, 30_000);
    harness.launch('a', hourMs);
    const before = harness.job('a');
    rewind(40_000);
    expect(harness.job('a')).toEqual(before);
    missed(hourMs + 10_000, 2 * hourMs);
    rewind(40_000);
    const after = harness.job('a');
    expect(after).toMatchObject({
      highWaterMs: later(40_000),
      recordedAhead: [{ fromMs: later(hourMs), toMs: later(hourMs + 10_000 - 1) }],
    });
    rewind(40_000);
    expect(harness.job('a')).toEqual(after);
    rewind(40_000, 'nobody');
  });

  it('a job is due again after the clock is corrected, even if the note about its missed runs was deleted', () => {
    harness.setJob('a', { concurrency: 'forbid' });
    missed(10_000, hourMs);
    for (let count = 1; count <= runLimits.notesPerJob + 1; count += 1) harness.launch('a', hourMs + count * 10_000);
    expect(harness.reader.notes(jobName('a')).every(({ kind }) => kind === 'skipped')).toBe(true);
    rewind(5_000);
    expect(harness.job('a').highWaterMs).toBe(later(5_000));
    expect(harness.job('a').recordedAhead).toEqual([
      { fromMs: later(hourMs + 10_000), toMs: later(hourMs + (runLimits.notesPerJob + 1) * 10_000) },
    ]);
  });

  it("a backfill run doesn't change the recorded range of launches", () => {
    const recorded = [false, true].map((hasBackfill) => {
      harness = new StateHarness();
      harness.setJob('a', { retention: { count: 2, age: null } });
      for (const at of [0, 10_000, 20_000, 30_000]) harness.launch('a', hourMs + at);
      harness.nowMs = later(hourMs + 40_000);
      const past = { name: jobName('a'), dueTimes: [later(-hourMs)], atOnce: 1 } as const;
      if (hasBackfill) harness.apply({ type: 'backfill', nowNs: wallNsOf(harness.nowMs), ...past });
      for (const record of harness.running('a')) harness.finish(record, 'success');
      missed(hourMs + 40_000, 2 * hourMs);
      rewind(20_000);
      return harness.job('a').recordedAhead;
    });
    expect(recorded[1]).toEqual(recorded[0]);
  });

  it('attempts are still deleted by age, although their stamps are in the future', () => {
    harness.setJob('a', { retention: { count: 100, age: '10s' } });
    harness.nowMs = later(hourMs);
    harness.run('a');
    for (const record of harness.running('a')) harness.finish(record, 'success');
    harness.nowMs = later(1_000);
    harness.run('a');
    for (const record of harness.running('a')) harness.finish(record, 'success');
    harness.nowMs = later(3_000);
    harness.run('a');
    harness.apply({ type: 'prune', items: [{ job: jobName('a'), endedBeforeMs: later(2_000) }] });
    expect(harness.attemptsOfJob('a').map(({ startedAtNs }) => startedAtNs)).toEqual(
      [later(hourMs), later(3_000)].map(wallNsOf),
    );
  });
});

it('a clock that is 29 days behind for a while erases no owed work, and invents none', () => {
  const behindMs = -29 * 24 * hourMs;
  harness.setJob('a');
  harness.launch('a', 10_000);
  missed(20_000, 20_000);
  const owed = harness.reader.list('notDone');
  const items = [{ job: jobName('a'), next: instantOfMs(later(behindMs + 10_000)) }];
  harness.apply({ type: 'rewindClock', nowMs: later(behindMs), items });
  harness.launch('a', behindMs + 10_000);
  expect([harness.running('a').length, harness.reader.list('notDone').length]).toEqual([2, 1]);
  const { name, scheduleRevision } = harness.job('a');
  const gap = {
    name,
    scheduleRevision,
    fromMs: later(behindMs + 20_000),
    toMs: T0,
    count: 769,
    reason: '',
    next: null,
  };
  harness.apply({ type: 'missed', nowMs: later(hourMs), items: [gap] });
  expect(harness.reader.list('notDone')).toEqual(owed);
  expect(harness.job('a')).toMatchObject({ effectiveFromMs: T0, highWaterMs: later(20_000), notesKept: 1 });
});
