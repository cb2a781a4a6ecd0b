import { describe, expect, it, vi } from 'vitest';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import { epoch, type JobName, jobName, wallMs, wallNs, wallNsOf } from '../../../../../src/common/units.ts';
import { cronExtensions } from '../../../../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../../../../src/schedule/time-zones.ts';
import { ScheduleRules } from '../../../../../src/state/jobs/definition/schedule-rules.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { tables } from '../../../../../src/state/machine/tables.ts';
import { planRerun } from '../../../../../src/state/reruns/plan.ts';
import { OutcomeCache } from '../../../../../src/state/runs/history/outcome-cache.ts';
import { readOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { noRetry } from '../../../../../src/state/runs/launch/launch-rules.ts';
import { dateOfRun } from '../../../../../src/state/runs/placeholders/fill-run-dates.ts';
import { type AttemptRecord, absentRuns } from '../../../../../src/state/runs/records.ts';
import { reportRuns, type StepTotals } from '../../../../../src/state/runs/report/report.ts';
import { finishItem, NODE, StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

function adopted(): StateHarness {
  const harness = new StateHarness();
  harness.adoptRules();
  return harness;
}

const follower = (parent: string, on: 'success' | 'failure' | 'end') =>
  ({ schedule: '', parentJob: parent, after: { jobs: [parent], when: 'all', on, within: '12h' } }) as const;

/** Creates a job with a child for its success and one for its failure. */
function withChildren(harness: StateHarness, fields: Partial<SubmittedJob> = {}): void {
  harness.setJob('parent', fields);
  harness.setJob('on-success', follower('parent', 'success'));
  harness.setJob('on-failure', follower('parent', 'failure'));
}

const verdictOf = (harness: StateHarness) => ({
  result: harness.reader.runs(jobName('parent')).at(-1)?.result,
  status: harness.job('parent').status,
  children: ['on-success', 'on-failure'].filter((child) => harness.job(child).openRuns > 0),
});

function runningOn(harness: StateHarness, node: string, job = 'parent'): AttemptRecord {
  const found = harness.running(job).find((one) => one.node === node);
  if (found === undefined) throw new Error(`${job} is not running on ${node}`);
  return found;
}

function totals(harness: StateHarness) {
  const index = { find: () => ({ owner: '' }), ownedBy: () => [] };
  const query = { fromMs: wallMs(T0 - 1), toMs: wallMs(T0 + 3_600_000), owner: '', prefix: '' };
  const { steps } = runToCompletion(
    reportRuns({ state: harness.reader, rules: { dueTimes: () => [].values() } }, index, query),
  );
  const sum = (kind: keyof StepTotals): number => steps.reduce((total, step) => total + step[kind], 0);
  return { succeeded: sum('succeeded'), failed: sum('failed'), skipped: sum('skipped'), missed: sum('missed') };
}

describe('runs that start at the same instant', () => {
  it.each([
    ['stored', 100],
    ['deleted by retention', 1],
  ])('are counted separately when they are %s', (_, count) => {
    const harness = adopted();
    harness.setJob('par', { retention: { count, age: null } });
    for (let started = 0; started < 8; started += 1) harness.run('par');
    for (const [at, one] of harness.running('par').entries()) harness.finish(one, at === 2 ? 'failed' : 'success');
    harness.apply({ type: 'prune', items: [{ job: jobName('par'), endedBeforeMs: null }] });
    expect(harness.reader.runs(jobName('par'))).toHaveLength(Math.min(count, 8));
    expect(totals(harness)).toMatchObject({ succeeded: 7, failed: 1 });
  });
});

describe('status, result and children agree', () => {
  it('if a lost node reports a success while the retry of another node waits', () => {
    const harness = adopted();
    withChildren(harness, { retries: 1 });
    harness.launch('parent', 1_000, ['n1', 'n2']);
    const lost = runningOn(harness, 'n1');
    harness.finish(lost, 'lost');
    harness.finish(runningOn(harness, 'n2'), 'failed');
    harness.finish(lost, 'success');
    harness.assignAll(['n2']);
    const retry = runningOn(harness, 'n2');
    expect(retry.repeats).toBe(`${lost.stamp}-n2`);
    harness.finish(retry, 'success');
    expect(verdictOf(harness)).toEqual({ result: 'succeeded', status: 'success', children: ['on-success'] });
  });

  it('if the lost attempt succeeds late, before its repetition has found a node', () => {
    const harness = adopted();
    withChildren(harness, { onLost: 'rerun' });
    harness.launch('parent', 1_000, ['n1']);
    const lost = runningOn(harness, 'n1');
    harness.finish(lost, 'lost');
    harness.finish(lost, 'success');
    expect(verdictOf(harness)).toEqual({ result: 'succeeded', status: 'success', children: ['on-success'] });
  });

  it('if a stop is committed just after the process has succeeded', () => {
    const harness = adopted();
    withChildren(harness);
    harness.launch('parent', 1_000, ['n1']);
    const running = runningOn(harness, 'n1');
    harness.apply({
      type: 'stop',
      nowNs: wallNsOf(harness.nowMs),
      job: running.job,
      stamp: running.stamp,
      node: running.node,
    });
    harness.finish(running, 'success');
    expect(verdictOf(harness)).toEqual({ result: 'stopped', status: '', children: [] });
  });

  it('if a rollout is stopped between two nodes', () => {
    const harness = adopted();
    withChildren(harness, { rollout: { atOnce: 1, stopAfter: null } });
    harness.launch('parent', 1_000, ['n1', 'n2']);
    const first = runningOn(harness, 'n1');
    harness.finish(first, 'success');
    harness.apply({ type: 'stopRun', nowNs: wallNsOf(harness.nowMs), job: first.job, runStamp: first.runStamp });
    expect(verdictOf(harness)).toEqual({ result: 'stopped', status: '', children: [] });
  });
});

it.each(['billing job is quarantined until audit', 'no target nodes found to run job x', 'x: node_cordoned: n1'])(
  'a run that a pause with the reason "%s" prevents is skipped, not missed',
  (reason) => {
    const harness = adopted();
    harness.setJob('billing');
    const times = { fromMs: T0, untilMs: wallMs(T0 + 60_000), isEnded: false };
    harness.apply({
      type: 'pauseSchedules',
      pause: { id: 'p', selector: everyJob, reason, onResume: 'skip', by: '', ...times },
    });
    harness.launch('billing', 1_000);
    expect(totals(harness)).toMatchObject({ skipped: 1, missed: 0 });
  },
);

it('a run that waited and then found no node keeps its ID', () => {
  const harness = adopted();
  withChildren(harness);
  harness.launch('parent', 1_000);
  harness.finish(runningOn(harness, 'n0'), 'success');
  const [waiting] = harness.reader.openRuns(jobName('on-success'));
  harness.assignAll([]);
  const key = `${absentRuns(jobName('on-success'))}${waiting?.runStamp}`;
  expect(harness.reader.get('runs', key)).toMatchObject({ result: 'missed', reason: { code: 'no_targets' } });
});

describe('the date of a chain', () => {
  const dateOf = (harness: StateHarness, name: string) => {
    const { job, dueMs } = dateOfRun(harness.reader, runningOn(harness, 'n0', name), harness.job(name));
    return [dueMs, job?.timezone];
  };

  it('is that of the run that began it, in its time zone, unless the child has its own', () => {
    const harness = adopted();
    harness.setJob('extract', { timezone: 'Asia/Tokyo' });
    harness.setJob('load', follower('extract', 'success'));
    harness.setJob('report', { ...follower('load', 'success'), timezone: 'America/Lima' });
    const dueMs = wallMs(T0 - 10 * 86_400_000);
    harness.apply({ type: 'backfill', nowNs: wallNsOf(T0), name: jobName('extract'), dueTimes: [dueMs], atOnce: 1 });
    const dates = ['extract', 'load', 'report'].map((name) => {
      harness.assignAll();
      const date = dateOf(harness, name);
      harness.nowMs = wallMs(harness.nowMs + 86_400_000);
      harness.finish(runningOn(harness, 'n0', name), 'success');
      return date;
    });
    expect(dates).toEqual([
      [dueMs, 'Asia/Tokyo'],
      [dueMs, 'Asia/Tokyo'],
      [dueMs, 'America/Lima'],
    ]);
  });

  it('also applies to the rerun of a child that has failed', () => {
    const harness = adopted();
    harness.setJob('extract');
    harness.setJob('load', follower('extract', 'success'));
    harness.launch('extract', 1_000);
    harness.nowMs = wallMs(T0 + 86_400_000);
    harness.finish(runningOn(harness, 'n0', 'extract'), 'success');
    harness.assignAll();
    const failed = runningOn(harness, 'n0', 'load');
    harness.finish(failed, 'failed');
    harness.apply({
      type: 'backfill',
      nowNs: wallNsOf(harness.nowMs),
      name: failed.job,
      dueTimes: [failed.scheduledAtMs],
      atOnce: 1,
    });
    harness.assignAll();
    expect(dateOf(harness, 'load')[0]).toBe(T0 + 1_000);
  });
});

it('a launch causes at most six writes, including retention, and no reads for hashes', { timeout: 60_000 }, () => {
  const harness = adopted();
  const names = Array.from({ length: 100 }, (_, at) => jobName(`job-${at}`));
  for (const name of names) harness.apply({ type: 'setJob', nowMs: T0, job: submitted(name), next: null });
  const round = (second: number): void => {
    const scheduledAtMs = wallMs(T0 + second * 1_000);
    const nowNs = wallNsOf(scheduledAtMs);
    const node = { node: NODE, epoch: epoch(1) };
    const next = [scheduledAtMs / 1_000 + 1, 0] as const;
    harness.changes.length = 0;
    const launch = (name: JobName) => ({
      name,
      scheduleRevision: harness.job(name).scheduleRevision,
      scheduledAtMs,
      targets: [node],
      next,
    });
    harness.apply({ type: 'launch', nowNs, items: names.map(launch) });
    const end = { ...node, startedAtNs: nowNs, finishedAtNs: wallNs(nowNs + 5_000_000n), outcome: 'success' } as const;
    const result = { output: new TextEncoder().encode('done\n'), droppedBytes: 0, retryAtMs: noRetry };
    const items = harness
      .changesOf('attemptOpened')
      .map(({ start: { job, stamp } }) => ({ job, stamp, ...end, ...result }));
    harness.apply({ type: 'finish', nowNs, items });
  };
  for (let second = 1; second <= 110; second += 1) round(second);
  const commit = vi.spyOn(harness.store, 'commit');
  const hashReadsBefore = harness.readsForHashes;
  for (let second = 111; second <= 130; second += 1) round(second);
  // A few records are read when the remembered hashes have reached their limit.
  expect((harness.readsForHashes - hashReadsBefore) / (20 * names.length)).toBeLessThan(0.1);
  const writes = commit.mock.calls.reduce((sum, [batch]) => sum + batch.length, 0);
  expect(harness.job('job-0')).toMatchObject({ successCount: 130 });
  expect(harness.job('job-0').attemptsKept).toBeLessThan(110);
  expect(writes / (20 * names.length)).toBeLessThanOrEqual(6);
});

it("a run doesn't write the definition of its job, even if it moves the job's interval", () => {
  const harness = adopted();
  harness.setJob('a', { schedule: '@every 10s after the last run' });
  const commit = vi.spyOn(harness.store, 'commit');
  harness.nowMs = wallMs(T0 + 5_000);
  harness.run('a');
  harness.finishAll('a');
  expect(harness.job('a').anchorMs).toBe(T0 + 5_000);
  expect(commit.mock.calls.flatMap(([writes]) => writes).filter(({ key }) => key[0] === tables.jobs.code)).toEqual([]);
});

it.each([
  ['all nodes', ['n0', 'n1'], 'nothing_to_do', []],
  ['only one node', ['n0'], undefined, ['on-success']],
])('a run succeeds if %s had nothing to do', (_, idle, reason, children) => {
  const harness = adopted();
  withChildren(harness);
  harness.launch('parent', 1_000, ['n0', 'n1']);
  const items = harness.running('parent').map((one) => ({
    ...finishItem(one, 'success', '', harness.nowMs),
    ...(idle.includes(one.node) && { hadNothingToDo: true }),
  }));
  harness.apply({ type: 'finish', nowNs: wallNsOf(harness.nowMs), items });
  expect(verdictOf(harness)).toEqual({ result: 'succeeded', status: 'success', children });
  expect(harness.reader.runs(jobName('parent'))[0]?.reason?.code).toBe(reason);
});

it('cached results of a job are read again when it has run', () => {
  const harness = adopted();
  const cache = new OutcomeCache();
  harness.setJob('often');
  const read = () => cache.read(harness.reader, jobName('often'), 0);
  for (let run = 1; run <= 5; run += 1) {
    harness.launch('often', run * 1_000);
    for (const one of harness.running('often')) harness.finish(one, run === 5 ? 'failed' : 'success');
    cache.changed([jobName('often')]);
    expect(read()).toMatchObject(readOutcomes(harness.reader, jobName('often')));
  }
  const before = read();
  expect(read()).toBe(before);
  cache.clear();
  expect(read()).not.toBe(before);
});

describe('a rerun of requested runs with the same time', () => {
  const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);

  const period = { fromMs: wallMs(T0 - 1), toMs: wallMs(T0 + 1) };
  const request = { ...period, causes: ['failed'], selector: everyJob, skipsRecovered: false } as const;

  function failOrders(count: number): StateHarness {
    const harness = adopted();
    const params = [{ name: 'id', default: 'none', choices: null, help: null }];
    harness.setJob('order', { params, retention: { count, age: null } });
    for (const id of ['a', 'b', 'c', 'd']) {
      const run = { name: jobName('order'), nowNs: wallNsOf(harness.nowMs), input: { params: { id } } };
      harness.apply({ type: 'run', ...run, targets: [{ node: NODE, epoch: epoch(1) }] });
    }
    for (const one of harness.running('order'))
      harness.finish(one, one.input?.params.id === 'd' ? 'success' : 'failed');
    harness.apply({ type: 'prune', items: [{ job: jobName('order'), endedBeforeMs: null }] });
    return harness;
  }

  function planOf({ reader }: StateHarness) {
    const planner = { prefixes: [''], passesPauseOf: () => true, mayUseInput: () => true };
    const plan = runToCompletion(planRerun({ state: reader, rules, nowMs: request.toMs }, request, planner));
    if (typeof plan === 'string') throw new Error(plan);
    return plan;
  }

  it('repeats each failed one with its own parameters, until it has succeeded', () => {
    const harness = failOrders(100);
    for (const [failing, left] of [
      ['b', ['a', 'b', 'c']],
      ['b', ['b']],
      ['', ['b']],
    ] as const) {
      const { steps } = planOf(harness);
      expect(steps.map(({ input }) => input?.params.id)).toEqual(left);
      harness.apply({
        type: 'startRerun',
        nowNs: wallNsOf(harness.nowMs),
        plan: '',
        who: '',
        request,
        atOnce: 1,
        steps,
      });
      for (const _ of steps) {
        const targets = [{ node: NODE, epoch: epoch(1) }];
        const items = harness.reader.waitingWork(jobName('order')).map(({ job, stamp }) => ({ job, stamp, targets }));
        harness.apply({ type: 'assign', nowNs: wallNsOf(harness.nowMs), items });
        for (const one of harness.running('order'))
          harness.finish(one, one.input?.params.id === failing ? 'failed' : 'success');
      }
    }
    expect(planOf(harness).steps).toEqual([]);
    expect(totals(harness)).toMatchObject({ succeeded: 1, failed: 3 });
  });

  it('uses the parameters of runs that retention has deleted', () => {
    const { steps, leftOut } = planOf(failOrders(1));
    expect([steps.map(({ input }) => input?.params.id), leftOut]).toEqual([['a', 'b', 'c'], []]);
  });
});
