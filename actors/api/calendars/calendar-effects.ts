import type { JobName } from '../../../src/common/units.ts';
import { jobName } from '../../../src/common/units.ts';
import { countsWorkingDays } from '../../../src/schedule/working-days.ts';
import { describeMovedWorkingDays } from '../../../src/state/calendars/moved-working-days.ts';
import type { CalendarRecord } from '../../../src/state/calendars/records.ts';
import { nameForTimes } from '../../../src/state/jobs/instances/instance-reads.ts';
import { zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { Services } from '../server/services.ts';

const limits = {
  /** People don't read more sentences, and thousands of jobs may share a calendar. */
  describedJobs: 100,
} as const;

/** Returns a sentence for each job that repeats or leaves out a run if the calendar gets these days now. */
export function calendarEffects(
  { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  calendar: CalendarRecord,
  isVisible: (job: JobName) => boolean = () => true,
): readonly string[] {
  const changed = rules.withSettings({ calendars: new Map([[calendar.name, calendar.days]]) });
  const effects: string[] = [];
  for (const name of state.jobsNaming('calendarUsers', calendar.name).filter(isVisible)) {
    if (effects.length === limits.describedJobs) return [...effects, 'further jobs may repeat or leave out a run too'];
    const job = state.job(jobName(nameForTimes(state, name)));
    if (job === undefined || job.disabled || job.parentJob !== '' || !countsWorkingDays(job.schedule)) continue;
    // If each run counts, none is repeated, and a dropped one is listed.
    if (job.latestOnly === false) continue;
    const effect = describeMovedWorkingDays({
      job,
      zone: zoneOfJob(rules, job),
      nowMs: nowMs(),
      before: (afterMs) => rules.dueTimes(job, job.anchorMs, afterMs),
      after: (afterMs) => changed.dueTimes(job, job.anchorMs, afterMs),
    });
    if (effect !== null) effects.push(`the job ${name} ${effect}`);
  }
  return effects;
}
