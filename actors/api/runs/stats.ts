import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, jobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { parseGoDuration } from '../../../src/encoding/go-text.ts';
import {
  count,
  listOf,
  moment,
  named,
  objectOf,
  optional,
  type Schema,
  text,
  time,
} from '../../../src/encoding/json-schema.ts';
import { readWithInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import {
  addStats,
  countAbove,
  emptyMinute,
  minuteOf,
  minutesPerDay,
  permilleMs,
  startOfDay,
} from '../../../src/state/runs/history/minute-stats.ts';
import type { MinuteStats, Spread } from '../../../src/state/runs/history/stats-records.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { timeOf } from '../server/answers.ts';
import { reject } from '../server/refusals.ts';
import { type QueryValues, route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';

/** Maximum number of jobs whose statistics are added up for a caller who may only see some jobs. */
const JOBS_OF_PREFIX = 1_000;

/** Number of jobs or instances whose statistics are read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 20;

export const limits = {
  /** Maximum number of data points in a response with statistics. Screens can't show more. */
  statSteps: 1_500,
} as const;

const spread = objectOf({ count, sum_ms: count, max_ms: count, p50_ms: count, p99_ms: count });

const statsStep = objectOf({
  at: time,
  launches: count,
  succeeded: count,
  failed: count,
  lost: count,
  skipped: count,
  missed: count,
  late: { ...count, description: 'Number of scheduled first attempts that started more than one second late.' },
  lateness: { ...spread, description: 'Delay between due time and start, for scheduled first attempts.' },
  duration: spread,
});

export const statsSchema = named(
  'Stats',
  objectOf({
    from: time,
    to: time,
    step_seconds: count,
    total: statsStep,
    steps: listOf(statsStep),
    stats: optional({
      ...listOf(objectOf({ date: time, success_count: count, failed_count: count })),
      description:
        'As in Dkron: the attempts of each day in UTC, oldest first. Only if the query has `days`, or nothing else.',
    }),
  }),
);

const NS_PER_MINUTE = 60_000_000_000n;

/** A duration of whole minutes, which is converted to minutes. */
const minutes: Schema<number> = {
  ...text,
  read(given, field) {
    const duration = parseGoDuration(String(given));
    const ns = duration.ok ? duration.nanoseconds : 0n;
    const read = ns % NS_PER_MINUTE === 0n ? Number(ns / NS_PER_MINUTE) : 0;
    return read >= 1 && read <= runLimits.statMinutes
      ? read
      : reject(field, `${field} must be a duration of whole minutes, such as 5m or 1h, up to 168h`);
  },
};

const defaultDays = 30;

const statsParameters = {
  job: {
    ...text,
    description: 'Only statistics of this job. They are only stored for its latest minutes with activity.',
  },
  from: { ...moment, description: 'Start of the period. Default: `to` minus `past`.' },
  past: { ...minutes, description: 'Length of the period, such as 90m. Must be whole minutes. Default: 1h.' },
  to: { ...moment, description: 'End of the period (exclusive). Default: now.' },
  step: { ...minutes, description: 'Length of a step, such as 5m. Must be whole minutes. Default: 1m.' },
  days: { ...text, description: `Number of days in \`stats\`, up to ${runLimits.statDays}. Default: ${defaultDays}.` },
};

/** Times are in minutes since 1970. `to` is not included. */
interface StatsQuery {
  readonly from: number;
  readonly to: number;
  readonly step: number;
}

const getStats = route('GET /v1/stats', {
  id: 'getStats',
  summary: 'Get statistics in steps of whole minutes. Steps without activity are omitted.',
  access: 'viewer of the asked job, or of theirs',
  query: statsParameters,
  answers: { 200: ['The steps, oldest first.', statsSchema] },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, caller }, services: Pick<Services, 'state' | 'nowMs' | 'after'>) {
    const { state, after } = services;
    const nowMs = services.nowMs();
    const asked = statsQuery(query, nowMs);
    const job = query.job === undefined ? null : findJobOrInstance(services, query.job).name;
    const hasDays = query.days !== undefined || Object.values(query).every((value) => value === undefined);
    function* read() {
      const jobs = yield* readCountedJobs(state, job, caller?.jobs ?? '');
      const steps = yield* readSteps(state, jobs, asked);
      return {
        from: startOfMinute(asked.from),
        to: startOfMinute(asked.to),
        step_seconds: asked.step * 60,
        total: stepJson(steps.reduce(addStats, emptyMinute(asked.from))),
        steps: steps.map(stepJson),
        stats: hasDays ? yield* daysJson(state, jobs, query.days ?? '', nowMs) : undefined,
      };
    }
    return ({ answer }) => runInSlices(read(), after, answer);
  },
});

