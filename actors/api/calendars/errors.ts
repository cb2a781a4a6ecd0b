import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const calendarErrors = {
  calendar_invalid: [400, 'The calendar is invalid: see the message.'],
  calendar_not_found: [404, 'The calendar does not exist: GET /v1/calendars lists all calendars.'],
} as const satisfies ErrorTexts;
