import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { check } from './checker.ts';
import type { Bounds, DueTime, Findings, History, ObservedStart, Recorded } from './history.ts';
import { maximumMatching, type Range } from './matching.ts';

const bounds: Bounds = {
  lateAfterMs: 5_000,
  earlyWithinMs: 500,
  catchupWindowMs: 25_000,
  exclusive: new Set(['alone']),
};
const clean = {
  missed: 0,
  neglected: 0,
  contradictory: 0,
  duplicate: 0,
  early: 0,
  late: 0,
  overlapping: 0,
  orphaned: 0,
};

const due = (job: string, atMs: number): DueTime => ({ job, atMs, isOptional: false });

const record = (job: string, kind: Recorded['kind'], fromMs: number, toMs = fromMs): Recorded => ({
  job,
  kind,
  fromMs,
  toMs,
});

/** Ten due times, each with a start shortly after. */
function goodHistory(job: string, names: boolean): History {
  const dueTimes = Array.from({ length: 10 }, (_, index) => due(job, 100_000 + index * 10_000));
  const starts = dueTimes.map(({ atMs }, index): ObservedStart => {
    const scheduledAtMs = names ? atMs : null;
    return { job, execution: `e${index}`, atMs: atMs + 20 + index, scheduledAtMs, beside: [] };
  });
  return { dueTimes, starts, records: [], restartsMs: [] };
}

const counts = (findings: Findings): Record<string, number> =>
  Object.fromEntries(
    Object.entries(findings).map(([kind, found]: [string, readonly unknown[]]) => [kind, found.length]),
  );

const changed = (history: History, at: number, change: Partial<ObservedStart>): History => ({
  ...history,
  starts: history.starts.map((start, index) => (index === at ? { ...start, ...change } : start)),
});

describe.each([
  ['with a known due time', true],
  ['without a known due time', false],
])('the checker of observed job starts, for starts %s', (_what, names) => {
  const good = goodHistory('bell', names);

  it('reports nothing for a correct history', () => {
    expect(counts(check(good, bounds))).toEqual(clean);
  });

  it('reports a missing start, unless there is a record of it', () => {
    const dropped = { ...good, starts: good.starts.filter((_, index) => index !== 4) };
    const found = check(dropped, bounds);
    expect(counts(found)).toEqual({ ...clean, missed: 1 });
    expect(found.missed[0]?.atMs).toBe(140_000);
    const recorded = { ...dropped, records: [record('bell', 'lost', 140_000)] };
    expect(counts(check(recorded, bounds))).toEqual(clean);
    const another = { ...dropped, records: [record('other', 'lost', 140_000)] };
    expect(counts(check(another, bounds))).toEqual({ ...clean, missed: 1 });
  });

  it('reports due times that were recorded as missed although they were within the catchup window', () => {
    const without = (from: number, to: number): History => ({
      ...good,
      starts: good.starts.filter((_, index) => index < from || index > to),
      records: [record('bell', 'missed', 100_000 + from * 10_000, 100_000 + to * 10_000)],
    });
    const found = check(without(3, 6), bounds);
    expect(counts(found)).toEqual({ ...clean, neglected: 2 });
    expect(found.neglected.map(({ atMs }) => atMs)).toEqual([150_000, 160_000]);
    expect(counts(check(without(3, 4), { ...bounds, catchupWindowMs: 9_000 }))).toEqual(clean);
    expect(counts(check(without(7, 9), bounds))).toEqual(clean);
  });

  it('reports a skipped due time, unless the job must not overlap', () => {
    const skipped = (job: string): History => {
      const history = goodHistory(job, names);
      const starts = history.starts.filter((_, index) => index !== 4);
      return { ...history, starts, records: [record(job, 'skipped', 140_000)] };
    };
    expect(counts(check(skipped('bell'), bounds))).toEqual({ ...clean, neglected: 1 });
    expect(counts(check(skipped('alone'), bounds))).toEqual(clean);
  });

  it.each(['missed', 'skipped'] as const)('reports a due time that was both started and recorded as %s', (kind) => {
    const found = check({ ...good, records: [record('bell', kind, 140_000)] }, bounds);
    expect(counts(found)).toEqual({ ...clean, contradictory: 1 });
    expect(found.contradictory[0]?.atMs).toBe(140_000);
    expect(counts(check({ ...good, records: [record('bell', 'lost', 140_000)] }, bounds))).toEqual(clean);
  });

  it('reports a due time with two records', () => {
    const history = goodHistory('alone', names);
    const records = [record('alone', 'skipped', 140_000), record('alone', 'missed', 130_000, 140_000)];
    const starts = history.starts.filter((_, index) => index !== 3 && index !== 4);
    const found = check({ ...history, starts, records }, { ...bounds, catchupWindowMs: 0 });
    expect(counts(found)).toEqual({ ...clean, contradictory: 1 });
  });

  it('accepts a missing start if the due time is optional', () => {
    const dueTimes = good.dueTimes.map((one, index) => ({ ...one, isOptional: index === 4 }));
    const starts = good.starts.filter((_, index) => index !== 4);
    expect(counts(check({ ...good, dueTimes, starts }, bounds))).toEqual(clean);
  });

  it('reports a duplicate start', () => {
    const starts = good.starts.flatMap((start, index) =>
      index === 9 ? [start, { ...start, execution: 'again', atMs: start.atMs + 7 }] : [start],
    );
    const found = check({ ...good, starts }, bounds);
    expect(counts(found)).toEqual({ ...clean, duplicate: 1 });
  });

  it('reports an early start', () => {
    const found = check(changed(good, 0, { atMs: 99_900 }), bounds);
    expect(counts(found)).toEqual({ ...clean, early: 1, missed: 1 });
  });

  it('reports a late start', () => {
    const found = check(changed(good, 9, { atMs: 190_000 + 5_001 }), bounds);
    expect(counts(found)).toEqual({ ...clean, late: 1 });
    expect(counts(check(changed(good, 9, { atMs: 190_000 + 5_000 }), bounds))).toEqual(clean);
    const restarted = (atMs: number): History => ({ ...changed(good, 9, { atMs }), restartsMs: [150_000, 195_000] });
    expect(counts(check(restarted(200_000), bounds))).toEqual(clean);
    expect(counts(check(restarted(200_001), bounds))).toEqual({ ...clean, late: 1 });
  });

  it('reports a start without a due time', () => {
    const stray: ObservedStart = { job: 'bell', execution: 'x', atMs: 50_000, scheduledAtMs: null, beside: [] };
    const named = { ...stray, scheduledAtMs: names ? 50_000 : null };
    const found = check({ ...good, starts: [...good.starts, named] }, bounds);
    expect(counts(found)).toEqual({ ...clean, orphaned: 1 });
    const unknown = check({ ...good, starts: [...good.starts, { ...named, job: 'nobody knows' }] }, bounds);
    expect(counts(unknown)).toEqual({ ...clean, orphaned: 1 });
  });

  it('reports overlapping processes of a job that must not overlap', () => {
    const beside = changed(good, 3, { beside: ['e2'] });
    expect(counts(check(beside, bounds))).toEqual(clean);
    const alone = changed(goodHistory('alone', names), 3, { beside: ['e2'] });
    expect(counts(check(alone, bounds))).toEqual({ ...clean, overlapping: 1 });
  });
});