/** The jobs and instances whose statistics are added up. Null for the statistics of the whole cluster. */
type CountedJobs = readonly JobName[] | null;

function* readCountedJobs(state: StateReads, job: JobName | null, prefix: string): TimeSliced<CountedJobs> {
  if (job !== null) return yield* readWithInstances(state, job);
  if (prefix === '') return null;
  const names = state.job(jobName(prefix)) === undefined ? [] : [jobName(prefix)];
  const others = state.jobNamesAfter(prefix, JOBS_OF_PREFIX).filter((name) => name.startsWith(prefix));
  const counted = new Set<JobName>();
  for (const name of [...names, ...others]) for (const one of yield* readWithInstances(state, name)) counted.add(one);
  return [...counted];
}

/** Returns the steps with activity, oldest first. */
function* readSteps(
  state: StateReads,
  jobs: CountedJobs,
  { from, to, step }: StatsQuery,
): TimeSliced<readonly MinuteStats[]> {
  const steps = new Map<number, MinuteStats>();
  for (const [at, job] of (jobs ?? [null]).entries()) {
    for (const stats of state.minutesBetween(job, from, to)) {
      const start = floorTo(stats.minute, step);
      steps.set(start, addStats(steps.get(start) ?? emptyMinute(start), stats));
    }
    if ((at + 1) % JOBS_PER_SLICE === 0) yield;
  }
  return [...steps.values()].sort((a, b) => a.minute - b.minute);
}

/** Like Dkron, this uses the default if the number of days is invalid. */
function* daysJson(state: StateReads, jobs: CountedJobs, asked: string, nowMs: WallMs) {
  const length = Math.min(runLimits.statDays, (/^\d+$/.test(asked) && Number(asked)) || defaultDays);
  const to = startOfDay(minuteOf(nowMs)) + minutesPerDay;
  const from = to - length * minutesPerDay;
  const days = Array.from({ length }, (_, at) => ({
    date: startOfMinute(from + at * minutesPerDay),
    success_count: 0,
    failed_count: 0,
  }));
  const older = jobs === null ? state.list('days') : [];
  // Reads the whole ring of minutes, because a minute stays there until another one with activity replaces it.
  const recent = yield* readSteps(state, jobs, { from: 0, to, step: minutesPerDay });
  for (const { minute, succeeded, failed, lost } of [...older, ...recent]) {
    const day = days[(startOfDay(minute) - from) / minutesPerDay];
    if (day === undefined) continue;
    day.success_count += succeeded;
    day.failed_count += failed + lost;
  }
  return days;
}

const floorTo = (minute: number, step: number): number => minute - (minute % step);

function statsQuery(query: QueryValues<typeof statsParameters>, nowMs: WallMs): StatsQuery {
  const { step = 1, past = 60 } = query;
  const minuteAt = (atMs: WallMs): number => minuteOf(wallMs(Math.max(0, atMs)));
  const to = minuteAt(query.to ?? wallMs(nowMs + 60_000));
  const from = floorTo(query.from === undefined ? to - past : minuteAt(query.from), step);
  if (from >= to) reject('from', '`from` must be at least one minute before `to`');
  if ((to - from) / step > limits.statSteps) {
    const least = Math.ceil((to - from) / limits.statSteps);
    if (least > runLimits.statMinutes)
      reject('from', `\`from\` is too early: statistics are stored for ${runLimits.statMinutes} minutes`);
    reject(
      'step',
      `step must be at least ${least}m for this period, because a response can have at most ${limits.statSteps} steps`,
    );
  }
  return { from, to, step };
}
const startOfMinute = (minute: number): string => timeOf(wallMs(minute * 60_000));

const stepJson = ({ minute, lateness, duration, ...counts }: MinuteStats) => ({
  at: startOfMinute(minute),
  launches: counts.launches,
  succeeded: counts.succeeded,
  failed: counts.failed,
  lost: counts.lost,
  skipped: counts.skipped,
  missed: counts.missed,
  late: countAbove(lateness, runLimits.lateStartThresholdMs),
  lateness: spreadJson(lateness),
  duration: spreadJson(duration),
});

const spreadJson = (spread: Spread) => ({
  count: spread.count,
  sum_ms: spread.sumMs,
  max_ms: spread.maxMs,
  p50_ms: permilleMs(spread, 500),
  p99_ms: permilleMs(spread, 990),
});

export const statsRoutes = [getStats];
