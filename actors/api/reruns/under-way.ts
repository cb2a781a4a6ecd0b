/* Work stays listed as not done while its repetition runs or waits, but a rerun would leave it out. */

import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { openWorkIn } from '../../../src/state/reruns/past-runs.ts';
import { isRerunActive } from '../../../src/state/reruns/reruns.ts';
import { stepsPrefix } from '../../../src/state/reruns/step-keys.ts';
import { workKey } from '../../../src/state/reruns/triggered-work.ts';
import { latestForEachNode } from '../../../src/state/runs/not-done/later-work.ts';
import { notDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';

/** Runs are read for each row of a list. If a job has more open or listed ones, only the plan of a rerun compares them. */
const MAX_COMPARED_RUNS = 20;

export function isUnderWay(state: StateReads, job: JobRecord, runs: readonly NotDoneRun[]): boolean {
  if (job.openRuns === 0 || job.openRuns > MAX_COMPARED_RUNS) return false;
  const open = openWorkIn(state)(job.name);
  const others = runs.filter(({ purpose }) => !open.has(workKey(job.name, purpose)));
  if (others.length === 0) return true;
  const waiting = readWaitingTimes(state, job);
  return others.every(({ atMs }) => waiting.has(atMs));
}

/** Returns the times of the job's runs that wait for their turn in a small backfill. */
function readWaitingTimes(state: StateReads, { name }: JobRecord): ReadonlySet<number> {
  const times = new Set<number>();
  for (const backfill of state.list('reruns').filter((one) => one.kind === 'backfill' && isRerunActive(one))) {
    let read = 0;
    state.scan('rerunSteps', stepsPrefix(backfill), (_, { planned, state: step }) => {
      if (planned.job === name && step === 'waiting') times.add(planned.scheduledAtMs);
      read += 1;
      return read < MAX_COMPARED_RUNS;
    });
  }
  return times;
}

/** Whether all runs that a rerun would choose are under way. False if the job has no runs that are not done. */
export function isAllUnderWay(state: StateReads, job: JobRecord): boolean {
  const { notDone, openRuns, latestOnly } = job;
  if (openRuns === 0 || notDone === null || notDone.listed > MAX_COMPARED_RUNS) return false;
  const listed = notDoneRuns(state, job.name);
  const needed = latestOnly === true ? latestForEachNode(listed, ({ nodes }) => nodes) : listed;
  return needed.length > 0 && isUnderWay(state, job, needed);
}
