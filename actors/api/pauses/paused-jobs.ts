import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';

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
