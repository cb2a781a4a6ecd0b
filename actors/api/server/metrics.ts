import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName, WallMs } from '../../../src/common/units.ts';
import { jsonString } from '../../../src/encoding/json-writer.ts';
import { familyHead, METRICS_TYPE, type MetricsSource, metricsText } from '../../../src/runtime/counters.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { outboundTag } from '../../../src/state/nodes/targets.ts';
import { problemKinds } from '../../../src/state/problems/cause-rows.ts';
import { kindOf } from '../../../src/state/problems/causes.ts';
import type { Measurements } from '../../../src/state/runs/attempts/attempt-result.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { hasOpenPlans, type PlanBacklog, readPlanBacklogs } from '../../../src/state/runs/planned/plan-backlogs.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { isFailedResult } from '../../../src/state/runs/results/run-results.ts';
import { isTrialRun } from '../../../src/state/runs/runs.ts';
import { readWaiting } from '../../../src/state/runs/storage/active-runs.ts';
import { reserveBytesOf } from '../../../src/store/disk-reserve.ts';
import type { StoreSpace } from '../../../src/store/port.ts';
import type { EndCounts, EndedJob } from '../jobs/job-index/job-index.ts';
import type { NodeCount } from '../jobs/nodes/node-counts.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';
import { isRunning } from '../nodes/members.ts';
import type { ProblemWithJobs } from '../problems/open-problems.ts';
import { durationMs } from '../runs/attempt-texts.ts';
import { plainAnswer } from './answers.ts';
import { answered, jsonOf, textContent } from './documentation.ts';
import { route } from './route.ts';
import type { Services } from './services.ts';

export const limits = {
  /** Maximum number of jobs with separate metrics in `/metrics`. Those with the most failures are chosen. */
  jobsInMetrics: 1_000,
  /**
   * Maximum number of jobs whose last success is in `/metrics`. Those whose success is longest ago are chosen.
   * As many jobs without a success are added.
   */
  lastSuccessesInMetrics: 10_000,
} as const;

/** Metrics of the process, with the usual names of Prometheus clients. */
interface ProcessFacts {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly startedAtSeconds: number;
}

const readProcess = (): ProcessFacts => {
  const { user, system } = process.cpuUsage();
  return {
    cpuSeconds: (user + system) / 1e6,
    residentBytes: process.memoryUsage.rss(),
    startedAtSeconds: Math.round(Date.now() / 1_000 - process.uptime()),
  };
};

interface Family {
  readonly name: string;
  readonly type: 'counter' | 'gauge';
  readonly help: string;
  /** The labels of each value, including their braces, and the value itself. */
  readonly samples: readonly (readonly [labels: string, value: number])[];
}

interface JobFacts {
  /** Null if another server reports the jobs, or if they weren't read in time. */
  readonly totals: { readonly ephemeral: number; readonly lasting: number } | null;
  /** Whether the response is sent without waiting any longer for the jobs. */
  readonly isIncomplete: boolean;
  /** Null if the number is unknown, so that the metric is missing instead of claiming that all jobs start. */
  readonly heldRuns: number | null;
  /** The open problems. Null if they are unknown, or if another server reports them. */
  readonly problems: readonly ProblemWithJobs[] | null;
  /** Empty if another server reports them. */
  readonly members: readonly ClusterMember[];
  readonly nodeCounts: readonly NodeCount[];
  readonly backlogs: readonly (PlanBacklog & { readonly job: JobName; readonly ageMs: number })[];
  readonly counts: readonly EndCounts[];
  readonly succeeded: readonly EndedJob[];
  /** Jobs that have failed, with the most recent failure first. */
  readonly failed: readonly EndedJob[];
  /** The time, CPU time and memory that the latest attempt of each job has used. */
  readonly usage: readonly (readonly [job: string, used: Usage])[];
  /** The jobs with any series, if they have an owner. */
  readonly owners: readonly (readonly [job: string, owner: string])[];
}

type Usage = Measurements & { readonly durationMs: number };

const noJobFacts: JobFacts = {
  totals: null,
  isIncomplete: false,
  heldRuns: null,
  problems: null,
  members: [],
  nodeCounts: [],
  backlogs: [],
  counts: [],
  succeeded: [],
  failed: [],
  usage: [],
  owners: [],
};

