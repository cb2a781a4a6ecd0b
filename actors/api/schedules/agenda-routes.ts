import { oncePerKey } from '../../../src/common/caches.ts';
import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { attemptIdOf, type JobName, jobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { flag, integer, moment, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import { mayRunOn, placeTest, selectedNodes } from '../../../src/state/nodes/job-places.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { skippedDueMs } from '../../../src/state/pauses/skipped-run.ts';
import { describeReason, pauseReasonOf } from '../../../src/state/runs/explanations/reason-texts.ts';
import { isPause, type Reason } from '../../../src/state/runs/reasons/reasons.ts';
import { firstAllowedMs, openingsOf } from '../../../src/state/runs/timing/may-start.ts';
import { shownRepetition } from '../reruns/repetitions.ts';
import { durationMs, usualDurations } from '../runs/attempt-texts.ts';
import { explainedJson } from '../runs/launch-schemas.ts';
import { nextAttempts } from '../runs/next-attempts.ts';
import { runOf } from '../runs/run-members.ts';
import { timeOf } from '../server/answers.ts';
import { reject } from '../server/refusals.ts';
import { type QueryValues, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { type Agenda, type AgendaEntry, type AgendaQuery, readAgenda } from './agenda.ts';
import { agendaSchema } from './agenda-schema.ts';
import { agendaLimits } from './limits.ts';

export const limits = {
  /** Longest period of an agenda: 25 hours, the length of a day on which clocks are set back. */
  agendaMs: 25 * 3_600_000,
  /** Default number of jobs that are listed in one entry of an agenda. */
  agendaJobsPerEntry: 20,
  /** Largest number of jobs per entry of an agenda that a client can request. */
  maxAgendaJobsPerEntry: 500,
} as const;

const HOUR_MS = 3_600_000;

export type AgendaServices = Pick<
  Services,
  'state' | 'rules' | 'cluster' | 'activeWork' | 'jobIndex' | 'nowMs' | 'after'
>;

/**
 * Finds the jobs that are running or waiting, and passes them to `done` as the keys of a map. The value is the due time
 * if the job's launch is overdue, and otherwise null.
 */
function findActiveJobs(
  { activeWork }: Pick<Services, 'activeWork'>,
  done: (active: ReadonlyMap<JobName, WallMs | null>) => void,
): void {
  activeWork.running(({ attempts }) => {
    activeWork.waitingAndNextRetries(1, (waiting) => {
      activeWork.held(null, (held) => {
        const known = [...attempts, ...waiting].map(({ job }) => [job, null] as const);
        done(new Map([...known, ...held.map(({ job, dueAtMs }) => [job, dueAtMs] as const)]));
      });
    });
  });
}

const parameters = {
  from: { ...moment, description: 'Start of the period. Default: the current hour.' },
  to: {
    ...moment,
    description: `End of the period (exclusive), at most ${limits.agendaMs / HOUR_MS} hours after \`from\`. Default: one hour after \`from\`.`,
  },
  q: { ...text, description: 'Only jobs whose names contain this text.' },
  owner: { ...text, description: 'Only jobs of this owner.' },
  node: {
    ...text,
    description:
      'Only runs on this node, and jobs that can run on it. A tag such as `role=batch` stands for all nodes with this tag.',
  },
  frequent: {
    ...flag,
    description: `Include jobs that are due more than ${agendaLimits.agendaRunsPerHour} times an hour.`,
  },
  jobs: {
    ...integer(1, limits.maxAgendaJobsPerEntry),
    default: limits.agendaJobsPerEntry,
    description: 'Maximum number of jobs in each entry.',
  },
};

function agendaQuery(
  { nowMs, cluster, state }: AgendaServices,
  { from, to, q = '', owner = '', node = '', frequent = false, jobs: jobsPerEntry }: QueryValues<typeof parameters>,
  prefix: string,
): AgendaQuery {
  const fromMs = from ?? wallMs(Math.floor(nowMs() / HOUR_MS) * HOUR_MS);
  const toMs = to ?? wallMs(fromMs + HOUR_MS);
  if (toMs <= fromMs) reject('to', '`to` must be after `from`');
  if (toMs - fromMs > limits.agendaMs)
    reject('to', `\`to\` can be at most ${limits.agendaMs / HOUR_MS} hours after \`from\``);
  const members = cluster.regionMembers();
  const mayRun = placeTest(mayRunOn(members, node), (name) => state.listedJob(jobName(name)));
  return {
    fromMs,
    toMs,
    jobsPerEntry,
    prefix,
    search: q.trim().toLowerCase(),
    hasFrequent: frequent,
    owner: owner === '' ? null : owner,
    nodes: node === '' ? null : new Set([node, ...selectedNodes(members, node).map(({ name }) => name)]),
    hasNode: (job) => node === '' || mayRun(job),
  };
}

/** Number of jobs to read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 20;

type ShownEntry = ValueOf<typeof agendaSchema>['entries'][number];
type ShownJob = ShownEntry['jobs'][number];

const reasonJson = (reason: Reason) => ({
  reason: describeReason(reason),
  ...explainedJson(reason),
  pause: isPause(reason) && reason.request === undefined ? pauseReasonOf(reason) : undefined,
});

function* entriesJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  { entries }: Agenda,
): TimeSliced<readonly ShownEntry[]> {
  const upcoming = { usualMs: usualDurations(services.state), pauses: services.state.list('schedulePauses') };
  // A thousand items can be the planned runs of one job.
  const jobOf = oncePerKey((name: JobName) => services.state.job(name) ?? null);
  const shown: ShownEntry[] = [];
  const described = withDetails(entries);
  let read = 0;
  for (const entry of entries) {
    const { atMs, state, reason, count, failures, items } = entry;
    const jobs: ShownJob[] = [];
    for (const item of described.has(entry) ? items : []) {
      const job = jobOf(item.job);
      if (job !== null) jobs.push(itemJson(services, job, item, state === 'upcoming' ? upcoming : null));
      read += 1;
      if (read % JOBS_PER_SLICE === 0) yield;
    }
    shown.push({ at: timeOf(atMs), state, count, ...failures, ...(reason && reasonJson(reason)), jobs });
  }
  return shown;
}

/**
 * Returns the entries for which the response lists the jobs. If there are too many jobs, the jobs of successful runs
 * are omitted first.
 */
function withDetails(entries: readonly AgendaEntry[]): ReadonlySet<AgendaEntry> {
  const found = new Set<AgendaEntry>();
  const succeeded = entries.filter(({ state }) => state === 'succeeded');
  let left: number = agendaLimits.agendaJobs;
  for (const entry of [...entries.filter(({ state }) => state !== 'succeeded'), ...succeeded]) {
    left -= entry.items.length;
    if (left < 0) break;
    found.add(entry);
  }
  return found;
}

/** Data that is needed to describe future runs. */
interface Upcoming {
  readonly usualMs: (job: JobName) => number | null;
  readonly pauses: readonly SchedulePause[];
}

/** A job in an entry. `upcoming` is null for past runs. */
function itemJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  job: JobRecord,
  {
    job: name,
    atMs,
    run: read,
    runStamp,
    request,
    repetition = null,
    planKey,
    isAfterPause,
    ignoresPauses,
    result,
  }: AgendaEntry['items'][number],
  upcoming: Upcoming | null,
): ShownJob {
  const { rules } = services;
  const { schedule, timezone, parentJob, after, tags } = job;
  const run =
    read ?? (runStamp === undefined ? null : (services.state.run({ job: name, runStamp })?.allAttempts.at(-1) ?? null));
  const isPlanned = planKey !== undefined;
  const past = run && {
    execution: attemptIdOf(run.stamp, run.node),
    node: run.node,
    ...runOf(services, run),
    duration_ms: run.state.result === 'running' ? undefined : durationMs(run),
  };
  // Runs that users have planned, and the children of requested runs, start even if schedules are paused.
  const pause =
    isPlanned || ignoresPauses
      ? undefined
      : upcoming?.pauses.find((one) => one.fromMs <= atMs && atMs < one.untilMs && selectsJob(one.selector, job));
  return {
    job: name,
    at: timeOf(atMs),
    next_attempt: run === null ? undefined : nextAttempts(services)(run),
    repeated_by: shownRepetition(services, repetition),
    schedule,
    timezone: timezone || rules.defaultTimezone(),
    parent_job: parentJob,
    after: after === null ? undefined : { jobs: after.jobs, when: after.when, on: after.on },
    tags: tags ?? {},
    key: planKey,
    result,
    started_by: request?.starter,
    scheduled_at: request && timeOf(request.dueMs),
    ...past,
    usual_ms: upcoming?.usualMs(name) ?? undefined,
    planned: isPlanned || undefined,
    after_pause: isAfterPause,
    paused_until: pause && timeOf(pause.untilMs),
    paused_after_failures: upcoming !== null && !isPlanned && isPausedByFailures(job) ? job.failuresInRow : undefined,
    skipped: (upcoming !== null && !isPlanned && !isAfterPause && isLeftOutByUser(services, job, atMs)) || undefined,
  };
}

/** A job that was moved to a later time doesn't run again for the work that it has done at its former time. */
function isLeftOutByUser(
  { rules, nowMs }: Pick<AgendaServices, 'rules' | 'nowMs'>,
  job: JobRecord,
  startMs: WallMs,
): boolean {
  const lastMs = skippedDueMs(rules, job, nowMs()) ?? job.movedUntilMs;
  return lastMs >= nowMs() && startMs <= firstAllowedMs(openingsOf(rules, job), lastMs);
}

const getAgenda = route('GET /v1/agenda', {
  id: 'getAgenda',
  summary: 'Get what ran and what is due in a period, grouped by minute and state.',
  access: 'viewer of their jobs',
  query: parameters,
  answers: { 200: ['The entries in chronological order.', agendaSchema] },
  errors: ['query_invalid'],
  handle({ query: given, caller }, services: AgendaServices) {
    const { jobIndex, nowMs, after } = services;
    const query = agendaQuery(services, given, caller?.jobs ?? '');
    const filter = { ...query, endedSince: Math.floor(query.fromMs / 1_000) };
    return ({ answer }) =>
      findActiveJobs(services, (active) => {
        jobIndex((index) => {
          const jobs = index.agenda(filter);
          runInSlices(readAgenda(services, query, jobs, active), after, (agenda) => {
            runInSlices(entriesJson(services, agenda), after, (entries) => {
              const incomplete = jobs.isCut && query.fromMs < nowMs();
              answer({
                from: timeOf(query.fromMs),
                to: timeOf(query.toMs),
                hidden: agenda.hidden,
                incomplete,
                entries,
              });
            });
          });
        });
      });
  },
});

export const agendaRoutes = [getAgenda];
