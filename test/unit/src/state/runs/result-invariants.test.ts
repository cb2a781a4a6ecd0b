import { expect, it } from 'vitest';
import { checkResults } from '../../../../simulation/support/result-invariants.ts';
import { Tally } from '../../../../simulation/support/tally.ts';
import { JobScript } from '../../../../support/scripts/job-script.ts';

it('the simulation accepts the stored result of a failed run whose first attempt was deleted', () => {
  const script = new JobScript();
  const commands = ['set job1 retries=1 retention=1', 'launch job1 +10s', 'finish job1 failed', 'retry', 'prune job1'];
  for (const command of [...commands, 'finish job1 failed']) script.play(command);
  const tally = new Tally();
  expect(script.harness.executions('job1')).toMatchObject([{ attempt: 2, outcome: 'failed' }]);
  checkResults(script.harness.reader, script.harness.job('job1'), tally);
  expect(tally.of('result of a run compared with its executions')).toBe(1);
});