/** The metrics of the node and its jobs. Some are repeated under the names that Dkron uses, for existing dashboards. */
function metricsPage(
  source: MetricsSource,
  {
    heldRuns,
    problems,
    members,
    nodeCounts,
    backlogs,
    counts: jobs,
    succeeded,
    failed,
    usage,
    owners,
    totals,
    isIncomplete,
  }: JobFacts,
  facts: ProcessFacts,
  disk: StoreSpace | null,
): string {
  const byJob = (count: (job: EndCounts) => number): Family['samples'] =>
    // Names of jobs contain no characters that must be escaped.
    jobs.map((job) => [`{job_name="${job.name}"}`, count(job)]);
  const usageOf = (read: (used: Usage) => number | undefined): Family['samples'] =>
    usage.flatMap(([job, measured]) => {
      const value = read(measured);
      return value === undefined ? [] : [[`{job_name="${job}"}`, value] as const];
    });
  const timesOf = (ended: readonly EndedJob[]): Family['samples'] =>
    ended.map(({ name, at }) => [`{job_name="${name}"}`, at]);
  const ofBacklogs = (read: (backlog: JobFacts['backlogs'][number]) => number): Family['samples'] =>
    backlogs.map((backlog) => [`{job_name="${backlog.job}"}`, read(backlog)]);
  const failures = byJob((job) => job.failures);
  const successes = byJob((job) => job.successes);
  const events = [...source.readCounters()].flatMap(([name, value]) => {
    const event = /^member_events_total\{event="(\w+)"\}$/.exec(name)?.[1];
    if (event === undefined) return [];
    const help = `Changes of the members of the cluster of the kind ${event}.`;
    return [counter(`dkron_agent_event_received_member_${event}`, help, [['', value]])];
  });
  const families: readonly Family[] = [
    counter('carillon_job_failures_total', 'Failed attempts of a job.', failures),
    counter('carillon_job_successes_total', 'Successful attempts of a job.', successes),
    counter('dkron_job_executions_failed_total', 'The same as carillon_job_failures_total.', failures),
    counter('dkron_job_executions_succeeded_total', 'The same as carillon_job_successes_total.', successes),
    gauge('carillon_job_last_failure_timestamp_seconds', 'Unix time of the last failure of a job.', timesOf(failed)),
    gauge(
      'carillon_job_last_success_timestamp_seconds',
      'Unix time of the last success of a job, or 0.',
      timesOf(succeeded),
    ),
    gauge(
      'carillon_disk_free_bytes',
      'Disk space that this server can still use.',
      disk === null ? [] : [['', disk.freeBytes]],
    ),
    gauge(
      'carillon_disk_reserve_bytes',
      'Free disk space below which this server refuses changes.',
      disk === null ? [] : [['', reserveBytesOf(disk.totalBytes)]],
    ),
    gauge(
      'carillon_problems_open',
      'Open problems, including acknowledged ones.',
      (problems === null ? [] : problemKinds).map((kind) => [
        `{kind="${kind}"}`,
        problems?.filter(({ problem }) => kindOf(problem.cause) === kind).length ?? 0,
      ]),
    ),
    gauge(
      'carillon_job_info',
      'Always 1. Its labels add the owner to the other series of a job.',
      owners.map(([job, owner]) => [`{job_name="${job}",owner="${labelValue(owner)}"}`, 1]),
    ),
    gauge(
      'carillon_job_last_duration_seconds',
      'Duration of the latest attempt of a job.',
      usageOf((used) => used.durationMs / 1_000),
    ),
    gauge(
      'carillon_job_last_cpu_seconds',
      'CPU time of the latest attempt of a job.',
      usageOf(({ cpuMs }) => (cpuMs === undefined ? undefined : cpuMs / 1_000)),
    ),
    gauge(
      'carillon_job_last_memory_bytes',
      'Highest memory usage of the latest attempt of a job.',
      usageOf(({ memoryBytes }) => memoryBytes),
    ),
    gauge('carillon_ephemeral_jobs', 'Ephemeral jobs. They have no series of their own.', totalOf(totals?.ephemeral)),
    gauge(
      'carillon_jobs_without_counters',
      'Other jobs that have no counters, because there are too many.',
      totalOf(totals === null ? undefined : totals.lasting - jobs.length),
    ),
    gauge('carillon_metrics_incomplete', '1 if the series of jobs and problems were not ready in time.', [
      ['', Number(isIncomplete)],
    ]),
    gauge('carillon_launches_held', 'Runs that are due but do not start.', heldRuns === null ? [] : [['', heldRuns]]),
    gauge('carillon_node_up', '1 if a node is running, and 0 if it is expected back.', members.flatMap(upSampleOf)),
    gauge(
      'carillon_job_nodes',
      'Nodes of a job, by the state of their latest due work.',
      nodeCounts.map(({ job, state, nodes }) => [`{job_name="${job}",state="${state}"}`, nodes]),
    ),
    gauge(
      'carillon_planned_runs_waiting',
      'Planned runs of a job that are due, or wait for a retry.',
      ofBacklogs(({ waiting }) => waiting),
    ),
    gauge(
      'carillon_planned_runs_delay_seconds',
      'For how long the oldest of them has been due, unless a pause holds it.',
      ofBacklogs(({ ageMs }) => Math.floor(ageMs / 1_000)),
    ),
    gauge(
      'carillon_planned_runs_not_done',
      'Planned runs of a job that are not done.',
      ofBacklogs(({ notDone }) => notDone),
    ),
    ...events,
    counter('process_cpu_seconds_total', 'CPU time of this process.', [['', facts.cpuSeconds]]),
    gauge('process_resident_memory_bytes', 'Resident memory of this process.', [['', facts.residentBytes]]),
    gauge('process_start_time_seconds', 'Unix time at which this process started.', [['', facts.startedAtSeconds]]),
  ];
  return metricsText(withZeros(source)) + families.map(familyText).join('');
}

