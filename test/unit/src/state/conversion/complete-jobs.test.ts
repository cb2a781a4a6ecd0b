import { expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { listOf, record } from '../../../../../src/encoding/shapes.ts';
import { RELEASE_08_LEVEL } from '../../../../../src/state/conversion/adopt-rules.ts';
import type { JobRecord } from '../../../../../src/state/jobs/records.ts';
import { progressFields } from '../../../../../src/state/jobs/records.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import { fields, withChecksum } from '../../../../../src/state/machine/table-row.ts';
import { parentsOf } from '../../../../../src/state/runs/chains/after.ts';
import { readCycles } from '../../../../../src/state/runs/chains/cycle-reads.ts';
import { forgetCycles } from '../../../../../src/state/runs/chains/stored-cycles.ts';
import { forgetNotDone } from '../../../../../src/state/runs/not-done/not-done-ledger.ts';
import { notDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import type { ParentEnd } from '../../../../../src/state/runs/records.ts';
import { parentEnd } from '../../../../../src/state/runs/records.ts';
import type { StoreWrite } from '../../../../../src/store/port.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const name = jobName('a');
const previousRelease = (): StateHarness => new StateHarness(undefined, RELEASE_08_LEVEL - 1);

const formerProgress = withChecksum(fields(record({ ...progressFields, parentEnds: listOf(parentEnd) })));

/** Removes a child's cycles, and returns the results of its parents in the form that release 0.7 stores in the job. */
function takeParentEnds(ledger: Ledger, child: JobRecord): readonly ParentEnd[] {
  const results = readCycles(ledger.runs.reads, child.name).flatMap((cycle) => cycle.results);
  forgetCycles(ledger, child.name);
  return results.map(({ parent, runStamp, endedAtMs }) => {
    const job = jobName(parentsOf(child)[parent] ?? '');
    return { job, status: 'success', runStamp, endedAtMs };
  });
}

/** Removes what release 0.7 doesn't store, converts the state, and adopts the newer rules. */
function upgrade(before: StateHarness): StateHarness {
  const ledger = new Ledger(before.reader);
  const rewritten: StoreWrite[] = [];
  for (const { name: job } of before.reader.jobsAfter('', 10)) {
    forgetNotDone(ledger, job);
    const stored = ledger.job(job);
    if (stored !== undefined) {
      const parentEnds = takeParentEnds(ledger, stored);
      const progress = ledger.changeProgress(stored, {
        failure: null,
        lastDone: null,
        failuresInRow: 0,
        waitsFor: null,
      });
      const value = formerProgress.encode({ ...progress, parentEnds });
      rewritten.push({ key: tableKey('progress', job), value });
    }
    for (const { purpose: _, ...run } of before.reader.runs(job)) ledger.runs.put(run);
  }
  const counters = { ...before.reader.meta(), origin: 1, format: 3 };
  const { tables, singles } = ledger.drain();
  before.store.publish(stateWrites({ tables, singles: { ...singles, counters } }, before.reader.appliedIndex()));
  before.store.publish(rewritten);
  const after = new StateHarness(before.store);
  after.nowMs = before.nowMs;
  after.adoptRules();
  return after;
}

/** Runs a job for the due time that is ten seconds after the previous one. */
function launch(state: StateHarness, job: string, outcome: 'success' | 'failed'): void {
  state.nowMs = wallMs(state.nowMs + 10_000);
  state.launch(job, 0);
  for (const record of state.running(job)) state.finish(record, outcome);
}

function withResults(...outcomes: readonly ('success' | 'failed')[]): StateHarness {
  const state = previousRelease();
  state.setJob(name, { schedule: '@every 10s' });
  for (const outcome of outcomes) launch(state, name, outcome);
  return state;
}

const notDoneSeconds = ({ reader }: StateHarness): readonly number[] =>
  notDoneRuns(reader, name).map(({ atMs }) => (atMs - T0) / 1_000);

it('a job that has failed since its last success is failing, and all its failures are not repeated', () => {
  const state = upgrade(withResults('failed', 'success', 'failed', 'failed'));
  expect(state.job(name)).toMatchObject({
    failuresInRow: 2,
    failure: { forMs: T0 + 40_000 },
    lastDone: { forMs: T0 + 20_000 },
  });
  expect(notDoneSeconds(state)).toEqual([10, 30, 40]);
});

it('a trial neither repeats a due time nor ends a failure', () => {
  const before = withResults('failed');
  before.nowMs = wallMs(before.nowMs + 1_000);
  before.run(name, ['n0'], { params: {}, command: 'true' });
  before.finishAll(name);
  const state = upgrade(before);
  expect([state.job(name).failure?.forMs, notDoneSeconds(state)]).toEqual([T0 + 10_000, [10]]);
});

it('a manual run that has failed is a request, and no due time', () => {
  const before = withResults();
  before.run(name);
  for (const record of before.running(name)) before.finish(record, 'failed');
  expect(notDoneRuns(upgrade(before).reader, name)).toMatchObject([{ purpose: { id: expect.stringMatching(/./) } }]);
});

it('a child that waits for its second parent runs when that has succeeded', () => {
  const before = previousRelease();
  for (const parent of ['orders', 'prices']) before.setJob(parent, { schedule: '@every 1h' });
  before.setJob(name, {
    schedule: '',
    after: { jobs: ['orders', 'prices'], when: 'all', on: 'success', within: '12h' },
  });
  launch(before, 'orders', 'success');
  const state = upgrade(before);
  expect(state.assignAll()).toBe(0);
  launch(state, 'prices', 'success');
  state.assignAll();
  expect(state.running(name)).toHaveLength(1);
});
