import { describe, expect, it, vi } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { StoredOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { storeLimits } from '../../../../../src/store/limits.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const outcomeOf = ({ reader }: StateHarness, { job, scheduledAtMs }: AttemptRecord): string | undefined =>
  new StoredOutcomes(reader, job, testRules).of(scheduledAtMs)?.kind;

function finishAll(harness: StateHarness, name: string, outcome: 'success' | 'failed' | 'lost', output = ''): void {
  for (const record of harness.running(name)) harness.finish(record, outcome, output);
}

describe('the end of an attempt', () => {
  it('when an attempt ends, its record and output are stored separately, and the job status is updated', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    harness.run('job1');
    finishAll(harness, 'job1', 'success', 'hello\n');
    const [record] = harness.attemptsOfJob('job1');
    expect(record).toMatchObject({ state: { result: 'success' }, outputBytes: 6 });
    expect(record && new TextDecoder().decode(harness.reader.output(record))).toBe('hello\n');
    expect(harness.job('job1')).toMatchObject({ successCount: 1, errorCount: 0, status: 'success', openRuns: 0 });
    expect(harness.job('job1').lastSuccess).not.toBeNull();
  });
});

describe('a lost attempt that is later reported as succeeded', () => {
  /** Starts a job on two nodes, and records one attempt as lost. Returns this attempt. */
  function loseOne(harness: StateHarness): AttemptRecord {
    harness.adoptRules();
    harness.setJob('job1');
    harness.run('job1', ['n1', 'n2']);
    const [lost, other] = harness.running('job1');
    if (lost === undefined || other === undefined) throw new Error('two executions should be running');
    harness.finish(lost, 'lost', 'execution lost');
    return lost;
  }

  it('corrects the result of the run and the status of the job, and lowers no counter', () => {
    const harness = new StateHarness();
    const lost = loseOne(harness);
    for (const record of harness.running('job1')) harness.finish(record, 'success');
    expect(harness.job('job1')).toMatchObject({ status: 'partially_failed', successCount: 1, errorCount: 1 });
    harness.finish(lost, 'success');
    expect(harness.job('job1')).toMatchObject({ status: 'success', successCount: 2, errorCount: 1 });
    expect(harness.changesOf('launchEnded').at(-1)).toMatchObject({ result: 'succeeded', isCorrection: true });
    expect(outcomeOf(harness, lost)).toBe('succeeded');
  });

  it("doesn't change the status of the job if a later run has ended", () => {
    const harness = new StateHarness();
    const lost = loseOne(harness);
    for (const record of harness.running('job1')) harness.finish(record, 'success');
    harness.nowMs = wallMs(harness.nowMs + 60_000);
    harness.run('job1');
    finishAll(harness, 'job1', 'failed');
    harness.finish(lost, 'success');
    expect(harness.job('job1')).toMatchObject({ status: 'failed' });
    expect(outcomeOf(harness, lost)).toBe('succeeded');
  });
});

describe('the end of a run whose job was deleted', () => {
  it.each([
    ['succeeded', ['success']],
    ['failed', ['failed']],
    ['partially_failed', ['failed', 'success']],
  ] as const)('is stored as %s after %j', (expected, outcomes) => {
    const harness = new StateHarness();
    harness.adoptRules();
    harness.setJob('job1');
    harness.run('job1', ['n1', 'n2'].slice(0, outcomes.length));
    harness.apply({ type: 'deleteJob', name: jobName('job1'), running: 'kept' });
    const records = harness.running('job1');
    for (const [at, outcome] of outcomes.entries()) {
      const record = records[at];
      if (record !== undefined) harness.finish(record, outcome);
    }
    expect(records[0] && outcomeOf(harness, records[0])).toBe(expected);
    expect(harness.attemptsOfJob('job1')).toEqual([]);
    expect(harness.reader.list('runs')).toEqual([]);
  });
});

describe('child jobs', () => {
  it("child jobs are ignored if a client listed them in dependent_jobs but they don't exist or have no parent", () => {
    const harness = new StateHarness();
    harness.setJob('stranger');
    harness.setJob('parent', { dependentJobs: ['ghost', 'stranger'] });
    harness.run('parent');
    finishAll(harness, 'parent', 'success');
    expect(harness.assignAll()).toBe(0);
  });

  it('child jobs are not looked up in the store if their names are invalid', () => {
    const harness = new StateHarness();
    harness.setJob('parent', { dependentJobs: ['', 'X', 'x'.repeat(5_000), 'child'] });
    harness.setJob('child', { parentJob: 'parent', schedule: '' });
    const get = vi.spyOn(harness.store, 'get');
    harness.run('parent');
    for (const record of harness.running('parent')) harness.finish(record, 'success');
    expect(harness.changesOf('workOpened').map(({ work }) => work.job)).toEqual(['child']);
    expect(Math.max(...get.mock.calls.map(([key]) => key.length))).toBeLessThan(storeLimits.storeKeyBytes);
  });
});
