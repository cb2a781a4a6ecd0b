import { named, objectOf, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import type { Cordon } from '../../../src/state/nodes/records.ts';
import { timeOf } from '../server/answers.ts';

export const cordonSchema = named(
  'Cordon',
  objectOf({ node: text, by: { ...text, description: 'Name of the token that cordoned the node.' }, since: time }),
);

export const cordonJson = ({ node, by, sinceMs }: Cordon): ValueOf<typeof cordonSchema> => ({
  node,
  by,
  since: timeOf(sinceMs),
});
