import { CronExpressionParser } from 'cron-parser';
import { type DayExtensions, type MonthRelativeDays, noRelativeDays } from './parse.ts';

/**
 * Parses `L` and `#` in day fields with cron-parser. It is only used for fields that Dkron rejects, so that all other
 * fields have the same meaning as in Dkron. The bundle only contains its parser (`cron-fields-only.mjs`).
 */
export const cronExtensions: DayExtensions = {
  parseDays(field, text) {
    // cron-parser ignores invalid characters at the end of the last item, as in `5#3x`, so they are checked here.
    if (text.includes('#') && !/#[1-5]$/.test(text)) return null;
    try {
      return field === 'dayOfMonth' ? daysOfMonth(text) : daysOfWeek(text);
    } catch {
      // The field is invalid. The caller reports Dkron's error message for it.
      return null;
    }
  },
};

/** Returns only the numbers of cron-parser's result, which also contains `L` and values such as `5L`. */
const numbersOf = (values: readonly (number | string)[]): number[] =>
  values.filter((value) => typeof value === 'number');

function daysOfMonth(text: string): MonthRelativeDays {
  const { values, hasLastChar } = CronExpressionParser.parse(`0 0 0 ${text} * *`).fields.dayOfMonth;
  return { ...noRelativeDays, days: numbersOf(values), lastDay: hasLastChar };
}

function daysOfWeek(text: string): MonthRelativeDays {
  const { values, nthDay } = CronExpressionParser.parse(`0 0 0 * * ${text}`).fields.dayOfWeek;
  const weekdays = numbersOf(values).map((value) => value % 7);
  if (nthDay > 0) return { ...noRelativeDays, nthWeekdays: weekdays.map((weekday) => ({ weekday, nth: nthDay })) };
  const last = values.flatMap((value) => (typeof value === 'string' ? [Number.parseInt(value, 10) % 7] : []));
  return { ...noRelativeDays, weekdays, lastWeekdays: last };
}
