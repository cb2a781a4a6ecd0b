import type { WallMs } from '../../../common/units.ts';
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
  /** The end of the opening or, if that is earlier, the next due time of the last instance. */
  readonly limitMs: number;
}

export function spreadStartMs({ firstMs, lastMs, releasedMs, limitMs }: Spread, dueMs: number): number {
  const widthMs = lastMs - firstMs;
  const roomMs = Math.max(0, Math.min(widthMs, limits.spreadMs, USABLE_SHARE * (limitMs - releasedMs)));
  const share = widthMs === 0 ? 0 : Math.min(1, Math.max(0, (dueMs - firstMs) / widthMs));
  return releasedMs + Math.round(share * roomMs);
}
