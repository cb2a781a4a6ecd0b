import { once } from 'node:events';
import { createServer } from 'node:http';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { wallMs } from '../../../../../src/common/units.ts';
import { readJob } from '../../../../../src/state/jobs/spelling/read-job.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

describe('carillon jobs list', () => {
  beforeEach(() => {
    api.create({ name: 'parent', schedule: '@every 1h', metadata: { team: 'a' } });
    api.create({ name: 'child', schedule: '@every 1h', parent_job: 'parent' });
    api.create({ name: 'off', disabled: true, executor_config: { command: 'true' } });
  });

  it('jobs list prints a table', async () => {
    const { exitCode, out, error } = await api.cli(['jobs', 'list']);
    expect([exitCode, error]).toEqual([0, '']);
    expect(out).toBe(
      [
        'NAME    SCHEDULE      NEXT                  LAST RUN  STATUS    SUCCESSES  ERRORS',
        'child   after parent  -                     -         -                 0       0',
        'off     @manually     -                     -         disabled          0       0',
        'parent  @every 1h     2026-11-21T08:05:00Z  -         -                 0       0',
        '',
      ].join('\n'),
    );
  });

  it('jobs list marks the jobs that a pause selects, with the end of the last pause', async () => {
    api.create({ name: 'other', schedule: '@every 1h' });
    await api.cli(['pause', '--selector', 'team=a', '--until', '2026-11-21T09:00:00Z']);
    await api.cli(['pause', 'parent', '--until', '2026-11-21T10:00:00Z']);
    const { out } = await api.cli(['jobs', 'list']);
    expect(out.match(/^.*paused.*$/gm)).toEqual([
      expect.stringMatching(/^parent .* paused until 2026-11-21T10:00:00Z /),
    ]);
  });

  it.each(['succeeded', 'success'])('jobs list --status %s lists the jobs that have succeeded', async (status) => {
    api.create({ name: 'works', executor_config: { command: 'echo done' } });
    await api.cli(['jobs', 'run', 'works']);
    api.harness.runToEnd();
    expect((await api.cli(['jobs', 'list', '--status', status])).out).toMatch(/^NAME.*\nworks .* succeeded .*\n$/);
  });

  it('jobs list shows the result of the last run, and why a job fails or never runs', async () => {
    api.create({ name: 'breaks', executor_config: { command: 'false' } });
    api.create({ name: 'homeless', schedule: '@every 1h', tags: { rack: '7' } });
    await api.cli(['jobs', 'run', 'breaks']);
    api.harness.runToEnd();
    api.harness.watchProblems();
    const { out } = await api.cli(['jobs', 'list']);
    const rows = out.split('\n').map((line) => line.split(/ {2,}/));
    expect(rows[0]?.slice(-1)).toEqual(['WHY']);
    const [, , , lastRun, status, , errors, why] = rows.find(([name]) => name === 'breaks') ?? [];
    expect([lastRun, status, errors, why]).toEqual([
      expect.stringMatching(/^2026-/),
      'failed, 1 not done',
      '1',
      expect.any(String),
    ]);
    expect(why).not.toBe('-');
    expect(rows.find(([name]) => name === 'homeless')?.at(-1)).toBe('no running node has the tags rack=7');
  });

  it('jobs list and status show a retry that is still to come', async () => {
    api.create({ name: 'breaks', executor_config: { command: 'false' }, retries: 2, retry: { interval: '10m' } });
    await api.cli(['jobs', 'run', 'breaks']);
    const [record] = api.harness.state.running('breaks');
    if (record === undefined) throw new Error('breaks is not running');
    api.harness.state.finish(record, 'failed');
    const { out } = await api.cli(['jobs', 'list']);
    expect(out).toMatch(/^breaks .* failed; attempt 2 of 3 starts at \S+$/m);
    expect((await api.cli(['status', 'breaks'])).out).toMatch(
      /^breaks: waiting\nLatest run: Failed; attempt 2 of 3 starts at /,
    );
  });

  it('jobs list filters and sorts jobs, and prints JSON with --json', async () => {
    const { out } = await api.cli(['jobs', 'list', '--json', '--selector', 'team=a']);
    expect(JSON.parse(out)).toEqual([expect.objectContaining({ name: 'parent' })]);
    const names = async (...args: string[]): Promise<unknown> =>
      JSON.parse((await api.cli(['jobs', 'list', '--json', ...args])).out).map(({ name }: { name: string }) => name);
    expect(await names('--sort', 'name', '--desc')).toEqual(['parent', 'off', 'child']);
    expect(await names('--search', 'chi')).toEqual(['child']);
    expect(await names('--status', 'failed')).toEqual([]);
    api.create({ name: 'web1-backup', owner: 'ann', tags: { node: 'web1' } });
    api.create({ name: 'web2-backup', owner: 'ann', tags: { node: 'web2' } });
    expect(await names('--owner', 'ann')).toEqual(['web1-backup', 'web2-backup']);
    expect(await names('--owner', 'ann', '--host', 'web2')).toEqual(['web2-backup']);
    expect(await names('--tag', 'node=web1')).toEqual(['web1-backup']);
  });

  it('jobs list reports on stderr that no jobs were found', async () => {
    const { exitCode, out, error } = await api.cli(['jobs', 'list', '--search', 'zzz']);
    expect([exitCode, out, error]).toEqual([0, '', 'No jobs found\n']);
  });

  it('jobs list refuses an unknown sort column and an invalid selector', async () => {
    const sorted = await api.cli(['jobs', 'list', '--sort', 'moon']);
    expect([sorted.exitCode, sorted.error]).toEqual([1, expect.stringContaining("argument 'moon' is invalid")]);
    const selected = await api.cli(['jobs', 'list', '--selector', 'team']);
    expect([selected.exitCode, selected.error]).toEqual([
      1,
      'Error: --selector: "team" must have the form key=value, such as team=billing\n' +
        "Usage: carillon jobs list [options]; 'carillon jobs list --help' shows all options\n",
    ]);
  });
});

