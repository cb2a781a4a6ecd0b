import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { channelsOfList } from '../../../../../src/state/notifications/channels.ts';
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
const defaults = (): readonly string[] | undefined => api.harness.state.reader.single('defaultRecipients');

it.each([['default', 'ann@b.c'], ['dismiss']])(
  'status says that nobody is notified until alerts %s',
  async (...args) => {
    expect((await run('status')).out).not.toContain('Nobody');
    api.create({ name: 'a' });
    expect((await run('status')).out).toContain(
      "Nobody is notified about failures of 1 job: run 'carillon alerts default",
    );
    expect((await run('alerts', ...args)).exitCode).toBe(0);
    expect((await run('status')).out).not.toContain('Nobody');
  },
);

it('alerts default none removes the default recipients', async () => {
  expect((await run('alerts', 'default', 'slack:https://chat.example/SECRET')).out).not.toContain('SECRET');
  expect((await run('alerts', 'default', 'none')).out).toBe('Jobs without recipients now notify nobody\n');
  expect(defaults()).toEqual([]);
});

it('status, why, problems show and alerts report a channel that does not deliver', async () => {
  const { state } = api.harness;
  state.apply({
    type: 'setWebhook',
    webhook: { name: 'ops', url: 'https://chat/', headers: [], body: '', accepted: '' },
  });
  await run('alerts', 'default', 'webhook:ops');
  state.setJob('a');
  state.run('a');
  for (const record of state.running('a')) state.finish(record, 'failed', 'exit status 1\ndisk full\n');
  // `status` has no room for all these problems.
  for (const name of ['mail', 'disk', 'host', 'user', 'file', 'port', 'table']) {
    state.setJob(`with-${name}`);
    state.run(`with-${name}`);
    for (const record of state.running(`with-${name}`))
      state.finish(record, 'failed', `exit status 1\nno such ${name}\n`);
  }
  const reason = 'the server responded with 404';
  const last = { atMs: state.nowMs, failure: { reason, response: `${reason}: no_service` }, job: 'a', isTest: false };
  const channels = channelsOfList(['webhook:ops']).map((channel) => ({ ...channel, ...last }));
  state.apply({ type: 'recordDeliveries', nowMs: state.nowMs, channels, forgotten: [] });
  for (const args of [['status'], ['status', 'a'], ['why', 'a']])
    expect((await run(...args)).out, args.join()).toContain(`Alerts to webhook:ops are not delivered: ${reason}`);
  expect((await run('alerts')).out).toMatch(/^webhook:ops +webhook +yes +failed at \S+: .* 404: no_service$/m);
  const [id = ''] = /^\w{8}(?= .*disk full)/m.exec((await run('problems')).out) ?? [];
  expect((await run('problems', 'show', id)).out).toMatch(/^webhook:ops +none +the server responded with 404$/m);
});

describe('default recipients in files', () => {
  const apply = (content: string, ...flags: string[]) => {
    folder.write('cluster.settings.yaml', `format: carillon/v1\n${content}\n`);
    return run('apply', '-f', '.', '--yes', ...flags);
  };
  const webhook = 'webhooks: { ops: { url: "https://chat.example/" } }';

  it('are set together with their channel, and are unchanged the next time', async () => {
    const content = `cluster: { default_recipients: [webhook:ops, ann@b.c] }\n${webhook}`;
    expect((await apply(content)).exitCode).toBe(0);
    expect(defaults()).toEqual(['webhook:ops', 'mail:ann@b.c']);
    expect((await apply(content)).out).toContain('0 to change');
    await apply('cluster: { default_recipients: bob@b.c }');
    expect(defaults()).toEqual(['mail:bob@b.c']);
    await apply('cluster: { default_recipients: [] }');
    expect(defaults()).toEqual([]);
  });

  it.each([
    ['[webhook:ops]', 'the webhook ops does not exist'],
    ['[ann]', 'is not a valid recipient'],
    ['{ to: ann@b.c }', 'default_recipients'],
  ])('are rejected if they are %s', async (value, message) => {
    expect(await apply(`cluster: { default_recipients: ${value} }`)).toMatchObject({
      error: expect.stringContaining(message),
    });
    expect(defaults()).toBeUndefined();
  });

  it('keep --prune from deleting their channel', async () => {
    await apply(`cluster: { default_recipients: [webhook:ops] }\n${webhook}`);
    const refused = await apply('webhooks: {}\njobs: [{ name: a, schedule: "@manually", command: date }]', '--prune');
    expect(refused.error).toMatch(/the webhook ops, which is a default recipient.*nothing was changed/s);
  });

  it('are named by an export that leaves them out, with the way to include them', async () => {
    expect((await run('jobs', 'export', '.')).error).toBe('');
    await run('alerts', 'default', 'ann@b.c');
    expect((await run('jobs', 'export', '.')).error).toMatch(
      /default recipients.*'format: carillon\/v1' and 'cluster: \{\}'/,
    );
    folder.write('cluster.settings.yaml', 'format: carillon/v1\ncluster: {}\n');
    expect((await run('jobs', 'export', '.')).error).toBe('');
    expect(readFileSync(join(folder.path, 'cluster.settings.yaml'), 'utf8')).toContain('mail:ann@b.c');
  });

  it('are exported without the secret in their URL, and not as part of jobs', async () => {
    const to = 'slack:https://chat.example/SECRET';
    const applied = await apply(`cluster: { default_recipients: ["${to}"] }`);
    expect(applied.out).not.toContain('SECRET');
    api.create({ name: 'a', tags: { region: 'global' } });
    expect((await run('jobs', 'export', '.')).exitCode).toBe(0);
    const read = (name: string): string => readFileSync(join(folder.path, name), 'utf8');
    expect(read('a.yaml')).not.toContain('chat.example');
    expect(read('cluster.settings.yaml')).toContain('slack:https://chat.example/***');
    expect(await run('apply', '-f', '.', '--yes')).toMatchObject({
      exitCode: 0,
      out: expect.stringContaining('0 to change'),
    });
    expect(defaults()).toEqual([to]);
  });

  it('apply notes that a heartbeat notifies nobody, unless there are some', async () => {
    const jobs = 'jobs: [{ name: nas, schedule: "0 3 * * *", heartbeat: { grace: 10m } }]';
    const note = 'Note: job nas: nobody is notified if a ping is missing';
    expect(await apply(jobs, '--strict', '--dry-run')).toMatchObject({ error: expect.stringContaining(note) });
    expect((await apply(`${jobs}\ncluster: { default_recipients: [ann@b.c] }`)).error).not.toContain(note);
  });
});

it('alerts default adds recipients with --add, and otherwise names those that it removes', async () => {
  await run('alerts', 'default', 'slack:https://chat.example/SECRET');
  expect((await run('alerts', 'default', '--add', 'ann@b.c')).error).toBe('');
  expect(defaults()).toEqual(['slack:https://chat.example/SECRET', 'mail:ann@b.c']);
  const { error } = await run('alerts', 'default', 'ann@b.c');
  expect(error).toContain('No longer notified: slack:https://chat.example/***. ');
});

it('alerts shows whether the weekly summary is sent', async () => {
  expect((await run('alerts')).error).toContain('The weekly summary is sent on Mondays\n');
  await run('alerts', 'weekly', 'never');
  expect((await run('alerts')).error).toContain('The weekly summary is not sent\n');
});
