import { describe, expect, it } from 'vitest';
import { FairStartQueue, StartQueue } from '../../../../actors/executor/core/start-queue.ts';
import {
  type ExecutionId,
  executionId,
  monoMs,
  type Now,
  nodeName,
  stamp,
  wallMs,
  wallNs,
} from '../../../../src/common/units.ts';
import { executionStart } from '../../../support/state/execution-start.ts';

const idOf = (number: number): ExecutionId => executionId(stamp(BigInt(number)), nodeName('n0'));

function takeAll(lines: FairStartQueue): ExecutionId[] {
  const taken: ExecutionId[] = [];
  for (let id = lines.take(); id !== undefined; id = lines.take()) taken.push(id);
  return taken;
}

describe('queued starts', () => {
  it('executions start in the order of their due times', () => {
    const lines = new FairStartQueue();
    for (const number of [1, 2, 3]) lines.add(idOf(number), wallMs(number));
    expect(takeAll(lines)).toEqual([idOf(1), idOf(2), idOf(3)]);
    expect(lines.isEmpty).toBe(true);
  });

  it('if many jobs are due at the same time, jobs that are due later can start in between', () => {
    const lines = new FairStartQueue();
    for (let number = 1; number <= 1_000; number += 1) lines.add(idOf(number), wallMs(1));
    expect(lines.take()).toBe(idOf(1));
    lines.add(idOf(2_001), wallMs(2));
    lines.add(idOf(2_002), wallMs(3));
    const next = [2, 3, 2_001, 4, 2_002, 5].map(idOf);
    expect(next.map(() => lines.take())).toEqual(next);
    expect([lines.has(idOf(6)), lines.has(idOf(2_001))]).toEqual([true, false]);
    expect(takeAll(lines)).toHaveLength(995);
  });

  it('every second start is for the earliest due time, even if new jobs become due constantly', () => {
    const lines = new FairStartQueue();
    for (let number = 1; number <= 100; number += 1) lines.add(idOf(number), wallMs(1));
    let ofOldest = 0;
    for (let turn = 0; turn < 200; turn += 1) {
      for (const number of [1, 2]) lines.add(idOf(1_000 + 2 * turn + number), wallMs(1_000 + 2 * turn + number));
      const taken = lines.take();
      if (Array.from({ length: 100 }, (_, at) => idOf(at + 1)).includes(taken ?? idOf(0))) ofOldest += 1;
    }
    expect(ofOldest).toBe(100);
  });
});

describe('a start request that arrives before the job is due', () => {
  const dueMs = wallMs(1_700_000_000_000);
  /** The time `ms` before the job is due. */
  const timeBefore = (ms: number): Now => ({
    monoMs: monoMs(5_000 - ms),
    wallNs: wallNs(BigInt(dueMs - ms) * 1_000_000n),
  });
  /** Returns how long the execution waits if its request arrives `beforeMs` before it is due by the clock of the node. */
  function waited(beforeMs: number, fields: { cause?: 'manual'; attempt?: number } = {}): number {
    const queue = new StartQueue(new Set());
    const start = { ...executionStart(1n), scheduledAtMs: dueMs, cause: 'schedule', attempt: 1, ...fields } as const;
    queue.add(start, timeBefore(beforeMs));
    const beginAtMs = queue.nextDeadline() ?? timeBefore(beforeMs).monoMs;
    if (queue.nextDeadline() !== null)
      expect(queue.takeNext({ ...timeBefore(beforeMs), monoMs: monoMs(beginAtMs - 1) })).toEqual([]);
    expect(queue.takeNext({ ...timeBefore(beforeMs), monoMs: beginAtMs })).toEqual([start.id]);
    return beginAtMs - timeBefore(beforeMs).monoMs;
  }

  it('waits for the clock of the node if it is slightly behind, so that a job at midnight sees the new date', () => {
    expect(waited(300)).toBe(300);
    expect(waited(500)).toBe(500);
  });

  it('ignores the clock of the node if it is far behind or ahead', () => {
    expect(waited(5_200)).toBe(0);
    expect(waited(-4_800)).toBe(0);
  });
});
