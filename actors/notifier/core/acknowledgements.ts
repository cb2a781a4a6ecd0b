import type { JobName, WallMs } from '../../../src/common/units.ts';
import { problemId } from '../../../src/notifications/problem-causes.ts';
import type { ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import type { Acknowledgement } from '../../../src/state/problems/records.ts';

/**
 * Returns when a user has acknowledged a problem of a job. Null if nobody has, or if the acknowledgement has expired.
 */
export type FindAcknowledgement = (job: JobName, event: ReportedEvent, causeKey: string) => WallMs | null;

const failure: readonly ReportedEvent[] = ['failure', 'overdue', 'deadline'];
const missed: readonly ReportedEvent[] = ['missed', 'not_run', 'late', 'overdue', 'deadline'];

/** The events that report a problem with a certain state. */
const eventsOf: Readonly<Record<string, readonly ReportedEvent[]>> = {
  failed: failure,
  partially_failed: failure,
  lost: failure,
  missed,
  late: missed,
  never_runs: missed,
  runs_twice: [],
  slow: ['slow', 'overdue', 'deadline'],
};

const idsOfFailure = (causeKey: string): readonly string[] =>
  ['failed', 'partially_failed', 'lost'].map((state) => problemId(`${state} ${causeKey}`));

/** `hasSucceeded`: whether the job, as it is defined, has succeeded after this time. */
export function findAcknowledgements(
  all: readonly Acknowledgement[],
  nowMs: WallMs,
  hasSucceeded: (job: JobName, sinceMs: WallMs) => boolean,
): FindAcknowledgement {
  const newestFirst = all.toReversed().map((one) => ({ ...one, names: new Set(one.names ?? []) }));
  return (job, event, causeKey) => {
    const reopened = new Set<string>();
    for (const { cause, prefix, jobs, state = '', names, atMs, untilMs } of newestFirst) {
      if (!job.startsWith(prefix) || reopened.has(cause)) continue;
      if (jobs === 0) reopened.add(cause);
      const isSameCause = missed.includes(event) || idsOfFailure(causeKey).includes(cause);
      // Acknowledgements of earlier releases, and those of very many jobs, don't contain the names of the jobs.
      const isIncluded = names.size > 0 ? names.has(job) && eventsOf[state]?.includes(event) : isSameCause;
      if (jobs === 0 || isIncluded !== true || (untilMs !== null && nowMs >= untilMs)) continue;
      // If the job fails for another reason, this is still the same problem, unless it has succeeded in the meantime.
      if ((untilMs !== null && isSameCause) || !hasSucceeded(job, atMs)) return atMs;
    }
    return null;
  };
}
