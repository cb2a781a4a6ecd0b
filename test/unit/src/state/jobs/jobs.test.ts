import { describe, expect, it } from 'vitest';
import { EPOCH_INSTANT, jobName, wallMs, ZERO_INSTANT } from '../../../../../src/common/units.ts';
import type { JobQuery } from '../../../../../src/state/machine/reads.ts';
import { ListingWorld } from '../../../../support/api/job-lists.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

function names(harness: StateHarness, query: Partial<JobQuery>): readonly string[] {
  return new ListingWorld(harness.reader).page(query).names;
}

describe('setting a job', () => {
  it('setting a job never reduces its counters or moves the times of its last runs back', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { successCount: 5, lastSuccess: [100, 0], status: 'failed' });
    harness.setJob('job1', { successCount: 3, errorCount: 2, lastSuccess: [50, 0], status: 'success' });
    expect(harness.job('job1')).toMatchObject({
      successCount: 5,
      errorCount: 2,
      lastSuccess: [100, 0],
      status: 'failed',
    });
  });

  it('setting a job restarts the interval of @every only if its schedule has changed (P8)', () => {
    const harness = new StateHarness();
    harness.setJob('job1');
    harness.nowMs = wallMs(T0 + 3_000);
    harness.setJob('job1', { displayname: 'edited', timezone: 'Europe/Berlin' });
    expect(harness.job('job1').anchorMs).toBe(T0);
    harness.setJob('job1', { schedule: '@every 20s' });
    expect(harness.job('job1').anchorMs).toBe(T0 + 3_000);
  });

  it('setting a job computes `next` as Dkron does', () => {
    const harness = new StateHarness();
    harness.setJob('timed', {}, [1_800_000_000, 0]);
    expect(harness.job('timed').next).toEqual([1_800_000_000, 0]);
    harness.setJob('timed', { displayname: 'edited' }, [1_900_000_000, 0]);
    expect(harness.job('timed').next).toEqual([1_800_000_000, 0]);
    harness.setJob('never', { schedule: '@manually' }, null);
    expect(harness.job('never').next).toEqual(ZERO_INSTANT);
    harness.setJob('child', { schedule: '', parentJob: 'timed' }, null);
    expect(harness.job('child').next).toEqual(EPOCH_INSTANT);
  });

  it('setting a job recomputes `next` when starts_at is removed', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { startsAt: [4_000_000_000, 0] }, [4_000_000_000, 0]);
    harness.setJob('job1', {}, [1_800_000_000, 0]);
    expect(harness.job('job1').next).toEqual([1_800_000_000, 0]);
  });

  it('lists a child only once in dependent_jobs of a restored parent', () => {
    const harness = new StateHarness();
    harness.setJob('a', { dependentJobs: ['child', 'child'] });
    harness.setJob('child', { parentJob: 'a' });
    expect(harness.job('a').dependentJobs).toEqual(['child']);
  });
});

describe('deleting a job', () => {
  it("deleting a job is allowed if the jobs in dependent_jobs don't exist or are not its children", () => {
    const harness = new StateHarness();
    harness.setJob('other');
    harness.setJob('a', { dependentJobs: ['ghost', 'other'] });
    expect(harness.job('a').dependentJobs).toEqual(['ghost', 'other']);
    expect(harness.apply({ type: 'deleteJob', name: jobName('a') })).toMatchObject({ type: 'job' });
  });

  it('deleting a job removes its attempts, and ignores their results if these arrive later', () => {
    const harness = new StateHarness();
    harness.setJob('job');
    harness.setJob('job2');
    harness.run('job');
    harness.run('job2');
    const [record] = harness.running('job');
    if (record === undefined) throw new Error('no execution is running');
    harness.apply({ type: 'deleteJob', name: jobName('job') });
    expect(harness.attemptsOfJob('job')).toEqual([]);
    expect(harness.attemptsOfJob('job2')).toHaveLength(1);
    expect(harness.changesOf('attemptDropped')).toHaveLength(1);
    harness.setJob('job');
    harness.finish(record, 'failed');
    expect(harness.job('job')).toMatchObject({ errorCount: 0, attemptsKept: 0 });
  });

  it('deleting a job leaves no records of it in the store, except for the outcomes of its due times and its resolved problems', () => {
    const harness = new StateHarness();
    harness.setJob('parent', { metadata: { a: '1' } });
    harness.setJob('child', { parentJob: 'parent', schedule: '' });
    harness.run('parent');
    for (const record of harness.running('parent')) harness.finish(record, 'success', 'output');
    harness.launch('parent', 10, []);
    harness.apply({ type: 'deleteJob', name: jobName('child') });
    harness.apply({ type: 'deleteJob', name: jobName('parent') });
    const singles = 3;
    const remembered = 5;
    const minutesOfAllJobs = 1;
    const outcomes = (['history', 'historyCleanup', 'jobDays', 'daysOfDeleted'] as const).reduce(
      (sum, table) => sum + harness.reader.list(table).length,
      0,
    );
    // The problem of the missed run, its job, two entries in the index, and the number of resolved problems.
    const resolvedProblem = 5;
    expect(harness.store.size).toBe(singles + remembered + minutesOfAllJobs + outcomes + resolvedProblem);
    expect(harness.reader.list('history', 'parent\0')).toHaveLength(1);
  });
});

