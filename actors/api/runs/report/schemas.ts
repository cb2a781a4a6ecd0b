import {
  count,
  flag,
  listOf,
  nullable,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
} from '../../../../src/encoding/json-schema.ts';
import { reportLimits } from '../../../../src/state/runs/report/limits.ts';
import { repeatedBy } from '../../reruns/repetitions.ts';
import { localTime } from '../../server/query.ts';
import { endingSchema } from '../attempt-texts.ts';
import { cycleTimeProperties } from '../cycle-time.ts';
import { perhapsExplained } from '../launch-schemas.ts';
import { plannedKey, runResults, runStatuses, startedBy, trigger } from '../run-schemas.ts';

/** The parameters with which both routes select runs. */
export const period = {
  from: {
    ...localTime,
    description:
      'Only runs that were scheduled for this time or later: a time in RFC 3339, the last `22:00` in the time zone of the cluster, or a period before now, such as `12h`. Default: 24 hours before `to`.',
  },
  to: { ...localTime, description: 'Only runs that were scheduled before this time. Default: now.' },
  owner: { ...text, description: 'Only jobs of this owner.' },
  job: { ...text, description: 'Only this job.' },
  node: {
    ...text,
    description:
      'Only runs with an attempt on this node, each with the result of its last attempt there, and all runs of the instances on this node. Deleted runs of other jobs are left out, because their nodes are unknown. `not_repeated` counts all nodes of the selected jobs.',
  },
};

const runCounts = { succeeded: count, failed: { ...count, description: 'Number of failed and lost runs.' } };

const job = objectOf({
  job: text,
  owner: text,
  since: { ...time, description: 'Scheduled time of the first failed or missed run.' },
  scheduled_at: { ...time, description: 'Scheduled time of the last failed or missed run.' },
  result: { ...oneOf(runResults), description: 'Result of the last failed or missed run.' },
  runs: { ...count, description: 'Number of runs in the period that failed, or that were missed.' },
  running: { ...flag, description: 'Whether the job is running now, or waits in a rerun.' },
  disabled: flag,
  execution: optional({ ...text, description: 'The last failed attempt. Omitted if it is no longer stored.' }),
  recovered_at: optional({
    ...time,
    description: 'End of the first successful run after the last failed or missed one.',
  }),
});
const groups = listOf(
  objectOf({
    error: {
      ...nullable(text),
      description:
        'The error that these jobs have in common. Null if the error is no longer stored or, for missed runs, if no server could start them.',
    },
    problem: optional({ ...text, description: 'The ID of their problem, if it is stored.' }),
    jobs: listOf(job),
  }),
);

const step = objectOf({
  ...runCounts,
  lost: { ...count, description: 'Number of lost runs. They are also part of `failed`.' },
  stopped: { ...count, description: 'Number of runs that were stopped by a user or by a newer run.' },
  missed: count,
  skipped: count,
});

export const reportSummary = objectOf({
  from: time,
  to: time,
  runs: step,
  statuses: {
    ...objectOf({
      succeeded: count,
      failed: count,
      recovered: count,
      stopped: count,
      missed: count,
      blocked: count,
      skipped: count,
    }),
    description:
      'Number of runs with each current status. Unlike in `runs`, runs whose work has been done since only count as `recovered`, and blocked runs do not count as `missed`.',
  },
  before: {
    ...objectOf(runCounts),
    description: 'Runs in the week before `from`, as far as they are still stored.',
  },
  jobs: {
    ...objectOf({ failing: count, missed: count, recovered: count }),
    description:
      '`failing`: number of jobs that still fail. `missed`: number of jobs that have not run again since a missed run. `recovered`: number of jobs that have succeeded again after a failure.',
  },
  jobs_with_missed_runs: { ...count, description: 'Number of jobs that missed a run, even if they have run since.' },
  not_repeated: {
    ...objectOf({ total: count, jobs: count }),
    description: 'Number of runs of the period whose work is still missing, and number of their jobs.',
  },
  partly_done: optional({
    ...count,
    description: 'Number of successful runs with `missing_nodes`. Omitted if it is 0.',
  }),
  stored_since: {
    ...nullable(time),
    description: 'Runs before this time are no longer stored. Null if the whole period is stored.',
  },
  is_current: {
    ...flag,
    description:
      'False if the summary was made before this request, and may therefore lack the latest runs. Try again in a few seconds.',
  },
  incomplete_jobs: { ...count, description: 'Number of jobs for which only some of the runs are still stored.' },
  step_seconds: count,
  steps: listOf(step),
  failing: {
    ...groups,
    description: `Jobs that still fail, grouped by problem, latest first; up to ${reportLimits.reportedJobs.toLocaleString('en')} jobs.`,
  },
  missed: groups,
  recovered: groups,
  teams: listOf(objectOf({ owner: text, runs: count, failing: count, missed: count, recovered: count })),
});

export const reportedRun = objectOf({
  job: text,
  owner: text,
  scheduled_at: time,
  ...cycleTimeProperties,
  result: oneOf(runResults),
  status: {
    ...oneOf(runStatuses),
    description: '`recovered`: the run failed or was missed, but another run has done its work since.',
  },
  execution: optional({ ...text, description: 'Omitted if it is no longer stored.' }),
  run: optional({ ...text, description: 'Id of the run. Omitted if its attempts are no longer stored.' }),
  trigger: optional(trigger),
  started_by: startedBy,
  key: plannedKey,
  node: optional({ ...text, description: 'The node of `execution`.' }),
  params: optional({ ...stringMap, description: 'The parameters of `execution`.' }),
  duration_ms: optional(count),
  error: optional(text),
  last_line: optional({ ...text, description: 'The line of the output that best explains the failure.' }),
  ending: optional(endingSchema),
  reason: optional({ ...text, description: 'Why the run was stopped, missed or skipped.' }),
  missing_nodes: optional({
    ...listOf(text),
    description: 'For a successful run: the nodes that were away, and whose parts are still not done.',
  }),
  ...perhapsExplained,
  repeated_by: optional(repeatedBy),
});
