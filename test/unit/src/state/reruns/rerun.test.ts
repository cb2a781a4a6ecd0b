import { describe, expect, it } from 'vitest';
import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { orderSteps } from '../../../../../src/state/reruns/order.ts';
import type { PlannedStep } from '../../../../../src/state/reruns/records.ts';
import { limits } from '../../../../../src/state/reruns/reruns.ts';
import { rerunKey } from '../../../../../src/state/reruns/step-keys.ts';
import { awaitedParents } from '../../../../../src/state/runs/chains/after.ts';
import { ParentRuns } from '../../../../../src/state/runs/chains/parent-runs.ts';
import { reasonText } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const DAY_MS = 86_400_000;

const step = (job: string, hour: number, ...after: readonly number[]): PlannedStep => ({
  job: jobName(job),
  scheduledAtMs: wallMs(T0 - (24 - hour) * 3_600_000),
  cause: 'failed',
  after,
  purpose: { forMs: wallMs(T0 - (24 - hour) * 3_600_000), id: '', gapMs: DAY_MS, type: 'repetition' },
});

class Repair extends StateHarness {
  constructor(jobs: Readonly<Record<string, Partial<SubmittedJob>>> = { a: {}, b: {} }) {
    super();
    for (const [name, fields] of Object.entries(jobs)) this.setJob(name, fields);
  }

  begin(steps: readonly PlannedStep[], atOnce = 1, cyclesAtOnce = 1) {
    const request = { fromMs: T0, toMs: T0, causes: ['failed'], selector: everyJob, skipsRecovered: false } as const;
    const nowNs = wallNsOf(this.nowMs);
    const result = this.apply({
      type: 'startRerun',
      nowNs,
      plan: 'x',
      who: 'ann',
      request,
      atOnce,
      cyclesAtOnce,
      steps,
    });
    this.assignAll();
    return result;
  }

  rerun(id = 1) {
    return this.reader.get('reruns', rerunKey(id));
  }

  /** The state of each step, and why it was cancelled. */
  get steps(): readonly string[] {
    const steps = this.reader.list('rerunSteps', `${rerunKey(1)}\0`);
    return steps.map(({ state, reason }) => (reason === undefined ? state : `${state}: ${reasonText(reason)}`));
  }

  end(name: string, outcome: 'success' | 'failed' = 'success'): void {
    const [first] = this.running(name);
    if (first === undefined) throw new Error(`${name} is not running`);
    this.finish(first, outcome);
    this.assignAll();
  }
}

