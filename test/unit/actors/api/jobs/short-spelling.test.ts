import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { onOneNode } from '../../../../../src/state/jobs/spelling/implied-tags.ts';
import { readJob } from '../../../../../src/state/jobs/spelling/read-job.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { openApi } from '../../../../support/api/openapi.ts';

function save(job: object) {
  const api = new ApiHarness();
  const answer = api.send('POST', '/v1/jobs?check', { body: JSON.stringify(job) });
  return { status: answer.status, text: textOf(answer) };
}

const guide = new URL('../../../../../docs/guide/', import.meta.url);

const jobsOfGuide = readdirSync(guide)
  .flatMap((page) => [...readFileSync(new URL(page, guide), 'utf8').matchAll(/```yaml\n([^`]*)```/g)])
  .map(([, text = '']) => parse(text))
  .flatMap((file) => file.jobs ?? [file])
  .filter((job) => ['command', 'script', 'url', 'image'].some((key) => key in job));

it('each job of the guide means the same in the API as in a file', () => {
  const answers = jobsOfGuide.map(save);
  expect(answers).toEqual(jobsOfGuide.map((job) => save(onOneNode(readJob(job).job, 'global'))));
  expect(answers.filter(({ status }) => status === 200).length).toBeGreaterThan(20);
});

it('a job in the short spelling is stored with the defaults of files', () => {
  const api = new ApiHarness();
  const job = { name: 'call', schedule: '*/5 * * * *', url: 'http://shop/sync', timeout: '90s', retries: '2' };
  expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
  expect(api.state.job('call')).toMatchObject({
    schedule: '0 */5 * * * *',
    retries: 2,
    executor: 'http',
    executorConfig: { method: 'GET', timeout: '90' },
  });
});

it('an unknown key is refused, as in a file', () => {
  const { status, text } = save({ name: 'a', schedule: '@daily', command: 'true', timeoutt: '1s' });
  expect([status, text]).toEqual([400, expect.stringContaining('timeoutt')]);
});

it("a job with an executor keeps Dkron's meaning", () => {
  const job = { name: 'a', schedule: '@daily', Executor: 'shell', executor_config: { command: 'a' }, command: 'b' };
  expect(JSON.parse(save(job).text).executor_config).toEqual({ command: 'a' });
});

const documented = openApi.components.schemas.SubmittedJob ?? {};

it("the OpenAPI document has each key of the guide's jobs, because generated clients drop all others", () => {
  const keys = new Set(jobsOfGuide.flatMap(Object.keys));
  expect([...keys].filter((key) => key !== 'renamed_from' && documented.properties?.[key] === undefined)).toEqual([]);
});
