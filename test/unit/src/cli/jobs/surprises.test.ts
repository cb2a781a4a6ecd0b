import { describe, expect, it, onTestFinished } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { imported } from '../../../../support/cli/imports.ts';

async function start() {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const nowMs = wallMs(Date.parse('2027-03-01T10:00:00Z'));
  api.harness.state.nowMs = nowMs;
  const machine = { environment: { CARILLON_API: api.url }, nowMs };
  const piped = (input: unknown, ...words: readonly string[]) =>
    cli(words, machine, 0, noTerminal, JSON.stringify(input));
  return { api, piped };
}

async function applied(keys: object) {
  const { piped } = await start();
  const job = { name: 'a', schedule: '0 21 * * *', timezone: 'America/New_York', command: 'work', ...keys };
  return await piped(job, 'apply', '-', '--strict');
}

describe('apply', () => {
  it.each([
    [{}, '    first run: 2027-03-01T21:00:00-05:00 (America/New_York)\n'],
    [{ timezone: '' }, '    first run: 2027-03-01T21:00:00Z (UTC)\n'],
    [{ disabled: true }, ''],
    [{ schedule: '@manually' }, ''],
    [{ expires_at: '2027-03-01T11:00:00Z' }, ''],
  ])('shows the first run of a new job with %j, if it has one', async (keys, line) => {
    expect((await applied(keys)).out).toContain(`+ a\n${line}1 to create`);
  });

  it.each([
    [
      { schedule: '@every 3d', starts_at: '2027-03-05T21:00:00-05:00' },
      /2027-03-07T05:00:00-05:00.*"0 21 \*\/3 \* \*"/,
    ],
    [{ schedule: '@every 2w', starts_at: '2027-03-05T21:00:00-05:00' }, /"0 21 \* \* 5 every 2 weeks from 2027-03-05"/],
    [{ timezone: 'EST' }, /no daylight saving time/],
    [{ timezone: 'Etc/GMT+8' }, /is UTC-8, not UTC\+8/],
    [{ command: 'date +"\\%F"' }, /prints the backslash.*command: \|/],
    [{ command: 'backup\u00a0--full' }, /no-break space/],
    [{ command: 'cd /srv && curl -s http://app/task' }, /add -f/],
    [{ command: 'docker exec -u www -it app task' }, /no terminal/],
    [{ command: 'pg_dump shop | gzip > shop.gz', shell: 'sh' }, /before "\| gzip" fails.*pipefail/],
  ])('prints a note about %j, which passes --strict', async (keys, note) => {
    expect(await applied(keys)).toMatchObject({ exitCode: 0, error: expect.stringMatching(note) });
  });

  it.each([
    { starts_at: '2027-03-04T00:00:00-05:00', expires_at: '2027-03-20T23:59:59-04:00' },
    { starts_at: '2027-03-04', expires_at: '2027-03-20' },
    { command: 'pg_dump shop | gzip > shop.gz' },
    { schedule: '0 21 * * 5 every 2 weeks from 2027-03-05' },
    { command: 'date +\\%F' },
    { command: 'echo "5\u00a0kg"' },
    { command: 'curl -fsS http://app/task' },
    { command: 'curl http://app/task | grep -q ok' },
    { command: 'docker exec app ls -it /srv' },
  ])('has nothing to say about %j', async (keys) => {
    expect(await applied(keys)).toMatchObject({ exitCode: 0, error: '' });
  });

  it('suggests the key for two swapped letters', async () => {
    expect((await applied({ retires: 2 })).error).toContain('did you mean retries?');
  });
});

it.each(['bakup', 'bakcup', 'Backup'])('run %s suggests the job that was meant', async (typed) => {
  const { api } = await start();
  api.create({ name: 'backup' });
  expect((await api.cli(['run', typed])).error).toContain('did you mean backup?');
});

it.each(['rerun', 'import'])('%s works without the word jobs', async (word) => {
  expect((await cli([word, '--help'])).out).toMatch(new RegExp(`^Usage: carillon (jobs )?${word} `));
});

it.each([
  ['2027-03-02T03:00:00+08:00', '', /This cluster uses UTC, but the former server probably used UTC\+08:00/],
  ['2027-03-02T11:00:00Z', '', /probably used UTC-08:00/],
  ['2027-03-02T03:00:00Z', '', /^$/],
  ['0001-01-01T00:00:00Z', '', /^$/],
  ['2027-03-02T03:00:00+08:00', 'Asia/Shanghai', /^$/],
])(
  'restore compares the next run %s of an export in the zone "%s" with its schedule',
  async (next, timezone, warning) => {
    const { piped } = await start();
    const job = { name: 'a', schedule: '0 0 3 * * *', executor: 'shell', executor_config: { command: 'work' } };
    expect((await piped([{ ...job, next, timezone }], 'restore', '-')).error).toMatch(warning);
  },
);

describe('jobs import', () => {
  it.each([
    ['0 3 * * * dump > $(date +%F).sql', /line 1: cron ends the command at its first %/],
    ['0 3 * * * echo "100% done"', /first %/],
    ['0 3 * * * dump\u00a0--all', /line 1: .*no-break space/],
    ['[Unit]\nDescription=x\n[Timer]\nOnCalendar=daily', /a unit of systemd.*OnCalendar/],
    ['[Timer]\nOnCalendar=daily\nPersistent=true', /would lose timing \(Persistent\)\. Its service may set a user/],
    [
      '[Unit]\nConditionACPower=true\n[Service]\nType=oneshot\nUser=man\nExecStart=a\nExecStart=b\nPrivateTmp=true\nProtectHome=true\nNice=19',
      /would lose conditions \(ConditionACPower\), the user \(User\), further commands \(ExecStart\), the sandbox \(PrivateTmp, ProtectHome\), limits and priorities \(Nice\)\. To keep the timer/,
    ],
    ['[job-exec "clean"]\nschedule = @hourly\ncontainer = app\ncommand = clean', /Ofelia.*docker exec/],
  ])('explains %j', async (text, advice) => {
    expect((await imported(`${text}\n`)).error).toMatch(advice);
  });

  it('writes the spelling of the guide, and accepts an intended %', async () => {
    const { out, error } = await imported('*/5 * * * * mail ann%Hello\n');
    expect(out).toMatch(/^schedule: "\*\/5 \* \* \* \*"$.*^node: .*^command: mail ann$/ms);
    expect(out + error).not.toMatch(/executor|first %/);
  });
});
