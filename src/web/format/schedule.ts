import { toString as describeCron } from 'cronstrue';
import type { Job } from '../../../dist/api-types.d.ts';
import { describeCronWith } from '../../schedule/cron-words.ts';
import { shortSchedule } from '../../schedule/foreign-schedules.ts';
import { describeSchedule } from '../../schedule/kinds.ts';
import { afterWords } from './after.ts';
import { locale } from './formats.ts';
import { readRepeat, repeatWords } from './schedule-text.ts';
import { spreadWords } from './spread-schedule.ts';

interface Timed {
  readonly schedule: string;
  readonly parent_job: string;
  readonly after?: Job['after'];
  readonly trigger?: unknown;
}

/** Says what starts a job that has neither due times nor parents. */
export function unscheduledWords({
  heartbeat,
  trigger,
}: {
  readonly heartbeat?: unknown;
  readonly trigger?: unknown;
}): string {
  if (heartbeat) return 'No ping is expected at a certain time.';
  return trigger
    ? 'Runs when a webhook arrives at its URL.'
    : 'Runs only when started in the UI, by the CLI or by the API.';
}

const descriptors: Readonly<Record<string, string>> = {
  '@yearly': 'Every year, on 1 January at 00:00',
  '@annually': 'Every year, on 1 January at 00:00',
  '@minutely': 'Every minute',
};

const units: readonly (readonly [letter: string, one: string])[] = [
  ['h', 'hour'],
  ['m', 'minute'],
  ['s', 'second'],
];

/** Describes in words when a job runs. If this isn't possible, returns the schedule itself. */
export function scheduleWords({ schedule, ...follower }: Timed): string {
  if (follower.parent_job !== '') return afterWords(follower);
  if (follower.trigger && (schedule === '' || schedule === '@manually')) return 'On webhook';
  return specWords(schedule) ?? shortSchedule(schedule);
}

/** Describes a schedule in words. Returns null if this isn't possible. */
export function specWords(schedule: string): string | null {
  const wording = { interval: pauseWords, instant: instantWords, times: timesWords };
  return schedule.trim() === '' ? null : describeSchedule(schedule.trim(), wording);
}

function timesWords(spec: string): string | null {
  const fixed = descriptors[spec.toLowerCase()];
  if (fixed !== undefined) return fixed;
  const repeated = repeatedWords(spec);
  if (repeated !== null) return repeated;
  if (spec.includes(';')) {
    const parts = spec.split(';').filter((part) => part.trim() !== '');
    const words = parts.map(specWords);
    return words.includes(null) ? null : words.join('; ');
  }
  const [, times, weeks, date = ''] = /^(.+?)\s+every\s+(\d+)\s+weeks?\s+from\s+(\d{4}-\d\d-\d\d)$/.exec(spec) ?? [];
  if (times !== undefined) {
    const words = cronWords(times);
    return (
      words &&
      `${words.replace(/, every day$/, '')}, every ${weeks === '1' ? 'week' : `${weeks} weeks`} from ${dateWords(date)}`
    );
  }
  const [, pause, from, to] = /^@every\s+(\S+)\s+from\s+(\S+)(?:\s+to\s+(\S+))?$/i.exec(spec) ?? [];
  if (pause !== undefined) return `Every ${pauseWords(pause)} from ${from}${to === undefined ? '' : ` to ${to}`}`;
  return spreadWords(spec, timesWords) ?? cronWords(spec);
}

/** Schedules with more times of day than this are described by their pattern, for example "Every 6 hours". */
const mostTimes = 4;

/**
 * Describes a schedule in the words of the job form, for example "Weekdays at 02:00". Null if the form has no fields
 * for it.
 */
function repeatedWords(spec: string): string | null {
  if (spec.includes('/')) return null;
  const repeat = readRepeat(spec.startsWith('@') ? spec.toLowerCase() : spec);
  return repeat === null || repeat.times.length > mostTimes ? null : repeatWords(repeat);
}

/**
 * Converts a Go duration to words that follow "Every": "1h30m" becomes "1 hour 30 minutes", "5m" becomes "5 minutes",
 * and "1h" becomes "hour".
 */
function pauseWords(pause: string): string {
  const parts = units.flatMap(([letter, one]) => {
    const [, amount] = new RegExp(`(\\d+)${letter}(?!s)`).exec(pause) ?? [];
    return amount === undefined || Number(amount) === 0 ? [] : [[Number(amount), one] as const];
  });
  const isWhole = /^(?:\d+h)?(?:\d+m)?(?:\d+s)?$/.test(pause);
  const [first, ...others] = parts;
  if (!isWhole || first === undefined) return pause;
  if (others.length === 0 && first[0] === 1) return first[1];
  return parts.map(([amount, one]) => `${amount} ${one}${amount === 1 ? '' : 's'}`).join(' ');
}

function dateWords(date: string): string {
  const day = new Date(`${date}T00:00:00Z`);
  return Number.isNaN(day.getTime()) ? date : day.toLocaleDateString(locale, { dateStyle: 'medium', timeZone: 'UTC' });
}

function instantWords(text: string): string {
  const at = new Date(text);
  return Number.isNaN(at.getTime()) ? text : at.toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'short' });
}

/**
 * Caches descriptions, because lists contain the same schedules repeatedly, and describing one takes longer than
 * rendering it.
 */
const known = new Map<string, string | null>();
const knownMost = 1_000;

function cronWords(spec: string): string | null {
  const before = known.get(spec);
  if (before !== undefined) return before;
  const words = describe(spec);
  if (known.size >= knownMost) known.clear();
  known.set(spec, words);
  return words;
}

/** Matches descriptions that only contain times, such as "At 02:30 and 14:30" or "At 02:30, 08:30, and 14:30". */
const timesOnly = /^At \d\d:\d\d(?::\d\d)?(?:(?:,|,? and) \d\d:\d\d(?::\d\d)?)*$/;

function describe(spec: string): string | null {
  // The library knows neither `H` nor `~`, whose values depend on the job's name.
  if (/[~H]/.test(spec.replace(/THU|MARCH/gi, ''))) return null;
  try {
    const words = describeCronWith(
      (plain, logicalAndDayFields) =>
        describeCron(plain, { use24HourTimeFormat: true, verbose: false, logicalAndDayFields }).replace(
          /^On the hour, e/,
          'E',
        ),
      spec,
    );
    return words !== null && timesOnly.test(words) ? `${words}, every day` : words;
  } catch {
    return null;
  }
}
