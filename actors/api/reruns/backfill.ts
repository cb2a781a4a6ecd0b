import type { StringMap } from '../../../src/common/string-map.ts';
import { runToCompletion } from '../../../src/common/time-slices.ts';
import {
  compareInstants,
  instantOfMs,
  type JobName,
  type WallMs,
  wallMs,
  wallMsOfInstant,
  wallNsOf,
} from '../../../src/common/units.ts';
import {
  count,
  flag,
  integer,
  listOf,
  moment,
  named,
  objectOf,
  oneOf,
  optional,
  orNull,
  readJson,
  type Schema,
  time,
} from '../../../src/encoding/json-schema.ts';
import { formatInstant, readTime, type ZonedInstant } from '../../../src/encoding/json-time.ts';
import { readMatchedInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { findRunAfterPause } from '../../../src/state/pauses/run-after-pause.ts';
import { readBackfill } from '../../../src/state/reruns/backfill.ts';
import { findPastRuns, gapAfter, gapBefore, openWorkIn } from '../../../src/state/reruns/past-runs.ts';
import { resultsByDay } from '../../../src/state/runs/days/results-by-day.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { StoredOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import { isExclusive } from '../../../src/state/runs/launch/launch-rules.ts';
import { notDoneRuns, shortLists } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { DueOutcome } from '../../../src/state/runs/records.ts';
import { awaitsItsTime } from '../../../src/state/runs/timing/held-work.ts';
import { fromLocal, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { offered, omitIfEmpty, rowActions } from '../access/actions.ts';
import { nextAttempt, shownAttempt } from '../runs/next-attempts.ts';
import { givenParams, inputOf } from '../runs/run-input.ts';
import { openingTimeOf } from '../schedules/opening-time.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import { localTime } from '../server/query.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, replyInSlices, route } from '../server/route.ts';
import { findJobOrInstance, findJobToStart, type Services } from '../server/services.ts';
import { repeatedBy, repetitionsOf } from './repetitions.ts';
import { estimateStretchedEnd, stretchedEnd } from './stretched-end.ts';

export const limits = {
  /** Maximum number of due times in one backfill. */
  backfillDueTimes: 1_000,
  /** Maximum number of concurrent runs in one backfill. */
  maxConcurrentBackfillRuns: 20,
} as const;

type Reads = Pick<Services, 'state' | 'rules' | 'nowMs'>;

const states = ['running', 'succeeded', 'failed', 'lost', 'stopped', 'missed', 'skipped', 'unknown'] as const;
type State = (typeof states)[number];

const getBackfill = route('GET /v1/jobs/:job/backfill', {
  id: 'getBackfill',
  summary: 'Get past due times of a job with their results, and the progress of its current backfill.',
  access: 'viewer of the job',
  query: {
    from: { ...localTime, description: "First due time: a time, or a day in the job's time zone." },
    to: { ...localTime, description: 'Last due time, or last day (inclusive). Default: now.' },
    cycles: {
      ...integer(1, limits.backfillDueTimes),
      description: 'For `ends_at`: the number of runs that follow each other.',
    },
  },
  answers: {
    200: [
      `Up to ${limits.backfillDueTimes} due times.`,
      named(
        'Backfill',
        objectOf({
          due_times: listOf(
            objectOf({
              time,
              state: {
                ...oneOf(states),
                description: 'Result of the last run for this due time. `unknown`: no record is stored.',
              },
              may_have_succeeded: optional({
                ...flag,
                description:
                  'Set with `unknown` if the job may have succeeded for this time, but the result is no longer stored.',
              }),
              needs_run: { ...flag, description: 'False if its work is done, may be done, or is under way.' },
              starts_at: optional({ ...time, description: "If its run waits for the job's `hours`: when it starts." }),
              next_attempt: optional(nextAttempt),
              repeated_by: optional(repeatedBy),
            }),
          ),
          max_at_once: optional({
            ...count,
            description: 'The highest `at_once` that a backfill of this job can have.',
          }),
          ends_at: stretchedEnd,
          opens_at: optional({
            ...time,
            description: "Only outside the job's `hours`: until then, the runs of a backfill wait.",
          }),
          under_way: orNull(
            objectOf({
              total: {
                ...count,
                description: 'Number of runs. After a cancellation, without those whose turn had not come.',
              },
              left: { ...count, description: 'Number of runs that have not started yet.' },
              running: count,
              finished: { ...count, description: 'Number of runs that have succeeded or failed.' },
              cancelled: { ...count, description: 'Number of runs that will not start.' },
              waits_until: optional({
                ...time,
                description: "Set if none runs, because they wait for the job's `hours`.",
              }),
              stopping: { ...flag, description: 'True if the backfill was cancelled, and its active runs continue.' },
              actions: rowActions('cancel', 'Set if the caller can cancel the runs that have not started.'),
            }),
          ),
        }),
      ),
    ],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ path, query, caller }, services: Reads & Pick<Services, 'after'>) {
    const job = findJobOrInstance(services, path.job);
    const range = rangeIn(query, services, job);
    if (job.perNode === true) return replyInSlices(services, readInstanceTimes(services, job.name, range));
    const backfill = readBackfill(services.state, job.name);
    const opensAt = openingTimeOf(services.rules, job, services.nowMs());
    return {
      due_times: dueTimesJson(services, job, range),
      max_at_once: isExclusive(job) ? 1 : limits.maxConcurrentBackfillRuns,
      opens_at: opensAt,
      ends_at: estimateStretchedEnd(services, job, query.cycles ?? 0),
      under_way: backfill && {
        total: backfill.total,
        left: backfill.left.length,
        running: backfill.running,
        finished: backfill.finished,
        cancelled: backfill.cancelled,
        waits_until: job.attemptsRunning === 0 ? opensAt : undefined,
        stopping: backfill.isStopping,
        actions: omitIfEmpty(offered(caller, job.name, { cancel: backfill.left.length > 0 })),
      },
    };
  },
});

