import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { type Table, tables } from '../../../../../src/state/machine/tables.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** More than a regular step of the cleanup checks, and there is only one such step in a round. */
const JOBS_PER_ROUND = 600;
const ROUND_MS = 8 * 86_400_000;

it('the number of records stays level while ephemeral jobs come and go for weeks', () => {
  const state = new StateHarness();
  const countRecords = () =>
    Object.fromEntries(Object.keys(tables).map((name) => [name, [...state.reader.names(name as Table)].length]));
  const counts = [0, 1, 2].map((round) => {
    state.nowMs = wallMs(state.nowMs + ROUND_MS);
    for (let at = 0; at < JOBS_PER_ROUND; at += 1) {
      const name = `reminder-${at}-${round}`;
      state.setJob(name, { ephemeral: true });
      state.launch(name, 1);
      state.finishAll(name);
    }
    return countRecords();
  });
  const [, second = {}, third = {}] = counts;
  expect(third).toMatchObject({ jobs: 0, history: JOBS_PER_ROUND });
  const growing = Object.keys(third).filter((name) => (third[name] ?? 0) > (second[name] ?? 0) + 10);
  expect(growing).toEqual([]);
}, 120_000);
