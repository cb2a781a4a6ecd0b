import {
  count,
  flag,
  integer,
  listOf,
  nullable,
  objectOf,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import type { ResultDetails } from '../../../src/state/runs/attempts/attempt-result.ts';
import { droppedBytes } from '../outputs/output-schemas.ts';
import { repeatedBy } from '../reruns/repetitions.ts';
import { endingSchema } from './attempt-texts.ts';
import { nextAttempt } from './next-attempts.ts';

/** Properties that contain details of an attempt's result. */
const resultProperties = {
  cpu_ms: { ...count, description: 'Processor time that the processes of a shell job have used.' },
  memory_bytes: { ...count, description: 'Highest memory usage of all processes of a shell job together.' },
  response_bytes: { ...count, description: 'Length of the response body of an HTTP job.' },
  nothing_to_do: { ...flag, description: 'Whether the exit code was one of `nothing_to_do_codes`.' },
  warning: {
    ...text,
    description: 'A probable error that the node has noticed, such as an unset variable in `env_file`.',
  },
  pod: {
    ...objectOf({
      namespace: text,
      name: { ...text, description: 'Empty if no pod was created.' },
      node: { ...text, description: 'The Kubernetes node. Empty if the pod was never assigned to one.' },
      events: { ...listOf(text), description: 'What Kubernetes has reported about the pod.' },
    }),
    description: 'The pod in which a `kubernetes` job has run. Only for attempts that have ended.',
  },
};

type ResultJson = {
  readonly [Key in keyof typeof resultProperties]: ValueOf<(typeof resultProperties)[Key]> | undefined;
};

/** The values of `resultProperties`. */
export const resultJson = ({ measured, pod, hadNothingToDo, warning }: ResultDetails): ResultJson => ({
  cpu_ms: measured?.cpuMs,
  memory_bytes: measured?.memoryBytes,
  response_bytes: measured?.responseBytes,
  nothing_to_do: hadNothingToDo,
  warning,
  pod,
});

/** Properties of attempts in lists. They are omitted if they have no value. */
export const recentProperties = {
  late_ms: { ...count, description: 'Delay of the start in ms. Omitted if it was at most one second.' },
  dropped_bytes: droppedBytes,
  usual_ms: { ...nullable(integer()), description: 'Usual duration of the job. Only for running attempts.' },
  ...resultProperties,
  owner: { ...text, description: 'Owner of the job. Only for running attempts of jobs that have an owner.' },
  error: { ...text, description: 'Why the attempt did not succeed. Shown before its output.' },
  last_line: { ...text, description: 'Line of the output that explains why the attempt did not succeed.' },
  ending: endingSchema,
  next_attempt: nextAttempt,
  repeated_by: { ...repeatedBy, description: `${repeatedBy.description} Only if the request contains \`job\`.` },
};
