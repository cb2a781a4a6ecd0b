import { expect, it } from 'vitest';
import { readReleased } from '../../../../support/state/released-records.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const idOf = ({ reader }: StateHarness, name: string): string | undefined => reader.get('jobIds', name);

it('a job keeps its permanent ID when it changes, and a new job with its name gets another one', () => {
  // The first release has no IDs, so the conversion assigns them.
  const harness = new StateHarness(readReleased('released-records.txt').store);
  harness.setJob('a');
  const ids = ['old', 'a'].map((name) => idOf(harness, name));
  expect(new Set(ids).size).toBe(2);
  for (const id of ids) expect(id).toMatch(/^[0-9a-z]{12}$/);
  harness.setJob('a', { owner: 'ann' });
  expect(idOf(harness, 'a')).toBe(ids[1]);
  harness.apply({ type: 'deleteJob', name: harness.job('a').name });
  expect(idOf(harness, 'a')).toBeUndefined();
  harness.setJob('a');
  expect(idOf(harness, 'a')).not.toBe(ids[1]);
});
