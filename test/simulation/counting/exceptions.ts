import type { DimensionName } from './sizes.ts';

/** Costs that may grow. Each is named by the beginning of its name in the test's output. */
export interface Exception {
  readonly costs: readonly string[];
  /** The most records: for each stored item, or regardless of the size. */
  readonly bound: { readonly perItem: number } | { readonly records: number };
  readonly because: string;
}

const totals = (...probes: readonly string[]): readonly string[] => probes.map((probe) => `total of ${probe}`);
const turns = (...causes: readonly string[]): readonly string[] => causes.map((cause) => `turn of ${cause}`);
const commands = (...types: readonly string[]): readonly string[] => turns(...types.map((type) => `command ${type}:`));
const both = (...probes: readonly string[]): readonly string[] => [...totals(...probes), ...turns(...probes)];

const everywhere: readonly Exception[] = [
  {
    costs: totals('POST /v1/not-repeated-runs/dismiss', 'POST /v1/reruns?'),
    bound: { perItem: 10 },
    because: 'they act on each run, but only respond with their number',
  },
  {
    costs: totals('carillon status'),
    bound: { records: 3_000 },
    because: 'it searches the latest 500 runs that are not done for those of jobs that it has not shown yet',
  },
  {
    costs: [...commands('sweepPlans', 'recordFindings'), ...turns('scheduler')],
    bound: { records: 6_000 },
    because: 'a step has a fixed number of runs or jobs, each with several records',
  },
  {
    costs: turns('DELETE /v1/jobs/work/planned-runs?prefix='),
    bound: { records: 11_000 },
    because: 'the response has the first 1,000 keys, before and after their cancellation',
  },
  {
    costs: totals('GET /v1/jobs/work/planned-runs?_end=5&phase=settled'),
    bound: { perItem: 10 },
    because: 'an index of settled keys would cost each reminder a write, so they are searched in slices',
  },
];

const ofJobsAndInstances: readonly Exception[] = [
  {
    costs: totals(
      'GET /metrics',
      'GET /v1/executions?_end=5&state=waiting',
      'GET /v1/launches?_end=5&state=held',
      'GET /v1/queues',
      'GET /v1/agenda',
      'carillon status',
    ),
    bound: { perItem: 5 },
    because: 'overdue jobs are found by reading the next due times of all, and many jobs make this search rarer',
  },
  {
    costs: totals(
      'GET /v1/members/a1/work',
      'GET /v1/executions/matches',
      'GET /v1/runs?',
      'GET /v1/runs/summary',
      'GET /v1/not-repeated-runs',
      'GET /v1/attention',
      'GET /v1/forecast/load',
      'POST /v1/reruns/plan {"from"',
      'carillon runs',
    ),
    bound: { perItem: 7 },
    because: 'they sum up the selected jobs, and running totals only exist for each job',
  },
  {
    costs: turns('wait 70 s'),
    bound: { records: 4_000 },
    because: 'a step of the watch can share a turn with the search for overdue jobs',
  },
];

