import { wallMs } from '../common/units.ts';
import { cronExtensions } from '../schedule/cron-extensions.ts';
import { IntlZones } from '../schedule/time-zones.ts';
import { ScheduleRules } from '../state/jobs/definition/schedule-rules.ts';
import type { TrackedValue } from './tracked-value.ts';

const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);

/** The year is fixed, so that a repeated import has the same result. */
const referenceMs = wallMs(Date.UTC(2027, 0, 1));

/** Returns the `clock_change` for a scheduler that follows the wall clock. Null if it makes no difference. */
export function wallClockOf(definition: TrackedValue, schedule: string, timezone: string): 'wall_clock' | null {
  if (rules.affectingClockChange({ name: 'job', schedule, timezone, calendars: null }, referenceMs) === null)
    return null;
  definition.note(
    'as before, it is skipped or runs twice when daylight saving time begins or ends. To run it once, set clock_change to once',
  );
  return 'wall_clock';
}
