import { count, listOf, named, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';

export const restoredSchema = named(
  'Restored',
  objectOf({
    jobs: count,
    executions: count,
    notes: count,
    failed: listOf(objectOf({ job: text, code: text, message: text })),
    missing_keys: optional(listOf(text)),
  }),
);
