import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { executionId, instantOfMs, type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { flag, integer, moment, text } from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { jsonString } from '../../../src/encoding/json-writer.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import { isPausedByFailures } from '../../../src/state/jobs/records.ts';
import { hasNode, liveTags } from '../../../src/state/nodes/live-tags.ts';
import { tagsWithName } from '../../../src/state/nodes/targets.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { describeReason } from '../../../src/state/runs/explanations/skip-reasons.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { tagsOf } from '../problems/problems.ts';
import { repetitionMember } from '../reruns/repetitions.ts';
import { durationMs, usualDurations } from '../runs/execution-texts.ts';
import { nextAttemptMembers } from '../runs/next-attempts.ts';
import { triggerOf } from '../runs/run-members.ts';
import { timeJson } from '../server/answers.ts';
import { reject } from '../server/refusals.ts';
import { type QueryValues, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { type Agenda, type AgendaEntry, type AgendaQuery, readAgenda } from './agenda.ts';
import { agendaSchema } from './agenda-schema.ts';
import { agendaLimits } from './limits.ts';

export const limits = {
  /** Longest period of an agenda: 25 hours, the length of a day on which clocks are set back. */
  agendaMs: 25 * 3_600_000,
  /** Maximum number of jobs that are listed with details in one agenda. */
  agendaJobs: 1_000,
  /** Default number of jobs that are listed in one entry of an agenda. */
  agendaJobsPerEntry: 20,
  /** Largest number of jobs per entry of an agenda that a client can request. */
  maxAgendaJobsPerEntry: 500,
} as const;

const HOUR_MS = 3_600_000;

/**
 * Finds the jobs that are running or waiting, and passes them to `done` as the keys of a map. The value is the due time
 * if the job's launch is overdue, and otherwise null.
 */
function findActiveJobs(
  { activeWork }: Pick<Services, 'activeWork'>,
  done: (active: ReadonlyMap<JobName, WallMs | null>) => void,
): void {
  activeWork.running(({ executions }) => {
    activeWork.waiting(null, (waiting) => {
      activeWork.held(null, (held) => {
        const known = [...executions, ...waiting].map(({ job }) => [job, null] as const);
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
  { nowMs, cluster }: Pick<Services, 'nowMs' | 'cluster'>,
  { from, to, owner = '', node = '', frequent = false, jobs: jobsPerEntry }: QueryValues<typeof parameters>,
  prefix: string,
): AgendaQuery {
  const fromMs = from ?? wallMs(Math.floor(nowMs() / HOUR_MS) * HOUR_MS);
  const toMs = to ?? wallMs(fromMs + HOUR_MS);
  if (toMs <= fromMs) reject('to', '`to` must be after `from`');
  if (toMs - fromMs > limits.agendaMs)
    reject('to', `\`to\` can be at most ${limits.agendaMs / HOUR_MS} hours after \`from\``);
  // `node` is the name of a node, or a tag such as `role=web`. Names of nodes don't contain an equals sign.
  const [, key, value] = /^([^=]+)=(.*)$/.exec(node) ?? [];
  const members = cluster
    .regionMembers()
    .filter(({ name, tags }) => (key === undefined ? name === node : tagsWithName(name, tags)[key] === value));
  const live = liveTags(members);
  return {
    fromMs,
    toMs,
    jobsPerEntry,
    prefix,
    hasFrequent: frequent,
    owner: owner === '' ? null : owner,
    nodes: node === '' ? null : new Set([node, ...members.map(({ name }) => name)]),
    hasNode: (tagPairs) => node === '' || hasNode(tagsOf(tagPairs), live),
  };
}

/** Number of jobs to read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 20;

function* entryTexts(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  { entries }: Agenda,
): TimeSliced<readonly string[]> {
  const upcoming = { usualMs: usualDurations(services.state), pauses: services.state.list('schedulePauses') };
  const texts: string[] = [];
  const described = withDetails(entries);
  let read = 0;
  for (const entry of entries) {
    const { atMs, state, reason, count, items } = entry;
    const jobs: string[] = [];
    for (const item of described.has(entry) ? items : []) {
      const text = itemJson(services, item, state === 'upcoming' ? upcoming : null);
      if (text !== null) jobs.push(text);
      read += 1;
      if (read % JOBS_PER_SLICE === 0) yield;
    }
    const why = reason === '' ? '' : `,"reason":${jsonString(describeReason(reason))}`;
    texts.push(`{"at":${timeJson(atMs)},"state":"${state}","count":${count}${why},"jobs":[${jobs.join(',')}]}`);
  }
  return texts;
}

/**
 * Returns the entries for which the response lists the jobs. If there are too many jobs, the jobs of successful runs
 * are omitted first.
 */
function withDetails(entries: readonly AgendaEntry[]): ReadonlySet<AgendaEntry> {
  const found = new Set<AgendaEntry>();
  const succeeded = entries.filter(({ state }) => state === 'succeeded');
  let left: number = limits.agendaJobs;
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

/** A job in an entry. Null if it was deleted in the meantime. `upcoming` is null for past runs. */
function itemJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  { job: name, atMs, run, repetition = null, isPlanned = false }: AgendaEntry['items'][number],
  upcoming: Upcoming | null,
): string | null {
  const { state, rules } = services;
  const job = state.job(name);
  if (job === undefined) return null;
  const { schedule, timezone, parentJob, after, tags } = job;
  const follows = after === null ? {} : { after: { jobs: after.jobs, when: after.when, on: after.on } };
  const past = run !== null && {
    execution: executionId(run.stamp, run.node),
    node: run.node,
    run: runId(run.runStamp),
    trigger: triggerOf(services, run),
    ...(run.outcome === 'running' ? {} : { duration_ms: durationMs(run) }),
  };
  const usual = upcoming?.usualMs(name) ?? null;
  // Runs that users have planned start even if schedules are paused.
  const pause = isPlanned
    ? undefined
    : upcoming?.pauses.find((one) => one.fromMs <= atMs && atMs < one.untilMs && selectsJob(one.selector, job));
  const more = {
    ...past,
    ...(usual === null ? {} : { usual_ms: usual }),
    ...(isPlanned ? { planned: true } : {}),
    ...(pause === undefined ? {} : { paused_until: formatInstant(instantOfMs(pause.untilMs)) }),
    ...(upcoming !== null && !isPlanned && isPausedByFailures(job) ? { paused_after_failures: job.failuresInRow } : {}),
  };
  const followUp = (run === null ? '' : nextAttemptMembers(services)(run)) + repetitionMember(services, repetition);
  const timing = {
    schedule,
    timezone: timezone || rules.defaultTimezone(),
    parent_job: parentJob,
    ...follows,
    tags: tags ?? {},
  };
  return `{"job":${jsonString(name)},"at":${timeJson(atMs)}${followUp},${JSON.stringify({ ...timing, ...more }).slice(1)}`;
}

const getAgenda = route('GET /v1/agenda', {
  id: 'getAgenda',
  summary: 'Get what ran and what is due in a period, grouped by minute and state.',
  access: 'viewer of their jobs',
  isQueryStrict: true,
  query: parameters,
  answers: { 200: ['The entries in chronological order.', agendaSchema] },
  errors: ['query_invalid'],
  handle(
    { query: given, caller, call },
    services: Pick<Services, 'state' | 'rules' | 'cluster' | 'activeWork' | 'jobIndex' | 'nowMs' | 'after'>,
  ) {
    const { jobIndex, nowMs, after } = services;
    const query = agendaQuery(services, given, caller?.jobs ?? '');
    const filter = { ...query, endedSince: Math.floor(query.fromMs / 1_000) };
    return () =>
      findActiveJobs(services, (active) => {
        jobIndex((index) => {
          const jobs = index.agenda(filter);
          runInSlices(readAgenda(services, query, jobs, active), after, (agenda) => {
            runInSlices(entryTexts(services, agenda), after, (entries) => {
              const period = `"from":${timeJson(query.fromMs)},"to":${timeJson(query.toMs)}`;
              const counts = `"hidden":${agenda.hidden},"incomplete":${jobs.isCut && query.fromMs < nowMs()}`;
              call.json(200, `{${period},${counts},"entries":[${entries.join(',')}]}`);
            });
          });
        });
      });
  },
});

export const agendaRoutes = [getAgenda];
