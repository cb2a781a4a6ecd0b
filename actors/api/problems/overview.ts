import {
  executionId,
  instantOfMs,
  instantOfNs,
  type JobName,
  jobName,
  type NodeName,
  type WallMs,
  wallMs,
} from '../../../src/common/units.ts';
import { parseGoDuration } from '../../../src/encoding/go-text.ts';
import {
  flag,
  lenient,
  listOf,
  moment,
  nullable,
  objectOf,
  oneOf,
  optional,
  type Schema,
  text,
} from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { jsonString } from '../../../src/encoding/json-writer.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import { latenessNs, type RecentPage, type RecentQuery, type StateReads } from '../../../src/state/machine/reads.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import type { Running } from '../../../src/state/runs/active-runs.ts';
import { awaitedNodeReason, awaitsNode, type HeldRun } from '../../../src/state/runs/held-runs.ts';
import {
  addStats,
  countAbove,
  emptyMinute,
  minuteOf,
  permilleMs,
} from '../../../src/state/runs/history/minute-stats.ts';
import type { MinuteStats, Spread } from '../../../src/state/runs/history/stats-records.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { describeNoteReason } from '../../../src/state/runs/note-reasons.ts';
import type { ExecutionRecord, RunNote, UnplacedWork, WaitCause } from '../../../src/state/runs/records.ts';
import { endStates, hasSucceeded, resultOfNote } from '../../../src/state/runs/run-results.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { readLocalTime, type Zone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';
import { readActivity } from '../runs/activity.ts';
import { findEndedLast } from '../runs/ended-last.ts';
import { runListLimits } from '../runs/limits.ts';
import { timeJson } from '../server/answers.ts';
import { isListed, local, visibleJobs } from '../server/authentication.ts';
import type { Call } from '../server/call.ts';
import { writeCodes } from '../server/documentation.ts';
import { page, pageWithin } from '../server/query.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Input, propose, type QueryValues, type Reply, route } from '../server/route.ts';
import { reference } from '../server/schemas.ts';
import { findJob, type Services } from '../server/services.ts';
import { settingsDifferences } from '../settings/settings-differences.ts';
import { causeJson, findAcknowledgement, type ProblemCause } from './causes.ts';
import { problemListLimits } from './limits.ts';
import { findProblems } from './problems.ts';
import { problemMembers } from './problems-json.ts';

export const limits = {
  /** The failure rates of the nodes are computed from this many of the latest executions in the cluster. */
  countedRuns: 500,
  /** Maximum length of the note of an acknowledgement. */
  acknowledgementCharacters: 500,
  /**
   * Maximum number of job names in an acknowledgement. All acknowledgements are stored in one record, which should stay
   * small.
   */
  acknowledgedJobs: 1_000,
  /** Maximum number of data points in a response with statistics. Screens can't show more. */
  statSteps: 1_500,
} as const;

const listProblems = route('GET /v1/problems', {
  id: 'getProblems',
  summary: 'List jobs that need attention, each with its most severe problem.',
  access: 'viewer of their jobs',
  query: {
    owner: { ...text, default: '', description: 'Only list jobs of this owner.' },
    cause: { ...text, default: '', description: 'Only list jobs whose problem has the cause with this `id`.' },
    job: { ...text, default: '', description: 'Only list the problem of this job, with all jobs that have it.' },
    ...pageWithin(problemListLimits.groupedFailures),
  },
  answers: {
    200: [
      `Up to ${problemLimits.listedProblems} jobs for each kind of problem, or ${problemListLimits.listedProblemJobs} with \`cause\`. With \`_end=0\`, only the number of jobs.`,
      reference('Problems'),
    ],
  },
  errors: ['query_invalid'],
  handle({ query, caller, call }, services: ProblemServices) {
    const { state, cluster, nowMs } = services;
    const { owner, cause, job, _start: start = 0 } = query;
    const last = start + (cause === '' ? problemLimits.listedProblems : problemListLimits.listedProblemJobs);
    const view = { owner, cause, job, start, end: Math.min(query._end ?? last, last) };
    const emailOf = (job: JobName): string => state.job(job)?.ownerEmail ?? '';
    const isCounted = (job: JobName): boolean =>
      isListed(caller, job) && (owner === '' || state.listedJob(job)?.owner === owner);
    return () =>
      findProblems(services, caller?.jobs ?? '', (found) =>
        readActivity(services, isCounted, (activity) => {
          const acknowledgements = state.single('acknowledged') ?? [];
          const members = problemMembers(found, view, { acknowledgements, activity, emailOf, nowMs: nowMs() });
          const settings = settingsDifferences(cluster.regionMembers());
          call.json(
            200,
            `{"no_leader_since":${timeJson(cluster.leaderlessSince())},"settings":${JSON.stringify(settings)},${members}}`,
          );
        }),
      );
  },
});

