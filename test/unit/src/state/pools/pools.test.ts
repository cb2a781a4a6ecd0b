import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { epoch, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import type { JobRecord } from '../../../../../src/state/jobs/records.ts';
import { tableRange } from '../../../../../src/state/machine/keys.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const jobs = ['a', 'b', 'c'] as const;
const pools = ['disks', 'tapes'] as const;
const job = fc.constantFrom(...jobs);

const step = fc.oneof(
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('set' as const),
      job,
      pool: fc.constantFrom(null, ...pools),
      maxExecutions: fc.constantFrom(null, null, 1, 3),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('size' as const),
      pool: fc.constantFrom(...pools),
      size: fc.constantFrom(null, 1, 2, 4),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('launch' as const),
      job,
      nodes: fc.integer({ min: 1, max: 3 }),
      isFull: fc.boolean(),
    }),
  },
  { weight: 5, arbitrary: fc.record({ type: fc.constant('end' as const), job, isSuccess: fc.boolean() }) },
  { weight: 4, arbitrary: fc.record({ type: fc.constant('assign' as const) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constantFrom('delete' as const, 'wipe' as const), job }) },
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

function play(state: StateHarness, one: Step): void {
  state.nowMs = wallMs(state.nowMs + 1_000);
  const nowNs = wallNsOf(state.nowMs);
  const isThere = 'job' in one && state.reader.job(one.job) !== undefined;
  if (one.type === 'set') state.setJob(one.job, { pool: one.pool, maxExecutions: one.maxExecutions, retries: 1 });
  else if (one.type === 'size') state.apply({ type: 'setPool', name: one.pool, size: one.size });
  else if (one.type === 'assign') state.assignAll();
  else if (!isThere) return;
  else if (one.type === 'launch') {
    const waits = one.isFull ? ({ waits: true } as const) : {};
    const targets = Array.from({ length: one.nodes }, (_, at) => ({
      node: nodeName(`n${at}`),
      epoch: epoch(1),
      ...waits,
    }));
    state.apply({ type: 'run', nowNs, name: state.job(one.job).name, targets });
  } else if (one.type === 'end') {
    const [record] = state.running(one.job);
    if (record !== undefined) state.finish(record, one.isSuccess ? 'success' : 'failed');
  } else {
    state.apply({ type: one.type === 'wipe' ? 'deleteExecutions' : 'deleteJob', name: state.job(one.job).name });
  }
}

/** Counts the jobs and attempts of a pool from their records, to check the counters of the pool. */
function foundIn(state: StateHarness, pool: string) {
  const members: JobRecord[] = [];
  state.reader.eachJob((each) => {
    if (each.pool === pool) members.push(each);
  });
  const waits: unknown[] = [];
  state.reader.list('work').forEach((work) => {
    if (members.some(({ name }) => name === work.job)) waits.push(work.waits?.for);
  });
  return {
    jobs: members.length,
    running: members.flatMap(({ name }) => state.running(name)).length,
    waitingForNode: waits.filter((cause) => cause === 'node').length,
    waiting: waits.filter((cause) => cause === 'pool').length,
  };
}

describe('a pool', () => {
  it('never starts more attempts than its size allows', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        const state = new StateHarness();
        for (const one of steps) {
          const before = new Map(state.reader.list('pools').map((pool) => [pool.name, pool]));
          play(state, one);
          for (const { name, size, ...counted } of state.reader.list('pools')) {
            expect(counted).toEqual(foundIn(state, name));
            const taken = counted.running + counted.waitingForNode;
            const was = before.get(name);
            // More attempts than allowed can only run after the size was reduced, or after a running job was added to
            // the pool.
            if (size !== null && one.type !== 'set' && one.type !== 'size')
              expect(taken).toBeLessThanOrEqual(Math.max(size, (was?.running ?? 0) + (was?.waitingForNode ?? 0)));
          }
        }
      }),
      { numRuns: 150 },
    );
  });

  it('reports free capacity while attempts are waiting', () => {
    const state = new StateHarness();
    state.apply({ type: 'setPool', name: 'disks', size: 2 });
    for (const name of jobs) state.setJob(name, { pool: 'disks' });
    for (const name of jobs) state.run(name, ['n0', 'n1']);
    expect(state.reader.get('pools', 'disks')).toMatchObject({ running: 2, waiting: 4 });
    expect(state.changesOf('poolFreed')).toEqual([]);
    for (const record of state.running('a')) state.finish(record, 'success');
    expect(state.changesOf('poolFreed').map(({ free }) => free)).toEqual([1, 2]);
    state.apply({ type: 'setPool', name: 'disks', size: null });
    expect(state.changesOf('poolFreed').at(-1)).toEqual({ type: 'poolFreed', pool: 'disks', free: 4 });
  });

  it('is deleted when it has neither a size nor jobs', () => {
    const state = new StateHarness();
    state.setJob('a', { pool: 'disks' });
    expect(state.reader.list('pools')).toMatchObject([{ name: 'disks', size: null, jobs: 1 }]);
    state.apply({ type: 'setPool', name: 'tapes', size: 1 });
    state.apply({ type: 'setPool', name: 'tapes', size: null });
    state.setJob('a');
    const kept: unknown[] = [];
    state.store.range(tableRange('pools'), (key) => kept.push(key) > 0);
    expect(kept).toEqual([]);
  });
});