describe('observed starts that name their due time', () => {
  it('are not matched with a different due time that has no start', () => {
    const good = goodHistory('bell', true);
    const twice = changed(good, 5, { scheduledAtMs: 140_000 });
    expect(counts(check(twice, bounds))).toEqual({ ...clean, duplicate: 1, missed: 1 });
  });

  it('are reported as orphaned if nothing was due at that time', () => {
    const found = check(changed(goodHistory('bell', true), 5, { scheduledAtMs: 140_500 }), bounds);
    expect(counts(found)).toEqual({ ...clean, orphaned: 1, missed: 1 });
  });
});

describe('the matching of starts with due times', () => {
  const dueCount = 6;
  const anyRange = fc
    .tuple(fc.integer({ min: 0, max: dueCount - 1 }), fc.integer({ min: -1, max: dueCount - 1 }))
    .map(([first, last]): Range => ({ first, last }));

  it('is valid, and has the maximum number of pairs', () => {
    fc.assert(
      fc.property(fc.array(anyRange, { maxLength: 6 }), (ranges) => {
        const matched = maximumMatching(ranges, dueCount);
        const used = matched.filter((due) => due !== null);
        expect(new Set(used).size).toBe(used.length);
        matched.forEach((place, start) => {
          const range = ranges[start];
          if (place !== null) expect(range !== undefined && range.first <= place && place <= range.last).toBe(true);
        });
        expect(used.length).toBe(mostPairs(ranges, 0, new Set()));
      }),
    );
  });
});

/** Returns the maximum number of pairs, by trying all combinations. */
function mostPairs(ranges: readonly Range[], at: number, taken: ReadonlySet<number>): number {
  const range = ranges[at];
  if (range === undefined) return 0;
  let most = mostPairs(ranges, at + 1, taken);
  for (let due = range.first; due <= range.last; due += 1) {
    if (!taken.has(due)) most = Math.max(most, 1 + mostPairs(ranges, at + 1, new Set([...taken, due])));
  }
  return most;
}
