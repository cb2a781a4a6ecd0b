import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import path from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { needsOf } from '../../../../../src/importers/crontab/job-needs.ts';
import { withAnacronLock, withoutLock } from '../../../../../src/importers/crontab/machine-lock.ts';
import { system } from '../../../../../src/platform/system.ts';
import { findServerZone } from '../../../../../src/schedule/time-zones.ts';
import { withoutGuards } from '../../../../../src/state/crontabs/line-conditions.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { jobsIn } from '../../../../support/cli/imports.ts';
import { needs } from '../../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const accounts = 'root:x:0:0:root:/root:/bin/bash\nann:x:1000:50::/home/ann:/bin/sh\nmail:x:8:8::/var/mail:/bin/sh\n';

/** This file exists on Debian if cronie is installed instead of Debian's own cron. */
const cronieOnDebian = { '/var/lib/dpkg/info/cronie.list': '' };

interface ImportedJob {
  readonly schedule: string;
  readonly timezone: string;
  readonly hours?: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly executor_config: Readonly<Record<string, string>>;
}

interface Given {
  readonly files?: Readonly<Record<string, string>>;
  readonly flags?: readonly string[];
  /** Value of the variable TZ. */
  readonly zone?: string;
  readonly isContainer?: true;
}

/** The time zone of the machine that runs this test. */
const machineZone = findServerZone(undefined).name;

async function importOf(
  crontab: string | Uint8Array,
  { files = {}, flags = [], zone = machineZone, isContainer }: Given = {},
) {
  const own = isContainer ? {} : { '/etc/localtime': '', '/run/systemd/system': '' };
  const machine = { files: { '/etc/passwd': accounts, ...own, ...files }, environment: { TZ: zone, LOGNAME: 'ann' } };
  const result = await cli(['jobs', 'import', '-', ...flags], machine, 0, noTerminal, crontab);
  const documents: readonly object[] = jobsIn(result.out);
  const jobs = documents.filter((document): document is ImportedJob => 'executor_config' in document);
  return { ...result, jobs: jobs.map(withoutAnacronLock) };
}

/** All commands from an anacrontab have this lock, so only one test looks at it. */
function withoutAnacronLock(job: ImportedJob): ImportedJob {
  const { command = '' } = job.executor_config;
  const inner = withoutLock(command);
  return withAnacronLock(inner) === command
    ? { ...job, executor_config: { ...job.executor_config, command: inner } }
    : job;
}

const commandOf = async (command: string, ...flags: readonly string[]): Promise<string | undefined> =>
  (await importOf(`* * * * * ${command}\n`, { flags: ['--no-system', ...flags] })).jobs[0]?.executor_config.command;

describe('the user column of a crontab', () => {
  const withUser = [
    ['*/5 * * * * munin if [ -x /usr/bin/munin-cron ]; then /usr/bin/munin-cron; fi', 'munin', 'if ['],
    ['0 3 * * * postgres /usr/bin/vacuumdb --all', 'postgres', '/usr/bin/vacuumdb'],
    ['0 3 * * * www-data php /srv/cron.php', 'www-data', 'php'],
    ['0 3 * * * _smokeping test -x /bin/x && /bin/x', '_smokeping', 'test'],
    ['@daily\tlist.admin\t[ -d /srv ] && find /srv -delete', 'list.admin', '['],
    ['0 3 * * * nagios PATH=/opt/bin check', 'nagios', 'PATH=/opt/bin'],
    ['0 3 * * * ann backup home', 'ann', 'backup'],
  ] as const;
  it.each(withUser)('the user column of a crontab is detected in %s', async (line, user, command) => {
    const { jobs } = await importOf(`${line}\n`);
    expect(jobs[0]?.executor_config).toMatchObject({
      su: user,
      command: expect.stringMatching(`^(?:cd; )?(?:[{] )?${escaped(command)}`),
    });
  });

  it.each([
    '0 3 * * * mail -s report ann',
    '0 3 * * * mail ann < /srv/report',
    '0 3 * * * php /srv/cron.php',
    '0 3 * * * /srv/backup.sh /srv/data',
    '0 3 * * * my-backup --all',
    '0 3 * * * my-backup > /dev/null',
    '0 3 * * * my-backup',
    '0 3 * * * cd /srv && ./run.sh',
    '0 3 * * * GREETING=hello echo',
  ])('no user column is detected in %s', async (line) => {
    const { jobs } = await importOf(`${line}\n`);
    expect(jobs[0]?.executor_config).toMatchObject({ su: 'ann', command: line.slice('0 3 * * * '.length) });
  });
});

const escaped = (text: string): string => text.replace(/[[\]/.]/g, '\\$&');

