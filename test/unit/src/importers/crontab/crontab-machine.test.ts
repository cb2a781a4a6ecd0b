import { chmodSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findExpiredUsers } from '../../../../../src/importers/crontab/ignored-crontabs.ts';
import { withoutLock } from '../../../../../src/importers/crontab/machine-lock.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli } from '../../../../support/cli/cli.ts';
import { jobsIn } from '../../../../support/cli/imports.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
beforeEach(() => {
  folder = new TemporaryFolder();
  folder.write('etc/passwd', 'root:x:0:0::/root:/bin/sh\nann:x:1000:1000::/home/ann:/bin/sh\n');
});
afterEach(() => folder.remove());

/** Imports the crontabs of the machine whose files are in the folder. */
const importMachine = (environment: Readonly<Record<string, string>> = {}, ...flags: readonly string[]) =>
  cli(['jobs', 'import', '--machine', '--root', folder.path, ...flags], { environment });
const commandsIn = (yaml: string) =>
  jobsIn(yaml)
    .map((job) => job.executor_config?.command)
    .filter((command) => command !== undefined)
    .map(withoutLock);
/** Returns the files whose lines are refused because cron ignores them, with the reason. */
const ignoredIn = (error: string) =>
  [...error.matchAll(/([\w-]+): NOT IMPORTED.*cron doesn't run it, because (.*): correct/g)].map(
    ([, name, why]) => `${name}: ${why}`,
  );
const writeOwnCrontab = (user: string, text: string) => {
  folder.write(`var/spool/cron/crontabs/${user}`, text);
  chmodSync(path.join(folder.path, 'var/spool/cron/crontabs', user), 0o600);
};

describe('the crontabs of a machine with cronie', () => {
  beforeEach(() => folder.write('etc/os-release', 'ID="rocky"\nID_LIKE="rhel centos fedora"\n'));

  it('cronie also reads files with a dot in /etc/cron.d, but no backups', async () => {
    const names = [
      'backup.cron',
      'shop.example.com',
      'old~',
      'a.rpmsave',
      'a.rpmorig',
      'a.rpmnew',
      '.hidden',
      '#edited#',
    ];
    for (const name of names) folder.write(`etc/cron.d/${name}`, `0 1 * * * root /srv/${name}\n`);
    expect(commandsIn((await importMachine()).out)).toEqual(['/srv/backup.cron', '/srv/shop.example.com']);
  });

  it('crontabs that cronie ignores because of their mode are not imported', async () => {
    for (const [name, mode] of [
      ['script', 0o755],
      ['shared', 0o664],
      ['good', 0o644],
    ] as const) {
      folder.write(`etc/cron.d/${name}`, '0 1 * * * root a\n99 * * * * root b\n');
      chmodSync(path.join(folder.path, 'etc/cron.d', name), mode);
    }
    const { error } = await importMachine();
    expect(ignoredIn(error)).toEqual(
      ['script', 'shared'].map((name) => `${name}: it is executable, or its group or other users can write to it`),
    );
  });
});

it("files that Debian's cron ignores are not imported, even if --cron says that the crontabs were written for cronie", async () => {
  for (const name of ['backup', 'backup.dpkg-old', 'report.disabled'])
    folder.write(`etc/cron.d/${name}`, `CRON_TZ=Asia/Tokyo\n0 1 * * * root /srv/${name}\n`);
  const { out, error } = await importMachine({}, '--cron', 'cronie');
  expect(error.match(/\S+(?= is not imported)/g)).toEqual(['/etc/cron.d/report.disabled']);
  expect(commandsIn(out)).toEqual(['/srv/backup']);
  expect(out).toContain('\ntimezone: Asia/Tokyo\n');
});

it('the crontabs of Alpine are in /etc/crontabs, and BusyBox reads no others', async () => {
  folder.write('etc/os-release', 'ID=alpine\n');
  folder.write('etc/crontabs/root', '0 1 * * * echo %F\n');
  folder.write('etc/crontabs/cron.update', 'root\n');
  folder.write('etc/crontab', '0 1 * * * root echo unused\n');
  folder.write('var/spool/cron/.keep', '');
  symlinkSync('../../../etc/crontabs', path.join(folder.path, 'var/spool/cron/crontabs'));
  expect(commandsIn((await importMachine()).out)).toEqual(['echo %F']);
});

it.each(['lib', 'usr/lib'])(
  'if cronie is installed on Alpine, system crontabs are imported too, and \\% is a percent sign: /%s/apk/db/installed',
  async (parent) => {
    folder.write('etc/os-release', 'ID=alpine\n');
    folder.write('etc/crontabs/root', "0 1 * * * date '+\\%F'\n");
    folder.write('etc/crontab', '0 1 * * * root echo system\n');
    folder.write('etc/cron.d/shop', '0 1 * * * root echo shop\n');
    folder.write('var/spool/cron/.keep', '');
    symlinkSync('../../../etc/crontabs', path.join(folder.path, 'var/spool/cron/crontabs'));
    const packages = (name: string) => `C:Q1a=\nP:busybox\nV:1.37.0-r12\n\nC:Q1b=\nP:${name}\nV:1.7.2-r0\n`;
    folder.write(`${parent}/apk/db/installed`, packages('cronie-doc'));
    expect(commandsIn((await importMachine()).out)).toEqual(["date '+\\%F'"]);
    folder.write(`${parent}/apk/db/installed`, packages('cronie'));
    const { out } = await importMachine();
    expect(commandsIn(out)).toEqual(['echo system', 'echo shop', "date '+%F'"]);
    expect(out.match(/ output:mail:root,/g)).toHaveLength(3);
  },
);

describe('the settings of another machine', () => {
  it('the umask, PATH and time zone of jobs from another machine are those of this machine', async () => {
    folder.write('etc/group', 'ann:x:1000:\n');
    folder.write('etc/pam.d/cron', '@include common-session-noninteractive\n');
    folder.write('etc/pam.d/common-session-noninteractive', 'session optional pam_umask.so\n');
    folder.write('etc/login.defs', 'UMASK 022\n');
    folder.write('etc/environment', 'PATH=/opt/bin\n');
    folder.write('etc/systemd/system/cron.service', '[Service]\nExecStart=/usr/sbin/cron -f -P\n');
    folder.write('etc/systemd/system/cron.service.d/override.conf', '[Service]\nEnvironment=TZ=Asia/Tokyo\n');
    writeOwnCrontab('ann', '0 1 * * * a\n');
    const { out } = await importMachine({ TZ: 'Europe/Berlin' });
    expect(commandsIn(out)).toEqual(['umask 002; a']);
    expect(out).toContain('PATH: /opt/bin }\n');
    expect(out).toContain('\ntimezone: Asia/Tokyo\n');
  });

  it('the time zone of another machine is known even if its time zone files were not copied', async () => {
    symlinkSync('../usr/share/zoneinfo/Asia/Tokyo', path.join(folder.path, 'etc/localtime'));
    writeOwnCrontab('ann', '0 1 * * * a\n');
    const { out, error } = await importMachine({ TZ: 'Europe/Berlin' });
    expect(out).toContain('\ntimezone: Asia/Tokyo\n');
    expect(error).not.toContain('time zone');
  });

  it('a note is printed if the time zone of another machine is unknown', async () => {
    writeOwnCrontab('ann', '0 1 * * * a\n');
    expect((await importMachine()).error).toContain(`${folder.path} contains no etc/localtime, so the schedules `);
  });
});

describe('lines that cron does not run', () => {
  it('the lines of users whose account has expired are not imported', async () => {
    // The clock of this test shows 1 January 1970.
    folder.write('etc/shadow', 'root:*:::::::\nann:*::::::0:\n');
    writeOwnCrontab('ann', '0 1 * * * a\n');
    writeOwnCrontab('root', '0 1 * * * a\n');
    const { error } = await importMachine();
    expect(ignoredIn(error)).toEqual(['ann: the account of ann or its password has expired']);
  });

  it.each([
    ['the account has expired', 'ann:*:20000:0:99999:7::20100:', true],
    ['the account expires later', 'ann:*:20000:0:99999:7::20101:', false],
    ['the password has expired', 'ann:$y$:20000:0:90:7:::', true],
    ['the password is still valid', 'ann:$y$:20000:0:365:7:::', false],
    ['the password must be changed', 'ann:$y$:0:0:99999:7:::', true],
    ['nothing expires', 'ann:*:::::::', false],
  ])("cron refuses to run a user's lines only if the account or password has expired: %s", (_, line, isExpired) => {
    expect([...findExpiredUsers(`root:*:20000:0:99999:7:::\n${line}\n`, 20_100)]).toEqual(isExpired ? ['ann'] : []);
  });

  it("Debian's cron ignores a crontab with a long command, or with text after a quoted value", async () => {
    const files = {
      long: `0 1 * * * root ${'a'.repeat(999)}\n`,
      'almost-long': `0 1 * * * root ${'a'.repeat(998)}\n`,
      'text-after-quote': 'MAILTO="ops@example.com" # team\n0 1 * * * root a\n',
      'open-quote': "A='b\n0 1 * * * root a\n",
      'quotes-inside': 'A=b "c" d\nB = "c"  \n0 1 * * * root A="b" c\n',
      'last-comment': '0 1 * * * root a\n# the end',
      'last-blank': '0 1 * * * root a\n  ',
    };
    for (const [name, text] of Object.entries(files)) folder.write(`etc/cron.d/${name}`, text);
    const { error } = await importMachine();
    expect(ignoredIn(error)).toEqual([
      'long: the command in line 1 has 999 or more bytes',
      'open-quote: line 1 has a value with an unclosed quote, or with text after the quote',
      'text-after-quote: line 1 has a value with an unclosed quote, or with text after the quote',
    ]);
  });
});

it('if an older release has imported a crontab, a new import updates its jobs instead of creating others', async () => {
  folder.write('etc/group', 'ann:x:1000:\n');
  folder.write('etc/pam.d/cron', 'session optional pam_umask.so umask=027\n');
  writeOwnCrontab('ann', 'MAILTO=ops@example.com\n5 4 * * * /srv/ring.sh\n');
  const { out } = await importMachine();
  const lines = out.match(/^ {2}crontab_(?:line|hash): .*/gm);
  expect(lines).toEqual(['  crontab_line: 3d21e6e8', expect.stringMatching(/: [0-9a-f]{8}$/)]);
  const api = await HttpApi.start();
  try {
    const apply = (yaml: string) => api.cli(['jobs', 'apply', '-f', '-'], undefined, folder.path, yaml);
    const old = out.replace('umask 007; ', '').replace(',MAILTO=ops@example.com', '');
    expect((await apply(old)).out).toContain('1 to create, 0 to change');
    expect((await apply(out)).out).toMatch(/^~ belfry-ring\n(?: .*\n)+0 to create, 1 to change, 0 to delete/);
  } finally {
    api.close();
  }
});
