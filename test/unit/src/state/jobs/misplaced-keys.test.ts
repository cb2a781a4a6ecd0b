import { expect, it } from 'vitest';
import { locateWarnings } from '../../../../../src/state/jobs/definition/job-warnings.ts';
import { readJob } from '../../../../../src/state/jobs/spelling/read-job.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { submitted, T0 } from '../../../../support/state/state-harness.ts';

it.each([
  [
    { url: 'https://example.com', success_codes: '200' },
    /is for jobs with only a command, .*With url, use expectCode$/,
  ],
  [{ image: 'alpine', env_file: '.env' }, /is for jobs with only a command. With image, use env or env_secrets$/],
  [{ command: 'work', sign: 'key' }, /is for jobs with url. With only a command, remove it$/],
])('the error for %j says for which jobs the key is', (keys, message) => {
  expect(readJob({ name: 'a', ...keys }).problems).toEqual([expect.stringMatching(message)]);
});

it.each([
  ['timezone', { timezone: 'Local' }],
  ['tags', { parentJob: 'dump', placement: 'parent', tags: { role: 'db' } }],
] as const)('%s gets a note if it only seems to be about the nodes', (key, fields) => {
  const found = locateWarnings(submitted('a', fields), { rules: testRules, nowMs: T0, nodes: null });
  expect(found.filter(({ field }) => field === key)).toMatchObject([{ isNote: true }]);
});
