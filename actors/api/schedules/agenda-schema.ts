import {
  count,
  flag,
  listOf,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
} from '../../../src/encoding/json-schema.ts';
import { afterRules, awaitedEnds } from '../../../src/state/jobs/records.ts';
import { repeatedBy } from '../reruns/repetitions.ts';
import { perhapsExplained } from '../runs/launch-schemas.ts';
import { nextAttempt } from '../runs/next-attempts.ts';
import { plannedKey, startedBy, trigger } from '../runs/run-schemas.ts';
import { agendaStates } from './agenda.ts';
import { agendaLimits } from './limits.ts';

const job = objectOf({
  job: text,
  at: time,
  schedule: text,
  timezone: text,
  parent_job: text,
  after: optional(
    objectOf({
      jobs: listOf(text),
      when: oneOf(afterRules),
      on: oneOf(awaitedEnds),
    }),
  ),
  tags: stringMap,
  execution: optional({ ...text, description: 'Id of the last attempt of a past run, if it is stored.' }),
  node: optional(text),
  run: optional({ ...text, description: 'Id of a past run, if its attempts are stored.' }),
  trigger: optional(trigger),
  started_by: startedBy,
  scheduled_at: optional({ ...time, description: 'For a run that waits for its hours: the time whose work it does.' }),
  key: plannedKey,
  result: optional({
    ...oneOf(['succeeded', 'failed', 'partially_failed', 'lost']),
    description: 'Only in an entry with the state `mixed`.',
  }),
  duration_ms: optional(count),
  next_attempt: optional(nextAttempt),
  repeated_by: optional(repeatedBy),
  planned: optional({ ...flag, description: 'Whether a user has planned this run, in addition to the schedule.' }),
  after_pause: optional({ ...flag, description: 'Whether this upcoming run starts because a pause ends.' }),
  paused_until: optional({ ...time, description: 'If schedules are paused at this time: the end of the pause.' }),
  paused_after_failures: optional({
    ...count,
    description:
      'If the schedule is paused because of failed runs: their number. The job then only runs again after it was resumed, or after a manual run has succeeded.',
  }),
  skipped: optional({
    ...flag,
    description: 'Whether a user has skipped this upcoming run, or has moved the job after it had run for this time.',
  }),
  usual_ms: optional({
    ...count,
    description: 'Median duration of the latest successful runs. Only for upcoming runs.',
  }),
});

export const agendaSchema = objectOf({
  from: time,
  to: time,
  hidden: { ...count, description: 'Number of jobs that are left out because they are due every few minutes.' },
  incomplete: {
    ...flag,
    description: `True if some runs are not listed, because more than ${agendaLimits.agendaPastJobs} jobs have run since \`from\`.`,
  },
  entries: listOf(
    objectOf({
      at: { ...time, description: 'The minute.' },
      state: {
        ...oneOf(agendaStates),
        description:
          '`mixed`: runs of one job for the same time, such as planned ones, of which only some have failed.',
      },
      count: { ...count, description: 'Number of runs. A frequent job counts once in a minute.' },
      failed: optional({ ...count, description: 'With `mixed`: how many have failed. They are listed first.' }),
      repaired: optional({
        ...count,
        description: 'With `mixed`: how many of the failed runs have succeeded in a rerun.',
      }),
      reason: optional({ ...text, description: 'Why the runs were skipped or missed.' }),
      ...perhapsExplained,
      pause: optional({
        ...text,
        description: 'If they were skipped because of a pause: its reason, which may be empty.',
      }),
      jobs: { ...listOf(job), description: 'The first of these jobs, sorted by name.' },
    }),
  ),
});