describe('a crontab command with backslashes', () => {
  it.each([
    ["sed 's/\\\\(l\\\\)/[\\\\1]/'", "sed 's/\\(l\\)/[\\1]/'"],
    ["printf 'a\\tb'", "printf 'a\\tb'"],
    ['echo \\\\\\\\', 'echo \\\\'],
    ['date +\\%F', 'date +%F'],
    ['echo \\\\\\%', 'echo \\%'],
  ])("%s is imported as %s for Debian's cron", async (written, expected) => {
    expect(await commandOf(written)).toBe(expected);
  });

  it('a command keeps its backslashes if the cron is cronie, as on Red Hat systems', async () => {
    expect(await commandOf('echo \\\\ \\%', '--cron', 'cronie')).toBe('echo \\\\ %');
    const files = { '/etc/os-release': 'NAME="Rocky Linux"\nID="rocky"\nID_LIKE="rhel centos fedora"\n' };
    const { jobs } = await importOf('* * * * * echo \\\\\n', { files });
    expect(jobs[0]?.executor_config.command).toBe('echo \\\\');
  });

  it('a crontab command ends at a percent sign that follows a pair of backslashes', async () => {
    const { jobs } = await importOf('* * * * * cat \\\\%in \\\\%put\n');
    expect(jobs[0]?.executor_config).toMatchObject({
      command: 'cat \\',
      payload: Buffer.from('in \\%put\n').toString('base64'),
    });
  });

  it('a command from an anacrontab is imported unchanged, even if it contains percent signs', async () => {
    const command = "tar czf /backup/$(date +%F).tgz /srv && printf '\\\\%s' done";
    const { jobs, out } = await importOf(`1 5 backup.daily ${command}\n`);
    expect(jobs[0]?.executor_config).toMatchObject({ command });
    expect(out).not.toContain('payload');
  });
});

it('imported cron jobs run on the node of this machine, even if the host was renamed', async () => {
  const files = { [`${system.serviceData}/node-name`]: 'web1\n' };
  const { jobs } = await importOf('0 9 * * * a\n', { files });
  expect(jobs[0]).toMatchObject({ tags: { node: 'web1' }, metadata: { crontab: 'web1:ann' } });
});

describe.skipIf(process.platform === 'win32')('a user who is not in /etc/passwd', () => {
  const folder = new TemporaryFolder();
  afterEach(() => {
    vi.unstubAllEnvs();
    folder.remove();
  });

  it(
    'a user who is not in /etc/passwd is looked up in the directory service, with the home directory',
    needs('getent'),
    async () => {
      folder.write('getent', '#!/bin/sh\necho "$3:x:4711:4712::/net/$3:/bin/sh"\n');
      chmodSync(path.join(folder.path, 'getent'), 0o755);
      vi.stubEnv('PATH', `${folder.path}${path.delimiter}${process.env.PATH}`);
      const given = { flags: ['--system'], files: { '/net/carol-of-ldap': '' } };
      const { jobs } = await importOf('* * * * * carol-of-ldap ./backup.sh\n', given);
      expect(jobs[0]?.executor_config).toMatchObject({ su: 'carol-of-ldap', cwd: '/net/carol-of-ldap' });
    },
  );

  it('the umask of a user from the directory service lets the own group write', needs('getent'), async () => {
    const answers = 'if [ $1 = group ]; then echo "$3:x:4712:"; else echo "$3:x:4711:4712::/net/$3:/bin/sh"; fi';
    folder.write('getent', `#!/bin/sh\n${answers}\n`);
    chmodSync(path.join(folder.path, 'getent'), 0o755);
    vi.stubEnv('PATH', `${folder.path}${path.delimiter}${process.env.PATH}`);
    const files = { '/etc/pam.d/cron': 'session optional pam_umask.so usergroups\n' };
    const { jobs } = await importOf('* * * * * erin-of-ldap ./backup.sh\n', { flags: ['--system'], files });
    expect(jobs[0]?.executor_config.command).toBe('umask 002; ./backup.sh');
  });

  it('the shell finds the home directory if neither /etc/passwd nor the directory service has the user', async () => {
    // Getent has the same exit code if the service is stopped.
    folder.write('getent', '#!/bin/sh\nexit 2\n');
    chmodSync(path.join(folder.path, 'getent'), 0o755);
    vi.stubEnv('PATH', `${folder.path}${path.delimiter}${process.env.PATH}`);
    const { jobs } = await importOf('* * * * * dan-of-ldap ./backup.sh\n', { flags: ['--system'] });
    expect(jobs[0]?.executor_config).toMatchObject({ command: 'cd; ./backup.sh', cwd: '/', su: 'dan-of-ldap' });
  });

  it('the shell finds the home directory if the crontab is from a different machine', async () => {
    const { jobs } = await importOf('* * * * * carol-of-ldap ./backup.sh\n', { flags: ['--system', '--host=web1'] });
    expect(jobs[0]?.executor_config.command).toBe('cd; ./backup.sh');
  });
});

it.each(['/nonexistent', '/dev/null'])('imported cron jobs run in / if the home of their user is %s', async (home) => {
  const files = { '/etc/passwd': `app:x:999:999::${home}:/bin/false\n`, '/dev/null': '' };
  const { jobs } = await importOf('* * * * * app /srv/app.sh\n', { files, flags: ['--system'] });
  expect(jobs[0]?.executor_config.cwd).toBe('/');
});

