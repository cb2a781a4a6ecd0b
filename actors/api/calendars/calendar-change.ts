import type { StringMap } from '../../../src/common/string-map.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { effectsOfEdit } from '../../../src/state/schedules/edit-effects.ts';
import type { Services } from '../server/services.ts';

export type CalendarReads = Pick<Services['state'], 'get' | 'scan' | 'single' | 'job' | 'jobsNaming'>;
type CalendarServices = Pick<Services, 'rules' | 'nowMs'> & { readonly state: CalendarReads };

/**
 * Returns the command that sets the days of a calendar, or deletes it if `days` is null. The command contains the next
 * runs of all jobs that use the calendar, computed with its new days.
 */
export function calendarChange(services: CalendarServices, name: string, days: StringMap | null): Command {
  const { state } = services;
  const nowMs = services.nowMs();
  const rules = services.rules.withSettings({ calendars: new Map([[name, days ?? {}]]) });
  const users = state.jobsNaming('calendarUsers', name).flatMap((user) => state.job(user) ?? []);
  const next = users.map((job) => ({ job: job.name, next: rules.next(job, job.anchorMs, nowMs) }));
  const affected = users.flatMap((job) => {
    const effects = effectsOfEdit(state, services.rules, job, { job, anchorMs: job.anchorMs, rules }, nowMs);
    return effects === null ? [] : { job: job.name, effects };
  });
  return { type: 'setCalendar', nowMs, name, days, next, ...(affected.length > 0 && { affected }) };
}
