import { describe, expect, it } from 'vitest';
import { epoch, jobName, logIndex, wallMs, wallNs, wallNsOf } from '../../../../../src/common/units.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import { hasTooManyRuns } from '../../../../../src/state/runs/launch/launch-rules.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { because } from '../../../../../src/state/runs/reasons/reasons.ts';
import { NODE, StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const HOUR_MS = 3_600_000;

function running(harness: StateHarness, name: string) {
  const [record] = harness.running(name);
  if (record === undefined) throw new Error('no execution is running');
  return record;
}

/** Ends the running attempt of a job. The clock of its node is an hour ahead of the leader's clock. */
function finishAhead(harness: StateHarness, name: string, outcome: 'success' | 'failed' | 'lost'): void {
  const { job, stamp, node } = running(harness, name);
  const aheadNs = wallNs(BigInt(harness.nowMs + HOUR_MS) * 1_000_000n);
  const end = { job, stamp, node, startedAtNs: aheadNs, finishedAtNs: aheadNs, outcome };
  harness.apply({
    type: 'finish',
    nowNs: wallNsOf(harness.nowMs),
    items: [{ ...end, output: new Uint8Array(), droppedBytes: 0, retryAtMs: wallMs(harness.nowMs + 1_000) }],
  });
}

describe('wrong clocks', () => {
  it("a node's wrong clock doesn't delay child jobs, because they are due by the clock of the leader", () => {
    const harness = new StateHarness();
    harness.setJob('parent');
    harness.setJob('child', { parentJob: 'parent', schedule: '', expiresAt: [(T0 + 60_000) / 1000, 0] });
    harness.run('parent');
    finishAhead(harness, 'parent', 'success');
    expect(harness.changesOf('workOpened')).toMatchObject([{ work: { job: 'child', dueAtMs: T0, scheduledAtMs: T0 } }]);
  });

  it("a node's clock that is ahead doesn't delay the rerun of a lost attempt, or advance stamps", () => {
    const harness = new StateHarness();
    harness.setJob('job1', { onLost: 'rerun' });
    harness.run('job1');
    finishAhead(harness, 'job1', 'lost');
    const [opened] = harness.changesOf('workOpened');
    expect(opened?.work.dueAtMs).toBe(T0);
    expect(opened?.work.stamp).toBeLessThan(wallNsOf(wallMs(T0 + 1_000)));
  });

  it.each([0n, -5_000_000_000n])("stamps have 19 digits even if the leader's clock is at %i ns since 1970", (nowNs) => {
    const harness = new StateHarness();
    harness.setJob('job1');
    const targets = [{ node: NODE, epoch: epoch(1) }];
    harness.apply({ type: 'run', nowNs: wallNs(nowNs), name: jobName('job1'), targets });
    expect(String(running(harness, 'job1').runStamp)).toHaveLength(19);
  });
});

describe('disabling a job while its work waits for a node', () => {
  const disable = (harness: StateHarness, name: string) =>
    harness.apply({ type: 'setDisabled', nowMs: harness.nowMs, name: jobName(name), disabled: true, next: null });

  it('disabling a job cancels its retries, as in Dkron, and the launch fails', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { retries: 3 });
    harness.run('job1');
    harness.finish(running(harness, 'job1'), 'failed');
    disable(harness, 'job1');
    harness.assignAll();
    expect(harness.running('job1')).toEqual([]);
    expect(harness.job('job1')).toMatchObject({ status: 'failed', openRuns: 0 });
    expect(harness.reader.notes(jobName('job1'))).toEqual([]);
  });

  it('disabling a child job skips a launch that its parent triggered, but a failed manual run is still retried', () => {
    const harness = new StateHarness();
    harness.setJob('parent');
    harness.setJob('child', { parentJob: 'parent', schedule: '', retries: 1 });
    harness.run('parent');
    harness.finish(running(harness, 'parent'), 'success');
    harness.run('child');
    harness.finish(running(harness, 'child'), 'failed');
    disable(harness, 'child');
    harness.assignAll();
    expect(harness.running('child')).toMatchObject([{ attempt: 2, cause: 'manual' }]);
    expect(harness.reader.notes(jobName('child'))).toMatchObject([{ kind: 'skipped', reason: because('disabled') }]);
    expect(harness.job('child').openRuns).toBe(1);
  });
});

