import { expect, it } from 'vitest';
import { OperatorGate } from '../../../../../actors/dispatcher/operator-gate.ts';
import { jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { findParentNodes } from '../../../../../src/state/runs/chains/parent-nodes.ts';
import { resultOfCounts } from '../../../../../src/state/runs/explanations/day-words.ts';
import { notDoneParts } from '../../../../../src/state/runs/not-done/long-lists.ts';
import { limits } from '../../../../../src/state/runs/not-done/not-done-ledger.ts';
import { deriveFromPastRuns } from '../../../../../src/state/runs/not-done/past-runs.ts';
import { lastSuccessMsOf } from '../../../../../src/state/runs/results/last-success.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';
import { finishItem, StateHarness } from '../../../../support/state/state-harness.ts';

const HOUR_MS = 3_600_000;

function start(): StateHarness {
  const state = new StateHarness();
  state.adoptRules();
  return state;
}

/** Runs the next due time of a job on these nodes. */
function play(state: StateHarness, job: string, ends: Readonly<Record<string, 'success' | 'failed'>>): void {
  state.nowMs = wallMs(state.nowMs + HOUR_MS);
  state.launch(job, 0, Object.keys(ends));
  for (const attempt of state.running(job)) state.finish(attempt, ends[attempt.node] ?? 'failed');
}

it.each([
  [{ failed: 2 }, 'failed'],
  [{ failed: 1, lost: 1, missed: 1 }, 'failed'],
  [{ lost: 1, missed: 1 }, 'lost'],
  [{ missed: 1, stopped: 1 }, 'missed'],
  [{ stopped: 1 }, 'stopped'],
  [{ failed: 1, succeeded: 1 }, 'mixed'],
  [{ failed: 1, repeated: 1 }, 'repeated'],
])('a day with the runs %j is shown as %s', (counts, result) => {
  expect(resultOfCounts(counts)).toBe(result);
});

it("an operator's command fails on a server that doesn't allow it, even if its attempt was assigned there", () => {
  const state = start();
  const gate = new OperatorGate(nodeName('n0'));
  gate.setMembers([{ name: nodeName('n0'), tags: { server: 'true' } }]);
  state.setJob('report');
  state.run('report', ['n0']);
  state.run('report', ['n0'], { params: {}, command: 'cat secrets.key', isByOperator: true });
  const problems = state.changesOf('attemptOpened').map((opened) => gate.admit(opened.start).secrets?.problem);
  expect(problems).toEqual([undefined, expect.stringContaining('carillon nodes allow n0')]);
});

it('an export covers its period again if the application reports a failure after its status 200', () => {
  const state = start();
  const url = `http://app/export?since=\${run.last_success}`;
  state.setJob('export', { concurrency: 'queue', executor: 'http', executorConfig: { url, placeholders: 'strict' } });
  play(state, 'export', { n0: 'success' });
  const firstMs = lastSuccessMsOf(state.job('export'));
  play(state, 'export', { n0: 'success' });
  expect(lastSuccessMsOf(state.job('export'))).toBe(firstMs + HOUR_MS);
  const { job, stamp, node } = state.attemptsOfJob('export').at(-1) ?? expect.fail();
  const report = { outcome: 'failed', output: new TextEncoder().encode('disk full') } as const;
  state.apply({ type: 'reportResult', nowNs: wallNsOf(state.nowMs), job, stamp, node, report });
  expect(lastSuccessMsOf(state.job('export'))).toBe(firstMs);
});

it('a step is shown on all nodes of its parent after a repair of one of them', () => {
  const state = start();
  state.setJob('dump');
  state.setJob('upload', { parentJob: jobName('dump'), placement: 'parent' });
  play(state, 'dump', { n0: 'success', n1: 'failed' });
  state.run('dump', ['n1'], { params: {}, node: nodeName('n1') });
  state.finishAll('dump');
  const [run = expect.fail()] = state.reader.openRuns(jobName('upload'));
  expect(findParentNodes(state.reader, state.job('upload'), run)).toEqual(['n0', 'n1']);
});

it("a job whose latest success is no longer stored doesn't return with an older failure", () => {
  const state = start();
  state.setJob('sync');
  play(state, 'sync', { n0: 'failed' });
  play(state, 'sync', { n0: 'success' });
  state.nowMs = wallMs(state.nowMs + HOUR_MS);
  const success = state.reader.runs(jobName('sync')).at(-1) ?? expect.fail();
  state.useRules(state.reader.single('ruleLevel') ?? 0, (ledger) => {
    ledger.runs.remove(success);
    deriveFromPastRuns(ledger, jobName('sync'), state.nowMs, true);
  });
  expect(state.job('sync')).toMatchObject({ status: 'success', failure: null });
});

it('a short list of runs that are not done is read without pauses', () => {
  const state = start();
  state.setJob('load', { latestOnly: false });
  for (let night = 0; night < 3; night += 1) play(state, 'load', { n0: 'failed' });
  expect([...notDoneParts(state.reader)].map((part) => part.length)).toEqual([3]);
});

it("a reminder that was moved just before its time doesn't start at the former one", () => {
  const state = start();
  state.setJob('remind');
  const key = { job: jobName('remind'), id: 'ann' };
  const atMs = wallMs(state.nowMs + HOUR_MS);
  const run = { ...key, atMs, input: null, by: '', failure: '' };
  state.apply({ type: 'planRun', run, hasKey: true });
  state.apply({ type: 'setPlannedRun', run: { ...run, atMs: wallMs(atMs + HOUR_MS) }, timeText: '2h' });
  state.apply({ type: 'startPlannedRuns', nowNs: wallNsOf(atMs), runs: [{ ...key, atMs }] });
  expect(state.job('remind').openRuns).toBe(0);
  expect(state.startPlans(atMs + HOUR_MS)).toBe(1);
});

it('after the status 202, the result of an HTTP job is only awaited until its run_timeout', () => {
  const state = start();
  state.setJob('call', { runTimeout: '1m' });
  state.run('call', ['n0']);
  const [attempt = expect.fail()] = state.running('call');
  const accepted = { ...finishItem(attempt, 'success', '', state.nowMs), resultWithinMs: HOUR_MS };
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items: [accepted] });
  expect(state.running('call')).toMatchObject([{ state: { untilMs: state.nowMs + 60_000 } }]);
});

