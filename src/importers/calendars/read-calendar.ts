import { InputError } from '../../encoding/input-text.ts';
import { calendarLimits } from '../../state/calendars/limits.ts';
import { readCalendarFile } from './calendar-file.ts';
import type { CalendarOutcome, CalendarRequest } from './calendar-reader.ts';
import { calendarTextOf } from './calendar-text.ts';

/** Reads a calendar file that a client has sent. */
export async function readCalendar({ file, nowMs, observances }: CalendarRequest): Promise<CalendarOutcome> {
  try {
    const text = calendarTextOf(file, calendarLimits.calendarFileBytes);
    return { ok: true, calendar: await readCalendarFile(text, { nowMs, observances, zone: null }) };
  } catch (error) {
    if (error instanceof InputError) return { ok: false, error: error.message };
    throw error;
  }
}
