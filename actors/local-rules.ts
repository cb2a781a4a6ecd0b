import type { CalendarSource } from '../src/schedule/calendars.ts';
import { ClusterZones, type ReadStoredZone, type ReadZoneDefaults } from '../src/schedule/cluster-zones.ts';
import { cronExtensions } from '../src/schedule/cron-extensions.ts';
import { IntlZones } from '../src/schedule/time-zones.ts';
import type { JobRules } from '../src/state/jobs/definition/job-rules.ts';
import { ScheduleRules } from '../src/state/jobs/definition/schedule-rules.ts';

/** Returns the port with which an actor computes due times. `localZone` is the time zone of this server. */
export const localRules =
  (localZone: string) =>
  (calendars: CalendarSource, readDefaultZone: ReadZoneDefaults, readZone: ReadStoredZone): JobRules =>
    new ScheduleRules(new ClusterZones(new IntlZones(localZone), readDefaultZone, readZone), cronExtensions, calendars);