type ProblemServices = Pick<
  Services,
  'state' | 'failures' | 'problems' | 'jobIndex' | 'activeWork' | 'crontabs' | 'cluster' | 'rules' | 'nowMs' | 'after'
>;

const acknowledge = route('PUT /v1/causes/:cause/acknowledgement', {
  id: 'acknowledgeCause',
  summary:
    'Acknowledge a problem. No emails and chat messages about it are sent until the given time, or until it gets worse.',
  access: 'operator of their jobs',
  isBodyOptional: true,
  body: {
    ...lenient(
      objectOf({
        note: {
          ...text,
          default: '',
          maxLength: limits.acknowledgementCharacters,
          description: 'Note for others, such as what is being done.',
        },
        until: optional(
          nullable({
            ...text,
            description:
              'When the acknowledgement ends: a time such as `2030-01-31T09:00:00Z`, a time of day such as `06:00` in the time zone of the cluster, a duration such as `2h`, or `morning`, which is the next 08:00.',
            example: 'morning',
          }),
        ),
        name: {
          ...text,
          default: '',
          maxLength: 64,
          description: "Name of the person. With a token, the token's name is used.",
        },
      }),
    ),
    example: '{"note":"db-4 restarts","until":null}',
  },
  invalid: 'acknowledgement_invalid',
  answers: { 200: ['The cause of the problem.', reference('Cause')] },
  errors: ['cause_not_found', ...writeCodes],
  handle({ path, body, caller, call }, services: ProblemServices & Pick<Services, 'writes'>) {
    const { nowMs, rules, writes } = services;
    const { note, name, until = null } = body;
    const untilMs = until === null ? null : endTimeIn(until, nowMs(), zoneOfJob(rules));
    return findCause(services, { path, caller, call }, (found, prefix) => {
      const cause = found ?? refuse('cause_not_found');
      // If the caller is identified by a token, the name in the request is ignored.
      const who = caller !== null && caller.name !== local.name ? caller.name : name.trim() || local.name;
      const value = { cause: cause.id, who, note, atMs: nowMs(), untilMs, jobs: cause.problems.length, prefix };
      const names = cause.problems.length > limits.acknowledgedJobs ? [] : cause.problems.map(({ job }) => job);
      return ({ whenDone }) => {
        const acknowledged = whenDone(() => () => {
          readActivity(
            services,
            () => false,
            ({ jobs }) => {
              const isRunning = (job: JobName): boolean => jobs.has(job);
              call.json(200, causeJson(cause, { acknowledged: value, isRunning, emails: null }));
            },
          );
        });
        const command = { type: 'acknowledge', cause: cause.id } as const;
        writes.propose({ ...command, value: { ...value, state: cause.state, names } }, (outcome) => {
          // During an upgrade, servers of earlier releases can't store the names of the jobs.
          if (!outcome.ok && outcome.failure.code === 'servers_too_old')
            writes.propose({ ...command, value }, acknowledged);
          else acknowledged(outcome);
        });
      };
    });
  },
});

