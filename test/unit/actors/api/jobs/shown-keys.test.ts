import { expect, it } from 'vitest';
import { jobSchema, listedJobSchema } from '../../../../../actors/api/jobs/job-schemas.ts';
import { isComputedKey } from '../../../../../src/state/jobs/definition/defined-part.ts';

it('no key that describes the health of a job is taken for a part of its definition', () => {
  const added = Object.keys(listedJobSchema.properties ?? {}).filter((key) => !(key in (jobSchema.properties ?? {})));
  expect(added).toContain('undone_for');
  expect(added.filter((key) => !isComputedKey(key))).toEqual([]);
});
