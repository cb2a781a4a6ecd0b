import { beforeEach, describe, expect, it } from 'vitest';
import { limits, WritePacer } from '../../../../../actors/api/server/write-pacer.ts';
import { monoMs } from '../../../../../src/common/units.ts';

let nowMs: number;
let pacer: WritePacer;
let refused: number[];
/** Callbacks that end the writes in progress, by the number of the write. */
let ends: Map<number, () => void>;
let next: number;

beforeEach(() => {
  nowMs = 5_000;
  pacer = new WritePacer(() => monoMs(nowMs));
  refused = [];
  ends = new Map();
  next = 0;
});

function submit(count: number): void {
  for (let left = count; left > 0; left -= 1) {
    const number = next;
    next += 1;
    pacer.submit(
      (ended) => void ends.set(number, ended),
      () => void refused.push(number),
    );
  }
  pacer.check();
}

/** Ends all writes in progress after `tookMs`. */
function endAll(tookMs: number): void {
  nowMs += tookMs;
  for (const [number, ended] of [...ends]) {
    ends.delete(number);
    ended();
  }
  pacer.check();
}

describe('client writes', () => {
  it('writes start immediately if few are in progress, and otherwise wait in order', () => {
    submit(limits.minConcurrentWrites + 3);
    expect([...ends.keys()]).toEqual(Array.from({ length: limits.minConcurrentWrites }, (_, at) => at));
    expect(pacer.waiting).toBe(3);
    endAll(1);
    expect([...ends.keys()]).toEqual([0, 1, 2].map((at) => limits.minConcurrentWrites + at));
    expect([pacer.inFlight, pacer.waiting]).toEqual([3, 0]);
  });

  it('writes run with increasing concurrency while they are fast, up to a limit', () => {
    for (let round = 0; round < 30; round += 1) {
      submit(limits.maxConcurrentWrites * 2);
      endAll(limits.slowWriteThresholdMs);
      refused = [];
    }
    expect(pacer.inFlight).toBe(limits.maxConcurrentWrites);
  });

  it('writes run with decreasing concurrency when they are slow, down to a minimum', () => {
    for (let round = 0; round < 30; round += 1) {
      submit(limits.maxConcurrentWrites);
      endAll(1);
    }
    const before = pacer.inFlight;
    submit(limits.maxPendingWrites - pacer.waiting);
    endAll(limits.slowWriteThresholdMs + 1);
    expect(pacer.inFlight).toBeLessThan(before * 0.7);
    for (let round = 0; round < 10; round += 1) {
      submit(limits.maxPendingWrites - pacer.waiting);
      endAll(limits.slowWriteThresholdMs + 1);
    }
    expect(pacer.inFlight).toBe(limits.minConcurrentWrites);
  });

  it('writes do not raise the concurrency limit unless they reach it', () => {
    for (let round = 0; round < 1_000; round += 1) {
      submit(1);
      endAll(1);
    }
    submit(limits.maxConcurrentWrites);
    expect(pacer.inFlight).toBe(limits.minConcurrentWrites);
  });

  it('writes are refused if too many are waiting', () => {
    submit(limits.minConcurrentWrites + limits.maxPendingWrites);
    expect(refused).toEqual([]);
    submit(1);
    expect(refused).toEqual([next - 1]);
  });

  it('writes are refused if they have waited too long, and do not start afterwards', () => {
    submit(limits.minConcurrentWrites + 2);
    nowMs += limits.pendingWriteTimeoutMs;
    submit(1);
    pacer.sweep();
    expect(refused).toEqual([]);
    nowMs += 1;
    pacer.sweep();
    expect(refused).toEqual([limits.minConcurrentWrites, limits.minConcurrentWrites + 1]);
    endAll(0);
    expect([...ends.keys()]).toEqual([limits.minConcurrentWrites + 2]);
  });
});