const removeAcknowledgement = route('DELETE /v1/causes/:cause/acknowledgement', {
  id: 'unacknowledgeCause',
  summary: 'Remove the acknowledgement of a problem.',
  access: 'operator of their jobs',
  answers: { 200: ['The acknowledgement was removed.', objectOf({})] },
  errors: ['cause_not_found', 'servers_too_old', ...writeCodes],
  handle(input, services: ProblemServices & Pick<Services, 'writes'>) {
    return findCause(services, input, (cause, prefix) => {
      const acknowledgements = services.state.single('acknowledged') ?? [];
      const wanted = cause ?? { id: input.path.cause, state: 'failed', problems: [] };
      const known = findAcknowledgement(acknowledgements, wanted) ?? refuse('cause_not_found');
      // If the problem no longer exists, or affects none of the caller's jobs, it is unknown which jobs are affected.
      // Only operators of all jobs may then remove the acknowledgement.
      if (cause === undefined && !hasRoleFor(input.caller, 'operator', '')) refuse('cause_not_found');
      // `jobs: 0` means that the acknowledgement was removed for jobs with this prefix. It remains valid for jobs of
      // other teams.
      const value = prefix === '' ? null : { ...known, prefix, jobs: 0 };
      return propose(services.writes, { type: 'acknowledge', cause: known.cause, value }, () => ({}));
    });
  },
});

/**
 * Finds the problem whose ID is in the URL, if GET /v1/problems would show it to the caller. Refuses the request unless
 * the caller is an operator of all affected jobs that they can see. `make` also receives a prefix of job names. The
 * acknowledgement only applies to jobs with this prefix, so that other teams still see the problem.
 */
const findCause =
  <Body>(
    services: ProblemServices,
    { path, caller, call }: Pick<Input<'cause'>, 'path' | 'caller' | 'call'>,
    make: (cause: ProblemCause | undefined, prefix: string) => Reply<Body>,
  ): Reply<Body> =>
  ({ reply }) => {
    const visible = visibleJobs(caller, call.request.headers);
    findProblems(services, visible, ({ causes }) =>
      reply(() => {
        const cause = causes.find(({ id }) => id === path.cause);
        const jobs = cause?.problems.map(({ job }) => job) ?? [];
        const other = jobs.find((job) => !hasRoleFor(caller, 'operator', job));
        if (other !== undefined)
          refuse(
            'not_allowed',
            `requires the role operator for all jobs with this problem, but you don't have it for ${other}`,
          );
        const own = prefixesFor(caller, 'operator').find((prefix) => jobs.every((job) => job.startsWith(prefix)));
        return make(cause, own ?? visible);
      }),
    );
  };

/** `morning` is the next time at which it is 8:00 in the time zone of the cluster. */
function endTimeIn(text: string, nowMs: WallMs, zone: Zone): WallMs {
  const atMs = readLocalTime(text === 'morning' ? '08:00' : text, zone, nowMs, 'next') ?? Date.parse(text);
  return atMs > nowMs
    ? wallMs(atMs)
    : reject(
        'until',
        'until must be a time in the future, such as 06:00, 2h, morning or 2030-01-31T09:00:00Z, or null',
      );
}

const getForecast = route('GET /v1/forecast', {
  id: 'getForecast',
  summary: 'Get the number of due times in each minute of the next 24 hours.',
  access: 'viewer',
  answers: { 200: ['The number of due times in each minute, starting with the current one.', reference('Forecast')] },
  handle:
    (_, { forecast }: Pick<Services, 'forecast'>) =>
    ({ answer }) =>
      forecast.read(({ fromMs, counts }) => answer({ from: timeOf(fromMs), step_seconds: 60, due: [...counts] })),
});

const listDueJobs = route('GET /v1/due', {
  id: 'getDueJobs',
  summary: 'List the jobs that are due in a given minute of the next days.',
  access: 'viewer of their jobs',
  isQueryStrict: true,
  query: { at: { ...moment, description: 'A time in that minute. Default: now.' } },
  answers: { 200: ['Names of up to 100 jobs.', listOf(text)] },
  errors: ['query_invalid'],
  handle:
    ({ query: { at }, caller }, { forecast, nowMs }: Pick<Services, 'forecast' | 'nowMs'>) =>
    ({ answer }) =>
      forecast.jobsAt(at ?? nowMs(), (names) => {
        const theirs = names.filter((name) => isListed(caller, name));
        answer(theirs.slice(0, problemListLimits.listedDueJobs), { total: theirs.length });
      }),
});