describe('deleting the attempts of a job', () => {
  it('deleting the attempts of a job resets its counters, but keeps running attempts, status and `next`', () => {
    const harness = new StateHarness();
    harness.setJob('job1', {}, [1_800_000_000, 0]);
    harness.run('job1');
    for (const record of harness.running('job1')) harness.finish(record, 'success');
    harness.run('job1');
    harness.apply({ type: 'deleteExecutions', name: jobName('job1') });
    expect(harness.attemptsOfJob('job1')).toMatchObject([{ state: { result: 'running' }, wiped: true }]);
    expect(harness.job('job1')).toMatchObject({
      successCount: 0,
      lastSuccess: null,
      status: 'success',
      attemptsKept: 1,
      openRuns: 1,
    });
    expect(harness.apply({ type: 'deleteExecutions', name: jobName('none') })).toMatchObject({
      code: 'job_not_found',
    });
  });
});

describe('job lists', () => {
  it('job lists sort names by bytes, as Dkron does', () => {
    const harness = new StateHarness();
    const expected = ['a', 'a-b', 'a10', 'a9', 'a_b', 'ab', 'b', 'é'];
    for (const name of [...expected].reverse()) harness.setJob(name);
    expect(names(harness, {})).toEqual(expected);
    expect(names(harness, { descending: true })).toEqual([...expected].reverse());
    expect(names(harness, { start: 2, end: 4 })).toEqual(['a10', 'a9']);
    expect(names(harness, { start: 100 })).toEqual([]);
    expect(new ListingWorld(harness.reader).page({ start: 100 }).total).toBe(8);
  });

  it('job lists sort counts numerically, text case-insensitively, and ties by name', () => {
    const harness = new StateHarness();
    harness.setJob('a', { successCount: 7, displayname: 'Beta' });
    harness.setJob('b', { successCount: 0, displayname: 'alpha' });
    harness.setJob('c', { successCount: 70, displayname: 'Alpha' });
    harness.setJob('d', { successCount: 7 });
    expect(names(harness, { sort: 'success_count' })).toEqual(['b', 'a', 'd', 'c']);
    expect(names(harness, { sort: 'displayname' })).toEqual(['d', 'b', 'c', 'a']);
  });

  it('job lists sort unset times last', () => {
    const harness = new StateHarness();
    harness.setJob('unset');
    harness.setJob('late', { lastError: [1_800_000_000, 45] });
    harness.setJob('later', { lastError: [1_800_000_000, 5] });
    harness.setJob('early', { lastError: [1_700_000_000, 0] });
    expect(names(harness, { sort: 'last_error' })).toEqual(['early', 'late', 'later', 'unset']);
    harness.setJob('never', { schedule: '@manually' }, null);
    harness.setJob('soon', { schedule: '@hourly' }, [1_750_000_000, 0]);
    harness.setJob('epoch', { schedule: '', parentJob: 'soon' }, null);
    const byNext = names(harness, { sort: 'next' }).filter((name) => ['never', 'soon', 'epoch'].includes(name));
    expect(byNext).toEqual(['never', 'soon', 'epoch']);
  });

  it('job lists can be filtered by text, metadata, status and `disabled` in combination', () => {
    const harness = new StateHarness();
    for (let index = 0; index < 10; index += 1) {
      harness.setJob(`job${index}`, {
        displayname: index % 2 === 0 ? 'Even' : 'Odd',
        metadata: { mod: String(index % 3), even: String(index % 2 === 0) },
        disabled: index > 5,
        status: index === 4 ? 'failed' : '',
      });
    }
    harness.setJob('plain');
    expect(names(harness, { search: 'Even' })).toEqual(['job0', 'job2', 'job4', 'job6', 'job8']);
    expect(names(harness, { search: 'even' })).toEqual([]);
    expect(names(harness, { search: 'ob3' })).toEqual(['job3']);
    const metadata = [
      ['even', 'true'],
      ['mod', '0'],
    ] as const;
    expect(names(harness, { metadata })).toEqual(['job0', 'job6']);
    expect(names(harness, { metadata, disabled: true })).toEqual(['job6']);
    expect(names(harness, { status: 'failed' })).toEqual(['job4']);
    expect(names(harness, { status: '', disabled: false, sort: 'displayname', descending: true })).toEqual([
      'job5',
      'job3',
      'job1',
      'job2',
      'job0',
      'plain',
    ]);
    expect(names(harness, { search: 'job', start: 1, end: 3 })).toEqual(['job1', 'job2']);
    expect(new ListingWorld(harness.reader).page({ search: 'job', start: 1, end: 3 }).total).toBe(10);
    expect(harness.reader.statusCounts()).toEqual({ '': 10, failed: 1 });
  });

  it('metadata filters distinguish long values that differ only at the end', () => {
    const harness = new StateHarness();
    const long = 'x'.repeat(400);
    harness.setJob('a', { metadata: { key: `${long}1` } });
    harness.setJob('b', { metadata: { key: `${long}2` } });
    expect(names(harness, { metadata: [['key', `${long}2`]] })).toEqual(['b']);
  });
});
