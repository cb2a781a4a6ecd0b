import { oncePerKey } from '../../../src/common/caches.ts';
import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName, Stamp } from '../../../src/common/units.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { scanInSlices } from '../../../src/state/machine/table-slices.ts';
import { ignoresPauses } from '../../../src/state/pauses/pause-rules.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { holdsPlansOf } from '../../../src/state/runs/planned/plan-holds.ts';
import { jobsWithPlans } from '../../../src/state/runs/planned/plan-lists.ts';
import { isPlanned } from '../../../src/state/runs/planned/planned-record.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { JOBS_PER_SLICE } from '../../../src/state/runs/storage/active-runs.ts';
import { hasAnyAttempt } from '../../../src/state/runs/timing/held-work.ts';
import { countPlans } from '../runs/remaining-work.ts';

/** Reading this many records takes a few milliseconds. */
const RECORDS_PER_SLICE = 500;

/** Returns the jobs that were due during these pauses, or whose deliveries wait for their end. */
export function* readPausedJobs(
  state: Pick<StateReads, 'pausedJobs'>,
  pauses: readonly SchedulePause[],
): TimeSliced<ReadonlySet<JobName>> {
  const names = new Set<JobName>();
  for (const { id } of pauses) {
    let after: string | undefined = '';
    while (after !== undefined) {
      const slice = state.pausedJobs(id, after, RECORDS_PER_SLICE);
      for (const { job } of slice) names.add(job);
      after = slice[RECORDS_PER_SLICE - 1]?.job;
      yield;
    }
  }
  return names;
}

/** Counts the deliveries that wait for the end of a pause, at the jobs that have received them or at their children. */
export function* countHeldDeliveries(
  state: Pick<StateReads, 'pausedJobs' | 'get'>,
  pause: SchedulePause,
  isVisible: (job: JobName) => boolean,
): TimeSliced<number> {
  const jobs = yield* readPausedJobs(state, [pause]);
  let count = 0;
  for (const [at, job] of [...jobs].entries()) {
    if (isVisible(job)) count += state.get('progress', job)?.heldDeliveries ?? 0;
    if (at % RECORDS_PER_SLICE === RECORDS_PER_SLICE - 1) yield;
  }
  return count;
}

/** Counts the planned runs of a pause's jobs that have yet to start, or to be retried. */
export function* countPlannedRuns(
  state: StateReads,
  { selector, fromMs }: Pick<SchedulePause, 'selector' | 'fromMs'>,
  otherPauses: readonly SchedulePause[] = [],
): TimeSliced<number> {
  const isSelected = oncePerKey((name: JobName) => {
    const job = state.job(name);
    return job !== undefined && selectsJob(selector, job) && !otherPauses.some((other) => holdsPlansOf(other, job));
  });
  const open = new Set<Stamp>();
  for (const slice of scanInSlices(state, 'work', '', RECORDS_PER_SLICE)) {
    for (const { job, runStamp, cause } of slice)
      if (cause === 'manual' && isSelected(job) && isPlanned(state.get('runs', keyOfRun(job, runStamp))))
        open.add(runStamp);
    if (slice.length === RECORDS_PER_SLICE) yield;
  }
  let count = open.size;
  const seen = new Set<JobName>();
  for (const job of jobsWithPlans(state)) {
    if (seen.has(job)) continue;
    seen.add(job);
    if (seen.size % JOBS_PER_SLICE === 0) yield;
    if (!isSelected(job)) continue;
    const { waiting, later } = yield* countPlans(state, job, fromMs);
    count += waiting + later;
  }
  return count;
}

/** Counts the runs of some jobs that are held. A new pause only holds those that people have `requested`, and skips the others. */
export function* countHeldRuns(
  state: StateReads,
  { selector }: Pick<SchedulePause, 'selector'>,
  which: 'all' | 'requested',
): TimeSliced<number> {
  const held = new Set<Stamp>();
  for (const slice of scanInSlices(state, 'work', '', RECORDS_PER_SLICE)) {
    for (const { job: name, runStamp, cause } of slice) {
      const run =
        cause === 'schedule' && which === 'requested' ? undefined : state.get('runs', keyOfRun(name, runStamp));
      if (run === undefined || hasAnyAttempt(run)) continue;
      const mayBeHeld = run.turn !== undefined || run.startedBy?.how === 'request';
      const job = mayBeHeld && (which === 'all' || ignoresPauses(run)) ? state.job(name) : undefined;
      if (job !== undefined && selectsJob(selector, job)) held.add(runStamp);
    }
    if (slice.length === RECORDS_PER_SLICE) yield;
  }
  return held.size;
}

/** Returns the IDs of the other pauses that select some jobs of this one. */
export function* findOverlappingPauses(state: StateReads, pause: SchedulePause): TimeSliced<readonly string[]> {
  const others = state.list('schedulePauses').filter(({ id, isEnded }) => id !== pause.id && !isEnded);
  const found = new Set<string>();
  for (const jobs of others.length === 0 ? [] : scanInSlices(state, 'jobs', '', RECORDS_PER_SLICE)) {
    const own = jobs.filter((job) => selectsJob(pause.selector, job));
    for (const { id, selector } of others) if (own.some((job) => selectsJob(selector, job))) found.add(id);
    if (found.size === others.length) break;
    if (jobs.length === RECORDS_PER_SLICE) yield;
  }
  return [...found];
}
