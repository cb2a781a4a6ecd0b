import type { WallMs } from '../../common/units.ts';
import { amount, later, listOf, nullable, oneOf, record, type Static, text } from '../../encoding/shapes.ts';
import type { ScheduleSpec } from '../../schedule/schedule.ts';
import { clockChangeRules } from '../../schedule/zone-table.ts';
import type { DefaultTimezone } from '../settings/records.ts';

/** Everything that determined when a job was due at some time in the past. */
export const pastSchedule = record({
  schedule: text(),
  timezone: text(),
  /** The time from which `@every` intervals are counted. */
  anchorMs: amount<WallMs>(),
  clockChange: nullable(oneOf(...clockChangeRules)),
  calendars: nullable(record({ except: listOf(text()), only: listOf(text()) })),
  /** Only if they leave out due times. */
  hours: later(text()),
});
export type PastSchedule = Static<typeof pastSchedule>;

/** Returns the current schedule of a job, to be stored with due times that it has missed. */
export const currentSchedule = (
  {
    schedule,
    timezone,
    anchorMs,
    clockChange,
    calendars,
    hours,
    latestOnly,
  }: Omit<PastSchedule, 'hours'> & Pick<ScheduleSpec, 'hours' | 'latestOnly'>,
  defaultZone: Pick<DefaultTimezone, 'name' | 'clockChange'> | null,
): PastSchedule => ({
  schedule,
  timezone: timezone === '' ? (defaultZone?.name ?? '') : timezone,
  anchorMs,
  clockChange: clockChange ?? defaultZone?.clockChange ?? null,
  calendars,
  ...(hours != null && latestOnly !== false && { hours }),
});
