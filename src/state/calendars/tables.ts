import { derivedData, fields, inBackups, keyOnly, table, unhashed } from '../machine/table-row.ts';
import { calendarRecord } from './records.ts';

export const calendarTables = {
  calendars: table(15, fields(calendarRecord), inBackups),
  /** Which jobs use each calendar. Keys: calendar and job. */
  calendarUsers: unhashed(16, keyOnly, derivedData),
} as const;
