import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  api.harness.state.adoptRules();
});
afterEach(() => api.close());

const run = (line: string) => api.cli(line.split(' '), noTerminal);
const upload = { name: 'upload', schedule: '@every 10s', params: [{ name: 'region', default: 'in ${var.region}' }] };
const paramsOfRuns = () => api.harness.state.attemptsOfJob('upload').map(({ input }) => input?.params);

it('jobs use the value that a variable had when their run began', async () => {
  expect((await run('vars set region eu')).out).toBe('Set region; jobs use it from their next run\n');
  api.create(upload);
  api.harness.state.launch('upload', 10_000);
  expect(await run('vars set region us')).toMatchObject({ exitCode: 0, error: 'region: eu → us\nUsed by upload\n' });
  api.harness.state.run('upload');
  expect(paramsOfRuns()).toEqual([{ region: 'in eu' }, { region: 'in us' }]);
  expect((await run('vars list')).out).toMatch(/^NAME .*\nregion {2}us {4,}\S+ +1 {2}upload\n$/);
});

it('a variable can only be deleted if no job uses it', async () => {
  await run('vars set region eu');
  api.create(upload);
  expect((await run('vars delete region')).error).toContain('job upload uses the variable region');
  api.create({ ...upload, params: null });
  expect((await run('vars delete region')).out).toBe('Deleted region\n');
  expect((await run('vars delete region')).error).toContain('does not exist');
});

it('a job does not run while one of its variables is missing', async () => {
  const { state } = api.harness;
  api.create(upload);
  state.launch('upload', 10_000);
  expect(state.run('upload')).toMatchObject({ type: 'refused', message: 'the variable region does not exist' });
  // The form for a run contains the default value as it is defined.
  expect(state.run('upload', ['n0'], { params: { region: 'in ${var.region}' } })).toMatchObject({ type: 'refused' });
  expect(state.reader.notes(state.job('upload').name)).toMatchObject([
    { reason: { code: 'missing_variable', values: ['region'] } },
  ]);
  await run('vars set region eu');
  state.run('upload', ['n0'], { params: { region: 'in ${var.region}' } });
  expect(paramsOfRuns()).toEqual([{ region: 'in eu' }]);
});

it('a renamed job still uses its variables', async () => {
  await run('vars set region eu');
  api.create(upload);
  await run('jobs rename upload copy');
  expect((await run('vars delete region')).error).toContain('job copy uses the variable region');
});

it('a variable in the settings of an executor counts as used', async () => {
  await run('vars set region eu');
  api.create({ name: 'call', executor: 'http', executor_config: { url: 'http://a.example/${var.region}' } });
  expect((await run('vars delete region')).error).toContain('job call uses the variable region');
});
