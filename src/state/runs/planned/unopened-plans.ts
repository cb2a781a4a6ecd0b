import { mapInSlices, type TimeSliced } from '../../../common/time-slices.ts';
import type { JobName, WallMs } from '../../../common/units.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { runLimits } from '../limits.ts';
import type { UnplacedWork } from '../records.ts';
import { firstAllowedMs, openingsOf, type ZoneRules } from '../timing/may-start.ts';
import { hasJob } from './find-plan.ts';
import { countPlansUntil, countSleepers } from './plan-counts.ts';
import { countUpcoming, jobsWithSleepers, sleepingAttempts } from './plan-lists.ts';

/* The planned runs that are due or sleep before a retry, but aren't open. The table `work` has no attempts for them. */

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** Reading this many jobs or retries takes a few milliseconds. */
const ITEMS_PER_SLICE = 100;

/** Runs of one job that wait for the same thing. */
export interface Backlog {
  readonly job: JobName;
  readonly runs: number;
  readonly firstDueMs: WallMs;
  /** An attempt that waits for this too. Undefined if none is opened until a node has room for it. */
  readonly like: UnplacedWork | undefined;
  /** Set if they are due, but the hours of the job are closed. */
  readonly awaitsHours?: true;
}

/** Counts these runs without reading them, apart from those that a pause holds. `open`: the waiting attempts of all jobs, by due time. */
export function* readBacklog(
  reads: Reads & Pick<StateReads, 'job'>,
  zones: ZoneRules,
  open: readonly UnplacedWork[],
  nowMs: WallMs,
): TimeSliced<readonly Backlog[]> {
  const sleepers = yield* mapInSlices(jobsWithSleepers(reads), ITEMS_PER_SLICE, (job) => {
    const [like] = sleepingAttempts(reads, job);
    return like === undefined ? [] : [{ job, like, firstDueMs: like.dueAtMs, runs: countSleepers(reads, job) }];
  });
  const backlog: Backlog[] = sleepers.flat();
  const firstRuns = yield* mapInSlices(countUpcoming(reads, null), ITEMS_PER_SLICE, ([first]) => first);
  const overdue = firstRuns.filter(({ scheduledAtMs }) => nowMs - scheduledAtMs > runLimits.lateStartThresholdMs);
  for (const first of overdue) {
    const { job, plan, scheduledAtMs } = first;
    const isHeld = reads.get('planHolds', plan.jobId)?.releasedMs === null;
    if (!isHeld && hasJob(reads, first)) {
      const like = open.findLast((work) => work.job === job && work.waits !== null);
      const runs = yield* countPlansUntil(reads, plan.jobId, nowMs);
      const stored = reads.job(job);
      const isClosed = stored !== undefined && firstAllowedMs(openingsOf(zones, stored), nowMs) > nowMs;
      backlog.push({ job, like, firstDueMs: scheduledAtMs, runs, ...(isClosed && { awaitsHours: true }) });
    }
    yield;
  }
  return backlog;
}

/** Returns a page of the sleeping retries, which are sorted by job and then by their time, and the number of all. */
export function* readSleepers(
  reads: Reads,
  isWanted: (job: JobName) => boolean,
  { start, end }: { readonly start: number; readonly end: number },
): TimeSliced<{ readonly total: number; readonly retries: readonly UnplacedWork[] }> {
  const counts = yield* mapInSlices(jobsWithSleepers(reads), ITEMS_PER_SLICE, (job) => ({
    job,
    runs: isWanted(job) ? countSleepers(reads, job) : 0,
  }));
  const retries: UnplacedWork[] = [];
  let total = 0;
  for (const { job, runs } of counts) {
    const skipped = Math.max(0, start - total);
    total += runs;
    if (skipped >= runs || retries.length >= end - start) continue;
    for (const retry of sleepingAttempts(reads, job, skipped)) {
      retries.push(retry);
      if (retries.length === end - start) break;
      if (retries.length % ITEMS_PER_SLICE === 0) yield;
    }
  }
  return { total, retries };
}
