import { withoutPlus } from './both-days.ts';
import { countsWorkingDays, LAST_WORKING_DAY, readWorkingDay } from './working-days.ts';

/** Describes an expression without Carillon's own spellings. `needsBothDays`: whether both day fields must match. */
type DescribeCron = (expression: string, needsBothDays: boolean) => string;

/** What cronstrue calls the day `L`. */
const lastDayWords = 'the last day of the month';

/** Describes a cron expression that may have working days or a plus before its weekdays. Null if it has no words. */
export function describeCronWith(describe: DescribeCron, expression: string): string | null {
  const fields = expression.trim().split(/\s+/);
  const [day = '', month = '', weekday = ''] = fields.slice(-3);
  const weekdays = withoutPlus(weekday);
  if (weekdays === null && !countsWorkingDays(day)) return describe(expression, false);
  const wordsWith = (days: string): string =>
    describe([...fields.slice(0, -3), days, month, weekdays ?? weekday].join(' '), weekdays !== null);
  if (!countsWorkingDays(day)) return wordsWith(day);
  const numbers = day.split(',').map(readWorkingDay);
  if (!numbers.every((number) => number !== null)) return null;
  const names = numbers.map((number) => (number === LAST_WORKING_DAY ? 'last' : ordinalOf(number)));
  const list = [names.slice(0, -1).join(', '), names.at(-1)].filter((part) => part !== '').join(' and ');
  const words = wordsWith('L');
  return words.includes(lastDayWords) ? words.replace(lastDayWords, `the ${list} working day of the month`) : null;
}

export function ordinalOf(number: number): string {
  const suffix = number > 10 && number < 14 ? undefined : ['th', 'st', 'nd', 'rd'][number % 10];
  return `${number}${suffix ?? 'th'}`;
}
