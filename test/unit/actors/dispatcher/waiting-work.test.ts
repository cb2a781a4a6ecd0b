import { expect, it } from 'vitest';
import type { WaitingWorkInput } from '../../../../actors/dispatcher/core/types.ts';
import { WaitingWork } from '../../../../actors/dispatcher/core/waiting-work.ts';
import { jobName, monoMs, nodeName, stamp, wallMs, wallNs } from '../../../../src/common/units.ts';

const start = { monoMs: monoMs(0), wallNs: wallNs(0n) };
const later = monoMs(60_000);

function inputOf(at: number, pool?: string): WaitingWorkInput {
  const ids = { stamp: stamp(BigInt(at)), runStamp: stamp(1n), job: jobName(`job${at % 2}`) };
  const times = { scheduledAtMs: wallMs(0), dueAtMs: wallMs(0) };
  const waits = pool === undefined ? null : ({ for: 'pool', sinceMs: wallMs(0) } as const);
  const work = { ...ids, ...times, attempt: 1, cause: 'schedule', reason: 'start', node: null, waits } as const;
  return { work, tags: null, retry: null, ...(pool === undefined ? {} : { pool }) };
}

/** Returns how often work is tried while a node returns in each millisecond of a second, but never its own. */
function countTries(items: number): number {
  const waiting = new WaitingWork();
  for (let at = 0; at < items; at += 1) waiting.add(start, inputOf(at));
  let tries = 0;
  for (let ms = 0; ms < 1_000; ms += 1) {
    waiting.nodesChanged(monoMs(ms));
    const due = waiting.takeDue(monoMs(ms));
    for (const item of due) waiting.awaitNode(item, later, later);
    tries += due.length;
  }
  // The last change isn't forgotten, and each item is due only once.
  waiting.nodesChanged(monoMs(1_000));
  expect(waiting.nextDeadline()).toBeLessThan(later);
  expect(waiting.takeDue(later)).toHaveLength(items);
  expect(waiting.nextDeadline()).toBeNull();
  return tries;
}

it('a little waiting work is tried for each returning node, but the effort does not grow with much of it', () => {
  expect([3, 1_000, 5_000].map(countTries)).toEqual([3_000, 5_000, 5_000]);
});

it('counts the work that has left the queue of a pool, also after it was replaced or renamed', () => {
  const waiting = new WaitingWork();
  for (const at of [1, 2, 3, 3]) waiting.wake(start, inputOf(at, 'disks'));
  waiting.jobRenamed(jobName('job1'), jobName('other'));
  expect(waiting.countWokenOf('disks')).toBe(3);
  waiting.dropJob(jobName('other'));
  expect(waiting.countWokenOf('disks')).toBe(1);
  expect(waiting.takeDue(start.monoMs)).toMatchObject([{ work: { stamp: 2n } }]);
});

it('does not try work that needs another node than the one that has returned', () => {
  const waiting = new WaitingWork();
  const instance = (at: number): WaitingWorkInput => {
    const input = inputOf(at);
    return { ...input, work: { ...input.work, job: jobName(`each@n${at}`) } };
  };
  const part = (at: number): WaitingWorkInput => {
    const input = inputOf(10 + at);
    return { ...input, needsItsNode: true, work: { ...input.work, node: nodeName(`n${at}`) } };
  };
  for (const input of [inputOf(0), instance(1), instance(2), part(1), part(2)]) waiting.add(start, input);
  const take = (): ReadonlySet<bigint> => {
    const due = waiting.takeDue(start.monoMs);
    for (const item of due) waiting.awaitNode(item, later, later);
    return new Set(due.map(({ work }) => work.stamp));
  };
  const all = take();
  waiting.nodesChanged(start.monoMs, [nodeName('n2')]);
  expect(take()).toEqual(new Set([0n, 2n, 12n]));
  waiting.nodesChanged(start.monoMs);
  waiting.nodesChanged(start.monoMs, [nodeName('n2')]);
  expect(take()).toEqual(all);
});
