import { count, listOf, named, objectOf, optional, text, time } from '../../../src/encoding/json-schema.ts';

export const restoredSchema = named(
  'Restored',
  objectOf({
    jobs: count,
    executions: count,
    notes: count,
    failed: listOf(objectOf({ job: text, code: text, message: text })),
    missing_keys: optional({
      ...listOf(text),
      description: 'IDs of keys that the secrets need, and the server lacks.',
    }),
    former_cluster: optional({
      ...objectOf({ id: text, agents: listOf(text) }),
      description: 'Only if the backup is from another cluster, whose agents run no jobs until they are taken over.',
    }),
    gap: optional({
      ...objectOf({ from: time, to: time, runs: count }),
      description:
        'The runs that were unfinished in the backup, or were due since. They may have run, so they are listed as not done.',
    }),
  }),
);