describe('a record of missed due times', () => {
  it('a record of missed due times is ignored completely if one of them was launched in the meantime (P1)', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    const { scheduleRevision } = harness.job('job1');
    harness.launch('job1', 10_000);
    const [fromMs, toMs] = [wallMs(T0 + 10_000), wallMs(T0 + 30_000)];
    const item = { name: jobName('job1'), scheduleRevision, fromMs, toMs, count: 3, reason: 'late', next: null };
    harness.apply({ type: 'missed', items: [item] });
    expect(harness.reader.notes(jobName('job1'))).toEqual([]);
    expect(harness.job('job1').highWaterMs).toBe(fromMs);
    harness.apply({ type: 'missed', items: [{ ...item, fromMs: wallMs(T0 + 20_000), count: 2 }] });
    expect(harness.reader.notes(jobName('job1'))).toMatchObject([{ count: 2 }]);
  });
});

describe('a record that breaks an invariant (P6)', () => {
  /** Stores an invalid job record, as a bug in an earlier version might have done. */
  function broken(harness: StateHarness): void {
    const ledger = new Ledger(harness.reader);
    ledger.putJob({ ...harness.job('job1'), openRuns: 0, quarantine: null });
    harness.store.commit(stateWrites(ledger.drain(), logIndex(1_000)), () => undefined);
    harness.store.settle();
    harness.restart();
  }

  it('a job with an inconsistent record is quarantined until it is enabled again', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    harness.run('job1', ['n0']);
    harness.run('job1', ['n1']);
    broken(harness);
    harness.finish(running(harness, 'job1'), 'success');
    expect(harness.job('job1')).toMatchObject({ disabled: true, quarantine: 'openLaunches is not a natural number' });
    expect(harness.changesOf('jobSet').at(-1)?.schedule).toMatchObject({ name: 'job1', active: false });
    expect(harness.run('job1')).toMatchObject({ code: 'job_disabled' });
    const enable = { type: 'setDisabled', nowMs: harness.nowMs, name: jobName('job1'), disabled: false } as const;
    expect(harness.apply({ ...enable, next: null })).toMatchObject({ type: 'job', job: { quarantine: null } });
    expect(harness.job('job1')).toMatchObject({ disabled: false, openRuns: 1, attemptsRunning: 1 });
    expect(harness.changesOf('jobSet').at(-1)?.schedule.active).toBe(true);
  });

  it('an inconsistent job record is repaired when the job is set again', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    harness.run('job1');
    broken(harness);
    harness.finish(running(harness, 'job1'), 'success');
    harness.setJob('job1');
    expect(harness.job('job1')).toMatchObject({ quarantine: null, openRuns: 0, attemptsKept: 1 });
  });
});

describe('limits of the state', () => {
  it('a launch is rejected if too many launches of the job have not ended', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    const full = { ...harness.job('job1'), openRuns: runLimits.openRunsPerJob };
    expect(hasTooManyRuns(full)).toBe(true);
    expect(hasTooManyRuns({ ...full, openRuns: runLimits.openRunsPerJob - 1 })).toBe(false);
  });

  it('all jobs with non-standard statuses are counted under the status `other`', () => {
    const harness = new StateHarness();
    for (let index = 0; index < 5; index += 1) harness.setJob(`job${index}`, { status: `made up ${index}` });
    harness.setJob('job5', { status: 'failed' });
    harness.setJob('job6');
    expect(harness.reader.statusCounts()).toEqual({ other: 5, failed: 1, '': 1 });
    harness.apply({ type: 'deleteJob', name: jobName('job0') });
    expect(harness.reader.statusCounts()).toMatchObject({ other: 4 });
  });

  it('running attempts are never deleted, even if there are more than the retention count', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    for (let index = 1; index <= runLimits.attemptsPerJob + 20; index += 1) harness.launch('job1', index);
    expect(harness.job('job1')).toMatchObject({ attemptsKept: 120, attemptsRunning: 120 });
    for (const record of harness.running('job1').slice(0, 10)) harness.finish(record, 'success');
    harness.launch('job1', 1_000);
    expect(harness.job('job1')).toMatchObject({ attemptsKept: 111, attemptsRunning: 111 });
  });
});
