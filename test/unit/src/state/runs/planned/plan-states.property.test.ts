import { expect, it } from 'vitest';
import { commandLevel } from '../../../../../../src/state/machine/command-levels.ts';
import { notDoneRuns } from '../../../../../../src/state/runs/not-done/not-done-reads.ts';
import { firstKeys, planOfRun, readOwn } from '../../../../../../src/state/runs/planned/find-plan.ts';
import { countPlansUntil } from '../../../../../../src/state/runs/planned/plan-counts.ts';
import {
  countKey,
  entriesOfPlan,
  expiryLists,
  minutesOf,
  parseListKey,
  planLists,
  renamedKey,
  sleepersKey,
} from '../../../../../../src/state/runs/planned/plan-keys.ts';
import { isEndedState } from '../../../../../../src/state/runs/planned/plan-state.ts';
import { isCancelled, type Plan } from '../../../../../../src/state/runs/planned/planned-record.ts';
import { startedRuns } from '../../../../../../src/state/runs/records.ts';
import { attemptsOf } from '../../../../../../src/state/runs/storage/attempt-reads.ts';
import { sampleOf } from '../../../../../support/sample.ts';
import { PlanHistory } from '../../../../../support/state/plan-history.ts';

const first = Number(process.env.SIM_SEED ?? 1);
const histories = Number(process.env.SIM_SEEDS ?? 12);
const seeds = sampleOf(
  Array.from({ length: histories }, (_, at) => first + at),
  2,
);

/** Returns each record that claims a key, wherever it is stored. */
function plansOf({ state: { reader }, job, jobId }: PlanHistory, id: string): readonly Plan[] {
  const amongRuns = reader
    .list('runs', startedRuns(job))
    .flatMap((run) => (run.plan?.id === id ? (planOfRun(reader, run) ?? []) : []));
  return [readOwn(reader, { jobId, id }) ?? [], amongRuns].flat();
}

function checkState(history: PlanHistory, { state, home, run }: Plan, about: string): void {
  const { reader } = history.state;
  const isRunning = home === 'job' && attemptsOf(reader, run).some((attempt) => attempt.state.result === 'running');
  expect([state === 'running', isEndedState(state)], `${about} is ${state}`).toEqual([isRunning, run.result !== null]);
  // The list of a deleted job is only saved.
  if (reader.job(history.job) === undefined) return;
  const listed = notDoneRuns(reader, history.job).filter(({ purpose }) => purpose.key === run.plan.id);
  expect(
    listed.map(({ atMs }) => atMs),
    `the list for ${about}, which is ${state}`,
  ).toEqual(state === 'not_done' ? [run.scheduledAtMs] : []);
  if (isCancelled(run)) expect(state, `${about} was cancelled`).toBe('settled');
}

function checkIndex({ state: { reader }, jobId }: PlanHistory, plans: readonly Plan[], about: string): void {
  const isDerived = (key: string): boolean =>
    ![...expiryLists, countKey(jobId), renamedKey(jobId), minutesOf(jobId), sleepersKey(jobId)].some((prefix) =>
      key.startsWith(prefix),
    );
  const stored = firstKeys(reader, 'planIndex', '', Number.POSITIVE_INFINITY).filter(isDerived);
  expect(stored.toSorted(), about).toEqual(
    plans
      .flatMap(entriesOfPlan)
      .map(([key]) => key)
      .sort(),
  );
  const upcoming = stored.filter((key) => key.startsWith(planLists.dueOf(jobId)));
  expect(Number(reader.get('planIndex', countKey(jobId)) ?? 0), about).toBe(upcoming.length);
  const times = upcoming.map((key) => parseListKey(key).atMs);
  for (const untilMs of times.slice(-1).flatMap((atMs) => [atMs - 1, 2 * atMs]))
    expect(countPlansUntil(reader, jobId, untilMs).next().value, about).toBe(
      times.filter((atMs) => atMs <= untilMs).length,
    );
  const asleep = stored.filter((key) => key.startsWith(planLists.asleepOf(jobId)));
  expect(Number(reader.get('planIndex', sleepersKey(jobId)) ?? 0), about).toBe(asleep.length);
  expect(reader.get('undoneTotals', jobId)?.runs ?? 0, about).toBe(reader.list('undonePlans').length);
}

it.each(seeds)('each accepted key has one state, and is not done exactly if it is listed (seed %i)', (seed) => {
  const history = new PlanHistory(seed, commandLevel);
  const { accepted, excused } = history;
  const allPlans = (): readonly Plan[] => [...accepted].flatMap((id) => plansOf(history, id));
  history.afterCommand = ({ type }) => {
    const after = `after command ${history.entries.length} (${type})`;
    for (const id of accepted) {
      const [plan, ...others] = plansOf(history, id);
      expect(others, `further records of ${id} ${after}`).toEqual([]);
      if (plan?.run.result === 'succeeded') excused.add(id);
      if (plan === undefined || plan.state === 'settled')
        expect(excused, `the cause that has settled ${id} ${after}`).toContain(id);
      if (plan !== undefined) checkState(history, plan, `${id} ${after}`);
    }
    checkIndex(history, allPlans(), `the index ${after}`);
    expect(history.state.reader.job(history.job)?.quarantine ?? null).toBeNull();
  };
  history.play(250).calmDown();
  expect(
    allPlans().filter(({ state }) => !isEndedState(state)),
    'the runs that still wait',
  ).toEqual([]);
});
