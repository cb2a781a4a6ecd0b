import { attemptIdOf, type WallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { AttemptRecord, UnplacedWork } from '../records.ts';

/** A retry of a failed attempt that is still to come. */
export interface NextAttempt {
  readonly attempt: number;
  /** Number of attempts that the job allows. */
  readonly attempts: number;
  readonly atMs: WallMs;
}

/** Returns the retry for which this work waits. Null if it isn't a retry, or if it also waits for something else. */
export function nextAttemptOf(
  { reason, waits, attempt, dueAtMs }: UnplacedWork,
  job: Pick<JobRecord, 'retries'> | undefined,
  nowMs: WallMs,
): NextAttempt | null {
  if (reason !== 'retry' || waits !== null || dueAtMs <= nowMs) return null;
  return { attempt, attempts: Math.max(attempt, (job?.retries ?? 0) + 1), atMs: dueAtMs };
}

/** Whether this work is the next attempt of the attempt. */
export const isNextAttempt = ({ repeats }: UnplacedWork, { stamp, node }: AttemptRecord): boolean =>
  repeats === attemptIdOf(stamp, node);

/** Describes a failed attempt with a retry that is still to come: `failed; attempt 2 of 3 starts at 14:16`. */
export const describeNextAttempt = (
  { attempt, attempts, atMs }: NextAttempt,
  timeOf: (atMs: WallMs) => string,
): string => `failed; attempt ${attempt} of ${attempts} starts at ${timeOf(atMs)}`;
