/** The time zone at the beginning of a schedule, such as `TZ=Europe/Berlin 0 0 6 * * *`. An empty one means UTC. */
export const zonePrefix = /^(?:CRON_)?TZ=(\S*)\s+/;

/** Returns the name of the time zone that a job specifies. Empty if it uses the default. */
export function ownZoneOf(job?: { readonly schedule: string; readonly timezone: string }): string {
  const inSchedule = zonePrefix.exec(job?.schedule ?? '')?.[1];
  return inSchedule === '' ? 'UTC' : (inSchedule ?? job?.timezone ?? '');
}
