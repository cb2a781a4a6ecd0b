import type { WallMs } from '../../../common/units.ts';
import { wallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { sourceOf } from '../launch/purposes.ts';
import type { Work } from '../records.ts';
import type { NotDoneRun } from './records.ts';

/* Time settles no work, with one exception: a job without `latest_only` forgets its earlier due times after it has succeeded again. */

export const limits = {
  /** How long such due times stay listed after the success, in days. */
  earlierDueTimeDays: 7,
} as const;

/** The end of the year 9999. The API shows this time for work that doesn't expire. */
export const NEVER_MS = wallMs(253_402_300_799_000);

export const mayExpire = (job: Pick<JobRecord, 'latestOnly'>, purpose: Pick<Work, 'id' | 'eachCounts'>): boolean =>
  job.latestOnly === null && purpose.eachCounts !== true && sourceOf(purpose) === 'due_time';

export const expiryAfter = (successMs: WallMs): WallMs => wallMs(successMs + limits.earlierDueTimeDays * 86_400_000);

export type Expiring = Pick<NotDoneRun, 'recordedMs' | 'succeededAgainMs'> & {
  readonly purpose: Pick<Work, 'id' | 'eachCounts'>;
};

export const expiryOf = (
  job: Pick<JobRecord, 'latestOnly'> | undefined,
  { purpose, succeededAgainMs }: Expiring,
): WallMs =>
  job !== undefined && succeededAgainMs !== undefined && mayExpire(job, purpose)
    ? expiryAfter(succeededAgainMs)
    : NEVER_MS;
