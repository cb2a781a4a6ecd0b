import {
  allOptional,
  bytesAsText,
  count,
  flag,
  listOf,
  named,
  nullable,
  objectOf,
  text,
  time,
  type ValueOf,
} from '../../../../src/encoding/json-schema.ts';
import { selectorSchema } from '../../../../src/state/jobs/job-selector.ts';

const details = allOptional({
  job: text,
  launch: { ...text, description: 'Id of the run.' },
  key: { ...text, description: 'Id of the planned run whose work the run does.' },
  execution: { ...text, description: 'Id of the attempt.' },
  node: text,
  attempt: count,
  cause: text,
  due: time,
  waits_for: text,
  status: text,
  result: text,
  outcome: text,
  reason: text,
  explanation: text,
  parent: text,
  from: {
    ...text,
    description: "A time. In the topic `audit`, the client's address. Without a topic, the id of an event.",
  },
  to: { ...text, description: 'A time. For a renamed job, its new name. Without a topic, the id of an event.' },
  count,
  started_at: time,
  finished_at: time,
  output_bytes: count,
  offset: count,
  bytes: count,
  text: bytesAsText,
  leader: nullable(text),
  is_leader: flag,
  member: text,
  address: text,
  by: text,
  who: text,
  about: text,
  jobs: text,
  selector: selectorSchema,
  until: time,
  on_resume: text,
  ended: flag,
});

const detailsSchema = objectOf(details);
export type EventDetails = ValueOf<typeof detailsSchema>;

/** One object without enums, because generated clients would reject the topics and types that later releases add. */
export const eventSchema = named('EventMessage', {
  ...objectOf({
    type: text,
    ...allOptional({
      id: text,
      topic: { ...text, description: 'Only the messages `listening` and `missed` about the stream itself have none.' },
      at: time,
      topics: listOf(text),
    }),
    ...details,
  }),
  description: 'A message of `GET /v1/events`. docs/api/events.md lists the keys of each topic and type.',
});