const needsRun = (result: State | 'uncertain'): boolean =>
  result !== 'succeeded' && result !== 'running' && result !== 'uncertain';

function dueTimesJson(services: Reads, job: JobRecord, range: Range) {
  const dueTimes = dueTimesOf(services, job, range);
  const results = services.state.forPage(() => statesOf(services, job, dueTimes));
  const repetitionOf = repetitionsOf(services, job.name);
  const waiting = new Map(services.state.openWork(job.name).map((work) => [work.scheduledAtMs, work]));
  return dueTimes.map(({ instant, offsetSeconds }) => {
    const dueMs = wallMsOfInstant(instant);
    const work = waiting.get(dueMs);
    const result = results.get(dueMs) ?? 'unknown';
    return {
      time: formatInstant(instant, offsetSeconds),
      state: result === 'uncertain' ? ('unknown' as const) : result,
      may_have_succeeded: result === 'uncertain' || undefined,
      needs_run: needsRun(result),
      starts_at: work && awaitsItsTime(work, services.nowMs()) ? timeOf(work.dueAtMs) : undefined,
      next_attempt: work && shownAttempt(services, work),
      repeated_by: repetitionOf(dueMs, null),
    };
  });
}

type DueTime = ReturnType<typeof dueTimesJson>[number];

/** If several nodes were due at the same time, the first of their states in this list is shown. */
const worstFirst: readonly State[] = [
  'failed',
  'lost',
  'missed',
  'stopped',
  'running',
  'skipped',
  'succeeded',
  'unknown',
];
const INSTANCES_PER_SLICE = 5;

/** Returns the due times of all instances of a job. */
function* readInstanceTimes(services: Reads, job: JobName, range: Range) {
  const found = new Map<string, DueTime>();
  const names = yield* readMatchedInstances(services.state, job);
  for (const [at, name] of names.entries()) {
    if (at > 0 && at % INSTANCES_PER_SLICE === 0) yield;
    const instance = services.state.job(name);
    for (const due of instance === undefined ? [] : dueTimesJson(services, instance, range)) {
      const known = found.get(due.time) ?? due;
      found.set(due.time, worstFirst.indexOf(due.state) < worstFirst.indexOf(known.state) ? due : known);
    }
    if (found.size > limits.backfillDueTimes) reject('from', tooManyTimes);
  }
  return { due_times: [...found.values()].sort((a, b) => Date.parse(a.time) - Date.parse(b.time)), under_way: null };
}

const tooManyTimes = `the period contains more than ${limits.backfillDueTimes} due times: choose a shorter period`;

interface Range {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
}

const DAY_MS = 86_400_000;

/** Both ends are part of the range. If they are days, it includes these whole days in the job's time zone. */
function rangeIn(
  { from, to }: { readonly from: string | undefined; readonly to: string | undefined },
  { nowMs, rules }: Reads,
  job: JobRecord,
): Range {
  const zone = zoneOfJob(rules, job);
  const read = (key: string, given: string | undefined, dayMs: number): WallMs => {
    if (given === undefined) return nowMs();
    const isDay = /^[0-9]{4}-[0-9]{2}-[0-9]{2}$/.test(given);
    const read = readTime(isDay ? `${given}T00:00:00Z` : given);
    if (!read.ok) return reject(key, `${key} must be a day such as 2026-12-01, or a time such as 2026-12-01T06:00:00Z`);
    const atMs = wallMsOfInstant(read.time.instant);
    return isDay ? wallMs(fromLocal(zone, atMs + dayMs) - (dayMs > 0 ? 1 : 0)) : atMs;
  };
  const [fromMs, toMs] = [read('from', from, 0), read('to', to, DAY_MS)];
  if (from !== undefined && to !== undefined && fromMs > toMs) reject('from', 'from must not be later than to');
  // Due times in the future are excluded.
  return { fromMs, toMs: wallMs(Math.min(toMs, nowMs())) };
}

