import { describe, expect, it } from 'vitest';
import { imported } from '../../../../support/cli/imports.ts';

describe('carillon jobs import, with an export of Cronicle', () => {
  /** Returns an export with these events, in the format of `control.sh export`. */
  const exported = (...events: readonly object[]) => exportWith({}, events);
  const exportWith = ({ category = {}, plugin = {} }, events: readonly object[]) => {
    const page = (items: readonly object[]) => JSON.stringify({ type: 'list_page', items });
    return [
      '# Cronicle Data Export v1.0',
      '# Format: KEY - JSON',
      '',
      'users/admin - {"username":"admin"}',
      'global/plugins - {"page_size":50,"first_page":0,"last_page":0,"length":2,"type":"list"}',
      `global/plugins/0 - ${page([
        { id: 'shellplug', title: 'Shell Script', command: 'bin/shell-plugin.js', ...plugin },
        { id: 'own', title: 'Our Plugin', command: '/opt/own.js' },
      ])}`,
      `global/categories/0 - ${page([{ id: 'general', title: 'General', enabled: 1, ...category }])}`,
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
        concurrency: 'queue',
        queue_limit: 1000,
        catchup: { policy: 'all', window: '720h' },
        retries: 3,
        retry: { interval: '30s' },
        notify: { to: ['default', 'failure:mail:ops@example.com', 'failure:mail:ann@example.com'] },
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
      'The file does not say which user runs the jobs, so they run as the user of the Carillon agent. For another one, use --user\n' +
        'nightly-backup: At 02:30, every day (Europe/Berlin). Next: 1970-01-01T02:30:00+01:00, 1970-01-02T02:30:00+01:00, 1970-01-03T02:30:00+01:00\n',
    );
  });

  it.each([
    [{ minutes: [0, 15, 30, 45] }, '0 0,15,30,45 * * * *'],
    [{ hours: [9, 10, 11], minutes: [0], weekdays: [1, 2, 3, 4, 5] }, '0 0 9-11 * * 1-5'],
    [{ hours: [0], minutes: [0], days: [1], months: [1, 7], weekdays: [0, 1, 2, 3, 4, 5, 6] }, '0 0 0 1 1,7 *'],
    // The first Monday: in Cronicle, the day and the weekday must both match.
    [{ hours: [6], minutes: [0], days: [1, 2, 3, 4, 5, 6, 7], weekdays: [1] }, '0 0 6 * * MON#1'],
    [{ hours: [6], minutes: [0], days: [13], weekdays: [5] }, '0 0 6 13 * +FRI'],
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
        executor_config: { headers: '["A: 1","B: 2"]', body: 'x', timeout: '20' },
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
        event({ id: 'b', title: 'b', plugin: 'own', timing: false, chain: 'e' }),
        event({ id: 'e', title: 'e', timing: false }),
        event({ id: 'd', title: 'd', timing: { years: [2030] } }),
      ),
    );
    expect(jobs.map(({ name }) => name)).toEqual(['a']);
    expect(error).toContain('NOT IMPORTED, b (it uses the plugin "Our Plugin"');
    expect(error).toContain('NOT IMPORTED, d (it only runs in certain years');
    expect(error).toContain('NOT IMPORTED, e (it runs after a job that is not imported');
    expect(error).toContain('a: its webhook gets the JSON of Carillon');
  });

  it('events inherit the settings of their category, unless they have their own', async () => {
    const category = {
      notify_fail: 'ops@example.com',
      max_children: 1,
      memory_limit: 5000,
      web_hook: 'https://example.com/h',
    };
    const own = event({ id: 'e2', notify_fail: 'ann@example.com', memory_limit: 7000 });
    const { jobs, error } = await imported(
      exportWith({ category }, [event({ notify_fail: '', memory_limit: 0 }), own]),
    );
    const hooks = ['start', 'success', 'failure'].map((name) => `${name}:webhook:https://example.com/h`);
    expect(jobs).toMatchObject([
      {
        pool: 'general',
        notify: { to: ['default', 'failure:mail:ops@example.com', ...hooks] },
        executor_config: { mem_limit: '5000' },
      },
      {
        pool: 'general',
        notify: { to: ['default', 'failure:mail:ann@example.com', ...hooks] },
        executor_config: { mem_limit: '7000' },
      },
    ]);
    expect(error).toContain('carillon pools set general 1');
  });

  it('events get the user, variables and hidden parameters of their plugin, and are stopped with it', async () => {
    const params = [{ id: 'script', type: 'hidden', value: 'fixed' }];
    const plugin = { uid: 'ann', gid: 'staff', env: { A: '1' }, enabled: 0, params };
    const { jobs, error } = await imported(exportWith({ plugin, category: { quota: 3 } }, [event({})]));
    expect(jobs).toMatchObject([
      { executor_config: { command: 'fixed', su: 'ann:staff', env: 'A=1' }, metadata: { imported_disabled: 'true' } },
    ]);
    expect(error).toContain('category.quota is not imported');
  });

  const request = (params: object, more = {}) => ({
    plugin: 'urlplug',
    params: { url: 'https://example.com/', ...params },
    ...more,
  });

  it.each([
    [{ params: { script: 'rm -rf work/$JOB_ID' } }, 'uses JOB_ID'],
    [{ params: { script: 'date -d @${JOB_NOW}' } }, 'uses JOB_NOW'],
    [{ params: { script: '#!/usr/bin/python3\nprint(os.environ["JOB_TIMEZONE"])' } }, 'uses JOB_TIMEZONE'],
    [{ params: { script: 'echo [/db/host]', sub_params: 1 } }, 'replaces [/db/host]'],
    [{ params: { script: 'echo \'{"complete":1,"code":1}\'', json: 1 } }, 'reports its result in JSON'],
    [{ params: { script: 'ls', region: 'eu' } }, 'no counterpart for params.region'],
    [request({ url: 'https://example.com/?t=[now]' }), 'contains [now]'],
    [request({ headers: 'X-Job: [params/method]' }), 'contains [params/method]'],
    [request({ error_match: 'ERROR' }), 'it fails if the response matches'],
    [{ timing: { minutes: [0], seconds: [30] } }, 'no counterpart for timing.seconds'],
    [{ max_children: 3 }, 'Cronicle skips runs if 3 are active,'],
    [{ max_children: 3, queue: 1, queue_max: 5 }, 'and its queue is full'],
    [{ target: 'all', multiplex: 1, stagger: 30 }, 'at different times'],
    [{ target: 'all', algo: 'prefer_last' }, 'with prefer_last'],
    [{ target: 'all', algo: 'least_cpu' }, 'with least_cpu'],
    [{ debug_sudo: 1 }, 'runs as another user'],
    [{ ticks: '12:30' }, 'extra ticks'],
    [{ timing: false, repeat: 30 }, 'starts again'],
    [{ timing: false, interval: 90 }, 'whole minutes'],
    [{ timing: false, interval: 420, interval_start: 60 }, 'counted from interval_start'],
    [{ start_time: 2000, end_time: 1000 }, 'is suspended'],
    [{ timing: false, chain: 'e1' }, 'itself as parent'],
    [{ chain: 'e1' }, 'both on a schedule and after other events'],
    [{ debug_sudo: 1, repeat: 60 }, '--user\n  - it starts again'],
  ])('refuses an event with %j', async (more, reason) => {
    expect(await imported(exported(event(more)))).toMatchObject({
      exitCode: 1,
      error: expect.stringContaining(reason),
    });
  });

  it.each([
    [{}, { concurrency: 'forbid' }],
    [{ max_children: 3, queue: 1 }, { max_executions: 3 }],
    [{ algo: 'prefer_first' }, { tags: { node: 'web1' } }],
  ])('converts %j to %j', async (more, job) => {
    expect((await imported(exported(event(more)))).jobs).toMatchObject([job]);
  });

  it('--user applies to plugins without a user', async () => {
    const results = [{}, { uid: 'ann' }].map((plugin) =>
      imported(exportWith({ plugin }, [event({})]), '--user', 'root'),
    );
    expect((await Promise.all(results)).map(({ jobs }) => jobs[0].executor_config.su)).toEqual(['root', 'ann']);
  });

  it('accepts variables and brackets that Cronicle does not replace', async () => {
    const script = event({ params: { script: 'JOB_ID=7\necho $JOB_ID $JOB_FOLDER' } });
    const { exitCode } = await imported(
      exported(script, event(request({ url: 'https://example.com/?a[b]=1' }, { id: 'e2' }))),
    );
    expect(exitCode).toBe(0);
  });

  it('sends no body with GET, has no time limit of its own, and keeps the default for redirects', async () => {
    const params = { method: 'GET', data: 'old', timeout: '0', follow: 0 };
    const { jobs } = await imported(exported(event(request(params))));
    expect(jobs[0].executor_config).toEqual({
      url: 'https://example.com/',
      method: 'GET',
      timeout: '0',
    });
    const limited = await imported(exported(event(request({ timeout: '600', follow: 1 }, { timeout: 60 }))));
    expect(limited.jobs).toMatchObject([{ executor_config: { timeout: '60' } }]);
    expect(limited.error).not.toContain('redirects');
  });

  it('converts the interval, the period and the arguments of cronicle-edge', async () => {
    const more = {
      timing: false,
      interval: 900,
      start_time: Date.UTC(2030, 0),
      end_time: Date.UTC(2031, 0),
      args: 'eu, a b,7',
    };
    expect((await imported(exported(event(more)))).jobs).toMatchObject([
      {
        schedule: '@every 15m',
        starts_at: '2030-01-01T00:00:00Z',
        expires_at: '2031-01-01T00:00:00Z',
        executor_config: { env: 'ARG1=eu,ARG2=7' },
      },
    ]);
  });

  it.each([
    [900, '@every 15m from 00:07', ['01T14:37', '01T14:52', '01T15:07']],
    [288 * 60, '@every 288m from 00:13', ['01T14:37', '01T19:25', '02T00:13']],
    [86_400, '0 37 14 * * *', ['01T14:37', '02T14:37', '03T14:37']],
    [7 * 86_400, '0 37 14 * * MON', ['01T14:37', '08T14:37', '15T14:37']],
  ])('an interval of %i seconds keeps the times of its start: %s', async (interval, schedule, times) => {
    const start = Date.UTC(2030, 6, 1, 14, 37) / 1_000;
    const { jobs, error } = await imported(exported(event({ timing: false, interval, interval_start: start })));
    expect(jobs).toMatchObject([{ schedule, timezone: 'UTC' }]);
    expect(error).toContain(`Next: ${times.map((time) => `2030-07-${time}:00Z`).join(', ')}\n`);
    expect(error).not.toContain('is counted from');
  });

  it('converts a chain to "after" in the next job', async () => {
    const { jobs } = await imported(
      exported(event({ chain_error: 'e2' }), event({ id: 'e2', title: 'Alarm', timing: false })),
    );
    expect(jobs[1].after).toEqual({ jobs: ['nightly-backup'], when: 'any', on: 'failure' });
  });
});
