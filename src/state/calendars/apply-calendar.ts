import type { JobName } from '../../common/units.ts';
import { type LogIndex, ZERO_INSTANT } from '../../common/units.ts';
import { later, listOf, nullable, record, type Static, sortedStringMap, text } from '../../encoding/shapes.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import { withInstances } from '../jobs/instances/instance-reads.ts';
import { jobOfInstance } from '../jobs/instances/names.ts';
import type { Change } from '../machine/changes.ts';
import { wallMs } from '../machine/command-fields.ts';
import { type CommandResult, DONE, refusedInUse } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { rewindItem } from '../schedules/command-fields.ts';
import { editEffects } from '../schedules/edit-effects.ts';
import { applyEditEffects } from '../schedules/passed-times.ts';

export const setCalendarFields = record({
  nowMs: wallMs,
  name: text(),
  /** The days of the calendar, or null to delete it. */
  days: nullable(sortedStringMap),
  /** For each job that uses the calendar, its next run after this change. */
  next: listOf(rewindItem),
  /** The jobs for which the change would repeat or drop a run that counts. */
  affected: later(listOf(record({ job: text<JobName>(), effects: editEffects }))),
});
export type SetCalendar = Static<typeof setCalendarFields>;

/**
 * Sets or deletes a calendar. For all jobs that use it, this has the same effect as a new schedule: launches that were
 * already planned are ignored, and earlier due times are not caught up on.
 */
export function applySetCalendar(
  ledger: Ledger,
  { nowMs, name, days, next, affected = [] }: SetCalendar,
  out: Change[],
  index: LogIndex,
): CommandResult {
  const users = ledger.calendars.usersOf(name);
  if (days === null && users.length > 0) {
    return refusedInUse('calendar_in_use', users, `the calendar ${name}`);
  }
  ledger.calendars.set(name, days);
  const nextOf = new Map(next.map((item) => [item.job, item.next ?? ZERO_INSTANT]));
  for (const user of users.flatMap((one) => withInstances(ledger.reads, one))) {
    const job = ledger.job(user);
    if (job === undefined) continue;
    const changed = {
      ...job,
      scheduleRevision: index,
      effectiveFromMs: nowMs,
      next: nextOf.get(jobOfInstance(user)) ?? job.next,
    };
    putAndNotify(ledger, changed, 'updated', out);
  }
  for (const { job, effects } of affected) applyEditEffects(ledger, job, effects, nowMs, out);
  return DONE;
}