/** Returns the due times that no server or no node could start, according to the schedule that was in force then. */
function missedTimes({ state, rules }: Reads, job: JobRecord, period: Range): readonly WallMs[] {
  const request = { ...period, causes: ['missed'], selector: everyJob, skipsRecovered: false } as const;
  const sources = { state, rules, openWorkOf: openWorkIn(state), onUnknownTimes: () => undefined };
  const all = job.notDone === null ? [] : notDoneRuns(state, job.name, shortLists(state, job.name));
  const listed = all.filter(({ atMs }) => period.fromMs <= atMs && atMs <= period.toMs);
  const runs = runToCompletion(findPastRuns(sources, job, request, listed));
  return runs.map(({ scheduledAtMs }) => scheduledAtMs);
}

const previewFrom = ({ rules }: Reads, job: JobRecord, fromMs: WallMs, count: number) =>
  rules.preview(job, job.anchorMs, { after: instantOfMs(wallMs(fromMs - 1)), count, expiresAt: job.expiresAt });

/** Computes the due times with the job's current schedule, and adds those that it missed while it had a different one. */
function dueTimesOf(services: Reads, job: JobRecord, { fromMs, toMs }: Range): readonly ZonedInstant[] {
  if (job.parentJob !== '' || fromMs > toMs) return [];
  const most = limits.backfillDueTimes;
  const preview = previewFrom(services, job, fromMs, most + 1);
  if (!preview.ok) return reject('', preview.error);
  const dueTimes = preview.dueTimes.filter(({ instant }) => wallMsOfInstant(instant) <= toMs);
  const known = new Set(dueTimes.map(({ instant }) => wallMsOfInstant(instant)));
  const zone = zoneOfJob(services.rules, job);
  for (const atMs of missedTimes(services, job, { fromMs, toMs })) {
    if (!known.has(atMs)) dueTimes.push({ instant: instantOfMs(atMs), offsetSeconds: zone.offsetMs(atMs) / 1_000 });
  }
  if (dueTimes.length > most) reject('from', tooManyTimes);
  return dueTimes.sort((a, b) => compareInstants(a.instant, b.instant));
}

/** Returns the first of the given times (in chronological order) that is not a past due time of the job. */
function findWrongTime(services: Reads, job: JobRecord, times: readonly WallMs[]): WallMs | undefined {
  if (job.parentJob !== '') return times[0];
  const nowMs = services.nowMs();
  const isScheduled = (atMs: WallMs): boolean => {
    const preview = previewFrom(services, job, atMs, 1);
    return preview.ok && preview.dueTimes.some(({ instant }) => wallMsOfInstant(instant) === atMs);
  };
  const others = times.filter((atMs) => atMs > nowMs || !isScheduled(atMs));
  const [fromMs, toMs] = [others[0], others.at(-1)];
  if (fromMs === undefined || toMs === undefined) return undefined;
  const missed = new Set(missedTimes(services, job, { fromMs, toMs }));
  return others.find((atMs) => atMs > nowMs || !missed.has(atMs));
}

/**
 * Returns the results of due times, as far as they are still stored. If a job has run several times for the same due
 * time, the latest run counts.
 */
function statesOf(
  { state, rules, nowMs }: Reads,
  job: JobRecord,
  dueTimes: readonly ZonedInstant[],
): ReadonlyMap<number, State | 'uncertain'> {
  const { name } = job;
  const states = new Map<number, State | 'uncertain'>();
  if (dueTimes.length === 0) return states;
  const outcomes = new StoredOutcomes(state, name, rules);
  for (const { instant } of dueTimes) {
    const at = wallMsOfInstant(instant);
    const result = outcomes.isRepeated(at) ? 'succeeded' : outcomes.of(at)?.kind;
    if (result !== undefined) states.set(at, backfillState(result));
  }
  for (const { scheduledAtMs } of state.openRuns(name)) states.set(scheduledAtMs, 'running');
  const forgotten = dueTimes.map(({ instant }) => wallMsOfInstant(instant)).filter((at) => !states.has(at));
  for (const [at, result] of resultsByDay(state, rules, job, { dueTimes: forgotten, nowMs: nowMs() }))
    states.set(at, result === 'uncertain' ? result : backfillState(result));
  return states;
}

/** Runs that failed on some of their nodes count as failed, because a backfill repeats them. */
function backfillState(result: DueOutcome): State {
  if (result === 'partially_failed') return 'failed';
  return result === 'replaced' ? 'stopped' : result;
}

