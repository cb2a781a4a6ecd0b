import { assertNever } from '../../../src/common/assert.ts';
import {
  allOptional,
  count,
  flag,
  integer,
  listOf,
  named,
  nullable,
  objectOf,
  oneOf,
  optional,
  type Schema,
  text,
  time,
} from '../../../src/encoding/json-schema.ts';
import { appliedMarks } from '../../../src/state/jobs/applied-records.ts';
import { type FieldType, keyOf, namedFields, type Part } from '../../../src/state/jobs/job-fields.ts';
import { renamedFromKey, shortKeys } from '../../../src/state/jobs/spelling/short-keys.ts';
import { resumeRules } from '../../../src/state/pauses/records.ts';
import { verdictStates } from '../../../src/state/runs/verdict/verdict-states.ts';
import { jobActions } from '../access/actions.ts';
import { attentionGroups } from '../problems/attention/groups.ts';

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

const skipsNext: Schema = { ...flag, description: 'Whether a user has skipped the run at `next`. Omitted if not.' };

const stateProperties = {
  waits_for: optional(awaitedParents),
  paused_after_failures: optional(pausedAfterFailures),
  paused_nodes: optional({
    ...count,
    description:
      'With `per_node`: number of nodes that `pause_after_failures` has paused. `paused_after_failures` is only set if these are all.',
  }),
  next_until: optional({
    ...time,
    description: 'With `per_node`, except in lists: when the last node is next due, if that is after `next`.',
  }),
  skips_next: optional(skipsNext),
  waiting_deliveries: optional({
    ...count,
    description:
      'Number of webhook deliveries that wait for the end of a pause, or for earlier ones. Omitted if there are none.',
  }),
};

export const jobSchema = named(
  'Job',
  objectOf({
    ...jobProperties,
    ...stateProperties,
  }),
);

export const listedJobSchema = named('ListedJob', {
  ...objectOf({
    ...jobProperties,
    ...stateProperties,
    failing_nodes: optional({ ...count, description: 'With `per_node`: number of nodes on which the job fails.' }),
    blocked_nodes: optional({
      ...count,
      description: 'With `per_node`: number of nodes on which its parent blocks it.',
    }),
    blocked_by: optional({
      ...listOf(text),
      description:
        'The parents because of which the job could not start in its latest cycle. Empty if their results had expired. Omitted if it is not blocked.',
    }),
    verdict: optional({
      ...oneOf(verdictStates),
      description: 'With `health`: whether the latest work that was due is done. `fine` requires a success.',
    }),
    earlier_verdict: optional({
      ...oneOf(verdictStates),
      description: 'With `health`: earlier trouble that no success has ended.',
    }),
    verdict_text: optional({
      ...text,
      description: 'With `health`: both verdicts in words, such as `blocked by export`.',
    }),
    stopped_job: optional({
      ...text,
      description: 'With `health`: this job or one before it in its chain, if a user has stopped its latest run.',
    }),
    is_lost: optional({ ...flag, description: 'With `health`: set if the status is `failed` because a run was lost.' }),
    undone_for: optional({
      ...text,
      description: 'With `health`, for a step of a chain: the date and time of the latest cycle that is not done.',
    }),
    held_until: optional({
      ...time,
      description: 'With `health`: when a run starts that waits for the hours of the job.',
    }),
    paused_steps: optional({
      ...listOf(text),
      description: 'With `health`: later steps that are paused, but start after a manual run or a backfill.',
    }),
    applied: optional({
      ...oneOf(appliedMarks),
      description:
        'With `applied`: set if `apply` has had the job in its files. `disabled` if its file has disabled it.',
    }),
    undone_due_time: optional({ ...time, description: 'With `health`: the latest due time, if its work is not done.' }),
    runs_after_pause: optional({
      ...flag,
      description: 'With `health`: set if a run waits for the end of a pause.',
    }),
    pause: optional({
      ...objectOf({ until: time, on_resume: oneOf(resumeRules) }),
      description: 'With `health`: of the pauses of its schedule, the one that ends last.',
    }),
    attention: optional({
      ...oneOf(attentionGroups),
      description: 'With `attention`: the group of the job in `GET /v1/attention`, if it has a row there.',
    }),
    runs_not_done: optional({
      ...count,
      description: 'With `attention`: number of listed runs that are not done, including those of its instances.',
    }),
    not_repeated: optional({
      ...count,
      description: 'Number of runs whose work was not done. Omitted if there are none.',
    }),
    only_earlier: optional({
      ...flag,
      description: 'Set if the job has succeeded after all of these runs, and has no `latest_only`.',
    }),
    actions: optional({
      ...listOf(oneOf(jobActions)),
      description:
        'With `health`: what the caller can do with the job. `override`: run it with another command or node.',
    }),
    first_due: optional({
      ...time,
      description: 'The first due time, while `next` contains `starts_at`, as in Dkron.',
    }),
    runs: optional(
      listOf(
        objectOf({
          id: text,
          state: oneOf(['running', 'succeeded', 'failed', 'lost']),
          started_at: time,
          duration_ms: optional({ ...count, description: 'Omitted while the attempt is running.' }),
          stop: optional(text),
          awaits_retry: optional({
            ...flag,
            description: 'True if this is the latest attempt, and it will be retried.',
          }),
        }),
      ),
    ),
    missed_runs: optional({
      ...listOf(objectOf({ state: oneOf(['missed', 'blocked']), to: time, count })),
      description:
        'The latest periods in which runs were missed, or blocked by parents, with their last due time. Omitted if there are none.',
    }),
    usual_ms: optional({ ...nullable(integer()), description: 'Median duration of recent successful runs.' }),
  }),
  description: 'A job. `runs`, `missed_runs` and `usual_ms` are included if the request has `runs`.',
});

/** Each key only has its usual type, because generated clients make a choice of types awkward to use. */
const shortProperties = Object.entries(shortKeys)
  .filter(([key]) => key !== renamedFromKey)
  .map(([key, { about }]): [string, Schema] => {
    const isMap = key === 'env' || key === 'headers';
    const schema: Schema = isMap
      ? { type: 'object', additionalProperties: text }
      : key === 'mounts'
        ? listOf(text)
        : text;
    return [key, described(schema, `Only without \`executor\`: ${about}`)];
  });

export const submittedJobSchema = named('SubmittedJob', {
  type: 'object',
  properties: { ...jobProperties, ...Object.fromEntries(shortProperties) },
  required: ['name'],
  description: 'Keys are case-insensitive, unknown keys are ignored, and null counts as not set. See docs/api/jobs.md.',
});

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
    // Generators such as openapi-typescript make a key with the keyword `default` required.
    const hasDefault = usual !== null && usual !== undefined && typeof usual !== 'object';
    const sentence = hasDefault ? `${about}. Default: \`${JSON.stringify(usual)}\`` : about;
    return [keyOf(name), described(schemaOf(type, false), sentence)];
  });
  return objectOf(allOptional(Object.fromEntries(properties)));
}