interface RecentRuns {
  ended: number;
  failed: number;
}

/** For each node, the number of recent executions, and how many of them have failed. */
function recentRuns(services: EndReads, done: (runs: ReadonlyMap<NodeName, RecentRuns>) => void): void {
  findEndedLast(services, { count: limits.countedRuns, results: endStates }, (executions) => {
    const runs = new Map<NodeName, RecentRuns>();
    for (const execution of executions) {
      const { node } = execution;
      const of = runs.get(node) ?? { ended: 0, failed: 0 };
      runs.set(node, of);
      of.ended += 1;
      if (!hasSucceeded(execution)) of.failed += 1;
    }
    done(runs);
  });
}

type EndReads = Parameters<typeof findEndedLast>[0];

const getLoad = route('GET /v1/load', {
  id: 'getLoad',
  tag: 'members',
  summary: 'List all nodes with their running jobs, and the number of executions that wait for each node.',
  access: 'viewer of their jobs',
  query: { recent: { ...flag, description: 'Include the results of the latest executions on each node.' } },
  answers: { 200: ['The nodes.', listOf(reference('Load'))] },
  handle({ query, caller }, services: EndReads & Pick<Services, 'activeWork' | 'cluster'>) {
    const { activeWork, cluster } = services;
    const loadsOf = (
      { loads }: Running,
      waiting: ReadonlyMap<NodeName, number>,
      recent: ReadonlyMap<NodeName, RecentRuns> | null,
    ) => {
      const members = new Map(cluster.members().map((member) => [member.name, member]));
      const nodes = [...new Set([...members.keys(), ...loads.keys(), ...waiting.keys()])].sort();
      return nodes.map((node) => {
        const { running, jobs } = loads.get(node) ?? { running: 0, jobs: [] };
        const sinceMs = cluster.statusSince(node);
        const startedAtMs = startOf(members.get(node));
        return {
          node,
          running,
          waiting: waiting.get(node) ?? 0,
          jobs: jobs.filter((job) => isListed(caller, job)),
          status_since: sinceMs === null ? null : timeOf(sinceMs),
          started_at: startedAtMs === null ? null : timeOf(startedAtMs),
          ...(recent === null ? {} : { recent: recent.get(node) ?? { ended: 0, failed: 0 } }),
        };
      });
    };
    return ({ answer }) =>
      activeWork.running((running) => {
        activeWork.waiting(null, (work) => {
          const waiting = new Map<NodeName, number>();
          for (const { node, waits } of work) {
            if (node !== null && waits?.for === 'node') waiting.set(node, (waiting.get(node) ?? 0) + 1);
          }
          if (query.recent === true) recentRuns(services, (recent) => answer(loadsOf(running, waiting, recent)));
          else answer(loadsOf(running, waiting, null));
        });
      });
  },
});

/** When the node's process started. Null if the node runs an older release. */
function startOf(member: ClusterMember | undefined): WallMs | null {
  const seconds = Number(member?.tags.carillon_started ?? '');
  return seconds > 0 ? wallMs(seconds * 1_000) : null;
}