/** Whether a backfill of this time would start now, and would repeat no work that is done, under way or still to come. */
export function lacksRunFor(services: Reads, job: JobRecord, dueMs: WallMs): boolean {
  const { state } = services;
  if (job.disabled || job.heartbeat !== null || job.perNode === true || readBackfill(state, job.name) !== null)
    return false;
  if (findWrongTime(services, job, [dueMs]) !== undefined) return false;
  if (findRunAfterPause(state, state.list('schedulePauses'), job.name)?.dueMs === dueMs) return false;
  const result = statesOf(services, job, [{ instant: instantOfMs(dueMs), offsetSeconds: 0 }]).get(dueMs);
  return needsRun(result ?? 'unknown');
}

/** A due time, which can have separate parameters. */
const givenDueTime: Schema<{ readonly time: WallMs; readonly params?: StringMap | undefined }> = {
  oneOf: [
    { ...time, read: (given, field) => ({ time: readJson(moment, given, field) }) },
    objectOf({ time: moment, params: optional(givenParams) }),
  ],
};

/** The runs take place in chronological order. */
const beginBackfill = route('POST /v1/jobs/:job/backfill', {
  id: 'startBackfill',
  summary: 'Start a backfill, which runs the job again for past due times, in order.',
  access: 'runner of the job',
  body: named('PastDueTimes', {
    ...objectOf({
      due_times: listOf(givenDueTime),
      at_once: { ...integer(1, limits.maxConcurrentBackfillRuns), default: 1 },
      params: optional({
        ...givenParams,
        description: 'Parameters of all runs. Parameters of a single due time take precedence.',
      }),
    }),
    example: '{"due_times":["2026-12-01T06:00:00Z"]}',
  }),
  invalid: 'run_invalid',
  answers: { 202: ['The backfill has started.', objectOf({ total: count })] },
  errors: [
    'job_not_found',
    'job_disabled',
    'job_is_heartbeat',
    'backfill_running',
    'per_node_conflict',
    'limit_reached',
    'servers_too_old',
    ...writeCodes,
  ],
  handle(
    { caller, path, body: { due_times: times, at_once: atOnce, params } },
    services: Reads & Pick<Services, 'writes'>,
  ) {
    const job = findJobToStart(services, caller, path.job);
    if (job.perNode === true) refuse('per_node_conflict', reasonText(because('job_is_per_node', job.name)));
    if (times.length === 0) reject('due_times', 'due_times must contain at least one due time');
    if (times.length > limits.backfillDueTimes)
      reject('due_times', `due_times can contain at most ${limits.backfillDueTimes} due times`);
    if (atOnce > 1 && isExclusive(job))
      reject('at_once', `at_once must be 1, because the job has concurrency ${job.concurrency}`);
    const paramsAt = new Map(times.map((each) => [each.time, inputOf(each.params)?.params ?? {}]));
    const dueTimes = [...paramsAt.keys()].sort((a, b) => a - b);
    const nowMs = services.nowMs();
    const wrong = findWrongTime(services, job, dueTimes);
    if (wrong !== undefined) reject('due_times', `${timeOf(wrong)} is not a past due time of job ${job.name}`);
    const input = inputOf(params);
    const gapsMs = dueTimes.map((dueMs) => gapAfter(services.rules, job, dueMs));
    const ownParams = dueTimes.map((time) => paramsAt.get(time) ?? {});
    const hasOwn = ownParams.some((own) => Object.keys(own).length > 0);
    const given = { ...(input === undefined ? {} : { input }), ...(hasOwn ? { ownParams } : {}) };
    const command = {
      type: 'backfill',
      nowNs: wallNsOf(nowMs),
      name: job.name,
      dueTimes,
      atOnce,
      gapsMs,
      ...(job.dependentJobs !== null && {
        gapsBeforeMs: dueTimes.map((dueMs) => gapBefore(services.rules, job, dueMs)),
      }),
      ...given,
    } as const;
    return propose(services.writes, command, () => ({ total: dueTimes.length }));
  },
});

/** Running attempts continue, but no further runs are started. */
const stopBackfill = route('DELETE /v1/jobs/:job/backfill', {
  id: 'stopBackfill',
  summary: 'Cancel a backfill. Its running attempts continue.',
  access: 'runner of the job',
  answers: { 200: ['Nothing.', objectOf({})] },
  errors: ['job_not_found', 'backfill_not_found', ...writeCodes],
  handle: ({ path }, services: Pick<Services, 'state' | 'writes'>) =>
    propose(services.writes, { type: 'stopBackfill', name: findJobOrInstance(services, path.job).name }, () => ({})),
});

export const backfillRoutes = [getBackfill, beginBackfill, stopBackfill];
