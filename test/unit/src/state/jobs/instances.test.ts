import { describe, expect, it } from 'vitest';
import { jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { instanceNames } from '../../../../../src/state/jobs/instances/instance-reads.ts';
import { perNodeError } from '../../../../../src/state/jobs/instances/key-rules.ts';
import { readVersion, restoredFields } from '../../../../../src/state/jobs/job-changes.ts';
import { jobSchedule } from '../../../../../src/state/jobs/job-schedule.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { openProblems } from '../../../../../src/state/problems/problem-reads.ts';
import { rowsOf } from '../../../../../src/state/runs/node-rows/row-reads.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { type ErrorOn, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';
import { StateHarness, submitted } from '../../../../support/state/state-harness.ts';

const DAY_MS = 86_400_000;
const dump = { perNode: true, tags: { role: 'db' }, schedule: '@daily' };
const upload = { perNode: true, schedule: '', parentJob: 'dump', placement: 'parent' } as const;
const nodes = ['a', 'b@x:1'];
const failsOnA: ErrorOn = (node) => (node === 'a' ? 'Permission denied' : null);

function withChain(): StateHarness {
  const state = new StateHarness();
  state.setJob('dump', dump);
  state.setJob('upload', upload);
  matchNodes(state, 'dump', { matched: nodes });
  return state;
}

const instancesOf = (state: StateHarness, job: string): readonly string[] => instanceNames(state.reader, jobName(job));

it('each matching node gets an instance of each job of a chain, and the jobs themselves are never due', () => {
  const state = withChain();
  expect(instancesOf(state, 'upload')).toEqual(['upload@a', 'upload@b@x:1']);
  expect(state.job('upload@a')).toMatchObject({ parentJob: 'dump@a', tags: { role: 'db' }, latestOnly: true });
  expect(['dump', 'dump@a'].map((name) => jobSchedule(state.job(name)).active)).toEqual([false, true]);
  expect([state.reader.jobCount(), state.reader.jobNamesAfter('', 10)]).toEqual([2, ['dump', 'upload']]);
});

it('a node that fails only holds up its own second step', () => {
  const state = withChain();
  runInstances(state, 'dump', nodes, DAY_MS, failsOnA);
  expect(state.reader.list('work').map(({ job }) => job)).toEqual(['upload@b@x:1']);
  expect(state.job('dump')).toMatchObject({ status: 'partially_failed', successCount: 1, errorCount: 1 });
  expect(state.reader.list('affectedJobs').map(({ job }) => job)).toEqual(['dump']);
  runInstances(state, 'dump', ['a'], DAY_MS, () => null);
  expect([state.job('dump').status, openProblems(state.reader)]).toEqual(['success', []]);
});

it('one command passes an edit on to all instances, and the tags to those of the children', () => {
  const state = withChain();
  state.setJob('dump', { ...dump, retries: 3, tags: { role: 'db', dc: 'x' } });
  expect([state.job('dump@a').retries, state.job('upload@a').tags?.dc]).toEqual([3, 'x']);
  state.apply({ type: 'setDisabled', nowMs: state.nowMs, name: jobName('dump'), disabled: true, next: null });
  expect(instancesOf(state, 'dump').map((name) => state.job(name).disabled)).toEqual([true, true]);
});

it('a new child gets its instances at once', () => {
  const state = withChain();
  state.setJob('verify', { ...upload, parentJob: 'upload' });
  expect(state.job('verify@a').parentJob).toBe('upload@a');
  expect(rowsOf(state.reader, jobName('verify'))).toHaveLength(2);
});

it('the instance of a node that no longer matches is never due, but keeps what it owes', () => {
  const state = withChain();
  runInstances(state, 'dump', nodes, DAY_MS, failsOnA);
  matchNodes(state, 'dump', { unmatched: ['a'] });
  expect(state.job('dump@a')).toMatchObject({ schedule: '@manually', disabled: false, notDone: { listed: 1 } });
  expect([state.job('dump').status, openProblems(state.reader)]).toEqual(['success', []]);
  state.nowMs = wallMs(state.nowMs + 3 * DAY_MS);
  matchNodes(state, 'dump', { matched: ['a'] });
  expect(state.job('dump@a')).toMatchObject({ schedule: '@daily', effectiveFromMs: state.nowMs });
});

it('the removal of a node deletes its instances, and leaves nothing of them', () => {
  const state = withChain();
  runInstances(state, 'dump', nodes, DAY_MS, failsOnA);
  state.apply({ type: 'releaseNode', node: nodeName('a'), nowMs: state.nowMs });
  expect([instancesOf(state, 'dump'), instancesOf(state, 'upload')]).toEqual([['dump@b@x:1'], ['upload@b@x:1']]);
  expect([state.reader.list('notDone'), state.reader.list('deletedWork')]).toEqual([[], []]);
});

it('running the job creates one rerun with a step for each chosen node, once for each key', () => {
  const state = withChain();
  const run = { type: 'runInstances', name: jobName('dump'), nowNs: wallNsOf(state.nowMs), key: 'k' } as const;
  expect(state.apply(run)).toEqual(state.apply(run));
  state.apply({ ...run, key: 'other', nodes: [nodeName('a')] });
  expect(state.reader.list('reruns').map(({ kind, total }) => [kind, total])).toEqual([
    ['nodes', 2],
    ['nodes', 1],
  ]);
  expect(state.run('dump')).toMatchObject({ code: 'per_node_conflict', message: expect.stringContaining('dump@NODE') });
});

it('a backup brings back the instances with their runs, owed work, rows and problem', () => {
  const state = withChain();
  runInstances(state, 'dump', nodes, DAY_MS, failsOnA);
  const restored = new StateHarness();
  restored.nowMs = state.nowMs;
  restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
  for (const name of ['dump@a', 'upload@a']) {
    const { status, notDone, tags, dependentJobs } = state.job(name);
    expect(restored.job(name)).toMatchObject({
      status,
      tags,
      dependentJobs,
      notDone: { listed: notDone?.listed },
    });
  }
  expect(restored.attemptsOfJob('dump@a')).toHaveLength(1);
  expect(rowsOf(restored.reader, jobName('dump'))).toEqual(rowsOf(state.reader, jobName('dump')));
  expect(openProblems(restored.reader)).toMatchObject([{ cause: { values: ['Permission denied'] } }]);
  expect(restored.job('dump')).toMatchObject({ successCount: 1, errorCount: 1, status: 'partially_failed' });
});

it('undoing the deletion of a job brings back its instances with their owed work', () => {
  const state = new StateHarness();
  state.setJob('dump', dump);
  matchNodes(state, 'dump', { matched: nodes });
  runInstances(state, 'dump', nodes, DAY_MS, failsOnA);
  const by = { who: 'ann', from: '', atMs: state.nowMs };
  state.apply({ type: 'deleteJob', name: jobName('dump'), running: 'kept', by, keepsFormer: true });
  const deleted = state.reader.list('deletedJobs');
  expect([deleted.length, instancesOf(state, 'dump')]).toEqual([1, []]);
  const record = deleted[0] ?? expect.fail();
  const job = { ...readVersion(record.former), id: '' };
  state.apply({ type: 'setJob', nowMs: state.nowMs, job, next: null, ...restoredFields(record) });
  expect(state.job('dump@a')).toMatchObject({ schedule: '@daily', notDone: { listed: 1 } });
  expect([instancesOf(state, 'dump').length, state.reader.list('deletedWork')]).toEqual([2, []]);
});

describe('per_node is refused', () => {
  const after = (...jobs: string[]) => ({ jobs, when: 'all', on: 'success', within: '12h' }) as const;

  it.each<[string, Partial<SubmittedJob>]>([
    ['rollout', { rollout: { atOnce: 1, stopAfter: null } }],
    ['max_executions', { maxExecutions: 2 }],
    ['a number of nodes', { tags: { role: 'db:1' } }],
    ['placement', { placement: 'sticky' }],
    ['retry.elsewhere', { retry: { interval: '1s', backoff: 1, maxInterval: '1s', elsewhere: true } }],
    ['trigger', { trigger: { from: 'url', secret: null, when: null, params: null } }],
    ['heartbeat', { heartbeat: { grace: '1m', timeout: '1h' } }],
    ['ephemeral', { ephemeral: true }],
    ['several parents', { after: after('a', 'b'), placement: 'parent' }],
    ['a parent, unless', { parentJob: 'a' }],
  ])('with %s', (text, fields) => {
    expect(perNodeError(submitted('dump', { ...dump, ...fields }))).toContain(text);
  });

  it.each<[string, string, Partial<SubmittedJob>]>([
    ['an ordinary child', 'report', { schedule: '', parentJob: 'dump' }],
    ['an ordinary parent', 'second', { ...upload, parentJob: 'plain' }],
    ['another parent', 'upload', { ...upload, parentJob: 'other' }],
    ['a chain without tags', 'dump', { ...dump, tags: null }],
    ['a change while a child depends on it', 'dump', { ...dump, perNode: null }],
    ['a change while a run is open', 'plain', dump],
    ['a change while work is not done', 'other', { ...dump, perNode: false }],
  ])('for %s', (_, name, fields) => {
    const state = withChain();
    state.setJob('plain');
    state.run('plain');
    state.setJob('other', dump);
    matchNodes(state, 'other', { matched: nodes });
    runInstances(state, 'other', nodes, DAY_MS, failsOnA);
    expect(state.setJob(name, fields)).toMatchObject({ type: 'refused', code: 'per_node_conflict' });
  });
});

it('a server that has cached the instances gets the same state as one that reads them from the disk', () => {
  const [cached, restarted] = [withChain(), withChain()];
  restarted.restart();
  for (const state of [cached, restarted]) {
    state.launch('dump@a', DAY_MS, []);
    state.assignAll([]);
    state.setJob('dump', dump);
  }
  expect(openProblems(cached.reader)).toMatchObject([{ cause: { code: 'obstacle' } }]);
  expect(openProblems(cached.reader)).toEqual(openProblems(restarted.reader));
  expect(cached.changes).toEqual(restarted.changes);
});
