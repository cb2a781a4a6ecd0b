import { beforeEach, describe, expect, it, vi } from 'vitest';
import { epoch, jobName, stamp, wallMs, wallNs, wallNsOf } from '../../../../../src/common/units.ts';
import { titleOfCause } from '../../../../../src/notifications/problem-titles.ts';
import { singleKey } from '../../../../../src/state/machine/keys.ts';
import { StateReader } from '../../../../../src/state/machine/state-reader.ts';
import { singleRowOf } from '../../../../../src/state/machine/tables.ts';
import { cordonEffect } from '../../../../../src/state/nodes/live-tags.ts';
import { causeOfMissingNode } from '../../../../../src/state/problems/causes.ts';
import { limits } from '../../../../../src/state/problems/problem-ledger.ts';
import { jobsOf, openProblems, problemsOfJob } from '../../../../../src/state/problems/problem-reads.ts';
import { troubleOfMiss } from '../../../../../src/state/problems/run-troubles.ts';
import { runOfAbsence, skippedAt } from '../../../../../src/state/runs/absences/absences.ts';
import { noRetry } from '../../../../../src/state/runs/launch/launch-rules.ts';
import { because } from '../../../../../src/state/runs/reasons/reasons.ts';
import { noteOf } from '../../../../../src/state/runs/records.ts';
import { converted } from '../../../../simulation/support/decisions.ts';
import { readRecordings } from '../../../../simulation/support/previous-release.ts';
import { isSample } from '../../../../support/sample.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { NODE, StateHarness } from '../../../../support/state/state-harness.ts';

let state: StateHarness;
beforeEach(() => {
  state = new StateHarness();
  state.adoptRules();
});

/** Launches the jobs with one command, and ends their runs with another. */
function runAll(names: readonly string[], outcome: 'success' | 'failed', line = 'db-4 refused connections'): void {
  state.nowMs = wallMs(state.nowMs + 1_000);
  const [scheduledAtMs, nowNs] = [state.nowMs, wallNsOf(state.nowMs)];
  const targets = [{ node: NODE, epoch: epoch(1) }];
  const launches = names.map((name) => ({
    name: jobName(name),
    scheduleRevision: state.job(name).scheduleRevision,
    scheduledAtMs,
    targets,
    next: null,
  }));
  state.changes.length = 0;
  state.apply({ type: 'launch', nowNs, items: launches });
  const end = { node: NODE, startedAtNs: nowNs, finishedAtNs: wallNs(nowNs + 5_000_000n), outcome };
  const result = { output: new TextEncoder().encode(`exit status 1\n${line}\n`), droppedBytes: 0, retryAtMs: noRetry };
  const items = state
    .changesOf('attemptOpened')
    .map(({ start: { job, stamp } }) => ({ job, stamp, ...end, ...result }));
  state.apply({ type: 'finish', nowNs, items });
}

function create(count: number, prefix = 'job'): readonly string[] {
  const names = Array.from({ length: count }, (_, at) => `${prefix}${String(at).padStart(5, '0')}`);
  for (const name of names) state.setJob(name);
  return names;
}

function countWrites(work: () => void): number {
  const commit = vi.spyOn(state.store, 'commit');
  work();
  const writes = commit.mock.calls.reduce((sum, [batch]) => sum + batch.length, 0);
  commit.mockRestore();
  return writes;
}

const manyJobs = isSample ? 2_000 : 10_000;

it(`an outage of ${manyJobs} jobs is one problem, costs each failure at most three writes, and other launches none`, {
  timeout: 180_000,
}, () => {
  const healthy = create(100, 'healthy');
  const names = create(manyJobs);
  runAll(healthy, 'success');
  const usual = countWrites(() => runAll(healthy, 'success'));
  const failing = countWrites(() => runAll(names, 'failed'));
  expect(openProblems(state.reader)).toMatchObject([{ jobs: manyJobs, openJobs: manyJobs }]);
  expect(failing / names.length).toBeLessThanOrEqual(usual / healthy.length + 3);
  expect(countWrites(() => runAll(healthy, 'success'))).toBe(usual);
  runAll(names, 'success');
  expect([openProblems(state.reader), state.reader.list('jobProblems')]).toEqual([[], []]);
});

