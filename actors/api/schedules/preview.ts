import { compareInstants, instantOfMs, jobName, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import {
  instant,
  integer,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  text,
  time,
} from '../../../src/encoding/json-schema.ts';
import { formatInstant, type ZonedInstant } from '../../../src/encoding/json-time.ts';
import { clockChangeRules } from '../../../src/schedule/zone-table.ts';
import {
  isJobOrInstanceName,
  type LeftOutTime,
  nameError,
  type Timing,
} from '../../../src/state/jobs/definition/job-rules.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { skippedDueMs } from '../../../src/state/pauses/skipped-run.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { firstDueInstance } from '../jobs/nodes/instance-views.ts';
import { Refusal, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { endOfPauses } from './expected-starts.ts';

export const previewSchema = named(
  'Preview',
  objectOf({
    next: { ...listOf(time), maxItems: jobLimits.previewedDueTimes },
    left_out: optional({
      ...listOf(
        objectOf({ time, why: text, by: oneOf(['calendar', 'clock_change', 'user']), calendar: optional(text) }),
      ),
      maxItems: jobLimits.previewedDueTimes,
    }),
    paused_until: optional({
      ...time,
      description: 'Only without `spec`: the end of the pause of this job. Its due times before then start no run.',
    }),
  }),
);

const listed = (names = ''): readonly string[] => names.split(',').filter((name) => name !== '');

const reasonOf = ({ calendar }: LeftOutTime) =>
  calendar === null
    ? { why: 'skipped by daylight saving time', by: 'clock_change' as const }
    : { why: `calendar ${calendar}`, by: 'calendar' as const, calendar };

const previewSchedule = route('GET /v1/schedule/preview', {
  id: 'previewSchedule',
  summary: 'Preview the next due times of a schedule or job, including skipped times.',
  access: 'viewer',
  isQueryStrict: true,
  query: {
    spec: {
      ...text,
      description: 'A schedule, in the same format as in a job. Default: the schedule of the job in `name`.',
    },
    tz: { ...text, description: "The job's timezone." },
    n: { ...integer(1, jobLimits.previewedDueTimes), default: 5, description: 'Number of due times.' },
    from: { ...instant, description: 'Only due times after this time. Default: now.' },
    name: {
      ...text,
      description:
        "The job's name, which affects ~ and H in schedules. With `per_node`, the times are those of the node that is due first.",
    },
    clock_change: { ...oneOf(clockChangeRules), description: "The job's clock_change." },
    except: { ...text, description: 'Calendars whose days are skipped, separated by commas.' },
    only: { ...text, description: 'Calendars on whose days the job runs, separated by commas.' },
    starts_at: { ...instant, description: "The job's starts_at." },
    expires_at: { ...instant, description: "The job's expires_at." },
  },
  answers: { 200: ['The due times. Fewer than `n` if the schedule has no more.', previewSchema] },
  errors: ['query_invalid', 'schedule_invalid'],
  handle({ query, caller }, { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>) {
    const { spec: schedule = '', name = '', tz: timezone = '', n: count } = query;
    const badName = name === '' || isJobOrInstanceName(name) ? null : nameError(name);
    if (badName !== null) reject('name', badName);
    const badZone = rules.timezoneError(timezone);
    if (badZone !== null) reject('tz', `tz: ${badZone}`);
    const after = query.from ?? instantOfMs(nowMs());
    const named = name !== '' && mayAccessJob(caller, name) ? state.job(jobName(name)) : undefined;
    const stored = named && firstDueInstance({ state, rules, nowMs }, named);
    const timing: Timing = (schedule === '' ? stored : undefined) ?? {
      name: stored?.name ?? name,
      schedule,
      timezone,
      startsAt: query.starts_at ?? null,
      clockChange: query.clock_change ?? null,
      calendars: { except: listed(query.except), only: listed(query.only) },
    };
    const expiresAt = timing === stored ? stored.expiresAt : (query.expires_at ?? null);
    // The first interval of `@every` begins at the stored start, if the stored job has the same schedule.
    const anchorMs = stored?.schedule === timing.schedule ? stored.anchorMs : wallMs(after[0] * 1_000);
    const skippedMs = timing === stored ? skippedDueMs(rules, stored, nowMs()) : null;
    const preview = rules.preview(timing, anchorMs, { after, count: count + Number(skippedMs !== null), expiresAt });
    if (!preview.ok) throw new Refusal({ code: 'schedule_invalid', message: preview.error, field: 'spec' });
    const timeOf = (time: ZonedInstant): string => formatInstant(time.instant, time.offsetSeconds);
    const skipped = preview.dueTimes.filter(({ instant }) => wallMsOfInstant(instant) === skippedMs);
    const leftOut = [
      ...preview.leftOut.map((time) => ({ ...time, reason: reasonOf(time) })),
      ...skipped.map((time) => ({ ...time, reason: { why: 'skipped by a user', by: 'user' as const } })),
    ]
      .sort((a, b) => compareInstants(a.instant, b.instant))
      .slice(0, jobLimits.previewedDueTimes)
      .map((time) => ({ time: timeOf(time), ...time.reason }));
    const next = preview.dueTimes.filter((time) => !skipped.includes(time)).slice(0, count);
    const pauseEndMs = timing === stored ? endOfPauses(state.list('schedulePauses'), stored) : 0;
    return {
      next: next.map(timeOf),
      ...(leftOut.length > 0 && { left_out: leftOut }),
      ...(pauseEndMs > nowMs() && { paused_until: formatInstant(instantOfMs(wallMs(pauseEndMs)), 0) }),
    };
  },
});

export const previewRoutes = [previewSchedule];
