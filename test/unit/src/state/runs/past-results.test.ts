import { expect, it } from 'vitest';
import { jobName, type WallMs, wallMs } from '../../../../../src/common/units.ts';
import { commandLevel } from '../../../../../src/state/machine/command-levels.ts';
import { tableRange } from '../../../../../src/state/machine/keys.ts';
import type { FinishItem } from '../../../../../src/state/runs/command-fields.ts';
import { StoredOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** Runs a job a minute later than before, and returns the time of the run. */
function run(harness: StateHarness, name: string, outcome: FinishItem['outcome'], nodes = ['n1']): WallMs {
  harness.nowMs = wallMs(harness.nowMs + 60_000);
  harness.run(name, nodes);
  for (const record of harness.running(name)) harness.finish(record, outcome);
  return harness.nowMs;
}

/** Deletes all stored results, as in the data of a release that didn't store them. */
function forgetResults({ store }: StateHarness): void {
  const keys: Uint8Array[] = [];
  store.range({ ...tableRange('outcomes'), keysOnly: true }, (key) => keys.push(key.slice()) > 0);
  store.publish(keys.map((key) => ({ key, value: null })));
}

const resultAt = ({ reader }: StateHarness, name: string, atMs: WallMs): string | undefined =>
  new StoredOutcomes(reader, jobName(name), testRules).of(atMs)?.kind;

it('after an upgrade, the results of all stored runs are recorded step by step', () => {
  const harness = new StateHarness();
  for (const name of ['a', 'b']) harness.setJob(name);
  const [good, bad, lost] = [run(harness, 'a', 'success'), run(harness, 'a', 'failed'), run(harness, 'b', 'lost')];
  const open = wallMs(harness.nowMs + 1);
  harness.nowMs = open;
  harness.run('b');
  forgetResults(harness);
  expect(resultAt(harness, 'a', good)).toBeUndefined();

  harness.apply({ type: 'adoptRules', level: commandLevel });
  harness.apply({ type: 'recordPastResults', after: '', nowMs: harness.nowMs });
  // Repeated commands have no effect.
  harness.apply({ type: 'recordPastResults', after: '', nowMs: harness.nowMs });
  const after = harness.reader.single('pastResults');
  expect(after).toBe('b');
  harness.apply({ type: 'recordPastResults', after: 'b', nowMs: harness.nowMs });
  expect(harness.reader.single('pastResults')).toBeNull();
  expect([resultAt(harness, 'a', good), resultAt(harness, 'a', bad)]).toEqual(['succeeded', 'failed']);
  expect([resultAt(harness, 'b', lost), resultAt(harness, 'b', open)]).toEqual(['lost', undefined]);
});
