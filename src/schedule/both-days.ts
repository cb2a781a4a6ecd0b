import { writeValues } from '../common/wrapped-ranges.ts';

/*
 * A plus before the name of a weekday means that the day of the month and the weekday must both match. Before a number,
 * it is only a sign, as in Dkron.
 */

export const weekdayNames = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'] as const;

const plusBeforeName = new RegExp(`(?<![\\w-])\\+(?=${weekdayNames.join('|')})`, 'gi');

/** Whether a valid schedule has such a plus. */
export const requiresBothDays = (schedule: string): boolean => schedule.search(plusBeforeName) !== -1;

/** Returns the field for weekdays without its plus, which may be repeated in a list. Null if it doesn't begin with one. */
export const withoutPlus = (field: string): string | null =>
  field.search(plusBeforeName) === 0 ? field.replace(plusBeforeName, '') : null;

/** Returns a field such as `+MON-FRI`. 0 is Sunday. */
export const plusWeekdays = (weekdays: readonly number[]): string =>
  `+${writeValues(weekdays).replace(/\d/g, (day) => weekdayNames[Number(day)] ?? day)}`;
