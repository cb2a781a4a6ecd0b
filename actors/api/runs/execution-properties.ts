import { count, objectOf, type Schema, text } from '../../../src/encoding/json-schema.ts';
import type { PodFacts, ResultDetails } from '../../../src/state/runs/execution-result.ts';
import { droppedBytes } from '../outputs/output-schemas.ts';
import { repeatedBy } from '../reruns/repetitions.ts';
import { nextAttempt } from './next-attempts.ts';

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
