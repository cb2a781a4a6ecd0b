import { readdirSync, readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { parseAllDocuments, stringify } from 'yaml';
import { parentsIn } from '../../../../../src/cli/client/api-client.ts';
import { isJsonObject, type JsonObject } from '../../../../../src/encoding/json-object.ts';
import { definedPart } from '../../../../../src/state/jobs/definition/defined-part.ts';
import { readJob } from '../../../../../src/state/jobs/spelling/read-job.ts';
import { readYaml } from '../../../../../src/web/pages/jobs/edit/job-yaml.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';

const guide = new URL('../../../../../docs/guide/', import.meta.url);

/** Returns the complete jobs in the YAML blocks and here-documents of a page. Other blocks only show some keys. */
function jobsOn(page: string): readonly JsonObject[] {
  const text = readFileSync(new URL(page, guide), 'utf8');
  const blocks = [...text.matchAll(/^```yaml.*\n([\s\S]*?)^```|<<'?(\w+)'?.*\n([\s\S]*?)^\2$/gm)];
  const documents = blocks.flatMap((block) => [...parseAllDocuments(block[1] ?? block[3] ?? '', { merge: true })]);
  const values = documents.filter(({ errors }) => errors.length === 0).map((document) => document.toJS());
  const actions = ['command', 'script', 'url', 'image', 'heartbeat', 'executor'];
  return values
    .flatMap((value) => value?.jobs ?? value)
    .filter((job) => isJsonObject(job) && 'name' in job && actions.some((key) => key in job));
}

const jobs = readdirSync(guide).flatMap((page) => jobsOn(page).map((job) => ({ page, job })));

function post(api: ApiHarness, job: JsonObject): void {
  const answer = api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  expect(answer.status, textOf(answer)).toBe(201);
}

async function storedBy(job: JsonObject, enter: (api: ApiHarness) => unknown): Promise<JsonObject> {
  const api = new ApiHarness();
  const onEachNode = job.per_node === true ? { perNode: true, tags: { role: 'db' } } : {};
  for (const parent of parentsIn(readJob(job).job)) api.state.setJob(parent, { schedule: '@daily', ...onEachNode });
  if (typeof job.pool === 'string') api.state.apply({ type: 'setPool', name: job.pool, size: 1 });
  await enter(api);
  return definedPart(JSON.parse(textOf(api.send('GET', `/v1/jobs/${job.name}?secrets=shown`))));
}

it('finds the jobs of the guide', () => {
  expect(jobs.length).toBeGreaterThan(20);
});

it.each(jobs)('$job.name in $page is stored the same from a file, the API and the YAML view', async ({ job }) => {
  const text = stringify(job);
  const fromFile = await storedBy(job, async (harness) => {
    const api = await HttpApi.serve(harness);
    onTestFinished(() => api.close());
    const { exitCode, error } = await api.cli(['apply', '-'], noTerminal, '/', text);
    expect(exitCode, error).toBe(0);
  });
  expect(await storedBy(job, (api) => post(api, job)), 'the API').toEqual(fromFile);
  expect(await storedBy(job, (api) => post(api, readYaml(text, 'global').job)), 'the YAML view').toEqual(fromFile);
});
