import { count, objectOf, type Schema, text, time } from '../../../src/encoding/json-schema.ts';
import type { PodFacts, ResultDetails } from '../../../src/state/runs/execution-result.ts';

export const droppedBytes: Schema = {
  ...count,
  description:
    'Number of bytes at the beginning of the output that were not stored, because the output was too long. Omitted if it is 0.',
};

/** Says where a longer part of an output is than Carillon stores. */
export const longerOutput: Schema = {
  type: 'string',
  description:
    'Where a longer part of the output is. Omitted if the output is complete, or if no processor has received more of it.',
};

export const nextAttempt: Schema = {
  ...objectOf({
    attempt: count,
    attempts: { ...count, description: 'Number of attempts that the job allows.' },
    at: time,
    text: {
      ...text,
      description: 'For example `failed, attempt 2 of 3 at 14:16`, in the time zone of the job.',
    },
  }),
  description: 'The retry of a failed execution. Omitted if none is planned.',
};

export const repeatedBy: Schema = {
  ...objectOf({
    run: { ...text, description: 'Id of that run.' },
    trigger: { ...text, description: 'What started that run, such as `rerun of 02:00 by ben`.' },
    state: {
      type: 'string',
      enum: ['succeeded', 'failed', 'partially_failed', 'lost', 'stopped', 'replaced', 'running'],
    },
    execution: { ...text, description: 'Id of the last execution of that run.' },
    at: { ...time, description: 'When it ended or, while it is running, when it started.' },
    text: {
      ...text,
      description: 'For example `rerun of 02:00 by ben succeeded at 07:12`, in the time zone of the job.',
    },
  }),
  description:
    'The latest run that has repeated this one, for example as part of a rerun or a backfill. Omitted if there is none.',
};

interface ResultProperty {
  readonly schema: Schema;
  readonly read: (result: ResultDetails) => number | PodFacts | undefined;
}

/** Properties that contain details of an execution's result. */
const resultProperties: Readonly<Record<string, ResultProperty>> = {
  cpu_ms: {
    schema: { ...count, description: 'Processor time that the processes of a shell job have used.' },
    read: ({ measured }) => measured?.cpuMs,
  },
  memory_bytes: {
    schema: { ...count, description: 'Highest memory usage of all processes of a shell job together.' },
    read: ({ measured }) => measured?.memoryBytes,
  },
  response_bytes: {
    schema: { ...count, description: 'Length of the response body of an HTTP job.' },
    read: ({ measured }) => measured?.responseBytes,
  },
  pod: {
    schema: {
      ...objectOf({
        namespace: text,
        name: { ...text, description: 'Empty if no pod was created.' },
        node: { ...text, description: 'The Kubernetes node. Empty if the pod was never assigned to one.' },
        events: { type: 'array', items: text, description: 'What Kubernetes has reported about the pod.' },
      }),
      description: 'The pod in which a `kubernetes` job has run. Only for executions that have ended.',
    },
    read: ({ pod }) => pod,
  },
};

/** Returns the properties of a result as JSON members, each with a comma in front. */
export const resultMembers = (result: ResultDetails): string =>
  Object.entries(resultProperties)
    .map(([name, { read }]) => [name, read(result)] as const)
    .map(([name, value]) => (value === undefined ? '' : `,"${name}":${JSON.stringify(value)}`))
    .join('');

/** Properties of executions in lists. They are omitted if they have no value. */
export const recentProperties: Readonly<Record<string, Schema>> = {
  late_ms: { ...count, description: 'Delay of the start in ms. Omitted if it was at most one second.' },
  dropped_bytes: droppedBytes,
  usual_ms: { type: ['integer', 'null'], description: 'Usual duration of the job. Only for running executions.' },
  ...Object.fromEntries(Object.entries(resultProperties).map(([name, { schema }]) => [name, schema])),
  owner: { type: 'string', description: 'Owner of the job. Only for running executions of jobs that have an owner.' },
  error: { type: 'string', description: 'Why the execution did not succeed. Shown before its output.' },
  last_line: { type: 'string', description: 'Line of the output that explains why the execution did not succeed.' },
  next_attempt: nextAttempt,
  repeated_by: { ...repeatedBy, description: `${repeatedBy.description} Only if the request contains \`job\`.` },
};
