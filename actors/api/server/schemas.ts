import { assertNever } from '../../../src/common/assert.ts';
import {
  allOptional,
  count,
  flag,
  integer,
  listOf,
  objectOf,
  oneOf,
  optional,
  type Schema,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { type FieldType, keyOf, namedFields, type Part } from '../../../src/state/jobs/job-fields.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { problemSchemas } from '../problems/problem-schemas.ts';
import { droppedBytes, longerOutput, recentProperties } from '../runs/execution-properties.ts';
import { runListLimits } from '../runs/limits.ts';
import { runInput } from '../runs/run-input.ts';

const described = (schema: Schema, about: string): Schema => ({ ...schema, description: about });

/** The properties of a job. Responses contain those of Carillon only if they are set, and always all others. */
const jobProperties: Readonly<Record<string, Schema>> = Object.fromEntries(
  namedFields.map(({ key, type, unset, about }) => {
    const schema = described(schemaOf(type, unset === undefined), about);
    return [key, unset === undefined ? schema : optional(schema)];
  }),
);

const awaitedParents: Schema = {
  ...objectOf({ jobs: listOf(text), since: time, until: time }),
  description:
    'The parents in `after` for which the job still waits (`jobs`), when the latest of its other parents ended (`since`), and when that result expires (`until`). Omitted if no parent has ended.',
};

const pausedAfterFailures: Schema = {
  ...count,
  description:
    'Number of failed runs in a row because of which the schedule is paused. Omitted if it is not paused for this reason.',
};

/** `isNullable`: whether a list can be null in responses, which means that it isn't set. */
function schemaOf(type: FieldType, isNullable: boolean): Schema {
  switch (type.kind) {
    case 'text':
    case 'duration':
      return text;
    case 'choice':
      return { type: 'string', enum: type.of };
    case 'flag':
      return flag;
    case 'integer':
      if (type.most !== undefined) return { type: 'integer', minimum: 1, maximum: type.most };
      return type.go === 'int' ? { type: 'integer' } : { type: 'integer', minimum: 0, maximum: 4_294_967_295 };
    case 'time':
      return type.isNullable ? { type: ['string', 'null'], format: 'date-time' } : time;
    case 'texts': {
      const items: Schema = type.of === undefined ? text : { enum: type.of };
      return { type: isNullable ? ['array', 'null'] : 'array', items };
    }
    case 'textMap':
      return { type: ['object', 'null'], additionalProperties: text };
    case 'textMaps':
      return {
        type: ['object', 'null'],
        additionalProperties: { type: ['object', 'null'], additionalProperties: text },
      };
    case 'parts':
      return partsSchema(type.parts);
    case 'partsList':
      return { type: isNullable ? ['array', 'null'] : 'array', items: partsSchema(type.parts), maxItems: type.most };
    default:
      return assertNever(type);
  }
}

/** The schema of an object whose members are all optional. */
function partsSchema(parts: Readonly<Record<string, Part>>): Schema {
  const properties = Object.entries(parts).map(([name, { type, default: usual, about }]): [string, Schema] => {
    const schema = described(schemaOf(type, false), about);
    return [keyOf(name), usual === null || typeof usual === 'object' ? schema : { ...schema, default: usual }];
  });
  return objectOf(allOptional(Object.fromEntries(properties)));
}

const run: Schema = { type: 'string', description: 'Id of the run. All its executions have the same one.' };

/** Due times at which a job did not run. */
const noted = {
  state: oneOf(['missed', 'skipped']),
  from: time,
  to: time,
  count: integer(1),
  reason: text,
};

/** Schemas of routes that summarise all jobs and nodes. */
const overviewSchemas = {
  ...problemSchemas,
  Load: objectOf({
    node: text,
    running: count,
    waiting: { ...count, description: 'Number of executions that wait for capacity on this node.' },
    jobs: { ...listOf(text), description: 'Names of some of the jobs that are running on this node.' },
    status_since: {
      type: ['string', 'null'],
      format: 'date-time',
      description: 'When this server last saw the status of the node change.',
    },
    started_at: {
      type: ['string', 'null'],
      format: 'date-time',
      description: 'Start time of the process. Null if the node runs an older version of Carillon.',
    },
    recent: optional({
      ...objectOf({ ended: count, failed: count }),
      description:
        'With `recent`: how many of the latest executions of all nodes ended on this node, and how many of these did not succeed.',
    }),
  }),
  Forecast: objectOf({
    from: time,
    step_seconds: { type: 'integer', minimum: 60, maximum: 60 },
    due: { ...listOf(count), description: 'Number of due times in each step, starting at `from`.' },
  }),
  UnrunLaunch: objectOf({
    job_name: text,
    ...noted,
  }),
  WaitingExecution: objectOf({
    job_name: text,
    state: { type: 'string', const: 'waiting' },
    scheduled_at: time,
    due_at: { ...time, description: 'Earliest start time.' },
    attempt: { type: 'integer', minimum: 1 },
    attempts: optional({
      type: 'integer',
      description: 'Number of attempts that the job allows. Only if the execution waits for a retry.',
    }),
    run: optional({ ...run, description: 'Id of the run. Omitted if the run has not been launched yet.' }),
    node_name: optional({
      type: 'string',
      description: 'Node that will run the job. Omitted if the node is only selected when the run starts.',
    }),
    due_times: optional({
      type: 'integer',
      description: `Number of past due times for which the job has not started yet, at most ${runListLimits.maxCountedHeldDueTimes}.`,
    }),
    launches: optional({
      type: 'integer',
      description: 'Number of runs that would start for these due times if the job could run now.',
    }),
    reason: text,
    owner: optional({ ...text, description: 'Owner of the job. Omitted if it has none.' }),
  }),
};

const textMap: Schema = { type: 'object', additionalProperties: text };

export const reference = <Name extends keyof typeof schemas>(name: Name): Schema<ValueOf<(typeof schemas)[Name]>> => ({
  $ref: `#/components/schemas/${name}`,
});

/** What started a run, in words. */
export const trigger: Schema = {
  type: 'string',
  description:
    'What started the run, such as `by ann`, `rerun of 02:00 by ben`, `after the pause` or `by backup-db`. `manually` if the name of the user is unknown. If the run had a different command or environment than the job, the text ends with ` (different command)` or ` (different environment)`. Empty if the run was scheduled.',
};

const execution: Readonly<Record<string, Schema>> = {
  id: { type: 'string', description: '`STAMP-NODE`, where `STAMP` is a unique number with 19 digits.' },
  job_name: text,
  started_at: time,
  finished_at: { ...time, description: '0001-01-01T00:00:00Z while the execution is running.' },
  success: flag,
  output: optional({ ...text, description: 'Omitted if empty.' }),
  node_name: text,
  group: {
    type: 'integer',
    format: 'int64',
    description: 'Id of the launch. This number has 19 digits, which is more than JavaScript can represent exactly.',
  },
  attempt: { type: 'integer', minimum: 1 },
  run,
  trigger,
  late_end: optional({
    ...oneOf(['success', 'failed']),
    description: 'Result, if the execution ended after it was considered lost.',
  }),
  stop: optional({
    ...oneOf(['request', 'replaced']),
    description:
      'Why the execution was stopped: by a client, or because a newer run replaced it. Omitted if it was not stopped.',
  }),
  stopped_by: optional({ ...text, description: 'Name of the user or token that has stopped the execution, if known.' }),
  input: optional({
    ...runInput,
    description: 'Parameters and other options of the run. The run can be repeated with them.',
  }),
  values: optional({
    ...textMap,
    description: 'Values that the execution set for dependent jobs. Omitted if there are none.',
  }),
};

/** Lists with the executions of all jobs always contain these keys. Other lists only do if the query contains `run`. */
const keysOfRun = allOptional({ run, trigger });

const spread = objectOf({ count, sum_ms: count, max_ms: count, p50_ms: count, p99_ms: count });

const statsStep = objectOf({
  at: time,
  launches: count,
  succeeded: count,
  failed: count,
  lost: count,
  skipped: count,
  missed: count,
  late: { ...count, description: 'Number of scheduled first attempts that started more than one second late.' },
  lateness: { ...spread, description: 'Delay between due time and start, for scheduled first attempts.' },
  duration: spread,
});

const changedSettings = listOf(
  objectOf({
    key: { ...text, description: 'Name of the setting, such as `executor_config.command`.' },
    before: { type: ['string', 'null'], description: 'Null if not set. Secrets are hidden.' },
    after: { type: ['string', 'null'] },
  }),
);

const recentExecution = objectOf({
  ...execution,
  output: optional({ ...text, description: 'Always omitted here: get the execution to see its output.' }),
  state: { type: 'string', enum: ['running', 'succeeded', 'failed', 'lost'] },
  cause: { type: 'string', enum: ['schedule', 'manual', 'parent'] },
  scheduled_at: time,
  ...allOptional(recentProperties),
});

const outputLine = objectOf({ line: count, text });

export const schemas = {
  Job: objectOf({
    ...jobProperties,
    waits_for: optional(awaitedParents),
    paused_after_failures: optional(pausedAfterFailures),
  }),
  ListedJob: {
    ...objectOf({
      ...jobProperties,
      waits_for: optional(awaitedParents),
      paused_after_failures: optional(pausedAfterFailures),
      runs: optional(
        listOf(
          objectOf({
            id: text,
            state: { type: 'string', enum: ['running', 'succeeded', 'failed', 'lost'] },
            started_at: time,
            duration_ms: optional({ ...count, description: 'Omitted while the execution is running.' }),
            stop: optional(text),
          }),
        ),
      ),
      usual_ms: optional({ type: ['integer', 'null'], description: 'Median duration of recent successful runs.' }),
    }),
    description: 'A job. `runs` and `usual_ms` are included if the request has `runs`.',
  },
  SubmittedJob: {
    type: 'object',
    properties: jobProperties,
    required: ['name'],
    description:
      'Keys are case-insensitive, unknown keys are ignored, and null counts as not set. See docs/api/jobs.md.',
  },
  Execution: objectOf({
    ...execution,
    ...keysOfRun,
    dropped_bytes: optional(droppedBytes),
    longer_output: optional(longerOutput),
  }),
  ListedExecution: objectOf({
    ...execution,
    ...keysOfRun,
    output_truncated: { ...flag, description: 'Whether `output` is only the end of what the job has written.' },
  }),
  JobChange: objectOf({
    id: text,
    type: {
      type: 'string',
      enum: ['created', 'changed', 'deleted', 'not_kept'],
      description: '`not_kept`: older changes are no longer stored, so it is unknown who made these settings.',
    },
    at: { ...time, type: ['string', 'null'] },
    who: { type: ['string', 'null'], description: 'Name of the token.' },
    from: { type: ['string', 'null'], description: 'IP address of the client.' },
    restorable: { ...flag, description: 'Whether the settings after this change are stored.' },
    settings: changedSettings,
  }),
  RecentExecution: recentExecution,
  Comparison: objectOf({
    good: recentExecution,
    run: recentExecution,
    settings: changedSettings,
    changed_by: {
      ...listOf(objectOf({ id: text, who: text, at: time })),
      description: 'Changes of the job between the two executions.',
    },
    output: listOf(
      objectOf({
        good: optional({ ...outputLine, type: ['object', 'null'] }),
        run: optional({ ...outputLine, type: ['object', 'null'] }),
        differs: flag,
        hidden: optional({ ...listOf(count), description: 'Number of lines omitted from each output.' }),
      }),
    ),
  }),
  ...overviewSchemas,
  Status: objectOf({ agent: textMap, serf: textMap, tags: textMap }),
  Restored: objectOf({
    jobs: count,
    executions: count,
    notes: count,
    failed: listOf(objectOf({ job: text, code: text, message: text })),
    missing_keys: optional(listOf(text)),
  }),
  Preview: objectOf({
    next: { ...listOf(time), maxItems: jobLimits.previewedDueTimes },
    left_out: optional({ ...listOf(objectOf({ time, why: text })), maxItems: jobLimits.previewedDueTimes }),
  }),
  NotedLaunch: objectOf({
    job: text,
    ...noted,
  }),
  HeldLaunch: objectOf({
    job: text,
    state: { type: 'string', const: 'held' },
    scheduled_at: time,
    reason: text,
  }),
  QueuedLaunch: objectOf({
    job: text,
    state: { type: 'string', const: 'queued' },
    scheduled_at: time,
    attempt: { type: 'integer', minimum: 1 },
    run,
    node: optional({
      type: 'string',
      description: 'Node that will run the job. Omitted if the node is only selected when the run starts.',
    }),
    since: time,
    reason: text,
  }),
  LateLaunch: objectOf({
    job: text,
    state: { type: 'string', const: 'late' },
    execution: text,
    run,
    scheduled_at: time,
    started_at: time,
    late_ms: count,
  }),
  Stats: objectOf({
    from: time,
    to: time,
    step_seconds: count,
    total: statsStep,
    steps: listOf(statsStep),
  }),
  LostLaunch: objectOf({
    job: text,
    state: { type: 'string', const: 'lost' },
    execution: text,
    run,
    scheduled_at: time,
  }),
} as const satisfies Record<string, Schema>;
