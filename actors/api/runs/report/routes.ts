import { oncePerKey } from '../../../../src/common/caches.ts';
import { runInSlices, type TimeSliced } from '../../../../src/common/time-slices.ts';
import { attemptIdOf, type JobName, type WallMs, wallMs } from '../../../../src/common/units.ts';
import { listOf, oneOf, type Schema, text, type ValueOf } from '../../../../src/encoding/json-schema.ts';
import type { GroupedJob } from '../../../../src/notifications/reported-problems.ts';
import { explainSkip } from '../../../../src/state/runs/explanations/reason-texts.ts';
import { findAttemptById } from '../../../../src/state/runs/history/stored-outcomes.ts';
import { runLimits } from '../../../../src/state/runs/limits.ts';
import { keyOfRun } from '../../../../src/state/runs/records.ts';
import type { ReportQuery, StepTotals } from '../../../../src/state/runs/report/report.ts';
import type { ReportedRun, RunStatus } from '../../../../src/state/runs/report/run-lists.ts';
import { isRepetition, isRequestedRun } from '../../../../src/state/runs/runs.ts';
import { type Caller, mayAccessJob } from '../../access/authentication.ts';
import { compareTexts } from '../../jobs/job-index/stored-order.ts';
import { jobListLimits } from '../../jobs/limits.ts';
import { repetitionsOf } from '../../reruns/repetitions.ts';
import { timeOf, timeOrNull } from '../../server/answers.ts';
import { pageWithin, readPastTime } from '../../server/query.ts';
import { refuse, reject } from '../../server/refusals.ts';
import { type QueryValues, route } from '../../server/route.ts';
import { findJobOrInstance, type Services } from '../../server/services.ts';
import { datesFrom } from '../attempt-json.ts';
import { durationMs, failureJson } from '../attempt-texts.ts';
import { cycleTimeJson } from '../cycle-time.ts';
import { explainedJson } from '../launch-schemas.ts';
import { runListLimits } from '../limits.ts';
import { runOf, type TriggerSources } from '../run-members.ts';
import { runStatuses } from '../run-schemas.ts';
import { findStoredSince } from './expired-results.ts';
import { type JobStates, readJobStates } from './groups.ts';
import type { GroupedReport } from './reports.ts';
import { period, reportedRun, reportSummary } from './schemas.ts';

export const limits = {
  /** Longest period of a report about runs. It has at most one step per day. */
  reportDays: 31,
} as const;

const DAY_MS = 86_400_000;

/** Reads the period, and which jobs are meant. */
function reportQuery(
  services: Pick<Services, 'rules' | 'nowMs' | 'state'>,
  { from, to, owner = '', job, node }: QueryValues<typeof period>,
  caller: Caller | null,
): ReportQuery {
  const toMs = to === undefined ? services.nowMs() : readPastTime(services, 'to', to);
  const fromMs = from === undefined ? wallMs(toMs - DAY_MS) : readPastTime(services, 'from', from);
  if (fromMs >= toMs) reject('from', '`from` must be before `to`');
  if (toMs - fromMs > limits.reportDays * DAY_MS)
    reject('from', `the period must be at most ${limits.reportDays} days long`);
  if (job === undefined) return { fromMs, toMs, owner, node, prefix: caller?.jobs ?? '' };
  const { name } = findJobOrInstance(services, job);
  if (!mayAccessJob(caller, name)) refuse('job_not_found');
  return { fromMs, toMs, owner, node, prefix: name, isWholeName: true };
}

const summarizeRuns = route('GET /v1/runs/summary', {
  id: 'summarizeRuns',
  tag: 'executions',
  summary: 'Summarize how the runs of a period ended, and which jobs still fail.',
  access: 'viewer of their jobs',
  query: period,
  answers: { 200: ['The summary.', reportSummary] },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, caller }, services: Pick<Services, 'runReports' | 'rules' | 'state' | 'after' | 'nowMs'>) {
    const { runReports, state, after, nowMs } = services;
    const asked = reportQuery(services, query, caller);
    const askedMs = nowMs();
    return ({ answer }) =>
      runReports.read(asked, (report) => {
        runInSlices(readJobStates(state, report.groups), after, (states) =>
          runInSlices(findStoredSince(state, asked.fromMs, askedMs), after, (storedSinceMs) =>
            answer(summaryJson(asked, report, states, askedMs, storedSinceMs)),
          ),
        );
      });
  },
});

