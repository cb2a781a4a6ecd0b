import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import type { JobName } from '../../../../src/common/units.ts';
import type { JobGroup } from '../../../../src/notifications/reported-problems.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { readJobsOfReruns } from '../../../../src/state/runs/storage/active-runs.ts';

/** The current states of jobs in groups. */
export interface JobStates {
  /** Jobs that are running, or that a rerun will start. */
  readonly running: ReadonlySet<JobName>;
  readonly disabled: ReadonlySet<JobName>;
}

/** Number of jobs whose state is read in one slice, which takes a few milliseconds. */
const STATES_PER_SLICE = 100;

/**
 * Reads the current states of the jobs in a report. They are not part of the report, which may be cached, because users
 * must see at once which jobs they have started.
 */
export function* readJobStates(
  state: Pick<StateReads, 'list' | 'scan' | 'job'>,
  groups: readonly JobGroup[],
): TimeSliced<JobStates> {
  const running = yield* readJobsOfReruns(state, ['waiting', 'running']);
  const disabled = new Set<JobName>();
  const names = groups.flatMap(({ jobs }) => jobs).map(({ job }) => job);
  for (const [index, name] of names.entries()) {
    if (index > 0 && index % STATES_PER_SLICE === 0) yield;
    const job = state.job(name);
    if (job === undefined || job.disabled) disabled.add(name);
    if (job !== undefined && job.openRuns > 0) running.add(name);
  }
  return { running, disabled };
}
