import { type Instant, type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { because, type Reason } from '../reasons/reasons.ts';

/* Only this file compares `starts_at` and `expires_at` with other times. */

interface Limited {
  readonly startsAt?: Instant | null;
  readonly expiresAt?: Instant | null;
}

/** Returns the first and the last millisecond in which a job can be due. Without these keys, they are 0 and infinity. */
export function periodOf({ startsAt, expiresAt }: Limited): { readonly firstMs: WallMs; readonly lastMs: number } {
  return {
    firstMs: startsAt == null ? wallMs(0) : wallMsOfInstant(startsAt),
    lastMs: expiresAt == null ? Number.POSITIVE_INFINITY : expiresAt[0] * 1_000 + Math.floor(expiresAt[1] / 1_000_000),
  };
}

export const hasExpired = (job: Limited, atMs: number): boolean => atMs > periodOf(job).lastMs;

/** Returns a reason if this time is before the job's `starts_at` or after its `expires_at`. */
export function findPeriodReason(job: Limited, atMs: WallMs): Reason | null {
  if (atMs < periodOf(job).firstMs) return because('not_yet_valid');
  return hasExpired(job, atMs) ? because('expired') : null;
}
