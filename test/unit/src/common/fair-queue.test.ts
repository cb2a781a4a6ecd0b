import fc from 'fast-check';
import { expect, it } from 'vitest';
import { FairQueue, type Ticket } from '../../../../src/common/fair-queue.ts';

const HOUR_MS = 3_600_000;

const dueAt = (atMs: number, fields: Partial<Ticket> = {}): Ticket => ({
  sinceMs: atMs,
  advantageMs: 0,
  freshAtMs: atMs,
  tieBreaker: 0,
  ...fields,
});

function withBurst(size: number, ticket = dueAt(0)): FairQueue<string> {
  const queue = new FairQueue<string>();
  for (let at = 0; at < size; at += 1) queue.add(`burst ${at}`, ticket);
  return queue;
}

const take = (queue: FairQueue<string>, count: number) => Array.from({ length: count }, () => queue.take());

it('items that are due together leave in the order of their tie breakers, and then of their arrival', () => {
  const queue = withBurst(3, dueAt(0, { tieBreaker: 60_000 }));
  queue.add('each second', dueAt(0, { tieBreaker: 1_000 }));
  expect(take(queue, 5)).toEqual(['each second', 'burst 0', 'burst 1', 'burst 2', undefined]);
});

it('an item that has just become due waits for one turn at most, even behind a second burst', () => {
  const queue = withBurst(1_000);
  for (let at = 0; at < 1_000; at += 1) queue.add(`second burst ${at}`, dueAt(1_000));
  queue.add('new', dueAt(2_000));
  expect(take(queue, 2)).toContain('new');
});

it('an item that was already late joins the end', () => {
  const queue = withBurst(3);
  queue.add('late', dueAt(2_000, { freshAtMs: null }));
  expect(take(queue, 4).at(-1)).toBe('late');
});

it('every second turn goes to the oldest item, even if new ones arrive faster than items leave', () => {
  const queue = withBurst(100);
  const taken = Array.from({ length: 200 }, (_, turn) => {
    queue.add(`new ${turn}`, dueAt(2 * turn + 1));
    queue.add(`newer ${turn}`, dueAt(2 * turn + 2));
    return queue.take();
  });
  expect(taken.filter((item) => item?.startsWith('burst'))).toHaveLength(100);
});

it('a new item never overtakes a higher priority, but a low priority is served once it has waited long enough', () => {
  const queue = withBurst(4, dueAt(0, { advantageMs: HOUR_MS, freshAtMs: null }));
  queue.add('normal', dueAt(1_000));
  expect(take(queue, 5).at(-1)).toBe('normal');
  queue.add('low', dueAt(0, { advantageMs: -HOUR_MS }));
  queue.add('normal', dueAt(HOUR_MS + 1));
  expect(take(queue, 2)).toEqual(['low', 'normal']);
});

it('returns each item once that was added and not deleted, and the oldest one in every second turn', () => {
  const step = fc.record({
    action: fc.constantFrom('add', 'add', 'delete', 'take'),
    item: fc.nat(150),
    atMs: fc.nat(50),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 1_000, size: 'max' }), (steps) => {
      const queue = new FairQueue<number>();
      const waiting = new Map<number, number>();
      let wasOldest = true;
      for (const { action, item, atMs } of steps) {
        if (action === 'add') {
          queue.add(item, dueAt(atMs));
          waiting.set(item, atMs);
        } else if (action === 'delete') {
          queue.delete(item);
          waiting.delete(item);
        } else if (waiting.size > 0) {
          const oldestMs = Math.min(...waiting.values());
          const taken = queue.take() ?? -1;
          const isOldest = waiting.get(taken) === oldestMs;
          expect(waiting.delete(taken) && (isOldest || wasOldest)).toBe(true);
          wasOldest = isOldest;
        }
      }
      expect(new Set(queue.items())).toEqual(new Set(waiting.keys()));
    }),
    { numRuns: 30 },
  );
});
