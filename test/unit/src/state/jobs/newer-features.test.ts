import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { definitionFields, type FieldType, keyOf } from '../../../../../src/state/jobs/job-fields.ts';
import { newerFields } from '../../../../../src/state/jobs/newer-features.ts';
import { repository } from '../../../../support/repository/source-tree.ts';

/** Returns the key and those of its parts, such as `retry` and `retry.interval`. */
function pathsOf({ key, type }: { readonly key: string; readonly type: FieldType }): readonly string[] {
  const parts = 'parts' in type ? Object.entries(type.parts) : [];
  return [key, ...parts.flatMap(([name, part]) => pathsOf({ key: `${key}.${keyOf(name)}`, type: part.type }))];
}

it('exactly the job keys that the previous release lacks have the level of this one', () => {
  const released = readFileSync(join(repository, 'test/fixtures/released-job-keys.txt'), 'utf8').split('\n');
  const added = definitionFields.flatMap(pathsOf).filter((path) => !released.includes(path));
  expect(newerFields.flatMap(pathsOf)).toEqual(added);
});
