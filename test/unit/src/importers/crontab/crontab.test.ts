import { describe, expect, it } from 'vitest';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { jobsIn } from '../../../../support/cli/imports.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const accounts =
  'root:x:0:0:root:/root:/bin/bash\nann:x:1000:1000::/home/ann:/bin/sh\nwww-data:x:33:33::/var/www:/bin/sh\n';

async function imported(crontab: string, ...flags: readonly string[]) {
  const machine = {
    files: { '/etc/passwd': accounts, '/home/ann': '', '/var/www': '', '/root': '' },
  };
  const result = await cli(
    ['jobs', 'import', '-', '--timezone=Europe/Berlin', ...flags],
    machine,
    0,
    noTerminal,
    crontab,
  );
  const jobs: readonly Record<string, unknown>[] = jobsIn(result.out);
  return { ...result, jobs: jobs.filter((job) => job !== null && !('prune' in job)) };
}

const schedulesOf = async (...schedules: readonly string[]): Promise<readonly unknown[]> =>
  (await imported(schedules.map((schedule) => `${schedule} /x.sh\n`).join(''))).jobs.map(({ schedule }) => schedule);

describe('carillon jobs import', () => {
  it('converts cron schedules to schedules with six fields that are due at the same times', async () => {
    expect(await schedulesOf('*/5 * * * *', '0 9 1 JAN-mar *', '@daily', '@hourly')).toEqual([
      '0 */5 * * * *',
      '0 0 9 1 JAN-mar *',
      '0 0 0 * * *',
      '0 0 * * * *',
    ]);
    expect(await schedulesOf('1 2 * * 7', '1 2 * * 0,7', '1 2 * * 5-7', '1 2 * * fri-7', '1 2 * * 1-7/2')).toEqual([
      '0 1 2 * * 0',
      '0 1 2 * * 0,0',
      '0 1 2 * * 5,6,0',
      '0 1 2 * * 5,6,0',
      '0 1 2 * * 1,3,5,0',
    ]);
    expect(await schedulesOf('0~30 2 * * *', '~ 2 * * *')).toEqual(['0 H(0-30) 2 * * *', '0 H(0-59) 2 * * *']);
  });

  it('imports the shell, the standard input, the variables and MAILTO of crontab lines', async () => {
    const { jobs, exitCode } = await imported(
      [
        'MAILTO="ops@example.com"',
        "PATH = '/opt/bin:/bin'",
        'HOSTS=a:1,b:2',
        '0 9 * * * mail -s "100\\% done" ann%Bonjour,%voici.',
        'SHELL=/bin/bash',
        'MAILTO=',
        '0 9 * * * echo $HOSTS | cat',
      ].join('\n'),
    );
    expect(exitCode).toBe(0);
    const common = {
      schedule: '0 0 9 * * *',
      timezone: 'Europe/Berlin',
      clock_change: 'once',
      disabled: true,
      tags: { node: 'belfry' },
      executor: 'shell',
    };
    const line = expect.stringMatching(/^[0-9a-f]{8}$/);
    expect(jobs).toEqual([
      {
        ...common,
        name: 'belfry-100-done-mail',
        latest_only: true,
        owner: 'ops',
        notify: { to: ['default', 'output:mail:ops@example.com', 'not_run:mail:ops@example.com'] },
        metadata: { crontab: 'belfry:ann', crontab_hash: line, crontab_line: line },
        executor_config: {
          command: 'export HOSTS=\'a:1,b:2\'; mail -s "100% done" ann',
          shell: 'true',
          su: 'ann',
          cwd: '/home/ann',
          env: 'HOME=/home/ann,LOGNAME=ann,USER=ann,SHELL=/bin/sh,PATH=/opt/bin:/bin,MAILTO=ops@example.com',
          payload: Buffer.from('Bonjour,\nvoici.\n').toString('base64'),
        },
      },
      {
        ...common,
        name: 'belfry-echo',
        latest_only: true,
        owner: 'ann',
        metadata: { crontab: 'belfry:ann', crontab_hash: line, crontab_line: line },
        executor_config: {
          command: "export HOSTS='a:1,b:2'; echo $HOSTS | cat",
          shell: '/bin/bash',
          su: 'ann',
          cwd: '/home/ann',
          env: 'HOME=/home/ann,LOGNAME=ann,USER=ann,SHELL=/bin/bash,PATH=/opt/bin:/bin,MAILTO=',
        },
      },
    ]);
  });

  it('uses the comment above a crontab line as the description of its job, but not the header that crontab -e writes', async () => {
    const { jobs } = await imported(
      [
        '# Edit this file to introduce tasks to be run by cron.',
        '# m h  dom mon dow   command',
        '0 1 * * * /a.sh',
        '# Copies the shop,',
        '# each night',
        '0 2 * * * /b.sh',
        '# 0 3 * * * /off.sh',
        '0 4 * * * /c.sh',
      ].join('\r\n'),
    );
    expect(jobs.map(({ name, metadata }) => [name, (metadata as { description?: string }).description])).toEqual([
      ['belfry-a', undefined],
      ['belfry-b', 'Copies the shop, each night'],
      ['belfry-c', undefined],
    ]);
  });

  it('detects the user column of a system crontab', async () => {
    const crontab =
      '17 *\t* * *\troot\tcd / && run-parts --report /etc/cron.hourly\n0 1 * * * www-data php /x/cron.php\n';
    const { jobs, error } = await imported(crontab);
    expect(error).toContain('has a column for users');
    expect(jobs).toMatchObject([
      { name: 'belfry-run-parts-cron-hourly', executor_config: { su: 'root', cwd: '/root' } },
      {
        name: 'belfry-x-cron',
        executor_config: {
          command: 'php /x/cron.php',
          su: 'www-data',
          cwd: '/var/www',
          env: 'HOME=/var/www,LOGNAME=www-data,USER=www-data,SHELL=/bin/sh,PATH=/usr/bin:/bin',
        },
      },
    ]);
    expect((await imported(crontab, '--no-system')).jobs).toMatchObject([
      { executor_config: { command: 'root\tcd / && run-parts --report /etc/cron.hourly' } },
      { executor_config: { command: 'www-data php /x/cron.php' } },
    ]);
    expect((await imported('0 1 * * * nobody-here x.sh', '--system')).jobs).toMatchObject([
      { name: 'belfry-x', executor_config: { su: 'nobody-here' } },
    ]);
  });

  it("reports each line that can't be imported, with the reason", async () => {
    const { out, error, jobs } = await imported(
      '@reboot /t.sh\n* * * * fri-sun /f.sh\n0 0 */2 * 1~5 /x.sh\nwhat?\n0 1 * * *\n@daily /y.sh\n',
    );
    expect(jobs).toHaveLength(1);
    for (const line of [
      'line 1: @reboot /t.sh',
      'line 2: * * * * fri-sun /f.sh',
      'line 3: 0 0 */2 * 1~5 /x.sh',
      'line 4: what?',
      'line 5: 0 1 * * *',
    ]) {
      expect(out).toContain(`# NOT IMPORTED, ${line}\n`);
      expect(error).toContain(`NOT IMPORTED, ${line} (`);
    }
    expect(await imported('@reboot /t.sh')).toMatchObject({
      exitCode: 1,
      out: '',
      error: expect.stringMatching(
        /^Error: standard input contains no lines that can be imported\nError: NOT IMPORTED, line 1/m,
      ),
    });
  });

  it('derives the owner of a job from a file with rules, MAILTO, or the user', async () => {
    const folder = new TemporaryFolder();
    folder.write(
      'owners.yaml',
      '- {owner: billing, host: bel*, command: /srv/billing}\n- {owner: web, user: www-data}\n',
    );
    const crontab = [
      '0 1 * * * root /srv/billing/close.sh',
      '0 1 * * * www-data /x.sh',
      '0 1 * * * ann /x.sh',
      'MAILTO=root',
      '0 1 * * * ann /x.sh',
      'MAILTO="ops@example.com, ann"',
      '0 1 * * * ann /x.sh',
    ].join('\n');
    const ownersOf = async (...flags: readonly string[]) =>
      (await imported(crontab, '--system', ...flags)).jobs.map(({ owner }) => owner);
    expect(await ownersOf()).toEqual(['root', 'www-data', 'ann', 'ann', 'ops']);
    expect(await ownersOf('--owners', `${folder.path}/owners.yaml`)).toEqual(['billing', 'web', 'ann', 'ann', 'ops']);
    folder.write('wrong.yaml', '- {team: billing}\n');
    expect(await imported(crontab, '--owners', `${folder.path}/wrong.yaml`)).toMatchObject({
      exitCode: 1,
      error: expect.stringContaining('expected a list of rules'),
    });
    folder.remove();
  });
});

it.each([
  ['0 3 * * * pg_dump shop | gzip > shop.gz', '/bin/sh -o pipefail'],
  ['SHELL=/bin/bash\n0 3 * * * pg_dump shop | gzip > shop.gz', '/bin/bash -o pipefail'],
  ['0 3 * * * ls | head -1', 'true'],
])('the job of %j has the shell %s', async (crontab, shell) => {
  const { jobs } = await imported(`${crontab}\n`);
  expect(jobs).toMatchObject([{ executor_config: { shell } }]);
});
