import { expect, it } from 'vitest';
import { runToCompletion } from '../../src/common/time-slices.ts';
import { wallMs } from '../../src/common/units.ts';
import { notDoneRuns } from '../../src/state/runs/not-done/not-done-reads.ts';
import { planOfKey } from '../../src/state/runs/planned/find-plan.ts';
import { readPlanBacklogs } from '../../src/state/runs/planned/plan-backlogs.ts';
import { inUtc } from '../../src/state/runs/timing/may-start.ts';
import { startDuePlans } from '../support/state/due-plans.ts';
import { StateHarness } from '../support/state/state-harness.ts';
import { remind, repeatedKeys, undoneKeys, unsentKeys } from './support/plans-in-each-state.ts';
import { readRecordings } from './support/previous-release.ts';

it.each([
  { release: '0.11', lastRetry: 'retrying job', repeated: [] },
  { release: '0.12', lastRetry: 'retrying own', repeated: repeatedKeys },
  { release: '0.13', lastRetry: 'retrying own', repeated: repeatedKeys },
] as const)(
  'planned runs of release $release keep their states, and each is sent once',
  { timeout: 120_000 },
  ({ release, lastRetry, repeated }) => {
    const state = new StateHarness(readRecordings(`${release}-plans`)[0]?.stores[0]);
    const { reader } = state;
    const keys = ['sent', 'failed-1', 'asleep-1', 'asleep-3', 'running', 'later', 'cancelled', 'due-0', 'due-1009'];
    const found = keys.map((key) => planOfKey(reader, remind, key));
    expect(found.map((plan) => `${plan?.state} ${plan?.home}`)).toEqual([
      ...['settled own', 'not_done own', 'retrying own', lastRetry, 'running job'],
      ...['planned own', 'settled own', 'queued job', 'planned own'],
    ]);
    state.adoptRules();
    state.nowMs = wallMs(state.nowMs + 2 * 3_600_000);
    const backlogOf = () =>
      runToCompletion(readPlanBacklogs(reader, inUtc, reader.list('work'), state.nowMs)).get(remind);
    expect(backlogOf()).toMatchObject({ waiting: unsentKeys.length, notDone: undoneKeys.length + repeated.length });
    for (let round = 0; round < 3; round += 1) {
      const command = startDuePlans(reader, state.nowMs);
      if (command !== null) state.apply(command);
      state.assignAll();
      state.finishAll(remind);
    }
    const starts = state.changes.flatMap((change) => (change.type === 'attemptOpened' ? change.start : []));
    expect(starts.flatMap(({ planKey }) => planKey ?? []).toSorted()).toEqual(unsentKeys.toSorted());
    expect(starts).toHaveLength(unsentKeys.length + repeated.slice(1).length);
    expect(repeated.map((key) => planOfKey(reader, remind, key)?.run.result)).toEqual(repeated.map(() => 'succeeded'));
    expect(notDoneRuns(reader, remind).map(({ purpose }) => purpose.key)).toEqual(undoneKeys);
    expect([backlogOf()?.waiting, state.job(remind).notDone?.listed, reader.list('notDone')]).toEqual([0, 2, []]);
  },
);