describe('a rerun of several nights', () => {
  const HOUR = 3_600_000;
  /** `orders` is due at 1:00 and `prices` at 2:00. `report` starts after both. The current time is 9:00 on day 2. */
  class Nights extends Repair {
    constructor(jobs: Readonly<Record<string, Partial<SubmittedJob>>> = { orders: {} }) {
      const after = { jobs: ['orders', 'prices'], when: 'all', on: 'success', within: '12h' } as const;
      super({ ...jobs, prices: {}, report: { schedule: '', after } });
    }

    /** Runs a job successfully on schedule on day 2. */
    succeed(name: string, hour: number): void {
      this.nowMs = wallMs(T0 + hour * HOUR);
      this.launchDaily(name);
      this.end(name);
    }

    launchDaily(name: string): void {
      const { nowMs: scheduledAtMs } = this;
      const next = instantOfMs(wallMs(scheduledAtMs + DAY_MS));
      const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
      const item = {
        name: jobName(name),
        scheduleRevision: this.job(name).scheduleRevision,
        scheduledAtMs,
        targets,
        next,
      };
      this.apply({ type: 'launch', nowNs: wallNsOf(scheduledAtMs), items: [item] });
    }

    /** Lets the cycles overlap, so that their results could be mixed up. */
    repair(...steps: readonly PlannedStep[]): void {
      this.nowMs = wallMs(T0 + 9 * HOUR);
      this.begin(
        orderSteps(steps, (name) => this.reader.job(name)),
        5,
        5,
      );
    }

    /** The parent runs of each report, as hours since the beginning of day 2. */
    get reports(): readonly string[] {
      const runs = ['orders', 'prices'].flatMap((name) => this.attemptsOfJob(name));
      const hourOf = (id: string | undefined): number =>
        ((runs.find(({ stamp, node }) => `${stamp}-${node}` === id)?.scheduledAtMs ?? 0) - T0) / HOUR;
      return this.attemptsOfJob('report').map(({ runStamp }) =>
        new ParentRuns(this.reader)
          .of({ job: jobName('report'), runStamp })
          .map(({ job, executions }) => `${job} ${hourOf(executions[0])}`)
          .join(', '),
      );
    }
  }
  const [day1, day2] = [0, 24];

  it.each([
    ['nights', day1, day2],
    ['hours', day2, day2 + 1],
  ])('combines the results of the same run for several %s', (_, first, second) => {
    const state = new Nights();
    state.repair(...[first, second].flatMap((at) => [step('orders', at + 1), step('prices', at + 1.5)]));
    expect(state.steps).toEqual(['running', 'running', 'waiting', 'waiting']);
    for (const name of ['orders', 'prices']) state.end(name);
    expect(state.steps).toEqual(['succeeded', 'succeeded', 'running', 'running']);
    for (const name of ['prices', 'orders']) state.end(name);
    const reports = [first, second].map((at) => `orders ${at - 23}, prices ${at - 22.5}`);
    expect(state.reports).toEqual(reports);
    expect(state.job('report').waitsFor).toBeNull();
  });

  it('combines the result of a night only with the results that other parents had in the same night', () => {
    const state = new Nights();
    state.succeed('prices', 2);
    state.repair(step('orders', day1 + 1), step('orders', day2 + 1));
    state.end('orders');
    expect(state.reports).toEqual([]);
    state.end('orders');
    expect(state.reports).toEqual(['orders 1, prices 2']);
  });

  it('keeps the current result of a parent when an earlier run of this parent is repeated', () => {
    const state = new Nights();
    state.succeed('prices', 2);
    state.repair(step('orders', day1 + 1), step('prices', day1 + 2), step('orders', day2 + 1));
    for (const name of ['prices', 'orders', 'orders']) state.end(name);
    expect(state.reports).toEqual(['orders -23, prices -22', 'orders 1, prices 2']);
  });

  it('still combines the repeated results if regular runs of the parents begin and end in the meantime', () => {
    const after = { jobs: ['orders', 'prices'], when: 'all', on: 'success', within: '2h' } as const;
    const state = new Nights();
    state.setJob('report', { schedule: '', after });
    state.repair(step('orders', day2 + 3), step('prices', day2 + 3));
    state.end('orders');
    state.succeed('orders', 27);
    state.launchDaily('prices');
    const [repeated, regular] = state.running('prices');
    for (const [record, count] of [[regular, 1] as const, [repeated, 2] as const]) {
      if (record === undefined) throw new Error('both runs should be active');
      state.finish(record, 'success');
      state.assignAll();
      expect(state.reports).toEqual(['orders 27, prices 27', 'orders 3, prices 3'].slice(0, count));
    }
    expect(state.job('report').waitsFor).toBeNull();
  });

  it('does not combine the result of a run with others after the run was repeated', () => {
    const state = new Nights({ load: {}, orders: { parentJob: 'load', schedule: '' } });
    const after = { jobs: ['orders', 'prices'], when: 'all', on: 'failure', within: '12h' } as const;
    state.setJob('alarm', { schedule: '', after });
    state.nowMs = wallMs(T0 + HOUR);
    state.launchDaily('load');
    state.nowMs = wallMs(T0 + HOUR + 60_000);
    state.end('load');
    state.end('orders', 'failed');
    expect(awaitedParents(state.job('alarm'))?.jobs).toEqual(['prices']);
    state.repair(step('load', day2 + 1));
    for (const name of ['load', 'orders']) state.end(name);
    expect(state.job('alarm').waitsFor).toBeNull();
  });

  it('combines the results of jobs that were started by a repeated job', () => {
    const state = new Nights({ load: {}, orders: { parentJob: 'load', schedule: '' } });
    state.succeed('prices', 2);
    state.repair(step('load', day1 + 1), step('load', day2 + 1));
    for (const name of ['load', 'load', 'orders']) state.end(name);
    expect(state.reports).toEqual([]);
    state.end('orders');
    expect(state.reports).toHaveLength(1);
  });
});

