import { expect, it } from 'vitest';
import { stamp, wallMs } from '../../../../../src/common/units.ts';
import { decodePlain } from '../../../../../src/encoding/msgpack.ts';
import type { ImportItem } from '../../../../../src/state/backups/command-fields.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { singleKey } from '../../../../../src/state/machine/keys.ts';
import { levelOf } from '../../../../../src/state/machine/log-entries.ts';
import type { NotifiedEvent } from '../../../../../src/state/notifications/notify-policy.ts';
import type { ExecutionRecord } from '../../../../../src/state/runs/records.ts';
import { StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const storedFields = (state: StateHarness): readonly unknown[] =>
  decodePlain(state.store.get(singleKey('counters')) ?? new Uint8Array()) as unknown[];

it('a state without a default time zone has the same encoding as in earlier releases', () => {
  const state = new StateHarness();
  state.setJob('a');
  // The fields are: version, last stamp, number of jobs, and jobs by status.
  expect(storedFields(state)).toHaveLength(4);
  state.apply({ type: 'setUntagged', untagged: 'one' });
  expect(storedFields(state)).toHaveLength(5);
  state.apply({ type: 'setTimezone', timezone: 'Asia/Tokyo', changedAtMs: T0 });
  expect(storedFields(state)).toHaveLength(8);
  expect(state.reader.meta()).toMatchObject({ untagged: 'one', rollback: null, followers: 0 });
});

it('a default time zone proposed by a leader never replaces an existing one', () => {
  const state = new StateHarness();
  state.apply({ type: 'setTimezone', timezone: 'Asia/Tokyo', changedAtMs: null });
  const adopted = { name: 'Asia/Tokyo', isChosen: false, sinceMs: 0, index: 1 };
  expect(state.reader.timezone()).toEqual(adopted);
  state.apply({ type: 'setTimezone', timezone: 'Europe/Berlin', changedAtMs: null });
  expect(state.reader.timezone()).toEqual(adopted);
});

it('setting the same default time zone again drops no due times', () => {
  const state = new StateHarness();
  state.apply({ type: 'setTimezone', timezone: 'Asia/Tokyo', changedAtMs: null });
  state.apply({ type: 'setTimezone', timezone: 'Asia/Tokyo', changedAtMs: T0 });
  expect(state.reader.timezone()).toEqual({ name: 'Asia/Tokyo', isChosen: true, sinceMs: 0, index: 1 });
  state.apply({ type: 'setTimezone', timezone: 'Europe/Berlin', changedAtMs: wallMs(T0 + 1) });
  expect(state.reader.timezone()).toEqual({ name: 'Europe/Berlin', isChosen: true, sinceMs: T0 + 1, index: 3 });
});

it('commands with new fields or events require a newer command level', () => {
  const setJob = (on: NotifiedEvent, to: string): number =>
    levelOf({ type: 'setJob', nowMs: T0, job: submitted('a', { notify: { on: [on], to: [to] } }), next: null });
  expect(setJob('stopped', 'mail:a@b.c')).toBe(release05Level);
  expect(setJob('failure', 'stopped:mail:a@b.c')).toBe(release05Level);
  expect(setJob('failure', 'mail:a@b.c')).toBe(oldestLevel);
  const restore = (item: ImportItem): number =>
    levelOf({ type: 'import', nowMs: T0, lastStamp: stamp(1n), items: [item] });
  const settings = { type: 'settings', untagged: 'all', tokenRule: null, tokens: [], revoked: [] } as const;
  expect(restore(settings)).toBe(oldestLevel);
  expect(restore({ ...settings, variables: [{ name: 'a', value: 'b', changedAtMs: T0 }] })).toBe(release06Level);
  const state = new StateHarness();
  state.setJob('a');
  state.launch('a', 0);
  const record = state.running('a')[0] as ExecutionRecord;
  const levelWith = (fields: Partial<ExecutionRecord>): number =>
    restore({ type: 'execution', record: { ...record, ...fields }, output: new Uint8Array(0) });
  expect(levelWith({})).toBe(oldestLevel);
  expect(levelWith({ startedBy: { how: 'request', who: 'ann' } })).toBe(release05Level);
  expect(levelWith({ startedBy: { how: 'failed_nodes', who: 'ann' } })).toBe(release06Level);
  expect(levelWith({ stoppedBy: 'ann' })).toBe(release06Level);
  expect(levelWith({ nodeCounts: { succeeded: 1, failed: 1 } })).toBe(release06Level);
});
