import { expect, it } from 'vitest';
import { decodePlain } from '../../../../../src/encoding/msgpack.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** Returns the number of fields in the stored record of a job, and in the definition that it contains. */
function fieldsOf(state: StateHarness, name: string): readonly number[] {
  const [, record = []] = decodePlain(state.store.get(tableKey('jobs', name)) ?? new Uint8Array()) as unknown[][];
  const [definition] = record as unknown[][];
  return [record.length, definition?.length ?? 0];
}

it('a job without a pool is stored with the same fields as before pools existed', () => {
  const state = new StateHarness();
  state.setJob('plain');
  state.setJob('placed', { placement: 'sticky' });
  state.setJob('few', { maxExecutions: 1 });
  state.run('few', ['n0', 'n1']);
  expect(['plain', 'placed', 'few'].map((name) => fieldsOf(state, name))).toEqual([
    [17, 24],
    [17, 26],
    [20, 24],
  ]);
  expect(state.reader.list('pools')).toEqual([]);
  state.apply({ type: 'setPool', name: 'disks', size: 1 });
  state.setJob('pooled', { pool: 'disks' });
  state.run('pooled', ['n0', 'n1']);
  expect(fieldsOf(state, 'pooled')).toEqual([22, 27]);
  expect(state.job('pooled')).toMatchObject({ pool: 'disks', placement: null, executionsWaitingForPool: 1 });
});