const listLaunches = route('GET /v1/launches', {
  id: 'getLaunches',
  summary: 'List runs that did not start, started late, or were lost.',
  access: 'viewer of the asked job',
  isQueryStrict: true,
  query: {
    state: {
      ...oneOf(['missed', 'skipped', 'held', 'lost', 'late', 'queued']),
      description: `Only runs in this state. Default: missed, skipped and held. A page has up to ${runListLimits.executionsPerPage} entries.`,
    },
    job: { ...text, description: 'Only runs of this job.' },
    ...page,
  },
  answers: {
    200: [
      'The runs, newest first. With state=held or state=queued, they are sorted by due time.',
      listOf({
        oneOf: [
          reference('NotedLaunch'),
          reference('HeldLaunch'),
          reference('LostLaunch'),
          reference('LateLaunch'),
          reference('QueuedLaunch'),
        ],
      }),
    ],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, call }, services: Pick<Services, 'state' | 'activeWork' | 'nowMs'>) {
    const { state: reads, activeWork, nowMs } = services;
    const { state, _start: start = 0, _end } = query;
    const job = query.job === undefined ? null : findJob(services, query.job).name;
    const asked = { job, start, end: _end ?? null };
    const answer = <One>({ total, records }: RecentPage<One>, json: (one: One) => string): void =>
      call.list(records.map(json), total);
    const pageOf = <One>(all: readonly One[]): RecentPage<One> => ({
      total: all.length,
      records: all.slice(start, _end),
    });
    return () => {
      if (state === undefined) listNotStarted(call, services, asked);
      else if (state === 'held') activeWork.unstarted(job, (held) => answer(pageOf(held), heldJson));
      else if (state === 'late') answer(reads.recentLates(asked), lateJson);
      else if (state === 'lost') answer(reads.recentLosses(asked), lossJson);
      else if (state !== 'queued') answer(reads.recentNotes(state, asked), noteJson);
      else
        activeWork.waiting(job, (work) => {
          const queued = work.filter((each) => each.waits !== null || awaitsNode(each, nowMs()));
          answer(pageOf(queued), (each) => queuedJson(each, nowMs()));
        });
    };
  },
});

/** Responds with launches that did not start, most recent first. By default, at most 100 are listed. */
function listNotStarted(
  call: Call,
  { state, activeWork }: Pick<Services, 'state' | 'activeWork'>,
  { job, start, end: given }: RecentQuery,
): void {
  const end = Math.min(given ?? start + runListLimits.executionsPerPage, runLimits.listedLaunches);
  activeWork.unstarted(job, (held) => {
    const [missed, skipped] = (['missed', 'skipped'] as const).map((kind) =>
      state.recentNotes(kind, { job, start: 0, end }),
    );
    const notes = [...(missed?.records ?? []), ...(skipped?.records ?? [])];
    const rows = [
      ...held.map((run) => ({ atMs: run.dueAtMs, text: heldJson(run) })),
      ...notes.map((note) => ({ atMs: note.toMs, text: noteJson(note) })),
    ].sort((a, b) => b.atMs - a.atMs);
    const total = held.length + (missed?.total ?? 0) + (skipped?.total ?? 0);
    call.list(
      rows.slice(start, end).map(({ text }) => text),
      total,
    );
  });
}

const waitReasons: Readonly<Record<WaitCause, string>> = {
  queue: 'earlier runs of the job are running or waiting (concurrency queue)',
  replace: 'waiting for the replaced run to end (concurrency replace)',
  job: 'the job has reached its limit of concurrent executions (max_executions)',
  pool: 'the pool has reached its limit of concurrent executions (pool)',
  node: 'the node has reached its limit of concurrent executions (--max-executions)',
};

/** For each reason to start a run: the text to show while the run has no node yet. */
const unplacedReasons: Readonly<Record<UnplacedWork['reason'], string>> = {
  retry: 'waiting for the next retry (retries)',
  rerun: 'the node failed, so the job is run again (on_lost)',
  child: 'a parent job has just succeeded',
  start: 'the job has just become due',
};

export function waitReasonOf(work: UnplacedWork, nowMs: WallMs): string {
  const { reason, waits } = work;
  if (waits !== null) return waitReasons[waits.for];
  return awaitsNode(work, nowMs) ? awaitedNodeReason : unplacedReasons[reason];
}

/** A waiting run, or one of its executions. */
function queuedJson(work: UnplacedWork, nowMs: WallMs): string {
  const { job, scheduledAtMs, dueAtMs, node, attempt, waits } = work;
  const where = node === null ? '' : `,"node":${jsonString(node)}`;
  const why = `,"since":${timeJson(waits?.sinceMs ?? dueAtMs)},"reason":${jsonString(waitReasonOf(work, nowMs))}`;
  return `{"job":${jsonString(job)},"state":"queued","scheduled_at":${timeJson(scheduledAtMs)},"attempt":${attempt},"run":"${runId(work.runStamp)}"${where}${why}}`;
}

