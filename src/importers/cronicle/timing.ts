import { writeValues } from '../../common/wrapped-ranges.ts';
import { SECONDS_PER_DAY } from '../../encoding/calendar.ts';
import type { JsonObject } from '../../encoding/json-object.ts';
import { plusWeekdays, weekdayNames } from '../../schedule/both-days.ts';
import { sharedTexts, withoutEmpty } from '../foreign-jobs.ts';
import { Refusal, type TrackedValue } from '../tracked-value.ts';

/**
 * Returns the job's keys `schedule`, `starts_at` and `expires_at`, and `timezone` if the event's own doesn't apply. All
 * settings but `timing` only exist in cronicle-edge.
 */
export function readTiming(event: TrackedValue): JsonObject {
  event.at('ticks').refuse('it has extra ticks: remove them, and add their times to the schedule of the job');
  if (
    event
      .at('repeat')
      .text()
      .replace(/^(?:0|false)$/, '') !== ''
  )
    event.reject(
      'it starts again some time after each run has ended: remove "repeat", and give the job a schedule such as "@every 5m after the last run"',
    );
  const [startMs, endMs] = [countOf(event.at('start_time')), countOf(event.at('end_time'))];
  if (endMs > 0 && endMs < startMs)
    event.reject('it is suspended between its end time and its start time: remove them, and use a pause');
  const timing = event.at('timing').essential();
  const [interval, intervalStart] = [countOf(event.at('interval')), countOf(event.at('interval_start'))];
  const isInterval = !timing.isMap && interval > 0;
  if (!timing.isMap && timing.flag()) throw timing.invalid('a map or false');
  const timeOf = (atMs: number): string =>
    atMs === 0 ? '' : (new Date(atMs).toJSON()?.replace('.000', '') ?? 'invalid');
  return withoutEmpty({
    schedule: timing.attempt(
      () => (timing.isMap ? cronOf(timing) : isInterval ? everyOf(event, interval, intervalStart) : '@manually'),
      '@manually',
    ),
    // Cronicle counts an interval in Unix time, so daylight saving time must not move it.
    timezone: isInterval && intervalStart > 0 ? 'UTC' : null,
    starts_at: timeOf(Math.max(startMs, isInterval ? intervalStart * 1_000 : 0)),
    expires_at: timeOf(endMs),
  });
}

/** Reads a number. Cronicle also writes `false` for one that isn't set. */
export const countOf = (value: TrackedValue): number => (value.text() === 'false' ? 0 : (value.count() ?? 0));

function everyOf(event: TrackedValue, seconds: number, startSeconds: number): string {
  if (seconds % 60 !== 0 || startSeconds % 60 !== 0)
    event.reject(
      'Cronicle only checks its interval once a minute: write the interval at which it really runs, in whole minutes',
    );
  const every = seconds % 3_600 === 0 ? `@every ${seconds / 3_600}h` : `@every ${seconds / 60}m`;
  if (startSeconds === 0) {
    event.note('its interval is counted from the time at which the job is created, so it runs at other minutes');
    return every;
  }
  const first = new Date((startSeconds % seconds) * 1_000);
  if (seconds === SECONDS_PER_DAY) return `0 ${first.getUTCMinutes()} ${first.getUTCHours()} * * *`;
  if (seconds === 7 * SECONDS_PER_DAY)
    return `0 ${first.getUTCMinutes()} ${first.getUTCHours()} * * ${weekdayNames[first.getUTCDay()]}`;
  if (SECONDS_PER_DAY % seconds === 0) return `${every} from ${first.toISOString().slice(11, 16)}`;
  throw new Refusal(
    `its interval is counted from interval_start, but Carillon would count ${every} from the time at which the job is created: if only the distance between runs matters, remove interval_start from the file`,
  );
}

/** Returns the numbers in a list of the timing. Null if all values are allowed. */
function valuesIn(list: TrackedValue, least: number, most: number): readonly number[] | null {
  const values = [...new Set(list.items().map((item) => item.count() ?? -1))].sort((a, b) => a - b);
  if (values.some((value) => value < least || value > most)) throw list.invalid(`numbers from ${least} to ${most}`);
  return values.length === 0 || values.length === most - least + 1 ? null : values;
}

const fieldOf = (values: readonly number[] | null): string => (values === null ? '*' : writeValues(values));

function cronOf(timing: TrackedValue): string {
  timing.at('years').refuse(sharedTexts.years);
  const field = (key: string, least: number, most: number): string => fieldOf(valuesIn(timing.at(key), least, most));
  const [days, weekdays] = daysOf(valuesIn(timing.at('days'), 1, 31), valuesIn(timing.at('weekdays'), 0, 6));
  return ['0', field('minutes', 0, 59), field('hours', 0, 23), days, field('months', 1, 12), weekdays].join(' ');
}

/** Converts days that must both match. Whole weeks, such as 1 to 7 for the first Monday, become `MON#1`. */
function daysOf(
  days: readonly number[] | null,
  weekdays: readonly number[] | null,
): readonly [dayOfMonth: string, dayOfWeek: string] {
  if (days === null || weekdays === null) return [fieldOf(days), fieldOf(weekdays)];
  const weeks = [1, 2, 3, 4].filter((week) =>
    Array.from({ length: 7 }, (_, index) => (week - 1) * 7 + index + 1).every((day) => days.includes(day)),
  );
  if (weeks.length * 7 !== days.length) return [fieldOf(days), plusWeekdays(weekdays)];
  return ['*', weekdays.flatMap((day) => weeks.map((week) => `${weekdayNames[day]}#${week}`)).join(',')];
}
