import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let folder: TemporaryFolder;
beforeEach(async () => {
  api = await HttpApi.start();
  api.harness.state.adoptRules();
  folder = new TemporaryFolder();
  api.create({ name: 'backup', schedule: '0 H H * * *', executor_config: { command: 'echo saved' } });
  api.create({ name: 'report', parent_job: 'backup', executor_config: { command: 'echo done' } });
});
afterEach(() => {
  api.close();
  folder.remove();
});

const run = (line: string) => api.cli(line.split(' '), noTerminal, folder.path);
/** From now on, the changes of jobs are stored. */
const signed = (): void => {
  api.harness.signature = { by: { who: 'ann', from: '', atMs: api.harness.state.nowMs }, keepsFormer: true };
};
const get = (path: string) => JSON.parse(textOf(api.harness.send('GET', path)));

describe('carillon jobs rename', () => {
  it('names the secrets that the team of the new name may not use', async () => {
    api.create({ name: 'ops-dump', env_secrets: { KEY: 'ops-key' } });
    personWithRoles(api.harness, ['operator', 'shop-']);
    expect((await run('jobs rename ops-dump shop-dump')).error).toMatch(/^Note: Operators of shop- .* uses ops-key\./);
    expect((await run('jobs rename backup shop-backup')).error).toBe('');
  });

  it('renames the job, and updates the jobs that run after it', async () => {
    signed();
    const times = get('/v1/schedule/preview?spec=0+H+H+*+*+*&name=backup').next;
    expect(await run('jobs rename backup nightly-backup')).toMatchObject({
      exitCode: 0,
      out:
        'Renamed backup to nightly-backup\n' +
        'Updated the jobs that run after it: report\n' +
        "If files for 'carillon apply' contain backup, change the name there, too\n",
    });
    expect(get('/v1/jobs/report')).toMatchObject({ parent_job: 'nightly-backup' });
    // The times that H stands for remain the same.
    expect(get('/v1/schedule/preview?spec=0+H+H+*+*+*&name=nightly-backup').next).toEqual(times);
    expect(get('/v1/jobs/nightly-backup/changes')[0].settings).toEqual([
      { key: 'name', before: 'backup', after: 'nightly-backup' },
    ]);
  });

  it('lets requests that read the job use its former name, and refuses changes with the new name', async () => {
    await run('jobs rename backup nightly-backup');
    expect(get('/v1/jobs/backup')).toMatchObject({ name: 'nightly-backup' });
    expect(await run('run backup')).toMatchObject({
      exitCode: 2,
      error: expect.stringContaining('job backup was renamed to nightly-backup'),
    });
  });

  it('prevents files with the former name from creating a second job, until the name is released', async () => {
    await run('jobs rename backup nightly-backup');
    folder.write('jobs.yaml', 'name: backup\nschedule: "@daily"\ncommand: echo saved\n');
    for (const line of ['apply -f jobs.yaml --yes', 'apply -f jobs.yaml --yes --prune', 'jobs diff -f jobs.yaml'])
      expect(await run(line)).toMatchObject({
        exitCode: 3,
        error: expect.stringContaining('job backup was renamed to nightly-backup: change the name in the file'),
      });
    const body = JSON.stringify({ name: 'backup', schedule: '@daily', executor: 'shell' });
    expect(api.harness.send('POST', '/v1/jobs', { body })).toMatchObject({ status: 409 });
    expect(get('/v1/former-names')).toMatchObject([{ name: 'backup', job: 'nightly-backup' }]);
    expect((await run('jobs rename backup --release')).out).toBe('New jobs can now use the name backup\n');
    expect((await run('apply -f jobs.yaml --yes')).exitCode).toBe(0);
    expect(get('/v1/jobs').map(({ name }: { name: string }) => name)).toEqual(['backup', 'nightly-backup', 'report']);
  });

  it.each([
    ['jobs rename backup', 'give either the new name or --release'],
    ['jobs rename backup Backup', "name contains illegal character 'B'"],
    ['jobs rename backup report', 'there is already a job report'],
    ['jobs rename other x', 'job other does not exist'],
    ['jobs rename other --release', 'No renamed job had this name'],
  ])('carillon %s is refused with a reason', async (line, reason) => {
    const { exitCode, error } = await run(line);
    expect(exitCode).not.toBe(0);
    expect(error).toContain(reason);
  });

  it('keeps the current name if an earlier version is restored', async () => {
    const body = JSON.stringify({ name: 'backup', schedule: '@weekly', executor: 'shell', owner: 'ann' });
    signed();
    api.harness.send('POST', '/v1/jobs', { body });
    await run('jobs rename backup saved');
    expect((await run('jobs undo saved')).error).toContain('carillon jobs rename saved backup');
    const [, first] = get('/v1/jobs/saved/changes');
    expect(api.harness.send('POST', `/v1/jobs/saved/changes/${first.id}/undo`)).toMatchObject({ status: 200 });
    expect(get('/v1/jobs/saved')).toMatchObject({ name: 'saved', schedule: '0 H H * * *' });
  });
});
