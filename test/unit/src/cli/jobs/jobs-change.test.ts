import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { settingsIn } from '../../../../../src/cli/jobs/change.ts';
import { defaultShell } from '../../../../../src/common/shells.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  for (const name of ['a', 'b', 'c'])
    api.harness.state.setJob(name, { owner: 'billing', retries: name === 'c' ? 3 : 1 });
});
afterEach(() => api.close());

const retries = () => ['a', 'b', 'c'].map((name) => api.harness.state.job(name).retries);

it('carillon jobs change shows the differences, changes the jobs, and can be undone', async () => {
  const args = ['jobs', 'change', '--owner', 'billing', '--set', 'retries=3'];
  const differences = 'a, b\n    retries: 1 → 3\n2 to change, 1 unchanged\n';
  expect(await api.cli([...args, '--dry-run'])).toMatchObject({ out: differences, exitCode: 0 });
  expect(retries()).toEqual([1, 1, 3]);
  const { out } = await api.cli([...args, '--yes']);
  expect(out).toBe(`${differences}Changed 2 jobs\nTo undo: carillon jobs undo --bulk-change 1de66b1e\n`);
  expect(retries()).toEqual([3, 3, 3]);
  api.harness.uuid = '2aaaaaaa-5ac7-07e6-3630-439294d5d3a1';
  expect((await api.cli(['jobs', 'undo', '--bulk-change', '1de66b1e'])).out).toMatch(/^Reverted 2 jobs\n/);
  expect(retries()).toEqual([1, 1, 3]);
});

it('reports the jobs that cannot have the new settings', async () => {
  const { out, error, exitCode } = await api.cli(['jobs', 'change', 'a', '--set', 'schedule=at noon', '--yes']);
  expect(out).toContain("Can't change a\n    can't parse job schedule");
  expect([error, exitCode]).toEqual(['Error: no job was changed\n', 3]);
  const dryRun = await api.cli(['jobs', 'change', 'a', 'b', '--set', 'schedule=at noon', '--dry-run']);
  expect([dryRun.error, dryRun.exitCode]).toEqual(["Error: 2 jobs can't have these settings\n", 3]);
});

it.each([
  [['--set', 'retries=3'], 'give either names of jobs, or options that select jobs'],
  [['a'], 'give at least one setting'],
  [['a', '--set', 'retries=3'], "can't ask for confirmation without a terminal"],
  [['a', '--yes', '--set', 'url=http://x/'], 'such jobs have no url'],
  [['a', '--yes', '--set', 'retrys=3'], 'unknown setting "retrys"'],
  [['a', '--yes', '--set', 'retry.delay=3s'], 'retry has no setting "delay"'],
  [['a', '--yes', '--set', 'retries=many'], 'retries'],
  [['a', '--yes', '--set', 'tags=zone'], 'the value of tags must be JSON'],
  [['a', '--yes', '--set', 'name=b'], "can't be changed"],
  // The header with the message is truncated, so this is from the body.
  [['a', '--yes', '--set', 'success_count=0'], 'pause_after_failures, priority'],
  // The terminal must not interpret control characters.
  [['a', '--yes', '--set', 'retries=\u001b[31m'], 'but is "\\u001b[31m"'],
])('carillon jobs change refuses %j', async (args, message) => {
  const { exitCode, error } = await api.cli(['jobs', 'change', ...args]);
  expect(exitCode).not.toBe(0);
  expect(error).toContain(message);
  expect(retries()).toEqual([1, 1, 3]);
});

describe('settingsIn', () => {
  it('adds entries to a list and removes them, but not those of other settings', () => {
    expect(settingsIn(['notify.on.add=late,stopped', 'notify.on.remove=failure'], [])).toEqual({
      notify: { on: { add: ['late', 'stopped'], remove: ['failure'] } },
    });
    expect(() => settingsIn(['retry.interval.add=1s'], [])).toThrow('retry has no setting "interval.add"');
  });

  it('converts values to the types of the settings', () => {
    const set = [
      'retries=3',
      'owner=7',
      'disabled=true',
      'notify.on=failure, recovery',
      'tags.kubernetes.io/zone=eu=1',
    ];
    expect(settingsIn([...set, 'tags.disk=ssd', 'processors.log.forward=true'], ['pool', 'tags.old'])).toEqual({
      retries: 3,
      owner: '7',
      disabled: true,
      notify: { on: ['failure', 'recovery'] },
      tags: { 'kubernetes.io/zone': 'eu=1', disk: 'ssd', old: null },
      processors: { log: { forward: 'true' } },
      pool: null,
    });
  });
});

