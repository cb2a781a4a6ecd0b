import { compareInstants, instantOfMs, jobName, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import {
  flag,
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
import { readHours } from '../../../src/schedule/hours/read-hours.ts';
import { clockChangeRules } from '../../../src/schedule/zone-table.ts';
import {
  isJobOrInstanceName,
  type LeftOutTime,
  nameError,
  type Timing,
} from '../../../src/state/jobs/definition/job-rules.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { skippedDueMs } from '../../../src/state/pauses/skipped-run.ts';
import { anchorAfterEdit } from '../../../src/state/schedules/anchors.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { firstDueInstance } from '../jobs/nodes/instance-views.ts';
import { Refusal, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { endOfPauses } from './expected-starts.ts';
import { openingTimeOf } from './opening-time.ts';

export const previewSchema = named(
  'Preview',
  objectOf({
    next: { ...listOf(time), maxItems: jobLimits.previewedDueTimes },
    left_out: optional({
      ...listOf(
        objectOf({
          time,
          until: optional({
            ...time,
            description: 'If the hours leave out several times in a row, they are one entry. This is the last of them.',
          }),
          why: text,
          by: oneOf(['calendar', 'clock_change', 'user', 'hours']),
          calendar: optional(text),
        }),
      ),
      maxItems: jobLimits.previewedDueTimes,
    }),
    waiting: optional({
      ...listOf(objectOf({ time, starts_at: time })),
      maxItems: jobLimits.previewedDueTimes,
      description: "The times in `next` that are outside the job's `hours`, and when their runs start.",
    }),
    paused_until: optional({
      ...time,
      description: 'Only without `spec`: the end of the pause of this job. Its due times before then start no run.',
    }),
  }),
);

const listed = (names = ''): readonly string[] => names.split(',').filter((name) => name !== '');

const timeOf = (time: ZonedInstant): string => formatInstant(time.instant, time.offsetSeconds);

function reasonOf({ calendar, isOutsideHours, until }: LeftOutTime) {
  if (isOutsideHours) return { until: until && timeOf(until), why: 'outside the hours', by: 'hours' as const };
  return calendar === null
    ? { why: 'skipped by daylight saving time', by: 'clock_change' as const }
    : { why: `calendar ${calendar}`, by: 'calendar' as const, calendar };
}

function checkHours(hours: string): string | null {
  if (hours === '') return null;
  const read = readHours(hours);
  return 'error' in read ? reject('hours', read.error) : hours;
}

const previewSchedule = route('GET /v1/schedule/preview', {
  id: 'previewSchedule',
  summary: 'Preview the next due times of a schedule or job, including skipped times.',
  access: 'viewer',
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
    hours: { ...text, description: "The job's hours." },
    latest_only: { ...flag, description: "The job's latest_only. If it is false, the hours leave out no due times." },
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
      hours: checkHours(query.hours ?? ''),
      latestOnly: query.latest_only ?? null,
    };
    const expiresAt = timing === stored ? stored.expiresAt : (query.expires_at ?? null);
    const anchorMs = anchorAfterEdit(state, stored, timing, wallMs(after[0] * 1_000));
    const skippedMs = timing === stored ? skippedDueMs(rules, stored, nowMs()) : null;
    const preview = rules.preview(timing, anchorMs, { after, count: count + Number(skippedMs !== null), expiresAt });
    if (!preview.ok) throw new Refusal({ code: 'schedule_invalid', message: preview.error, field: 'spec' });
    const skipped = preview.dueTimes.filter(({ instant }) => wallMsOfInstant(instant) === skippedMs);
    const leftOut = [
      ...preview.leftOut.map((time) => ({ ...time, reason: reasonOf(time) })),
      ...skipped.map((time) => ({ ...time, reason: { why: 'skipped by a user', by: 'user' as const } })),
    ]
      .sort((a, b) => compareInstants(a.instant, b.instant))
      .slice(0, jobLimits.previewedDueTimes)
      .map((time) => ({ time: timeOf(time), ...time.reason }));
    const next = preview.dueTimes.filter((time) => !skipped.includes(time)).slice(0, count);
    const waiting = next.flatMap((due) => {
      const startsAt = openingTimeOf(rules, { ...timing, hours: timing.hours ?? null }, wallMsOfInstant(due.instant));
      return startsAt === undefined ? [] : { time: timeOf(due), starts_at: startsAt };
    });
    const pauseEndMs = timing === stored ? endOfPauses(state.list('schedulePauses'), stored) : 0;
    return {
      next: next.map(timeOf),
      ...(leftOut.length > 0 && { left_out: leftOut }),
      ...(waiting.length > 0 && { waiting }),
      ...(pauseEndMs > nowMs() && { paused_until: formatInstant(instantOfMs(wallMs(pauseEndMs)), 0) }),
    };
  },
});

export const previewRoutes = [previewSchedule];
