import { describe, expect, it } from 'vitest';
import { nodeName, stamp } from '../../../../../src/common/units.ts';
import { guessRepetitions } from '../../../../../src/state/conversion/previous-attempts.ts';
import { correctedState, plainStates } from '../../../../../src/state/runs/attempts/attempt-state.ts';
import { because, type Reason } from '../../../../../src/state/runs/reasons/reasons.ts';
import { type AttemptRecord, type AttemptStateName, newRun, type Run } from '../../../../../src/state/runs/records.ts';
import { countNode, lastAttempts, withResult } from '../../../../../src/state/runs/results/run-results.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const state = new StateHarness();
state.setJob('a');
state.launch('a', 1);
const started = state.running('a')[0] ?? expect.fail('the job is not running');

/** Creates an attempt from a text such as `a1 failed 2`: node, outcome and number of the attempt. */
function attempt(text: string, at: number): AttemptRecord {
  const [node = '', end = '', number = '1'] = text.split(' ');
  const common = {
    ...started,
    stamp: stamp(started.stamp + BigInt(at)),
    node: nodeName(node),
    attempt: Number(number),
  };
  if (end === 'stopped') return { ...common, state: plainStates.failed, stop: 'request' };
  if (end === 'replaced') return { ...common, state: plainStates.failed, stop: 'replaced' };
  if (end === 'late') return { ...common, state: correctedState({ state: plainStates.lost }, { outcome: 'success' }) };
  if (end === 'late-failure')
    return { ...common, state: correctedState({ state: plainStates.lost }, { outcome: 'failed' }) };
  return { ...common, state: plainStates[end as AttemptStateName] };
}

const unfinished = (pending: number): Run => newRun(started.job, started.runStamp, T0, 'schedule', pending);

/** The result of a run with these attempts. As in release 0.6, they don't name the attempts that they repeat. */
function result(...attempts: readonly string[]): string {
  const last = lastAttempts(guessRepetitions(attempts.map(attempt)));
  return withResult(last.reduce(countNode, unfinished(last.length)), T0).result;
}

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
    // A lost attempt on one of several nodes was repeated on a node that had already succeeded.
    ['succeeded', ['a1 success', 'a2 lost', 'a1 success 2']],
    ['partially_failed', ['a1 success', 'a2 lost', 'a3 failed', 'a1 success 2']],
    // The retries of two nodes ran on the same node.
    ['succeeded', ['a1 failed', 'a2 failed', 'a1 success 2', 'a1 success 2']],
    ['succeeded', ['a1 late']],
    ['partially_failed', ['a1 late', 'a2 failed']],
    ['failed', ['a1 late-failure']],
    ['stopped', ['a1 stopped']],
    ['stopped', ['a1 success', 'a2 stopped']],
    ['failed', ['a1 failed', 'a1 stopped 2']],
    ['replaced', ['a1 replaced']],
  ])('is %s after %j', (expected, attempts) => {
    expect(result(...attempts)).toBe(expected);
  });

  it('is only set when the run has ended on all its nodes', () => {
    const state = new StateHarness();
    state.setJob('a');
    state.launch('a', 1, ['n0', 'n1']);
    const results = state.running('a').map((record) => {
      state.finish(record, 'success');
      return state.reader.run(record)?.result;
    });
    expect(results).toEqual([null, 'succeeded']);
  });

  it("a success doesn't depend on the order of the attempts", () => {
    expect(result('a2 success 2', 'a1 failed')).toBe('succeeded');
  });
});

it('attempts that were repeated on another node are not among the last attempts', () => {
  const attempts = guessRepetitions(['a1 failed', 'a2 lost', 'a3 success 2', 'a1 failed 2'].map(attempt));
  expect(lastAttempts(attempts).map(({ node, attempt: number }) => `${node} ${number}`)).toEqual(['a3 2', 'a1 2']);
});

it('due times for which there was no node count as missed, and those that a setting prevents as skipped', () => {
  const resultFor = (reason: Reason): string => withResult({ ...unfinished(0), reason }, T0).result;
  expect(resultFor(because('no_targets', 'a'))).toBe('missed');
  expect(resultFor(because('overlap'))).toBe('skipped');
  expect(resultFor(because('not_in_time', 'skip'))).toBe('missed');
});
