import { describe, expect, it } from 'vitest';
import { jobName, nodeName, wallNsOf } from '../../../../../src/common/units.ts';
import { scanNotDoneOfNode } from '../../../../../src/state/jobs/instances/instance-reads.ts';
import { instanceName } from '../../../../../src/state/jobs/instances/names.ts';
import { limits as historyLimits } from '../../../../../src/state/jobs/job-changes.ts';
import { jobLimits } from '../../../../../src/state/jobs/limits.ts';
import { changeLimits } from '../../../../support/changed-limits.ts';
import { hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const DAY_MS = 86_400_000;
const dump = jobName('dump');

function addJob(state: StateHarness, name: string, hosts: readonly string[]): void {
  state.setJob(name, { perNode: true, schedule: '@daily' });
  matchNodes(state, name, { matched: hosts });
}

describe('a run on more instances than one command lists', () => {
  const hosts = hostNames(35);

  function beginRun(): StateHarness {
    changeLimits(jobLimits, { instancesPerStep: 2 });
    const state = new StateHarness();
    addJob(state, dump, hosts);
    state.apply({ type: 'runInstances', name: dump, nowNs: wallNsOf(state.nowMs), input: { params: {} } });
    return state;
  }

  /** Does what the leader does, with a restart before each command. */
  function continueUntil(state: StateHarness, isDone = () => false): void {
    while (state.reader.list('startingReruns').length > 0 && !isDone()) {
      state.restart();
      state.apply({ type: 'startNextSteps', id: 1, nowNs: wallNsOf(state.nowMs) });
    }
  }

  const startedJobs = (state: StateHarness): readonly string[] => state.reader.list('work').map(({ job }) => job);
  const instances = hosts.map((host) => instanceName(dump, host));

  it('lists all before it starts the first, and then starts each once', () => {
    const state = beginRun();
    expect([state.reader.list('reruns')[0]?.total, startedJobs(state)]).toEqual([10, []]);
    continueUntil(state, () => startedJobs(state).length > 0);
    expect(state.reader.list('reruns')).toMatchObject([
      { total: 35, atOnce: 35, running: 2, jobsPrefix: 'dump@h-00', request: { selector: { names: instances } } },
    ]);
    continueUntil(state);
    expect(startedJobs(state)).toEqual(instances);
  });

  it('starts nothing if it is stopped meanwhile', () => {
    const state = beginRun();
    state.apply({ type: 'stopRerun', id: 1, nowNs: wallNsOf(state.nowMs) });
    continueUntil(state);
    expect([startedJobs(state), state.reader.list('reruns')[0]?.endedAtMs]).toEqual([[], state.nowMs]);
  });

  it('continues after the node that it has listed last, although that was removed', () => {
    const state = beginRun();
    state.apply({ type: 'releaseNode', node: nodeName('h-0009'), nowMs: state.nowMs });
    continueUntil(state);
    expect(startedJobs(state)).toEqual(instances.filter((name) => name !== 'dump@h-0009'));
  });
});

it('a final deletion takes several commands, and keeps what a later job of the same name needs for its undo', () => {
  changeLimits(jobLimits, { instancesPerStep: 4 });
  changeLimits(historyLimits, { deletedJobs: 1 });
  const state = new StateHarness();
  const createAndDelete = (): string => {
    addJob(state, dump, hostNames(10));
    runInstances(state, dump, hostNames(10), DAY_MS, () => 'Permission denied');
    const id = state.reader.get('jobIds', dump) ?? expect.fail();
    const by = { who: 'ann', from: '', atMs: state.nowMs };
    while (state.reader.job(dump) !== undefined)
      state.apply({ type: 'deleteJob', name: dump, running: 'kept', by, keepsFormer: true });
    return id;
  };
  const piecesOf = (id: string): readonly string[] =>
    state.reader.lastKeys('deletedWork', '', 1_000).filter((key) => key.split('\0')[1]?.split('@')[0] === id);
  const first = createAndDelete();
  const second = createAndDelete();
  const needed = piecesOf(second);
  expect([needed.length > 10, piecesOf(first).length > 0]).toEqual([true, true]);
  while (state.reader.list('finalDeletions').length > 0) {
    state.restart();
    state.apply({ type: 'continueFinalDeletion', jobId: first });
  }
  expect([piecesOf(first), piecesOf(second)]).toEqual([[], needed]);
});

it('the search for the work of a node finds that of its instances and of all other jobs', () => {
  const state = new StateHarness();
  const hosts = ['a', 'a-1', 'b', 'b@x', 'c'];
  for (const name of ['dump', 'dump-2', 'dump_3']) {
    addJob(state, name, hosts);
    runInstances(state, name, hosts, DAY_MS, () => 'Permission denied');
  }
  for (const name of ['dump-1', 'dump_1', 'z']) {
    state.setJob(name, { schedule: '@daily', latestOnly: false });
    state.launch(name, 1_000);
    for (const attempt of state.running(name)) state.finish(attempt, 'failed');
  }
  const all = state.reader.list('notDone').map(({ job }) => job);
  expect(all).toHaveLength(18);
  for (const host of [...hosts, '0', 'bb', 'zz']) {
    const found: string[] = [];
    scanNotDoneOfNode(state.reader, nodeName(host), ({ job }) => found.push(job));
    expect(found, host).toEqual(all.filter((job) => !job.includes('@') || job.slice(job.indexOf('@') + 1) === host));
  }
});

it('the removal of a node deletes its idle rows in all jobs, and no others', () => {
  const state = new StateHarness();
  for (const name of ['dump', 'dump-2']) {
    addJob(state, name, ['a', 'b', 'c']);
    runInstances(state, name, ['a', 'b', 'c'], DAY_MS, () => null);
    matchNodes(state, name, { unmatched: ['a', 'b'] });
  }
  state.apply({ type: 'releaseNode', node: nodeName('b'), nowMs: state.nowMs });
  expect(state.reader.list('idleRows').map(({ node }) => node)).toEqual(['a', 'a']);
});
