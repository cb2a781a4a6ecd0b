/* Work stays listed as not done while its repetition runs or waits, but a rerun would leave it out. */

import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { openWorkIn } from '../../../src/state/reruns/past-runs.ts';
import { workKey } from '../../../src/state/reruns/triggered-work.ts';
import { latestForEachNode } from '../../../src/state/runs/unrepeated/later-work.ts';
import type { UnrepeatedRun } from '../../../src/state/runs/unrepeated/records.ts';
import { unrepeatedRuns } from '../../../src/state/runs/unrepeated/unrepeated-reads.ts';

/** Runs are read for each row of a list. If a job has more open or listed ones, only the plan of a rerun compares them. */
const MAX_COMPARED_RUNS = 20;

export function isUnderWay(state: StateReads, job: JobRecord, runs: readonly UnrepeatedRun[]): boolean {
  if (job.openRuns === 0 || job.openRuns > MAX_COMPARED_RUNS) return false;
  const open = openWorkIn(state)(job.name);
  return runs.every(({ purpose }) => open.has(workKey(job.name, purpose)));
}

/** Whether all runs that a rerun would choose are under way. False if the job has no runs that are not done. */
export function isAllUnderWay(state: StateReads, job: JobRecord): boolean {
  const { unrepeated, openRuns, latestOnly } = job;
  if (openRuns === 0 || unrepeated === null || unrepeated.listed > MAX_COMPARED_RUNS) return false;
  const listed = unrepeatedRuns(state, job.name);
  const needed = latestOnly === true ? latestForEachNode(listed, ({ nodes }) => nodes) : listed;
  return needed.length > 0 && isUnderWay(state, job, needed);
}
