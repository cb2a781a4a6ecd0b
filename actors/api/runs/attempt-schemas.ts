import {
  allOptional,
  bigInteger,
  bytesAsText,
  constant,
  flag,
  integer,
  named,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
} from '../../../src/encoding/json-schema.ts';
import { causes } from '../../../src/state/runs/records.ts';
import { endStates } from '../../../src/state/runs/results/run-results.ts';
import { rowActions } from '../access/actions.ts';
import { droppedBytes, longerOutput } from '../outputs/output-schemas.ts';
import { noteRepetitions } from '../reruns/repetitions.ts';
import { recentProperties } from './attempt-properties.ts';
import { cycleTimeProperties } from './cycle-time.ts';
import { explained, noted } from './launch-schemas.ts';
import { runListLimits } from './limits.ts';
import { runInput } from './run-input.ts';
import { plannedKey, runIdSchema, startedBy, trigger } from './run-schemas.ts';
import { waitCodes } from './wait-reasons.ts';

const attempt = {
  id: { ...text, description: '`STAMP-NODE`, where `STAMP` is a unique number with 19 digits.' },
  job_name: text,
  started_at: time,
  finished_at: { ...time, description: '0001-01-01T00:00:00Z while the attempt is running.' },
  success: flag,
  output: optional({ ...bytesAsText, description: 'Omitted if empty.' }),
  node_name: { ...text, description: 'Empty for a heartbeat.' },
  group: {
    ...bigInteger,
    description: 'Id of the run. This number has 19 digits, which is more than JavaScript can represent exactly.',
  },
  attempt: integer(1),
  run: runIdSchema,
  trigger,
  started_by: startedBy,
  key: plannedKey,
  node_removed: optional({
    ...flag,
    description: 'Set if the attempt is lost, and its node was removed from the cluster.',
  }),
  late_end: optional({
    ...oneOf(['success', 'failed']),
    description: 'The result, if the node or the application reported it after another one had been recorded.',
  }),
  running_at: optional({
    ...time,
    description: 'When the node last reported that a lost attempt was still running. It can then be stopped.',
  }),
  stop: optional({
    ...oneOf(['request', 'replaced']),
    description:
      'Why the attempt was stopped: by a client, or because a newer run replaced it. Omitted if it was not stopped.',
  }),
  stopped_by: optional({ ...text, description: 'Name of the user or token that has stopped the attempt, if known.' }),
  waiting_for: optional({
    ...text,
    description: 'Why a running attempt makes no progress, for example because its pod cannot start.',
  }),
  awaits_until: optional({
    ...time,
    description: 'Set while the attempt runs elsewhere, after a ping or the status 202: the deadline for its result.',
  }),
  input: optional({
    ...runInput,
    description: 'Parameters and other options of the run. The run can be repeated with them.',
  }),
  values: optional({
    ...stringMap,
    description: 'Values that the attempt set for dependent jobs. Omitted if there are none.',
  }),
};

/** Lists with the attempts of all jobs always contain these keys. Other lists only do if the query contains `run`. */
const keysOfRun = allOptional({ run: runIdSchema, trigger });

const actions = rowActions('stop', 'Only in lists, if the caller can stop it.');

export const recentAttempt = objectOf({
  ...attempt,
  output: optional({ ...bytesAsText, description: 'Always omitted here: get the attempt to see its output.' }),
  state: oneOf(['running', ...endStates]),
  cause: oneOf(causes),
  scheduled_at: time,
  ...cycleTimeProperties,
  ...allOptional(recentProperties),
  actions,
});

export const unrunLaunchSchema = named(
  'UnrunLaunch',
  objectOf({
    job_name: text,
    key: plannedKey,
    ...noted,
    ...explained,
    ...noteRepetitions,
  }),
);

export const waitingAttemptSchema = named(
  'WaitingExecution',
  objectOf({
    job_name: text,
    state: constant('waiting'),
    scheduled_at: time,
    due_at: { ...time, description: 'Earliest start time.' },
    attempt: integer(1),
    attempts: optional({
      ...integer(),
      description: 'Number of attempts that the job allows. Only for a retry that is waiting.',
    }),
    run: optional({ ...runIdSchema, description: 'Id of the run. Omitted if the leader has not created the run yet.' }),
    key: plannedKey,
    node_name: optional({
      ...text,
      description: 'Node that will run the job. Omitted if the node is only selected when the run starts.',
    }),
    due_times: optional({
      ...integer(),
      description: `Number of past due times for which the job has not started yet, at most ${runListLimits.maxCountedHeldDueTimes}.`,
    }),
    launches: optional({
      ...integer(),
      description: 'Number of runs that would start for these due times if the job could run now.',
    }),
    reason: text,
    waits_for: { ...oneOf(waitCodes), description: 'The reason as a code. Later releases may add codes.' },
    starts_at: optional({ ...time, description: 'Only for `hours` and `spread`: when that wait ends.' }),
    owner: optional({ ...text, description: 'Owner of the job. Omitted if it has none.' }),
    actions,
  }),
);

export const attemptSchema = named(
  'Execution',
  objectOf({
    ...attempt,
    ...keysOfRun,
    dropped_bytes: optional(droppedBytes),
    longer_output: optional(longerOutput),
  }),
);

export const listedAttemptSchema = named(
  'ListedExecution',
  objectOf({
    ...attempt,
    ...keysOfRun,
    output_truncated: { ...flag, description: 'Whether `output` is only the end of what the job has written.' },
  }),
);

export const recentAttemptSchema = named('RecentExecution', recentAttempt);