describe('the time zone of imported cron jobs', () => {
  it('the time zone of imported cron jobs is that of the machine, with a note if TZ is different', async () => {
    const zone = machineZone === 'Asia/Tokyo' ? 'Europe/Berlin' : 'Asia/Tokyo';
    const { jobs, error } = await importOf('0 9 * * * a\n@daily b\n', { zone });
    expect(jobs.map(({ timezone }) => timezone)).toEqual([machineZone, machineZone]);
    expect(error).toContain(`in the time zone ${machineZone}\n`);
    const note = `If cron uses the time zone in TZ, add --timezone ${zone}\n`;
    expect(error).toContain(note);
    expect((await importOf('0 9 * * * a\n', { zone, flags: ['--check'] })).error).toContain(note);
    expect((await importOf('0 9 * * * a\n')).error).not.toContain('TZ');
  });

  it('the time zone of imported cron jobs is that of TZ in a container, or UTC without /etc/localtime', async () => {
    const { jobs, error } = await importOf('0 9 * * * a\n', { zone: 'Asia/Tokyo', isContainer: true });
    expect(jobs[0]?.timezone).toBe('Asia/Tokyo');
    expect(error).toContain('If cron uses the time zone in /etc/localtime, add --timezone UTC\n');
    const files = { '/run/systemd/system': '' };
    const host = await importOf('0 9 * * * a\n', { zone: 'Asia/Tokyo', isContainer: true, files });
    expect(host.jobs[0]?.timezone).toBe('UTC');
  });

  it.each([
    ['/etc/default/cron', "READ_ENV=yes\nTZ='Asia/Tokyo'\n", 'Asia/Tokyo'],
    ['/etc/sysconfig/crond', 'CRONDARGS=\nTZ=Asia/Tokyo\n', 'Asia/Tokyo'],
    ['/etc/systemd/system/cron.service', '[Service]\nEnvironment=LANG=C "TZ=Asia/Tokyo"\n', 'Asia/Tokyo'],
    ['/etc/default/cron', '#TZ=Asia/Tokyo\n', 'UTC'],
    // Systemd ignores lines with `export`.
    ['/etc/default/cron', 'export TZ=Asia/Tokyo\n', 'UTC'],
  ])('if cron has its own time zone, the imported jobs use it: %s contains %j', async (path, text, timezone) => {
    const files = { '/run/systemd/system': '', [path]: text };
    const { jobs, error } = await importOf('0 9 * * * a\n', { zone: 'UTC', isContainer: true, files });
    expect(jobs[0]?.timezone).toBe(timezone);
    const note = `The schedules are imported in Asia/Tokyo, the time zone in ${path}. If cron uses the time zone in /etc/localtime, add --timezone UTC\n`;
    expect(error.includes(note)).toBe(timezone !== 'UTC');
  });

  it('the time zone of imported cron jobs can be set with --timezone', async () => {
    const { jobs } = await importOf('0 9 * * * a\n', { flags: ['--timezone', 'Asia/Tokyo'] });
    expect(jobs[0]?.timezone).toBe('Asia/Tokyo');
    expect(await importOf('0 9 * * * a\n', { flags: ['--timezone', 'Tokyo'] })).toMatchObject({
      exitCode: 1,
      error: expect.stringContaining('--timezone: unknown time zone Tokyo'),
    });
  });

  it("the time zone in CRON_TZ is ignored for Debian's cron, with a warning", async () => {
    const crontab = 'CRON_TZ=Asia/Tokyo\n0 9 * * * /srv/ring.sh\n';
    const debian = await importOf(crontab, { flags: ['--timezone', 'Europe/Berlin'] });
    expect([debian.jobs[0]?.timezone, debian.error]).toEqual([
      'Europe/Berlin',
      expect.stringContaining(
        "Debian's cron ignores CRON_TZ=Asia/Tokyo, so the imported jobs also run in Europe/Berlin. To run them in Asia/Tokyo, change the timezone of the jobs\n",
      ),
    ]);
    const cronie = await importOf(crontab, { flags: ['--cron', 'cronie'] });
    expect([cronie.jobs[0]?.timezone, cronie.error.includes('CRON_TZ')]).toEqual(['Asia/Tokyo', false]);
  });
});

