import { type JobName, type Stamp, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import { changedJob } from '../jobs/job-fields.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { neededTags } from '../nodes/targets.ts';
import type { SeriesSoFar } from '../reruns/records.ts';
import { lateLaunches } from '../schedules/catchup.ts';
import { dropEarlierEnds, originsAfter } from './chains/apply-after.ts';
import { boundToNode, placementOf, poolOf, retryPauses } from './launch-rules.ts';
import type {
  Cause,
  OpenRun,
  ParentEnd,
  RerunRef,
  RunInput,
  RunPlan,
  StartedBy,
  UnplacedWork,
  WaitCause,
} from './records.ts';

/** What has become of a run that should start now. */
export type Begun =
  | { readonly type: 'started'; readonly runStamp: Stamp }
  /** Another run of the job has to end first. */
  | { readonly type: 'blocked' }
  | { readonly type: 'refused'; readonly reason: string };

/** A run that is about to begin. */
export interface NewRun {
  readonly job: JobName;
  readonly cause: Cause;
  readonly scheduledAtMs: WallMs;
  readonly stampAtNs: bigint;
  readonly nowNs: WallNs;
  readonly input?: RunInput;
  /** The series that the run continues, if it is a rerun on failed nodes. */
  readonly series?: SeriesSoFar;
  /** The parent runs that triggered this run. */
  readonly follows?: readonly ParentEnd[];
  /** See `OpenRun`. */
  readonly ignoresPauses?: boolean;
  /** The step of a rerun that starts this run. */
  readonly rerun?: RerunRef;
  /** The plan of a planned run, while a server may run an earlier release. */
  readonly plan?: RunPlan;
  /** Undefined for scheduled runs. */
  readonly startedBy?: StartedBy;
}

export const startedByParents = (parents: readonly ParentEnd[]): StartedBy => ({
  how: 'parents',
  who: '',
  parents: parents.map(({ job, runStamp, status }) => ({ job, runStamp, status })),
});

/** Begins a run whose first attempt has no node yet. */
export function openUnplacedRun(
  ledger: Ledger,
  planned: NewRun,
  waitsFor: WaitCause | null,
  out: Change[],
): Stamp | null {
  const { job: name, cause, scheduledAtMs, stampAtNs, nowNs, input, ignoresPauses, follows = [], rerun } = planned;
  const job = ledger.job(name);
  if (job === undefined) return null;
  const runStamp = ledger.allotStamp(stampAtNs);
  const sinceMs = wallMsOf(nowNs);
  const work: UnplacedWork = {
    stamp: runStamp,
    job: name,
    runStamp,
    attempt: 1,
    scheduledAtMs,
    cause,
    reason: cause === 'parent' ? 'child' : 'start',
    dueAtMs: sinceMs,
    // The input only contains a node if the run is part of a rerun. For other runs that begin without a node, it only
    // contains parameters.
    node: input?.node ?? null,
    waits: waitsFor === null ? null : { for: waitsFor, sinceMs },
  };
  const origins = follows.length === 0 ? undefined : originsAfter(ledger, job, follows, { job: name, runStamp });
  const run: OpenRun = { job: name, runStamp, scheduledAtMs, cause, pending: 1, succeeded: 0, failed: 0 };
  beginRun(ledger, job, {
    ...run,
    ...(input === undefined ? {} : { input }),
    ...(origins === undefined ? {} : { origins }),
    ...(ignoresPauses === undefined ? {} : { ignoresPauses }),
    ...(rerun === undefined ? {} : { rerun }),
    ...(planned.plan === undefined ? {} : { plan: planned.plan }),
    ...ledger.startedBy(planned.startedBy),
  });
  if (follows.length > 0) ledger.putRunParents(run, follows);
  out.push({ type: 'launchBegan', job: name, runStamp, cause, scheduledAtMs });
  openUnplacedWork(ledger, work, job, out);
  return runStamp;
}

/** Stores a new run and updates the job's number of unfinished runs. */
export function beginRun(ledger: Ledger, job: JobRecord, run: OpenRun): void {
  ledger.putOpenRun(run);
  ledger.putJob(changedJob(job, { openRuns: job.openRuns + 1 }));
  dropEarlierEnds(ledger, job, run);
}

/** Stores an attempt that has no node yet, and notifies the dispatcher. */
export function openUnplacedWork(ledger: Ledger, work: UnplacedWork, job: JobRecord, out: Change[]): void {
  ledger.putWork(work);
  out.push({
    type: 'workOpened',
    work,
    tags: neededTags(job),
    retry: retryPauses(job.retry),
    ...placementOf(job),
    ...poolOf(job),
    ...boundToNode(job, work, ledger.openRun(work.job, work.runStamp)),
    late: lateLaunches(job.catchup),
  });
}
