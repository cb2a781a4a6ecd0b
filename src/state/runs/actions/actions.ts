import { hasDueTimes } from '../../../schedule/kinds.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { purposeOf } from '../launch/purposes.ts';
import type { Run } from '../records.ts';
import { isRunningAgain } from '../results/run-results.ts';
import { findOutdatedReason, mayBeChosen } from '../unrepeated/latest-only.ts';
import type { UnrepeatedRun } from '../unrepeated/records.ts';

/* What users can do with a job or a run, so that pages and commands needn't know the kinds of jobs. */

export const jobActions = ['run', 'plan', 'rerun', 'backfill'] as const;
export type JobAction = (typeof jobActions)[number];

export const runActions = ['stop', 'rerun', 'dismiss'] as const;
export type RunAction = (typeof runActions)[number];

interface KindOfJob {
  /** Carillon can't start such a job. */
  readonly runsElsewhere: boolean;
  readonly schedule: string;
  readonly parentJob: string;
}

export function actionsOfKind({ runsElsewhere, schedule, parentJob }: KindOfJob): readonly JobAction[] {
  if (runsElsewhere) return [];
  const hasPastTimes = parentJob === '' && hasDueTimes(schedule);
  return jobActions.filter((action) => action !== 'backfill' || hasPastTimes);
}

const actionsOfJob = ({ heartbeat, schedule, parentJob }: JobRecord): readonly JobAction[] =>
  actionsOfKind({ runsElsewhere: heartbeat !== null, schedule, parentJob });

function mayRerun(job: JobRecord, work: Parameters<typeof findOutdatedReason>[1] | null): boolean {
  return (
    actionsOfJob(job).includes('rerun') &&
    (work === null || findOutdatedReason(job, work) === null || mayBeChosen(job, work))
  );
}

export const actionsOfListed = (job: JobRecord, listed: UnrepeatedRun): readonly RunAction[] =>
  mayRerun(job, listed) ? ['rerun', 'dismiss'] : ['dismiss'];

/** `listed`: the record of its work, if that is not done. */
export function actionsOfRun(job: JobRecord, run: Run, listed: UnrepeatedRun | undefined): readonly RunAction[] {
  if (run.result === null || run.attempts.some(isRunningAgain)) return ['stop'];
  if (listed !== undefined) return actionsOfListed(job, listed);
  const purpose = purposeOf(run);
  return mayRerun(job, purpose && { purpose, input: run.input }) ? ['rerun'] : [];
}
