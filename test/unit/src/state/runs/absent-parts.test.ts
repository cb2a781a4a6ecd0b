import { describe, expect, it } from 'vitest';
import { epoch, jobName, nodeName, wallNsOf } from '../../../../../src/common/units.ts';
import type { UnplacedWork } from '../../../../../src/state/runs/records.ts';
import { Fleet } from '../../../../support/api/fleet-of-parts.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { hostNames } from '../../../../support/state/fleet-jobs.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

describe('a run for all nodes, of which some are away', () => {
  it('lists their parts, starts its child, and a rerun does the rest and repeats the child', () => {
    const fleet = new Fleet();
    fleet.save('child', { parent_job: 'p' });
    fleet.due(['a'], ['b', 'c']);
    fleet.finish();
    fleet.assign();
    expect([fleet.notDone('p'), fleet.problems, fleet.drain('child')]).toEqual([
      ['missed b,c'],
      ['Node b went down'],
      ['parents'],
    ]);
    fleet.rerun('p');
    fleet.assign('a', 'b');
    expect([fleet.finish(), fleet.notDone('p')]).toEqual([['b'], ['missed c']]);
    fleet.rerun('p');
    fleet.assign('a', 'b', 'c');
    expect([fleet.finish(), fleet.notDone('p'), fleet.drain('child'), fleet.problems]).toEqual([
      ['c'],
      [],
      ['rerun'],
      [],
    ]);
  });

  it('has one problem for hundreds of nodes and many runs', () => {
    const fleet = new Fleet();
    const absent = Array.from({ length: 200 }, (_, at) => `b${at}`);
    for (let runs = 0; runs < 3; runs += 1) {
      fleet.due(['a'], absent);
      fleet.finish();
      fleet.assign();
    }
    expect([fleet.notDone('p').length, fleet.state.reader.list('problems').length, fleet.problems.length]).toEqual([
      3, 1, 1,
    ]);
  });

  it('is repeated only where it has failed, and stays listed while that node is cordoned', () => {
    const fleet = new Fleet();
    fleet.due(['a', 'b'], []);
    fleet.finish('b');
    fleet.rerun('p');
    fleet.assign('a');
    expect([fleet.finish(), fleet.notDone('p'), fleet.state.job('p').status]).toEqual([
      [],
      ['partially_failed b'],
      'partially_failed',
    ]);
    fleet.rerun('p');
    fleet.assign('a', 'b');
    expect([fleet.finish(), fleet.notDone('p'), fleet.state.job('p').status]).toEqual([['b'], [], 'success']);
  });

  it('stays repaired after a restore', () => {
    const fleet = new Fleet();
    fleet.due(['a', 'b'], []);
    fleet.finish('b');
    fleet.rerun('p');
    fleet.assign('b');
    fleet.finish();
    const restored = new StateHarness();
    restored.nowMs = fleet.state.nowMs;
    restoreBytes(restored, backupBytes(fleet.state), (command) => restored.apply(command));
    expect(restored.job('p')).toMatchObject({ status: 'success', notDone: null });
  });

  it('lists both the nodes that have failed and those that were away', () => {
    const fleet = new Fleet();
    fleet.due(['a', 'b'], ['c']);
    fleet.finish('b');
    fleet.assign();
    expect(fleet.notDone('p')).toEqual(['partially_failed b,c']);
  });

  it('is missed as a whole if all of them are', () => {
    const fleet = new Fleet();
    fleet.due([], ['a', 'b']);
    fleet.assign();
    expect(fleet.notDone('p')).toEqual(['missed']);
  });

  it.each(['forbid', 'queue', 'replace'])('is no overlap with %s, and they only join the latest run', (concurrency) => {
    const fleet = new Fleet({ concurrency });
    for (let runs = 0; runs < 2; runs += 1) {
      fleet.due(['a'], ['b']);
      expect(fleet.finish()).toEqual(['a']);
    }
    fleet.assign('b');
    expect([fleet.finish(), fleet.notDone('p')]).toEqual([['b'], ['missed b']]);
  });

  it('is settled by a later success on these nodes, with latest_only', () => {
    const fleet = new Fleet({ latest_only: true });
    fleet.due(['a'], ['b', 'c']);
    fleet.finish();
    fleet.assign();
    fleet.due(['a', 'b'], ['c']);
    fleet.finish();
    fleet.assign();
    expect(fleet.notDone('p')).toEqual(['missed c', 'missed c']);
  });
});

