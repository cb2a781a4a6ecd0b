import type { Openings } from './hours/opening.ts';
import type { CronTable } from './next-due.ts';
import type { ParsedSpec } from './parse.ts';
import type { ZoneShift, ZoneTable } from './zone-table.ts';

/** A compiled schedule. It is immutable and shared by all jobs with the same schedule. */
export type Schedule =
  | { readonly type: 'manually' }
  | Extract<ParsedSpec, { readonly type: 'at' | 'afterEnd' }>
  | { readonly type: 'every'; readonly periodSeconds: number }
  | {
      readonly type: 'cron';
      readonly table: CronTable;
      readonly zone: ZoneTable;
      readonly shifts: readonly ZoneShift[];
    }
  /**
   * Due whenever one of the schedules is due. If several are due at the same time, this counts as a single due time.
   */
  | { readonly type: 'union'; readonly schedules: readonly Schedule[] }
  /** The schedule of a job with `hours`. `keepsAll`: whether all due times outside them wait, instead of only the latest. */
  | { readonly type: 'inHours'; readonly schedule: Schedule; readonly openingAt: Openings; readonly keepsAll: boolean }
  /** Restricts a schedule to some days, because of calendars or because it is only due in every N-th week. */
  | {
      readonly type: 'onDays';
      readonly schedule: Schedule;
      /** The time zone that determines when a day starts. Days are given as numbers of days since 1970-01-01. */
      readonly zone: ZoneTable;
      /** The schedule is not due before this day. Null if it has no first day. */
      readonly firstDay: number | null;
      /**
       * Returns `day` itself if the schedule may be due on it. Otherwise, returns the first later day that has to be
       * checked, or Infinity if there is none.
       */
      readonly nextDay: (day: number) => number;
    };
