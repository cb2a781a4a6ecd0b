import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import { readBacklog } from '../../../src/state/runs/planned/unopened-plans.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import type { Services } from '../server/services.ts';

/** The work that is running or waiting at the moment. */
export interface Activity {
  /** Jobs that have an open run, or will be started by a rerun. */
  readonly jobs: ReadonlySet<JobName>;
  readonly running: readonly AttemptRecord[];
  /** Jobs that have an attempt on a node. */
  readonly executing: ReadonlySet<JobName>;
  /**
   * Number of attempts that are running (`running`), wait for capacity (`slot`), wait for a retry (`retry`), or wait
   * for the end of the previous run (`previous`).
   */
  readonly counts: Readonly<Record<'running' | 'slot' | 'retry' | 'previous', number>>;
}

/** Number of jobs to read in one slice. */
const JOBS_PER_SLICE = 500;

/**
 * Finds out which work is running or waiting at the moment, and passes the result to `done`, immediately or later.
 * `isCounted` decides which jobs are counted.
 */
export function readActivity(
  services: Pick<Services, 'state' | 'rules' | 'activeWork' | 'nowMs' | 'after'>,
  isCounted: (job: JobName) => boolean,
  done: (activity: Activity) => void,
): void {
  const { activeWork, after } = services;
  activeWork.running(({ attempts: running }) =>
    activeWork.waiting(null, (waiting) =>
      activeWork.busyJobs((jobs) => runInSlices(activityOf(services, jobs, running, waiting, isCounted), after, done)),
    ),
  );
}

function* activityOf(
  { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  jobs: ReadonlySet<JobName>,
  running: readonly AttemptRecord[],
  waiting: readonly UnplacedWork[],
  isCounted: (job: JobName) => boolean,
): TimeSliced<Activity> {
  const counts = { running: 0, slot: 0, retry: 0, previous: 0 };
  for (const [index, work] of [...running, ...waiting].entries()) {
    const kind = 'waits' in work ? awaitedBy(work) : 'running';
    if (kind !== null && isCounted(work.job)) counts[kind] += 1;
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  for (const { job, like, runs, awaitsHours } of yield* readBacklog(state, rules, waiting, nowMs())) {
    if (awaitsHours) continue;
    const kind = like === undefined ? 'slot' : awaitedBy(like);
    if (kind !== null && isCounted(job)) counts[kind] += runs;
  }
  return { jobs, running, executing: new Set(running.map(({ job }) => job)), counts };
}

/** Returns what the waiting attempt needs before it can start. Null if it only waits until a node has been chosen. */
function awaitedBy({ waits, reason, awaits }: UnplacedWork): 'slot' | 'retry' | 'previous' | null {
  if (awaits === 'turn') return 'previous';
  if (waits === null) return reason === 'retry' ? 'retry' : null;
  return waits.for === 'queue' || waits.for === 'replace' || waits.isTurn ? 'previous' : 'slot';
}