describe('the environment of imported cron jobs', () => {
  it('imported cron jobs get the variables of PAM, and the PATH and SHELL of cron', async () => {
    const files = {
      '/etc/environment':
        'PATH="/opt/bin:/bin"\nexport PROXY="http://proxy:3128" # office\nHOSTS=a,b\nLANG=de_DE.UTF-8\n',
      '/etc/default/locale': 'LANG="C.UTF-8"\n',
    };
    const { jobs } = await importOf('* * * * * first\nPROXY=none\nLOGNAME=eve\n* * * * * second\n', { files });
    const own = 'HOME=/home/ann,LOGNAME=ann,USER=ann,SHELL=/bin/sh,PATH=/usr/bin:/bin';
    expect(jobs.map(({ executor_config }) => executor_config)).toMatchObject([
      { env: `${own},PROXY=http://proxy:3128" ,LANG=C.UTF-8`, command: "export HOSTS='a,b'; first" },
      { env: `${own},PROXY=none,LANG=C.UTF-8`, command: "export HOSTS='a,b'; second" },
    ]);
  });

  it.each([
    ['-f', 'PATH=/opt/bin:/bin', '/usr/bin:/bin'],
    ['-f -P', 'PATH=/opt/bin:/bin', '/opt/bin:/bin'],
    ['-f -P', '', '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'],
  ])(
    'imported cron jobs get the same PATH as in cron if it is started with %s, and /etc/environment contains %j',
    async (options, text, path) => {
      const unit = `[Service]\nExecStart=/usr/sbin/cron ${options} $EXTRA_OPTS\n`;
      const files = { '/etc/environment': text, '/usr/lib/systemd/system/cron.service': unit };
      const { jobs } = await importOf('* * * * * a\n', { files });
      expect(jobs[0]?.executor_config.env).toMatch(new RegExp(`,PATH=${path}$`));
    },
  );

  it('imported cron jobs get the default PATH of cron in a container, where the -P in the unit file of cron has no effect', async () => {
    const files = { '/usr/lib/systemd/system/cron.service': '[Service]\nExecStart=/usr/sbin/cron -f -P\n' };
    const { jobs } = await importOf('* * * * * a\n', { files, isContainer: true });
    expect(jobs[0]?.executor_config.env).toMatch(/,PATH=\/usr\/bin:\/bin$/);
  });

  it('imported cron jobs also find programs in /usr/sbin and /sbin if the cron is cronie', async () => {
    const pathOf = async (files: Given['files']) => {
      const { jobs } = await importOf('* * * * * a\n', { files: { ...cronieOnDebian, ...files } });
      return jobs[0]?.executor_config.env?.replace(/.*,PATH=/, '');
    };
    expect(await pathOf({ '/etc/environment': 'PATH=/opt/bin' })).toBe('/usr/bin:/bin:/usr/sbin:/sbin');
    const ofDaemon = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
    expect(await pathOf({ '/etc/sysconfig/crond': 'CRONDARGS="-s -P"\n' })).toBe(ofDaemon);
  });

  it('commands of imported cron jobs can use MAILTO, but not change LOGNAME', async () => {
    const { jobs } = await importOf('MAILTO=ops@example.com\nLOGNAME=eve\n* * * * * report | mail $MAILTO\n');
    const env = jobs[0]?.executor_config.env?.split(',');
    expect(env).toEqual(expect.arrayContaining(['MAILTO=ops@example.com', 'LOGNAME=ann']));
    const { jobs: several } = await importOf('MAILTO=ann,bob\n* * * * * a\n');
    expect(several[0]?.executor_config.command).toBe("export MAILTO='ann,bob'; a");
  });

  it.each(['/bin/tcsh', '/usr/bin/csh'])('commands for %s set variables with a comma with setenv', async (shell) => {
    const { jobs } = await importOf(`SHELL=${shell}\nMAILTO=ann,bob\n* * * * * a\n`);
    expect(jobs[0]?.executor_config).toMatchObject({ shell, command: "setenv MAILTO 'ann,bob'; a" });
  });

  it("root's lines in system crontabs get no variables and limits of PAM if the cron is cronie", async () => {
    const files = { '/etc/environment': 'PROXY=a\n', '/etc/security/limits.conf': 'root soft nofile 9\n' };
    const configOf = async (others: Given['files'], ...flags: readonly string[]) => {
      const given = { files: { ...files, ...others }, flags: ['--system', ...flags] };
      return (await importOf('* * * * * root a\n', given)).jobs[0]?.executor_config;
    };
    // `--cron` only affects how the text of the crontab is interpreted.
    for (const flags of [[], ['--cron=cronie']]) {
      expect(await configOf({}, ...flags)).toMatchObject({
        command: 'prlimit --pid=$$ --nofile=9: 2>/dev/null; a',
        env: expect.stringMatching(/,PATH=\/usr\/bin:\/bin,PROXY=a$/),
      });
    }
    expect(await configOf(cronieOnDebian)).toMatchObject({ command: 'a', env: expect.not.stringContaining('PROXY') });
  });

  it('jobs from an anacrontab run in the root folder with /bin/sh, and with the PATH of a systemd service', async () => {
    const { jobs } = await importOf('SHELL=/bin/bash\n1 5 backup.daily run-parts /etc/cron.daily\n');
    expect(jobs[0]?.executor_config).toMatchObject({
      shell: 'true',
      cwd: '/',
      env: expect.stringContaining(',SHELL=/bin/bash,PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:'),
    });
  });

  it('variables from pam_env.conf are imported, and those that PAM computes must be set in the crontab', async () => {
    const rules = '# REMOTEHOST DEFAULT=localhost\nDISPLAY DEFAULT=:0\nCACHE DEFAULT=@{HOME}/cache\n';
    const files = { '/etc/security/pam_env.conf': rules };
    const { jobs, error } = await importOf('* * * * * a\nCACHE=/tmp\n* * * * * b\n', { files });
    expect(error).toMatch(/NOT IMPORTED, line 1: .*computes its variable CACHE: set this variable in the crontab/);
    expect(jobs.map(({ executor_config: { env } }) => env)).toEqual([expect.stringMatching(/DISPLAY=:0,CACHE=\/tmp$/)]);
  });

  it('the environment of imported cron jobs is read from this machine, with a warning if --host names a different one', async () => {
    const { error } = await importOf('* * * * * a\n', { flags: ['--host', 'web1'] });
    expect(error).toContain('If they differ on web1, run the import there');
    expect((await importOf('* * * * * a\n')).error).not.toContain('If they differ on');
  });

  it("imported cron jobs run with the user's limits from limits.conf, and a note lists these limits", async () => {
    const files = {
      '/etc/group': 'backup:x:34:ann\nann:x:50:\n',
      '/etc/security/limits.conf': [
        '# * hard core 0',
        '* soft nofile 2048',
        '* hard nproc 500',
        '@backup - memlock 64 # KiB',
        '@other hard nofile 9',
        'ann hard nproc 777',
        'ann soft cpu unlimited',
        'ann hard maxlogins 4',
        'root soft nofile 3000',
      ].join('\n'),
    };
    const { jobs, error } = await importOf('* * * * * root true\n* * * * * ann true\n', { files });
    expect(jobs.map(({ executor_config }) => executor_config.command)).toEqual([
      'prlimit --pid=$$ --nofile=3000: 2>/dev/null; true',
      [
        'prlimit --pid=$$ --nofile=2048: 2>/dev/null; ',
        'prlimit --pid=$$ --nproc=777:777 2>/dev/null; ',
        'prlimit --pid=$$ --memlock=65536:65536 2>/dev/null; ',
        'prlimit --pid=$$ --cpu=unlimited: 2>/dev/null; true',
      ].join(''),
    ]);
    expect(error).toContain(
      'The jobs of ann will run with the resource limits from /etc/security/limits.conf (nofile=2048:, ',
    );
  });

  it.each([
    ['300', '300'],
    ['2000000000', '500'],
  ])('gives a job with a soft limit of %s files %s if the hard limit cannot be raised', async (soft, expected) => {
    const files = { '/etc/security/limits.conf': `ann soft nofile ${soft}\nann hard nofile 4000000000` };
    const { jobs } = await importOf('* * * * * ann ulimit -Sn\n', { files });
    const script = `ulimit -n 500; ulimit -Sn 100; ${jobs[0]?.executor_config.command}`;
    expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(`${expected}\n`);
  });

  // The meaning of each form is described in limits.conf(5).
  it.each([
    [':1000', true],
    [':1001', false],
    ['1000:', true],
    ['1001:', false],
    ['900:1000', true],
    ['900:999', false],
    [':', false],
    // For a single group, the supplementary groups count too. For a range, only the primary group counts.
    ['@:50', true],
    ['@:34', true],
    ['@:35', false],
    ['@40:', true],
    ['@30:40', false],
    ['@51:', false],
  ])('the range %s in limits.conf applies to the user 1000 with the groups 50 and 34: %s', async (range, applies) => {
    const files = {
      '/etc/passwd': 'ann:x:1000:50::/home/ann:/bin/sh\n',
      '/etc/group': 'backup:x:34:ann\nann:x:50:\n',
      '/etc/security/limits.conf': `${range} soft nofile 9\n`,
    };
    const { jobs } = await importOf('* * * * * ann true\n', { files });
    expect(jobs[0]?.executor_config.command).toBe(`${applies ? 'prlimit --pid=$$ --nofile=9: 2>/dev/null; ' : ''}true`);
  });

  it('a line of limits.conf with only a user or group and - exempts them from all limits', async () => {
    const files = { '/etc/group': 'backup:x:34:ann\n' };
    const commandWith = async (exempted: string) => {
      const limits = { '/etc/security/limits.conf': `* soft nofile 9\n${exempted} -\n` };
      return (await importOf('* * * * * ann true\n', { files: { ...files, ...limits } })).jobs[0]?.executor_config
        .command;
    };
    expect(await commandWith('ann')).toBe('true');
    expect(await commandWith('@backup')).toBe('true');
    expect(await commandWith('bob')).toContain('--nofile=9:');
    expect(await commandWith('*')).toContain('--nofile=9:');
  });
});

