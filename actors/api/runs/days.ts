import { runInSlices } from '../../../src/common/time-slices.ts';
import { count, flag, listOf, named, objectOf, optional, text, time } from '../../../src/encoding/json-schema.ts';
import { dateOfDay, dayOfDate } from '../../../src/schedule/calendars.ts';
import { type JobDay, type JobDays, readDaysInSlices } from '../../../src/state/runs/days/read-days.ts';
import { type DayOutcome, dayOutcomes } from '../../../src/state/runs/days/records.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { fromLocal, localDay, type Zone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { timeOf } from '../server/answers.ts';
import { localTime, readPastTime } from '../server/query.ts';
import { reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';

const DAY_MS = 86_400_000;

const date = { ...text, description: 'A date such as `2026-12-24`, in the time zone of the job.' };

const runCounts = {
  ...objectOf({
    succeeded: optional(count),
    failed: optional(count),
    partially_failed: optional(count),
    lost: optional(count),
    stopped: optional(count),
    replaced: optional(count),
    skipped: optional(count),
    missed: optional({ ...count, description: 'Includes blocked runs.' }),
    repeated: optional({
      ...count,
      description: 'Successful reruns and backfills. The first result still counts too.',
    }),
    failed_again: optional({ ...count, description: 'Reruns and backfills that have not succeeded.' }),
  } satisfies Record<DayOutcome, unknown>),
  description: 'Number of runs with each result. Results without runs are omitted.',
};

const daySchema = named(
  'JobDay',
  objectOf({
    date,
    from: time,
    to: time,
    runs: runCounts,
    deleted_runs: { ...count, description: 'Number of these runs whose details and outputs are no longer stored.' },
    usual_ms: optional({ ...count, description: 'Mean duration of the successful attempts.' }),
    longest_ms: optional({ ...count, description: 'Duration of the longest attempt, whatever its result.' }),
  }),
);

const daysSchema = named(
  'JobDays',
  objectOf({
    job: text,
    has_parents: flag,
    timezone: text,
    first_day: date,
    last_day: date,
    complete_since: {
      ...date,
      description: 'Before this date, runs may be missing. Later days that are not listed had no runs.',
    },
    is_complete: { ...flag, description: 'Whether all runs of the period are counted.' },
    runs: runCounts,
    days: { ...listOf(daySchema), description: 'The days with runs that have ended, oldest first.' },
  }),
);

const listDays = route('GET /v1/jobs/:job/days', {
  id: 'listJobDays',
  tag: 'executions',
  summary: 'Count the runs of a job for each day on which they were due.',
  access: 'viewer of the job',
  query: {
    from: {
      ...localTime,
      description: `A date, a time on the first day, or a period before now, such as \`365d\`. Default: the last ${runLimits.lineDays} days.`,
    },
    to: { ...localTime, description: 'Only days that begin before this date or time. Default: now.' },
  },
  answers: { 200: ['The days.', daysSchema] },
  errors: ['query_invalid', 'job_not_found'],
  handle({ path, query: { from, to } }, services: Pick<Services, 'state' | 'rules' | 'nowMs' | 'after'>) {
    const job = findJobOrInstance(services, path.job);
    const zone = zoneOfJob(services.rules, job);
    const today = localDay(zone, services.nowMs());
    const readTime = (field: string, given: string): number => {
      const day = dayOfDate(given);
      return day === null ? readPastTime(services, field, given) : fromLocal(zone, day * DAY_MS);
    };
    const fromMs =
      from === undefined ? fromLocal(zone, (today - runLimits.lineDays + 1) * DAY_MS) : readTime('from', from);
    const toMs = Math.min(services.nowMs() + 1, to === undefined ? Infinity : readTime('to', to));
    if (fromMs >= toMs) reject('from', '`from` must be in the past, and before `to`');
    const firstDay = localDay(zone, fromMs);
    const lastDay = localDay(zone, toMs - 1);
    const jsonOf = ({ completeSinceDay, days }: JobDays) => {
      const selected = days.filter(({ day }) => day >= firstDay && day <= lastDay);
      return {
        job: job.name,
        has_parents: job.parentJob !== '',
        timezone: zone.name,
        first_day: dateOfDay(firstDay),
        last_day: dateOfDay(lastDay),
        complete_since: dateOfDay(completeSinceDay),
        is_complete: firstDay >= completeSinceDay,
        runs: countRuns(selected),
        days: selected.map((day) => dayJson(zone, day)),
      };
    };
    const { state, rules } = services;
    const reading = state.forPageInSlices(readDaysInSlices(state, rules, job, services.nowMs()));
    return ({ answer }) => runInSlices(reading, services.after, (days) => answer(jsonOf(days)));
  },
});

export const dayRoutes = [listDays];

function countRuns(days: readonly JobDay[]): Partial<Record<DayOutcome, number>> {
  const sums = dayOutcomes.map((outcome) => [outcome, days.reduce((sum, { runs }) => sum + runs[outcome], 0)] as const);
  return Object.fromEntries(sums.filter(([, sum]) => sum > 0));
}

const dayJson = (zone: Zone, one: JobDay) => ({
  date: dateOfDay(one.day),
  from: timeOf(fromLocal(zone, one.day * DAY_MS)),
  to: timeOf(fromLocal(zone, (one.day + 1) * DAY_MS)),
  runs: countRuns([one]),
  deleted_runs: Math.max(0, dayOutcomes.reduce((sum, outcome) => sum + one.runs[outcome], 0) - one.storedRuns),
  usual_ms: one.usualMs ?? undefined,
  longest_ms: one.longestMs ?? undefined,
});
