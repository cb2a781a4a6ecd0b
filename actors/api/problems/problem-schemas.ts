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
import { problemLimits } from '../../../src/state/problems/limits.ts';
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
    description: 'Number of consecutive failed runs. Omitted if there are too many to count.',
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
  last_line: optional({ ...text, description: 'The line of the output that best explains the failure.' }),
  scheduled_at: optional({ ...time, description: 'Scheduled time of the latest failed, lost or missed run.' }),
  changed_at: optional({ ...time, description: 'When the job was changed, if that was after its last success.' }),
  running: optional({ ...flag, description: 'True if the job is running now, or will be started by a rerun.' }),
});

export type ShownProblem = ValueOf<typeof problem>;

const cause = objectOf({
  id: text,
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
  started_late: optional({ ...count, description: 'Number of other jobs that started late because of this outage.' }),
  next: optional({ ...time, description: "The next due time of jobs that can't run." }),
  acknowledged: nullable(
    objectOf({
      who: text,
      note: text,
      at: time,
      until: {
        ...nullable(time),
        description: 'Null if the problem is silenced until it is resolved or gets worse.',
      },
    }),
  ),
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
    counts: objectOf(Object.fromEntries(problemStates.map((state) => [state, count]))),
    problems: listOf(problem),
    causes: {
      ...listOf(cause),
      description: `The causes of the problems, each listed once. At most ${problemListLimits.listedCauses} causes whose problems are not acknowledged are included.`,
    },
    open: objectOf({
      causes: { ...count, description: 'Number of causes whose problems are not acknowledged.' },
      jobs: { ...count, description: 'Number of affected jobs.' },
    }),
    active: {
      ...objectOf({ running: count, slot: count, retry: count, previous: count }),
      description:
        'Number of executions that are running (`running`), wait for capacity (`slot`), wait for a retry (`retry`), or wait for the end of the previous run (`previous`).',
    },
  }),
);

export const causeSchema = named('Cause', cause);