describe('the umask of imported cron jobs', () => {
  const umasksOf = async (files: Readonly<Record<string, string>>) => {
    const all = { '/etc/group': 'staff:x:50:\nmail:x:8:\n', '/etc/debian_version': '13.1\n', ...files };
    const crontab = ['root', 'ann', 'mail'].map((user) => `* * * * * ${user} true\n`).join('');
    const { jobs } = await importOf(crontab, { files: all, flags: ['--system'] });
    return jobs.map(({ executor_config }) => /^(?:umask (\d+); )?true$/.exec(executor_config.command ?? '')?.[1]);
  };
  const included = {
    '/etc/pam.d/cron': '@include common-account\n@include common-session-noninteractive\n',
    '/etc/login.defs': '#UMASK 077\nUMASK\t\t022 # default\nUSERGROUPS_ENAB yes\n',
  };
  const file = '/etc/pam.d/common-session-noninteractive';
  const session = { ...included, [file]: 'session\toptional\t\t\tpam_umask.so\n' };
  const none = undefined;

  it('the umask of imported cron jobs is that of PAM, which lets the own group of a user write', async () => {
    expect(await umasksOf(session)).toEqual([none, none, '002']);
    expect(await umasksOf({ ...session, '/etc/login.defs': 'UMASK 027\n' })).toEqual(['027', '027', '007']);
  });

  it.each([
    ['is not used', '# session optional pam_umask.so', [none, none, none]],
    ['has the option nousergroups', 'session optional pam_umask.so nousergroups', [none, none, none]],
    ['has the option umask', 'session [default=1] pam_umask.so silent umask=0077', ['077', '077', '007']],
  ])('the umask of imported cron jobs is right if pam_umask %s', async (_, line, umasks) => {
    expect(await umasksOf({ ...session, [file]: `${line}\n` })).toEqual(umasks);
  });

  it.each([
    ['12.11', 'yes', none],
    ['bookworm/sid', 'yes', '002'],
    ['bookworm/sid', 'no', none],
    ['trixie/sid', 'no', '002'],
  ])(
    'the umask of imported cron jobs is that of Debian or Ubuntu %s with USERGROUPS_ENAB %s',
    async (release, enabled, umask) => {
      const login = { '/etc/login.defs': `UMASK 022\nUSERGROUPS_ENAB ${enabled}\n` };
      expect(await umasksOf({ ...session, ...login, '/etc/debian_version': release })).toEqual([none, none, umask]);
    },
  );

  it("the umask of imported cron jobs can be set in the comment of the user's account", async () => {
    const users = accounts.replace('ann:x:1000:50::', 'ann:x:1000:50:Ann,umask=077:');
    expect(await umasksOf({ ...session, '/etc/passwd': users })).toEqual([none, '077', '002']);
  });

  it("cronie only uses PAM's umask for other users than root", async () => {
    const files = { '/etc/pam.d/crond': 'session include system-auth\n', '/etc/login.defs': 'UMASK 027\n' };
    const system = { '/etc/pam.d/system-auth': '-session optional pam_umask.so\n' };
    expect(await umasksOf({ ...cronieOnDebian, ...files, ...system })).toEqual([none, '027', '007']);
  });
});

