import type { JobName } from '../../../../src/common/units.ts';
import type { NotDoneRun } from '../../../../src/state/runs/not-done/records.ts';

/** The runs of a job, or of all its instances, that are not done. */
export interface UndoneJob {
  readonly job: JobName;
  readonly owner: string;
  readonly runs: number;
  /** How many of them are from before a success. */
  readonly earlier: number;
  /** How many of them a rerun starts itself. */
  readonly repeatable: number;
  readonly oldest: NotDoneRun;
  /** The jobs for whose listed work the runs wait. Null if some of them wait for no such work. */
  readonly awaited: readonly JobName[] | null;
}

export type UndoneByJob = ReadonlyMap<JobName, UndoneJob>;

export const countRuns = (jobs: readonly UndoneJob[]): number => jobs.reduce((sum, { runs }) => sum + runs, 0);
