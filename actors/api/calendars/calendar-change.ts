import type { StringMap } from '../../../src/common/string-map.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { Services } from '../server/services.ts';

type CalendarServices = Pick<Services, 'rules' | 'nowMs'> & {
  readonly state: Pick<Services['state'], 'job' | 'jobsNaming'>;
};

/**
 * Returns the command that sets the days of a calendar, or deletes it if `days` is null. The command contains the next
 * runs of all jobs that use the calendar, computed with its new days.
 */
export function calendarChange(services: CalendarServices, name: string, days: StringMap | null): Command {
  const { state } = services;
  const nowMs = services.nowMs();
  const rules = services.rules.withCalendar({ name, days: days ?? {} });
  const next = state.jobsNaming('calendarUsers', name).flatMap((user) => {
    const job = state.job(user);
    return job === undefined ? [] : [{ job: user, next: rules.next(job, job.anchorMs, nowMs) }];
  });
  return { type: 'setCalendar', nowMs, name, days, next };
}