describe('a crontab of Alpine', () => {
  const alpine = { files: { '/etc/os-release': 'NAME="Alpine Linux"\nID=alpine\n' }, flags: ['--no-system'] };

  it('a percent sign in a crontab of Alpine is a normal character', async () => {
    const command = 'pg_dump shop > /backup/$(date +%F).sql';
    const { jobs, out } = await importOf(`0 2 * * * ${command}\n`, alpine);
    expect(withoutLock(jobs[0]?.executor_config.command ?? '')).toBe(command);
    expect(out).not.toContain('payload');
  });

  it("jobs of Alpine's crontabs only send emails if MAILTO is set", async () => {
    const { jobs } = await importOf('* * * * * a\nMAILTO=ann\n* * * * * b\n', alpine);
    expect(jobs[1]).toMatchObject({ notify: { to: ['default', 'output:mail:ann', 'not_run:mail:ann'] } });
    expect(jobs[0]).not.toHaveProperty('notify');
  });

  it("jobs of Alpine's crontabs don't use `concurrency`, because nodes stop such jobs if they lose their connection", async () => {
    const { jobs } = await importOf('* * * * * a\n* * * * * a\n', { ...alpine, flags: ['--user=root'] });
    expect(jobs[0]).not.toHaveProperty('concurrency');
    const locks = jobs.map(({ executor_config }) => /^exec 9>>(\/run\/\S+);/.exec(executor_config.command ?? '')?.[1]);
    expect(new Set(locks).size).toBe(2);
  });
});

describe('a crontab line that relies on cron ignoring exit codes', () => {
  it.each([
    ['test -x /missing -a \\! -d /missing && exit 3', 'nothing to do'],
    ['[ "$(date +\\%u; :)" = 9 ] && exit 3 # a; b', 'nothing to do'],
    ['command -v missing >/dev/null 2>&1 && exit 3', 'nothing to do'],
    ['cd / && [ -d / ] && [ -d missing ] && exit 3;', 'nothing to do'],
    ['[ -x /missing ] && if [ -d / ]; then exit 3; fi', 'nothing to do'],
    ['[ -x /missing ] && { true; false || exit 3; }', 'nothing to do'],
    ['[ -d / ] && false', 1],
    ["[ 'a && b' ] && exit 3", 3],
    ['[ 1 -eq ] && true', 2],
    ['true && [ -s /missing ] && true', 1],
    ['[ -d / ] && [ -d /missing ]', 1],
    ['[ -x /missing ] && true || exit 4', 4],
    ['[ -x /missing ] && echo if ; exit 4', 4],
  ])('%s ends with %s', async (line, result) => {
    const { jobs } = await importOf(`* * * * * ${line}\n`, { flags: ['--no-system'] });
    const { command = '', nothing_to_do_codes: code } = jobs[0]!.executor_config as Record<string, string>;
    const { status } = spawnSync('/bin/sh', ['-c', command], { stdio: 'ignore' });
    expect(String(status) === code ? 'nothing to do' : status).toBe(result);
    expect(withoutGuards(command)).toContain(line.replace('\\%', '%'));
  });
});

