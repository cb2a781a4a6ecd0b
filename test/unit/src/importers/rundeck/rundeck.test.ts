import { spawnSync } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli } from '../../../../support/cli/cli.ts';
import { imported, jobsIn } from '../../../../support/cli/imports.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

describe('carillon jobs import, with job definitions of Rundeck', () => {
  const yaml = `
- defaultTab: nodes
  description: Copies the shop
  executionEnabled: true
  group: shop/nightly
  id: 0a1b
  uuid: 0a1b
  loglevel: INFO
  name: Backup
  nodefilters:
    dispatch: { threadcount: '1' }
    filter: 'name: web1'
  notification:
    onfailure:
      email: { recipients: 'ops@example.com,ann@example.com', subject: Failed }
  options:
  - { name: target-dir, value: /backups, required: true, description: Folder }
  - { name: password, secure: true, valueExposed: true }
  retry: { delay: 1m 30s, retry: '2' }
  schedule:
    month: '*'
    time: { hour: '05', minute: '01', seconds: '0' }
    weekday: { day: '1,7' }
    year: '*'
  scheduleEnabled: true
  sequence:
    commands:
    - exec: tar czf \${option.target-dir}/shop.tgz /srv/shop
    keepgoing: false
    strategy: node-first
  timeZone: Europe/Berlin
  timeout: 6h 30m
`;
  const job = {
    name: 'shop-nightly-backup',
    displayname: 'Backup',
    // 1 is Sunday in Rundeck.
    schedule: '0 01 05 * * SUN,SAT',
    timezone: 'Europe/Berlin',
    disabled: true,
    tags: { node: 'web1' },
    concurrency: 'forbid',
    retries: 2,
    retry: { interval: '90s' },
    notify: { to: ['default', 'failure:mail:ops@example.com', 'failure:mail:ann@example.com'] },
    params: [{ name: 'target_dir', default: '/backups', help: 'Folder', required: true }],
    env_secrets: { PARAM_PASSWORD: 'password' },
    metadata: {
      group: 'shop/nightly',
      description: 'Copies the shop',
      imported_from: 'rundeck',
      imported_id: '0a1b',
      imported_hash: expect.any(String),
    },
    executor: 'shell',
    executor_config: {
      command:
        'export RD_OPTION_TARGET_DIR="$PARAM_TARGET_DIR"\nexport RD_OPTION_PASSWORD="$PARAM_PASSWORD"\ntar czf "${RD_OPTION_TARGET_DIR}"/shop.tgz /srv/shop',
      shell: 'true',
      timeout: '23400s',
    },
  };

  it('converts a job in YAML', async () => {
    const { jobs, error } = await imported(yaml);
    expect(jobs).toEqual([job]);
    expect(error).toContain(
      'shop/nightly/Backup: create the secret password, which replaces the secure option password',
    );
  });

  it('converts the same job in XML', async () => {
    const { jobs } = await imported(`<?xml version="1.0"?>
<joblist>
  <job>
    <context>
      <options preserveOrder='true'>
        <option name='target-dir' value='/backups' required='true'><description>Folder</description></option>
        <option name='password' secure='true' valueExposed='true' />
      </options>
    </context>
    <description>Copies the shop</description>
    <dispatch><threadcount>1</threadcount></dispatch>
    <executionEnabled>true</executionEnabled>
    <group>shop/nightly</group>
    <id>0a1b</id>
    <name>Backup</name>
    <nodefilters><filter>name: web1</filter></nodefilters>
    <notification>
      <onfailure><email recipients='ops@example.com,ann@example.com' subject='Failed' /></onfailure>
    </notification>
    <retry delay='1m 30s'>2</retry>
    <schedule>
      <month month='*' />
      <time hour='05' minute='01' seconds='0' />
      <weekday day='1,7' />
      <year year='*' />
    </schedule>
    <scheduleEnabled>true</scheduleEnabled>
    <sequence keepgoing='false' strategy='node-first'>
      <command><exec><![CDATA[tar czf \${option.target-dir}/shop.tgz /srv/shop]]></exec></command>
    </sequence>
    <timeZone>Europe/Berlin</timeZone>
    <timeout>6h 30m</timeout>
    <uuid>0a1b</uuid>
  </job>
</joblist>`);
    expect(jobs).toEqual([job]);
  });

  it.each([
    ["crontab: '0 30 */6 ? Jan Mon *'", '0 30 */6 * Jan Mon'],
    ["crontab: '0 0 9 ? * 2-6'", '0 0 9 * * MON-FRI'],
    ["crontab: '0 0 9 ? * 6#3 *'", '0 0 9 * * FRI#3'],
    ["{ time: { hour: '3' }, dayofmonth: { day: L } }", '0 0 3 L * *'],
  ])('converts the schedule %s', async (written, schedule) => {
    const text = yaml.replace(
      / {2}schedule:\n(?: {4}.*\n)+/,
      `  schedule: ${written.replace(/^(crontab.*)$/, '{ $1 }')}\n`,
    );
    expect((await imported(text)).jobs).toMatchObject([{ schedule }]);
  });

  it.each([
    ['a plugin', '    - { type: copyfile, nodeStep: true }', /a step is a plugin/],
    ["a variable of Rundeck's nodes", '    - exec: echo ${node.tags}', /it uses \$\{node\.tags\}/],
  ])('refuses a job with %s', async (_, commands, reason) => {
    const { exitCode, error } = await imported(yaml.replace(/ {4}- exec: .*/, () => commands));
    expect([exitCode, error]).toEqual([1, expect.stringMatching(reason)]);
  });

  it.each([
    ['<joblist><job></joblist>', /standard input: /],
    ['<joblist></joblist>', /contains no jobs/],
  ])('refuses %s', async (text, reason) => {
    expect(await imported(text)).toMatchObject({ exitCode: 1, out: '', error: expect.stringMatching(reason) });
  });
});

