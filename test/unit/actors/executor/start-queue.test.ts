import { describe, expect, it } from 'vitest';
import { StartQueue } from '../../../../actors/executor/core/start-queue.ts';
import { monoMs, type Now, wallMs, wallNs } from '../../../../src/common/units.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';

describe('a start request that arrives before the job is due', () => {
  const dueMs = wallMs(1_700_000_000_000);
  /** The time `ms` before the job is due. */
  const timeBefore = (ms: number): Now => ({
    monoMs: monoMs(5_000 - ms),
    wallNs: wallNs(BigInt(dueMs - ms) * 1_000_000n),
  });
  /** Returns how long the attempt waits if its request arrives `beforeMs` before it is due by the clock of the node. */
  function waited(beforeMs: number, fields: { cause?: 'manual'; attempt?: number } = {}): number {
    const queue = new StartQueue(new Set());
    const start = { ...attemptStart(1n), scheduledAtMs: dueMs, cause: 'schedule', attempt: 1, ...fields } as const;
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
