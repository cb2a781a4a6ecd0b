import { expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { titleOfCause } from '../../../../../src/notifications/problem-titles.ts';
import { explainEnding } from '../../../../../src/state/outputs/explain-ending.ts';
import { encodeText } from '../../../../../src/state/outputs/outputs.ts';
import { causeOfFailure } from '../../../../../src/state/problems/causes.ts';
import type { WayOfEnding } from '../../../../../src/state/runs/attempts/endings.ts';

const job = jobName('report');
const titleOf = (way: WayOfEnding, error: string, lastLine: string): string =>
  titleOfCause(causeOfFailure(job, 'n1', explainEnding(way, { job, error, output: encodeText(lastLine) })));

it.each([
  ['an ordinary line', 'killed', 'batch 3 of 9', 'Ended by a signal (killed)'],
  ['an error', 'aborted', 'ERROR heap is full', 'ERROR heap is full'],
  ['nothing', 'killed', '', 'Ended by a signal (killed)'],
])('a job that was ended by a signal after it had written %s is described by its cause', (_, value, line, title) => {
  expect(titleOf({ code: 'signal', value }, `signal: ${value}`, line)).toBe(title);
});

it('a job that has failed on its own is described by its last line', () => {
  expect(titleOf({ code: 'exit', value: '3' }, 'exit status 3', 'batch 3 of 9')).toBe('batch 3 of 9');
});
