import { type JobName, type Stamp, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { neededTags } from '../nodes/targets.ts';
import { lateLaunches } from '../schedules/catchup.ts';
import { restartInterval } from '../schedules/interval-after-end.ts';
import { awaitsPool } from './capacity.ts';
import { parentBegan } from './chains/apply-after.ts';
import { boundToNode, placementOf, poolOf, retryPauses } from './launch-rules.ts';
import { isPlanned } from './plan-ledger.ts';
import { forPlan, forRequest } from './purposes.ts';
import type { RunParent, RunPurpose } from './records.ts';
import {
  type Cause,
  type LateStartCause,
  newRun,
  type ParentEnd,
  type RerunRef,
  type Run,
  type RunInput,
  type RunPlan,
  type RunSeries,
  type StartedBy,
  type UnplacedWork,
  type WaitCause,
} from './records.ts';
import { isTrialRun } from './runs.ts';

/** A run that is about to begin. */
export interface NewRun {
  readonly job: JobName;
  readonly cause: Cause;
  readonly scheduledAtMs: WallMs;
  readonly stampAtNs: bigint;
  readonly nowNs: WallNs;
  readonly input?: RunInput;
  /** The series that the run continues, if it is a rerun on failed nodes. */
  readonly series?: RunSeries;
  /** The parent runs that triggered this run. */
  readonly follows?: readonly (RunParent & Partial<ParentEnd>)[];
  /** By default, a scheduled run is for its due time, and any other run for itself. */
  readonly purpose?: RunPurpose | undefined;
  readonly key?: string | undefined;
  /** See `Run`. */
  readonly ignoresPauses?: boolean;
  /** The step of a rerun that starts this run. */
  readonly rerun?: RerunRef;
  readonly plan?: RunPlan;
  /** Undefined for scheduled runs. */
  readonly startedBy?: StartedBy;
  readonly waitedFor?: LateStartCause;
}

export const startedByParents = (parents: readonly RunParent[]): StartedBy => ({
  how: 'parents',
  who: '',
  parents: parents.map(({ job, runStamp, status }) => ({ job, runStamp, status })),
});

/** Begins a run whose first attempt has no node yet. */
export function openUnplacedRun(ledger: Ledger, planned: NewRun, given: WaitCause | null, out: Change[]): Stamp | null {
  const { job: name, cause, scheduledAtMs, stampAtNs, nowNs, input } = planned;
  const job = ledger.job(name);
  if (job === undefined) return null;
  const runStamp = ledger.allotStamp(stampAtNs);
  const sinceMs = wallMsOf(nowNs);
  // The end of a parent frees a place in its pool. A child can only get it by its priority if it is in the queue by then.
  const isQueued = cause === 'parent' && awaitsPool(ledger, job);
  const waitsFor = given ?? (isQueued ? 'pool' : null);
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
  beginRun(ledger, job, planned, runStamp, 1, out);
  openUnplacedWork(ledger, work, job, out);
  return runStamp;
}

/** Stores a new run with this number of pending attempts, and updates the job's number of unfinished runs. */
export function beginRun(
  ledger: Ledger,
  job: JobRecord,
  given: NewRun,
  runStamp: Stamp,
  pending: number,
  out: Change[],
): void {
  const { cause, scheduledAtMs, input, startedBy, ignoresPauses, rerun, plan, series, waitedFor } = given;
  const plain = newRun(job.name, runStamp, scheduledAtMs, cause, pending);
  const purpose = choosePurpose(job, given, runStamp);
  const details = { input, startedBy, purpose, ignoresPauses, rerun, plan, series, waitedFor };
  const set = Object.entries(details).filter(([, value]) => value !== undefined);
  const run = set.length === 0 ? plain : { ...plain, ...Object.fromEntries(set) };
  ledger.runs.add(run);
  if (isPlanned(run)) ledger.runs.plans.begun(run);
  restartInterval(
    ledger,
    ledger.changeProgress(job, {
      openRuns: job.openRuns + 1,
      oldestOpenRun: job.openRuns === 0 ? runStamp : job.oldestOpenRun,
      blocked: job.blocked !== null && purpose?.forMs === job.blocked.forMs ? null : job.blocked,
    }),
    wallMsOf(given.nowNs),
    out,
  );
  if (purpose !== undefined && job.dependentJobs !== null && ledger.followers > 0)
    parentBegan(ledger, job, purpose, wallMsOf(given.nowNs));
  out.push({ type: 'launchBegan', job: job.name, runStamp, cause, scheduledAtMs });
}

/** Undefined if `purposeOf` can derive it, so that most scheduled runs don't store it. */
function choosePurpose({ dependentJobs }: JobRecord, given: NewRun, runStamp: Stamp): RunPurpose | undefined {
  const { cause, purpose, scheduledAtMs, plan, key } = given;
  if (isTrialRun(given) || (cause === 'schedule' && dependentJobs === null)) return undefined;
  return purpose ?? (plan === undefined ? forRequest(scheduledAtMs, runStamp, key) : forPlan(scheduledAtMs, plan));
}

/** Stores an attempt that has no node yet, and notifies the dispatcher. */
export function openUnplacedWork(ledger: Ledger, work: UnplacedWork, job: JobRecord, out: Change[]): void {
  ledger.putWork(work);
  out.push({ type: 'workOpened', ...waitingWorkOf(work, job, ledger.runs.open(work)) });
}

/** Returns what the dispatcher needs to know about an attempt that has no node yet. */
export const waitingWorkOf = (work: UnplacedWork, job: JobRecord | undefined, run: Run | undefined) => ({
  work,
  tags: job === undefined ? null : neededTags(job),
  retry: retryPauses(job?.retry ?? null),
  ...placementOf(job),
  ...poolOf(job),
  ...boundToNode(job, work, run),
  late: lateLaunches(job?.catchup ?? null),
});
