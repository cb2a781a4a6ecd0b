import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { jobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { count, flag, listOf, nullable, objectOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { countsWorkingDays } from '../../../src/schedule/working-days.ts';
import { describeMovedWorkingDays } from '../../../src/state/calendars/moved-working-days.ts';
import { explain, submittedJob } from '../../../src/state/jobs/definition/job-json.ts';
import { nameError } from '../../../src/state/jobs/definition/job-rules.ts';
import { nameForTimes } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import {
  describeRehearsal,
  needsConfirmation,
  type RehearsedRuns,
  rehearse,
  rehearsedDays,
} from '../../../src/state/jobs/rehearsal.ts';
import { describeTransition } from '../../../src/state/jobs/schedule-transition.ts';
import { totalMsOf } from '../../../src/state/runs/days/day-lines.ts';
import { anchorAfterEdit } from '../../../src/state/schedules/anchors.ts';
import { LocalTimes, startOfDay, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { jobNotAllowed, local, mayAccessJob } from '../access/authentication.ts';
import { countInvalidPlans } from '../runs/plan-warnings.ts';
import { jsonOf } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { describeHeldWork } from './held-effects.ts';
import { submittedJobSchema } from './job-schemas.ts';
import { decodeBody } from './jobs.ts';

const limits = {
  /** Number of recent runs whose durations are used for the preview of a change. */
  rehearsedDurations: 100,
} as const;

const DAY_MS = 86_400_000;

const runsSchema = objectOf({
  runs_per_day: { ...count, description: 'Number of due times on the busiest day.' },
  runs_per_week: count,
  overlaps: { ...count, description: 'Number of due times at which an earlier run is still active.' },
  skipped: { ...count, description: "Number of due times that are skipped, because of the job's concurrency." },
  replaced: { ...count, description: 'Number of runs that are stopped because the next run replaces them.' },
  delayed: { ...count, description: 'Number of runs that wait for an earlier one to end.' },
  longest_delay_ms: count,
  concurrent: { ...count, description: 'Maximum number of concurrent runs.' },
  missed_deadlines: { ...count, description: 'Number of days on which the job is not done by `notify.done_by`.' },
});

const rehearsalSchema = objectOf({
  job: text,
  days: count,
  before: {
    ...nullable(runsSchema),
    description: 'The runs with the stored definition. Null for a new job.',
  },
  after: runsSchema,
  known_durations: {
    ...count,
    description: 'Number of recent runs whose durations were used to find overlaps. If 0, overlaps are unknown.',
  },
  needs_confirmation: {
    ...flag,
    description: 'Whether the job would run at least 10 times as often as now, and more than 100 times a day.',
  },
  effects: { ...listOf(text), description: 'The effects of the change, as sentences.' },
  warnings: { ...listOf(text), description: 'Those of the effects that keep planned or waiting runs from starting.' },
});

export type Rehearsal = ValueOf<typeof rehearsalSchema>;

/** Nothing is changed, so this also works without a leader. */
const rehearseChange = route('POST /v1/rehearsals', {
  id: 'rehearseChange',
  summary:
    'Simulate one week with a job definition, without changing anything. Shows how often the job would run and whether runs would overlap, based on the durations of its recent runs. The result is compared with the stored job of the same name.',
  access: 'viewer of their jobs',
  needsLatestState: () => false,
  rawBody: jsonOf(submittedJobSchema),
  answers: { 200: ['The runs in one week, before and after the change.', rehearsalSchema] },
  invalid: 'schedule_invalid',
  errors: ['payload_unreadable'],
  handle({ caller, call }, services: Pick<Services, 'nowMs' | 'after' | 'rules' | 'state' | 'node'>) {
    const decoded = decodeBody(call.request.body, services);
    if (!decoded.ok) return refuse('payload_unreadable', `Unable to parse payload: ${explain(decoded)}.`);
    const job = submittedJob(decoded.value);
    // If a new job has no name yet, there is no stored job to compare it with.
    if (job.name !== '' && !mayAccessJob(caller, job.name))
      refuse('not_allowed', jobNotAllowed(caller ?? local, job.name));
    checkTiming(services, job);
    return ({ answer }) => runInSlices(rehearseBoth(services, job), services.after, answer);
  },
});

export const rehearsalRoutes = [rehearseChange];

/** The job may still be incomplete, so only the fields that determine its due times are checked. */
function checkTiming({ rules }: Pick<Services, 'rules'>, job: SubmittedJob): void {
  const badName = job.name === '' ? null : nameError(job.name);
  if (badName !== null) reject('name', badName);
  if (!hasSchedule(job)) return;
  const badSchedule = rules.scheduleError(job, 'plain');
  if (badSchedule !== null) reject('schedule', badSchedule);
  const badZone = job.timezone === '' ? null : rules.timezoneError(job.timezone);
  if (badZone !== null) reject('timezone', badZone);
}

const hasSchedule = ({ schedule, parentJob, after }: Pick<SubmittedJob, 'schedule' | 'parentJob' | 'after'>): boolean =>
  schedule !== '' && parentJob === '' && after === null;

export function* rehearseBoth(
  services: Pick<Services, 'nowMs' | 'rules' | 'state'>,
  job: SubmittedJob,
): TimeSliced<Rehearsal> {
  const { state, nowMs } = services;
  const stored = job.name === '' ? undefined : state.job(job.name);
  const durationsMs = stored === undefined ? [] : recentDurations(services, stored);
  const anchorMs = anchorAfterEdit(state, stored, job, nowMs());
  const before = stored === undefined ? null : yield* rehearseOne(services, stored, stored.anchorMs, durationsMs);
  const after = yield* rehearseOne(services, job, anchorMs, durationsMs);
  const held = stored && describeHeldWork(services, stored, job);
  const warnings = [...(yield* countInvalidPlans(state, job)), ...(held?.warnings ?? [])];
  const poolSize = job.pool === null ? null : (state.get('pools', job.pool)?.size ?? null);
  return {
    job: job.name,
    days: rehearsedDays,
    before: before && runsJson(before),
    after: runsJson(after),
    known_durations: durationsMs.length,
    needs_confirmation: needsConfirmation(before, after),
    effects: [
      ...describeRehearsal({ before, after, job, poolSize }),
      ...[transitionOf(services, stored, job, anchorMs) ?? []].flat(),
      ...(held?.effects ?? []),
      ...warnings,
    ],
    warnings,
  };
}

function transitionOf(
  { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  stored: JobRecord | undefined,
  job: SubmittedJob,
  anchorMs: WallMs,
): string | null {
  // If each run counts, none is repeated, and a dropped one is listed.
  if (stored === undefined || job.latestOnly === false) return null;
  if ([stored, job].some((one) => one.disabled || !hasSchedule(one))) return null;
  const timed = state.job(jobName(nameForTimes(state, stored.name))) ?? stored;
  const zone = zoneOfJob(rules, job);
  const before = (afterMs: WallMs): Iterable<WallMs> => rules.dueTimes(timed, timed.anchorMs, afterMs);
  const after = (afterMs: WallMs): Iterable<WallMs> => rules.dueTimes({ ...job, name: timed.name }, anchorMs, afterMs);
  if (stored.schedule === job.schedule && stored.timezone === job.timezone) {
    const change = { job: { ...job, highWaterMs: timed.highWaterMs }, zone, nowMs: nowMs(), before, after };
    return countsWorkingDays(job.schedule) ? describeMovedWorkingDays(change) : null;
  }
  const [nextMs] = before(wallMs(Math.max(nowMs(), stored.movedUntilMs)));
  // An interval has no time of day that could move.
  if (nextMs === undefined || job.schedule.includes('@every') || timed.highWaterMs === 0) return null;
  const times = new LocalTimes(zone, nowMs(), 'minute');
  const describe = (atMs: WallMs): string => times.at(atMs);
  return describeTransition({ nowMs: nowMs(), lastMs: timed.highWaterMs, nextMs, dueAfter: after, describe });
}

function* rehearseOne(
  { rules, nowMs }: Pick<Services, 'rules' | 'nowMs'>,
  job: Omit<SubmittedJob, 'id'>,
  anchorMs: WallMs,
  durationsMs: readonly number[],
): TimeSliced<RehearsedRuns> {
  const zone = zoneOfJob(rules, job);
  const dueFrom = (fromMs: WallMs): Iterable<WallMs> =>
    job.disabled || !hasSchedule(job) ? [] : rules.dueTimes(job, anchorMs, wallMs(fromMs - 1));
  const lastWeekMs = startOfDay(zone, nowMs() - rehearsedDays * DAY_MS);
  const [firstMs = lastWeekMs] = dueFrom(lastWeekMs);
  // If the job was not due last week, for example because it runs monthly, the simulation begins on the day of its next
  // due time.
  const fromMs = firstMs < lastWeekMs + rehearsedDays * DAY_MS ? lastWeekMs : startOfDay(zone, firstMs);
  return yield* rehearse(
    { ...job, doneBy: job.notify?.doneBy ?? null, dueTimes: dueFrom(fromMs) },
    { fromMs, durationsMs },
  );
}

/**
 * The durations of the latest attempts in ms, oldest first. If no attempts are stored, the only value is the
 * average duration on the latest day with a success.
 */
function recentDurations({ state }: Pick<Services, 'state'>, job: JobRecord): readonly number[] {
  const ended = state
    .lastAttemptsOfJob(job.name, limits.rehearsedDurations)
    .filter(({ state }) => state.result === 'success' || state.result === 'failed');
  if (ended.length > 0) {
    return ended.map((one) => Math.max(0, Number((one.finishedAtNs - one.startedAtNs) / 1_000_000n))).reverse();
  }
  const line = state
    .list('jobDays', `${job.name}\0`)
    .flat()
    .findLast(({ timed }) => timed > 0);
  return line === undefined ? [] : [Math.round(totalMsOf(line) / line.timed)];
}

const runsJson = (runs: RehearsedRuns): ValueOf<typeof runsSchema> => ({
  runs_per_day: runs.perDay,
  runs_per_week: runs.due,
  overlaps: runs.overlaps,
  skipped: runs.skipped,
  replaced: runs.replaced,
  delayed: runs.delayed,
  longest_delay_ms: runs.longestDelayMs,
  concurrent: runs.concurrent,
  missed_deadlines: runs.missedDeadlines,
});
