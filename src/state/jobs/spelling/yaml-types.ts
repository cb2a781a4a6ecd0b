import type { ReadAs } from '../../../encoding/yaml.ts';
import { type FieldType, keyOf, namedFields } from '../job-fields.ts';
import { ownName } from './foreign-keys.ts';

const texts: ReadAs = { member: () => 'text' };
const textMaps: ReadAs = { member: () => texts };
function readAs(type: FieldType): ReadAs {
  switch (type.kind) {
    case 'text':
    case 'choice':
    case 'duration':
    case 'texts':
    case 'time':
      return 'text';
    case 'textMap':
      return texts;
    case 'textMaps':
      return textMaps;
    case 'parts':
    case 'partsList':
      return membersOf(Object.entries(type.parts).map(([name, part]) => [keyOf(name), part.type]));
    default:
      return 'typed';
  }
}
function membersOf(types: readonly (readonly [key: string, type: FieldType])[]): ReadAs {
  const members = new Map(types.map(([key, type]) => [key, readAs(type)]));
  // Other keys are the names of parameters, as in `params: {version: 1.10}`.
  const parts: ReadAs = { member: (key) => members.get(key) ?? parts };
  return parts;
}
/**
 * In YAML, `timeout: 30` is a number and `shell: true` a boolean. They are converted to strings where a string is
 * required.
 */
const fields = new Map(namedFields.map(({ key, type }) => [key, readAs(type)]));
/** A body that is written as a map or a list is sent as JSON, so its values keep their types. */
const body: ReadAs = { member: () => 'json', item: 'json' };
const executorSettings = { member: (key: string): ReadAs => (key === 'body' ? body : 'text') };

/** How the values of a job are read from YAML. */
export const jobInYaml: ReadAs = {
  member(key) {
    const name = ownName(key);
    if (name === undefined) return executorSettings.member(key);
    return name === 'executor_config' ? executorSettings : (fields.get(name) ?? 'text');
  },
};
