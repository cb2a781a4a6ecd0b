import { expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { titleOfCause } from '../../../../../src/notifications/problem-titles.ts';
import { causeOfFailure } from '../../../../../src/state/problems/causes.ts';

const titleOf = (error: string, lastLine: string): string =>
  titleOfCause(
    causeOfFailure({ job: jobName('report'), isLost: false, node: 'n1', error, lastLine, values: undefined }),
  );

it.each([
  ['an ordinary line', 'signal: killed', 'batch 3 of 9', 'Ended by a signal (killed)'],
  ['an error', 'signal: aborted', 'ERROR heap is full', 'ERROR heap is full'],
  ['nothing', 'signal: killed', '', 'Ended by a signal (killed)'],
])('a job that was ended by a signal after it had written %s is described by its cause', (_, error, line, title) => {
  expect(titleOf(error, line)).toBe(title);
});

it('a job that has failed on its own is described by its last line', () => {
  expect(titleOf('exit status 3', 'batch 3 of 9')).toBe('batch 3 of 9');
});