describe('jobs that run folders such as /etc/cron.daily for anacron', () => {
  const folders = ['/etc/cron.daily', '/etc/cron.weekly', '/srv/backup'];
  const anacrontab = folders.map((folder, at) => `1 5 job${at} run-parts ${folder}\n`).join('');
  const daily = '25 6 * * * root test -x /usr/sbin/anacron || { cd / && run-parts --report /etc/cron.daily; }\n';
  const unchanged = folders.map((folder) => `run-parts ${folder}`);

  it.each([
    ['does nothing after anacron was removed if a line of /etc/crontab then runs the folder', daily, true],
    [
      'does nothing after anacron was removed if the job of a line that was switched runs it',
      `#carillon# ${daily}`,
      true,
    ],
    ['continues to run the folder without anacron if /etc/crontab has no line for it, as on Red Hat', '', false],
    ['continues to run the folder without anacron if the line in /etc/crontab was disabled', `#${daily}`, false],
  ])('the job for /etc/cron.daily %s', async (_, crontab, hasCondition) => {
    const { jobs } = await importOf(anacrontab, { files: { '/etc/crontab': crontab } });
    const expected = hasCondition
      ? ['[ -x /usr/sbin/anacron ] || exit 0; run-parts /etc/cron.daily', ...unchanged.slice(1)]
      : unchanged;
    expect(jobs.map(({ executor_config }) => executor_config.command)).toEqual(expected);
  });
});

describe('ranges that end before they start', () => {
  const lines = ['5 22-5 * * * /a.sh', '0 9 * * fri-mon /b.sh', '0 0 */2 * 1 /c.sh', '0 6 * * 7 /d.sh'];
  const crontab = `${lines.join('\n')}\n`;

  it('BusyBox runs ranges that end before they start, so they are imported', async () => {
    const { jobs, out, error } = await importOf(crontab, { flags: ['--cron', 'busybox'] });
    expect(jobs.map(({ schedule }) => schedule)).toEqual([
      '0 5 22-23,0-5 * * *',
      '0 0 9 * * 5-6,0-1',
      '0 0 0 2,4,6,8,10,12,14,16,18,20,22,24,26,28,30 * 1',
      '0 0 6 * * *',
    ]);
    expect(out).not.toContain('NOT IMPORTED');
    expect(error).toContain("line 4: BusyBox doesn't know 7 as Sunday");
  });

  it('the check of an imported crontab of BusyBox finds no differences', async () => {
    const { out, exitCode } = await importOf(crontab, { flags: ['--cron', 'busybox', '--check'] });
    expect([out.match(/at the same times as in cron/g)?.length, exitCode]).toEqual([4, 0]);
  });

  it("Debian's cron never runs ranges that end before they start, so they are not imported", async () => {
    const { jobs } = await importOf(crontab);
    expect(jobs.map(({ schedule }) => schedule)).toEqual(['0 0 0 */2 * +MON', '0 0 6 * * 0']);
  });

  it("the check finds that a line with a step in its days runs when Debian's cron runs it", async () => {
    const { out, exitCode } = await importOf('0 0 */2 * 1 /c.sh\n', { flags: ['--check'] });
    expect([out.match(/at the same times as in cron/g)?.length, exitCode]).toEqual([1, 0]);
  });
});

describe('non-UTF-8 bytes in an imported crontab', () => {
  const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

  it('non-UTF-8 bytes in comments of a crontab are read as Latin-1', async () => {
    const { jobs, exitCode } = await importOf(latin1('# Nächtliche Größe\n0 1 * * * /a.sh\n0 2 * * * /b.sh\n'));
    expect([exitCode, jobs.length, jobs[0]?.metadata.description]).toEqual([0, 2, 'Nächtliche Größe']);
  });

  it('non-UTF-8 bytes are preserved in the commands, variables and standard input of a crontab', async () => {
    const { jobs } = await importOf(latin1("WHO=Jörg\n0 1 * * * cat 'Größe 5\\%'%für\n"));
    expect(jobs[0]?.executor_config).toMatchObject({
      command: `export WHO="$(printf 'J\\366rg')"; eval "$(printf 'cat '\\''Gr\\366\\337e 5%%'\\''')"`,
      payload: latin1('für\n').toString('base64'),
    });
  });
});

