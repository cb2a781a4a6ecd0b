import type { TimeSliced } from '../../../common/time-slices.ts';
import type { JobName } from '../../../common/units.ts';
import { type Stamp, type WallMs, wallMs } from '../../../common/units.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { allUndoneTotals, undoneTotalsOf } from '../not-done/undone-plans.ts';
import { keyOfRun, type UnplacedWork } from '../records.ts';
import { firstAllowedMs, openingsOf, type ZoneRules } from '../timing/may-start.ts';
import { firstKeys, hasJob } from './find-plan.ts';
import { countPlansUntil, countSleepers, firstPlanDueMs } from './plan-counts.ts';
import { heldUntilMs } from './plan-holds.ts';
import { allBegun } from './plan-keys.ts';
import { anyPlanOf, jobsWithDuePlans, jobsWithSleepers } from './plan-lists.ts';
import { isPlanned } from './planned-record.ts';

/** The planned runs of a job that haven't done their work, although their time has come. */
export interface PlanBacklog {
  /** Number of runs that are due or wait for a retry, and of those that are not done. */
  readonly waiting: number;
  readonly notDone: number;
  /** Since when one of them could have started. Null if none could, for example because a pause or the hours hold them. */
  readonly dueSinceMs: WallMs | null;
}

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** Reading this many runs takes a few milliseconds. */
const RUNS_PER_SLICE = 200;
const JOBS_PER_SLICE = 20;

/** Returns the backlog of each job that has one. `work`: the waiting attempts of all open runs. */
export function* readPlanBacklogs(
  reads: Reads & Pick<StateReads, 'job'>,
  zones: ZoneRules,
  work: readonly UnplacedWork[],
  nowMs: WallMs,
): TimeSliced<ReadonlyMap<JobName, PlanBacklog>> {
  const open = yield* readOpenPlans(reads, work);
  const jobs = new Set([...open.keys(), ...jobsWithSleepers(reads), ...allUndoneTotals(reads).map(({ job }) => job)]);
  for (const jobId of jobsWithDuePlans(reads, 0, nowMs)) {
    const run = anyPlanOf(reads, jobId);
    if (run !== undefined && hasJob(reads, run)) jobs.add(run.job);
  }
  const backlogs = new Map<JobName, PlanBacklog>();
  for (const job of jobs) {
    const jobId = reads.get('jobIds', job) ?? '';
    const times = [...(open.get(job)?.values() ?? [])];
    const waiting = times.length + countSleepers(reads, job) + (yield* countPlansUntil(reads, jobId, nowMs));
    const firstMs = times.reduce((first, atMs) => Math.min(first, atMs), firstPlanDueMs(reads, jobId));
    const freeMs = Math.max(firstMs, heldUntilMs(reads, { jobId }));
    const stored = freeMs <= nowMs ? reads.job(job) : undefined;
    const sinceMs = stored === undefined ? freeMs : firstAllowedMs(openingsOf(zones, stored), freeMs);
    backlogs.set(job, {
      waiting,
      notDone: undoneTotalsOf(reads, job).runs,
      dueSinceMs: sinceMs <= nowMs ? wallMs(sinceMs) : null,
    });
    if (backlogs.size % JOBS_PER_SLICE === 0) yield;
  }
  return backlogs;
}

/** Returns for each job when its open planned runs are due for their next attempt. */
function* readOpenPlans(
  reads: Reads,
  work: readonly UnplacedWork[],
): TimeSliced<ReadonlyMap<JobName, ReadonlyMap<Stamp, number>>> {
  const open = new Map<JobName, Map<Stamp, number>>();
  for (const [at, { job, runStamp, reason, scheduledAtMs, dueAtMs, heldUntilMs }] of work
    .filter(({ cause }) => cause === 'manual')
    .entries()) {
    if (at % RUNS_PER_SLICE === RUNS_PER_SLICE - 1) yield;
    if (!isPlanned(reads.get('runs', keyOfRun(job, runStamp)))) continue;
    const times = open.get(job) ?? new Map<Stamp, number>();
    times.set(runStamp, isFirstAttempt(reason) ? (heldUntilMs ?? scheduledAtMs) : dueAtMs);
    open.set(job, times);
  }
  return open;
}

export const hasOpenPlans = (reads: Reads): boolean => firstKeys(reads, 'planIndex', allBegun, 1).length > 0;
