import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import config from '../../../../vitest.config.ts';
import { root, testFiles } from '../../../runner/test-files.mjs';

// In a shared process, a mock stays in force for the files that happen to come later, even if its own tests are skipped.
it('each file that mocks a module is in the project whose files share no process', () => {
  const mocking = testFiles().filter((file) => /^vi\.mock\(/m.test(readFileSync(join(root, file), 'utf8')));
  expect(mocking).toContain('test/simulation/previous-release.test.ts');
  const project = config.test?.projects?.find((one) => Object(one).test?.name === 'mocked');
  expect(project).toMatchObject({ test: { include: expect.arrayContaining(mocking) } });
  expect(project).not.toHaveProperty('test.isolate', false);
});