describe('options and settings in a crontab', () => {
  const cronie = { flags: ['--cron', 'cronie'] };

  it('with -n, cronie only sends emails about failures', async () => {
    expect((await importOf('* * * * * -n report\n', cronie)).jobs).toMatchObject([
      { notify: { to: ['default', 'failure:mail:ann', 'not_run:mail:ann'] }, executor_config: { command: 'report' } },
    ]);
  });

  it('those that change nothing about the runs are listed or reported', async () => {
    const { jobs, out, error } = await importOf('MAILFROM=a@example.com\n-* * * * * report\n', cronie);
    expect(jobs).toHaveLength(1);
    expect(out).toContain('# Left out: prefix (a hyphen before the schedule');
    expect(error).toContain('MAILFROM is not imported');
  });

  it("with cronie's RANDOM_DELAY, each host has its own fixed delay", async () => {
    const crontab = 'RANDOM_DELAY=45\n0 3 * * * report\n1 5 daily report\n';
    const startsOn = async (host: string, kind = 'cronie') => {
      const { jobs } = await importOf(crontab, { flags: ['--cron', kind, '--host', host] });
      return jobs.map(({ schedule, executor_config }) => `${schedule}: ${executor_config.command}`);
    };
    expect(await startsOn('web1')).toEqual(['0 0 3 * * *: sleep 1020; report', '0 22 3 * * *: report']);
    expect(await startsOn('web2')).toEqual(['0 0 3 * * *: sleep 180; report', '0 8 3 * * *: report']);
    expect(await startsOn('web1', 'debian')).toEqual(['0 0 3 * * *: report', '0 5 3 * * *: report']);
  });

  it.each([
    ['* * * * * -n report', 'no counterpart for -n'],
    ['* * * * * -s report', 'no counterpart for -s'],
    ['MLS_LEVEL=s1\n* * * * * report', 'no counterpart for MLS_LEVEL'],
    ['30 5 monthly report', 'every 30 days: write @monthly'],
    ['START_HOURS_RANGE=night\n1 5 daily report', 'must be a range of hours'],
    ['START_HOURS_RANGE=22-3\n1 5 daily report', 'must be a range of hours'],
    ['START_HOURS_RANGE=3-22\nPREFERRED_HOUR=23\n1 5 daily report', 'must be an hour from 3 to 21'],
  ])('refuses %j', async (crontab, reason) => {
    expect(await importOf(`${crontab}\n`)).toMatchObject({ jobs: [], error: expect.stringContaining(reason) });
  });

  it.each([
    ['1 5 daily report', '0 5 3 * * *', '24h'],
    ['START_HOURS_RANGE=6-8\n1 75 daily report', '0 15 7 * * *', '45m'],
    ['START_HOURS_RANGE=6-8\n1 130 daily report', '0 10 7 * * *', '50m'],
    ['START_HOURS_RANGE=3-22\n7 25 weekly report', '0 25 3 * * 0', '162h35m'],
    ['PREFERRED_HOUR=12\n7 5 weekly report', '0 5 12 * * 0', '144h55m'],
  ])('anacron runs %j at %s, or up to %s later', async (crontab, schedule, window) => {
    expect((await importOf(`${crontab}\n`)).jobs).toMatchObject([{ schedule, catchup: { window } }]);
  });

  it('anacron sends no emails with NO_MAIL_OUTPUT', async () => {
    expect((await importOf('NO_MAIL_OUTPUT=1\n1 5 daily report\n')).jobs[0]).not.toHaveProperty('notify');
  });
});

describe('the jobs of anacron', () => {
  it.each([
    ['START_HOURS_RANGE=3-22', '7', '03:00-22:00'],
    ['START_HOURS_RANGE=3-22', '1', '03:00-22:00'],
    ['PREFERRED_HOUR=9', '@monthly', '09:00-10:00'],
    ['START_HOURS_RANGE=9-24', '@yearly', '09:00-24:00'],
    ['START_HOURS_RANGE=0-24', '7', undefined],
    ['MAILTO=root', '7', undefined],
  ])('with %j and the period %s, a job has the hours %s', async (settings, period, hours) => {
    const { jobs } = await importOf(`${settings}\n${period} 5 report /srv/report\n`);
    expect(jobs.map((job) => [job.hours, job.executor_config.command])).toEqual([[hours, '/srv/report']]);
  });

  it('share one lock, and the check before a switch still finds their programs', async () => {
    const crontab = 'START_HOURS_RANGE=3-22\n1 5 daily /srv/a\n7 25 weekly /srv/b\n';
    const { out, error } = await importOf(crontab);
    const jobs = jobsIn(out).filter((job) => 'executor_config' in job);
    expect(error).not.toContain('START_HOURS_RANGE');
    expect(jobs.map((job) => job.executor_config.command)).toEqual(['/srv/a', '/srv/b'].map(withAnacronLock));
    expect(needsOf({ ...jobs[1] }).map(({ what }) => what)).toContain('the program /srv/b');
  });
});
