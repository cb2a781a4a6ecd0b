import { expect, it, vi } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { StoredTables } from '../../../../../src/state/machine/stored-tables.ts';
import { countNotDoneRuns, notDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { endAttempts, hostName, hostNames } from '../../../../support/state/fleet-jobs.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const job = jobName('dump');

it('a child that is always blocked keeps a bounded number of attempts of its parent', { timeout: 300_000 }, () => {
  const state = new StateHarness();
  state.setJob(job);
  state.setJob('upload', { parentJob: job, placement: 'parent' });
  for (let run = 0; run < 13; run += 1) {
    state.nowMs = wallMs(state.nowMs + 300_000);
    state.launch(job, 0, hostNames(1_000));
    endAttempts(state, state.running(job), (node) => (node === hostName(0) ? 'Permission denied' : null));
  }
  state.apply({ type: 'prune', items: [{ job, endedBeforeMs: null }] });
  expect(state.job(job).attemptsKept).toBe(10_000);
  expect(notDoneRuns(state.reader, jobName('upload'))).toHaveLength(10);
  expect([job, 'upload'].map((name) => countNotDoneRuns(state.job(name)))).toEqual([13, 13]);
});

it('the late success of one node does not read the attempts on the others', () => {
  const state = new StateHarness();
  state.setJob(job);
  state.launch(job, 1_000, hostNames(40));
  const attempts = state.running(job);
  for (const attempt of attempts) state.finish(attempt, 'lost');
  const scan = vi.spyOn(StoredTables.prototype, 'scan');
  for (const attempt of attempts.slice(2)) state.finish(attempt, 'success');
  const tables = scan.mock.calls.map(([table]) => table);
  scan.mockRestore();
  expect(tables).not.toContain('attempts');
  expect(notDoneRuns(state.reader, job)).toMatchObject([{ nodes: hostNames(2) }]);
});

it('only a few ends of a run on many nodes, and its last one, make the scheduler search for surplus attempts', () => {
  const state = new StateHarness();
  state.setJob(job);
  state.launch(job, 1_000, hostNames(1_000));
  endAttempts(state, state.running(job), () => null);
  const ends = state.changesOf('attemptEnded');
  expect(ends.filter(({ hasSurplus }) => hasSurplus).length).toBeLessThanOrEqual(10);
  expect(ends.at(-1)).toMatchObject({ hasSurplus: true });
});
