import type { WallMs } from '../../common/units.ts';
import type { PoolRecord } from './records.ts';

/*
 * A pool with a rate stores when its last attempt has started. The state decides this, so each leader continues where the
 * previous one has stopped.
 */

const periodsMs: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

const ratePattern = /^([1-9][0-9]{0,5})\/([1-9][0-9]{0,2})?([smhd])$/;

export const rateError = (rate: string): string | null =>
  ratePattern.test(rate)
    ? null
    : 'rate must be a number of attempts per period, such as 5/s, 100/m or 1000/h. Periods can also be days or multiples: 1000/d, 40/10s';

/**
 * Each start takes a write to the log, so it comes a little later than it may. Waiting attempts make up for a delay of this
 * length, or of this share of the period if that is less. Otherwise, the disk would limit the rate.
 */
const CATCH_UP_MS = 250;
/** On a busy host, the first call of a burst can reach its application this much later than the following ones. */
const TRAVEL_MS = 1_750;
const CATCH_UP_SHARE = 1 / 25;

/**
 * The interval leaves room for catching up, and for the way to the node, so that no period has more starts than
 * the rate allows.
 */
export function paceOf(rate: string): { readonly intervalUs: number; readonly catchUpUs: number } {
  const [, starts = '1', units = '1', unit = ''] = ratePattern.exec(rate) ?? [];
  const periodMs = Number(units) * (periodsMs[unit] ?? 0);
  const catchUpMs = Math.min(CATCH_UP_MS, periodMs * CATCH_UP_SHARE);
  const travelMs = Math.min(TRAVEL_MS, periodMs * CATCH_UP_SHARE);
  return {
    intervalUs: Math.ceil(((periodMs + catchUpMs + travelMs) * 1_000) / Number(starts)),
    catchUpUs: catchUpMs * 1_000,
  };
}

/** Returns how long it takes until the next attempt may start. It is at most one interval, even after a clock was set back. */
export function nextStartInMs({ rate, lastStartUs = 0 }: PoolRecord, nowMs: WallMs): number {
  if (rate === undefined) return 0;
  const passedUs = Math.max(0, nowMs * 1_000 - lastStartUs);
  return Math.max(0, Math.ceil((paceOf(rate).intervalUs - passedUs) / 1_000));
}

export const isClockSetBack = ({ lastStartUs = 0 }: PoolRecord, nowMs: WallMs): boolean => lastStartUs > nowMs * 1_000;

/** Returns how many waiting attempts may start now. */
export function allowedStarts(pool: PoolRecord, nowMs: WallMs): number {
  if (pool.rate === undefined) return Number.POSITIVE_INFINITY;
  const { lastStartUs = 0 } = withStart(pool, nowMs, true);
  return Math.max(0, 1 + Math.floor((nowMs * 1_000 - lastStartUs) / paceOf(pool.rate).intervalUs));
}

export function withStart(pool: PoolRecord, nowMs: WallMs, hasQueue: boolean): PoolRecord {
  const { rate, lastStartUs = 0 } = pool;
  if (rate === undefined) return pool;
  const { intervalUs, catchUpUs } = paceOf(rate);
  return { ...pool, lastStartUs: Math.max(lastStartUs + intervalUs, nowMs * 1_000 - (hasQueue ? catchUpUs : 0)) };
}