describe('carillon jobs get', () => {
  it('jobs get escapes control characters, but a YAML parser still returns the original text', async () => {
    const controls = Array.from({ length: 0xa0 }, (_, code) => String.fromCharCode(code)).join('');
    const config = { command: `echo \\\u009b31m\n  two\n${controls}`, '\u009bkey': 'x\u007f' };
    api.create({ name: 'a', executor_config: config });
    const { out } = await api.cli(['jobs', 'get', 'a']);
    expect(out.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
    expect(readJob(parse(out)).job.executor_config).toEqual(config);
  });

  it('jobs get prints YAML that `carillon jobs apply` accepts, with computed fields as comments', async () => {
    api.create({ name: 'a', retries: 2, executor_config: { command: 'echo "x"', shell: 'true' } });
    const { out } = await api.cli(['jobs', 'get', 'a']);
    expect(out).toMatch(/^# status: not run yet\n# runs: 0 succeeded, 0 failed\nname: a\n/);
    expect(parse(out)).toEqual({
      name: 'a',
      schedule: '@manually',
      retries: 2,
      tags: { region: 'global' },
      command: 'echo "x"',
      shell: 'true',
    });
    expect(JSON.parse((await api.cli(['jobs', 'get', 'a', '--json'])).out)).toMatchObject({ name: 'a', status: '' });
  });

  it("jobs get reports a job that doesn't exist", async () => {
    const { exitCode, out, error } = await api.cli(['jobs', 'get', 'nobody']);
    expect([exitCode, out]).toEqual([2, '']);
    expect(error).toMatch(/^Error: job nobody does not exist; 'carillon jobs list' lists all jobs\n$/);
    const odd = await api.cli(['jobs', 'get', 'no\u001b[2J/../x']);
    expect([odd.exitCode, odd.error]).toEqual([
      2,
      expect.stringMatching(/^Error: job no\?\[2J\/\.\.\/x: .*or contain a slash/),
    ]);
  });
});

describe('carillon jobs delete and toggle', () => {
  it('delete removes children before parents, and refuses a parent that still has children', async () => {
    api.create({ name: 'a' });
    api.create({ name: 'b', parent_job: 'a' });
    const refused = await api.cli(['jobs', 'delete', 'a']);
    expect([refused.exitCode, refused.error]).toEqual([3, expect.stringMatching(/^Error: job a: /)]);
    api.create({ name: 'c', parent_job: 'b' });
    expect((await api.cli(['jobs', 'delete', 'a', 'b', 'c'])).out).toBe('Deleted c\nDeleted b\nDeleted a\n');
    expect(api.names()).toEqual([]);
    expect((await api.cli(['jobs', 'delete', 'a'])).exitCode).toBe(2);
  });

  it('toggle disables and enables a job', async () => {
    api.create({ name: 'a' });
    expect((await api.cli(['jobs', 'toggle', 'a'])).out).toBe('a is now disabled\n');
    expect((await api.cli(['jobs', 'toggle', 'a'])).out).toBe('a is now enabled\n');
    expect(JSON.parse((await api.cli(['jobs', 'toggle', 'a', '--json'])).out)).toMatchObject({ disabled: true });
    expect((await api.cli(['jobs', 'toggle', 'b'])).exitCode).toBe(2);
  });
});

describe('carillon jobs run and backfill', () => {
  /** Ends all runs as soon as a client waits for one. */
  const endRuns = (): void => {
    api.intercept = ({ request }) => {
      if (request.target.includes('?wait')) setImmediate(() => api.harness.runToEnd());
      return false;
    };
  };

  it('run starts the job', async () => {
    api.create({ name: 'a', executor_config: { command: 'echo one' } });
    const { exitCode, out } = await api.cli(['jobs', 'run', 'a']);
    expect([exitCode, out]).toEqual([
      0,
      expect.stringMatching(/^Started a. To follow its output: carillon logs -f a \d{19}-\S+\n$/),
    ]);
    expect(api.requests).toContain('POST /v1/jobs/a/run');
  });

  it("run says why the job can't start yet", async () => {
    api.create({ name: 'a', max_executions: 1 });
    await api.cli(['jobs', 'run', 'a']);
    expect((await api.cli(['jobs', 'run', 'a'])).out).toMatch(
      /^a: Not started yet: .+\. To see its progress: carillon status a\n$/,
    );
  });

  it('run passes parameters, and `rerun --again` reuses those of an earlier run', async () => {
    api.create({ name: 'a', params: [{ name: 'day', required: true }, { name: 'note' }], schedule: '@manually' });
    const inputs = (): unknown[] => api.harness.state.attemptsOfJob('a').map(({ input }) => input);
    const run = (...more: string[]) => api.cli(['jobs', 'run', 'a', ...more]);
    expect((await run()).error).toBe('Error: job a: the parameter day is required\n');
    expect((await run('--param', 'day')).error).toContain('must have the form name=value, such as day=2026-12-01');
    expect((await run('--param', 'day=a=b', '--command', 'echo x')).exitCode).toBe(0);
    const first = { params: { day: 'a=b', note: '' }, command: 'echo x' };
    expect(inputs()).toEqual([first]);
    const [{ stamp, node } = { stamp: 0, node: '' }] = api.harness.state.attemptsOfJob('a');
    const again = await api.cli(['rerun', 'a', '--again', `${stamp}-${node}`, '--param', 'note=2', '--run']);
    expect(again.exitCode).toBe(0);
    expect(inputs()[1]).toEqual({ ...first, params: { day: 'a=b', note: '2' } });
  });

  it.each(['--wait', '--follow'])('run refuses %s together with --at', async (option) => {
    api.create({ name: 'a' });
    const { exitCode, error } = await api.cli(['jobs', 'run', 'a', option, '--at', '22:00']);
    expect([exitCode, error]).toEqual([1, expect.stringContaining(`${option} can't be combined with --at`)]);
    expect(api.requests).toEqual([]);
  });

  it('backfill lists past due times, and runs them again with --run', async () => {
    api.create({ name: 'a', schedule: '0 20,21 10 * * *', executor_config: { command: 'echo one' } });
    const backfill = (...more: string[]) => api.cli(['jobs', 'backfill', 'a', ...more]);
    const range = ['--from', '2024-01-14', '--to', '2024-01-14'];
    const list = 'DUE                   THEN\n2024-01-14T10:20:00Z  unknown\n2024-01-14T10:21:00Z  unknown\n';
    expect(await backfill(...range)).toMatchObject({
      exitCode: 0,
      out: list,
      error: 'To run these 2 again, add --run\n',
    });
    expect(await backfill()).toMatchObject({
      exitCode: 0,
      error: expect.stringMatching(/^a has no backfill in progress/),
    });
    expect((await backfill(...range, '--run')).exitCode).toBe(0);
    expect((await backfill()).out).toBe('Backfill of 2 runs: 0 finished, 1 running, 1 waiting\n');
    expect(JSON.parse((await backfill('--json')).out).under_way).toMatchObject({ total: 2, left: 1, running: 1 });
    api.harness.state.assignAll();
    expect((await backfill('--stop')).out).toBe('Stopped the backfill of a; its active runs continue\n');
    expect((await backfill()).out).toBe('Cancelled backfill of 2 runs: 0 finished, 1 running, 1 cancelled\n');
    expect((await backfill('--stop')).exitCode).toBe(3);
    expect((await backfill('--from', '2024-01-14T11:00:00Z', '--to', '2024-01-14')).error).toContain(
      'a was not scheduled to run in this period',
    );
    expect((await backfill('--from', '2024-01-14', '--to', '2024-01-12')).error).toContain(
      'from must not be later than to',
    );
  });

  it.each([
    ['echo one', false, 0, 'a succeeded\n', ''],
    ['echo one', true, 0, 'a succeeded\n', ''],
    ['false', false, 5, '', 'Error: a failed; to see its output: carillon logs a\n'],
    ['false', true, 5, '', 'Error: a failed; to see its output: carillon logs a\n'],
  ])('run --wait reports the result: %s, ephemeral: %s', async (command, ephemeral, code, said, complained) => {
    api.create({ name: 'a', ephemeral, executor_config: { command } });
    endRuns();
    const { exitCode, out, error } = await api.cli(['jobs', 'run', '--wait', 'a']);
    expect([exitCode, out, error]).toEqual([code, said, complained]);
  });

  it('run --wait --json prints the job as JSON, and exits with code 5 if the run fails', async () => {
    api.create({ name: 'a', executor_config: { command: 'false' } });
    endRuns();
    const { exitCode, out } = await api.cli(['jobs', 'run', 'a', '--wait', '--json']);
    expect(exitCode).toBe(5);
    expect(JSON.parse(out)).toMatchObject({ name: 'a', status: 'failed' });
  });

  it("run reports why a job can't run", async () => {
    api.create({ name: 'off', disabled: true });
    api.create({ name: 'nowhere', tags: { role: 'none' } });
    const off = await api.cli(['jobs', 'run', 'off']);
    expect([off.exitCode, off.error]).toEqual([
      3,
      expect.stringContaining("job off is disabled: enable it first; use 'carillon jobs enable JOB'"),
    ]);
    expect((await api.cli(['jobs', 'run', 'nowhere'])).exitCode).toBe(3);
    expect((await api.cli(['jobs', 'run', 'nobody'])).exitCode).toBe(2);
  });

  /** Lets the cluster refuse this number of changes, and returns a function that counts the attempts. */
  function refuseChanges(code: string, times: number): () => number {
    let attempts = 0;
    api.intercept = ({ request }) => {
      if (request.method !== 'POST') return false;
      attempts += 1;
      if (attempts <= times) api.harness.failNext = code;
      return false;
    };
    return () => attempts;
  }

  it.each(['no_leader', 'overloaded'])(
    'jobs run tries again after %s, says so once, and starts one run',
    async (code) => {
      api.create({ name: 'a' });
      refuseChanges(code, 3);
      const { exitCode, error } = await api.cli(['jobs', 'run', 'a']);
      expect([exitCode, error.match(/^Trying again for up to 30 s\. \w/gm)?.length]).toEqual([0, 1]);
      expect(api.harness.state.running('a')).toHaveLength(1);
    },
  );

  it('jobs run gives up if the cluster has no leader for 30 s', async () => {
    api.create({ name: 'a' });
    const attempts = refuseChanges('no_leader', Number.POSITIVE_INFINITY);
    expect([(await api.cli(['jobs', 'run', 'a'])).exitCode, attempts()]).toEqual([3, 31]);
  });

  it('jobs run never repeats a request whose outcome is unknown', async () => {
    api.create({ name: 'a' });
    const attempts = refuseChanges('outcome_unknown', 1);
    await api.cli(['jobs', 'run', 'a']);
    expect(attempts()).toBe(1);
  });

  it('apply tries again if the server is overloaded', async () => {
    refuseChanges('overloaded', 2);
    const { exitCode, error } = await api.cli(
      ['apply', '-'],
      undefined,
      undefined,
      'name: a\nschedule: "@daily"\ncommand: date\n',
    );
    expect([exitCode, error]).toEqual([0, expect.stringContaining('Trying again')]);
  });
});

describe('carillon jobs next', () => {
  it('jobs next prints the requested number of due times', async () => {
    api.create({ name: 'a', schedule: '0 0 12 * * *', timezone: 'Europe/Berlin', expires_at: '2026-11-23T12:00:00Z' });
    const { exitCode, out } = await api.cli(['jobs', 'next', 'a']);
    expect(exitCode).toBe(0);
    expect(out).toBe('2026-11-21T12:00:00+01:00\n2026-11-22T12:00:00+01:00\n2026-11-23T12:00:00+01:00\n');
    expect((await api.cli(['jobs', 'next', 'a', '-n', '1'])).out.trim().split('\n')).toHaveLength(1);
    expect(JSON.parse((await api.cli(['jobs', 'next', 'a', '-n2', '--json'])).out).next).toHaveLength(2);
  });

  const nextTimes = async (name: string) => (await api.cli(['jobs', 'next', name, '-n', '3'])).out.trim().split('\n');

  it.each([
    ['except', ['2026-11-21T12:00:00Z', '2026-11-23T12:00:00Z', '2026-11-25T12:00:00Z']],
    ['only', ['2026-11-22T12:00:00Z', '2026-11-24T12:00:00Z']],
  ])('jobs next applies calendars.%s', async (key, times) => {
    const body = JSON.stringify({ days: ['2026-11-22', '2026-11-24'] });
    expect(api.harness.send('PUT', '/v1/calendars/closed', { body }).status).toBeLessThan(300);
    api.create({ name: 'a', schedule: '0 0 12 * * *', calendars: { [key]: ['closed'] } });
    expect(await nextTimes('a')).toEqual(times);
  });

  it.each([
    ['once', ['2027-10-31T02:30:00+02:00', '2027-11-01T02:30:00+01:00']],
    ['wall_clock', ['2027-10-31T02:30:00+02:00', '2027-10-31T02:30:00+01:00']],
  ])("jobs next applies the job's own clock_change: %s", async (rule, times) => {
    const timing = { schedule: '0 30 2 * * *', timezone: 'Europe/Berlin', starts_at: '2027-10-30T00:00:00Z' };
    api.create({ name: 'a', ...timing, clock_change: rule });
    expect(await nextTimes('a')).toEqual(['2027-10-30T02:30:00+02:00', ...times]);
  });

  it('jobs next marks the due times in a pause', async () => {
    api.create({ name: 'a', schedule: '0 0 * * * *' });
    await api.cli(['pause', 'a', '--until', '09:00']);
    expect(await nextTimes('a')).toEqual([
      '2026-11-21T08:00:00Z (paused)',
      '2026-11-21T09:00:00Z',
      '2026-11-21T10:00:00Z',
    ]);
    expect(JSON.parse((await api.cli(['jobs', 'next', 'a', '-n2', '--json'])).out)).toEqual({
      next: ['2026-11-21T09:00:00Z'],
      paused: ['2026-11-21T08:00:00Z'],
    });
  });

  it('jobs next omits times before the start and after the expiry of the job', async () => {
    api.create({ name: 'a', schedule: '0 30 2 * * *', starts_at: '2030-01-01T00:00:00Z' });
    api.create({ name: 'b', schedule: '0 30 2 * * *', expires_at: '2026-11-21T10:00:00Z' });
    api.create({ name: 'c', schedule: '@every 24h', expires_at: '2026-11-21T10:00:00Z' });
    api.create({ name: 'd', schedule: '@every 24h', starts_at: '2030-01-01T00:00:00Z' });
    expect((await api.cli(['jobs', 'next', 'a', '-n', '1'])).out).toBe('2030-01-01T02:30:00Z\n');
    // An interval is counted from the time when the schedule was set, not from `starts_at`.
    expect((await api.cli(['jobs', 'next', 'd', '-n', '2'])).out).toBe('2030-01-01T07:05:00Z\n2030-01-02T07:05:00Z\n');
    for (const name of ['b', 'c']) {
      const { exitCode, out, error } = await api.cli(['jobs', 'next', name]);
      expect([exitCode, out, error]).toEqual([
        0,
        '',
        `${name} will not be due again: its expires_at is 2026-11-21T10:00:00Z\n`,
      ]);
      expect((await api.cli(['status', name])).out).toContain(error);
    }
  });

  it('jobs next counts an interval such as @every 1h from when the schedule was set, even if the job was disabled since then', async () => {
    api.create({ name: 'a', schedule: '@every 1h' });
    api.harness.state.nowMs = wallMs(api.harness.state.nowMs + 90 * 60_000);
    for (const _ of ['disabled', 'enabled']) await api.cli(['jobs', 'toggle', 'a']);
    expect((await api.cli(['jobs', 'next', 'a', '-n', '2'])).out).toBe('2026-11-21T09:05:00Z\n2026-11-21T10:05:00Z\n');
  });

  it('jobs next reports why a job has no next run, and refuses an invalid count', async () => {
    api.create({ name: 'a' });
    api.create({ name: 'b', parent_job: 'a', schedule: '' });
    api.create({ name: 'c', disabled: true, schedule: '@every 1h' });
    const errors = [];
    for (const name of ['a', 'b', 'c']) errors.push((await api.cli(['jobs', 'next', name])).error);
    expect(errors).toEqual([
      'a has no schedule: it only runs when it is started manually\n',
      'b has no schedule: it runs after each success of a\n',
      'c is disabled. To enable it: carillon jobs enable c\n',
    ]);
    expect((await api.cli(['jobs', 'next', 'a', '-n', '0'])).exitCode).toBe(1);
    expect((await api.cli(['jobs', 'next', 'a', '-n', '101'])).error).toContain('must be a number from 1 to 100');
    expect((await api.cli(['jobs', 'next', 'nobody'])).exitCode).toBe(2);
  });
});

describe('the commands for attempts', () => {
  it('runs --attempts prints a table, newest attempt first', async () => {
    api.create({ name: 'a', executor_config: { command: 'echo one' } });
    await api.cli(['jobs', 'run', 'a']);
    api.harness.runToEnd();
    await api.cli(['jobs', 'run', 'a']);
    const { out } = await api.cli(['runs', '--attempts', 'a']);
    const [titles = '', running = '', ended = ''] = out.split('\n');
    expect(titles.split(/ {2,}/)).toEqual(['ID', 'STARTED', 'DURATION', 'STATUS', 'NODE', 'ATTEMPT', 'RUN', 'TRIGGER']);
    expect(running).toMatch(/^\d{19}-n0 {2}2026-\S+Z +0 ms {2}running {4}n0 +1 {2}[0-9a-z]{12} {2}manually$/);
    expect(ended).toMatch(/^\d{19}-n0 {2}2026-\S+Z +\S+ \S+ {2}succeeded {2}n0 +1 {2}[0-9a-z]{12} {2}manually$/);
    expect((await api.cli(['runs', '--attempts', 'a', '--json'])).out).toMatch(/"group":\d{19},/);
  });

  it.each([[[]], [['--follow']]])('logs %j sends a terminal no escape sequences of a job', async (options) => {
    api.create({ name: 'a', executor_config: { command: 'echo \x1b[2Jone' } });
    await api.cli(['jobs', 'run', 'a']);
    api.harness.runToEnd();
    const [{ id }] = JSON.parse((await api.cli(['runs', '--attempts', 'a', '--json'])).out);
    expect((await api.cli(['logs', 'a', id, ...options], { ...noTerminal, isOutputTty: true })).out).toBe('one\n');
  });

  it('logs prints the output of the latest attempt, or of the given one', async () => {
    api.create({ name: 'a', executor_config: { command: 'echo one' } });
    const none = await api.cli(['logs', 'a']);
    expect([none.exitCode, none.error]).toEqual([2, expect.stringContaining('To run it: carillon jobs run a')]);
    await api.cli(['jobs', 'run', 'a']);
    const running = await api.cli(['logs', 'a']);
    expect([running.exitCode, running.out, running.error]).toEqual([
      0,
      '',
      expect.stringContaining('is still running'),
    ]);
    api.harness.runToEnd();
    expect((await api.cli(['logs', 'a'])).out).toBe('one\n');
    const [{ id }] = JSON.parse((await api.cli(['runs', '--attempts', 'a', '--json'])).out);
    expect((await api.cli(['logs', 'a', id])).out).toBe('one\n');
    expect(JSON.parse((await api.cli(['logs', 'a', id, '--json'])).out)).toMatchObject({ id });
    expect((await api.cli(['logs', 'a', '1-x'])).exitCode).toBe(2);
  });

  it('runs --attempts reports that a job has no attempts', async () => {
    api.create({ name: 'a' });
    expect((await api.cli(['runs', '--attempts', 'a'])).error).toBe('a has no runs yet\n');
    expect((await api.cli(['runs', '--attempts', 'b'])).exitCode).toBe(2);
  });
});

describe('the server that the CLI connects to', () => {
  it('an unreachable server causes exit code 4 and a hint', async () => {
    const { exitCode, error } = await cli(['jobs', 'list', '--api', 'http://127.0.0.1:9']);
    expect(exitCode).toBe(4);
    expect(error).toMatch(
      /^Error: can't connect to http:\/\/127\.0\.0\.1:9\/ \(.*ECONNREFUSED.*\): start an agent .*--api/,
    );
    expect(error).not.toContain('Usage');
  });

  it('a server that is not a Carillon server causes exit code 4', async () => {
    api.harness.api.handle = ({ answer }) => answer({ status: 200, headers: [], body: '<html>hello' });
    const { exitCode, error } = await api.cli(['jobs', 'list']);
    expect([exitCode, error]).toEqual([4, expect.stringContaining('check --api')]);
  });

  it('the URL of the server is set by --api or CARILLON_API, and --api takes precedence', async () => {
    const flag = await cli(['jobs', 'list', '--api', api.url], { environment: { CARILLON_API: 'http://127.0.0.1:9' } });
    expect(flag.exitCode).toBe(0);
    const bad = await cli(['jobs', 'list'], { environment: { CARILLON_API: 'nowhere' } });
    expect([bad.exitCode, bad.error]).toEqual([
      1,
      expect.stringMatching(/^Error: CARILLON_API: nowhere is not the URL/),
    ]);
  });

  it('with --cluster, the CLI connects to any server of the given cluster that responds', async () => {
    const list = (cluster: string, clusters?: string, ...more: readonly string[]) =>
      cli(['jobs', 'list', '--cluster', cluster, ...more], {
        environment: { CARILLON_API: 'http://127.0.0.1:9' },
        files: clusters === undefined ? {} : { '/home/ann/.carillon/clusters.yaml': clusters },
      });
    const file = `eu: [http://127.0.0.1:9, ${api.url}]\nus: ${api.url}\ndead: [http://127.0.0.1:9, http://127.0.0.1:7]\n`;
    expect([(await list('eu', file)).exitCode, (await list('us', file)).exitCode]).toEqual([0, 0]);
    const failures = [
      list('dead', file),
      list('asia', file),
      list('eu'),
      list('eu', 'eu: 5'),
      list('eu', '- eu'),
      list('eu', 'a: ['),
    ];
    expect(
      (await Promise.all([...failures, list('eu', file, '--api', api.url)])).map(({ error }) => error.split('\n')[0]),
    ).toEqual([
      'Error: no server of the cluster dead responds (http://127.0.0.1:9/, http://127.0.0.1:7/)',
      'Error: --cluster: /home/ann/.carillon/clusters.yaml has no cluster asia. Clusters in this file: eu, us, dead',
      expect.stringContaining(
        'Add the addresses of the servers to /home/ann/.carillon/clusters.yaml, for example eu: [',
      ),
      expect.stringContaining('must map names of clusters to addresses of servers, for example eu: ['),
      expect.stringContaining('must map names of clusters to addresses of servers, for example eu: ['),
      expect.stringMatching(/clusters\.yaml can't be read: .+/),
      'Error: --api and --cluster cannot be used together',
    ]);
  });

  it('the server can be behind a proxy that requires a user and password, which are never printed', async () => {
    const asked: string[] = [];
    const proxy = createServer(({ headers }, answer) => {
      asked.push(headers.authorization ?? 'nobody');
      answer.writeHead(asked.length === 1 ? 200 : 426).end('[]');
    });
    proxy.on('upgrade', ({ headers }, socket) => {
      asked.push(`socket: ${headers.authorization}`);
      socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const address = proxy.address();
    const host = `127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
    const CARILLON_API = `http://ann:100%-s%C3%A9cr%3Aet%40ö@${host}/cron`;
    expect((await cli(['jobs', 'list'], { environment: { CARILLON_API } })).exitCode).toBe(0);
    const events = await cli(['events'], { environment: { CARILLON_API } });
    expect(events.error).toMatch(
      `Error: can't connect to http://${host}/cron/ (the WebSocket connection couldn't be opened)`,
    );
    const sent = `Basic ${Buffer.from('ann:100%-sécr:et@ö').toString('base64')}`;
    expect(asked).toEqual([sent, `socket: ${sent}`, sent]);
    proxy.close();
    proxy.closeAllConnections();
    for (const url of [CARILLON_API, 'ann:secr@et@host', 'ftp://ann:secret@host/', 'http://ann:se/cret@host/']) {
      const { exitCode, error } = await cli(['jobs', 'list', '--api', url]);
      expect([exitCode, error]).toEqual([url === CARILLON_API ? 4 : 1, expect.not.stringMatching(/ann|cret|secr|C3/)]);
    }
  });

  it('the CLI can connect to a Dkron server, which sends no error codes', async () => {
    api.harness.api.handle = ({ answer }) => answer({ status: 404, headers: [], body: '' });
    const { exitCode, error } = await api.cli(['jobs', 'get', 'a']);
    expect([exitCode, error]).toEqual([2, 'Error: job a: the server responded with status 404\n']);
  });
});

it('carillon jobs history lists the changed lines of a script', async () => {
  for (const command of ['cd /srv\n./fetch\n./import\n', 'cd /srv\n./fetch --new\n\n./import\n']) {
    const { harness } = api;
    harness.signature = { by: { who: 'Mira', from: '', atMs: harness.state.nowMs }, keepsFormer: true };
    const job = { name: 'sync', schedule: '@manually', executor: 'shell', executor_config: { shell: 'true', command } };
    harness.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  }
  const { out } = await api.cli(['jobs', 'history', 'sync']);
  expect(out.split('\n').slice(1, 7)).toEqual([
    '    command:',
    '        cd /srv',
    '      - ./fetch',
    '      + ./fetch --new',
    '      +',
    '        ./import',
  ]);
});

it('carillon jobs history uses the spelling of the guide', async () => {
  for (const hour of [3, 4]) {
    const { harness } = api;
    harness.signature = { by: { who: 'Mira', from: '', atMs: harness.state.nowMs }, keepsFormer: true };
    const config = { method: 'GET', url: 'http://shop.example/', timeout: `${hour}0` };
    const job = { name: 'call', schedule: `0 0 ${hour} * * *`, executor: 'http', executor_config: config };
    harness.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  }
  const { out } = await api.cli(['jobs', 'history', 'call']);
  expect(out).toContain('    schedule: 0 3 * * * → 0 4 * * *\n    timeout: 30s → 40s\n');
});

it("carillon jobs history, restore and undo show a job's changes and revert them", async () => {
  const { harness } = api;
  const set = (owner: string): void => {
    harness.state.nowMs = wallMs(harness.state.nowMs + 1_000);
    harness.signature = { by: { who: 'Mira', from: '10.0.0.7', atMs: harness.state.nowMs }, keepsFormer: true };
    harness.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'feed', schedule: '@manually', owner }) });
  };
  for (const owner of ['Ann', 'Bob']) set(owner);
  const { out } = await api.cli(['jobs', 'history', 'feed']);
  expect(out).toMatch(/^2 {2}\S+ {2}changed by Mira from 10.0.0.7\n {4}owner: Ann → Bob\n0 {2}.* created by Mira/);
  expect((await api.cli(['jobs', 'undo', 'feed'])).out).toBe('Undone: feed\n');
  expect(harness.state.job('feed').owner).toBe('Ann');
  expect((await api.cli(['jobs', 'restore', 'feed', '2'])).out).toBe('Restored feed\n');
  expect(harness.state.job('feed').owner).toBe('Bob');
  expect((await api.cli(['jobs', 'restore', 'feed', 'last'])).error).toContain("'jobs history' shows them");
  await api.cli(['jobs', 'delete', 'feed']);
  expect((await api.cli(['jobs', 'undo', 'feed'])).exitCode).toBe(0);
  expect(harness.state.job('feed').owner).toBe('Bob');
  harness.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'child', parent_job: 'feed' }) });
  await api.cli(['jobs', 'delete', 'child', 'feed']);
  expect((await api.cli(['jobs', 'undo', 'child'])).error).toContain('parent job not found');
  expect((await api.cli(['jobs', 'undo', 'child', 'feed'])).out).toBe('Undone: feed\nUndone: child\n');
});