const ofDimension: Readonly<Partial<Record<DimensionName, readonly Exception[]>>> = {
  jobs: [
    ...ofJobsAndInstances,
    { costs: totals('wait 70 s'), bound: { perItem: 70 }, because: 'the leader keeps searching for overdue jobs' },
    {
      costs: totals('POST /v1/schedule-pauses'),
      bound: { records: 1_100 },
      because: 'a slice of the jobs that the probe before it has changed can be read again while it waits',
    },
    {
      costs: turns('notifier'),
      bound: { perItem: 11 },
      because: 'an all-clear must be true for all jobs of its problem at the same moment',
    },
  ],
  instances: [
    ...ofJobsAndInstances,
    {
      costs: commands('setJob', 'setDisabled', 'skipNextRun', 'resumeJob', 'continueBulkChange'),
      bound: { perItem: 65 },
      because: 'an edit of a job reaches all its instances at once',
    },
    {
      costs: totals('GET /v1/runs?', 'carillon runs'),
      bound: { perItem: 9 },
      because: 'an instance has the owner of its job, unless it was removed, which takes a read of its own',
    },
    {
      costs: [
        ...totals('GET /v1/jobs/work/why', 'GET /v1/jobs/work/nodes?', 'GET /v1/jobs/work/executions:', 'carillon why'),
        ...totals('GET /v1/not-repeated-runs?limit=5&job'),
        ...totals('GET /v1/jobs/work/days', 'GET /v1/jobs/work/backfill', 'POST /v1/jobs/work/obstacles'),
        ...totals('GET /v1/executions?_end=5&job', 'GET /v1/executions?_end=5&state=failed&job'),
        ...totals('POST /v1/jobs/work:', 'POST /v1/jobs/work/run:', 'DELETE /v1/jobs/work/executions'),
      ],
      bound: { perItem: 7 },
      because: 'they sum up all nodes of a job',
    },
    {
      costs: totals('POST /v1/jobs/work@h1/stop'),
      bound: { perItem: 2 },
      because: 'the response counts the waiting steps of the run on all instances, which are read in slices',
    },
    {
      costs: totals('GET /v1/job-changes'),
      bound: { records: 2_500 },
      because: 'it searches the latest 2,000 records of the audit log, which has the registration of each host',
    },
    { costs: totals('POST /v1/restore'), bound: { perItem: 2 }, because: 'the backup contains each instance' },
    {
      costs: commands('import'),
      bound: { records: 32 * 128 * 25 },
      because: 'up to 32 commands with 128 records each are applied together, and fewer if that is slow',
    },
    {
      costs: totals('retag all hosts'),
      bound: { perItem: 25 },
      because: 'each instance changes, beside five seconds of periodic work',
    },
    { costs: totals('POST /v1/jobs/work/stop'), bound: { perItem: 25 }, because: 'it stops each instance' },
    {
      costs: totals('PUT /v1/problems/', 'DELETE /v1/problems/', 'PUT /v1/causes/', 'DELETE /v1/causes/'),
      bound: { perItem: 20 },
      because:
        'the leader examines all offline hosts in slices, also while an acknowledgement waits for the list of problems',
    },
    { costs: totals('wait 70 s', 'wait 3 s'), bound: { perItem: 8 * 70 }, because: 'it does so again and again' },
    {
      costs: turns('notifier'),
      bound: { records: 35_000 },
      because: 'each offline host has its own problem, and a fixed number of problems is examined each second',
    },
  ],
  'queued planned runs': [
    {
      costs: totals('GET /', 'carillon'),
      bound: { records: 4_000 },
      because: "at most 1,000 of a job's open runs wait. Requests share their list, so any of them may have to read it",
    },
    { costs: totals('carillon status'), bound: { records: 10_000 }, because: 'it sends several such requests' },
    {
      costs: [...turns('notifier'), ...commands('startPlannedRuns')],
      bound: { records: 10_000 },
      because: 'these open runs can end together',
    },
    {
      costs: [
        ...commands('assign', 'sweepPlans'),
        ...both('POST /v1/jobs/work/stop', 'POST /v1/jobs/work/planned-retries'),
      ],
      bound: { records: 15_000 },
      because: 'a stop or a cancellation reaches all of these open runs',
    },
  ],
  'retrying planned runs': [
    {
      costs: commands('prune', 'deleteExecutions'),
      bound: { records: 6_000 },
      because: '`--retrying` opens up to 1,000 runs, whose attempts are later deleted together',
    },
  ],
  'planned runs that are not done': [
    {
      costs: commands('assign', 'startPlannedRuns', 'prune', 'deleteJob'),
      bound: { records: 40_000 },
      because: 'a rerun opens up to 1,000 runs, which retention passes over, and later deletes together',
    },
  ],
  'stored runs': [
    {
      costs: [
        ...both('GET /v1/jobs/work/why', 'GET /v1/jobs/work/days', 'GET /v1/jobs/work/backfill'),
        ...both('GET /v1/jobs/work/executions:', 'GET /v1/jobs/work/executions/<execution>/comparison'),
        ...both('GET /v1/executions?_end=5&state=late&job', 'GET /v1/runs?', 'GET /v1/agenda'),
        ...both('carillon why', 'carillon runs'),
        ...totals('GET /v1/executions?_end=5&job', 'GET /v1/executions?_end=5&state=failed&job'),
        ...turns('GET /v1/backup', 'notifier'),
        ...both('POST /v1/jobs/work/stop'),
        ...commands('renameJob', 'deleteExecutions'),
      ],
      bound: { perItem: 6 },
      because:
        "a job's stored runs are handled together. They are 100, unless `retention.count` raises this up to 10,000",
    },
    {
      costs: commands('deleteJob', 'setJob'),
      bound: { perItem: 11 },
      because: 'a deletion also keeps these runs for an undo, which brings them back',
    },
  ],
};

export const exceptionsOf = (dimension: DimensionName): readonly Exception[] => [
  ...everywhere,
  ...(ofDimension[dimension] ?? []),
];
