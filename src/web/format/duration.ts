import { locale } from './formats.ts';

const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;

/** Number formats. The index is the number of decimal places. */
const formats = [
  new Intl.NumberFormat(locale, { maximumFractionDigits: 0 }),
  new Intl.NumberFormat(locale, { maximumFractionDigits: 1 }),
] as const;

/** Formats a duration with at most two units: "640 ms", "8.4 s", "11 min 4 s", "2 h 5 min". */
export function duration(ms: number): string {
  const whole = Math.max(0, Math.round(ms));
  if (whole < second) return `${whole} ms`;
  if (whole < 10 * second) return `${number(whole / second, 1)} s`;
  if (whole < minute - second / 2) return `${number(whole / second)} s`;
  if (whole < hour - second / 2) return two(Math.round(whole / second), 60, 'min', 's');
  if (whole < day - minute / 2) return two(Math.round(whole / minute), 60, 'h', 'min');
  return two(Math.round(whole / hour), 24, 'd', 'h');
}

/** Returns the time since `at` in ms, rounded down to whole seconds. */
export const elapsedMs = (at: string, nowMs: number): number =>
  Math.floor(Math.max(0, nowMs - Date.parse(at)) / second) * second;

/** Formats a duration briefly: "11 min", "1 h 36 min", "14 h". */
export function roughly(ms: number): string {
  const whole = Math.max(0, ms);
  if (whole < 10 * second) return duration(whole);
  if (whole < minute - second / 2) return `${Math.round(whole / second)} s`;
  if (whole < hour - minute / 2) return `${Math.round(whole / minute)} min`;
  // Rounded to hours, a run of 1 h 36 min would look like one of 2 h.
  if (whole < 10 * hour - minute / 2) return two(Math.round(whole / minute), 60, 'h', 'min');
  if (whole < day - hour / 2) return `${Math.round(whole / hour)} h`;
  const days = Math.round(whole / day);
  return days === 1 ? '1 day' : `${number(days)} days`;
}

/** Formats a relative time, for example "in 4 min" or "32 min ago". */
export function fromNow(ms: number): string {
  const whole = Math.abs(ms) < second ? 0 : Math.round(Math.abs(ms) / second) * second;
  if (whole === 0) return 'now';
  const words = whole < 10 * second ? `${whole / second} s` : roughly(whole);
  return ms > 0 ? `in ${words}` : `${words} ago`;
}

const number = (value: number, digits: 0 | 1 = 0): string => formats[digits].format(value);

function two(small: number, per: number, largeUnit: string, smallUnit: string): string {
  const rest = small % per;
  const large = `${number(Math.floor(small / per))} ${largeUnit}`;
  return rest === 0 ? large : `${large} ${rest} ${smallUnit}`;
}

/** Formats an estimate, such as `about 3 min left`. */
export const remainingWords = (ms: number): string =>
  `about ${roughly(Math.max(1, Math.round(ms / 1_000)) * 1_000)} left`;