/** Prometheus only knows these three escapes, and refuses the whole page if it finds one of JSON's others. */
const labelValue = (text: string): string => text.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n');

const totalOf = (value: number | undefined): Family['samples'] => (value === undefined ? [] : [['', value]]);

function upSampleOf(member: ClusterMember): Family['samples'] {
  const { name, tags, hasLeft } = member;
  if (hasLeft === true) return [];
  const agentRole = outboundTag in tags ? 'outbound' : 'agent';
  const role = tags.server === 'true' ? 'server' : agentRole;
  return [[`{node=${jsonString(name)},role="${role}"}`, Number(isRunning(member))]];
}

/**
 * These counters are shown even if they are 0. Alerts use their increase, which can only be computed if there is a
 * value before the first failure.
 */
const zeroCounters = [
  'executions_failed_total{outcome="failed"}',
  'executions_failed_total{outcome="lost"}',
  'inbound_pings_total{outcome="refused"}',
  'inbound_webhooks_total{outcome="refused"}',
  'journal_full',
  'launches_not_run_total{kind="missed"}',
  'launches_not_run_total{kind="skipped"}',
  'notifications_total{result="failed"}',
  'notifications_total{result="sent"}',
  'runtime_actor_failures_total',
];

const withZeros = (source: MetricsSource): MetricsSource => ({
  readCounters: () => new Map([...zeroCounters.map((name) => [name, 0] as const), ...source.readCounters()]),
  readGauges: () => source.readGauges(),
});

const familyOf =
  (type: Family['type']) =>
  (name: string, help: string, samples: Family['samples']): Family => ({ name, type, help, samples });
const counter = familyOf('counter');
const gauge = familyOf('gauge');

function familyText({ name, type, help, samples }: Family): string {
  if (samples.length === 0) return '';
  return familyHead(name, type, help) + samples.map(([labels, value]) => `${name}${labels} ${value}\n`).join('');
}

/** Number of jobs whose latest attempt is read in one slice, which takes about a millisecond. */
const READ_JOBS = 50;
/** The same for the search for the last failure, which reads more attempts. */
const SEARCHED_JOBS = 10;