describe('a node that returns late to a run on all', () => {
  it('causes the same number of reads after 100 and after 1,000 other nodes', () => {
    const [few, many] = [100, 1_000].map((count) => {
      const fleet = new Fleet();
      const { state } = fleet;
      const hosts = hostNames(count);
      fleet.due([], hosts);
      const start = (parts: readonly UnplacedWork[]): void => {
        const items = parts.map(({ job, stamp, node }) => ({
          job,
          stamp,
          targets: [{ node: node!, epoch: epoch(1) }],
        }));
        state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
      };
      const parts = state.reader.waitingWork(jobName('p'));
      // The part with the highest stamp starts on time, so a search for a punctual attempt would read all others first.
      start(parts.slice(-1));
      fleet.pass(20_000);
      start(parts.slice(1, -1));
      const before = state.store.reads + state.store.visits;
      start(parts.slice(0, 1));
      const records = state.store.reads + state.store.visits - before;
      expect(state.running('p')).toHaveLength(count);
      return records;
    });
    expect(many).toBe(few);
  });

  it('opens a problem at once if it is the first one', () => {
    const fleet = new Fleet();
    fleet.due([], ['a', 'b']);
    fleet.pass(20_000);
    fleet.assign('a', 'b');
    expect(fleet.state.reader.list('affectedJobs')).toMatchObject([{ runs: [{ state: 'late' }] }]);
  });
});

describe('removing a node whose part waits', () => {
  const remove = ({ state }: Fleet, node: string): unknown =>
    state.apply({ type: 'releaseNode', node: nodeName(node), nowMs: state.nowMs });

  it('takes the same number of reads with 100 and with 1,000 absent nodes', () => {
    const [few, many] = [100, 1_000].map((count) => {
      const fleet = new Fleet();
      const { store, reader } = fleet.state;
      fleet.due(['a'], hostNames(count));
      const before = store.reads + store.visits;
      remove(fleet, 'h-0050');
      const records = store.reads + store.visits - before;
      expect(reader.list('work')).toHaveLength(count - 1);
      return records;
    });
    expect(many).toBe(few);
  });

  it('withdraws a part that was opened after a restore', () => {
    const fleet = new Fleet();
    fleet.due(['a'], ['b', 'c']);
    restoreBytes(fleet.state, backupBytes(fleet.state), (command) => fleet.state.apply(command));
    fleet.due(['a'], ['b', 'c']);
    remove(fleet, 'b');
    expect(new Set(fleet.state.reader.list('work').map(({ node }) => node))).toEqual(new Set(['c']));
  });

  it.each([
    ['a restart', ({ state }: Fleet) => state.restart()],
    [
      'a rename',
      ({ state }: Fleet) =>
        state.apply({ type: 'renameJob', name: jobName('p'), to: jobName('q'), nowMs: state.nowMs }),
    ],
  ])('only withdraws its own parts, also after %s', (_, change) => {
    const fleet = new Fleet();
    fleet.due(['a'], ['b', 'c']);
    fleet.due(['a'], ['b', 'c']);
    const waiting = () => fleet.state.reader.list('work').map(({ node }) => node);
    const others = waiting().filter((node) => node !== 'b');
    change(fleet);
    remove(fleet, 'b');
    expect([waiting(), others.includes(nodeName('c'))]).toEqual([others, true]);
  });
});
