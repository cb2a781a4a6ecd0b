import { describe, expect, it } from 'vitest';
import type { Etcd } from '../../../../actors/log/etcd/port.ts';
import { SpaceForecast, SpaceMonitor } from '../../../../actors/log/etcd/space-monitor.ts';
import { monoMs } from '../../../../src/common/units.ts';

const minuteMs = 60_000;
const quotaBytes = 2_000;

describe('the forecast of etcd disk space', () => {
  /**
   * Returns the forecast of each minute. `usedBytes` is the size of the database file, `inUseBytes` the used part of
   * it.
   */
  const forecasts = (
    sizes: readonly (readonly [usedBytes: number, inUseBytes: number])[],
  ): readonly (number | null)[] => {
    const forecast = new SpaceForecast();
    return sizes.map(([usedBytes, inUseBytes], minute) =>
      forecast.add({ usedBytes, inUseBytes, quotaBytes }, minute * minuteMs),
    );
  };
  const minutes = Array.from({ length: 120 }, (_, minute) => minute);
  const full = (bytes: number) => [bytes, bytes] as const;

  it('warns more than an hour before a steadily growing database is full', () => {
    const found = forecasts(minutes.map((minute) => full(20 * minute)));
    expect(found.findIndex((one) => one !== null)).toBe(25);
    expect(found[25]).toBe(75);
    expect(found.at(-1)).toBe(0);
  });

  it("doesn't warn if the database stops growing because old revisions are compacted", () => {
    // With a retention of 5 minutes, etcd stores the revisions of 5 to 10 minutes.
    const inUse = (minute: number): number => 120 * (minute < 10 ? minute : 5 + (minute % 5));
    const sizes = minutes.map((minute) => [Math.min(120 * minute, 1_200), inUse(minute)] as const);
    expect(forecasts(sizes)).toEqual(minutes.map(() => null));
  });

  it("warns about a nearly full database even if it isn't growing", () => {
    expect(forecasts([full(1_700), full(1_700)])).toEqual([Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY]);
  });

  it('restarts its measurement after a defragmentation', () => {
    const grown = Array.from({ length: 20 }, (_, minute) => full(1_000 + 20 * minute));
    expect(forecasts([...grown, full(600), full(620)]).slice(-3)).toEqual([31, null, null]);
    const withFreePages = grown.map(([bytes]) => [bytes, 600] as const);
    expect(forecasts([...withFreePages, [620, 600], [620, 600]]).slice(-3)).toEqual([31, null, null]);
  });
});

it('the leader warns once an hour while etcd is nearly full, and the other servers do not', () => {
  const warningsAt = (isLeader: boolean): readonly number[] => {
    let minute = 0;
    const minutes: number[] = [];
    const log = { debug: () => {}, info: () => {}, warn: () => minutes.push(minute), error: () => {}, fatal: () => {} };
    const context = { arm: () => {}, monoNow: () => monoMs(minute * minuteMs), log, enter: (run: () => void) => run() };
    const measureSpace: Etcd['measureSpace'] = (answer) => answer({ usedBytes: 9, inUseBytes: 9, quotaBytes: 10 });
    const monitor = new SpaceMonitor(context, { measureSpace } as Etcd, () => isLeader);
    for (minute = 1; minute < 150; minute += 1) monitor.timerFired();
    return minutes;
  };
  expect([warningsAt(true), warningsAt(false)]).toEqual([[1, 61, 121], []]);
});
