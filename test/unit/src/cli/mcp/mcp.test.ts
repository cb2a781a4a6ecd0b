import { expect, it } from 'vitest';
import { z } from 'zod';
import type { ApiClient, ApiRequest } from '../../../../../src/cli/client/api-client.ts';
import { annotationsOf, assistantTools } from '../../../../../src/cli/mcp/tools.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';

function clientOf(api: ApiHarness): ApiClient {
  const send = async ({ method, path, body = '' }: ApiRequest) => {
    const answer = api.send(method, `/${path}`, { body });
    return { status: answer.status, text: textOf(answer), error: header(answer, 'Carillon-Error') ?? '' };
  };
  return { send, ask: send } as unknown as ApiClient;
}

it('tools that only read data are marked as read-only, and all others as destructive', () => {
  // A tool with `destructiveHint: false` "performs only additive updates" (MCP specification, ToolAnnotations). Codex
  // runs a tool without asking if it is neither destructive nor in an open world.
  const hints = assistantTools.map((tool) => ({ name: tool.name, role: tool.role, ...annotationsOf(tool) }));
  const reading = { readOnlyHint: true, destructiveHint: false, idempotentHint: true, openWorldHint: false };
  const changing = { readOnlyHint: false, destructiveHint: true };
  for (const hint of hints.filter(({ role }) => role === 'viewer')) expect(hint).toMatchObject(reading);
  expect(hints.filter(({ role }) => role !== 'viewer')).toEqual([
    { name: 'run_job', role: 'runner', ...changing, idempotentHint: false, openWorldHint: true },
    { name: 'stop_run', role: 'runner', ...changing, idempotentHint: true, openWorldHint: false },
    { name: 'pause_jobs', role: 'operator', ...changing, idempotentHint: false, openWorldHint: false },
    { name: 'end_pause', role: 'operator', ...changing, idempotentHint: true, openWorldHint: true },
    { name: 'save_job', role: 'operator', ...changing, idempotentHint: true, openWorldHint: true },
  ]);
});

it('an assistant cannot pause all jobs by selecting an empty owner', () => {
  const input = z.object(assistantTools.find(({ name }) => name === 'pause_jobs')?.input ?? {});
  const isValid = (owner: string) =>
    input.safeParse({ owner, until: '2026-12-24T06:00:00Z', reason: 'upgrade' }).success;
  expect([isValid('billing'), isValid('')]).toEqual([true, false]);
});

it('an assistant can replace the parents of a job by a schedule, or by other parents', async () => {
  const api = new ApiHarness();
  const client = clientOf(api);
  const save = async (job: string, settings: object): Promise<void> => {
    await assistantTools.find(({ name }) => name === 'save_job')?.call(client, { job, settings });
  };
  for (const name of ['extract', 'clean']) await save(name, { schedule: '@manually', executor: 'shell' });
  await save('load', { after: { jobs: ['extract'] }, executor: 'shell' });
  await save('load', { after: { jobs: ['clean'] } });
  expect(api.state.job('load')).toMatchObject({ parentJob: 'clean', after: { jobs: ['clean'] } });
  await save('load', { after: null, schedule: '0 0 6 * * *' });
  expect(api.state.job('load')).toMatchObject({ parentJob: '', after: null, schedule: '0 0 6 * * *' });
  await save('load', { schedule: '', parent_job: 'extract' });
  await save('load', { owner: 'billing' });
  expect(api.state.job('load')).toMatchObject({ parentJob: 'extract', owner: 'billing' });
});

async function useTool(api: ApiHarness, name: string, input: object): Promise<unknown> {
  const tool = assistantTools.find((one) => one.name === name) ?? expect.fail(name);
  return JSON.parse(await tool.call(clientOf(api), z.object(tool.input).parse(input)));
}

it('an assistant that stops a rollout also stops its remaining nodes', async () => {
  const api = new ApiHarness();
  api.state.adoptRules();
  api.state.setJob('deploy', { rollout: { atOnce: 1, stopAfter: null } });
  api.state.launch('deploy', 10_000, ['n0', 'n1']);
  const [{ id }] = JSON.parse(textOf(api.send('GET', '/v1/jobs/deploy/executions')));
  const stopped = await useTool(api, 'stop_run', { job: 'deploy', run: id });
  expect(stopped).toMatchObject({ id, remaining: { running: 0, waiting: 0 } });
});

it('the pause of an assistant holds planned runs by default', async () => {
  const api = new ApiHarness();
  api.state.adoptRules();
  const pause = { until: '1h', reason: 'upgrade' };
  expect(await useTool(api, 'pause_jobs', pause)).toHaveProperty('hold_planned', true);
  expect(await useTool(api, 'pause_jobs', { ...pause, hold_planned: false })).not.toHaveProperty('hold_planned');
});
