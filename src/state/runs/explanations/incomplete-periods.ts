import { wallMsOfInstant } from '../../../common/units.ts';
import { readTime } from '../../../encoding/json-time.ts';

/* How the command line and the web interface say that an answer about a period is not complete. */

const NAMED_JOBS = 3;

/** The server doesn't count all jobs with deleted outputs, so the text has no number. */
export function describeDeletedOutputs(jobs: readonly string[]): string {
  const names = `${jobs.slice(0, NAMED_JOBS).join(', ')}${jobs.length > NAMED_JOBS ? ' and other jobs' : ''}`;
  return `Some outputs of ${names} from this period are no longer stored. To keep more, raise the job's retention`;
}

/** Results are deleted minutes after they expire, so a period of exactly their lifetime is complete, even if the request takes a moment. */
const GRACE_MS = 60_000;

interface Summary {
  readonly from: string;
  readonly stored_since: string | null;
}

function msOf(text: string): number {
  const read = readTime(text);
  return read.ok ? wallMsOfInstant(read.time.instant) : 0;
}

/** Returns the time before which results of the period may have expired. Null if none have. */
export const expiredBefore = ({ from, stored_since: since }: Summary): string | null =>
  since && msOf(since) - msOf(from) > GRACE_MS ? since : null;
