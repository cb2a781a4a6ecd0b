import { expect, it } from 'vitest';
import { jobName, monoMs, wallMs } from '../../../../src/common/units.ts';
import { oldestLevel } from '../../../../src/state/machine/command-levels.ts';
import { Ledger } from '../../../../src/state/machine/ledger.ts';
import { stateWrites } from '../../../../src/state/machine/state-writes.ts';
import { runLimits } from '../../../../src/state/runs/limits.ts';
import { findPlan } from '../../../../src/state/runs/planned/find-plan.ts';
import { recordOfPlan } from '../../../../src/state/runs/planned/planned-record.ts';
import { PlannedStarts } from '../../../../src/state/runs/planned/previous-rules/planned-starts.ts';
import { StateHarness, T0 } from '../../../support/state/state-harness.ts';

it('with the rules of 0.11, 5,000 runs that are due at once all start once, although fewer may wait', {
  timeout: 180_000,
}, () => {
  const [job, count] = [jobName('a'), 5_000];
  const state = new StateHarness(undefined, oldestLevel);
  state.setJob(job, { schedule: '@manually' });
  const ids = Array.from({ length: count }, (_, at) => `order-${at}`);
  const ledger = new Ledger(state.reader);
  const jobId = state.reader.get('jobIds', job) ?? '';
  for (const id of ids)
    ledger.runs.plans.change(
      undefined,
      'plan',
      recordOfPlan({ job, id, atMs: T0, input: null, by: '', failure: '' }, jobId),
    );
  state.store.publish(stateWrites(ledger.drain(), state.reader.appliedIndex()));
  state.restart();

  const starts = new PlannedStarts(state.reader);
  // Runs that wait for room in the queue cause no further commands.
  for (let second = 0; second < 60; second += 1) {
    state.nowMs = wallMs(state.nowMs + 1_000);
    const command = starts.takeDue(state.nowMs, monoMs(state.nowMs), state.nowMs);
    expect(command !== null).toBe(second < count / 200);
    if (command !== null) state.apply(command);
  }
  let mostOpen = 0;
  for (let round = 0; round < 20 && state.job(job).successCount < count; round += 1) {
    // The runs become due faster than they end.
    for (let turn = 0; turn < 7; turn += 1) {
      state.nowMs = wallMs(state.nowMs + 1_000);
      const command = starts.takeDue(state.nowMs, monoMs(state.nowMs), state.nowMs);
      if (command !== null) state.apply(command);
    }
    mostOpen = Math.max(mostOpen, state.job(job).openRuns);
    state.assignAll();
    state.finishAll(job);
  }
  expect(mostOpen).toBe(runLimits.queuedExecutionsPerJob);
  expect(state.job(job)).toMatchObject({ successCount: count, openRuns: 0, notesKept: 0 });
  expect(ids.filter((id) => findPlan(state.reader, job, id)?.result !== 'succeeded')).toEqual([]);
});

it('a command that is not applied yet is only repeated after a second', () => {
  const state = new StateHarness();
  state.setJob('a', { schedule: '@manually' });
  for (const [id, atMs] of [
    ['first', T0],
    ['second', wallMs(T0 + 1)],
  ] as const)
    state.apply({ type: 'planRun', run: { job: jobName('a'), id, atMs, input: null, by: '', failure: '' } });
  const starts = new PlannedStarts(state.reader);
  const takeAfter = (ms: number) => starts.takeDue(wallMs(T0 + ms), monoMs(ms), wallMs(T0 + ms));
  expect([0, 100, 500, 1_000].map(takeAfter)).toMatchObject([
    { runs: [{ id: 'first' }] },
    null,
    null,
    { runs: [{ id: 'first' }, { id: 'second' }] },
  ]);
});
