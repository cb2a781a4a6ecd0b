import { record, type Static, sortedStringMap, text } from '../../encoding/shapes.ts';

/** A named list of days. `days` maps dates such as `2026-12-25` to labels. */
export const calendarRecord = record({ name: text(), days: sortedStringMap });
export type CalendarRecord = Static<typeof calendarRecord>;
