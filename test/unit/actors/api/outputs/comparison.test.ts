import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { foldEqualLines, pairLines } from '../../../../../actors/api/outputs/comparison.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

describe('comparing the lines of two outputs', () => {
  const lines = fc.array(fc.constantFrom('a', 'b', 'c', ''), { maxLength: 60 });

  it('keeps every line in order, and marks only equal lines as equal', () => {
    fc.assert(
      fc.property(lines, lines, (left, right) => {
        const pairs = pairLines(left, right);
        expect(pairs.flatMap((pair) => pair.left ?? [])).toEqual([...left.keys()]);
        expect(pairs.flatMap((pair) => pair.right ?? [])).toEqual([...right.keys()]);
        const equal = pairs.filter(({ differs }) => !differs);
        expect(equal.every((pair) => left[pair.left ?? -1] === right[pair.right ?? -1])).toBe(true);
        const hidden = foldEqualLines(pairs).map((pair) =>
          'hidden' in pair ? pair.hidden : [pair.left === null ? 0 : 1, pair.right === null ? 0 : 1],
        );
        expect(hidden.reduce((sum, [count = 0]) => sum + count, 0)).toBe(left.length);
        expect(hidden.reduce((sum, [, count = 0]) => sum + count, 0)).toBe(right.length);
      }),
      { numRuns: 200 },
    );
  });

  it('continues with the next equal lines after a difference', () => {
    expect(pairLines(['a', 'b', 'c'], ['a', 'x', 'y', 'c'])).toEqual([
      { left: 0, right: 0, differs: false },
      { left: 1, right: 1, differs: true },
      { left: null, right: 2, differs: true },
      { left: 2, right: 3, differs: false },
    ]);
  });
});

it('a failed run is compared with the last successful one by settings, node and output', () => {
  const api = new ApiHarness();
  const run = (node: string, outcome: 'success' | 'failed', output: string): string => {
    api.state.nowMs = wallMs(api.state.nowMs + 60_000);
    api.state.run('feed', [node]);
    for (const record of api.state.running('feed')) api.state.finish(record, outcome, output);
    return `${api.state.attemptsOfJob('feed').at(-1)?.stamp}-${node}`;
  };
  const set = (command: string): void => {
    const by = { who: 'Jonas', from: '', atMs: api.state.nowMs };
    api.signature = { by, keepsFormer: true };
    const job = { name: 'feed', schedule: '@manually', executor: 'shell', executor_config: { command } };
    api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  };
  set('import --batch 500');
  const first = run('n0', 'failed', 'exit status 1\n');
  run('n0', 'success', '12:56:01 start\nbatch of 500\ndone\n');
  api.state.nowMs = wallMs(api.state.nowMs + 1_000);
  set('import --batch 5');
  const failed = run('n1', 'failed', 'exit status 1\n13:56:02 start\nbatch of 5\n');
  const compare = (id: string, query = '') =>
    JSON.parse(textOf(api.send('GET', `/v1/jobs/feed/executions/${id}/comparison${query}`)));
  expect(compare(failed)).toMatchObject({
    good: { node_name: 'n0', state: 'succeeded' },
    run: { node_name: 'n1', state: 'failed', error: 'exit status 1' },
    settings: [{ key: 'executor_config.command', before: 'import --batch 500', after: 'import --batch 5' }],
    changed_by: [{ who: 'Jonas' }],
    output: [
      { good: { line: 1, text: '12:56:01 start' }, run: { line: 1, text: '13:56:02 start' }, differs: false },
      { good: { line: 2, text: 'batch of 500' }, run: { line: 2, text: 'batch of 5' }, differs: true },
      { good: { line: 3, text: 'done' }, run: null, differs: true },
    ],
  });
  expect(compare(failed, '?times').output[0].differs).toBe(true);
  expect(compare(failed, `?with=${first}`).good.state).toBe('failed');
  expect(compare(first).message).toContain('No earlier successful run is stored');
});
