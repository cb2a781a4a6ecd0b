import type { Instant } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { dueTimesByHand } from '../../support/observer/due-times.ts';
import { zoneAheadByAnHour } from './jobs.ts';

interface Known {
  readonly schedule: string;
  readonly anchorMs: number;
  readonly sinceMs: number;
  untilMs: number;
  readonly timesMs: number[];
}

const hourMs = 3_600_000;

/**
 * The due times of each job since its schedule took effect. They are computed without the schedule code of the product
 * (P8), and cached, because they are needed after every event.
 */
export class DueTimes {
  readonly #known = new Map<string, Known>();

  /** In ascending order. Some may be after `untilMs`. */
  of(job: JobRecord, untilMs: number): readonly number[] {
    const { name, schedule, anchorMs, effectiveFromMs: sinceMs } = job;
    if (schedule === '@manually') return [];
    let known = this.#known.get(name);
    if (known?.schedule !== schedule || known.anchorMs !== anchorMs || known.sinceMs !== sinceMs) {
      known = { schedule, anchorMs, sinceMs, untilMs: sinceMs, timesMs: [] };
      this.#known.set(name, known);
    }
    if (untilMs > known.untilMs) {
      known.timesMs.push(...dueBetween(job, known.untilMs + 1, untilMs));
      known.untilMs = untilMs;
    }
    return known.timesMs;
  }
}

function dueBetween(job: JobRecord, fromMs: number, toMs: number): number[] {
  const { schedule, anchorMs, effectiveFromMs: sinceMs, timezone, startsAt, expiresAt } = job;
  // Schedules refer to the local time of their time zone.
  const aheadMs = timezone === zoneAheadByAnHour ? hourMs : 0;
  const firstMs = Math.max(fromMs, msOf(startsAt) ?? 0);
  const lastMs = Math.min(toMs, msOf(expiresAt) ?? Number.POSITIVE_INFINITY);
  const found = dueTimesByHand(schedule, firstMs + aheadMs, lastMs + aheadMs, anchorMs, sinceMs);
  return aheadMs === 0 ? found : found.map((dueMs) => dueMs - aheadMs);
}

const msOf = (instant: Instant | null): number | null => (instant === null ? null : instant[0] * 1000);
