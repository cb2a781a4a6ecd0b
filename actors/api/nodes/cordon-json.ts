import { instantOfMs } from '../../../src/common/units.ts';
import { named, objectOf, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import type { Cordon } from '../../../src/state/nodes/records.ts';

export const cordonSchema = named(
  'Cordon',
  objectOf({ node: text, by: { ...text, description: 'Name of the token that cordoned the node.' }, since: time }),
);

export const cordonJson = ({ node, by, sinceMs }: Cordon): ValueOf<typeof cordonSchema> => ({
  node,
  by,
  since: formatInstant(instantOfMs(sinceMs)),
});
