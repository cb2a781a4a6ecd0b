import { expect, it } from 'vitest';
import { checkResults } from '../../../../simulation/support/result-invariants.ts';
import { Tally } from '../../../../simulation/support/tally.ts';
import { JobScript } from '../../../../support/scripts/job-script.ts';

it('the simulation accepts the stored result of a failed run whose first attempt was deleted', () => {
  const script = new JobScript();
  const commands = [
    'set job1 retries=1 retention=2',
    'launch job1 +10s',
    'finish job1 failed',
    'retry',
    'finish job1 failed',
  ];
  for (const command of [...commands, 'launch job1 +20s', 'finish job1 success', 'prune job1']) script.play(command);
  const tally = new Tally();
  expect(script.harness.attemptsOfJob('job1')).toMatchObject([
    { attempt: 2, state: { result: 'failed' } },
    { state: { result: 'success' } },
  ]);
  checkResults(script.harness.reader, script.harness.job('job1'), tally);
  expect(tally.of('result of a run compared with its executions')).toBe(2);
});
