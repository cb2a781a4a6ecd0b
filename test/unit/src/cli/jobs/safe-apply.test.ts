import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { imported } from '../../../../support/cli/imports.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

async function start() {
  const api = await HttpApi.start();
  const folder = new TemporaryFolder();
  onTestFinished(() => {
    api.close();
    folder.remove();
  });
  const machine = { environment: { CARILLON_API: api.url }, nowMs: Date.parse('2027-03-01T10:00:00Z') };
  /** Runs a command whose last word is a file with this content. With an `answer`, it has a terminal. */
  const run = (words: readonly string[], content?: unknown, answer?: string) => {
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    if (content !== undefined) folder.write('jobs.yaml', text);
    const file = content === undefined ? [] : [join(folder.path, 'jobs.yaml')];
    const ask = async (question: string): Promise<string> => (question.startsWith('Apply') ? 'y' : (answer ?? ''));
    return cli([...words, ...file], machine, 0, answer === undefined ? noTerminal : { ...noTerminal, ask });
  };
  const get = async (name = 'a') => JSON.parse((await run(['jobs', 'get', name, '--json'])).out);
  return { api, run, get };
}

const job = { name: 'a', schedule: '0 9 * * *', command: 'work' };
const apply = ['apply', '--yes'];

it.each([
  [{ env: { DAY: '${run.date:%Q}' } }, '%Q'],
  [{ schedule: '0 9 LB * MON-FRI' }, 'did you mean "0 9 LB * *"?'],
  [{ schedule: '0 9 30 2 *' }, 'no future run times'],
  [{ hours: ['except SAT', 'SUN'] }, 'except SAT,SUN'],
  [{ node: 'except a, b' }, 'except a or b'],
  [{ command: 'curl http://shop/?a=1&b=2' }, 'put quotes around the URL'],
  [{ command: '' }, 'command is missing'],
])('apply and jobs check refuse a job with %j, and apply changes nothing', async (keys, advice) => {
  const { api, run } = await start();
  const jobs = [
    { ...job, name: 'fine' },
    { ...job, ...keys },
  ];
  for (const words of [apply, ['jobs', 'check']])
    expect(await run(words, jobs)).toMatchObject({ exitCode: 3, error: expect.stringContaining(advice) });
  expect(api.names()).toEqual([]);
});

it('a pool must exist, or be in the files', async () => {
  const { run } = await start();
  const jobs = [{ ...job, pool: 'db' }];
  expect((await run(apply, { jobs })).error).toContain('carillon pools set db');
  expect((await run(apply, { format: 'carillon/v1', pools: { db: 2 }, jobs })).exitCode).toBe(0);
});

it('a stored mistake passes --strict while another key changes', async () => {
  const { run } = await start();
  const keys = { retry: { interval: '1m' } };
  await run(
    ['restore'],
    [{ ...keys, name: 'a', schedule: '0 0 9 * * *', executor: 'shell', executor_config: { command: 'work' } }],
  );
  const result = await run([...apply, '--strict'], { ...job, ...keys, owner: 'ann' });
  expect(result).toMatchObject({ exitCode: 0, error: expect.stringContaining('Note: job a: retry only sets') });
});

it("--strict refuses an unknown host, but not that of a job whose tags don't change", async () => {
  const { run } = await start();
  const away = { ...job, node: 'db1' };
  expect((await run([...apply, '--strict'], away)).exitCode).toBe(3);
  await run(apply, away);
  expect((await run([...apply, '--strict'], [away, { ...job, name: 'b' }])).exitCode).toBe(0);
});

it('a processor may be a plugin, so apply says nothing about it', async () => {
  const { run } = await start();
  expect(await run(apply, { ...job, processors: { archive: {} } })).toMatchObject({ exitCode: 0, error: '' });
});

const script = { ...job, command: 'cp a b; rm a' };

it.each([
  ['true', 'shell: sh'],
  ['/bin/sh -o pipefail', 'shell: /bin/sh -o pipefail'],
])('a file without a shell is refused if the job has the shell %s, and both lines work', async (shell, line) => {
  const { run, get } = await start();
  await run(apply, { ...script, shell });
  const { exitCode, error } = await run(apply, script);
  expect([exitCode, (await get()).executor_config.shell]).toEqual([3, shell]);
  expect([...error.matchAll(/write "(.*?)"/g)].map(([, text]) => text)).toEqual([line, 'shell: bash -eo pipefail']);
  for (const chosen of [line.slice('shell: '.length), 'bash -eo pipefail'])
    expect((await run(apply, { ...script, shell: chosen })).exitCode).toBe(0);
  expect((await run(apply, script)).exitCode).toBe(0);
});

it.each([
  ['y', undefined],
  ['n', 'true'],
])('in a terminal, the answer %s gives such a job the shell %s', async (answer, shell) => {
  const { run, get } = await start();
  await run(apply, { ...script, shell: 'true' });
  expect((await run(['apply'], script, answer)).exitCode).toBe(0);
  expect((await get()).executor_config.shell).toBe(shell);
});

it('times in a file or a change are in the zone of the job, which may be that of the cluster', async () => {
  const { run, get } = await start();
  const jobs = [
    { ...job, expires_at: '2030-05-31' },
    { ...job, name: 'b', timezone: 'America/Los_Angeles', starts_at: '2030-05-06T09:00' },
  ];
  const file = { format: 'carillon/v1', cluster: { timezone: 'Asia/Tokyo' }, jobs };
  expect((await run(apply, file)).exitCode).toBe(0);
  expect([(await get()).expires_at, (await get('b')).starts_at]).toEqual([
    '2030-05-31T14:59:59Z',
    '2030-05-06T16:00:00Z',
  ]);
  expect((await run(apply, file)).out).toContain('0 to create, 0 to change');
  const change = await run(['jobs', 'change', 'b', '--set', 'expires_at=2030-05-31', '--dry-run']);
  expect(change.out).toContain('2030-06-01T06:59:59Z');
});

it("a restore asks for Dkron's zone if the jobs would move", async () => {
  const { api, run, get } = await start();
  const exported = [
    {
      name: 'a',
      schedule: '0 0 9 * * *',
      next: '2027-03-01T14:00:00Z',
      executor: 'shell',
      executor_config: { command: 'work' },
    },
  ];
  expect(await run(['restore'], exported)).toMatchObject({
    exitCode: 3,
    error: expect.stringMatching(/UTC-05:00.*--timezone/),
  });
  expect(api.names()).toEqual([]);
  await run(['restore'], exported, 'America/New_York');
  expect((await get()).timezone).toBe('America/New_York');
  await run(['restore', '--timezone', 'America/Toronto'], exported);
  expect((await get()).timezone).toBe('America/Toronto');
});

it('an imported crontab stays disabled until the command at the end of apply enables it', async () => {
  const { run, get } = await start();
  const { out } = await imported('MAILTO=""\n0 3 * * * /srv/backup\n', '--host', 'n0');
  const { error } = await run(apply, out);
  expect(error).toMatch(/1 imported job is disabled\. .*: carillon jobs enable n0-backup\n$/);
  expect((await get('n0-backup')).disabled).toBe(true);
  await run(['jobs', 'enable', 'n0-backup']);
  expect((await run(apply, out)).error).not.toContain('carillon jobs enable');
  expect((await get('n0-backup')).disabled).toBe(false);
});
