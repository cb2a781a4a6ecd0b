import fc from 'fast-check';
import { expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { extractLastLines, readValues } from '../../../../../src/state/runs/chains/after.ts';
import { ParentRuns } from '../../../../../src/state/runs/chains/parent-runs.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const name = fc.stringMatching(/^[a-z][a-z0-9_]{0,9}$/);
const value = fc.string({ unit: 'grapheme', maxLength: 20 }).filter((text) => !/[\0\r\n\u2028\u2029]/.test(text));

it('readValues returns the values that were written, and the last value of duplicate names', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(name, value), { maxLength: 20 }), (pairs) => {
      const file = Buffer.from(pairs.map(([key, text]) => `${key}=${text}\n`).join(''));
      expect(readValues(file)).toEqual({ ok: true, values: Object.fromEntries(pairs) });
    }),
    { numRuns: 200 },
  );
});

it('readValues returns values or reports the invalid line, whatever the file contains', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (file) => {
      const read = readValues(file);
      if (!read.ok) expect(read.error).toMatch(/^has an invalid line \d+/);
    }),
    { numRuns: 200 },
  );
});

it('a child launch receives the attempts, output and values of the last attempts of its parent', () => {
  const harness = new StateHarness();
  harness.setJob('parent', { retries: 1 });
  harness.setJob('child', { parentJob: 'parent', schedule: '' });
  harness.launch('parent', 1_000, ['n0', 'n1']);
  const [first, second] = harness.running('parent');
  if (first === undefined || second === undefined) throw new Error('two executions should be running');
  harness.finish(first, 'failed', 'no');
  harness.finish(second, 'success', 'lines\n'.repeat(50), { rows: '12' });
  harness.assignAll();
  const [again] = harness.running('parent');
  if (again === undefined) throw new Error('the execution should be retried');
  harness.finish(again, 'success', 'yes\0\n', { file: 'a' });
  const [work] = harness.reader.waitingWork(jobName('child'));
  expect(new ParentRuns(harness.reader).of({ job: jobName('child'), runStamp: work?.runStamp ?? first.stamp })).toEqual(
    [
      {
        job: 'parent',
        status: 'success',
        executions: [`${second.stamp}-n1`, `${again.stamp}-n0`],
        output: 'yes',
        values: { rows: '12', file: 'a' },
      },
    ],
  );
  expect(extractLastLines(Buffer.from('lines\n'.repeat(50))).split('\n')).toHaveLength(20);
  harness.assignAll();
  for (const record of harness.running('child')) harness.finish(record, 'success');
  expect(harness.reader.runs(jobName('child'))).toMatchObject([
    { result: 'succeeded', startedBy: { parents: [{ job: 'parent', runStamp: first.runStamp, status: 'success' }] } },
  ]);
});

it('a child launch receives the output of the attempt that has succeeded on another node', () => {
  const harness = new StateHarness();
  harness.setJob('parent', { retries: 1, retry: { interval: '1s', backoff: 1, maxInterval: '1h', elsewhere: true } });
  harness.setJob('child', { parentJob: 'parent', schedule: '' });
  harness.launch('parent', 1_000, ['n0']);
  for (const record of harness.running('parent')) harness.finish(record, 'failed', 'disk full');
  harness.assignAll(['n1']);
  for (const record of harness.running('parent')) harness.finish(record, 'success', 'copied');
  const [work] = harness.reader.waitingWork(jobName('child'));
  if (work === undefined) throw new Error('the child should be waiting');
  expect(new ParentRuns(harness.reader).of({ job: jobName('child'), runStamp: work.runStamp })).toMatchObject([
    { status: 'success', output: 'copied', executions: [expect.stringMatching(/-n1$/)] },
  ]);
});
