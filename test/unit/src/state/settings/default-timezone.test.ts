import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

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
