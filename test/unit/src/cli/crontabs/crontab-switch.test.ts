import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let folder: TemporaryFolder;
beforeEach(async () => {
  api = await HttpApi.start();
  folder = new TemporaryFolder();
  folder.write('etc/passwd', 'root:x:0:0::/root:/bin/sh\n');
});
afterEach(() => {
  api.close();
  folder.remove();
});

const report = '0 6 * * * root /srv/report.sh\n';
const late = '0 20 * * * root /srv/late.sh\n';
const run = (...args: readonly string[]) => api.cli(['jobs', ...args], undefined, folder.path);
const switchOver = (...args: readonly string[]) =>
  run('import', '--machine', '--root', folder.path, '--switch', '--yes', ...args);
const jobNamed = (name: string) => api.harness.state.reader.job(name);
const marked = (name: string, line: string) => `#carillon ${jobNamed(name)?.metadata?.crontab_line}# ${line}`;
const crontab = () => readFileSync(path.join(folder.path, 'etc/crontab'), 'utf8');

it('--switch warns if a test email to a local user fails, for lines without MAILTO', async () => {
  folder.write('etc/crontab', report);
  folder.write('jobs.yaml', (await run('import', '--machine', '--root', folder.path)).out);
  await run('apply', '-f', 'jobs.yaml', '--yes');
  expect(await switchOver()).toMatchObject({
    out: 'Sent a test email to root\n',
    error: expect.not.stringMatching(/mail/),
  });
  api.intercept = ({ request }) => {
    if (request.target === '/v1/notifications/test') api.harness.failNext = 'overloaded';
    return false;
  };
  expect((await switchOver()).error).toMatch(
    /^Trying again .*\nWarning: cron sends the output of 1 line by email .* because a test email to root failed \(The server is overloaded: .*\)\. /,
  );
});

describe('crontabs that were changed after --switch', () => {
  beforeEach(async () => {
    folder.write('etc/crontab', report + late);
    folder.write('jobs.yaml', (await run('import', '--machine', '--root', folder.path)).out);
    await run('apply', '-f', 'jobs.yaml', '--yes');
    await run('enable', 'belfry-report', 'belfry-late');
  });
  const areDisabled = () => [jobNamed('belfry-report')?.disabled, jobNamed('belfry-late')?.disabled];

  it('--switch lists lines that are commented out although their jobs are disabled', async () => {
    folder.write('etc/crontab', marked('belfry-report', report) + marked('belfry-late', late));
    await run('disable', 'belfry-late');
    const { exitCode, error } = await switchOver();
    expect([exitCode, error]).toEqual([
      1,
      expect.stringMatching(
        /^Warning: neither cron .*: \/etc\/crontab, line 2\. To .*: carillon jobs enable belfry-late\nError: none of /,
      ),
    ]);
  });

  it('--undo also disables the jobs of lines whose marks were removed', async () => {
    folder.write('etc/crontab', `${marked('belfry-report', report)}${late}`);
    const { exitCode, out, error } = await switchOver('--undo');
    expect([exitCode, error]).toEqual([0, '']);
    expect(out).toContain('Will restore 1 line in /etc/crontab\nWill disable 2 jobs\n');
    expect([crontab(), areDisabled()]).toEqual([report + late, [true, true]]);
  });

  it('--undo disables the jobs if all marks were removed, and then has nothing left to do', async () => {
    expect(await switchOver('--undo')).toMatchObject({ exitCode: 0, out: expect.stringContaining('Returned to cron') });
    expect([crontab(), areDisabled()]).toEqual([report + late, [true, true]]);
    api.harness.services.jobJsonCache.clear();
    expect(await switchOver('--undo')).toMatchObject({
      exitCode: 1,
      error: expect.stringContaining('--undo: no crontab has lines that --switch commented out, or lines whose jobs'),
    });
  });

  describe('if the machine can stop at any time', () => {
    const note = 'var/backups/carillon/unfinished.json';
    const switched = () => marked('belfry-report', report) + marked('belfry-late', late);

    it('crontabs are only changed after both of their versions were stored', async () => {
      folder.write('etc/crontab', switched());
      mkdirSync(path.join(folder.path, note), { recursive: true });
      const { exitCode, error } = await switchOver('--undo');
      expect([exitCode, error]).toEqual([3, expect.stringMatching(/; nothing was changed\n$/)]);
      expect([crontab(), areDisabled()]).toEqual([switched(), [false, false]]);
    });

    it('the next command restores a half-written crontab first', async () => {
      const [before, whole] = [report + late, switched()].map((text) => Buffer.from(text).toString('base64'));
      folder.write(note, JSON.stringify([{ path: '/etc/crontab', before, after: whole }]));
      folder.write('etc/crontab', '');
      const { exitCode, error } = await switchOver('--undo');
      expect([exitCode, error]).toEqual([
        0,
        expect.stringMatching(/^Restored \/etc\/crontab, which was half written .*\n$/),
      ]);
      expect([crontab(), areDisabled()]).toEqual([report + late, [true, true]]);
    });
  });

  it('--undo notes which jobs a user has disabled, until the user enables them', async () => {
    const notes = () => ['belfry-report', 'belfry-late'].map((name) => jobNamed(name)?.metadata?.crontab_disabled);
    const undo = async () => {
      folder.write('etc/crontab', marked('belfry-report', report) + marked('belfry-late', late));
      api.harness.services.jobJsonCache.clear();
      expect(await switchOver('--undo')).toMatchObject({ exitCode: 0 });
      expect([crontab(), areDisabled()]).toEqual([report + late, [true, true]]);
    };
    await run('disable', 'belfry-late');
    await undo();
    expect(notes()).toEqual([undefined, 'true']);

    // Another import doesn't contain the note.
    await run('apply', '-f', 'jobs.yaml', '--yes');
    expect(notes()).toEqual([undefined, 'true']);

    await run('enable', 'belfry-report', 'belfry-late');
    await undo();
    expect(notes()).toEqual([undefined, undefined]);
  });

  it('--undo neither disables nor changes the jobs of another host', async () => {
    const { out } = await run('import', '--machine', '--root', folder.path, '--host', 'web2');
    folder.write('web2.yaml', out);
    await run('apply', '-f', 'web2.yaml', '--yes');
    await run('enable', 'web2-report');
    const [before, disabled] = [jobNamed('web2-report'), jobNamed('web2-late')];
    folder.write('etc/crontab', marked('belfry-report', report) + marked('belfry-late', late));
    expect(await switchOver('--undo')).toMatchObject({ exitCode: 0 });
    expect([jobNamed('web2-report'), jobNamed('web2-late')]).toEqual([before, disabled]);
  });

  it('--undo keeps the jobs of lines that were removed or replaced, and lists them', async () => {
    folder.write('etc/crontab', `${marked('belfry-report', report)}0 20 * * * root /srv/late.sh --all\n`);
    const { error } = await switchOver('--undo');
    expect(error).toMatch(/^Warning: Carillon will continue to run 1 job .*: carillon jobs disable belfry-late\n$/);
    expect(areDisabled()).toEqual([true, false]);
  });
});