const heldJson = ({ job, dueAtMs, reason }: HeldRun): string =>
  `{"job":${jsonString(job)},"state":"held","scheduled_at":${timeJson(dueAtMs)},"reason":${jsonString(reason)}}`;

const noteJson = (note: RunNote): string => `{"job":${jsonString(note.job)}${noteMembers(note)}}`;

/** Due times at which a job did not run, as JSON members with a comma in front of each. */
export const noteMembers = ({ kind, fromMs, toMs, count, reason }: RunNote): string =>
  `,"state":"${resultOfNote({ kind, reason })}","from":${timeJson(fromMs)},"to":${timeJson(toMs)}` +
  `,"count":${count},"reason":${jsonString(describeNoteReason(reason))}`;

const lossJson = ({ job, stamp, runStamp, node, scheduledAtMs }: ExecutionRecord): string =>
  `{"job":${jsonString(job)},"state":"lost","execution":${jsonString(executionId(stamp, node))},"run":"${runId(runStamp)}"` +
  `,"scheduled_at":${timeJson(scheduledAtMs)}}`;

const lateJson = (record: ExecutionRecord): string =>
  `{"job":${jsonString(record.job)},"state":"late","execution":${jsonString(executionId(record.stamp, record.node))}` +
  `,"run":"${runId(record.runStamp)}","scheduled_at":${timeJson(record.scheduledAtMs)},"started_at":"${formatInstant(instantOfNs(record.startedAtNs))}"` +
  `,"late_ms":${latenessNs(record) / 1_000_000n}}`;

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

const statsParameters = {
  job: {
    ...text,
    description: 'Only statistics of this job. They are only stored for its latest minutes with activity.',
  },
  from: { ...moment, description: 'Start of the period. Default: `to` minus `past`.' },
  past: { ...minutes, description: 'Length of the period, such as 90m. Must be whole minutes. Default: 1h.' },
  to: { ...moment, description: 'End of the period (exclusive). Default: now.' },
  step: { ...minutes, description: 'Length of a step, such as 5m. Must be whole minutes. Default: 1m.' },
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
  isQueryStrict: true,
  query: statsParameters,
  answers: { 200: ['The steps, oldest first.', reference('Stats')] },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, caller }, services: Pick<Services, 'state' | 'nowMs'>) {
    const asked = statsQuery(query, services.nowMs());
    const { from, to, step } = asked;
    const job = query.job === undefined ? null : findJob(services, query.job).name;
    const steps = new Map<number, MinuteStats>();
    for (const stats of minutesOf(services.state, job, caller?.jobs ?? '', asked)) {
      const start = floorTo(stats.minute, step);
      steps.set(start, addStats(steps.get(start) ?? emptyMinute(start), stats));
    }
    return {
      from: startOfMinute(from),
      to: startOfMinute(to),
      step_seconds: step * 60,
      total: stepJson([...steps.values()].reduce(addStats, emptyMinute(from))),
      steps: [...steps.values()].sort((a, b) => a.minute - b.minute).map(stepJson),
    };
  },
});

/**
 * Returns the statistics of one job, or of all jobs. If the caller may only see jobs with a prefix, returns the separate
 * statistics of each of these jobs.
 */
function minutesOf(
  state: StateReads,
  job: JobName | null,
  prefix: string,
  { from, to }: StatsQuery,
): readonly MinuteStats[] {
  if (job !== null || prefix === '') return state.minutesBetween(job, from, to);
  const names = state.job(jobName(prefix)) === undefined ? [] : [jobName(prefix)];
  const others = state
    .jobNamesAfter(prefix, problemListLimits.groupedLaunches)
    .filter((name) => name.startsWith(prefix));
  return [...names, ...others].flatMap((name) => state.minutesBetween(name, from, to));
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

const timeOf = (atMs: WallMs): string => formatInstant(instantOfMs(atMs));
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

export const overviewRoutes = [
  listProblems,
  acknowledge,
  removeAcknowledgement,
  getLoad,
  getForecast,
  listDueJobs,
  getStats,
  listLaunches,
];
