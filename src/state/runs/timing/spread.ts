import type { WallMs } from '../../../common/units.ts';
import type { Openings } from '../../../schedule/hours/opening.ts';
import type { JobRecord } from '../../jobs/records.ts';

/* `H` keeps the hosts of a job apart. Instances that were held back keep their order and distances when they are released. */

export const limits = {
  /** Longest time over which they are spread. */
  spreadMs: 3_600_000,
} as const;

/** The last instance must not start at the very end of the opening, or just before it is due again. */
const USABLE_SHARE = 0.9;

export const hasHashedTimes = ({ schedule }: Pick<JobRecord, 'schedule'>): boolean => /\bH\b/.test(schedule);

export interface Spread {
  /** The first and the last due time of the instances. */
  readonly firstMs: number;
  readonly lastMs: number;
  readonly releasedMs: WallMs;
  /** The next due time of the last instance, if it has one. */
  readonly nextMs: number | undefined;
  readonly openings: Openings | null;
}

export function spreadStartMs({ firstMs, lastMs, releasedMs, nextMs, openings }: Spread, dueMs: number): number {
  const ends = [nextMs ?? 0, openings?.(releasedMs).untilMs ?? 0];
  const limitMs = Math.min(...ends.filter((atMs) => atMs > releasedMs));
  const widthMs = lastMs - firstMs;
  const roomMs = Math.max(0, Math.min(widthMs, limits.spreadMs, USABLE_SHARE * (limitMs - releasedMs)));
  const share = widthMs === 0 ? 0 : Math.min(1, Math.max(0, (dueMs - firstMs) / widthMs));
  return releasedMs + Math.round(share * roomMs);
}
