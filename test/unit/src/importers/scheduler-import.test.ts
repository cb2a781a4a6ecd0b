import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { cli, noTerminal } from '../../../support/cli/cli.ts';

async function imported(text: string, ...flags: readonly string[]) {
  const result = await cli(['jobs', 'import', '-', ...flags], {}, 0, noTerminal, text);
  const documents = [...parseAllDocuments(result.out)].map((one) => one.toJS());
  return { ...result, jobs: documents.filter((one) => one !== null && !('update' in one)) };
}

describe('carillon jobs import, with an export of Cronicle', () => {
  /** Returns an export with these events, in the format of `control.sh export`. */
  const exported = (...events: readonly object[]) => {
    const page = (items: readonly object[]) => JSON.stringify({ type: 'list_page', items });
    return [
      '# Cronicle Data Export v1.0',
      '# Format: KEY - JSON',
      '',
      'users/admin - {"username":"admin"}',
      'global/plugins - {"page_size":50,"first_page":0,"last_page":0,"length":2,"type":"list"}',
      `global/plugins/0 - ${page([
        { id: 'shellplug', title: 'Shell Script', command: 'bin/shell-plugin.js' },
        { id: 'own', title: 'Our Plugin', command: '/opt/own.js' },
      ])}`,
      `global/categories/0 - ${page([{ id: 'general', title: 'General', enabled: 1 }])}`,
      `global/server_groups/0 - ${page([
        { id: 'main', title: 'Primary Group', regexp: '^(web1)$' },
        { id: 'all', title: 'All Servers', regexp: '.+' },
      ])}`,
      `global/schedule/0 - ${page(events)}`,
      `global/servers/0 - ${page([{ hostname: 'web1' }, { hostname: 'web2' }])}`,
      '',
    ].join('\n');
  };
  const event = (more: object) => ({
    id: 'e1',
    title: 'Nightly Backup',
    enabled: 1,
    category: 'general',
    plugin: 'shellplug',
    target: 'main',
    max_children: 1,
    timezone: 'Europe/Berlin',
    timing: { hours: [2], minutes: [30] },
    params: { script: '#!/bin/sh\n\n/srv/backup.sh' },
    ...more,
  });

  it('converts an event with all settings that have a counterpart', async () => {
    const settings = {
      timeout: 3600,
      retries: 3,
      retry_delay: 30,
      memory_limit: 1_073_741_824,
      catch_up: 1,
      notify_fail: 'ops@example.com, ann@example.com',
      notify_success: '',
      notes: 'Copies the shop',
    };
    const { jobs, error } = await imported(exported(event(settings)));
    expect(jobs).toEqual([
      {
        name: 'nightly-backup',
        displayname: 'Nightly Backup',
        schedule: '0 30 2 * * *',
        timezone: 'Europe/Berlin',
        disabled: true,
        tags: { node: 'web1' },
        concurrency: 'forbid',
        catchup: { policy: 'all', window: '720h' },
        retries: 3,
        retry: { interval: '30s' },
        notify: { to: ['failure:mail:ops@example.com', 'failure:mail:ann@example.com'] },
        metadata: {
          category: 'General',
          description: 'Copies the shop',
          imported_from: 'cronicle',
          imported_id: 'e1',
          imported_hash: expect.any(String),
        },
        executor: 'shell',
        executor_config: {
          command: '#!/bin/sh\n\n/srv/backup.sh',
          shell: 'true',
          timeout: '3600s',
          mem_limit: '1073741824',
        },
      },
    ]);
    expect(error).toBe(
      'The jobs run as the user of the Carillon agent. For another user, set "su" in executor_config\n',
    );
  });

  it.each([
    [{ minutes: [0, 15, 30, 45] }, '0 0,15,30,45 * * * *'],
    [{ hours: [9, 10, 11], minutes: [0], weekdays: [1, 2, 3, 4, 5] }, '0 0 9-11 * * 1-5'],
    [{ hours: [0], minutes: [0], days: [1], months: [1, 7], weekdays: [0, 1, 2, 3, 4, 5, 6] }, '0 0 0 1 1,7 *'],
    // The first Monday: in Cronicle, the day and the weekday must both match.
    [{ hours: [6], minutes: [0], days: [1, 2, 3, 4, 5, 6, 7], weekdays: [1] }, '0 0 6 * * MON#1'],
    [false, '@manually'],
  ])('converts the timing %j to %s', async (timing, schedule) => {
    expect((await imported(exported(event({ timing })))).jobs).toMatchObject([{ schedule }]);
  });

  it('converts HTTP requests, queues and groups of servers', async () => {
    const params = { method: 'POST', url: 'https://example.com/', headers: 'A: 1\r\nB: 2', data: 'x', timeout: '20' };
    const more = { plugin: 'urlplug', params, target: 'all', algo: 'round_robin', queue: 1, queue_max: 5, enabled: 0 };
    const { jobs, error } = await imported(exported(event(more)));
    expect(jobs).toMatchObject([
      {
        tags: { group: 'all:1' },
        placement: 'round_robin',
        concurrency: 'queue',
        queue_limit: 5,
        metadata: { imported_disabled: 'true' },
        executor: 'http',
        executor_config: { headers: '["A: 1","B: 2"]', body: 'x', expectCode: '2xx', timeout: '20' },
      },
    ]);
    expect(error).toContain('Start the nodes of the server group "All Servers" with this tag: web1, web2');
  });

  it('runs scripts in their own interpreter', async () => {
    const scripts = ['#!/bin/bash -e\nls', '#!/usr/bin/env python3\nprint(1)', '#!/usr/bin/php\n<?php echo 1;'];
    const events = scripts.map((script, at) => event({ id: `e${at}`, params: { script } }));
    const { jobs } = await imported(exported(...events));
    const payload = (script = '') => Buffer.from(script).toString('base64');
    expect(jobs.map((job) => job.executor_config)).toEqual([
      { command: scripts[0], shell: '/bin/bash -e' },
      { command: 'python3 -', payload: payload(scripts[1]) },
      { command: '/usr/bin/php', payload: payload(scripts[2]) },
    ]);
  });

  it('lists events and settings that can not be converted', async () => {
    const { jobs, error } = await imported(
      exported(
        event({ id: 'a', title: 'a', chain: 'b', web_hook: 'https://example.com/' }),
        event({ id: 'b', title: 'b', plugin: 'own' }),
        event({ id: 'c', title: 'c', timing: { days: [13], weekdays: [5] } }),
        event({ id: 'd', title: 'd', timing: { years: [2030] } }),
      ),
    );
    expect(jobs.map(({ name }) => name)).toEqual(['a']);
    expect(error).toContain('NOT IMPORTED, b (it uses the plugin "Our Plugin"');
    expect(error).toContain(
      'NOT IMPORTED, c (Cronicle runs this only if the day of the month and the weekday both match',
    );
    expect(error).toContain('NOT IMPORTED, d (it only runs in certain years');
    expect(error).toContain('a: after each success, Cronicle starts "b"');
    expect(error).toContain('a: the web hook is not imported');
  });
});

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
    notify: { to: ['failure:mail:ops@example.com', 'failure:mail:ann@example.com'] },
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
    executor_config: { command: 'tar czf ${PARAM_TARGET_DIR}/shop.tgz /srv/shop', shell: 'true', timeout: '23400s' },
  };

  it('converts a job in YAML', async () => {
    const { jobs, error } = await imported(yaml);
    expect(jobs).toEqual([job]);
    expect(error).toContain('shop/nightly/Backup: create these secrets, which replace its secure options: password');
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

  it('converts scripts with arguments, and groups of nodes', async () => {
    const script = `    - args: -v \${option.target-dir}
      script: |-
        #!/bin/bash
        echo "@option.target-dir@ $RD_OPTION_PASSWORD"`;
    const text = yaml.replace(/ {4}- exec: .*/, () => script).replace("'name: web1'", "'tags: web'");
    const { jobs, error } = await imported(text);
    expect(jobs).toMatchObject([
      {
        tags: { group: 'web' },
        executor_config: {
          command: 'set -- -v ${PARAM_TARGET_DIR}\n#!/bin/bash\necho "${PARAM_TARGET_DIR} ${PARAM_PASSWORD}"',
          shell: '/bin/bash',
        },
      },
    ]);
    expect(error).toContain('Start the nodes that match "tags: web" with this tag');
  });

  it('passes the arguments of a PHP script to the script, and not to PHP', async () => {
    const script = `    - args: --all
      script: |-
        #!/usr/bin/php
        <?php echo $argv[1];`;
    const { jobs } = await imported(yaml.replace(/ {4}- exec: .*/, () => script));
    expect(jobs).toMatchObject([{ executor_config: { command: '/usr/bin/php -- --all' } }]);
  });

  it.each([
    ['several steps', '    - exec: a\n    - exec: b', /it has 2 steps/],
    ['a plugin', '    - { type: copyfile, nodeStep: true }', /its step is a plugin/],
    ["a variable of Rundeck's nodes", '    - exec: echo ${node.name}', /it uses \$\{node\.name\}/],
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
