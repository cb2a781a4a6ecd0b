import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { currentName } from '../../../../../src/state/jobs/former-names.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { CommandResult } from '../../../../../src/state/machine/command-results.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { ParentRuns } from '../../../../../src/state/runs/chains/parent-runs.ts';
import { readOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { upcomingPlans } from '../../../../../src/state/runs/planned/plan-lists.ts';
import { StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const [a, b] = [jobName('a'), jobName('b')];

let state: StateHarness;
beforeEach(() => {
  state = new StateHarness();
  state.adoptRules();
  state.setJob('a');
});

const rename = (name = 'a', to = 'b', signature: Partial<Command> = {}): CommandResult =>
  state.apply({ type: 'renameJob', name: jobName(name), to: jobName(to), nowMs: state.nowMs, ...signature } as Command);

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

describe('a renamed job', () => {
  it('keeps its ID, runs, outputs, notes, counters and due times', () => {
    const id = state.reader.get('jobIds', 'a');
    state.launch('a', 1_000);
    for (const record of state.running('a')) state.finish(record, 'success');
    state.launch('a', 5_000, []);
    state.launch('a', 10_000);
    state.apply({ type: 'prune', items: [{ job: a, endedBeforeMs: wallMs(T0 + 2_000) }] });
    state.finish(state.running('a')[0] as never, 'failed', 'no space');
    state.nowMs = wallMs(T0 + 60_000);
    const { name: _, ...before } = state.job('a');
    const [run] = state.attemptsOfJob('a');
    const outcomes = readOutcomes(state.reader, a);
    expect(outcomes.ranges.map(({ kind }) => kind).sort()).toEqual(['failed', 'missed', 'succeeded']);
    expect(rename()).toEqual({ type: 'done' });
    expect(state.reader.job(a)).toBeUndefined();
    expect(state.job('b')).toEqual({ ...before, name: 'b' });
    expect(state.reader.get('jobIds', 'b')).toBe(id);
    expect(state.attemptsOfJob('b')).toEqual([{ ...run, job: 'b', startedAs: 'a' }]);
    expect(text(state.reader.output(state.attemptsOfJob('b')[0] as never))).toBe('no space');
    expect(readOutcomes(state.reader, b)).toEqual(outcomes);
    expect(state.reader.jobOfRun((run as never as { runStamp: never }).runStamp)).toBe('b');
    // The counters of the whole state must not change either.
    expect(state.reader.jobCount()).toBe(1);
    for (const table of ['runs', 'attempts', 'history', 'work'] as const)
      expect(state.reader.list(table, 'a\0')).toEqual([]);
  });

  it('records the end and the retry of a run that began before, even if the result contains the former name', () => {
    state.setJob('a', { retries: 1, concurrency: 'forbid' });
    state.launch('a', 10_000);
    const [run] = state.running('a');
    rename();
    expect(state.job('b')).toMatchObject({ openRuns: 1, attemptsRunning: 1 });
    state.finish(run as never, 'failed', 'first');
    expect(state.reader.waitingWork(b)).toMatchObject([{ job: 'b', attempt: 2 }]);
    state.assignAll();
    state.finish(state.running('b')[0] as never, 'success', 'second');
    expect(state.job('b')).toMatchObject({ openRuns: 0, successCount: 1, errorCount: 1, status: 'success' });
    expect(state.attemptsOfJob('b').map((one) => text(state.reader.output(one)))).toEqual(['first', 'second']);
    // The outputs are deleted together with the attempts.
    state.apply({ type: 'deleteJob', name: b });
    expect(state.reader.list('outputs')).toEqual([]);
  });

  it('is renamed in the jobs that run after it, and these still run after it', () => {
    state.setJob('x', { schedule: '', parentJob: 'a' });
    const rule = { when: 'all', on: 'success', within: '12h' } as const;
    state.setJob('other');
    state.setJob('y', { schedule: '', parentJob: 'a', after: { ...rule, jobs: ['a', 'other'] } });
    state.setJob('z', { schedule: '', parentJob: 'x' });
    state.launch('a', 10_000);
    state.finish(state.running('a')[0] as never, 'success');
    rename();
    expect(state.job('x').parentJob).toBe('b');
    expect(state.job('y').after?.jobs).toEqual(['b', 'other']);
    expect(state.job('b').dependentJobs).toEqual(['x', 'y']);
    // The result that `y` has received from `a` still counts.
    state.launch('other', 10_000);
    state.finish(state.running('other')[0] as never, 'success');
    expect(state.reader.waitingWork(jobName('y'))).toHaveLength(1);
    expect(
      new ParentRuns(state.reader).of({
        job: jobName('y'),
        runStamp: state.reader.waitingWork(jobName('y'))[0]?.runStamp as never,
      }),
    ).toMatchObject([{ job: 'b', status: 'success' }, { job: 'other' }]);
    rename('x', 'w');
    expect(state.job('b').dependentJobs).toEqual(['w', 'y']);
    expect(state.job('z').parentJob).toBe('w');
  });

  it('keeps its planned runs, pauses, idempotency keys, tokens and login groups', () => {
    const planned = { id: 'r1', job: a, atMs: wallMs(T0 + 3_600_000), input: null, by: 'ann', failure: '' };
    state.apply({ type: 'planRun', run: planned });
    const pause = {
      id: 'p',
      selector: { ...everyJob, names: [a] },
      reason: '',
      onResume: 'run-once',
      by: 'ann',
      fromMs: state.nowMs,
      untilMs: wallMs(T0 + 3_600_000),
      isEnded: false,
    } as const;
    const token = {
      hash: 'h',
      name: 'ci',
      role: 'runner',
      jobs: 'a',
      createdAtMs: state.nowMs,
      expiresAtMs: null,
    } as const;
    state.apply({ type: 'changeAccess', change: { type: 'setToken', token } });
    state.apply({ type: 'setLoginGroups', groups: [{ group: 'ops', role: 'runner', jobs: 'a' }] });
    const first = state.run('a', ['n0'], undefined, 'key');
    state.apply({ type: 'pauseSchedules', pause });
    state.launch('a', 10_000);
    rename();
    expect(upcomingPlans(state.reader, { job: b, limit: 10 })).toMatchObject([
      { job: 'b', scheduledAtMs: planned.atMs, plan: { id: 'r1' } },
    ]);
    expect(state.reader.list('schedulePauses')[0]?.selector.names).toEqual(['b']);
    expect(state.run('b', ['n0'], undefined, 'key')).toEqual(first);
    expect(state.reader.access.token('h')?.jobs).toBe('b');
    expect(state.reader.single('loginGroups')).toMatchObject([{ jobs: 'b' }]);
    // The run that is owed at the end of the pause belongs to the renamed job.
    const nowNs = wallNsOf(wallMs(T0 + 3_600_000));
    state.apply({ type: 'resumeSchedules', id: 'p', nowNs, jobs: 10 });
    expect(state.reader.waitingWork(b)).toHaveLength(1);
  });

  it('is enabled when its crontab line has moved, even if the line was moved under the former name', () => {
    state.setJob('a', { disabled: true });
    const by = { who: 'ann', from: '', atMs: state.nowMs };
    const begun = { node: 'n0', to: 'carillon', jobs: [a], by, returnedAtMs: null } as const;
    state.apply({ type: 'beginCrontabSwitch', begun, nowMs: state.nowMs });
    rename();
    expect(state.reader.get('crontabSwitches', 'n0')?.jobs).toEqual(['b']);
    state.apply({ type: 'endCrontabSwitch', node: 'n0', nowMs: state.nowMs, enabled: [{ job: a, next: null }] });
    expect(state.job('b').disabled).toBe(false);
  });

  it('does not give a token access to other jobs', () => {
    state.setJob('b-2');
    const token = {
      hash: 'h',
      name: 'ci',
      role: 'runner',
      jobs: 'a',
      createdAtMs: state.nowMs,
      expiresAtMs: null,
    } as const;
    state.apply({ type: 'changeAccess', change: { type: 'setToken', token } });
    rename();
    expect(state.reader.access.token('h')?.jobs).toBe('a');
  });

  it('continues its backfill', () => {
    const dueTimes = [1, 2, 3].map((hours) => wallMs(T0 - hours * 3_600_000));
    state.apply({ type: 'backfill', nowNs: wallNsOf(state.nowMs), name: a, dueTimes, atOnce: 1 });
    state.assignAll();
    const [run] = state.running('a');
    rename();
    state.finish(run as never, 'success');
    for (let left = 2; left > 0; left -= 1) {
      state.assignAll();
      state.finish(state.running('b')[0] as never, 'success');
    }
    expect(state.attemptsOfJob('b').map(({ scheduledAtMs }) => scheduledAtMs)).toEqual(dueTimes);
    expect(state.reader.list('reruns')).toMatchObject([{ jobsPrefix: 'b', succeeded: 3, endedAtMs: state.nowMs }]);
  });

  it('continues the runs of its stopped backfill', () => {
    const dueTimes = [1, 2, 3].map((hours) => wallMs(T0 - hours * 3_600_000));
    state.apply({ type: 'backfill', nowNs: wallNsOf(state.nowMs), name: a, dueTimes, atOnce: 2 });
    state.assignAll();
    state.apply({ type: 'stopBackfill', name: a });
    rename();
    expect(state.reader.list('reruns')).toMatchObject([{ jobsPrefix: 'b', running: 2, endedAtMs: null }]);
    for (const run of state.running('b')) state.finish(run, 'success');
    expect(state.reader.list('reruns')).toMatchObject([{ running: 0, succeeded: 2, endedAtMs: state.nowMs }]);
  });

  it('is renamed among the jobs with waiting notifications', () => {
    const record = (untilMs: number) =>
      state.apply({ type: 'recordNotified', mark: { untilMs: wallMs(untilMs), waiting: [a] } });
    record(T0);
    rename();
    expect(state.reader.single('notified')?.waiting).toEqual(['b']);
    record(T0 + 1);
    expect(state.reader.single('notified')).toEqual({ untilMs: T0 + 1, waiting: ['b'] });
  });

  it('has a history that contains the change, also in the jobs that run after it', () => {
    state.setJob('x', { schedule: '', parentJob: 'a' });
    const by = { who: 'ann', from: '', atMs: state.nowMs };
    rename('a', 'b', { by, keepsFormer: true });
    expect(state.reader.jobChanges(b)).toMatchObject([{ by: { who: 'ann' } }]);
    expect(state.reader.jobChanges(jobName('x'))).toMatchObject([{ by: { who: 'ann' } }]);
    expect(state.reader.deletedJob(a)).toBeUndefined();
  });
});

describe('a former name', () => {
  it('can only be used for a new job after it was released, or if the renamed job was deleted', () => {
    rename();
    rename('b', 'c');
    expect(state.setJob('a')).toMatchObject({ type: 'refused', code: 'job_renamed' });
    expect(state.setJob('a')).toMatchObject({ message: expect.stringContaining('renamed to c') });
    state.apply({ type: 'releaseName', name: a });
    expect(state.setJob('a')).toEqual({ type: 'done' });
    state.apply({ type: 'deleteJob', name: jobName('c') });
    expect(state.setJob('b')).toEqual({ type: 'done' });
    expect(state.reader.list('formerNames')).toEqual([]);
  });

  it('still belongs to its job when a later name of this job is released and used for another job', () => {
    rename();
    rename('b', 'c');
    state.apply({ type: 'releaseName', name: b });
    expect(state.setJob('b')).toEqual({ type: 'done' });
    expect(state.setJob('a')).toMatchObject({ message: expect.stringContaining('renamed to c') });
    rename('b', 'd');
    state.setJob('x');
    rename('x', 'b');
    expect(state.setJob('a')).toMatchObject({ message: expect.stringContaining('renamed to c') });
  });

  it('does not lead to a new job with the last name of its deleted job', () => {
    const jobId = state.reader.get('jobIds', 'a') ?? '';
    rename();
    rename('b', 'c');
    state.apply({ type: 'deleteJob', name: jobName('c') });
    // If the deletion is undone, the names still belong to the job.
    state.apply({ type: 'setJob', nowMs: state.nowMs, job: submitted('c'), next: null, jobId });
    expect(state.setJob('a')).toMatchObject({ code: 'job_renamed' });
    state.apply({ type: 'deleteJob', name: jobName('c') });
    expect(currentName(state.reader, a)).toBe('c');
    state.setJob('c');
    expect([currentName(state.reader, a), currentName(state.reader, b)]).toEqual(['a', 'b']);
    expect(state.setJob('a')).toEqual({ type: 'done' });
    rename('c', 'b');
    expect(currentName(state.reader, a)).toBe('a');
    expect(currentName(state.reader, jobName('c'))).toBe('b');
    expect(state.reader.list('formerNames')).toMatchObject([{ name: 'c', next: 'b' }]);
  });

  it('can be given back to the job', () => {
    rename();
    expect(rename('b', 'a')).toEqual({ type: 'done' });
    expect(state.setJob('a', { owner: 'ann' })).toEqual({ type: 'done' });
    expect(state.setJob('b')).toMatchObject({ code: 'job_renamed' });
  });

  it('is refused if it belongs to another job', () => {
    state.setJob('b');
    expect(rename()).toMatchObject({ type: 'refused', code: 'job_exists' });
    expect(rename('a', 'a')).toMatchObject({ code: 'job_exists' });
    expect(rename('x', 'y')).toMatchObject({ code: 'job_not_found' });
  });
});
