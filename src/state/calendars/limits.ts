export const calendarLimits = {
  /** Maximum number of days in a calendar: enough for the holidays of a century, or the workdays of 20 years. */
  calendarDays: 5_000,
  calendarLabelCharacters: 200,
  /** Maximum size of a calendar file, in bytes. Calendars with years of appointments have a few megabytes. */
  calendarFileBytes: 8 << 20,
} as const;