it('the problem of a cordoned node has the same title, whether the leader or a manual run notices it first', () => {
  const [name = ''] = create(1);
  const job = state.job(name);
  const explanation = cordonEffect(NODE);
  const reason = { ...because('node_cordoned', NODE), request: 'manual' } as const;
  const { cause } = troubleOfMiss(job, noteOf(runOfAbsence(skippedAt(job.name, state.nowMs, reason), stamp(1n))));
  expect([cause, causeOfMissingNode(job, explanation)].map(titleOfCause)).toEqual(
    Array(2).fill('The node n0 starts no new jobs'),
  );
});

it('a renamed job keeps its problem, and a deleted one ends it', () => {
  const [name = ''] = create(1);
  runAll([name], 'failed');
  const [{ id } = { id: '' }] = openProblems(state.reader);
  state.apply({ type: 'renameJob', name: jobName(name), to: jobName('renamed'), nowMs: state.nowMs });
  expect(problemsOfJob(state.reader, jobName('renamed'))).toMatchObject([{ problem: { id, jobs: 1 } }]);
  state.apply({ type: 'deleteJob', name: jobName('renamed') });
  expect([openProblems(state.reader), jobsOf(state.reader, id)]).toMatchObject([[], [{ end: { how: 'deleted' } }]]);
});

it('resolved problems are deleted with their jobs when they are old, or too many', () => {
  const names = create(limits.resolvedProblems + 5);
  // Without a line that reveals the cause, each job has its own problem.
  runAll(names, 'failed', '');
  runAll(names, 'success');
  const stored = (): readonly number[] => [
    state.reader.list('problems').length,
    state.reader.list('affectedJobs').length,
  ];
  expect(stored()).toEqual([limits.resolvedProblems, limits.resolvedProblems]);
  state.nowMs = wallMs(state.nowMs + (limits.resolvedProblemDays + 1) * 86_400_000);
  runAll(names.slice(0, 300), 'failed', '');
  runAll(names.slice(0, 300), 'success');
  expect(stored()).toEqual([300, 300]);
});

it('a restored backup has the open problems and their acknowledgements', () => {
  const names = create(3);
  runAll(names, 'failed');
  runAll(names.slice(0, 2), 'failed');
  const [{ id: cause } = { id: '' }] = openProblems(state.reader);
  const value = {
    cause,
    who: 'ann',
    note: 'restarts',
    atMs: state.nowMs,
    untilMs: null,
    jobs: 3,
    prefix: '',
    state: 'failed',
  };
  state.apply({ type: 'acknowledge', cause, value });
  const restored = new StateHarness();
  // Later due times would be a problem of their own.
  restored.nowMs = wallMs(state.nowMs + 1);
  restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
  const problems = openProblems(restored.reader);
  expect(problems).toMatchObject([
    { cause: { values: ['db-4 refused connections'] }, openJobs: 3, acknowledgements: [{ note: 'restarts' }] },
  ]);
  expect(jobsOf(restored.reader, problems[0]?.id ?? '').map(({ failures }) => failures)).toEqual([2, 2, 1]);
});

describe('data of release 0.6', () => {
  const stores = readRecordings('0.6').flatMap(({ stores }) => stores);
  const failingJobs = (reader: StateReader) =>
    reader.jobsAfter('', 1_000).filter(
      ({ name, disabled, status }) =>
        !disabled &&
        status === 'failed' &&
        reader
          .runs(name)
          .filter(({ result }) => result !== null)
          .every(({ result, input }) => result === 'failed' && input === undefined),
    );

  it('opens with the problem of each failing job, and with its acknowledgement', () => {
    let checked = 0;
    for (const store of stores) {
      const plain = new StateReader(converted(store));
      for (const { name } of failingJobs(plain)) {
        const [found] = problemsOfJob(plain, name).filter(({ affected }) => affected.failures > 0);
        expect(found, name).toBeDefined();
        const names = jobsOf(plain, found?.problem.id ?? '').map(({ job }) => job);
        const value = {
          cause: '00000000',
          who: 'ann',
          note: 'restarts',
          atMs: wallMs(4e12),
          untilMs: null,
          jobs: names.length,
          prefix: '',
          state: 'failed',
          names,
        };
        const acknowledged = store.snapshot();
        acknowledged.publish([{ key: singleKey('acknowledged'), value: singleRowOf('acknowledged').encode([value]) }]);
        const { reader } = new StateHarness(acknowledged);
        expect(reader.get('problems', found?.problem.id ?? '')?.acknowledgements).toMatchObject([{ note: 'restarts' }]);
        checked += 1;
      }
    }
    expect(checked).toBeGreaterThan(0);
  });
});
