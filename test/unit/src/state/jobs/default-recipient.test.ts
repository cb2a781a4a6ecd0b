import { expect, it } from 'vitest';
import { jobForPreviousRelease } from '../../../../../src/state/backups/previous-format.ts';
import { jobLevel } from '../../../../../src/state/jobs/command-fields.ts';
import { withoutResults } from '../../../../../src/state/jobs/job-changes.ts';
import { oldestLevel, release010Level } from '../../../../../src/state/machine/command-levels.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

it('the previous release gets the recipient default neither in the log nor in a backup', () => {
  const state = new StateHarness();
  state.setJob('a', { notify: { on: ['failure'], to: ['default', 'mail:ann@b.c'] } });
  const previous = jobForPreviousRelease(state.job('a'), ['webhook:ops']);
  expect(previous.notify?.to).toEqual(['webhook:ops', 'mail:ann@b.c']);
  expect([state.job('a'), previous].map(withoutResults).map(jobLevel)).toEqual([release010Level, oldestLevel]);
});