function* latestUsage(state: StateReads, jobs: readonly EndCounts[]): TimeSliced<JobFacts['usage']> {
  const found: (readonly [string, Usage])[] = [];
  for (const [index, { name }] of jobs.entries()) {
    if (index % READ_JOBS === READ_JOBS - 1) yield;
    const ended = state.lastAttemptsOfJob(name, 2).find(({ state }) => state.result !== 'running');
    if (ended !== undefined) found.push([name, { ...ended.measured, durationMs: durationMs(ended) }]);
  }
  return found;
}

/** Alerts are about recent failures. Older ones aren't checked, because that would require reading many attempts. */
const CHECKED_SECONDS = 3_600;
/** The failed attempt is usually among this number of latest attempts. Otherwise, all are read. */
const USUALLY_READ = 5;

/**
 * Returns the last failed run of a job. The job itself only stores when an attempt last ended without a success, even if
 * it was stopped, or succeeded on another node. Null if no run has failed.
 */
function findLastFailure(state: StateReads, job: EndedJob, nowMs: WallMs): EndedJob | null {
  if (nowMs / 1_000 - job.at > CHECKED_SECONDS) return job;
  const endOf = ({ finishedAtNs }: AttemptRecord): number => Math.floor(Number(finishedAtNs) / 1e9);
  let latest: readonly AttemptRecord[] = [];
  for (const count of [USUALLY_READ, runLimits.attemptsPerJob]) {
    const runs = state.runs(job.name, count);
    latest = runs.flatMap(({ allAttempts }) => allAttempts);
    const failure = runs.findLast((run) => isFailedResult(run.result) && !isTrialRun(run));
    if (failure !== undefined) return { ...job, at: Math.max(...failure.allAttempts.map(endOf)) };
  }
  // If the attempt is no longer stored, it isn't known whether the run has failed.
  return latest.some((attempt) => endOf(attempt) === job.at) ? null : job;
}

function* lastFailures(state: StateReads, jobs: readonly EndedJob[], nowMs: WallMs): TimeSliced<readonly EndedJob[]> {
  const found: EndedJob[] = [];
  for (const [index, job] of jobs.entries()) {
    if (index % SEARCHED_JOBS === SEARCHED_JOBS - 1) yield;
    const failure = findLastFailure(state, job, nowMs);
    if (failure !== null) found.push(failure);
  }
  return found;
}

function* readJobFacts(
  { state, rules }: Pick<Services, 'state' | 'rules'>,
  counts: readonly EndCounts[],
  failed: readonly EndedJob[],
  nowMs: WallMs,
): TimeSliced<Pick<JobFacts, 'usage' | 'failed' | 'backlogs'>> {
  const work = hasOpenPlans(state) ? yield* readWaiting(state) : [];
  const all = yield* readPlanBacklogs(state, rules, work, nowMs);
  const backlogs = [...all]
    .slice(0, limits.jobsInMetrics)
    .map(([job, backlog]) => ({ ...backlog, job, ageMs: nowMs - (backlog.dueSinceMs ?? nowMs) }));
  return { backlogs, usage: yield* latestUsage(state, counts), failed: yield* lastFailures(state, failed, nowMs) };
}

/** Returns the number of jobs that are currently skipped although they should run. */
function countSkippedJobs(problems: readonly ProblemWithJobs[]): number {
  const skipped = problems
    .filter(({ problem }) => kindOf(problem.cause) !== 'outage')
    .flatMap(({ jobs }) =>
      jobs.filter(({ misses, awaits, condition }) => (misses > 0 && awaits !== null) || condition?.state === 'missed'),
    );
  return new Set(skipped.map(({ job }) => job)).size;
}

const JOBS_WAIT_MS = 1_000;

