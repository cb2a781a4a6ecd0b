import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { ParentRuns } from '../../../../../src/state/runs/chains/parent-runs.ts';
import { limits as cycleLimits } from '../../../../../src/state/runs/chains/stored-cycles.ts';
import { notDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { limits, replaceUndonePlan } from '../../../../../src/state/runs/not-done/undone-plans.ts';
import { limits as sweepLimits } from '../../../../../src/state/runs/planned/sweep-plans.ts';
import { type AttemptRecord, keyOfRun } from '../../../../../src/state/runs/records.ts';
import { HOUR_MS, ReminderWorld } from '../../../../support/api/reminder-world.ts';

beforeEach(() => {
  const { undonePlansAtOnce } = limits;
  const { cyclesPerJob } = cycleLimits;
  Object.assign(limits, { undonePlansAtOnce: 10 });
  Object.assign(cycleLimits, { cyclesPerJob: 2 });
  const { plansPerSweep } = sweepLimits;
  Object.assign(sweepLimits, { plansPerSweep: 8 });
  return () => {
    Object.assign(sweepLimits, { plansPerSweep });
    Object.assign(limits, { undonePlansAtOnce });
    Object.assign(cycleLimits, { cyclesPerJob });
  };
});

type Outcome = 'success' | 'failed';
const numbers = (length: number): readonly number[] => Array.from({ length }, (_, at) => at);

/** A reminder whose attempts pass on their node and the time of their work to the child `log`. */
class Chain {
  readonly world = new ReminderWorld({ retention: { count: 5, age: null } });
  readonly state = this.world.state;
  /** What the successful attempts of the parent have passed on. */
  readonly passed: string[] = [];

  constructor(child: Partial<SubmittedJob> = {}) {
    if (child.after !== undefined) this.state.setJob('check', { schedule: '', parentJob: jobName('remind') });
    this.state.setJob('log', { schedule: '', parentJob: jobName('remind'), ...child });
  }

  #labelOf({ job, runStamp, node }: AttemptRecord): string {
    return `${node} ${this.state.reader.get('runs', keyOfRun(job, runStamp))?.purpose?.forMs}`;
  }

  remind(key: number, nodes: readonly string[], failing: readonly string[] = []): void {
    this.world.put(`k${key}`);
    this.state.nowMs = wallMs(this.state.nowMs + HOUR_MS);
    this.state.startPlans();
    this.state.assignAll(nodes);
    this.work('failed', failing);
  }

  rerun(outcome: Outcome, failing: readonly string[] = []): readonly string[] {
    const [, plan] = this.world.ask('POST', '/v1/reruns/plan', { not_repeated: true });
    expect(this.world.ask('POST', '/v1/reruns', { not_repeated: true, plan: plan.id })[0]).toBe(201);
    return this.work(outcome, failing);
  }

  /** Returns what the attempts of the child have got. */
  work(outcome: Outcome, failing: readonly string[]): readonly string[] {
    const { state } = this;
    const got: string[] = [];
    for (;;) {
      this.world.start(1);
      this.world.start(1);
      const parents = state.running('remind');
      const children = state.running('log');
      const checks = state.running('check');
      if (parents.length + children.length + checks.length === 0) return got.sort();
      for (const attempt of checks) state.finish(attempt, 'success');
      for (const attempt of parents) {
        const label = this.#labelOf(attempt);
        const fails = failing.includes(attempt.node);
        if (!fails) this.passed.push(label);
        state.finish(attempt, fails ? 'failed' : 'success', label, { label });
      }
      for (const attempt of children) {
        const label = this.#labelOf(attempt);
        expect(new ParentRuns(state.reader).of(attempt)[0]).toMatchObject({
          status: 'success',
          output: label,
          values: { label },
        });
        got.push(label);
        state.finish(attempt, outcome);
      }
    }
  }

  expectCompleteReruns(attempts: number): void {
    expect(this.state.attemptsOfJob('remind').length).toBeLessThan(10);
    for (const outcome of ['failed', 'success'] as const) expect(this.rerun(outcome)).toEqual(this.passed.toSorted());
    expect(new Set(this.passed).size).toBe(attempts);
    expect(this.state.reader.list('undonePlans')).toEqual([]);
  }
}

describe("if many planned steps of a child are not done, its parent doesn't keep their runs, but a rerun", () => {
  it('gets the values and the output', () => {
    const chain = new Chain();
    for (const key of numbers(16)) chain.remind(key, ['n0']);
    chain.expectCompleteReruns(16);
  });

  it.each([1, 3])('finds the %i nodes of each run, with their own values', (count) => {
    const chain = new Chain({ placement: 'parent' });
    for (const key of numbers(16))
      chain.remind(
        key,
        numbers(count).map((at) => `n${(key + at) % 7}`),
      );
    chain.expectCompleteReruns(16 * count);
  });

  it('finds the nodes of the first of several parents', () => {
    const after = { jobs: ['remind', 'check'].map(jobName), when: 'all', on: 'success', within: '12h' } as const;
    const chain = new Chain({ placement: 'parent', after });
    for (const key of numbers(16)) chain.remind(key, ['n1', `n${2 + (key % 5)}`]);
    chain.expectCompleteReruns(32);
  });

  it('also starts a blocked child on the nodes on which earlier runs of the parent have succeeded', () => {
    const chain = new Chain({ placement: 'parent' });
    for (const key of numbers(16)) chain.remind(key, ['n1', 'n2', 'n3'], ['n2', 'n3']);
    expect(chain.rerun('failed', ['n3'])).toEqual([]);
    chain.remind(16, ['n1']);
    chain.expectCompleteReruns(49);
  });

  it('gets the same if release 0.11 has listed the steps', () => {
    const chain = new Chain({ placement: 'parent' });
    const { state } = chain;
    state.setJob('remind', { ...state.job('remind'), retention: null });
    for (const key of numbers(18)) chain.remind(key, [`n${key % 7}`]);
    state.rewrite((ledger) => {
      for (const listed of notDoneRuns(ledger.runs.reads, jobName('log'))) {
        const { passed: _, ...withoutCopies } = listed;
        replaceUndonePlan(ledger.overlay, ledger.idOf(listed.job), listed, withoutCopies);
      }
    });
    expect(state.attemptsOfJob('remind')).toHaveLength(18);
    state.upgrade();
    state.setJob('remind', { ...state.job('remind'), retention: { count: 5, age: null } });
    for (const key of numbers(4)) chain.remind(18 + key, ['n0']);
    chain.expectCompleteReruns(22);
  });
});
