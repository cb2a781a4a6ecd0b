import {
  count,
  flag,
  integer,
  listOf,
  named,
  nullable,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { causeCodes, problemKinds } from '../../../src/state/problems/cause-rows.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import { runTroubles } from '../../../src/state/problems/records.ts';
import { nodeErrorsSchema } from '../jobs/nodes/node-groups.ts';
import { notifiedSchema } from '../notifications/notified-recipients.ts';
import { notDoneSchema } from '../reruns/not-done.ts';
import { endingSchema } from '../runs/attempt-texts.ts';
import { perhapsExplained } from '../runs/launch-schemas.ts';
import { problemListLimits } from './limits.ts';

/** The possible problems of a job. The worst one comes first. */
export const problemStates = [
  'failed',
  'partially_failed',
  'lost',
  'runs_twice',
  'missed',
  'late',
  'slow',
  'never_runs',
] as const;

export type ProblemState = (typeof problemStates)[number];

const problem = objectOf({
  job: text,
  state: oneOf(problemStates),
  at: optional({
    ...time,
    description: 'When the problem last occurred: when the job ended, started late, or was due.',
  }),
  since: optional({
    ...time,
    description: 'Time of the first consecutive failure, or of the first missed or late run.',
  }),
  execution: optional(text),
  node: optional(text),
  attempt: optional(integer(1)),
  failures: optional({
    ...integer(1),
    description: 'Number of consecutive failed runs.',
  }),
  spread: optional({
    ...objectOf({ failing: count, nodes: count }),
    description:
      'For a job on all of several nodes: on how many it fails. `GET /v1/jobs/{job}/nodes` has their errors.',
  }),
  count: optional({ ...integer(1), description: 'Number of missed runs.' }),
  duration_ms: optional(count),
  usual_ms: optional({ ...nullable(integer()), description: 'Usual duration of the job.' }),
  late_ms: optional({
    ...count,
    description: 'How late the run started or, without `execution`, for how long it has been due.',
  }),
  next: optional({ ...time, description: 'Next due time.' }),
  error: optional({ ...text, description: 'Why the job has this problem.' }),
  ...perhapsExplained,
  alarm: optional({ ...text, description: 'Set if the job is past its `overdue_after` or `done_by`.' }),
  last_line: optional({ ...text, description: 'The line of the output that best explains the failure.' }),
  ending: optional(endingSchema),
  scheduled_at: optional({ ...time, description: 'Scheduled time of the latest failed, lost or missed run.' }),
  changed_at: optional({ ...time, description: 'When the job was changed, if that was after its last success.' }),
  running: optional({ ...flag, description: 'True if the job is running now, or will be started by a rerun.' }),
});

export type ShownProblem = ValueOf<typeof problem>;

const problemActions = {
  ...listOf(oneOf(['acknowledge', 'unacknowledge'])),
  description: 'What the caller can do with the problem.',
};

export const acknowledgedSchema = nullable(
  objectOf({
    who: text,
    note: text,
    at: time,
    until: {
      ...nullable(time),
      description: 'Null if the problem is silenced until it is resolved or gets worse.',
    },
  }),
);

const kind = {
  ...oneOf(problemKinds),
  description:
    'What the problem is about: an error, a node, an outage of the servers, jobs that cannot run, late starts, a slow run, an overdue job, a crontab line, refused uploads to S3, a full disk, or a channel that delivers no notifications.',
};

const blocked = {
  ...listOf(
    objectOf({
      job: text,
      after: text,
      run: optional({
        ...text,
        description: 'The run at which the chain has stopped, for `GET /v1/runs/{run}/chain`.',
      }),
    }),
  ),
  description: 'Jobs that will not start, because they wait for a success of the job in `after`.',
};

const downWith = optional({
  ...listOf(objectOf({ id: text, node: text })),
  description: 'The problems of the nodes that went down together with this one. They are not listed separately.',
});

const cause = objectOf({
  id: { ...text, description: 'The ID of the problem, for `GET /v1/problems/{problem}`.' },
  kind,
  code: { ...oneOf(causeCodes), description: 'The cause. Later releases may add codes.' },
  is_node_down: optional({ ...flag, description: 'True while the node that the problem is about is down.' }),
  down_with: downWith,
  state: oneOf(problemStates),
  title: { ...text, description: 'The problem, such as an error that all these jobs have in common.' },
  since: nullable(time),
  until: { ...nullable(time), description: 'Time at which the problem last occurred.' },
  jobs: { ...listOf(text), description: `Names of up to ${problemLimits.listedProblems} affected jobs.` },
  job_count: { ...count, description: 'Number of affected jobs.' },
  running: { ...count, description: 'Number of affected jobs that are running now, or will be started by a rerun.' },
  owners: { ...listOf(text), description: 'Owners of the jobs.' },
  emails: optional({
    ...listOf(text),
    description: 'Email addresses of the owners. Only in responses about a single problem.',
  }),
  context: { ...listOf(text), description: 'Lines of the output that follow the error.' },
  latest: { ...problem, description: 'The job in which the problem last occurred.' },
  late_ms: optional({ ...count, description: 'Longest delay among the late runs.' }),
  started_late: optional({
    ...count,
    description: 'Number of these jobs that only started late because of this outage.',
  }),
  next: optional({ ...time, description: "The next due time of jobs that can't run." }),
  blocked,
  acknowledged: acknowledgedSchema,
  actions: problemActions,
});

export const problemsSchema = named(
  'Problems',
  objectOf({
    no_leader_since: {
      ...nullable(time),
      description:
        'When the cluster lost its leader. Null if the cluster has a leader. Without a leader, no jobs start.',
    },
    settings: {
      ...listOf(objectOf({ setting: text, text })),
      description: 'Settings that must be the same on all servers, but are different.',
    },
    stopping: optional({
      ...listOf(objectOf({ node: text, text })),
      description: 'The servers that are shutting down, and what they wait for. Omitted if there are none.',
    }),
    counts: objectOf(Object.fromEntries(problemStates.map((state) => [state, count]))),
    problems: listOf(problem),
    causes: {
      ...listOf(cause),
      description: `The causes of the problems, each listed once. At most ${problemListLimits.listedCauses} causes whose problems are not acknowledged are included.`,
    },
    nodes: {
      ...listOf(
        objectOf({
          id: text,
          kind,
          node: text,
          down_with: downWith,
          job: optional(text),
          title: text,
          since: time,
          acknowledged: acknowledgedSchema,
        }),
      ),
      description:
        'Problems that affect no run: of a node, of a channel, or refused webhooks of a `job`. The others are in `causes`.',
    },
    open: objectOf({
      causes: { ...count, description: 'Number of causes whose problems are not acknowledged.' },
      jobs: { ...count, description: 'Number of affected jobs.' },
    }),
    active: {
      ...objectOf({ running: count, slot: count, retry: count, previous: count }),
      description:
        'Number of attempts that are running (`running`), wait for capacity (`slot`), wait for a retry (`retry`), or wait for the end of the previous run (`previous`).',
    },
  }),
);

export const causeSchema = named('Cause', cause);

export type ShownCause = ValueOf<typeof cause>;

const solutionActions = [
  'rerun',
  'rerun_failed_nodes',
  'stop',
  'edit_schedule',
  'wait',
  'why',
  'compare',
  'view_errors',
  'view_node',
  'view_nodes',
  'view_crontabs',
] as const;

export const solutionSchema = named(
  'Solution',
  objectOf({
    actions: {
      ...listOf(oneOf(solutionActions)),
      description:
        'What the caller can do, the most useful action first. All but `rerun` refer to `latest` of the cause. `wait`: all jobs are already running again.',
    },
    runs: optional({
      ...listOf(objectOf({ job: text, scheduled_at: optional(time), id: optional(text), key: optional(text) })),
      description:
        'The runs for `rerun`. A job without `scheduled_at` gets a new run. If omitted, all runs that are not done are meant.',
    }),
    job_count: optional({ ...count, description: 'Number of jobs for `rerun`. Omitted if only its plan can tell.' }),
    run_count: optional({ ...count, description: 'Number of runs that are not done, if `rerun` starts them all.' }),
  }),
);

const head = {
  id: text,
  kind,
  title: text,
  opened_at: { ...time, description: 'When the problem first occurred.' },
  reopened_at: optional({ ...time, description: 'When the problem last came back after it had been resolved.' }),
  duration_ms: optional({ ...count, description: 'For how long a resolved problem was open in total.' }),
  resolved_at: { ...nullable(time), description: 'Null while the problem is open.' },
  job_count: { ...count, description: 'Number of jobs that were affected, including those that have recovered.' },
  job: optional({ ...text, description: 'The job, if there is only one.' }),
};

export const problemHeadSchema = named('ResolvedProblem', objectOf(head));

export const accountSchema = named(
  'ProblemAccount',
  objectOf({
    ...head,
    shared_outage: optional({
      ...objectOf({ problem: text, nodes: count, job: text, job_count: count }),
      description: 'If the node went down together with others: the problem that lists their jobs, and its first job.',
    }),
    timezone: { ...text, description: 'The time zone of the times in the texts.' },
    node: optional({ ...text, description: 'The node that the problem is about.' }),
    acknowledged: acknowledgedSchema,
    cause: { ...nullable(cause), description: 'The jobs that are still affected. Null if there are none.' },
    solution: solutionSchema,
    offered_actions: problemActions,
    runs: {
      ...objectOf({ failed: count, missed: count, late: count }),
      description: 'Number of runs that belong to the problem. `failed` includes those that were lost or interrupted.',
    },
    not_repeated: {
      ...objectOf({ total: count, jobs: count, runs: listOf(notDoneSchema) }),
      description:
        'The runs whose work is still missing, also after the end of the problem: their number, the number of their jobs, and some of them. To repeat them, pass `problem` to `POST /v1/reruns/plan`.',
    },
    log: {
      ...nullable(objectOf({ job: text, execution: text, node: text, lines: listOf(text) })),
      description:
        'The lines that explain the latest failure, if possible of an affected job. They remain when its attempt is deleted.',
    },
    node_errors: optional({
      ...nodeErrorsSchema,
      description: 'For some of the affected jobs that run on all of several nodes: all their errors, with the nodes.',
    }),
    jobs: {
      ...listOf(
        objectOf({
          problem,
          owner: text,
          is_done: { ...flag, description: 'Whether none of its runs in this problem is left to repeat.' },
          failed_execution: optional({ ...text, description: 'The last attempt that failed or was lost.' }),
          end: {
            ...nullable(objectOf({ how: oneOf(['succeeded', 'cleared', 'disabled', 'deleted']), at: time })),
            description: 'Null while the job is affected.',
          },
          runs: {
            ...listOf(objectOf({ state: oneOf(runTroubles), scheduled_at: time, count, execution: optional(text) })),
            description: 'The latest runs, oldest first.',
          },
        }),
      ),
      description: 'Some of the jobs. Those that are still affected come first.',
    },
    blocked,
    notified: notifiedSchema,
    runbooks: {
      ...listOf(objectOf({ runbook: text, jobs: listOf(text) })),
      description: 'The values of `runbook` in the `metadata` of the jobs. Those of affected jobs come first.',
    },
    actions: {
      ...listOf(objectOf({ at: time, by: text, text, job: optional(text), execution: optional(text) })),
      description: 'What has happened and what users have done, oldest first.',
    },
  }),
);

export const timezoneOfTexts = {
  ...text,
  description: 'Time zone for the texts, such as `Europe/Berlin`. Default: the time zone of the cluster.',
};