it('a crontab that begins with many paragraphs of comments is recognized', async () => {
  const { exitCode, jobs } = await imported(`${'# old\n\n'.repeat(31)}0 5 * * * /srv/report.sh\n`);
  expect([exitCode, jobs.at(-1)]).toEqual([0, expect.objectContaining({ schedule: '0 0 5 * * *' })]);
});

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

const definition = (steps: readonly object[], more: object = {}, sequence: object = {}) => ({
  name: 'a',
  options: [{ name: 'db', value: 'shop' }],
  sequence: { commands: steps, ...sequence },
  ...more,
});
const importJob = (...parts: Parameters<typeof definition>) => imported(JSON.stringify([definition(...parts)]));
const inXml = (content: string, step = '<exec>ls</exec>') =>
  imported(`<joblist><job><name>a</name>${content}<sequence><command>${step}</command></sequence></job></joblist>`);
const refusal = (reason: string) => ({ exitCode: 1, jobs: [], error: expect.stringContaining(reason) });

/** Runs the command of a job in a real shell. `values`: the variables that it passes to the next job. */
function run(job: { executor_config: { command: string } }, variables: object = {}) {
  folder.write('values', '');
  const file = `${folder.path}/values`;
  const env = { PATH: process.env.PATH, CARILLON_VALUES: file, ...variables };
  const { stdout, status } = spawnSync('/bin/sh', ['-c', job.executor_config.command], {
    env,
    cwd: folder.path,
    encoding: 'utf8',
  });
  const lines = [...readFileSync(file, 'utf8').matchAll(/^(\w+)=(.*)$/gm)];
  return {
    stdout,
    status,
    values: Object.fromEntries(lines.map(([, name = '', value]) => [`VALUE_${name.toUpperCase()}`, value])),
  };
}

it('converts a default that is written as defaultValue, unless there is a value', async () => {
  const options = [
    { name: 'a', defaultValue: 'one' },
    { name: 'b', defaultValue: 'one', value: 'two' },
  ];
  const { jobs } = await importJob([{ exec: 'ls' }], { options });
  expect(jobs).toMatchObject([{ params: [{ default: 'one' }, { default: 'two' }] }]);
});

it('ignores the threadcount of a sequence, as Rundeck does', async () => {
  const { jobs } = await importJob([{ exec: 'ls' }], {}, { threadcount: 3 });
  expect([jobs.length, jobs[0].rollout]).toEqual([1, undefined]);
});

it('refuses a command for Windows only if it needs variables', async () => {
  const steps = [{ exec: 'powershell -Command Restart-Service ${option.db}' }];
  expect(await importJob(steps)).toMatchObject(refusal('a command for Windows'));
  expect((await importJob([{ exec: 'powershell -Command Get-Process' }], { options: [] })).exitCode).toBe(0);
});

it('suggests --timezone only if it is missing', async () => {
  const text = JSON.stringify([definition([{ exec: 'ls' }], { schedule: { crontab: '0 0 9 * * ?' } })]);
  expect((await imported(text)).error).toContain('--timezone');
  expect((await imported(text, '--timezone', 'UTC')).error).not.toContain('--timezone');
});

it.each(['-name "*.old"', "-ipath '*/A.[o]ld'"])('keeps the quotes in find %s', async (test) => {
  for (const name of ['b.txt', 'found/a.old']) folder.write(name, '');
  const { jobs } = await importJob([{ exec: `find found ${test} -exec echo "{}" +` }]);
  expect(run(jobs[0]).stdout).toBe('found/a.old\n');
});