function summaryJson(
  { fromMs, toMs }: ReportQuery,
  report: GroupedReport,
  states: JobStates,
  askedMs: WallMs,
  storedSinceMs: WallMs | null,
): ValueOf<typeof reportSummary> {
  const { stepMs, steps, before, teams, jobs, groups, incompleteJobs } = report;
  const countJobs = (status: RunStatus): number => jobs.filter((job) => job.status === status).length;
  const listed = (status: RunStatus) =>
    groups
      .filter((group) => group.status === status)
      .map((group) => ({
        error: group.error,
        problem: group.problem ?? undefined,
        jobs: group.jobs.map((job) => jobJson(job, states)),
      }));
  return {
    from: timeOf(fromMs),
    to: timeOf(toMs),
    runs: sumOf(steps),
    statuses: report.statuses,
    before,
    jobs: { failing: countJobs('failed'), missed: countJobs('missed'), recovered: countJobs('recovered') },
    jobs_with_missed_runs: report.jobsWithMissedRuns,
    not_repeated: { total: report.notDone.total, jobs: report.notDone.jobs },
    partly_done: report.partlyDone || undefined,
    stored_since: timeOrNull(storedSinceMs),
    is_current: report.begunMs >= askedMs,
    incomplete_jobs: incompleteJobs,
    step_seconds: stepMs / 1_000,
    steps,
    failing: listed('failed'),
    missed: listed('missed'),
    recovered: listed('recovered'),
    teams: [...teams]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .slice(0, jobListLimits.listedOwners)
      .map(([owner, { runs, failed, missed, recovered }]) => ({ owner, runs, failing: failed, missed, recovered })),
  };
}

function sumOf(steps: readonly StepTotals[]): StepTotals {
  const sum = (kind: keyof StepTotals): number => steps.reduce((total, step) => total + step[kind], 0);
  return {
    succeeded: sum('succeeded'),
    failed: sum('failed'),
    lost: sum('lost'),
    stopped: sum('stopped'),
    missed: sum('missed'),
    skipped: sum('skipped'),
  };
}

const jobJson = (
  { job, owner, result, firstMs, lastMs, runs, recoveredMs, attemptId }: GroupedJob,
  { running, disabled }: JobStates,
) => ({
  job,
  owner,
  since: timeOf(firstMs),
  scheduled_at: timeOf(lastMs),
  result,
  runs,
  running: running.has(job),
  disabled: disabled.has(job),
  execution: attemptId ?? undefined,
  recovered_at: recoveredMs === null ? undefined : timeOf(recoveredMs),
});

type Order = (a: ReportedRun, b: ReportedRun) => number;
const orders: Readonly<Record<'scheduled_at' | 'job' | 'owner', Order>> = {
  scheduled_at: (a, b) => a.atMs - b.atMs,
  job: (a, b) => compareTexts(a.job, b.job),
  owner: (a, b) => compareTexts(a.owner, b.owner),
};

/** One or several statuses, separated by commas. */
const statuses: Schema<readonly RunStatus[]> = {
  ...text,
  read(given, field) {
    const names = String(given)
      .split(',')
      .filter((status) => status !== '');
    const known = runStatuses.filter((status) => names.includes(status));
    if (known.length < names.length) reject(field, `${field} must be a list of ${runStatuses.join(', ')}, or omitted`);
    return known;
  },
};

