import { ownZoneOf } from '../../schedule/own-zone.ts';
import type { Zone } from '../../state/schedules/local-time.ts';
import { dateFormat } from './formats.ts';

/** Returns the UTC offset of a time zone in ms, positive east of Greenwich. */
export function offsetMs(atMs: number, timeZone: string): number {
  const parts = dateFormat({ timeZone, timeZoneName: 'longOffset' }, 'en-US').formatToParts(atMs);
  const text = parts.find(({ type }) => type === 'timeZoneName')?.value ?? '';
  const [, sign, hours = '0', minutes = '0', seconds = '0'] = /GMT([+-])(\d+):(\d+)(?::(\d+))?/.exec(text) ?? [];
  const size = (Number(hours) * 60 + Number(minutes)) * 60_000 + Number(seconds) * 1_000;
  return sign === '-' ? -size : size;
}

/** Returns the UTC offset with which the server has written a time, in ms. */
export const writtenOffsetMs = (time: string): number =>
  Date.parse(`${time.slice(0, 19)}Z`) - Math.floor(Date.parse(time) / 1_000) * 1_000;

/** Formats a time as the server has written it, in the zone of its job. The browser may have older rules for that zone. */
export const asWritten = (time: string, options: Intl.DateTimeFormatOptions): string =>
  dateFormat({ ...options, timeZone: 'UTC' }).format(Date.parse(time) + writtenOffsetMs(time));

export const ownZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Chromium only lists these zones by their former names, such as Asia/Calcutta, under which few people look for them. */
const renamedZones = [
  'America/Nuuk',
  'Asia/Ho_Chi_Minh',
  'Asia/Kathmandu',
  'Asia/Kolkata',
  'Asia/Yangon',
  'Europe/Kyiv',
];

/** Returns the time zones that users can select, beginning with the most likely ones. */
export const listZones = (): readonly string[] => [
  ...new Set([ownZone, 'UTC', ...[...Intl.supportedValuesOf('timeZone'), ...renamedZones].sort()]),
];

interface Timed {
  readonly schedule: string;
  readonly timezone: string;
  readonly parent_job: string;
  readonly next: string;
}

/**
 * Returns the time zone of a job, or an empty string if its local time is the same as in the browser. `clusterZone` is
 * empty while it isn't known.
 */
export function zoneLabel({ schedule, timezone, parent_job: parent, next }: Timed, clusterZone = ''): string {
  if (parent !== '' || !/^(?:[\d*~H]|@(?:yearly|annually|monthly|weekly|daily|midnight))/.test(schedule)) return '';
  const zone = timezone || clusterZone;
  return foreignZone(zone, Date.parse(next) > 0 ? Date.parse(next) : Date.now());
}

/** Returns the zone, or an empty string if it is unknown, or its local time is the same as in the browser. */
export const foreignZone = (zone: string, atMs = Date.now()): string =>
  zone === '' || !isZone(zone) || offsetMs(atMs, zone) === offsetMs(atMs, ownZone) ? '' : zone;

export interface ClockChange {
  readonly atMs: number;
  /** By how much the clocks change, in ms. Negative if they are set back. */
  readonly byMs: number;
}

/**
 * Returns when and by how much the UTC offset changes between two times. Null if it doesn't change. The times must be
 * less than half a year apart, because two changes could cancel each other out.
 */
export function clockChange(fromMs: number, toMs: number, timeZone: string): ClockChange | null {
  const before = offsetMs(fromMs, timeZone);
  const byMs = offsetMs(toMs, timeZone) - before;
  if (byMs === 0) return null;
  let [low, high] = [fromMs, toMs];
  while (high - low > 1_000) {
    const middle = Math.floor((low + high) / 2);
    if (offsetMs(middle, timeZone) === before) low = middle;
    else high = middle;
  }
  return { atMs: Math.round(high / 60_000) * 60_000, byMs };
}

/** Whether the browser knows the time zone. */
export function isZone(timeZone: string): boolean {
  try {
    return dateFormat({ timeZone }) !== null;
  } catch {
    return false;
  }
}

/** Returns the zone in which the times of a job are meant. While it is unknown or invalid, that is the browser's. */
export function jobZone(job: Parameters<typeof ownZoneOf>[0], clusterZone: string): Zone {
  const name = [ownZoneOf(job) || clusterZone].find((one) => one !== '' && isZone(one)) ?? ownZone;
  return { name, offsetMs: (atMs) => offsetMs(atMs, name) };
}
