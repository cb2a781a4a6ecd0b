import { afterEach, beforeEach, expect, it } from 'vitest';
import { release014Level } from '../../../../../src/state/machine/command-levels.ts';
import { ApiHarness } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let state: StateHarness;
let folder: TemporaryFolder;
beforeEach(async () => {
  state = new StateHarness(undefined, release014Level - 1);
  api = await HttpApi.serve(new ApiHarness(true, state));
  folder = new TemporaryFolder();
});
afterEach(() => {
  api.close();
  folder.remove();
});

const kafka = (name: string, more = {}) => ({
  name,
  schedule: '@manually',
  executor: 'kafka',
  executor_config: { brokerAddress: 'broker.invalid:9092', topic: 'orders', key: 'k', message: 'm', ...more },
});

async function settingsOfNextStart(name: string) {
  expect((await api.cli(['run', name, '--detach'])).exitCode).toBe(0);
  const { start } = state.changesOf('attemptOpened').at(-1) ?? {};
  api.harness.runToEnd();
  return start?.executorConfig;
}

it("gives new Kafka jobs Dkron's partitioner after the upgrade, and lets stored ones keep theirs", async () => {
  api.create(kafka('stored'));
  expect(await settingsOfNextStart('stored')).not.toHaveProperty('partitioner');
  state.adoptRules();
  api.create(kafka('new'));
  expect(await settingsOfNextStart('stored')).toMatchObject({ partitioner: 'default' });
  expect(await settingsOfNextStart('new')).toMatchObject({ partitioner: 'dkron' });
});

it('keeps the partitioner of a job that is saved again, until another one is set', async () => {
  api.create(kafka('stored'));
  state.adoptRules();
  folder.write('jobs.json', JSON.stringify([kafka('stored')]));
  const plan = await api.cli(['apply', 'jobs.json', '--dry-run'], noTerminal, folder.path);
  expect([plan.exitCode, plan.out]).toEqual([0, expect.not.stringContaining('partitioner')]);
  api.create(kafka('stored', { message: 'changed' }));
  expect(await settingsOfNextStart('stored')).toMatchObject({ message: 'changed', partitioner: 'default' });
  api.create(kafka('stored', { partitioner: 'dkron' }));
  expect(await settingsOfNextStart('stored')).toMatchObject({ partitioner: 'dkron' });
});

it('makes RabbitMQ messages and new queues durable after the upgrade, unless the job says otherwise', async () => {
  const config = { url: 'amqp://broker.invalid', 'queue.name': 'orders', 'message.body': 'm' };
  const job = { schedule: '@manually', executor: 'rabbitmq' };
  api.create({ ...job, name: 'plain', executor_config: config });
  api.create({ ...job, name: 'own', executor_config: { ...config, 'queue.durable': 'false' } });
  expect(await settingsOfNextStart('plain')).toEqual(config);
  state.adoptRules();
  expect(await settingsOfNextStart('plain')).toMatchObject({ 'queue.durable': 'if_new', 'message.delivery_mode': '2' });
  expect(await settingsOfNextStart('own')).toMatchObject({ 'queue.durable': 'false' });
});
