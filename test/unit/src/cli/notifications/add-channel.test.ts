import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let folder: TemporaryFolder;
beforeEach(async () => {
  api = await HttpApi.start();
  api.harness.state.adoptRules();
  folder = new TemporaryFolder();
});
afterEach(() => {
  api.close();
  folder.remove();
});

const run = (...args: string[]) => api.cli(args, noTerminal, folder.path);
const add = (typed: string, ...args: string[]) =>
  api.cli(['alerts', 'add', ...args], { ...noTerminal, ask: async () => typed }, folder.path);
const stored = (name: string) => api.harness.state.reader.get('webhooks', name);

it('adds a channel by its service, stores its key as a secret, and makes only the first one a default', async () => {
  expect((await add('s3cret-k3y', 'pagerduty')).out).toContain('Added webhook:pagerduty. Jobs without recipients now');
  expect(stored('pagerduty')?.body).toContain('"routing_key":"${secret.webhook-pagerduty}"');
  expect((await add('t0ken', 'Telegram', 'team', '--target=-100123')).out).toContain('default --add webhook:team');
  expect(stored('team')?.body).toContain('"chat_id":"-100123"');
  expect((await run('alerts')).out).toMatch(/webhook:pagerduty +PagerDuty +yes .*\nwebhook:team +Telegram +- /);
  expect((await add('other', 'pagerduty')).error).toContain('carillon secrets set webhook-pagerduty');
});

it.each([
  ['s3cret-k3y', ['pagerdty'], 'expected one of Slack, '],
  ['s3cret-k3y', ['slack'], 'the URL must begin with https://'],
  ['', ['pagerduty'], 'Integration key is missing'],
  ['t0ken', ['telegram', '--target', '"{{'], 'Telegram requires a target'],
])('stores nothing for the value %j and the arguments %j', async (typed, args, error) => {
  expect((await add(typed, ...args)).error).toContain(error);
  expect([api.harness.state.reader.list('webhooks'), api.harness.state.reader.list('secrets')]).toEqual([[], []]);
});

it('a file can name the service of a channel, and an export does so', async () => {
  await add('s3cret-k3y', 'pagerduty', 'on-call');
  const added = stored('on-call');
  api.harness.send('PUT', '/v1/webhooks/on-call', { body: '{"url":"https://example.com/"}' });
  folder.write('jobs.yaml', 'format: carillon/v1\nwebhooks:\n  on-call: { service: PagerDuty }\n');
  expect(await run('apply', 'jobs.yaml', '--yes')).toMatchObject({ exitCode: 0 });
  expect(stored('on-call')).toEqual(added);
  await run('export', 'out');
  expect(readFileSync(join(folder.path, 'out/cluster.settings.yaml'), 'utf8')).toMatch(
    /on-call:\s+(?:\{ )?service: PagerDuty/,
  );
});
