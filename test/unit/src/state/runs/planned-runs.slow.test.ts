import { beforeEach, describe, expect, it, vi } from 'vitest';
import { epoch, jobName, nodeName, stamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import type { CommandResult } from '../../../../../src/state/machine/command-results.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import { reasonText } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import { findPlan, hasJob } from '../../../../../src/state/runs/planned/find-plan.ts';
import { failedPlans, upcomingPlans } from '../../../../../src/state/runs/planned/plan-lists.ts';
import { recordOfPlan } from '../../../../../src/state/runs/planned/planned-record.ts';
import type { PlannedRun } from '../../../../../src/state/runs/records.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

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
  const work = state.reader.list('work');
  const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
  const items = work.map((each) => ({ job: each.job, stamp: each.stamp, targets }));
  state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
}

const MANY = 1_000;

/** Stores many runs at once. Before the rules are adopted, each command would read all planned runs. */
function storeRuns(count: number): void {
  const ledger = new Ledger(state.reader);
  const jobId = state.reader.get('jobIds', 'a') ?? '';
  for (let index = 0; index < count; index += 1)
    ledger.runs.plans.change(undefined, 'plan', recordOfPlan(run({ id: String(index) }), jobId));
  state.store.publish(stateWrites(ledger.drain(), state.reader.appliedIndex()));
  state.restart();
}

const planned = () => upcomingPlans(state.reader, { job: null, limit: 2 * MANY });
/** The planned runs that could not start. */
const notRun = () =>
  failedPlans(state.reader).map(({ job, plan, reason }) => `${job} ${plan.id}: ${reasonText(reason)}`);
const failures = () => failedPlans(state.reader).map(({ reason }) => reasonText(reason));
const reasons = () => state.reader.notes(a).map(({ reason }) => reasonText(reason));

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
    expect(state.changes.filter(({ type }) => type === 'attemptOpened')).toMatchObject([
      { start: { executorConfig: { command: 'new' } } },
    ]);
  });

  it('can be cancelled until it starts', () => {
    plan();
    const { atMs, id } = run();
    const cancel = () => state.apply({ type: 'cancelPlannedRun', atMs, job: a, id });
    expect(cancel()).toEqual({ type: 'done' });
    expect(cancel()).toEqual({ type: 'done' });
    expect(state.apply({ type: 'cancelPlannedRun', atMs, job: a, id: 'other' })).toMatchObject({
      code: 'planned_run_not_found',
    });
    start(run());
    expect([state.reader.waitingWork(a), failures()]).toEqual([[], []]);
  });

  it('cannot be cancelled when its attempt has started', () => {
    plan();
    start(run());
    place();
    const { atMs, id } = run();
    expect(state.apply({ type: 'cancelPlannedRun', atMs, job: a, id })).toMatchObject({ code: 'planned_run_started' });
    expect(state.running('a')).toHaveLength(1);
  });

  it('is refused for a disabled job, and for wrong parameters', () => {
    expect(plan({ input: { params: { moon: 'full' } } })).toMatchObject({ code: 'run_invalid' });
    state.setJob('a', { disabled: true });
    expect(plan()).toMatchObject({ code: 'job_disabled' });
  });

  it('needs the same reads and writes to be planned, read and cancelled, however many others are planned', () => {
    const costOf = (id: string): readonly number[] => {
      state.restart();
      const { reads, visits } = state.store;
      const commit = vi.spyOn(state.store, 'commit');
      expect(plan({ id })).toEqual({ type: 'done' });
      expect(findPlan(state.reader, a, id)?.result).toBeNull();
      expect(state.apply({ type: 'cancelPlannedRun', atMs: run().atMs, job: a, id })).toEqual({ type: 'done' });
      const writes = commit.mock.calls.flatMap(([batch]) => batch).length;
      commit.mockRestore();
      return [state.store.reads - reads, state.store.visits - visits, writes];
    };
    plan();
    costOf('warm');
    const first = costOf('first');
    storeRuns(20 * MANY);
    expect(costOf('last')).toEqual(first);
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
    expect(reasons()).toEqual([expect.stringMatching(/^run by hand, planned for 2024-01-15T11:20:30Z: /)]);
  });

  it('does not start for a new job with the name of its deleted one', () => {
    plan();
    state.apply({ type: 'deleteJob', name: a, by: { who: 'ann', from: '', atMs: state.nowMs }, keepsFormer: true });
    state.setJob('a', { schedule: '@manually', params: [day] });
    start(run());
    expect([state.reader.waitingWork(a), planned().map((each) => hasJob(state.reader, each))]).toEqual([[], [false]]);
  });

  it('is erased if its job is ephemeral and was deleted after a success', () => {
    state.setJob('a', { schedule: '@manually', params: [day], ephemeral: true });
    plan();
    state.run('a');
    for (const record of state.running('a')) state.finish(record, 'success');
    state.apply({ type: 'sweepPlans', nowMs: state.nowMs, reachedMs: state.nowMs });
    expect([planned(), failures()]).toEqual([[], []]);
  });

  describe('that waits for a node', () => {
    const assign = (nodes: readonly string[]): void => {
      plan();
      start(run());
      expect(planned()).toEqual([]);
      state.assignAll(nodes);
    };

    it('is listed with the reason if no node is found for it', () => {
      assign([]);
      expect(notRun()).toEqual(['a r1: no target nodes found to run job a']);
      expect(state.job('a')).toMatchObject({ openRuns: 0, notesKept: 1 });
    });

    it('waits for an undo if its job is deleted', () => {
      assign(['n0']);
      state.setJob('b', { schedule: '@manually' });
      const other = run({ job: jobName('b'), input: null });
      state.apply({ type: 'planRun', run: other });
      start(other);
      for (const name of ['a', 'b']) state.apply({ type: 'deleteJob', name: jobName(name), running: 'kept' });
      for (const record of state.running('a')) state.finish(record, 'success');
      expect([notRun(), planned().map(({ job }) => job)]).toEqual([[], ['b']]);
    });

    it('is not listed as failed if it has started on at least one node', () => {
      state.setJob('a', { schedule: '@manually', params: [day], maxExecutions: 1 });
      assign(['n0', 'n1']);
      state.assignAll([]);
      expect([state.running('a').length, notRun()]).toEqual([1, []]);
    });
  });

  it('is found with its result, and starts even if another run of the job is active', () => {
    state.setJob('a', { schedule: '@manually', params: [day], concurrency: 'forbid' });
    state.run('a');
    plan();
    start(run());
    state.assignAll();
    const [, planned] = state.running('a');
    if (planned !== undefined) state.finish(planned, 'failed');
    expect(findPlan(state.reader, a, 'r1')).toMatchObject({ result: 'failed', endedAtMs: T0 });
    expect(state.reader.list('reruns')).toEqual([]);
    expect(notRun()).toEqual([]);
  });

  it('does not start if it may already have run before the servers were restored from older data', () => {
    plan();
    state.apply({ type: 'noteRollback', untilMs: wallMs(T0 + 2 * HOUR), stamp: stamp(0n) });
    start(run());
    expect(failures()).toEqual([expect.stringContaining('may have run')]);
  });

  it('remains listed if it could not start, until there are too many such runs', () => {
    const runs = Array.from({ length: 105 }, (_, index) => run({ id: String(1000 + index) }));
    for (const each of runs) plan(each);
    state.setJob('a', { disabled: true });
    start(...runs);
    expect(failedPlans(state.reader).map(({ plan }) => plan.id)).toEqual(runs.slice(5).map(({ id }) => id));
  });
});