describe('a rerun', () => {
  it('starts each step when the steps before it have ended, even after restarts and failures', () => {
    const state = new Repair();
    state.begin([step('a', 1), step('b', 1, 0), step('a', 2, 0)], 2);
    expect(state.steps).toEqual(['running', 'waiting', 'waiting']);
    state.restart();
    state.end('a', 'failed');
    expect(state.steps).toEqual(['failed', 'running', 'running']);
    state.end('a');
    state.restart();
    state.end('b');
    expect(state.steps).toEqual(['failed', 'succeeded', 'succeeded']);
    expect(state.rerun()).toMatchObject({ succeeded: 2, failed: 1, running: 0, endedAtMs: T0 });
    expect(state.reader.notes(jobName('a'))).toEqual([]);
  });

  it.each(['forbid', 'queue', 'replace'])('waits for other runs of a job with concurrency %s', (concurrency) => {
    const state = new Repair({ a: { concurrency } });
    state.run('a');
    state.begin([step('a', 1)]);
    expect(state.steps).toEqual(['waiting']);
    state.restart();
    state.end('a');
    expect(state.steps).toEqual(['running']);
  });

  it('continues when the concurrency of a running job is changed so that its runs may overlap', () => {
    const state = new Repair({ a: { concurrency: 'forbid' } });
    state.run('a');
    state.begin([step('a', 1)]);
    state.setJob('a', { concurrency: 'queue' });
    expect(state.steps).toEqual(['waiting']);
    state.setJob('a');
    expect(state.steps).toEqual(['running']);
  });

  it('cancels steps of jobs that were deleted or disabled, or that no node can run, and continues', () => {
    const state = new Repair({ gone: {}, open: { concurrency: 'forbid' }, off: {}, nowhere: {}, a: {} });
    state.run('open');
    state.setJob('off', { disabled: true });
    state.begin(['gone', 'open', 'off', 'nowhere', 'a'].map((name) => step(name, 1)));
    expect(state.steps[0]).toBe('running');
    state.apply({ type: 'deleteJob', name: jobName('open') });
    state.apply({ type: 'deleteJob', name: jobName('gone') });
    state.assignAll([]);
    state.assignAll();
    state.end('a');
    expect(state.steps).toEqual([
      'cancelled: the job was deleted during the run',
      'cancelled: there is no job open',
      'cancelled: job off is disabled',
      'cancelled: no target nodes found to run job nowhere',
      'succeeded',
    ]);
    expect(state.rerun()).toMatchObject({ succeeded: 1, cancelled: 4, running: 0, endedAtMs: expect.any(Number) });
  });

  it('cannot include a job of another active rerun until that rerun has ended or was stopped', () => {
    const state = new Repair();
    state.begin([step('a', 1), step('b', 1)]);
    state.restart();
    expect(state.begin([step('b', 2)])).toMatchObject({
      code: 'rerun_overlaps',
      message: 'rerun 1 of ann includes job b: wait for it, or stop it',
    });
    const nowNs = wallNsOf(T0);
    expect(state.apply({ type: 'stopRerun', nowNs, id: 1 }).type).toBe('done');
    expect(state.begin([step('b', 2)]).type).toBe('done');
    state.end('a');
    expect([state.rerun(1)?.endedAtMs, state.rerun(2)?.running]).toEqual([T0, 1]);
    expect(state.steps).toEqual(['succeeded', 'waiting']);
  });

  it('is deleted when too many newer reruns have ended', () => {
    const state = new Repair();
    for (let count = 0; count <= limits.finishedReruns; count += 1) {
      state.begin([step('a', 1)]);
      state.end('a');
    }
    expect(state.rerun(1)).toBeUndefined();
    expect(state.steps).toEqual([]);
    expect(state.reader.list('reruns')).toHaveLength(limits.finishedReruns);
    expect(state.rerun(limits.finishedReruns + 1)?.endedAtMs).toBe(T0);
  });
});
