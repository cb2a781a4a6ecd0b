import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, jobName, startOfMinute, type WallMs, wallMs } from '../../../src/common/units.ts';
import {
  count,
  integer,
  listOf,
  mapOf,
  moment,
  nullable,
  objectOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { effectiveMove, moveSchedule } from '../../../src/schedule/moved-schedule.ts';
import { busyNodes, type PlannedChain, spreadChains } from '../../../src/state/schedules/planned-load.ts';
import { type Caller, mayAccessJob } from '../access/authentication.ts';
import { timeOf } from '../server/answers.ts';
import { describeError } from '../server/errors.ts';
import { reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { JobLoad } from './job-loads.ts';
import { type Forecast, firstStart, forecastLoad, inPeriod, PERIOD_MINUTES } from './planned-load.ts';

export const limits = {
  /** Maximum number of jobs that can be moved together. Finding new times for them takes up to a second. */
  movedJobs: 1_000,
  /** Maximum number of jobs in the list of those that run in a period, and of those that are getting slower. */
  listedLoads: 200,
  /** Maximum number of pools whose load is returned. */
  listedPoolLoads: 20,
} as const;

const MINUTE_MS = 60_000;
const STEP_MINUTES = 5;
const STEPS = PERIOD_MINUTES / STEP_MINUTES;

const perStep = listOf(count);
const peak = objectOf({ at: time, runs: count });
const loadMembers = {
  runs: {
    ...perStep,
    description: 'Average number of active attempts in the busiest minute of each step, rounded up.',
  },
  matching_nodes: { ...count, description: 'Number of running nodes on which any of the expected jobs can run.' },
  busy_nodes: {
    ...perStep,
    description: 'Number of matching nodes on which jobs run in each step, if the jobs are distributed evenly.',
  },
  pools: {
    ...listOf(objectOf({ name: text, size: nullable(count), runs: perStep, waiting: perStep })),
    description: `Active attempts of each pool, its limit, and the due attempts that exceed it. At most ${limits.listedPoolLoads} pools.`,
  },
  peak: { ...peak, description: 'When the most attempts are active.' },
};
const loadSchema = objectOf(loadMembers);

const slowerJob = objectOf({ job: text, owner: text, before_ms: count, now_ms: count });
const forecastSchema = objectOf({
  from: time,
  step_seconds: { ...count, description: 'Length of the steps in the other lists.' },
  nodes: { ...count, description: 'Number of running nodes.' },
  ...loadMembers,
  slower: {
    ...listOf(slowerJob),
    description: 'Jobs that are getting slower, with their previous and their current usual duration.',
  },
});

const from = { ...moment, description: 'Beginning of the period of 24 hours. Default: now.' };

type Planning = Pick<Services, 'jobLoads' | 'jobIndex' | 'rules' | 'cluster' | 'after' | 'nowMs' | 'state'>;

/** Returns the beginning of the minute. */
const readFrom = (given: WallMs | undefined, { nowMs }: Pick<Services, 'nowMs'>): WallMs =>
  startOfMinute(given ?? nowMs());

const getLoad = route('GET /v1/forecast/load', {
  id: 'getExpectedLoad',
  summary:
    'Get the expected number of busy nodes and pools in 24 hours, from the schedules and usual durations of all jobs.',
  access: 'viewer of their jobs',
  query: { from },
  answers: { 200: ['The load in steps of five minutes.', forecastSchema] },
  errors: ['query_invalid'],
  handle:
    ({ query, caller }, services: Planning) =>
    ({ answer }) =>
      forecastLoad(services, readFrom(query.from, services), (forecast) =>
        answer({
          from: timeOf(forecast.fromMs),
          step_seconds: STEP_MINUTES * 60,
          nodes: forecast.nodes,
          ...loadJson(services, forecast),
          slower: slowerJobs(forecast, caller),
        }),
      ),
});

const loadedJob = objectOf({
  job: text,
  owner: text,
  schedule: text,
  at: { ...time, description: 'When the job is first due in the period.' },
  duration_ms: { ...count, description: 'Usual duration of the job and of those that run after it.' },
  nodes: { ...count, description: 'Number of nodes on which the job runs.' },
  pool: { ...text, description: 'Empty if the job has no pool.' },
  followers: { ...count, description: 'Number of jobs that run after it. They move together with the job.' },
});

const listLoadedJobs = route('GET /v1/forecast/jobs', {
  id: 'getExpectedJobs',
  summary: 'List the jobs that are due in a period, those with the longest runs first.',
  access: 'viewer of their jobs',
  query: {
    from,
    to: { ...moment, description: 'End of the period, at most 24 hours after `from`. Default: 24 hours after it.' },
  },
  answers: { 200: [`The jobs, at most ${limits.listedLoads}.`, listOf(loadedJob)] },
  errors: ['query_invalid'],
  handle({ query, caller }, services: Planning) {
    const fromMs = readFrom(query.from, services);
    const toMs = query.to ?? fromMs + PERIOD_MINUTES * MINUTE_MS;
    const minutes = (toMs - fromMs) / MINUTE_MS;
    if (minutes <= 0 || minutes > PERIOD_MINUTES) reject('to', '`to` must be at most 24 hours after `from`');
    return ({ answer }) =>
      forecastLoad(services, fromMs, (forecast) =>
        runInSlices(findLongest(forecast, caller, minutes), services.after, ({ total, longest }) => {
          const jobs = longest.map(({ name, chain, start }) => loadedJobJson(forecast, name, chain, start));
          answer(jobs, { total });
        }),
      );
  },
});

interface DueChain {
  readonly name: JobName;
  readonly chain: PlannedChain;
  readonly start: number;
  readonly weight: number;
}

/** Number of chains to compare in one slice, which takes a few milliseconds. */
const COMPARED_PER_SLICE = 5_000;

/** Returns the number of chains that start within `minutes`, and those with the longest runs. */
function* findLongest(
  { chains }: Forecast,
  caller: Caller | null,
  minutes: number,
): TimeSliced<{ readonly total: number; readonly longest: readonly DueChain[] }> {
  const longestOf = (found: DueChain[]): DueChain[] =>
    found.sort((a, b) => b.weight - a.weight).slice(0, limits.listedLoads);
  let longest: DueChain[] = [];
  let [compared, total] = [0, 0];
  for (const [name, chain] of chains) {
    const start = mayAccessJob(caller, name) ? firstStart(chain, minutes) : null;
    if (start !== null) {
      total += 1;
      longest.push({ name, chain, start, weight: weightOf(chain) });
    }
    compared += 1;
    if (compared % COMPARED_PER_SLICE !== 0) continue;
    longest = longestOf(longest);
    yield;
  }
  return { total, longest: longestOf(longest) };
}

const weightOf = ({ jobs }: PlannedChain): number =>
  jobs.reduce((sum, { durationMs, nodes }) => sum + durationMs * nodes, 0);

function loadedJobJson(
  { fromMs, loads }: Forecast,
  name: JobName,
  { jobs }: PlannedChain,
  start: number,
): ValueOf<typeof loadedJob> {
  const { owner = '', schedule = '', pool = '' } = loads.get(name) ?? {};
  return {
    job: name,
    owner,
    schedule,
    pool,
    followers: jobs.length - 1,
    at: timeOf(wallMs(fromMs + start * MINUTE_MS)),
    duration_ms: jobs.reduce((end, { afterMs, durationMs }) => Math.max(end, afterMs + durationMs), 0),
    nodes: jobs.find(({ job }) => job === name)?.nodes ?? 1,
  };
}

const planInvalid = describeError('load_plan_invalid', 400, 'The plan is invalid: see the message.');

const planSchema = objectOf({
  from: time,
  step_seconds: count,
  before: loadSchema,
  after: loadSchema,
  each: {
    ...mapOf(objectOf({ schedule: text })),
    description: 'The new schedules, as `each` for `POST /v1/bulk-changes` with the action `change`.',
  },
  moved_minutes: {
    ...mapOf(integer()),
    description: 'Pass this to `POST /v1/bulk-changes` together with `each`, so that no run is repeated or left out.',
  },
  moves: listOf(objectOf({ job: text, minutes: integer(), before: text, after: text })),
  problems: { ...listOf(objectOf({ job: text, problem: text })), description: 'Jobs that cannot be moved, and why.' },
});

const planLoad = route('POST /v1/forecast/plan', {
  id: 'planLoad',
  summary:
    'Compute new schedules that move or spread jobs, and compare the load before and after, without changing any job.',
  access: 'viewer of their jobs',
  body: {
    ...objectOf({
      jobs: { ...listOf(text), maxItems: limits.movedJobs },
      from: optional(moment),
      move_minutes: optional({
        ...integer(-PERIOD_MINUTES, PERIOD_MINUTES),
        description: 'Moves all jobs by this number of minutes.',
      }),
      spread_minutes: optional({
        ...integer(1, PERIOD_MINUTES / 2),
        description:
          'Moves each job by at most this number of minutes, so that as few runs as possible are active at the same time.',
      }),
    }),
    example: '{"jobs":["backup","report"],"spread_minutes":60}',
  },
  invalid: planInvalid,
  answers: { 200: ['The plan.', planSchema] },
  handle({ body, caller }, services: Planning) {
    const { jobs, move_minutes: byMinutes, spread_minutes: window } = body;
    if (jobs.length === 0) reject('jobs', 'jobs must contain at least one job');
    if ((byMinutes === undefined) === (window === undefined))
      reject('move_minutes', 'the body must contain either move_minutes or spread_minutes');
    const fromMs = readFrom(body.from, services);
    return ({ answer }) =>
      forecastLoad(
        services,
        fromMs,
        (forecast) => {
          const { movable, problems } = selectChains(forecast, caller, jobs);
          const before = loadJson(services, forecast);
          for (const { chain } of movable) forecast.load.add(chain, -1);
          const finish = (moves: readonly number[]): void => {
            const moved = movable.map(({ name, chain, load }, at) => {
              const minutes = moves[at] ?? 0;
              const result = moveSchedule(load.schedule, minutes);
              const schedule = 'schedule' in result ? result.schedule : load.schedule;
              if ('problem' in result) problems.push({ job: name, problem: result.problem });
              forecast.load.add(chain, 1, 'schedule' in result ? minutes : 0);
              return { job: name as string, minutes, before: load.schedule, after: schedule };
            });
            // Without a move, the new text can still differ, such as `0 0 0 * * *` for `@daily`.
            const changed = moved.filter(({ minutes, before: old, after }) => minutes !== 0 && old !== after);
            answer({
              from: timeOf(fromMs),
              step_seconds: STEP_MINUTES * 60,
              before,
              after: loadJson(services, forecast),
              each: Object.fromEntries(changed.map(({ job, after: schedule }) => [job, { schedule }])),
              moved_minutes: Object.fromEntries(
                changed.map(({ job, minutes, after }) => [job, effectiveMove(after, minutes)]),
              ),
              moves: changed,
              problems,
            });
          };
          if (window === undefined) finish(movable.map(() => byMinutes ?? 0));
          else {
            const chains = movable.map(({ chain }) => chain);
            runInSlices(spreadChains(chains, forecast.load.expected().attempts, window), services.after, finish);
          }
        },
        new Set(jobs),
      );
  },
});

export const loadRoutes = [getLoad, listLoadedJobs, planLoad];

interface MovableChain {
  readonly name: JobName;
  readonly chain: PlannedChain;
  readonly load: JobLoad;
}

/** Finds the chains that these jobs start. Jobs that can't be moved are listed in `problems`. */
function selectChains({ chains, loads }: Forecast, caller: Caller | null, jobs: readonly string[]) {
  const problems: { readonly job: string; readonly problem: string }[] = [];
  const movable: MovableChain[] = [];
  for (const job of new Set(jobs)) {
    const name = jobName(job);
    const load = mayAccessJob(caller, job) ? loads.get(name) : undefined;
    const chain = chains.get(name);
    const moved = load === undefined ? { problem: 'does not exist' } : moveSchedule(load.schedule, 0);
    if (load !== undefined && load.parents.length > 0)
      problems.push({ job, problem: `runs after ${load.parents.join(' and ')}: move that job instead` });
    else if ('problem' in moved) problems.push({ job, problem: moved.problem });
    else if (chain === undefined || load === undefined) problems.push({ job, problem: 'is not due in this period' });
    else movable.push({ name, chain, load });
  }
  return { movable, problems };
}

/** Sums of fractions can be slightly too large, which must not add an attempt. */
const ROUNDING_ERROR = 1e-9;

/** Returns the value of the busiest minute in each step, rounded up. */
function stepsOf(perMinute: Float64Array): number[] {
  const minutes = inPeriod(perMinute);
  return Array.from({ length: STEPS }, (_, step) => {
    const most = Math.max(...minutes.subarray(step * STEP_MINUTES, (step + 1) * STEP_MINUTES));
    return Math.max(0, Math.ceil(most - ROUNDING_ERROR));
  });
}

function loadJson({ state }: Pick<Services, 'state'>, { fromMs, nodesOf, load }: Forecast): ValueOf<typeof loadSchema> {
  const sizes = new Map(state.list('pools').map(({ name, size }) => [name, size]));
  const expected = load.expected(sizes);
  const runs = stepsOf(expected.attempts);
  const minutes = inPeriod(expected.attempts);
  const busiest = Math.max(...minutes);
  const step = Math.floor(minutes.findIndex((value) => value >= busiest - ROUNDING_ERROR) / STEP_MINUTES);
  const pools = [...expected.pools].map(([name, pool]) => {
    const [active, waiting, size] = [stepsOf(pool.active), stepsOf(pool.waiting), sizes.get(name) ?? null];
    const share = (Math.max(...active) + Math.max(...waiting)) / (size ?? Number.POSITIVE_INFINITY);
    return { name, size, runs: active, waiting, share };
  });
  const { matching, busy } = busyNodes(expected, nodesOf);
  return {
    runs,
    matching_nodes: matching,
    busy_nodes: stepsOf(busy),
    pools: pools
      .sort((a, b) => b.share - a.share || (a.name < b.name ? -1 : 1))
      .slice(0, limits.listedPoolLoads)
      .map(({ share: _, ...pool }) => pool),
    peak: { at: timeOf(wallMs(fromMs + step * STEP_MINUTES * MINUTE_MS)), runs: Math.max(...runs) },
  };
}

/** Jobs that are getting slower, those with the largest difference first. */
function slowerJobs({ loads }: Forecast, caller: Caller | null) {
  const slower: ValueOf<typeof slowerJob>[] = [];
  for (const { job, owner, trend } of loads.values()) {
    if (trend !== null && mayAccessJob(caller, job))
      slower.push({ job, owner, before_ms: trend.beforeMs, now_ms: trend.nowMs });
  }
  return slower.sort((a, b) => b.now_ms - b.before_ms - (a.now_ms - a.before_ms)).slice(0, limits.listedLoads);
}