it('lists all reasons for a refusal at once, and no others', async () => {
  const steps = [
    { type: 'copyfile', nodeStep: true, configuration: { path: '/a' } },
    { exec: 'echo ${job.execid} ${data.id} @option.db@', retries: 1 },
    { jobref: { name: 'b' } },
  ];
  const { error, out } = await imported(
    JSON.stringify([
      definition(steps, {
        schedule: { crontab: '0 0 9 * * ? 2030' },
        options: [{ name: 'db', regex: 'a+', required: true }],
        timeout: 'soon',
        notification: { onfailure: { plugin: { type: 'Slack' } } },
      }),
      definition([{ exec: 'ls' }], { name: 'b' }),
    ]),
  );
  const reasons = [
    ...['certain years', 'must match a regex', 'give it a default', 'fixed duration', 'notifies through a plugin'],
    ...[
      'plugin (copyfile)',
      '@option.db@',
      'job.execid',
      'data.id',
      'another job',
      'for sequence.commands[2].retries,',
    ],
  ];
  expect(error.match(/^ {2}- .*/gm)).toEqual(reasons.map((reason) => expect.stringContaining(reason)));
  expect(out.match(/^# {3}/gm)).toHaveLength(reasons.length);
});

describe('local commands of Rundeck', () => {
  const local = (command: string) => ({ type: 'localexec', nodeStep: true, configuration: { command } });

  it('run without a shell, also in XML', async () => {
    const entry = `<entry key='command' value='printf [%s] "a b" * $HOME ~ "" | cat'/>`;
    const { jobs } = await inXml(
      '',
      `<node-step-plugin type='localexec'><configuration>${entry}</configuration></node-step-plugin>`,
    );
    expect(run(jobs[0]).stdout).toBe('[a b][*][$HOME][~][][|][cat]');
  });

  it('run on the server, even if the other steps run on a node', async () => {
    const job = definition([local('ls'), { exec: 'ls' }], { nodefilters: { filter: 'web1' } });
    const { jobs } = await imported(JSON.stringify([job]), '--host', 'ops1');
    expect(jobs.map(({ tags }) => tags.node)).toEqual(['ops1', 'web1']);
  });

  it.each([
    [{ nodefilters: { filter: 'tags: web' } }, 'once for each node'],
    [{ nodefilters: { filter: 'web1' }, retry: 1 }, 'run on different machines'],
  ])('are refused with %j', async (more, reason) => {
    expect(await importJob([local('ls'), { exec: 'ls' }], more)).toMatchObject(refusal(reason));
  });
});

describe('following the advice about a job of Rundeck', () => {
  it('does not make it run on all nodes', async () => {
    const onNodes = (filter: string) =>
      importJob([{ exec: 'reboot' }], { nodefilters: { filter }, nodesSelectedByDefault: false });
    expect(await onNodes('.*')).toMatchObject(refusal('with only the name of this node in the filter'));
    expect((await onNodes('web1')).jobs).toMatchObject([{ tags: { node: 'web1' } }]);
  });

  it('keeps its times', async () => {
    const { error } = await importJob([{ exec: 'ls' }], { schedule: { hour: '3', weekday: 'MON' } });
    expect(error).toMatch(/write it as schedule\.time\.hour\n.*write it as schedule\.weekday\.day\n/);
    const { jobs } = await importJob([{ exec: 'ls' }], { schedule: { time: { hour: '3' }, weekday: { day: 'MON' } } });
    expect(jobs).toMatchObject([{ schedule: '0 0 3 * * MON' }]);
  });

  it.each([
    { schedule: { time: { hour: '3' }, weekdays: { day: 'MON' } } },
    { nodefilters: { filter: '.*' }, orchestrator: { type: 'subset' } },
    { nodefilters: { filter: '.*', dispatch: { rankOrder: 'descending' } } },
  ])('removes nothing that limits it: %j', async (more) => {
    expect(await importJob([{ exec: 'ls' }], more)).toMatchObject({
      exitCode: 1,
      error: expect.not.stringContaining('remove'),
    });
  });
});

describe('schedules of Rundeck', () => {
  it.each([
    ['0 0 9 ? * 2', true, 'schedule: "0 0 9 * * MON"'],
    ['0 0 9 ? * 2', false, 'schedule: "0 0 9 * * MON"'],
    ['0 0 9 ? * 2 2020', true, '{"crontab":"0 0 9 ? * 2 2020"}'],
  ])('%s becomes a comment if it is turned off, with executionEnabled: %s', async (crontab, executionEnabled, text) => {
    const more = { schedule: { crontab }, scheduleEnabled: false, executionEnabled };
    const { jobs, out, error } = await importJob([{ exec: 'ls' }], more);
    expect(jobs).toMatchObject([{ schedule: '@manually' }]);
    expect(out).toContain(`# a\n# Turned off in Rundeck: ${text}\n`);
    expect(error.includes('it was disabled')).toBe(!executionEnabled);
  });

  const time = "<time hour='7' minute='45' seconds='0'/>";

  it.each([
    ["<dayofmonth/><month day='1' month='*'/>", '0 45 7 1 * *'],
    ["<month day='L' month='3,9'/><year year='*'/>", '0 45 7 L 3,9 *'],
    ["<month day='15' month='*'/><weekday day='2'/>", '0 45 7 15 * *'],
    ["<month day='?' month='*'/><weekday day='2'/>", '0 45 7 * * MON'],
  ])('converts %s', async (days, schedule) => {
    expect((await inXml(`<schedule>${time}${days}</schedule>`)).jobs).toMatchObject([{ schedule }]);
  });

  it('shows the schedule in words, with its next three times', async () => {
    const { error } = await inXml(`<schedule>${time}<month day='1' month='*'/></schedule>`);
    expect(error).toContain(
      'a: At 07:45, on day 1 of the month (UTC). Next: 1970-01-01T07:45:00Z, 1970-02-01T07:45:00Z, 1970-03-01T07:45:00Z\n',
    );
  });

  it('refuses an unknown attribute in a schedule, and reports or lists those elsewhere', async () => {
    expect(await inXml(`<schedule>${time}<month month='*' week='2'/></schedule>`)).toMatchObject(
      refusal('schedule.month.week'),
    );
    const { exitCode, out, error } = await inXml("<loglevel>INFO</loglevel><timeout unit='x'>5m</timeout>");
    expect([exitCode, error]).toEqual([0, expect.stringContaining('a: timeout.unit is not imported')]);
    expect(out).toContain('# Left out: loglevel (it only affects the messages of Rundeck itself)');
  });
});

it('a job of the Rundeck server runs on the node whose API is on this machine, or else on the node with the host name', async () => {
  const api = await HttpApi.start();
  const text = JSON.stringify([definition([{ exec: 'ls' }], { nodefilters: undefined })]);
  const tags = async () => (await imported(text, '--api', api.url)).jobs[0].tags;
  try {
    expect(await tags()).toEqual({ node: 'n0' });
  } finally {
    api.close();
  }
  expect((await imported(text)).jobs[0].tags).toEqual({ node: 'belfry' });
});

describe('options of Rundeck', () => {
  const value = `a  'b" $(echo c); *`;

  it.each([[[{ name: 'db' }]], [{ db: { name: 'db' } }]])(
    'the names in %j are not listed as left out',
    async (options) => {
      const { jobs, out } = await importJob([{ exec: 'ls' }], { options });
      expect(jobs[0].params).toEqual([{ name: 'db' }]);
      expect(out).not.toMatch(/options.*name/);
    },
  );

  it.each([
    { script: `DB='@option.db@'; printf '<%s>' "$DB"` },
    { script: `# It's @option.db@\nprintf '<%s>' "$(printf %s "@option.db@")"` },
    { script: 'printf %s "$(cat <<END\n<@option.db@>\nEND\n)"' },
    { script: `printf '<%s>' "\${RD_OPTION_DB:-main}"` },
    { script: `#!/bin/sh\r\nprintf '<%s>' "$@"\r\n`, args: '${option.db} ${option.missing}' },
    { script: `#!${process.execPath}\nprocess.stdout.write('<' + process.env.RD_OPTION_DB + '>')` },
    { exec: 'printf \\<%s\\> ${option.db}' },
    { exec: 'printf\n  \\<%s\\>\n${option.db}' },
    { script: `printf '<%s>' "@option.db@"`, autoSecureInput: 'false', passSecureInput: 'false' },
    { script: `cd "$(dirname "$0")"; false && sudo awk '{print $0}'; printf '<%s>' "@option.db@"` },
    { type: 'localexec', nodeStep: true, configuration: { command: 'printf <%s> ${option.db}' } },
    { exec: 'printf %s "<${option.db}>"' },
    { exec: "printf %s '<${option.db}>'" },
  ])('the value remains data in %j', async (step) => {
    const { jobs } = await importJob([step]);
    expect(run(jobs[0], { PARAM_DB: value })).toMatchObject({ stdout: `<${value}>`, status: 0 });
  });

  it('a script file gets the variables, and an empty value is no argument', async () => {
    folder.write('my file.sh', 'echo "$# ${RD_OPTION_DB:-main}"');
    const { jobs } = await importJob([{ scriptfile: 'my file.sh', scriptInterpreter: 'sh', args: '${option.db}' }]);
    expect([run(jobs[0], { PARAM_DB: 'x y' }).stdout, run(jobs[0], { PARAM_DB: '' }).stdout]).toEqual([
      '1 x y\n',
      '0 main\n',
    ]);
  });

  it.each([
    [{ script: "cat <<'END'\n@option.db@\nEND" }, 'may not replace variables'],
    [{ script: '#!/usr/bin/python3\nprint("@option.db@")' }, 'not for a shell'],
    [{ script: 'echo @option.db@', scriptInterpreter: 'sudo -u backup' }, 'may remove variables'],
    [{ script: 'echo ${option.db}' }, 'only replaces in commands'],
    [{ script: 'echo $RD_JOB_EXECID' }, 'RD_JOB_EXECID'],
    [{ exec: 'bash -c "echo ${option.db}"' }, 'would run as code'],
    [{ exec: 'dump --db="${option.db}"' }, 'adds its own quotes'],
    [{ exec: 'echo ${unquotedoption.db}' }, 'only Rundeck sets'],
    [{ script: 'test -n "$CLEAN" || exec env -i CLEAN=1 bash "$0"\necho @option.db@' }, 'may start itself again'],
    [{ script: '[ "$(id -u)" = 0 ] || exec sudo "$0"\necho @option.db@' }, 'may start itself again'],
    [{ script: 'me=${BASH_SOURCE[0]}\nssh db1 bash < "$me"\necho @option.db@' }, 'may start itself again'],
    [{ script: 'ls', passSecureInput: 'true' }, 'on standard input'],
    [{ exec: 'rm "/tmp/*.old"' }, 'removes the quotes'],
    [{ type: 'localexec', configuration: { command: 'sh -c "echo ${option.db}"' } }, 'would run as code'],
    [{ script: '$Name = "@option.db@"\nRestart-Service $Name' }, 'for Windows'],
    [{ exec: 'grep "a b" log' }, 'removes the quotes'],
    [{ exec: 'dump @option.db@' }, 'only replaces in scripts'],
    [{ exec: 'du ${HOME}/cache' }, 'contains ${HOME}, which newer releases'],
    [{ exec: 'du ${option.db}/${PART:-all}' }, 'contains ${PART:-all}'],
    [{ exec: 'ls', errorhandler: { exec: 'echo ${USER}' } }, 'contains ${USER}'],
    [{ exec: 'ls', retries: 3 }, 'no counterpart for sequence.commands[1].retries'],
  ])('refuses %j', async (step, reason) => {
    expect(await importJob([step])).toMatchObject(refusal(reason));
  });

  it.each([{ exec: 'du $HOME/cache' }, { script: 'du ${HOME}/cache' }])('keeps the variable in %j', async (step) => {
    const { jobs } = await importJob([step]);
    expect(jobs[0].executor_config.command).toContain(step.exec ?? step.script);
  });

  it.each([
    [{ regex: '[a-z]+' }, 'must match a regex'],
    [{ enforced: true, values: ['a', 'b'], multivalued: true, delimiter: ',' }, 'would accept any text'],
    [{ enforced: true, valuesUrl: 'https://example.com/' }, 'would accept any text'],
  ])('refuses an option that is restricted with %j', async (option, reason) => {
    expect(await importJob([{ exec: 'ls' }], { options: [{ name: 'db', ...option }] })).toMatchObject(refusal(reason));
  });

  it.each([
    [{ enforced: true, values: ['a', 'b'], regex: 'c' }, { choices: ['a', 'b'] }],
    [{ valuesUrl: 'https://example.com/' }, {}],
  ])('converts an option with %j, which accepts the same values', async (option, param) => {
    const { jobs } = await importJob([{ exec: 'ls' }], { options: [{ name: 'db', ...option }] });
    expect(jobs[0].params).toEqual([{ name: 'db', ...param }]);
  });

  it('refuses a default that relies on being read as code', async () => {
    const options = [{ name: 'db', value: '"my shop"' }];
    expect(await importJob([{ script: 'dump @option.db@' }], { options })).toMatchObject(refusal('reads it as code'));
  });

  it.each([
    ['${DATE-1:yyyyMMdd}', '${run.date-1d:%Y%m%d}'],
    ["log-${DATE:yy-MM-dd'T'HH:mm:UTC}.txt", 'log-${run.date:%y-%m-%dT%H:%M}.txt'],
    ['${DATE:MMM}', undefined],
    ['${DATE:HH:Asia/Tokyo}', undefined],
    ['${job.username}', undefined],
  ])('converts the default %s to %s', async (written, expected) => {
    const { jobs } = await importJob([{ exec: 'ls' }], { options: [{ name: 'day', value: written }] });
    expect(jobs[0]?.params[0].default).toBe(expected);
  });

  it.each([
    ['${DATE:yyyy}', 0],
    ['${DATE:yyyy:Asia/Tokyo}', 1],
  ])('if the server has another time zone than the job, the default %s leads to %i jobs', async (value, count) => {
    const job = definition([{ exec: 'ls' }], { timeZone: 'Asia/Tokyo', options: [{ name: 'day', value }] });
    expect((await imported(JSON.stringify([job]), '--timezone', 'UTC')).jobs).toHaveLength(count);
  });

  it('secure options with the same name get the secrets of their paths', async () => {
    const options = [{ name: 'pw', secure: true, valueExposed: true, storagePath: 'keys/shop/db' }];
    expect((await importJob([{ exec: 'ls' }], { options })).jobs).toMatchObject([
      { env_secrets: { PARAM_PW: 'shop-db' } },
    ]);
  });
});

describe('the character @ in scripts of Rundeck', () => {
  it.each([
    ['echo ann@@example.com', 'ann@example.com'],
    ["echo 'SELECT @@@@port'", 'SELECT @@port'],
    ['echo @option.db@@@db1 @option.db@@db2', 'shop@db1 shop@db2'],
    ['echo @@option.db@', '@option.db@'],
    ['# a@b,c@d\necho a@b c@d', 'a@b c@d'],
    [`#!${process.execPath}\nconsole.log('a@@b')`, 'a@b'],
  ])('%j prints %s', async (script, text) => {
    const { jobs } = await importJob([{ script }]);
    expect(run(jobs[0], { PARAM_DB: 'shop' }).stdout).toBe(`${text}\n`);
  });

  it.each([
    ['mail ann@example.com,bob@example.com', '@example.com,bob@'],
    ['echo @team.name@', '@team.name@'],
    ['scp dump ann@db1:@option.db@', '@db1:@'],
  ])('refuses %j, because Rundeck removes %s', async (script, token) => {
    expect(await importJob([{ script }])).toMatchObject(refusal(`contains ${token}, which Rundeck removes`));
  });
});

it('reports that commands start in another folder than in Rundeck', async () => {
  expect((await importJob([{ exec: 'rm -r old' }])).error).toContain('relative paths, set its executor_config.cwd');
});

describe('nodes of Rundeck', () => {
  const onNodes = (nodefilters: object, more = {}) => importJob([{ exec: 'ls' }], { nodefilters, ...more });

  it.each([
    ['name: web1.example.com', 'node'],
    ['name: web0.', 'group'],
    ['db..x', 'group'],
    ['.', 'group'],
  ])('the filter %s becomes the tag %s', async (filter, tag) => {
    expect(Object.keys((await onNodes({ filter })).jobs[0].tags)).toEqual([tag]);
  });

  it.each([{}, { threadcount: '1', keepgoing: false }])(
    'with %j, runs on one node after the other, and reports an exclusion',
    async (dispatch) => {
      const { jobs, error } = await onNodes({ dispatch, filter: 'tags: web', filterExclude: 'name: web2' });
      expect(jobs).toMatchObject([
        { rollout: { at_once: 1, stop_after: 1 }, tags: { group: expect.stringMatching(/^web-/) } },
      ]);
      expect(error).toContain('Start the nodes that match "tags: web", but not "name: web2", with this tag');
    },
  );

  it('a job of the Rundeck server runs on a single node, as the user in --user', async () => {
    const text = JSON.stringify([definition([{ exec: 'echo "Grüß dich!"' }])]);
    expect((await imported(text)).jobs).toMatchObject([{ tags: { node: expect.any(String) } }]);
    const { jobs, error } = await imported(text, '--host', 'ops1', '--user', 'rundeck');
    expect(jobs).toMatchObject([{ tags: { node: 'ops1' }, executor_config: { su: 'rundeck' } }]);
    expect(error).not.toContain('--user');
  });

  it.each([{ exec: 'echo ${node.name}' }, { script: 'echo @node.name@' }, { script: 'echo $RD_NODE_NAME' }])(
    'on several nodes, %j gets the name of its node',
    async (step) => {
      const { jobs } = await importJob([step], { nodefilters: { filter: 'tags: web' } });
      expect(run(jobs[0], { CARILLON_EXECUTION_ID: '1795000000000000000-web-1' }).stdout).toBe('web-1\n');
    },
  );

  it('converts threads and keepgoing in XML', async () => {
    const dispatch = '<dispatch><threadcount>3</threadcount><keepgoing>true</keepgoing></dispatch>';
    const { jobs } = await inXml(`${dispatch}<nodefilters><include><tags>web</tags></include></nodefilters>`);
    expect([jobs[0].tags, jobs[0].rollout]).toEqual([{ group: 'web' }, { at_once: 3 }]);
  });

  it('filters that select different nodes get different tags', async () => {
    const [both, either] = await Promise.all(['tags: a+b', 'tags: a,b'].map((filter) => onNodes({ filter })));
    expect(both?.jobs[0].tags).not.toEqual(either?.jobs[0].tags);
  });

  it.each([
    [{ filter: '${option.db}' }, {}, 'depend on ${option.db}'],
    [{ filter: 'tags: ${globals.region}' }, {}, 'depend on ${globals.region}'],
    [{ filter: '.*' }, { orchestrator: { type: 'subset' } }, 'an orchestrator'],
    [{ filter: '.*' }, { nodesSelectedByDefault: false }, 'users choose its nodes'],
    [{}, { notification: { onfailure: { plugin: { type: 'Slack' } } } }, 'notifies through a plugin'],
    [{}, { notification: { onfailure: { urls: 'https://example.com/', httpMethod: 'get' } } }, 'called with GET'],
    [{ filter: '.*' }, { retry: 2 }, 'apply to all nodes together'],
    [{ filter: '.*' }, { timeout: '5m' }, 'apply to all nodes together'],
    [{ filter: '.*', dispatch: { rankOrder: 'descending' } }, {}, 'order of their rank'],
    [{}, { multipleExecutions: true, maxMultipleExecutions: 3 }, 'Rundeck skips runs if 3 are active'],
    [{}, { plugins: { ExecutionLifecycle: { 'Retry-Failed-Nodes': {} } } }, 'may change how it runs'],
    [{}, { timeout: '${option.db}' }, 'must be a fixed duration'],
  ])('refuses %j with %j', async (filters, more, reason) => {
    expect(await onNodes(filters, more)).toMatchObject(refusal(reason));
  });
});

describe('interpreters of Rundeck', () => {
  it.each([
    ['nice -n 5', '#!/bin/sh\necho "$1"'],
    ['env A=1', 'echo "$1"'],
    [`${process.execPath} \${scriptfile}`, 'console.log(process.argv[2])'],
  ])('%s is a prefix for the path of the script', async (scriptInterpreter, script) => {
    const { jobs } = await importJob([{ script, scriptInterpreter, args: '"a b"' }]);
    expect(run(jobs[0])).toMatchObject({ stdout: 'a b\n', status: 0 });
  });

  it('sudo gets its options, the path of the script and the arguments', async () => {
    folder.write('bin/sudo', '#!/bin/sh\necho "$1 $2"; shift 2; exec "$@"\n');
    chmodSync(`${folder.path}/bin/sudo`, 0o755);
    const step = { script: '#!/bin/sh\necho "$1"', scriptInterpreter: 'sudo -u backup', args: 'a' };
    const { jobs } = await importJob([step], { options: [] });
    expect(run(jobs[0], { PATH: `${folder.path}/bin:${process.env.PATH}` }).stdout).toBe('-u backup\na\n');
  });

  it('with argsquoted, the path and the arguments are one word', async () => {
    const step = `<script>echo "$2"; exit 3</script><scriptargs>a "b c"</scriptargs><scriptinterpreter argsquoted='true'>sh -c</scriptinterpreter>`;
    expect(run((await inXml('', step)).jobs[0])).toMatchObject({ stdout: 'b c\n', status: 3 });
  });
});

describe('jobs of Rundeck with several steps', () => {
  const steps = [
    { exec: 'echo one; false' },
    { script: 'echo two "@option.db@"' },
    { exec: 'echo three ${option.db}' },
  ];

  it.each([
    [false, 'success'],
    [true, 'end'],
  ])('become a chain with keepgoing: %s, which passes the options on', async (keepgoing, on) => {
    const { jobs } = await importJob(steps, {}, { keepgoing });
    expect(jobs).toMatchObject([
      { name: 'a', disabled: true },
      { name: 'a-step-2', disabled: false, after: { jobs: ['a'], on } },
      { name: 'a-step-3', disabled: false, after: { jobs: ['a-step-2'], on } },
    ]);
    const second = run(jobs[1], run(jobs[0], { PARAM_DB: 'x  y' }).values);
    expect([second.stdout, run(jobs[2], second.values).stdout]).toEqual(['two x  y\n', 'three x  y\n']);
    expect(run(jobs[0], { PARAM_DB: 'x\nother=1' })).toMatchObject({ status: 1, values: {} });
  });

  it('come with a note that carillon run only reports the first step', async () => {
    expect((await importJob(steps)).error).toContain('exits with 0 even if a later one fails');
  });

  it('report each failure, but only the success of the last step', async () => {
    const email = { email: { recipients: 'a@example.com' } };
    const { jobs } = await importJob(steps.slice(1), { notification: { onfailure: email, onsuccess: email } });
    const [failure, success] = ['failure:mail:a@example.com', 'success:mail:a@example.com'];
    expect(jobs.map(({ notify }) => notify.to)).toEqual([
      ['default', failure],
      ['default', failure, success],
    ]);
  });

  it.each([
    [{ retry: 2 }, false, 'one\n'],
    [{ timeout: '5m' }, false, 'one\n'],
    [{ nodefilters: { filter: 'tags: web' } }, true, 'one\ntwo x\nthree x\n'],
  ])('remain one job with %j, where a chain would change their meaning', async (more, keepgoing, stdout) => {
    const { jobs } = await importJob(steps, more, { keepgoing });
    expect(jobs.map((job) => run(job, { PARAM_DB: 'x' }))).toMatchObject([{ stdout, status: 1 }]);
  });

  it.each([
    [true, 0],
    [false, 1],
  ])('run their error handler, with keepgoingOnSuccess: %s', async (keepgoingOnSuccess, status) => {
    const { jobs } = await importJob([{ exec: 'exit 3', errorhandler: { exec: 'echo handled', keepgoingOnSuccess } }]);
    expect(run(jobs[0])).toMatchObject({ stdout: 'handled\n', status });
  });

  it('are refused if the steps run in parallel', async () => {
    expect(await importJob(steps, {}, { strategy: 'parallel' })).toMatchObject(refusal('the strategy parallel'));
  });

  it('do not run after another job that has the name of their first step', async () => {
    const api = await HttpApi.start();
    try {
      api.create({ name: 'a', executor_config: { command: 'true' } });
      const { out } = await importJob(steps);
      expect(await api.cli(['jobs', 'apply', '-f', '-', '--yes'], undefined, undefined, out)).toMatchObject({
        exitCode: 0,
      });
      expect(api.harness.state.reader.job('a-step-2')?.after?.jobs).toEqual(['a-2']);
    } finally {
      api.close();
    }
  });
});

describe('names of imported jobs', () => {
  const named = (...titles: readonly string[]) =>
    imported(JSON.stringify(titles.map((name) => definition([{ exec: 'ls' }], { name }))));
  const namesOf = async (...titles: readonly string[]) => (await named(...titles)).jobs.map(({ name }) => name);

  it.each([
    ['Sauvegarde générale', 'sauvegarde-generale'],
    ['Größe prüfen (Łódź)', 'grosse-prufen-lodz'],
    ['Ночной бэкап', 'ночной-бэкап'],
  ])('%s becomes %s', async (title, name) => expect(await namesOf(title)).toEqual([name]));

  it('do not depend on the order', async () => {
    const titles = ['每日备份', '清理日志', '备份 db', '清理 db', 'Backup DB', 'backup-db'];
    const names = await namesOf(...titles);
    expect(new Set(names).size).toBe(titles.length);
    expect(await namesOf(...titles.toReversed())).toEqual(names.toReversed());
    expect(await namesOf('清理日志')).toEqual([names[1]]);
  });

  it('stay the same if an earlier release has imported the jobs', async () => {
    const api = await HttpApi.start();
    try {
      const earlier = { 'sauvegarde-g-n-rale': 'Sauvegarde générale', job: '每日备份', 'job-2': '清理日志' };
      for (const [name, id] of Object.entries(earlier))
        api.create({ name, metadata: { imported_from: 'rundeck', imported_id: id } });
      const { out } = await named(...Object.values(earlier).reverse());
      expect((await api.cli(['apply', '-', '--yes'], undefined, undefined, out)).out).toContain(
        '0 to create, 3 to change',
      );
      expect(api.harness.state.reader.job('job')?.displayname).toBe('每日备份');
    } finally {
      api.close();
    }
  });
});

describe('jobs of Rundeck with the same name', () => {
  const both = (more: object) => imported(JSON.stringify(['ls', 'pwd'].map((exec) => definition([{ exec }], more))));

  it('are both imported if they have no uuid', async () => {
    const { jobs } = await both({});
    expect(jobs.map(({ name, metadata }) => [name, metadata.imported_id])).toEqual([
      [expect.stringMatching(/^a-\w{6}$/), 'a'],
      [expect.stringMatching(/^a-\w{6}$/), 'a-2'],
    ]);
  });

  it('are both imported if they are in two files of a folder', async () => {
    for (const exec of ['ls', 'pwd']) folder.write(`export/${exec}.json`, [definition([{ exec }], { options: [] })]);
    const { out } = await cli(['jobs', 'import', 'export'], { workingDirectory: folder.path });
    expect(jobsIn(out)).toMatchObject([
      { executor_config: { command: 'ls' } },
      { executor_config: { command: 'pwd' } },
    ]);
  });

  it('replace each other if they have the same uuid, and the import says so', async () => {
    const { jobs, exitCode, error } = await both({ uuid: '7' });
    expect([jobs.length, exitCode, error]).toEqual([
      1,
      1,
      expect.stringContaining('a later definition has the same ID 7'),
    ]);
  });
});