const listRuns = route('GET /v1/runs', {
  id: 'listRuns',
  tag: 'executions',
  summary: 'List the runs of a period that have ended, and those that were missed or skipped.',
  access: 'viewer of their jobs',
  query: {
    ...period,
    status: { ...statuses, description: 'Only runs with one of these statuses, separated by commas.' },
    reason: {
      ...text,
      description: 'Only stopped, missed or skipped runs whose `reason` or `explanation` contains this text.',
    },
    _sort: { ...oneOf(['scheduled_at', 'job', 'owner']), default: 'scheduled_at', description: 'Sort field.' },
    _order: {
      ...oneOf(['ASC', 'DESC']),
      isUnchecked: true,
      description: 'Sort order. Default: DESC for `scheduled_at`, ASC for `job` and `owner`.',
    },
    ...pageWithin(runLimits.listedLaunches),
  },
  answers: {
    200: [
      'The page, with up to 100 of the latest 10,000 runs. Without `reason`, the total also counts the earlier ones.',
      listOf(reportedRun),
    ],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, caller }, services: Pick<Services, 'runReports' | 'rules' | 'state' | 'after' | 'nowMs'>) {
    const { status = [], _sort: sort, _start: start = 0 } = query;
    const asked = reportQuery(services, query, caller);
    const reason = (query.reason ?? '').toLowerCase();
    const order = orders[sort];
    const isDescending = (query._order || (sort === 'scheduled_at' ? 'DESC' : 'ASC')) === 'DESC';
    const end = Math.min(query._end ?? Number.MAX_SAFE_INTEGER, start + runListLimits.attemptsPerPage);
    const isWanted = (run: ReportedRun): boolean =>
      reason === '' ||
      [run.reason, run.obstacle && explainSkip(run.obstacle).text].some((one) => one?.toLowerCase().includes(reason));
    const isLatestFirst = sort === 'scheduled_at' && isDescending;
    const needed = isLatestFirst && reason === '' ? Math.min(end, runLimits.listedLaunches) : runLimits.listedLaunches;
    return ({ answer }) =>
      services.runReports.readLatest(asked, needed, ({ runs, statuses: counts }) => {
        const wanted = status.length === 0 ? runStatuses : status;
        const found = wanted
          .flatMap((each) => runs.get(each) ?? [])
          .filter(isWanted)
          .sort((a, b) => b.atMs - a.atMs)
          .slice(0, needed);
        // The sort is stable, so runs with the same value remain in the order of their times.
        const shown = found.toSorted(isDescending ? (a, b) => order(b, a) : order).slice(start, end);
        const countOf = (each: RunStatus): number => counts[each] + (each === 'missed' ? counts.blocked : 0);
        const isCut = reason === '' && found.length === needed;
        const total = isCut ? wanted.reduce((sum, each) => sum + countOf(each), 0) : found.length;
        runInSlices(runsJson(services, shown, asked.node), services.after, (page) => answer(page, { total }));
      });
  },
});

export const runReportRoutes = [listRuns, summarizeRuns];

/** Number of runs whose attempts are read in one slice, which takes a few milliseconds. */
const RUNS_PER_SLICE = 10;

function* runsJson(
  services: TriggerSources,
  runs: readonly ReportedRun[],
  node: string | undefined,
): TimeSliced<readonly ValueOf<typeof reportedRun>[]> {
  const { state } = services;
  const shown: ValueOf<typeof reportedRun>[] = [];
  const withDates = datesFrom(services);
  const repetitions = oncePerKey((job: JobName) => repetitionsOf(services, job));
  for (const { job, owner, atMs, result, status, reason, obstacle, runStamp, missingNodes } of runs) {
    if (shown.length > 0 && shown.length % RUNS_PER_SLICE === 0) yield;
    const record =
      result === 'missed' || result === 'skipped'
        ? undefined
        : findAttemptById(state, { job, dueMs: atMs, runStamp, node }, result !== 'succeeded', false);
    const attempt = record && {
      execution: attemptIdOf(record.stamp, record.node),
      ...runOf(services, record),
      ...cycleTimeJson(state.get('runs', keyOfRun(job, record.runStamp))?.purpose, atMs),
      node: record.node || undefined,
      params: withDates(record).input?.params,
      duration_ms: durationMs(record),
      ...failureJson(record),
    };
    const requested = record !== undefined && isRequestedRun(record) && !isRepetition(record) ? record.runStamp : null;
    const text = status === 'stopped' && record?.stoppedBy !== undefined ? `stopped by ${record.stoppedBy}` : reason;
    shown.push({
      job,
      owner,
      scheduled_at: timeOf(atMs),
      result,
      status,
      ...attempt,
      reason: text || undefined,
      missing_nodes: missingNodes,
      ...(obstacle && explainedJson(obstacle)),
      repeated_by: repetitions(job)(atMs, requested),
    });
  }
  return shown;
}
