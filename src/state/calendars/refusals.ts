export const calendarRefusals = {
  calendar_in_use: [409, 'Jobs use this calendar: remove it from these jobs first.'],
} as const;
