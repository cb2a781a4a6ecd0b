import { command } from '../machine/command-row.ts';
import { applySetCalendar, setCalendarFields } from './apply-calendar.ts';

export const calendarCommands = {
  setCalendar: command({
    code: 21,
    fields: setCalendarFields,
    purpose: 'change',
    audit: ({ name, days }) => ({ action: days === null ? 'calendar_deleted' : 'calendar_set', about: name }),
    apply: applySetCalendar,
  }),
};
