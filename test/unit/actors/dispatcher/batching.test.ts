import { describe, expect, it } from 'vitest';
import { Batcher, limits, RETRY_REFUSED_MS } from '../../../../actors/dispatcher/core/batching.ts';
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

  it('items that are not urgent wait until their time is over, or until an urgent one follows', () => {
    const gathered = new Batcher<number>(5, 20);
    gathered.add(monoMs(0), 1, false);
    gathered.add(monoMs(100), 2, false);
    expect(gathered.take(monoMs(limits.resultWaitMs - 1))).toEqual([]);
    expect(gathered.take(monoMs(limits.resultWaitMs))).toEqual([1, 2]);
    gathered.add(monoMs(251), 3, false);
    gathered.add(monoMs(252), 4);
    expect(gathered.take(monoMs(257))).toEqual([3, 4]);
  });

  it('items share the write of another command, unless they are many and none is urgent', () => {
    const gathered = new Batcher<number>(5, 20);
    gathered.add(monoMs(0), 0, false);
    expect(gathered.take(monoMs(0), true)).toEqual([0]);
    for (let item = 0; item <= limits.sharedWriteResults; item += 1) gathered.add(monoMs(1), item, false);
    expect(gathered.take(monoMs(1), true)).toEqual([]);
    gathered.add(monoMs(1), -1);
    expect(gathered.take(monoMs(1), true)).toHaveLength(limits.sharedWriteResults + 2);
  });

  it('refused items are returned again after a pause, which nothing shortens', () => {
    const gathered = new Batcher<number>(5, 20);
    gathered.requeue(monoMs(0), [1]);
    gathered.add(monoMs(1), 2);
    expect(gathered.take(monoMs(RETRY_REFUSED_MS - 1), true)).toEqual([]);
    expect(gathered.take(monoMs(RETRY_REFUSED_MS))).toEqual([1, 2]);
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
