import { expect, it } from 'vitest';
import { definition } from '../../../../actors/state/actor.ts';
import { snapshotLimits } from '../../../../actors/state/limits.ts';
import type { StateCommand } from '../../../../actors/state/protocol.ts';
import { jobName, stamp, wallMs } from '../../../../src/common/units.ts';
import type { ExecutionRecord } from '../../../../src/state/runs/records.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { MemoryStores } from '../../../support/fakes/memory-store.ts';
import { readRunIndex } from '../../../support/state/run-index.ts';
import { NODE, StateHarness } from '../../../support/state/state-harness.ts';

const keysOf = (code: number) => ({ from: Uint8Array.of(code), to: Uint8Array.of(code + 1) });

it('creates the index of runs for the data of an earlier release, even if the disk is full at first', () => {
  const state = new StateHarness();
  state.setJob('a');
  for (const outcome of ['success', 'lost', 'failed'] as const) {
    state.nowMs = wallMs(state.nowMs + 60_000);
    state.launch('a', 0);
    for (const record of state.running('a')) state.finish(record, outcome);
  }
  state.launch('a', 60_000, []);
  const stores = new MemoryStores();
  const store = stores.open('state');
  state.store.range({ from: null, to: null }, (key, value) => {
    // Earlier releases have several indexes, with the codes 40 to 43, instead of this one.
    const isIndex = key[0] === 63;
    store.publish([{ key: isIndex ? Uint8Array.of(41, ...key.subarray(1)) : key, value }]);
    return true;
  });
  const { expected } = readRunIndex(store);
  expect(expected.map((entry) => entry[0]).join('')).toBe('fmorrrx');
  expect(readRunIndex(store).stored).toEqual([]);

  const actor = new ActorHarness<StateCommand>('state');
  actor.start(definition, { nodeName: NODE }, { store: stores });
  store.failure = new StoreFull('the disk is full');
  actor.advance(snapshotLimits.scanPauseMs);
  expect(isIndexComplete(store)).toBe(false);
  store.failure = null;
  actor.advance(2_000);
  expect(isIndexComplete(store)).toBe(true);
  expect(readRunIndex(store).stored).toEqual(expected);
  store.range(keysOf(41), () => expect.fail('the former indexes must be deleted'));
});

it('creates the index again if a server of an earlier release has copied it from a newer one and then recorded runs', () => {
  const state = new StateHarness();
  state.setJob('a');
  state.launch('a', 10_000);
  const stores = new MemoryStores();
  const store = stores.open('state');
  const copy = (isCopied: (table: number | undefined) => boolean): void => {
    for (const [source, value] of [[store, null] as const, [state.store] as const])
      source.range({ from: null, to: null }, (key, stored) => {
        if (isCopied(key[0])) store.publish([{ key: key.slice(), value: value === null ? null : stored.slice() }]);
        return true;
      });
  };
  copy(() => true);
  expect(isIndexComplete(store)).toBe(true);
  const index = readRunIndex(store).stored;
  state.finish(state.running('a')[0] as ExecutionRecord, 'failed');
  state.apply({ type: 'deleteExecutions', name: jobName('a') });
  state.launch('a', 20_000);
  copy((table) => table !== 63);
  expect(readRunIndex(store).stored).toEqual(index);
  expect(isIndexComplete(store)).toBe(false);

  const actor = new ActorHarness<StateCommand>('state');
  actor.start(definition, { nodeName: NODE }, { store: stores });
  actor.advance(snapshotLimits.scanPauseMs);
  const { stored, expected } = readRunIndex(store);
  expect(stored).toEqual(expected);
  expect(stored).not.toEqual(index);
});

it('finds the job of a run by the ID of the run, even if its execution had to wait for another one', () => {
  const state = new StateHarness();
  state.setJob('a', { maxExecutions: 1 });
  const runs = [state.run('a'), state.run('a')].map((result) => (result.type === 'launched' ? result.runStamp : 0n));
  state.finish(state.running('a')[0] as ExecutionRecord, 'success');
  state.assignAll();
  state.finish(state.running('a')[0] as ExecutionRecord, 'success');
  expect(state.executions('a').map(({ runStamp }) => runStamp)).toEqual(runs);
  expect(runs.map((group) => state.reader.jobOfRun(stamp(group)))).toEqual(['a', 'a']);
});
