import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type AttemptId, type JobName, jobName, nodeOf, wallMs } from '../../../src/common/units.ts';
import { listOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { toPlainText } from '../../../src/encoding/plain-text.ts';
import { explainError, titleOfProblem } from '../../../src/notifications/problem-titles.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { SEARCHED_BYTES } from '../../../src/state/outputs/failure-line.ts';
import { jobOfCause, kindOf, nodeOfCause } from '../../../src/state/problems/causes.ts';
import { includesPlans, notDoneInProblem, partsOfAffected } from '../../../src/state/problems/not-done-work.ts';
import {
  findProblem,
  lastFailureOf,
  openDurationMs,
  RECORDS_PER_SLICE,
  resolvedProblems,
  seenBy,
  seenWith,
  validAcknowledgement,
} from '../../../src/state/problems/problem-reads.ts';
import type { Problem, ProblemEvent } from '../../../src/state/problems/records.ts';
import { notDoneParts } from '../../../src/state/runs/not-done/long-lists.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { firstUndonePlans } from '../../../src/state/runs/not-done/undone-plans.ts';
import { UnreadPlans } from '../../../src/state/runs/not-done/unread-plans.ts';
import type { VerdictSources } from '../../../src/state/runs/verdict/judge.ts';
import { LocalTimes } from '../../../src/state/schedules/local-time.ts';
import type { Caller } from '../access/authentication.ts';
import { visibleJobs } from '../access/authentication.ts';
import { actionsOnJob } from '../jobs/job-actions.ts';
import { nodeErrorsJson } from '../jobs/nodes/read-nodes.ts';
import { notifiedJson } from '../notifications/notified-recipients.ts';
import { storedEnd } from '../outputs/open-outputs.ts';
import { endsOfList, JobTally, notDoneJson } from '../reruns/not-done.ts';
import type { DateSources } from '../reruns/repeated-params.ts';
import { indexActiveReruns, WorkUnderWay } from '../reruns/under-way.ts';
import { readActivity } from '../runs/activity.ts';
import { zoneOfTexts } from '../schedules/time-zone.ts';
import { timeOf, timeOrNull } from '../server/answers.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { countRuns, type UndoneJob } from './attention/undone-job.ts';
import { addTally } from './attention/undone-jobs.ts';
import { sharedOutageJson } from './down-together.ts';
import { type JobSources, type OwnedJob, type ProblemWithJobs, readJobs } from './open-problems.ts';
import { accountSchema, problemHeadSchema, timezoneOfTexts } from './problem-schemas.ts';
import {
  acknowledgementJson,
  actionsOfProblem,
  causeJson,
  isRunning,
  jobProblemJson,
  type Situation,
  titleOfRemoval,
  withUndoneKey,
} from './problem-views.ts';
import type { ProblemServices } from './routes.ts';
import { solve } from './solution.ts';
import { isShownWithoutJobs } from './visibility.ts';

export const limits = {
  /** Maximum number of jobs and of actions on the page of a problem. */
  entriesOfProblem: 100,
  /** Maximum number of jobs whose errors are listed by node. Each may have thousands of nodes. */
  jobsWithNodeErrors: 5,
  /** Maximum number of resolved problems in a response. */
  listedResolved: 50,
} as const;

const getProblem = route('GET /v1/problems/:problem', {
  id: 'getProblem',
  summary: 'Get an open or resolved problem: what happened, to which jobs, what it blocks, and what was done.',
  access: 'viewer of their jobs',
  query: { timezone: timezoneOfTexts },
  answers: { 200: ['The problem. If another one has turned out to be its cause, that problem.', accountSchema] },
  errors: ['query_invalid', 'problem_not_found'],
  handle({ path, query, caller, call }, services: ProblemServices) {
    const { state, rules, nowMs, after } = services;
    const prefix = visibleJobs(caller, call.request.headers);
    const times = new LocalTimes(zoneOfTexts(rules, query.timezone, undefined), nowMs(), 'minute');
    const problem = findProblem(state, path.problem) ?? refuse('problem_not_found');
    return ({ reply }) =>
      services.problems.read((open) =>
        readActivity(
          services,
          () => false,
          (activity) => {
            const situation = { state, nowMs: nowMs(), prefix, times, activity, caller, cluster: services.cluster };
            // If none of its jobs has recovered, the list of open problems already has them all.
            const known = open.find((one) => one.problem.id === problem.id && one.jobs.length === problem.jobs)?.jobs;
            const outage = problem.jobs === 0 ? sharedOutageJson(open, problem.id, prefix) : undefined;
            runInSlices(readAccount(services, problem, situation, known), after, (account) =>
              reply(() => ({ ...(account ?? refuse('problem_not_found')), shared_outage: outage })),
            );
          },
        ),
      );
  },
});

const listResolved = route('GET /v1/resolved-problems', {
  id: 'getResolvedProblems',
  summary: 'List the problems that were resolved most recently.',
  access: 'viewer of their jobs',
  query: {
    owner: { ...text, default: '', description: 'Only list problems of jobs of this owner.' },
    timezone: timezoneOfTexts,
  },
  answers: { 200: [`Up to ${limits.listedResolved} problems, latest first.`, listOf(problemHeadSchema)] },
  errors: ['query_invalid'],
  handle({ query, caller, call }, { state, jobOwner, rules, nowMs, after }: ProblemServices) {
    const prefix = visibleJobs(caller, call.request.headers);
    const times = new LocalTimes(zoneOfTexts(rules, query.timezone, undefined), nowMs(), 'minute');
    function* read(): TimeSliced<readonly ValueOf<typeof problemHeadSchema>[]> {
      const heads = [];
      for (const problem of resolvedProblems(state, wallMs(0)).toReversed()) {
        if (heads.length === limits.listedResolved) break;
        // Without a filter, the jobs of a large problem needn't be read to count them.
        if (prefix === '' && query.owner === '' && problem.jobs > 1) {
          heads.push({ ...headJson({ problem, jobs: [] }, times), job_count: problem.jobs });
          continue;
        }
        const visible = yield* readJobs({ state, jobOwner }, problem.id, ({ job }) => job.startsWith(prefix));
        const jobs = visible.filter(({ owner }) => query.owner === '' || owner === query.owner);
        if (jobs.length > 0 || isShownWithoutJobs(state, problem, prefix, query.owner))
          heads.push(headJson({ problem: seenBy(problem, prefix), jobs }, times));
        yield;
      }
      return heads;
    }
    return ({ answer }) => runInSlices(read(), after, answer);
  },
});

const headJson = ({ problem, jobs }: ProblemWithJobs, times: LocalTimes): ValueOf<typeof problemHeadSchema> => ({
  id: problem.id,
  kind: kindOf(problem.cause),
  title: titleOfProblem(jobs.length === 0 ? problem : seenWith(problem, jobs), times),
  opened_at: timeOf(problem.openedMs),
  reopened_at: problem.relapse && timeOf(problem.relapse.atMs),
  duration_ms: problem.resolvedMs === null ? undefined : Math.round(openDurationMs(problem, problem.resolvedMs)),
  resolved_at: timeOrNull(problem.resolvedMs),
  job_count: jobs.length,
  job: jobs.length === 1 ? jobs[0]?.job : jobOfCause(problem.cause),
});

interface Action {
  readonly atMs: number;
  readonly by: string;
  readonly text: string;
  readonly job?: JobName;
  readonly execution?: string;
}

/** Returns the lines that explain the latest failure among these jobs. */
function latestLog(state: StateReads, jobs: readonly OwnedJob[]): ValueOf<typeof accountSchema>['log'] {
  const [latest] = jobs
    .flatMap((one) => {
      const failure = lastFailureOf(one);
      return failure === undefined || failure.run.attemptId === '' ? [] : { job: one.job, failure };
    })
    .sort((a, b) => b.failure.run.atMs - a.failure.run.atMs);
  if (latest === undefined) return null;
  const { run, line, context } = latest.failure;
  // The context precedes the line if that is the last one, which only the output shows.
  const output = storedEnd(state, latest.job, run.attemptId as AttemptId)?.bytes ?? new Uint8Array();
  const lastLine =
    toPlainText(Buffer.from(output.subarray(-SEARCHED_BYTES)).toString())
      .trim()
      .split('\n')
      .at(-1) ?? '';
  const excerpt = lastLine.trim().startsWith(line.replace(/…$/, '')) ? [...context, line] : [line, ...context];
  const lines = [...new Set([explainError(latest.failure), ...excerpt])].filter((one) => one !== '');
  return { job: latest.job, execution: run.attemptId, node: run.attemptId.replace(/^\d+-/, ''), lines };
}

/** Nobody knows what a lost run has done, so the account names it even if its job has succeeded since. */
function lostRunsOf(affected: OwnedJob, times: LocalTimes): readonly Action[] {
  const last = lastFailureOf(affected)?.run;
  const earlier = affected.runs.filter(({ runStamp }) => runStamp !== last?.runStamp);
  return [...earlier, ...(last === undefined ? [] : [last])]
    .filter(({ state, attemptId }) => state === 'lost' && attemptId !== '')
    .map(({ atMs, dueMs, attemptId }) => ({
      atMs,
      by: '',
      text: `The run of ${times.at(dueMs)} was lost${attemptId.endsWith('-') ? '' : ` on ${nodeOf(attemptId as AttemptId)}`}`,
      job: affected.job,
      execution: attemptId,
    }));
}

/** Counts the runs of a problem that are not done, and returns the first of them. */
function* readNotDone(sources: JobSources, problem: Problem, jobs: readonly OwnedJob[]) {
  const { state } = sources;
  const byName = new Map(jobs.map((one) => [one.job, one]));
  const notDone: NotDoneRun[] = [];
  const tallies = new Map<JobName, JobTally>();
  let parts = 0;
  const unread = new UnreadPlans((totals) => {
    // The latest run decides whether a job with `latest_only` can be repeated.
    const latest = endsOfList(state, totals, 1)?.at(-1);
    if (latest === undefined) return undefined;
    const first = firstUndonePlans(state, totals.job, limits.entriesOfProblem);
    return first.length < totals.runs ? [...first, latest] : first;
  });
  // As in the list of the problem, a job's many planned runs only belong to their own problem.
  const sample = includesPlans(problem) ? unread.sample : () => [];
  // For a problem with many jobs, reading the runs of all jobs in one go is faster.
  const hasManyJobs = jobs.length > RECORDS_PER_SLICE;
  for (const part of hasManyJobs ? notDoneParts(state, undefined, sample) : partsOfAffected(state, jobs, sample)) {
    parts += 1;
    if (parts % RECORDS_PER_SLICE === 0) yield;
    const affected = part[0] && (byName.get(part[0].job) ?? byName.get(jobOfInstance(part[0].job)));
    if (affected === undefined) continue;
    const runs = notDoneInProblem(problem, affected, part);
    const [first] = runs;
    if (first === undefined) continue;
    const tally = tallies.get(first.job) ?? new JobTally(state, first);
    tallies.set(first.job, tally);
    tally.add(runs, runs);
    tally.addUnread(unread.takeFor(runs));
    notDone.push(...runs.slice(0, limits.entriesOfProblem - notDone.length));
  }
  const undone = new Map<JobName, UndoneJob>();
  for (const tally of tallies.values()) addTally(sources, undone, tally, 0);
  return { notDone, work: [...undone.values()] };
}

function* readNodeErrors(sources: VerdictSources, caller: Caller | null, jobs: readonly OwnedJob[]) {
  const found: ReturnType<typeof nodeErrorsJson>[number][] = [];
  for (const { job } of jobs.slice(0, limits.entriesOfProblem)) {
    const errors = nodeErrorsJson(sources, caller, job);
    if (found.push(...errors) === limits.jobsWithNodeErrors) break;
    if (errors.length > 0) yield;
  }
  return found;
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* readAccount(
  sources: DateSources & JobSources & VerdictSources,
  problem: Problem,
  situation: Situation,
  known: readonly OwnedJob[] | undefined,
): TimeSliced<ValueOf<typeof accountSchema> | null> {
  const { state, nowMs, prefix, times } = situation;
  const isVisible = ({ job }: { readonly job: JobName }): boolean => job.startsWith(prefix);
  const jobs = known?.filter(isVisible) ?? (yield* readJobs(sources, problem.id, isVisible));
  if (jobs.length === 0 && !isShownWithoutJobs(state, problem, prefix, '')) return null;
  const open = jobs.filter(({ end }) => end === null).map((one) => withUndoneKey(state, one));
  const listed = [...open, ...jobs.filter(({ end }) => end !== null)].slice(0, limits.entriesOfProblem);
  const acknowledged = validAcknowledgement(
    problem,
    open.length === 0 ? ['' as JobName] : open.map(({ job }) => job),
    nowMs,
  );
  const total = (kind: keyof OwnedJob['totals']): number => jobs.reduce((sum, { totals }) => sum + totals[kind], 0);
  const done: Action[] = problem.events
    .filter((event) => event.prefix.startsWith(prefix) || prefix.startsWith(event.prefix))
    .map((event) => ({
      atMs: event.atMs,
      by: event.who === 'local' ? '' : event.who,
      text: describeEvent(event, times),
    }));
  const runbooks = new Map<string, readonly JobName[]>();
  const shown = [];
  for (const one of listed) {
    const { job: name, owner, end, runs } = one;
    const job = state.job(name);
    const runbook = job?.metadata?.runbook;
    if (runbook) runbooks.set(runbook, [...(runbooks.get(runbook) ?? []), name]);
    done.push(...lostRunsOf(one, times));
    for (const { atMs, by, text, type } of job === undefined ? [] : actionsOnJob(state, job, times)) {
      const isDuring = atMs >= problem.openedMs && atMs <= (problem.resolvedMs ?? Number.POSITIVE_INFINITY);
      if (isDuring && type !== 'acknowledged') done.push({ atMs, by, text, job: name });
    }
    shown.push({
      problem: { ...jobProblemJson(one, situation), running: (end === null && isRunning(one, situation)) || undefined },
      owner,
      failed_execution: lastFailureOf(one)?.run.attemptId || undefined,
      end: end && { how: end.how, at: timeOf(end.atMs) },
      runs: runs.map(({ state, dueMs, count, attemptId }) => ({
        state,
        scheduled_at: timeOf(dueMs),
        count,
        execution: attemptId || undefined,
      })),
    });
    yield;
  }
  const { notDone, work } = yield* readNotDone(sources, problem, jobs);
  const counts = { total: countRuns(work), jobs: work.length };
  const head = headJson({ problem: seenBy(problem, prefix), jobs }, times);
  const nodeErrors = kindOf(problem.cause) === 'failure' ? yield* readNodeErrors(sources, situation.caller, open) : [];
  const cause = causeJson({ problem, jobs: open }, acknowledged, situation, true);
  const undoneJobs = new Set(work.map(({ job }) => job));
  yield* indexActiveReruns(state);
  const underWay = new WorkUnderWay(state);
  return {
    ...head,
    title: titleOfRemoval(situation.cluster, problem) ?? head.title,
    timezone: times.zone.name,
    node: nodeOfCause(problem.cause),
    acknowledged: acknowledgementJson(acknowledged),
    cause,
    solution: solve(situation, { cause: cause ?? undefined, affected: open, work, blockedRuns: 0 }),
    offered_actions: actionsOfProblem(situation.caller, { problem, jobs: open }, acknowledged),
    runs: { failed: total('failed'), missed: total('missed'), late: total('late') },
    not_repeated: { ...counts, runs: notDone.map((run) => notDoneJson(sources, situation.caller, run, underWay)) },
    log: latestLog(state, open) ?? latestLog(state, jobs),
    node_errors: nodeErrors.length === 0 ? undefined : nodeErrors,
    jobs: shown.map((one) => ({ ...one, is_done: !undoneJobs.has(jobOfInstance(jobName(one.problem.job))) })),
    blocked: cause?.blocked ?? [],
    notified: notifiedJson(state, {
      problem: problem.id,
      isOpen: problem.resolvedMs === null,
      jobs: listed.map(({ job }) => job),
      prefix,
    }),
    runbooks: [...runbooks].map(([runbook, names]) => ({ runbook, jobs: names })),
    actions: done
      .sort((a, b) => a.atMs - b.atMs)
      .slice(-limits.entriesOfProblem)
      .map(({ atMs, ...action }) => ({ at: timeOf(wallMs(atMs)), ...action })),
  };
}

function describeEvent({ type, note, untilMs }: ProblemEvent, times: LocalTimes): string {
  if (type === 'acknowledged')
    return `Acknowledged the problem${untilMs === null ? '' : ` until ${times.at(untilMs)}`}${note === '' ? '' : `: ${note}`}`;
  return {
    reopened: 'Removed the acknowledgement',
    worsened: 'The acknowledgement ended, because another job was affected',
    resolved: 'The problem was resolved',
    relapsed: 'The problem occurred again',
  }[type];
}

export const problemAccountRoutes = [getProblem, listResolved];
