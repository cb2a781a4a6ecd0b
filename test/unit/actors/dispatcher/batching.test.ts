import { describe, expect, it } from 'vitest';
import { Batcher, LaunchRhythm } from '../../../../actors/dispatcher/core/batching.ts';
import { monoMs } from '../../../../src/common/units.ts';

/** Adds one item at each of these times. Returns when each batch was returned, and its number of items. */
function handedOver(addedAtMs: readonly number[], untilMs: number): [atMs: number, items: number][] {
  const gathered = new Batcher<number>(5, 20);
  const lots: [number, number][] = [];
  for (let ms = 0; ms <= untilMs; ms += 1) {
    for (const at of addedAtMs) if (at === ms) gathered.add(monoMs(ms), at);
    const items = gathered.take(monoMs(ms));
    if (items.length > 0) lots.push([ms, items.length]);
  }
  return lots;
}

describe('batched items', () => {
  it('items are returned together if they arrive within a few milliseconds, and separately otherwise', () => {
    expect(handedOver([0, 2, 4, 100], 200)).toEqual([
      [5, 3],
      [105, 1],
    ]);
    expect(handedOver([0, 6, 12, 18], 200)).toEqual([
      [5, 1],
      [11, 1],
      [17, 1],
      [23, 1],
    ]);
  });

  it('items wait longer while more urgent work is pending', () => {
    const gathered = new Batcher<number>(5, 20);
    gathered.add(monoMs(0), 1);
    gathered.wait(80);
    expect(gathered.dueMs).toBe(85);
    expect(gathered.take(monoMs(84))).toEqual([]);
    gathered.add(monoMs(84), 2);
    expect(gathered.take(monoMs(85))).toEqual([1, 2]);
    gathered.add(monoMs(86), 3);
    gathered.wait(0);
    expect(gathered.take(monoMs(105))).toEqual([3]);
  });

  it('batches are returned at a fixed interval if several items arrive in each interval', () => {
    const each2Ms = Array.from({ length: 31 }, (_, at) => at * 2);
    expect(handedOver(each2Ms, 200).map(([atMs]) => atMs)).toEqual([5, 25, 45, 65]);
    expect(handedOver([0, 1, 100], 200)).toEqual([
      [5, 2],
      [105, 1],
    ]);
  });
});

it.each([
  ['follow each other closely', [0, 25, 50, 75], 100, true],
  ['have ended', [0, 25, 50, 75], 130, false],
  ['are the parts of one burst', [0, 1_000, 1_005, 1_010], 1_020, false],
])('results only wait for the next launch if one is likely: launches that %s', (_, launchesMs, nowMs, isSteady) => {
  const rhythm = new LaunchRhythm();
  for (const atMs of launchesMs) rhythm.launched(monoMs(atMs));
  expect(rhythm.isSteady(monoMs(nowMs))).toBe(isSteady);
});
