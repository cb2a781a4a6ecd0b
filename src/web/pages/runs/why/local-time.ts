import { dateFormat } from '../../../format/formats.ts';

const dayMs = 86_400_000;

/**
 * The API returns local times. They are parsed and formatted as if they were in UTC, so that they aren't converted.
 */
const localMs = (at: string): number => Date.parse(`${at.slice(0, 19)}Z`);

/** Formats the time of day: "03:00". */
export function clockOf(at: string): string {
  const second = at.slice(17, 19) === '00' ? {} : ({ second: '2-digit' } as const);
  return dateFormat({ timeZone: 'UTC', hour: '2-digit', minute: '2-digit', ...second }).format(localMs(at));
}

/** Formats the day: "Tue 16 March", with the year if it isn't that of `near`. */
export function dayOf(at: string, near: string): string {
  const year = at.slice(0, 4) === near.slice(0, 4) ? {} : ({ year: 'numeric' } as const);
  const options = { timeZone: 'UTC', weekday: 'short', day: 'numeric', month: 'long', ...year } as const;
  return dateFormat(options).format(localMs(at)).replace(',', '');
}

/**
 * Formats a time as briefly as possible: "03:00", "Thu 21:17" or "Tue 16 March". `near` is the time that the user
 * asked about.
 */
export function briefTime(at: string, near: string): string {
  if (at.slice(0, 10) === near.slice(0, 10)) return clockOf(at);
  if (Math.abs(localMs(at) - localMs(near)) >= 6 * dayMs) return dayOf(at, near);
  return `${dateFormat({ timeZone: 'UTC', weekday: 'short' }).format(localMs(at))} ${clockOf(at)}`;
}