it('a job that has failed more often than its list holds still has the number after an undone deletion', () => {
  const world = new NightWorld('2027-03-01T00:30:00Z').save('load', { schedule: '@hourly', latest_only: false });
  world.behaviour = () => ({ fails: true });
  world.pass(60 * (limits.notDoneDueTimes + 5));
  const unlisted = () => world.state.job('load').notDone?.counted.reduce((sum, { runs }) => sum + runs, 0);
  expect(unlisted()).toBe(5);
  const by = { who: 'ann', from: '127.0.0.1', atMs: world.state.nowMs };
  world.state.apply({ type: 'deleteJob', name: jobName('load'), by, keepsFormer: true });
  expect(world.ask('POST', '/v1/jobs/load/changes/latest/undo')[0]).toBeLessThan(300);
  expect(unlisted()).toBe(5);
});

it('a poll that is repeated and finds nothing frees all the steps that its failure had blocked', () => {
  const world = new NightWorld('2027-03-01T00:00:00Z')
    .save('poll', { schedule: '0 0 1 * * *', executor_config: { command: 'fetch', nothing_to_do_codes: '75' } })
    .save('load', { after: { jobs: ['poll'] } })
    .save('mail', { after: { jobs: ['load'] } });
  world.behaviour = () => ({ fails: true });
  world.until('2027-03-01T02:00Z');
  expect(world.notDone()).toEqual(['load 03-01 blocked', 'mail 03-01 blocked', 'poll 03-01 failed']);
  world.behaviour = () => ({ hasNothingToDo: true });
  world.rerun({ not_repeated: true });
  expect([world.pass(10), world.notDone()]).toEqual([['poll 03-01 01:00'], []]);
});

it('a join no longer waits for a poll that was repeated after its success, and has found nothing', () => {
  const world = new NightWorld('2027-03-01T00:00:00Z')
    .save('poll', { schedule: '0 0 1 * * *', executor_config: { command: 'fetch', nothing_to_do_codes: '75' } })
    .save('load', { after: { jobs: ['poll'] } })
    .save('rates', { schedule: '0 0 5 * * *' })
    .save('sum', { after: { jobs: ['load', 'rates'] } });
  world.until('2027-03-01T02:00Z');
  world.behaviour = (job) => ({ hasNothingToDo: job === 'poll' });
  world.rerun({ step: { job: 'poll', for: '2027-03-01' } });
  const started = world.until('2027-03-01T06:00Z').map((line) => line.split(' ')[0]);
  expect([started, world.notDone()]).toEqual([['poll', 'rates', 'sum'], []]);
});
