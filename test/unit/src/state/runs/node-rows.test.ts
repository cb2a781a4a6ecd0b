import fc from 'fast-check';
import { expect, it } from 'vitest';
import { jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { problemsOfJob } from '../../../../../src/state/problems/problem-reads.ts';
import { rowsOf } from '../../../../../src/state/runs/node-rows/row-reads.ts';
import { isCounting, isFailing } from '../../../../../src/state/runs/node-rows/spread.ts';
import { notDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { type ErrorOn, endAttempts, hostName, hostNames } from '../../../../support/state/fleet-jobs.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const job = jobName('backup');

function withJob(fields: Parameters<StateHarness['setJob']>[1] = {}): StateHarness {
  const state = new StateHarness();
  state.setJob(job, fields);
  return state;
}

function run(state: StateHarness, nodes: readonly string[], errorOn: ErrorOn): void {
  state.nowMs = wallMs(state.nowMs + 60_000);
  state.launch(job, 0, nodes);
  endAttempts(state, state.running(job), errorOn);
}

const failsOnFirst: ErrorOn = (node) => (node === hostName(0) ? 'Permission denied' : null);

it('a row has the last success, the last failure and the failures in a row of its node', () => {
  const state = withJob();
  run(state, hostNames(3), () => null);
  const successMs = state.nowMs;
  for (const _ of [1, 2]) run(state, hostNames(3), failsOnFirst);
  expect(rowsOf(state.reader, job)).toMatchObject([
    { lastSuccess: { forMs: successMs }, lastFailure: { line: 'Permission denied' }, failuresInRow: 2 },
    { lastSuccess: { forMs: state.nowMs }, lastFailure: null, failuresInRow: 0 },
    { failuresInRow: 0 },
  ]);
});

it.each([
  ['has only ever had one node', {}, 1],
  ['needs only two of its nodes', { tags: { role: 'web:2' } }, 2],
])('a job that %s has no rows', (_, fields, nodes) => {
  const state = withJob(fields);
  run(state, hostNames(nodes), failsOnFirst);
  expect(state.reader.list('nodeRows')).toEqual([]);
});

it('a failure that its retry repairs does not count', () => {
  const state = withJob({ retries: 1 });
  run(state, hostNames(2), failsOnFirst);
  state.assignAll([hostName(0)]);
  state.finishAll(job);
  expect(rowsOf(state.reader, job)).toMatchObject([{ lastFailure: null }, { lastFailure: null }]);
});

it('the late success of a lost attempt leaves no failure', () => {
  const state = withJob();
  run(state, hostNames(2), (node) => (node === hostName(0) ? undefined : null));
  const attempts = state.running(job);
  for (const outcome of ['lost', 'success'] as const) for (const one of attempts) state.finish(one, outcome);
  expect(rowsOf(state.reader, job)[0]).toMatchObject({ lastFailure: null, failuresInRow: 0 });
});

it('the problem shows a remaining error when the nodes with its error have recovered', () => {
  const state = withJob();
  run(state, hostNames(3), (node) => (node === hostName(0) ? 'Permission denied' : 'Connection refused'));
  run(state, hostNames(3).slice(1), () => null);
  const [{ problem, affected } = expect.fail('there is no problem')] = problemsOfJob(state.reader, job);
  expect(problem.cause.values.join()).toContain('Permission denied');
  expect(affected.latest).toMatchObject({ node: hostName(0), line: 'Permission denied' });
});

it('rows survive a backup and a rename, and go with their job', () => {
  const state = withJob();
  run(state, hostNames(250), failsOnFirst);
  const rows = rowsOf(state.reader, job);
  const restored = new StateHarness();
  restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
  expect(rowsOf(restored.reader, job)).toEqual(rows);
  expect(restored.reader.get('nodeTotals', job)).toMatchObject({ nodes: 250, failing: 1, filed: { nodes: 1 } });
  const to = jobName('renamed');
  state.apply({ type: 'renameJob', name: job, to, nowMs: state.nowMs });
  expect([rowsOf(state.reader, to), rowsOf(state.reader, job)]).toEqual([rows, []]);
  state.apply({ type: 'deleteJob', name: to });
  expect([state.reader.list('nodeRows'), state.reader.list('nodeTotals')]).toEqual([[], []]);
});

it("retention keeps each node's latest attempt and latest failure, and little else", () => {
  const state = withJob();
  const hosts = hostNames(300);
  run(state, hosts, failsOnFirst);
  for (const _ of [1, 2, 3]) run(state, hosts, () => null);
  run(state, hosts.slice(0, 11), () => null);
  state.apply({ type: 'prune', items: [{ job, endedBeforeMs: null }] });
  const kept = state.attemptsOfJob(job);
  expect(new Set(kept.map(({ node }) => node)).size).toBe(300);
  expect(kept.filter(({ state: { result } }) => result === 'failed')).toHaveLength(1);
  expect(kept.length).toBeLessThan(320);
});

it('a run that fails on more than a thousand nodes remembers them', () => {
  const state = withJob();
  run(state, hostNames(1_200), (node) => (node < hostName(1_100) ? 'Permission denied' : null));
  expect(notDoneRuns(state.reader, job)[0]?.nodes).toEqual(hostNames(1_100));
});

it('a job with max_executions starts although more than a thousand of its nodes have to wait', () => {
  const state = withJob({ maxExecutions: 5 });
  state.launch(job, 1_000, hostNames(1_010));
  expect(state.job(job)).toMatchObject({ attemptsRunning: 5, attemptsWaiting: 1_005 });
});

it('the totals always match the rows', () => {
  const result = fc.constantFrom(null, null, 'Permission denied', 'Connection refused', 'away', 'removed');
  fc.assert(
    fc.property(fc.array(fc.array(result, { minLength: 12, maxLength: 12 }), { maxLength: 6 }), (runs) => {
      const state = withJob();
      const hosts = hostNames(12);
      for (const results of runs) {
        const resultOf = (node: string): string | null => results[hosts.indexOf(node)] ?? null;
        const present = hosts.filter((node) => resultOf(node) !== 'away');
        run(state, present, resultOf);
        for (const node of hosts.filter((one) => resultOf(one) === 'removed'))
          state.apply({ type: 'releaseNode', node: nodeName(node), nowMs: state.nowMs });
        const [rows, totals] = [rowsOf(state.reader, job), state.reader.get('nodeTotals', job)];
        const counting = rows.filter((row) => totals !== undefined && isCounting(row, totals));
        const filed = counting.filter((row) => row.lastFailure?.cause.key === totals?.filed?.cause.key);
        expect([totals?.nodes ?? 0, totals?.failing ?? 0]).toEqual([rows.length, rows.filter(isFailing).length]);
        expect([totals?.filed?.nodes ?? 0, filed.length > 0]).toEqual([filed.length, counting.length > 0]);
      }
    }),
    { numRuns: 40 },
  );
});