/** GET /metrics, for Prometheus. */
const getMetrics = route('GET /metrics', {
  id: 'getMetrics',
  tag: 'default',
  summary: 'Get metrics for Prometheus.',
  access: 'viewer of all jobs',
  needsCurrentState: false,
  isVital: true,
  responses: answered(200, 'The metrics in the text format of Prometheus, version 0.0.4.', textContent),
  handle:
    (
      { call },
      {
        metrics,
        cluster,
        jobIndex,
        activeWork,
        after,
        nowMs,
        state,
        rules,
        nodeCounts,
        jobOwner,
        problems: shared,
      }: Pick<
        Services,
        | 'problems'
        | 'metrics'
        | 'cluster'
        | 'jobIndex'
        | 'activeWork'
        | 'after'
        | 'nowMs'
        | 'state'
        | 'rules'
        | 'nodeCounts'
        | 'jobOwner'
      >,
    ) =>
    () => {
      let isAnswered = false;
      const answer = (jobs: JobFacts): void => {
        if (isAnswered) return;
        isAnswered = true;
        cancel();
        call.answer(plainAnswer(200, METRICS_TYPE, metricsPage(metrics, jobs, readProcess(), state.space())));
      };
      // If the node has not finished reading its jobs after this time, the response only contains the other metrics.
      const cancel = after(JOBS_WAIT_MS, () => answer({ ...noJobFacts, isIncomplete: true }));
      // Only the leader reports the counters of jobs. Otherwise, a sum over all nodes would count them several times.
      activeWork.unstarted(null, ({ length: unstarted }) =>
        shared.read((problems) => {
          const heldRuns = unstarted + countSkippedJobs(problems);
          if (!cluster.isLeader()) answer({ ...noJobFacts, heldRuns });
          else {
            nodeCounts.refresh({ state, rules, cluster, nowMs, after });
            jobIndex((jobs) => {
              const counts = jobs.endCounts(limits.jobsInMetrics);
              // Each series costs Prometheus memory long after its job is gone, so ephemeral jobs are only counted.
              const isLasting = jobs.isLasting.bind(jobs);
              const totals = jobs.countByLifetime();
              const ended = jobs.latestEnded('last_error', limits.jobsInMetrics, isLasting);
              // If a server's clock was ahead, a failure may have a time in the future. It is left out, because an alert
              // based on it would not end until then.
              const failed = ended.filter(({ at }) => at * 1_000 <= nowMs());
              // If there are too many jobs, those whose last success is longest ago matter most for an alert.
              const succeeded = [
                ...jobs
                  .latestEnded('last_success', Number.POSITIVE_INFINITY, isLasting)
                  .slice(-limits.lastSuccessesInMetrics),
                // An alert can't fire for a job without a series.
                ...jobs.neverSucceeded(limits.lastSuccessesInMetrics).map((name) => ({ name, at: 0 })),
              ];
              const names = new Set([...counts, ...failed, ...succeeded].map(({ name }) => name));
              const owners = [...names]
                .map((name) => [name, jobOwner(name) ?? ''] as const)
                .filter(([, owner]) => owner !== '');
              runInSlices(readJobFacts({ state, rules }, counts, failed, nowMs()), after, (facts) =>
                answer({
                  ...noJobFacts,
                  totals,
                  heldRuns,
                  problems,
                  members: cluster.regionMembers(),
                  nodeCounts: nodeCounts.latest,
                  counts,
                  succeeded,
                  owners,
                  ...facts,
                }),
              );
            });
          }
        }),
      );
    },
});

/** The variables that Dkron provides with Go's expvar, as far as they exist in Carillon. */
const getVariables = route('GET /debug/vars', {
  id: 'getVariables',
  tag: 'default',
  summary: 'Get metrics and additional values as JSON.',
  access: 'viewer',
  needsCurrentState: false,
  responses: answered(200, 'The values, by name.', jsonOf({ type: 'object' })),
  handle:
    ({ call }, { node, cluster, metrics }: Pick<Services, 'node' | 'cluster' | 'metrics'>) =>
    () => {
      const variables: readonly (readonly [string, string])[] = [
        ...[...metrics.readCounters(), ...metrics.readGauges()].map(([name, value]) => [name, String(value)] as const),
        ['node', jsonString(node.name)],
        ['scheduler_started', cluster.isLeader() ? '1' : '0'],
      ];
      // Like expvar, this writes one variable per line, so that scripts can find them with `grep`.
      const lines = variables.map(([name, value]) => `${jsonString(name)}: ${value}`);
      call.answer(plainAnswer(200, 'application/json; charset=utf-8', `{\n${lines.sort().join(',\n')}\n}\n`));
    },
});

export const metricsRoutes = [getMetrics, getVariables];