describe('the spelling of the guide', () => {
  const change = (...args: string[]) => api.cli(['jobs', 'change', '--yes', ...args]);
  beforeEach(() => {
    api.create({ name: 'my-script', retries: 1, executor_config: { command: 'date', env: 'A=1' } });
    api.create({ name: 'my-call', executor: 'http', executor_config: { method: 'POST', url: 'http://app/' } });
  });

  it('gives each executor its own form of a timeout', async () => {
    expect((await change('--jobs', 'my-', '--set', 'timeout=5m')).out).toContain('    timeout: not set → 5m');
    const timeouts = ['my-script', 'my-call', 'a'].map((name) => api.harness.state.job(name).executorConfig?.timeout);
    expect(timeouts).toEqual(['5m', '300', undefined]);
  });

  it.each([
    ['node=db2', { tags: { node: 'db2' } }],
    ['schedule=30 2 * * *', { schedule: '0 30 2 * * *' }],
    ['env.B=2', { executorConfig: { env: 'A=1,B=2' } }],
    ['script=#!/bin/bash\ndate', { executorConfig: { interpreter: '/bin/bash', env: 'A=1' } }],
    ['command=echo $HOME', { executorConfig: { shell: defaultShell } }],
    ['retry=1 min', { retry: { interval: '1m' } }],
  ])('accepts %j', async (setting, stored) => {
    expect(await change('my-script', '--set', setting)).toMatchObject({ exitCode: 0 });
    expect(api.harness.state.job('my-script')).toMatchObject(stored);
  });
});

it('the plan for another owner says that access and alerts stay', async () => {
  api.harness.state.setJob('a', { owner: 'billing', ownerEmail: 'billing@b.c' });
  const args = ['jobs', 'change', '--owner', 'billing', '--set', 'owner=shop', '--dry-run'];
  expect((await api.cli(args)).error).toMatch(/keep their access.*\nNote: Alerts still go to mail:billing@b\.c\./);
  expect((await api.cli([...args, '--set', 'owner_email=shop@b.c'])).error).not.toContain('Alerts');
});

it('the plan for another owner names the summaries that lose the jobs', async () => {
  for (const owner of ['billing', 'search'])
    await api.cli([
      'summaries',
      'set',
      `${owner}-day`,
      '--at',
      '07:00',
      '--to',
      'slack:https://chat.example/',
      '--owner',
      owner,
    ]);
  const { error } = await api.cli(['jobs', 'change', 'a', '--set', 'owner=shop', '--dry-run']);
  expect(error.match(/(?<=The summary )\S+/g)).toEqual(['billing-day']);
});

it.each([
  [{ notify: { to: ['mail:ops@b.c', 'failure:mail:ops@b.c'] } }, 'failure:mail:ops@b.c'],
  [{ notify: { to: ['failure:mail:ops@b.c'] } }, 'failure:mail:ops@b.c'],
  [{ notify: { to: ['mail:ops@b.c'] }, owner_email: 'ops@b.c' }, 'mail:ops@b.c as owner_email'],
  [{ notify: { to: ['mail:ops@b.c', 'failure:mail:ann@b.c'] } }, undefined],
])('the plan that removes a recipient from %j says whether it is still notified', async (fields, remaining) => {
  api.create({ name: 'd', ...fields });
  const { error } = await api.cli(['jobs', 'change', 'd', '--set', 'notify.to.remove=ops@b.c', '--dry-run']);
  expect(/still have (.*)\. To/.exec(error)?.[1]).toBe(remaining);
});

it.each([
  ['node=web22', /^Note: Jobs a, b: .*web22/],
  ['notify.to=webhook:typo', /^Note: Jobs a, b: .*typo/],
])('notes that %s does not exist, but only in the change that sets it', async (setting, note) => {
  const change = (text: string) => api.cli(['jobs', 'change', 'a', 'b', '--set', text, '--yes']);
  expect(await change(setting)).toMatchObject({ exitCode: 0, error: expect.stringMatching(note) });
  expect((await api.cli(['jobs', 'change', 'a', '--set', 'retries=5', '--dry-run'])).error).toBe('');
});

it('says so if it has checked only some of the jobs for warnings', async () => {
  const plan = () => api.cli(['jobs', 'change', '--jobs', 'many-', '--set', 'retries=5', '--dry-run']);
  for (let at = 0; at < 500; at += 1) api.create({ name: `many-${at}`, schedule: '@daily' });
  expect((await plan()).error).toBe('');
  api.create({ name: 'many-more', schedule: '@daily' });
  expect((await plan()).error).toBe('Note: Only the first 500 of 501 jobs were checked for warnings\n');
});
