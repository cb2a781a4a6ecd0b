import { chmodSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { jobsIn } from '../../../../support/cli/imports.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let folder: TemporaryFolder;
beforeEach(async () => {
  api = await HttpApi.start();
  folder = new TemporaryFolder();
});
afterEach(() => {
  api.close();
  folder.remove();
});

const run = (args: readonly string[], input = '') => api.cli(['jobs', ...args], undefined, folder.path, input);
const imported = async (crontab: string, ...flags: readonly string[]) => run(['import', '-', ...flags], crontab);
const apply = async (yaml: string) => (await run(['apply', '-f', '-'], yaml)).out.trim().split('\n');
const jobOf = async (crontab: string, ...flags: readonly string[]) =>
  jobsIn((await imported(crontab, ...flags)).out).at(-1);

const shop = '0 1 * * * /srv/shop/run.sh\n0 2 * * * /srv/bank/run.sh\n';
const later = '0 2 * * * /srv/bank/run.sh\n0 3 * * * /srv/new.sh\n';
const web1 = ['--host', 'web1', '--user', 'ann'];

describe('importing a changed crontab', () => {
  beforeEach(async () => {
    expect(await apply((await imported(shop, ...web1)).out)).toEqual([
      '+ web1-shop-run',
      '+ web1-bank-run',
      '2 to create, 0 to change, 0 to delete, 0 unchanged',
      'Applied',
    ]);
    expect(await apply((await imported(shop, '--host', 'web2', '--user', 'ann')).out)).toContain('+ web2-shop-run');
  });

  it('applying a crontab again keeps the jobs of removed lines, and lists them', async () => {
    const { out, error, exitCode } = await run(['apply', '-f', '-'], (await imported(later, ...web1)).out);
    expect([exitCode, out]).toEqual([0, '+ web1-new\n1 to create, 0 to change, 0 to delete, 1 unchanged\nApplied\n']);
    expect(error).toContain(
      'Note: 1 job of crontab=web1:ann is missing from the input, but is not deleted: web1-shop-run. If Carillon runs them instead of cron now, keep them. ',
    );
    expect(api.names()).toEqual(['web1-bank-run', 'web1-new', 'web1-shop-run', 'web2-bank-run', 'web2-shop-run']);
  });

  it('a line that gains or loses spaces at its end stays the same job', async () => {
    const names = api.names();
    for (const crontab of [shop.replaceAll('\n', '  \n'), shop.replaceAll('\n', '\t\n'), shop]) {
      const { out, error } = await run(['apply', '-f', '-'], (await imported(crontab, ...web1)).out);
      expect(out).toContain('0 to create, 2 to change');
      expect(error).not.toContain('missing from the input');
      expect(api.names()).toEqual(names);
    }
  });

  it('--prune --yes deletes only jobs that were imported from the same crontab', async () => {
    api.create({ name: 'manual' });
    const { out } = await imported(later, ...web1);
    const unconfirmed = await run(['apply', '-f', '-', '--prune'], out);
    expect([unconfirmed.exitCode, unconfirmed.error]).toEqual([1, expect.stringContaining('use --yes')]);
    expect(api.names()).toContain('web1-shop-run');
    expect((await run(['apply', '-f', '-', '--prune', '--yes'], out)).out).toContain('- web1-shop-run\n');
    expect(api.names()).toEqual(['manual', 'web1-bank-run', 'web1-new', 'web2-bank-run', 'web2-shop-run']);
  });

  describe('from a folder with --prune --yes', () => {
    const prune = ['apply', '-f', '.', '--prune', '--yes'];
    const ofWeb2 = ['web2-bank-run', 'web2-shop-run'];
    beforeEach(async () => {
      api.createApplied({ name: 'manual', metadata: { team: 'a' } });
      folder.write('crontab.yaml', (await imported(later, ...web1)).out);
    });

    it('--prune deletes only jobs of the imported crontab if the folder contains no other files', async () => {
      expect((await run([...prune, '--selector', 'team=a'])).out).toContain(' 0 to delete');
      expect((await run(prune)).out).toContain('- web1-shop-run\n0 to create, 0 to change, 1 to delete');
      expect(api.names()).toEqual(['manual', 'web1-bank-run', 'web1-new', ...ofWeb2]);
    });

    it('if the folder also contains normal job files, --prune deletes all jobs that are not in the folder, but keeps jobs of crontabs from elsewhere unless --selector selects them', async () => {
      folder.write('other.yaml', 'name: other\nschedule: "@manually"\ncommand: date\n');
      const withoutPrune = await run(['apply', '-f', '.', '--yes']);
      expect(withoutPrune.error).toContain('Note: 1 job of crontab=web1:ann is missing from the input');
      const { out, error } = await run(prune);
      expect(out).toContain('0 to create, 0 to change, 2 to delete, 3 unchanged');
      expect(error).toContain("Note: --prune doesn't delete jobs of other crontabs: web2:ann. ");
      expect(api.names()).toEqual(['other', 'web1-bank-run', 'web1-new', ...ofWeb2]);
      expect((await run([...prune, '--selector', 'crontab=web2:ann'])).out).toContain(' 2 to delete');
      expect(api.names()).toEqual(['other', 'web1-bank-run', 'web1-new']);
      expect((await run(prune)).error).not.toContain('--prune');
    });
  });

  it('--prune with normal job files also deletes imported jobs, and warns that nothing may run their lines afterwards', async () => {
    await run(['enable', 'web1-shop-run', 'web2-bank-run']);
    const renamed = (await run(['get', 'web1-bank-run'])).out.replace('web1-bank-run', 'bank');
    folder.write('jobs.yaml', renamed);
    const prune = (...args: readonly string[]) => run(['apply', '-f', 'jobs.yaml', '--prune', '--yes', ...args]);
    expect((await prune('--dry-run', '--selector', 'team=a')).error).not.toContain('--prune will delete');
    const { out, error } = await prune();
    expect(out).toContain('1 to create, 0 to change, 4 to delete');
    expect(error).toMatch(/^Warning: --prune will delete 2 enabled imported jobs: web1-shop-run, web2-bank-run\. /m);
    expect(api.names()).toEqual(['bank']);
  });

  it('the job of a new crontab line gets a different name if a stored job already has its usual name', async () => {
    api.create({ name: 'web1-new' });
    const shopElsewhere = `${later}0 1 * * * /opt/shop/run.sh\n`;
    expect(await apply((await imported(shopElsewhere, ...web1)).out)).toEqual(
      expect.arrayContaining(['+ web1-new-2', '+ web1-shop-run-2']),
    );
    expect(api.names()).toHaveLength(7);
  });

  it('with --prune, the job of a crontab line is updated if the command in the line was edited', async () => {
    const edited = shop.replace('shop/run.sh', 'shop/run.sh --all');
    const { out } = await run(['apply', '-f', '-', '--prune', '--yes'], (await imported(edited, ...web1)).out);
    expect(out).toContain('~ web1-shop-run\n');
    expect(out).toContain('0 to create, 1 to change, 0 to delete, 1 unchanged');
  });

  it('a copy of an imported job under a different name is independent of the crontab', async () => {
    const copy = (await run(['get', 'web1-shop-run'])).out
      .replace('web1-shop-run', 'noon')
      .replace('0 1 * * *', '0 12 * * *');
    folder.write('noon.yaml', copy);
    const applyCopy = () => run(['apply', '-f', 'noon.yaml', '--yes']);
    expect((await applyCopy()).out).toContain('+ noon\n1 to create, 0 to change');
    expect((await applyCopy()).out).toContain('0 to create, 0 to change, 0 to delete, 1 unchanged');
    const { reader } = api.harness.state;
    expect([reader.job('web1-shop-run')?.schedule, reader.job('noon')?.schedule]).toEqual([
      '0 0 1 * * *',
      '0 0 12 * * *',
    ]);
    // The crontab and the copy may also be in the same folder.
    folder.write('shop.yaml', (await imported(shop, ...web1)).out);
    const { out } = await run(['apply', '-f', '.', '--prune', '--yes']);
    expect(out).toContain('0 to create, 0 to change, 0 to delete, 3 unchanged');
    // The copy stays independent when the line of the original is removed.
    folder.write('shop.yaml', (await imported(later, ...web1)).out);
    const pruned = await run(['apply', '-f', '.', '--prune', '--yes']);
    expect(pruned.out).toContain('- web1-shop-run\n+ web1-new\n1 to create, 0 to change, 1 to delete, 2 unchanged');
  });

  it('an imported job that is renamed in its file still belongs to its crontab line', async () => {
    const metadataOf = (name: string) => api.harness.state.reader.job(name)?.metadata;
    const before = metadataOf('web1-shop-run');
    const exported = (await Promise.all(api.names().map((name) => run(['get', name])))).map(({ out }) => out);
    folder.write('jobs.yaml', exported.join('---\n').replace('name: web1-shop-run', 'name: shop'));
    const { out } = await run(['apply', '-f', 'jobs.yaml', '--prune', '--yes']);
    expect(out).toContain('- web1-shop-run\n+ shop\n1 to create, 0 to change, 1 to delete, 3 unchanged');
    expect(before).toMatchObject({ crontab: 'web1:ann' });
    expect(metadataOf('shop')).toEqual(before);
  });

  it.each(['prune: {}', 'prune: {crontab: a}\nswitched: 7'])('refuses the prune scope %j', async (scope) => {
    const { exitCode, error } = await run(['apply', '-f', '-', '--prune', '--yes'], scope);
    expect([exitCode, error]).toEqual([1, expect.stringMatching(/^Error: standard input: `(?:prune|switched)` /)]);
    expect(api.names()).toHaveLength(4);
  });
});

describe('system crontabs of one host from standard input', () => {
  const report = '0 6 * * * root /srv/report.sh\n';
  const table = `${report}0 1 * * * root /srv/clean.sh\n`;
  const app = '0 18 * * * root /srv/report.sh\n*/5 * * * * app /srv/app.sh\n';
  const importAndApply = async (crontab: string, ...flags: readonly string[]) => {
    const { out } = await imported(crontab, '--host', 'web1', '--system');
    return await run(['apply', '-f', '-', ...flags], out);
  };
  const scheduleOf = (name: string) => api.harness.state.reader.job(name)?.schedule;

  it('system crontabs from standard input have separate jobs, and --prune only deletes those of the given crontab', async () => {
    await importAndApply(table);
    const { out, error } = await importAndApply(app);
    expect(out).toContain('2 to create, 0 to change');
    expect(error).not.toContain('--prune');
    expect((await importAndApply(app, '--prune', '--yes')).out).toContain('0 to delete, 2 unchanged');
    expect([scheduleOf('web1-report'), scheduleOf('web1-report-2')]).toEqual(['0 0 6 * * *', '0 0 18 * * *']);
  });

  it('system crontabs from standard input have separate jobs if they run the same command as different users', async () => {
    await importAndApply('0 2 * * * shop /srv/backup.sh\n*/5 * * * * shop /srv/send.sh\n');
    expect((await importAndApply('0 2 * * * blog /srv/backup.sh\n')).out).toContain('1 to create, 0 to change');
    const userOf = (name: string) => api.harness.state.reader.job(name)?.executorConfig?.su;
    expect([userOf('web1-backup'), userOf('web1-backup-2')]).toEqual(['shop', 'blog']);
  });

  it('a system crontab from standard input is recognized after some of its lines were edited', async () => {
    await importAndApply(table);
    await importAndApply(app);
    const edited = await importAndApply(table.replace('0 6', '0 7'));
    expect(edited.out).toContain('0 to create, 1 to change, 0 to delete, 1 unchanged');
    const { error } = await importAndApply(report.replace('0 6', '0 7'));
    expect(error).toMatch(/^Note: 1 job of crontab=web1:-[0-9a-f]{8} is missing from the input, .*: web1-clean\. /m);
    await importAndApply(report.replace('0 6', '0 7'), '--prune', '--yes');
    expect((await importAndApply(report.replace('0 6', '0 8'))).out).toContain('0 to create, 1 to change');
    expect(api.names()).toEqual(['web1-app', 'web1-report', 'web1-report-2']);
  });

  it('if all lines of a crontab on standard input were edited, jobs are created for them, and the jobs that may come from the old lines are listed', async () => {
    await importAndApply(app);
    const line = '0 3 * * * root /srv/backup.sh\n';
    expect((await importAndApply(line)).error).toMatch(/^Note: .* Jobs of earlier crontabs: web1-app, web1-report$/m);
    await run(['delete', 'web1-app', 'web1-report']);
    const edited = line.replace('backup.sh', 'backup.sh --full');
    const { out, error } = await importAndApply(edited);
    expect(out).toContain('+ web1-backup-2\n1 to create, 0 to change');
    expect(error).toMatch(/ delete the outdated jobs .*: web1-backup$/m);
    expect((await importAndApply(edited)).error).not.toContain('outdated');
  });

  it('crontabs from standard input get separate IDs if an older release gave them the same ID', async () => {
    for (const crontab of [table, '*/5 * * * * app /srv/app.sh\n']) {
      const { out } = await imported(crontab, '--host', 'web1', '--system');
      await run(['apply', '-f', '-'], out.replaceAll(/web1:-\w+/g, 'web1:-'));
    }
    expect((await importAndApply(table, '--prune', '--yes')).out).toContain('0 to create, 2 to change, 0 to delete');
    expect((await importAndApply(report, '--prune', '--yes')).out).toContain('- web1-clean\n');
    expect(api.names()).toEqual(['web1-app', 'web1-report']);
  });
});

it('the import shows each schedule in words with its next three times', async () => {
  const { error } = await imported('30 2 1 * * /srv/report.sh\n', ...web1, '--timezone', 'UTC');
  expect(error).toMatch(
    /^web1-report: At 02:30, on day 1 of the month \(UTC\)\. Next: (?:\d{4}-\d\d-01T02:30:00Z(?:, |$)){3}/m,
  );
});

it.each([
  ['```json\n[{"name": "a"}]\n```\n', 'contains JSON in a code block of Markdown'],
  ['Here it is:\n```yaml\napiVersion: batch/v1\nkind: CronJob\n```\n', 'contains YAML in a code block of Markdown'],
  ['# Export\n[{"name": "a"}]\n', 'is not a crontab, but JSON after a comment: remove everything before line 2'],
  ['// Export\n{\n"apiVersion": "batch/v1"}\n', 'contains JSON after a comment: remove everything before line 2'],
  ['name: a\nscript: |\n  0 1 * * * /srv/a.sh\n', 'is not a crontab, but YAML'],
  ['<html>\n<body>Not found</body>\n', 'is not a crontab, but XML or HTML'],
])('a file that is not a crontab is refused: %j', async (text, message) => {
  expect(await imported(text)).toMatchObject({
    exitCode: 1,
    out: '',
    error: expect.stringContaining(`Error: standard input ${message}`),
  });
});

it.each(['```\n0 1 * * * /srv/a.sh\n```\n', 'Warning: added web1 to the known hosts\n0 1 * * * /srv/a.sh\n'])(
  'a crontab with stray lines is imported: %j',
  async (text) => expect((await jobOf(text, ...web1)).name).toBe('web1-a'),
);

describe('an empty crontab', () => {
  const empty = ['', '\n', ' \n\t\r\n', '\ufeff', '\ufeff\n'];
  it.each(empty)('an empty crontab on standard input is rejected, and no job is deleted: %j', async (nothing) => {
    await apply((await imported(shop)).out);
    const result = await imported(nothing);
    expect(result).toMatchObject({
      exitCode: 1,
      out: '',
      error: expect.stringMatching(/Error: standard input is empty/),
    });
    const applied = await run(['apply', '-f', '-', '--yes'], result.out);
    expect([applied.exitCode, api.names()]).toEqual([1, ['belfry-bank-run', 'belfry-shop-run']]);
  });

  it('an empty crontab file is rejected, and --machine fails if the machine has no crontabs', async () => {
    folder.write('crontab', '');
    expect(await run(['import', 'crontab'])).toMatchObject({ exitCode: 1, out: '' });
    expect(await run(['import', '--machine', '--root', folder.path])).toMatchObject({
      exitCode: 1,
      out: '',
      error: expect.stringContaining(`Error: no crontab was found in ${folder.path}`),
    });
  });
});

it('an imported cron job keeps its name, such as backup-2, when the line of the job named backup is removed', async () => {
  const both = 'x /a/backup.sh --all\nx /b/backup.sh\n'.replaceAll('x ', '0 1 * * * ');
  expect(await apply((await imported(both)).out)).toEqual(
    expect.arrayContaining(['+ belfry-backup', '+ belfry-backup-2']),
  );
  const { out } = await run(['apply', '-f', '-', '--prune', '--yes'], (await imported('0 1 * * * /b/backup.sh\n')).out);
  expect(out).toBe('- belfry-backup\n0 to create, 0 to change, 1 to delete, 1 unchanged\nApplied\n');
});

it('an imported cron job keeps its name if a new release would derive a different one', async () => {
  const crontab = '[ "$(cat /etc/active-node)" = web1 ] && /srv/newsletter/send.sh\n'.replace(/^/, '0 1 * * * ');
  const { out } = await imported(crontab, ...web1);
  expect(out).toContain('name: web1-newsletter-send\n');
  await apply(out.replace('name: web1-newsletter-send', 'name: web1-cat-active-node'));
  expect(await apply(out)).toEqual(['0 to create, 0 to change, 0 to delete, 1 unchanged']);
  expect(api.names()).toEqual(['web1-cat-active-node']);
});

describe('an imported crontab', () => {
  it('a crontab imported from another machine keeps its users, even if they are unknown here', async () => {
    const other =
      '17 * * * *  root      echo rotate\n*/11 * * * *  ringer  echo entropy\n0 3 * * *  root      echo daily\n';
    expect(await jobOf(other, '--host', 'db1')).toMatchObject({
      tags: { node: 'db1' },
      executor_config: { su: 'root', command: 'cd; echo daily' },
    });
    const titled = '# m h dom mon dow user command\n0 3 * * * ringer echo daily\n';
    expect(await jobOf(titled)).toMatchObject({ executor_config: { su: 'ringer', command: 'cd; echo daily' } });
  });

  it('the time zone in CRON_TZ also applies to @daily', async () => {
    expect(await jobOf('CRON_TZ=Asia/Tokyo\n@daily echo bell\n', '--cron', 'cronie')).toMatchObject({
      schedule: '0 0 0 * * *',
      timezone: 'Asia/Tokyo',
    });
  });

  it.each([
    ['* * * * * true', ['mail:ann']],
    ['* * * * * www-data true', ['mail:www-data']],
    ['MAILTO=root\n* * * * * true', ['mail:root']],
    ['MAILTO=bob,ops@example.com\n* * * * * www-data true', ['mail:bob', 'mail:ops@example.com']],
    ['MAILTO=""\n* * * * * true', undefined],
  ])('the output of the crontab %j is sent to %j, as by cron', async (crontab, to) => {
    const job = await jobOf(`${crontab}\n`, '--user', 'ann', crontab.includes('www-data') ? '--system' : '--no-system');
    expect(job.notify).toEqual(to && { to: ['default', ...to.flatMap((one) => [`output:${one}`, `not_run:${one}`])] });
  });

  it('a line with an invalid recipient in MAILTO is refused', async () => {
    const { out, error } = await imported('MAILTO=ann smith,ops@example.com\n* * * * * true\n');
    expect(out).toBe('');
    expect(error).toContain('ann smith would receive no email, because it is neither an email address nor the name');
  });

  it('a single note is printed if the emails of imported jobs do not arrive, or arrive on a different machine than the emails of cron', async () => {
    const yaml = (await imported('* * * * * a\n* * * * * b\n', '--user', 'ann')).out;
    const noteOf = async () => (await run(['apply', '--dry-run', '-f', '-'], yaml)).error;
    const belfry = { ...testMember, name: nodeName('belfry') };
    api.harness.members = [belfry];
    expect(await noteOf()).toBe('');
    api.harness.members = [belfry, testMember];
    expect(await noteOf()).toBe(
      'Note: emails to ann are delivered on the server that sends them, not on the node that runs the job\n',
    );
    api.harness.mailServer = 'mail.example.com:25';
    expect(await noteOf()).toMatch(
      /^Warning: ann will receive no email, because the mail server is on another machine: .*\n$/,
    );
    api.harness.hasMailServer = false;
    expect(await noteOf()).toMatch(/^Warning: ann will receive no email from 2 jobs, because .* no mail server: .*\n$/);
  });

  it.each([
    [
      '-*/15 * * * * root test -x /bin/true\n17 * * * * root true\n',
      { schedule: '0 17 * * * *', executor_config: { command: 'true' } },
    ],
    [
      '1\t5\tbell.daily\tnice echo day\n',
      { name: 'belfry-bell-daily', schedule: '0 5 3 * * *', catchup: { policy: 'once', window: '24h' } },
    ],
    ['@monthly 45\tbell.monthly\tnice echo month\n', { name: 'belfry-bell-monthly', schedule: '0 45 3 1 * *' }],
  ])('a crontab can contain %j', async (crontab, job) => {
    expect(await jobOf(crontab)).toMatchObject(job);
  });

  it.each([
    ['*/6 * * * * * echo six fields', 'expected five schedule fields'],
    ['0 30 2 * * * * echo seven fields', '"30" is not a valid hour'],
    ['* Bells of the old town hall', '"Bells" is not a valid hour'],
    ['0 24 * * * echo midnight', '"24" is not a valid hour'],
  ])('a crontab is imported without its invalid line %j', async (line, reason) => {
    const { out, error } = await imported(`${line}\n0 7 * * 1 echo monday\n`);
    expect(error).toContain(`NOT IMPORTED, line 1: ${line} (${reason}`);
    expect((await apply(out)).at(-2)).toBe('1 to create, 0 to change, 0 to delete, 0 unchanged');
  });

  it('--check shows that imported jobs run at the same times as in cron', async () => {
    const lines = ['*/5 * * * *', '30 2 * * *', '0 9 1-7 * 1', '@daily', 'CRON_TZ=Europe/Berlin', '15 10 * * 5-7'];
    const { out, exitCode } = await imported(
      lines.map((line) => (line.includes('=') ? line : `${line} x`)).join('\n'),
      '--check',
    );
    expect(exitCode).toBe(0);
    expect(out.trim().split('\n')).toHaveLength(5);
    expect(out).toMatch(/^root, line 1: 2016 runs, at the same times as in cron$/m);
  });
});

describe('carillon jobs import --machine', () => {
  const table = '# m h dom mon dow user\tcommand\n17 * * * * root echo hourly\n';
  beforeEach(() => {
    folder.write('etc/passwd', 'root:x:0:0::/root:/bin/sh\nann:x:1000:1000::/home/ann:/bin/sh\n');
    folder.write('etc/crontab', table);
    folder.write('etc/cron.d/backup', '0 2 * * * ann /srv/backup.sh\n');
    folder.write('etc/cron.d/backup.dpkg-old', '0 2 * * * ann /srv/old.sh\n');
    folder.write('var/spool/cron/crontabs/ann', '@reboot /srv/up.sh\n0 4 * * * /srv/clean.sh\n');
    chmodSync(path.join(folder.path, 'var/spool/cron/crontabs/ann'), 0o600);
  });

  it('--machine imports all crontabs of the machine as disabled jobs', async () => {
    const { out, error } = await run(['import', '--machine', '--root', folder.path]);
    expect(error).toContain('ann: NOT IMPORTED, line 1: @reboot /srv/up.sh');
    expect(await apply(out)).toEqual([
      '+ belfry-echo-hourly',
      '+ belfry-backup',
      '+ belfry-clean',
      '3 to create, 0 to change, 0 to delete, 0 unchanged',
      'Applied',
    ]);
    const job = api.harness.state.reader.job('belfry-clean');
    expect(job).toMatchObject({ disabled: true, executorConfig: { su: 'ann', cwd: '/home/ann' } });
  });

  it('--machine reports a crontab that can not be read', async () => {
    rmSync(path.join(folder.path, 'etc/crontab'));
    mkdirSync(path.join(folder.path, 'etc/crontab'));
    expect(await run(['import', '--machine', '--root', folder.path])).toMatchObject({
      exitCode: 1,
      out: '',
      error: expect.stringMatching(/^Error: the crontabs can't be read: EISDIR/),
    });
  });

  it('the commands for the next step are printed with the same options', async () => {
    const source = ['--host', 'web1', '--root', folder.path, '--timezone', 'Europe/Berlin', '--cron', 'cronie'];
    const machine = ['import', '--machine', ...source];
    const expected = `carillon jobs ${machine.join(' ')}`;
    const inCluster = await run([...machine, '--cluster', 'prod', '--ca-file', "ann's ca.pem"]);
    expect(inCluster.error).toContain(`: ${expected} --cluster prod --ca-file 'ann'\\''s ca.pem' --switch\n`);
    const url = api.url.replace('//', '//ann:secret@');
    const { error } = await run([...machine, '--api', url, '--switch', '--yes']);
    const shown = api.url.replace('//', '//…@');
    expect(error).toContain(`: ${expected} | carillon jobs apply -f - --api '${shown}'\n`);
  });

  it('imported jobs that were enabled stay enabled if their file is applied again', async () => {
    const { out } = await run(['import', '--machine', '--root', folder.path]);
    await apply(out);
    await run(['toggle', 'belfry-backup']);
    api.harness.services.jobJsonCache.clear();
    const edited = await run(['apply', '-f', '-'], out.replace('schedule: 0 2 * * *', 'schedule: 0 3 * * *'));
    expect(edited.out).toContain('0 to create, 1 to change');
    expect(edited.error).toMatch(
      /^Note: 1 job .* will stay enabled: belfry-backup\. If cron still runs their lines, /m,
    );
    expect(api.harness.state.reader.job('belfry-backup')).toMatchObject({ schedule: '0 0 3 * * *', disabled: false });
    folder.write('etc/cron.d/backup', '0 2 * * * ann /srv/backup.sh  \n');
    const respaced = await apply((await run(['import', '--machine', '--root', folder.path])).out);
    expect(respaced).toContainEqual(expect.stringContaining('0 to create, 1 to change'));
    expect(api.harness.state.reader.job('belfry-backup')?.disabled).toBe(false);
    // The new line gets the name of the enabled job, but cron still runs it.
    folder.write('etc/cron.d/backup', '0 2 * * * ann /srv/backup.sh --all\n');
    const next = await run(['import', '--machine', '--root', folder.path]);
    await run(['apply', '-f', '-', '--prune', '--yes'], next.out);
    expect(api.harness.state.reader.job('belfry-backup')?.disabled).toBe(true);
  });

  it('an enabled job is disabled by `disabled: true` in its file, unless --machine has written this setting', async () => {
    const { out } = await run(['import', '--machine', '--root', folder.path]);
    const enabled = out.replaceAll('disabled: true\n', '');
    // Files of older releases don't contain this key.
    const unmarked = out.replaceAll(/^ *crontab_hash: .*\n/gm, '');
    for (const [before, after] of [
      [enabled, out],
      [unmarked.replaceAll('disabled: true\n', ''), unmarked],
    ]) {
      await apply(before ?? '');
      expect(api.harness.state.reader.job('belfry-backup')?.disabled).toBe(false);
      const { error } = await run(['apply', '-f', '-'], after);
      expect(error).toMatch(/^Warning: 3 imported jobs will be disabled, as in the input: .*belfry-backup.*\. If /m);
      expect(api.harness.state.reader.job('belfry-backup')?.disabled).toBe(true);
    }
  });

  it.each([
    ['does not declare the crontab', (jobs: string) => jobs.replace(/^---\n#.*\nprune:\n.*\n/gm, '')],
    [
      'lists the line of the job as commented out',
      (jobs: string, line: string) => jobs.replace(/^( *crontab: .*backup)$/m, `$1\nswitched: [${line}]`),
    ],
  ])('`disabled: true` disables an imported job, with a warning, if the file %s', async (_, edit) => {
    const { out } = await run(['import', '--machine', '--root', folder.path]);
    await apply(out);
    await run(['enable', 'belfry-backup']);
    const { reader } = api.harness.state;
    const edited = edit(out, reader.job('belfry-backup')?.metadata?.crontab_line ?? '');
    expect(edited).not.toBe(out);
    const { error } = await run(['apply', '-f', '-'], edited);
    expect(error).toMatch(/^Warning: 1 imported job will be disabled, as in the input: belfry-backup\. If /m);
    expect(reader.job('belfry-backup')?.disabled).toBe(true);
  });

  it('--switch refuses if crontab lines were edited after the import, unless --keep-jobs is given', async () => {
    const machine = ['import', '--machine', '--root', folder.path];
    await apply((await run(machine)).out);
    const switchOver = (...args: readonly string[]) => run([...machine, '--switch', '--yes', ...args]);
    // The next check fails, because the test cluster has no such node.
    const nextCheck = expect.stringContaining('the cluster has no node belfry');
    expect(await switchOver()).toMatchObject({ exitCode: 3, error: nextCheck });
    folder.write('etc/cron.d/backup', 'MAILTO=""\nSIZE=9\n0 4 * * * root /srv/backup.sh\n');
    const { exitCode, error } = await switchOver();
    const [title, ...lines] = error.split('\n').filter((line) => !line.startsWith('Error: '));
    expect([exitCode, title]).toEqual([3, expect.stringMatching(/^Warning: after the switch, these jobs will run/)]);
    expect(lines.map((line) => line.replace(/ →.*/, ''))).toEqual([
      '/etc/cron.d/backup, line 3, and the job belfry-backup:',
      '    executor_config.cwd: "/home/ann"',
      expect.stringMatching(/^ {4}executor_config.env: "HOME=/),
      '    executor_config.su: "ann"',
      '    notify.on: ["failure"]',
      '    notify.to: ["default","output:mail:ann","not_run:mail:ann"]',
      '    schedule: "0 2 * * *"',
      '',
    ]);
    expect(error).toMatch(/^Error: nothing was changed, .*: belfry-backup\. .* add --keep-jobs$/m);
    expect((await switchOver('--keep-jobs')).error).toEqual(nextCheck);
    // If the job is enabled, cron and Carillon both run the line until the switch.
    await run(['toggle', 'belfry-backup']);
    api.harness.services.jobJsonCache.clear();
    expect((await switchOver()).error).toEqual(nextCheck);
  });

  it.each([
    ['the job was edited', (yaml: string) => yaml.replace('schedule: 0 2 * * *', 'schedule: 0 3 * * *')],
    [
      'an older release has imported the crontab',
      (yaml: string) => yaml.replaceAll(/^ *(?:crontab_hash|timezone): .*\n/gm, ''),
    ],
  ])('--switch only prints a warning if jobs differ from their crontab lines because %s', async (_, edit) => {
    const machine = ['import', '--machine', '--root', folder.path];
    await apply(edit((await run(machine)).out));
    const { error } = await run([...machine, '--switch', '--yes']);
    expect(error).toMatch(/^Warning: after the switch, .*:\n(?:.*\n)*\/etc\/cron\.d\/backup, line 1, and the job /m);
    expect(error).toContain('the cluster has no node belfry');
  });

  it('--switch warns if local users would no longer receive the emails that cron sends them', async () => {
    const machine = ['import', '--machine', '--root', folder.path];
    folder.write('etc/cron.d/quiet', 'MAILTO=""\n0 5 * * * root /srv/quiet.sh\n');
    await apply((await run(machine)).out);
    const warning = /^Warning: cron sends the output of 3 lines by email to the users of the lines\. /m;
    const errorOfSwitch = async () => (await run([...machine, '--switch', '--yes'])).error;
    expect(await errorOfSwitch()).not.toContain('email');
    api.harness.mailServer = 'mail.example.com:25';
    expect(await errorOfSwitch()).toMatch(
      /^Warning: root, ann will receive no email, because .* on another machine: /m,
    );
    api.harness.hasMailServer = false;
    expect(await errorOfSwitch()).toMatch(warning);
    folder.write('usr/sbin/cron', '');
    folder.write('home/ann/.profile', '');
    folder.write('root/.profile', '');
    expect(await errorOfSwitch()).not.toMatch(warning);
  });

  describe('after --switch has commented out lines', () => {
    const [morning, evening] = ['0 6 * * * root /srv/report.sh\n', '0 18 * * * root /srv/report.sh\n'];
    const importAndApply = async (crontab: string, ...flags: readonly string[]) => {
      folder.write('etc/crontab', crontab);
      const { out } = await run(['import', '--machine', '--root', folder.path]);
      return (await run(['apply', '-f', '-', '--yes', ...flags], out)).out;
    };
    const jobNamed = (name: string) => api.harness.state.reader.job(name);
    const markOf = (name: string) => `#carillon ${jobNamed(name)?.metadata?.crontab_line}# `;
    const crontab = () => readFileSync(path.join(folder.path, 'etc/crontab'), 'utf8');
    const [first, second] = ['belfry-report', 'belfry-report-2'];

    it.each(['with', 'without'])(
      'a new line with the same command gets a new job if the marks are %s IDs',
      async (is) => {
        await importAndApply(morning);
        const mark = is === 'with' ? markOf(first) : '#carillon# ';
        const out = await importAndApply(`${evening}${mark}${morning}`);
        expect(out).toContain(`+ ${second}\n1 to create, 0 to change`);
        expect([jobNamed(first)?.schedule, jobNamed(second)?.schedule]).toEqual(['0 0 6 * * *', '0 0 18 * * *']);
      },
    );

    it('--prune keeps the job of a line that an older release has commented out, even if the line above is an @reboot line with the same command', async () => {
      const reboot = '@reboot root /srv/report.sh\n';
      await importAndApply(reboot + morning);
      const out = await importAndApply(`${reboot}#carillon# ${morning}`, '--prune');
      expect(out).toContain('0 to create, 0 to change, 0 to delete');
    });

    it('--undo refuses to restore lines whose jobs were imported for another node', async () => {
      const machine = ['import', '--machine', '--root', folder.path];
      folder.write('etc/crontab', morning);
      await apply((await run([...machine, '--host', 'web1'])).out);
      await run(['enable', 'web1-report']);
      const marked = `${markOf('web1-report')}${morning}`;
      folder.write('etc/crontab', marked);
      const undo = (...args: readonly string[]) => run([...machine, '--switch', '--undo', '--yes', ...args]);
      expect(await undo()).toMatchObject({
        exitCode: 3,
        error: expect.stringMatching(/^Error: nothing was changed, because the node belfry has no jobs .*: web1\. /),
      });
      expect([crontab(), jobNamed('web1-report')?.disabled]).toEqual([marked, false]);
      expect((await undo('--host', 'web1')).out).toContain('Will disable 1 job\n');
      expect([crontab(), jobNamed('web1-report')?.disabled]).toEqual([morning, true]);
    });

    it('--undo also refuses to restore lines if only some of them have jobs for this node', async () => {
      const machine = ['import', '--machine', '--root', folder.path];
      folder.write('etc/crontab', morning);
      await apply((await run([...machine, '--host', 'web1'])).out);
      const marked = `${markOf('web1-report')}${morning}`;
      await importAndApply(marked + evening);
      await run(['enable', 'web1-report', 'belfry-report']);
      folder.write('etc/crontab', `${marked}${markOf('belfry-report')}${evening}`);
      const undo = (...args: readonly string[]) => run([...machine, '--switch', '--undo', '--yes', ...args]);
      const problem = 'has no jobs for 1 line that --switch commented out, but these nodes have:';
      expect(await undo()).toMatchObject({
        exitCode: 3,
        error: expect.stringContaining(`the node belfry ${problem} web1. `),
      });
      const { error } = await undo('--host', 'web1');
      expect(error).toMatch(
        new RegExp(`the node web1 ${problem} belfry\\. .* until you disable these jobs: belfry-report\n`),
      );
    });

    it('--undo warns about jobs that were changed, disabled or deleted after the switch', async () => {
      await importAndApply(`${morning}${evening}0 20 * * * root /srv/late.sh\n`);
      const lines = [`${markOf(first)}${morning.replace('0 6', '0 5')}`, `${markOf(second)}${evening}`];
      folder.write('etc/crontab', `${lines.join('')}${markOf('belfry-late')}0 20 * * * root /srv/late.sh\n`);
      await run(['enable', first]);
      await run(['delete', 'belfry-late']);
      const { error } = await run(['import', '--machine', '--root', folder.path, '--switch', '--undo', '--yes']);
      expect(error.trim().split('\n')).toEqual([
        expect.stringMatching(/^Warning: cron will run these lines with their old settings/),
        `/etc/crontab, line 1, and the job ${first}:`,
        '    schedule: "0 6 * * *" → "0 5 * * *"',
        expect.stringMatching(/^Warning: cron will also run these lines/),
        `/etc/crontab, line 2: its job ${second} is disabled`,
        '/etc/crontab, line 3: its job no longer exists',
      ]);
    });

    it('--prune deletes only the job of the removed line if another line has the same command', async () => {
      await importAndApply(morning + evening);
      const out = await importAndApply(`${markOf(second)}${evening}`, '--prune');
      expect(out).toContain(`- ${first}\n0 to create, 0 to change, 1 to delete`);
      expect(jobNamed(second)?.schedule).toBe('0 0 18 * * *');
    });
  });

  it('--machine also imports symlinked crontabs, crontabs of users with a dot in their name, and crontabs that are not UTF-8', async () => {
    folder.write('opt/app/cron', '0 5 * * * root /opt/app/run.sh\n');
    symlinkSync('../../opt/app/cron', path.join(folder.path, 'etc/cron.d/app'));
    folder.write('var/spool/cron/crontabs/ann.lee', '0 6 * * * /srv/dot.sh\n');
    folder.write('var/spool/cron/crontabs/bob', Buffer.from('# N\xe4chtlich\n0 7 * * * /srv/bob.sh\n', 'latin1'));
    for (const user of ['ann.lee', 'bob']) chmodSync(path.join(folder.path, 'var/spool/cron/crontabs', user), 0o600);
    folder.write('etc/passwd', ['root', 'ann', 'ann.lee', 'bob'].map((user) => `${user}:x:1:1::/:/bin/sh\n`).join(''));
    const { out, exitCode } = await run(['import', '--machine', '--root', folder.path]);
    expect(exitCode).toBe(0);
    const names = [...out.matchAll(/^name: (.*)/gm)].map(([, name]) => name);
    expect(names.sort()).toEqual(
      ['app-run', 'backup', 'bob', 'clean', 'dot', 'echo-hourly'].map((name) => `belfry-${name}`),
    );
    expect(out).toContain('description: Nächtlich\n');
  });

  it('--machine omits /etc/anacrontab if anacron is not installed, unless --root is a copy without any programs', async () => {
    folder.write('etc/anacrontab', '1 5 cron.daily run-parts /etc/cron.daily\n');
    const importMachine = () => run(['import', '--machine', '--root', folder.path]);
    const name = 'name: belfry-cron-daily\n';
    expect((await importMachine()).out).toContain(name);
    folder.write('usr/sbin/cron', '');
    const { out, error } = await importMachine();
    expect([out.includes('anacrontab'), out.includes(name)]).toEqual([false, false]);
    expect(error).toContain('/etc/anacrontab is not imported, because anacron (/usr/sbin/anacron) is not installed\n');
    folder.write('usr/sbin/anacron', '');
    expect(await importMachine()).toMatchObject({
      out: expect.stringContaining(name),
      error: expect.not.stringContaining('anacron'),
    });
  });

  it("imported jobs run in the root folder if the user's home directory does not exist, as with Debian's cron", async () => {
    const cwdOf = async () => {
      const { out, error } = await run(['import', '--machine', '--root', folder.path]);
      const [, cwd] = /cwd: (.*)\nsu: ann/.exec(out) ?? [];
      return [cwd, error.includes("in the folder /, because the home directory /home/ann doesn't exist")];
    };
    // Without programs, the folder is an incomplete copy of the machine.
    expect(await cwdOf()).toEqual(['/home/ann', false]);
    folder.write('usr/sbin/cron', '');
    expect(await cwdOf()).toEqual(['/', true]);
    folder.write('home/ann/.profile', '');
    expect(await cwdOf()).toEqual(['/home/ann', false]);
  });

  it("imported jobs run in the user's home directory if an error prevents the check whether it exists", async () => {
    folder.write('usr/sbin/cron', '');
    folder.write('home/bob/.profile', '');
    // Causes an error even for root. On a real machine, the directory may be on an NFS server that rejects root.
    symlinkSync('ann', path.join(folder.path, 'home/ann'));
    const { out, exitCode } = await run(['import', '--machine', '--root', folder.path]);
    expect([exitCode, out]).toEqual([0, expect.stringContaining('cwd: /home/ann\n')]);
  });

  it('--machine --root uses the time zone in etc/localtime below this root folder', async () => {
    const zone = '/usr/share/zoneinfo/Asia/Tokyo';
    symlinkSync(zone, path.join(folder.path, 'etc/localtime'));
    const { out } = await run(['import', '--machine', '--root', folder.path]);
    expect(out.match(/^timezone: .*/gm)).toEqual(Array.from({ length: 3 }, () => 'timezone: Asia/Tokyo'));
  });

  it('refuses the lines of files that cron ignores completely because of a single error', async () => {
    const files = {
      'bad-line': '0 1 * * * root a\n99 * * * * root b\n',
      'no-newline': '0 1 * * * root a',
      'empty-value': 'MAILTO=\n0 1 * * * root a\n',
      'unknown-user': '0 1 * * * munin a\n',
      step: '0/5 1 * * * root a\n',
      writable: '0 1 * * * root a\n',
      good: 'MAILTO=""\n@daily root a\n',
    };
    for (const [name, text] of Object.entries(files)) folder.write(`etc/cron.d/${name}`, text);
    chmodSync(path.join(folder.path, 'etc/cron.d/writable'), 0o664);
    chmodSync(path.join(folder.path, 'var/spool/cron/crontabs/ann'), 0o640);
    const { out, error } = await run(['import', '--machine', '--root', folder.path]);
    expect([...new Set(error.match(/(?<=cron doesn't run it, because ).*(?=: correct this)/g))]).toEqual([
      'of line 2 ("99" is not a valid minute)',
      'line 1 has no value (to set an empty value, write MAILTO="")',
      'its last line does not end with a newline',
      'of line 1 (0/5 has a step, but no range such as 0-59)',
      "the user munin wasn't found",
      'its group or other users can write to it',
      'its mode is not 0600',
    ]);
    expect(Object.keys(files).filter((name) => out.includes(`:/etc/cron.d/${name}\n  crontab_line`))).toEqual(['good']);
    const check = await run(['import', '--machine', '--root', folder.path, '--cron', 'debian', '--check']);
    expect(check.out).toMatch(/^\/etc\/cron.d\/step, line 1: DIFFERS from cron/m);
  });
});
