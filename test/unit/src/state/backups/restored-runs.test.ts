import { describe, expect, it } from 'vitest';
import { jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { levelOf } from '../../../../../src/state/machine/log-entries.ts';
import type { FinishItem } from '../../../../../src/state/runs/command-fields.ts';
import { readOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';
import { readTimeline } from '../../../../support/state/timeline.ts';

const job = jobName('a');

/** Returns a state in which the job has a run with each result. */
function withRuns(): StateHarness {
  const state = new StateHarness();
  state.adoptRules();
  const launch = (nodes: number): void => {
    state.nowMs = wallMs(state.nowMs + 10_000);
    state.launch(
      job,
      0,
      Array.from({ length: nodes }, (_, at) => `n${at}`),
    );
  };
  const end = (...outcomes: readonly FinishItem['outcome'][]): void => {
    for (const [at, record] of state.running(job).entries())
      state.finish(record, outcomes[at] ?? 'success', 'x'.repeat(100 * at + 1));
  };
  state.setJob(job, { retries: 1 });
  launch(1);
  end('failed');
  state.assignAll(['n1']);
  end('success');
  state.setJob(job, { concurrency: 'forbid' });
  for (const [nodes, outcome] of [
    [1, 'failed'],
    [1, 'lost'],
    [10, 'failed'],
    [0, 'success'],
  ] as const) {
    launch(nodes);
    end(outcome);
  }
  launch(1);
  launch(1);
  for (const { stamp, node } of state.running(job))
    state.apply({ type: 'stop', nowNs: wallNsOf(state.nowMs), job, stamp, node });
  end('failed');
  launch(1);
  const lost = state.running(job);
  end('lost');
  for (const record of lost) state.finish(record, 'success');
  return state;
}

function restored(original: StateHarness, hasPreviousFormat: boolean, times = 1): StateHarness {
  const state = new StateHarness();
  state.nowMs = original.nowMs;
  if (!hasPreviousFormat) state.adoptRules();
  for (let time = 0; time < times; time += 1)
    restoreBytes(state, backupBytes(original, hasPreviousFormat), (command) => {
      if (hasPreviousFormat) expect(levelOf(command)).toBe(oldestLevel);
      state.apply(command);
    });
  return state;
}

const runsOf = ({ reader }: StateHarness) =>
  reader.runs(job).map(({ runStamp, scheduledAtMs, result, allAttempts }) => ({
    runStamp,
    scheduledAtMs,
    result,
    allAttempts: allAttempts.map(
      (one) => `${one.stamp} ${one.node} ${one.state.result} ${one.repeats} ${reader.output(one).length}`,
    ),
  }));

describe.each([
  ['this release', false],
  ['the previous release', true],
])('a backup in the format of %s', (_, hasPreviousFormat) => {
  it.each([1, 2])('restores each run once, with its result, if it is restored %i times', (times) => {
    const original = withRuns();
    const state = restored(original, hasPreviousFormat, times);
    expect(runsOf(state).map(({ result }) => result)).toEqual([
      'succeeded',
      'failed',
      'lost',
      'partially_failed',
      'stopped',
      'succeeded',
    ]);
    expect(runsOf(state)).toEqual(runsOf(original));
    expect(state.reader.notes(job)).toMatchObject([{ result: 'missed' }, { result: 'skipped' }]);
    expect(state.reader.notes(job)).toEqual(original.reader.notes(job));
    expect(readOutcomes(state.reader, job)).toEqual(readOutcomes(original.reader, job));
    expect(readTimeline(state.reader)).toEqual(readTimeline(original.reader));
  });

  it('restores the result of a run of which retention has deleted the failed attempt', () => {
    const original = new StateHarness();
    original.setJob(job, { retention: { count: 2, age: null } });
    original.launch(job, 1, ['n0', 'n1']);
    for (const [at, record] of original.running(job).entries())
      original.finish(record, at === 0 ? 'failed' : 'success');
    original.runOnMany(job, 1);
    original.apply({ type: 'prune', items: [{ job, endedBeforeMs: null }] });
    expect(restored(original, hasPreviousFormat).reader.runs(job)).toMatchObject([
      { result: 'partially_failed', allAttempts: [{ state: { result: 'success' } }] },
      { result: 'succeeded' },
    ]);
  });
});

it.each([
  ['a trial', { params: {}, command: 'true' }],
  ['a run on one of its nodes', { params: {}, node: nodeName('n1') }],
])('a restore keeps the latest run of a job with a small retention, although %s came after it', (_, input) => {
  const original = new StateHarness();
  original.adoptRules();
  original.setJob(job, { retention: { count: 1, age: null } });
  original.launch(job, 1_000, ['n0', 'n1']);
  for (const record of original.running(job)) original.finish(record, 'failed');
  original.nowMs = wallMs(original.nowMs + 10_000);
  original.run(job, ['n1'], input);
  original.finishAll(job);
  const state = restored(original, false);
  expect(runsOf(state)).toEqual(runsOf(original));
  expect(state.job(job).status).toBe(original.job(job).status);
  expect(state.job(job).latestRun).toBe(original.job(job).latestRun);
});

it.each([
  ['is blocked after a restore if its parent has failed last', ['success', 'failed'], true],
  ["isn't blocked after a restore if it has succeeded since", ['failed', 'success'], false],
] as const)('a child %s', (_, outcomes, isBlocked) => {
  const original = new StateHarness();
  original.adoptRules();
  original.setJob(job);
  original.setJob('child', { schedule: '', parentJob: job });
  for (const outcome of outcomes) {
    original.nowMs = wallMs(original.nowMs + 3_600_000);
    original.launch(job, 0);
    for (const record of original.running(job)) original.finish(record, outcome);
    original.assignAll();
    original.finishAll('child');
  }
  const { blocked, notDone } = restored(original, false).job('child');
  expect(blocked !== null).toBe(isBlocked);
  expect(blocked).toEqual(original.job('child').blocked);
  expect(notDone).not.toBeNull();
});

it('a restore keeps the last success of a parent of which retention has only left older runs', () => {
  const original = new StateHarness();
  original.setJob(job, { retention: { count: 1, age: null } });
  original.setJob('child', { schedule: '', parentJob: job, latestOnly: false });
  for (const [outcome, ofChild] of [
    ['success', 'failed'],
    ['success', 'success'],
    ['failed', null],
  ] as const) {
    original.nowMs = wallMs(original.nowMs + 3_600_000);
    original.launch(job, 0);
    for (const record of original.running(job)) original.finish(record, outcome);
    original.assignAll();
    for (const record of original.running('child')) original.finish(record, ofChild ?? expect.fail('it is blocked'));
  }
  original.apply({ type: 'prune', items: [{ job, endedBeforeMs: null }] });
  expect(runsOf(original).map(({ result }) => result)).toEqual(['succeeded', 'failed']);
  const { status, lastDone, failure, failuresInRow } = original.job(job);
  expect(restored(original, false).job(job)).toMatchObject({ status, lastDone, failure, failuresInRow });
});
