import { describe, expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { lastAttempts } from '../../../../../src/state/runs/run-results.ts';
import { resultOf } from '../../../../support/services/kubernetes-runs.ts';

/** Creates an attempt from a text such as `a1 failed 2`: node, outcome and number of the attempt. */
function attempt(text: string): Attempt {
  const [node = '', end = '', number = '1'] = text.split(' ');
  const common = { node: nodeName(node), attempt: Number(number), late: null, stop: null };
  if (end === 'stopped') return { ...common, outcome: 'failed', stop: 'request' };
  if (end === 'replaced') return { ...common, outcome: 'failed', stop: 'replaced' };
  if (end === 'late') return { ...common, outcome: 'lost', late: 'success' };
  if (end === 'late-failure') return { ...common, outcome: 'lost', late: 'failed' };
  return { ...common, outcome: end as Attempt['outcome'] };
}

const result = (...attempts: readonly string[]): string | null => resultOf(attempts.map(attempt));

describe('the result of a run', () => {
  it.each([
    ['succeeded', ['a1 success']],
    ['failed', ['a1 failed']],
    ['lost', ['a1 lost']],
    ['succeeded', ['a1 failed', 'a1 success 2']],
    ['succeeded', ['a1 failed', 'a2 success 2']],
    ['succeeded', ['a1 lost', 'a2 failed 2', 'a3 success 3']],
    ['failed', ['a1 lost', 'a2 failed 2']],
    ['partially_failed', ['a1 success', 'a2 failed']],
    ['partially_failed', ['a1 success', 'a2 lost', 'a3 success']],
    // A lost execution on one of several nodes was repeated on a node that had already succeeded.
    ['succeeded', ['a1 success', 'a2 lost', 'a1 success 2']],
    ['partially_failed', ['a1 success', 'a2 lost', 'a3 failed', 'a1 success 2']],
    // The retries of two nodes ran on the same node.
    ['succeeded', ['a1 failed', 'a2 failed', 'a1 success 2', 'a1 success 2']],
    ['succeeded', ['a1 late']],
    ['partially_failed', ['a1 late', 'a2 failed']],
    ['lost', ['a1 late-failure']],
    ['stopped', ['a1 stopped']],
    ['stopped', ['a1 success', 'a2 stopped']],
    ['stopped', ['a1 failed', 'a1 stopped 2']],
    ['replaced', ['a1 replaced']],
    [null, ['a1 running']],
    [null, ['a1 success', 'a2 running']],
    [null, []],
  ])('is %s after %j', (expected, attempts) => {
    expect(result(...attempts)).toBe(expected);
  });

  it("a success doesn't depend on the order of the executions", () => {
    expect(result('a2 success 2', 'a1 failed')).toBe('succeeded');
  });
});

it('attempts that were repeated on another node are not among the last attempts', () => {
  const attempts = ['a1 failed', 'a2 lost', 'a3 success 2', 'a1 failed 2'].map(attempt);
  expect(lastAttempts(attempts).map(({ node, attempt: number }) => `${node} ${number}`)).toEqual(['a3 2', 'a1 2']);
});

it('due times for which there was no node count as missed, even if they are stored as skipped', () => {
  const note = (kind: 'missed' | 'skipped', reason: string): string => resultOfNote({ kind, reason });
  expect(note('skipped', 'no target nodes found to run job a')).toBe('missed');
  expect(note('skipped', 'concurrent execution (forbid)')).toBe('skipped');
  expect(note('missed', 'not launched in time')).toBe('missed');
});
