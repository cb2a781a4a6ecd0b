import { beforeEach, describe, expect, it } from 'vitest';
import { epoch, jobName, nodeName, stamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import type { CommandResult } from '../../../../../src/state/machine/command-results.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { rowOf } from '../../../../../src/state/machine/tables.ts';
import { rerunLimits } from '../../../../../src/state/reruns/limits.ts';
import type { PlannedRun, UnplacedWork } from '../../../../../src/state/runs/records.ts';
import { StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const a = jobName('a');
const HOUR = 3_600_000;
const day = { name: 'day', default: 'x', choices: null, help: null };

let state: StateHarness;
beforeEach(() => {
  state = new StateHarness();
  state.adoptRules();
  state.setJob('a', { schedule: '@manually', params: [day] });
});

const run = (fields: Partial<PlannedRun> = {}): PlannedRun => ({
  id: 'r1',
  job: a,
  atMs: wallMs(T0 + HOUR),
  input: { params: { day: 'y' } },
  by: 'ann',
  failure: '',
  ...fields,
});
const plan = (fields: Partial<PlannedRun> = {}): CommandResult => state.apply({ type: 'planRun', run: run(fields) });

/** Sends the command that the scheduler sends when runs are due. */
const start = (...runs: readonly PlannedRun[]): void => {
  const refs = runs.map(({ atMs, job, id }) => ({ atMs, job, id }));
  state.apply({ type: 'startPlannedRuns', nowNs: wallNsOf(state.nowMs), runs: refs });
};

function place(): void {
  const work: UnplacedWork[] = [];
  state.reader.eachWork((each) => work.push(each));
  const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
  const items = work.map((each) => ({ job: each.job, stamp: each.stamp, targets }));
  state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
}

/** Writes records directly. A thousand commands would take long, because each one reads all planned runs. */
function storeRuns(count: number): void {
  const jobId = state.reader.get('jobIds', 'a') ?? '';
  const runs = Array.from({ length: count }, (_, index) => run({ id: String(index), jobId }));
  const writes = runs.map((each) => ({
    key: tableKey('plannedRuns', plannedRunKey(each)),
    value: rowOf('plannedRuns').encode(each),
  }));
  state.store.commit(writes, () => undefined);
  state.store.settle();
  state.restart();
}

const planned = () => state.reader.list('plannedRuns', plannedPrefix);
/** The planned runs that could not start. */
const notRun = () => readPlannedRuns(state.reader).filter(({ failure }) => failure !== '');
const failures = () => notRun().map(({ failure }) => failure);
const reasons = () => state.reader.notes(a).map(({ reason }) => reason);

describe('a planned run', () => {
  it('starts once, with the definition that the job has at that time', () => {
    expect(plan()).toEqual({ type: 'done' });
    state.setJob('a', { schedule: '@manually', params: [day], executorConfig: { command: 'new' } });
    state.restart();
    state.nowMs = wallMs(T0 + HOUR + 5);
    start(run());
    start(run());
    place();
    expect(planned()).toEqual([]);
    expect(state.running('a')).toMatchObject([
      { cause: 'manual', scheduledAtMs: T0 + HOUR, input: { params: { day: 'y' } } },
    ]);
    expect(state.changes.filter(({ type }) => type === 'executionOpened')).toMatchObject([
      { start: { executorConfig: { command: 'new' } } },
    ]);
  });

  it('can be cancelled until it starts', () => {
    plan();
    const { atMs, id } = run();
    const cancel = () => state.apply({ type: 'cancelPlannedRun', atMs, job: a, id });
    expect(cancel()).toEqual({ type: 'done' });
    expect(cancel()).toMatchObject({ type: 'refused', code: 'planned_run_not_found' });
    start(run());
    expect([state.reader.waitingWork(a), failures()]).toEqual([[], []]);
  });

  it('is refused for a disabled job, for wrong parameters, and if there are too many planned runs', () => {
    expect(plan({ input: { params: { moon: 'full' } } })).toMatchObject({ code: 'run_invalid' });
    storeRuns(limits.plannedRuns - 1);
    expect(plan()).toEqual({ type: 'done' });
    expect(plan({ id: 'r2' })).toMatchObject({ code: 'limit_reached' });
    state.setJob('a', { disabled: true });
    expect(plan()).toMatchObject({ code: 'job_disabled' });
  });

  it('is refused for a disabled child job, and cannot start if the child job is disabled later', () => {
    const child = (disabled: boolean) => state.setJob('c', { schedule: '', parentJob: 'a', disabled });
    const ofChild = { job: jobName('c'), input: null };
    child(true);
    expect(plan(ofChild)).toMatchObject({ code: 'job_disabled' });
    child(false);
    expect(plan(ofChild)).toEqual({ type: 'done' });
    child(true);
    start(run(ofChild));
    expect([state.reader.waitingWork(ofChild.job), failures()]).toEqual([[], ['job c is disabled']]);
  });

  it.each([
    ['was disabled', () => state.setJob('a', { disabled: true }), 'job a is disabled'],
    [
      'needs another parameter',
      () => state.setJob('a', { schedule: '@manually', params: [{ ...day, name: 'table' }] }),
      /day/,
    ],
  ])('is recorded as skipped if its job %s', (_, change, reason) => {
    plan();
    change();
    start(run());
    expect(state.reader.waitingWork(a)).toEqual([]);
    expect(failures()).toEqual([typeof reason === 'string' ? reason : expect.stringMatching(reason)]);
    expect(reasons()).toEqual([expect.stringMatching(/^run by hand for 2024-01-15T11:20:30Z: /)]);
  });

  it('is cancelled with its job, and does not start for a new job with the same name', () => {
    plan();
    const later = run({ id: 'r2', atMs: wallMs(T0 + 2 * HOUR) });
    plan(later);
    state.apply({ type: 'deleteJob', name: a });
    const cancelled = [run(), later].map((each) =>
      expect.objectContaining({ ...each, failure: 'the job was deleted' }),
    );
    expect(readPlannedRuns(state.reader)).toEqual(cancelled);
    start(run());
    expect(readPlannedRuns(state.reader)).toEqual(cancelled);
    state.setJob('a', { schedule: '@manually', params: [day] });
    expect(readPlannedRuns(state.reader)).toEqual(cancelled);
    start(later);
    expect([state.reader.waitingWork(a), readPlannedRuns(state.reader)]).toEqual([[], cancelled]);
  });

  it('remains listed if its job is ephemeral and was deleted after a success', () => {
    state.setJob('a', { schedule: '@manually', params: [day], ephemeral: true });
    plan();
    state.run('a');
    for (const record of state.running('a')) state.finish(record, 'success');
    expect([state.reader.job(a), failures()]).toEqual([undefined, ['the job was deleted']]);
    start(run());
    expect([state.reader.list('plannedRuns'), failures()]).toEqual([[], ['the job was deleted']]);
  });

  it('is restored if the deletion of its job is undone', () => {
    plan();
    const jobId = state.reader.get('jobIds', 'a') ?? '';
    state.apply({ type: 'deleteJob', name: a });
    state.apply({ type: 'setJob', nowMs: state.nowMs, job: submitted('a', { params: [day] }), next: null, jobId });
    expect(readPlannedRuns(state.reader)).toMatchObject([{ id: 'r1' }]);
    start(run());
    expect(state.reader.waitingWork(a)).toHaveLength(1);
  });

  it('can replace one of a deleted job, which remains listed, if there are too many planned runs', () => {
    storeRuns(limits.plannedRuns);
    expect(plan({ id: 'r2' })).toMatchObject({ code: 'limit_reached' });
    const jobId = state.reader.get('jobIds', 'a') ?? '';
    state.apply({ type: 'deleteJob', name: a });
    state.setJob('b', { schedule: '@manually' });
    expect(plan({ id: 'r2', job: jobName('b'), input: null })).toEqual({ type: 'done' });
    expect(state.reader.list('plannedRuns')).toHaveLength(limits.plannedRuns);
    // After the deletion is undone, only the replaced run is listed as not run.
    state.apply({ type: 'setJob', nowMs: state.nowMs, job: submitted('a', { params: [day] }), next: null, jobId });
    expect(notRun()).toEqual([run({ id: '0', failure: 'the job was deleted' })]);
    expect(plan({ id: 'r3' })).toMatchObject({ code: 'limit_reached' });
  });

  it('of a deleted job is listed as not run when the cluster adopts the rules of this release', () => {
    state = new StateHarness();
    for (const name of ['a', 'b']) state.setJob(name, { schedule: '@manually' });
    for (const job of [a, jobName('b')]) plan({ job, input: null });
    state.apply({ type: 'deleteJob', name: a });
    state.adoptRules();
    expect(state.reader.list('plannedRuns')).toMatchObject([{ job: 'b' }]);
    expect(notRun()).toMatchObject([{ job: 'a', failure: 'the job was deleted' }]);
  });

  describe('that waits for a node', () => {
    const assign = (nodes: readonly string[]): void => {
      plan();
      start(run());
      expect(state.reader.list('plannedRuns')).toEqual([]);
      state.assignAll(nodes);
    };

    it('is listed with the reason if no node is found for it', () => {
      assign([]);
      const failure = 'no target nodes found to run job a';
      expect(notRun()).toEqual([run({ failure })]);
      expect(state.job('a')).toMatchObject({ openRuns: 0, notesKept: 1 });
    });

    it('is listed with the reason if its job is deleted', () => {
      assign(['n0']);
      state.setJob('b', { schedule: '@manually' });
      const other = run({ job: jobName('b'), input: null });
      state.apply({ type: 'planRun', run: other });
      start(other);
      for (const name of ['a', 'b']) state.apply({ type: 'deleteJob', name: jobName(name), running: 'kept' });
      for (const record of state.running('a')) state.finish(record, 'success');
      expect(notRun()).toEqual([{ ...other, failure: 'the job was deleted during the run' }]);
    });

    it('is not listed as failed if it has started on at least one node', () => {
      state.setJob('a', { schedule: '@manually', params: [day], maxExecutions: 1 });
      assign(['n0', 'n1']);
      state.assignAll([]);
      expect([state.running('a').length, notRun()]).toEqual([1, []]);
    });
  });

  it('is listed with its result among the reruns, and starts even if another run of the job is active', () => {
    state.setJob('a', { schedule: '@manually', params: [day], concurrency: 'forbid' });
    state.run('a');
    plan();
    start(run());
    state.assignAll();
    const [, planned] = state.running('a');
    if (planned !== undefined) state.finish(planned, 'failed');
    expect(state.reader.list('reruns')).toMatchObject([{ kind: 'plan', plan: 'r1', failed: 1, endedAtMs: T0 }]);
    expect(notRun()).toEqual([]);
  });

  it('remains listed after an upgrade if it could not start before', () => {
    state = new StateHarness();
    state.setJob('a', { schedule: '@manually', params: [day] });
    for (const id of ['r1', 'r2', 'r3']) plan({ id });
    state.setJob('a', { disabled: true });
    start(run(), run({ id: 'r2' }));
    const before = readPlannedRuns(state.reader);
    expect(before.map(({ id, failure }) => [id, failure !== ''])).toEqual([
      ['r1', true],
      ['r2', true],
      ['r3', false],
    ]);
    state.adoptRules();
    expect(readPlannedRuns(state.reader)).toEqual(before);
    expect(state.reader.list('plannedRuns')).toHaveLength(1);
  });

  it('does not start if it may already have run before the servers were restored from older data', () => {
    plan();
    state.apply({ type: 'noteRollback', untilMs: wallMs(T0 + 2 * HOUR), stamp: stamp(0n) });
    start(run());
    expect(failures()).toEqual([expect.stringContaining('may have run')]);
  });

  it('remains listed if it could not start, until there are too many such runs', () => {
    const runs = Array.from({ length: rerunLimits.finishedPlannedRuns + 5 }, (_, index) =>
      run({ id: String(1000 + index) }),
    );
    for (const each of runs) plan(each);
    state.setJob('a', { disabled: true });
    start(...runs);
    expect(notRun().map(({ id }) => id)).toEqual(runs.slice(5).map(({ id }) => id));
  });
});
