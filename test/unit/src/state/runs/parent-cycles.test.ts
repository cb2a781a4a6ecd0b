import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import type { AfterRule, SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

interface Parent {
  /** Seconds at which the job is due. */
  readonly due: readonly number[];
  /** How long its runs take in seconds. Default: 1. */
  readonly takes?: number | ((due: number) => number);
  readonly settings?: Partial<SubmittedJob>;
  /** Due times at which the job fails. */
  readonly failsAt?: readonly number[];
  /** Due times at which no node can run the job. */
  readonly skippedAt?: readonly number[];
}

/** Jobs with separate schedules, and the job `report` that runs after all of them. Times are in seconds. */
class Cycles extends StateHarness {
  readonly #parents: Readonly<Record<string, Parent>>;

  constructor(parents: Readonly<Record<string, Parent>>, { rule = {} } = {}) {
    super();
    this.#parents = parents;
    this.adoptRules();
    const jobs = Object.keys(parents);
    for (const name of jobs) this.setJob(name, parents[name]?.settings);
    const after: AfterRule = { jobs, when: 'all', on: 'success', within: '12h', ...rule };
    this.setJob('report', { schedule: '', parentJob: jobs[0] ?? '', after });
  }

  /** Runs everything that happens until this time. */
  playUntil(end: number): this {
    for (let at = (this.nowMs - T0) / 1_000 + 1; at <= end; at += 1) {
      this.nowMs = wallMs(T0 + at * 1_000);
      for (const [name, { takes = 1, failsAt = [] }] of Object.entries(this.#parents)) {
        for (const record of this.running(name)) {
          const due = (record.scheduledAtMs - T0) / 1_000;
          const duration = typeof takes === 'number' ? takes : takes(due);
          const startedAt = Number(record.startedAtNs / 1_000_000n - BigInt(T0)) / 1_000;
          const hasFailed = record.cause === 'schedule' && failsAt.includes(due);
          if (startedAt + duration <= at) this.finish(record, hasFailed ? 'failed' : 'success');
        }
      }
      for (const [name, { due }] of Object.entries(this.#parents)) if (due.includes(at)) this.#launchDue(name, due, at);
      this.assignAll();
      for (const record of this.running('report')) this.finish(record, 'success');
    }
    return this;
  }

  #launchDue(name: string, due: readonly number[], at: number): void {
    const next = due.find((time) => time > at);
    const item = {
      name: jobName(name),
      scheduleRevision: this.job(name).scheduleRevision,
      scheduledAtMs: this.nowMs,
      targets: this.#parents[name]?.skippedAt?.includes(at) === true ? [] : [{ node: nodeName('n0'), epoch: epoch(1) }],
      next: next === undefined ? null : instantOfMs(wallMs(T0 + next * 1_000)),
    };
    this.apply({ type: 'launch', nowNs: wallNsOf(this.nowMs), items: [item] });
  }

  /** For each run of the job `report`: the due times of the parents' runs that started it. */
  get reports(): readonly string[] {
    return this.executions('report').map(({ startedBy }) =>
      (startedBy?.parents ?? [])
        .map(({ job, runStamp }) => this.executions(job).find((run) => run.runStamp === runStamp)?.scheduledAtMs ?? 0)
        .map((dueMs) => (dueMs - T0) / 1_000)
        .join('+'),
    );
  }
}

const every = (period: number, offset: number, count = 6): readonly number[] =>
  Array.from({ length: count }, (_, cycle) => period * (cycle + 1) + offset);

describe('a job that runs after several scheduled jobs', () => {
  it.each([
    ['orders', [10, 30, 40, 50], [15, 25, 35, 45, 55], ['10+15', '30+35', '40+45', '50+55']],
    ['prices', [10, 20, 30, 40, 50], [15, 35, 45, 55], ['10+15', '30+35', '40+45', '50+55']],
    ['several orders', [10, 40, 50], [15, 25, 35, 45, 55], ['10+15', '40+45', '50+55']],
  ])('waits for the next complete cycle if %s were not due', (_, orders, prices, reports) => {
    expect(new Cycles({ orders: { due: orders }, prices: { due: prices } }).playUntil(60).reports).toEqual(reports);
  });

  it('combines the runs of each cycle in which all parents have succeeded, and no others', () => {
    const cycles = 6;
    const parent = fc.record({
      offset: fc.integer({ min: 0, max: 9 }),
      takes: fc.integer({ min: 1, max: 9 }),
      // The first cycle shows how far apart the parents are due.
      left: fc.uniqueArray(fc.integer({ min: 1, max: cycles - 1 }), { maxLength: 3 }),
      fails: fc.uniqueArray(fc.integer({ min: 1, max: cycles - 1 }), { maxLength: 2 }),
    });
    const parents = fc.array(parent, { minLength: 2, maxLength: 3 });
    fc.assert(
      fc.property(parents, (settings) => {
        const jobs = settings.map(({ offset, takes, left, fails }, index) => {
          const due = every(10, offset, cycles);
          const only = (some: readonly number[]): readonly number[] => due.filter((__, cycle) => some.includes(cycle));
          return [`p${index}`, { due, takes, skippedAt: only(left), failsAt: only(fails) }] as const;
        });
        const expected = Array.from({ length: cycles }, (__, cycle) => cycle)
          .filter((cycle) => settings.every(({ left, fails }) => !left.includes(cycle) && !fails.includes(cycle)))
          .map((cycle) => settings.map(({ offset }) => 10 * (cycle + 1) + offset).join('+'));
        expect(new Cycles(Object.fromEntries(jobs)).playUntil(80).reports).toEqual(expected);
      }),
      { numRuns: 10 },
    );
  });

  it('keeps the second cycle if it begins before the slowest of three parents has ended the first', () => {
    const parents = {
      stock: { due: every(10, 5, 3), takes: 7 },
      prices: { due: every(10, 1, 3) },
      orders: { due: every(10, 0, 3) },
    };
    expect(new Cycles(parents).playUntil(45).reports).toEqual(['15+11+10', '25+21+20', '35+31+30']);
  });

  it('uses the result of the same cycle if the other parent takes longer than its interval', () => {
    const orders = { due: every(10, 0, 5), takes: 17 };
    const state = new Cycles({ orders, prices: { due: every(10, 5, 6) } }).playUntil(70);
    expect(state.reports).toEqual(['10+15', '20+25', '30+35', '40+45', '50+55']);
  });

  it('uses the latest result of a frequent parent if the one of the same cycle has expired', () => {
    const parents = { orders: { due: every(30, 0, 3), takes: 20 }, prices: { due: every(5, 0, 24) } };
    expect(new Cycles(parents).playUntil(115).reports).toEqual(['30+30', '60+60', '90+90']);
    const state = new Cycles(parents, { rule: { within: '10s' } }).playUntil(115);
    expect(state.reports).toEqual(['30+45', '60+75', '90+105']);
  });

  it('runs after the results of one cycle if a failed parent was repeated manually', () => {
    const orders = { due: every(10, 0), failsAt: [30] };
    const state = new Cycles({ orders, prices: { due: every(10, 5) } }).playUntil(37);
    state.run('orders');
    expect(state.playUntil(57).reports).toEqual(['10+15', '20+25', '37+35', '40+45', '50+55']);
  });

  it.each([
    ['before', 0, 12, ['20+24', '30+34', '40+44']],
    ['after', 8, 5, ['28+24', '38+34', '48+44']],
  ])(
    'learns the right distance if the first cycle is blocked, and the parent that is due %s the failed one has run manually',
    (_, offset, manualAt, reports) => {
      const parents = { orders: { due: every(10, offset) }, prices: { due: every(10, 4), failsAt: [14] } };
      const state = new Cycles(parents).playUntil(manualAt);
      state.run('orders');
      expect(state.playUntil(52).reports).toEqual(reports);
    },
  );

  it('forms new cycles after the schedule of a parent was changed', () => {
    const state = new Cycles({ orders: { due: [10, 20, 37, 47, 57] }, prices: { due: every(10, 5) } }).playUntil(30);
    state.setJob('orders', { schedule: '@every 11s' });
    expect(state.playUntil(60).reports).toEqual(['10+15', '20+25', '37+35', '47+45', '57+55']);
  });

  it('combines the results of the same cycle', () => {
    const parents = { orders: { due: [10, 30, 40, 50] }, prices: { due: every(10, 5, 5) } };
    const state = new Cycles(parents).playUntil(60);
    expect(state.executions('report').map(({ scheduledAtMs }) => (scheduledAtMs - T0) / 1_000)).toEqual([
      16, 36, 46, 56,
    ]);
  });
});
