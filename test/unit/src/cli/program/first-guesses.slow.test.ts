import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { withSecondsField } from '../../../../../src/schedule/foreign-schedules.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

/*
 * What people type who know cron, Dkron, Kubernetes, GitHub Actions, Airflow, Quartz, AWS or systemd. Each guess either
 * works, or causes an error that contains the right form, which then works.
 */

let api: HttpApi;
let folder: TemporaryFolder;
beforeAll(async () => {
  api = await HttpApi.start();
  folder = new TemporaryFolder();
  // Runs end as soon as somebody looks at them.
  api.intercept = ({ request }) => {
    if (/\/v1\/(?:runs\/|jobs\/backup\/why)/.test(request.target)) api.harness.runToEnd();
    return false;
  };
  api.create({ name: 'backup', schedule: '0 0 2 * * *', executor_config: { command: 'echo saved' } });
  folder.write('jobs.yaml', 'name: report\nschedule: "@daily"\ncommand: echo done\n');
});
afterAll(() => {
  api.close();
  folder.remove();
});

const type = (line: string) => api.cli(line.split(' '), noTerminal, folder.path);

describe('commands', () => {
  it.each([
    'run backup',
    'run backup --follow',
    'run backup --detach',
    'run backup --at +5m',
    'run backup --at 22:00',
    'logs backup',
    'status',
    'status backup',
    'runs',
    'runs --since 12h',
    'runs --since 22:00 --owner billing',
    'apply -f jobs.yaml --yes',
    'apply jobs.yaml --yes',
    'jobs show backup',
    'jobs describe backup',
    'jobs ls',
    'jobs export exported',
    'pause backup --until 1h',
    'resume backup',
    'jobs disable backup',
    'jobs enable backup',
    'secrets ls',
    'vars ls',
    'vars add region eu',
    'tokens ls',
    'why backup',
    'ls',
    'nodes',
    'export jobs',
  ])('carillon %s works', async (line) => {
    const { exitCode, error } = await type(line);
    expect([exitCode, error.replace(/^(?!Error).*\n/gm, '')]).toEqual([0, '']);
  });

  it.each([
    ['rename backup saved', 'carillon jobs rename OLD NEW'],
    ['mv backup saved', 'carillon jobs rename OLD NEW'],
    ['start backup', 'carillon run JOB'],
    ['trigger backup', 'carillon run JOB'],
    ['exec backup', 'carillon run JOB'],
    ['jobs start backup', 'carillon run JOB'],
    ['kill backup', 'carillon stop JOB'],
    ['cancel backup', 'carillon stop JOB'],
    ['log backup', 'carillon logs JOB'],
    ['tail backup', 'carillon logs JOB'],
    ['variables', 'carillon vars list'],
    ['ps', 'carillon status'],
    ['info', 'carillon status'],
    ['report', 'carillon runs'],
    ['failed', 'carillon problems list'],
    ['list-timers', 'carillon jobs list'],
    ['get jobs', 'carillon jobs get JOB'],
    ['show backup', 'carillon jobs get JOB'],
    ['describe backup', 'carillon jobs get JOB'],
    ['create -f jobs.yaml', 'carillon apply -f FILE'],
    ['jobs create', 'carillon apply -f FILE'],
    ['jobs add', 'carillon apply -f FILE'],
    ['jobs edit backup', 'carillon apply -f FILE'],
    ['jobs update backup', 'carillon apply -f FILE'],
    ['validate jobs.yaml', 'carillon apply -f FILE --dry-run'],
    ['lint jobs.yaml', 'carillon apply -f FILE --dry-run'],
    ['retry backup', 'carillon rerun --from TIME'],
    ['suspend backup', 'carillon pause JOB --until TIME'],
    ['unpause backup', 'carillon resume JOB'],
    ['crontab -l', 'carillon jobs import --machine'],
    ['cluster', 'carillon nodes'],
    ['leader', 'carillon nodes raft list-peers'],
    ['server', 'carillon agent --server'],
    ['maintenance n0', 'carillon nodes cordon NODE'],
    ['users', 'carillon tokens list'],
    ['enable backup', 'carillon jobs enable'],
    ['disable backup', 'carillon jobs disable'],
    ['next backup', 'carillon jobs next'],
    ['history backup', 'carillon jobs history'],
    ['jobs logs backup', 'carillon logs'],
    ['jobs pause backup', 'carillon pause'],
    ['jobs status backup', 'carillon status'],
  ])('carillon %s names the right command', async (line, advice) => {
    const { exitCode, error } = await type(line);
    expect([exitCode, error]).toEqual([1, `Error: there is no such command. Use '${advice}'\n`]);
    const values: Readonly<Record<string, string>> = { JOB: 'backup', FILE: 'jobs.yaml', TIME: '1h', NODE: 'n0' };
    const words = advice
      .split(' ')
      .slice(1)
      .map((word) => values[word] ?? word);
    // The command exists, with these arguments and options.
    expect((await type([...words, '--help'].join(' '))).out).toMatch(new RegExp(`^Usage: carillon ${words[0]}`));
  });
});

/** Applies a file with one job, and returns it as stored. */
async function applied(
  text: string,
): Promise<{ readonly error: string; readonly job: Record<string, unknown> | null }> {
  folder.write('one.yaml', text);
  const { exitCode, error } = await type('apply one.yaml --yes');
  if (exitCode !== 0) return { error, job: null };
  return { error, job: JSON.parse((await type('jobs get one --json --secrets')).out) };
}

const base = 'name: one\nschedule: "@daily"\ncommand: echo 1\n';

describe('keys of a job', () => {
  it.each([
    ['command: echo 2', { executor: 'shell', executor_config: { command: 'echo 2' } }],
    ['cmd: echo 2', { executor: 'shell', executor_config: { command: 'echo 2' } }],
    ['script: echo 2', { executor_config: { command: 'echo 2' } }],
    ['run: echo 2', { executor_config: { command: 'echo 2' } }],
    ['bash_command: echo 2', { executor_config: { command: 'echo 2' } }],
    ['ExecStart: echo 2', { executor_config: { command: 'echo 2' } }],
    ['command: [echo, a b]', { executor_config: { command: "echo 'a b'" } }],
    ['image: alpine\ncommand: date', { executor: 'container', executor_config: { image: 'alpine', command: 'date' } }],
    ['url: http://a.example/', { executor: 'http', executor_config: { url: 'http://a.example/', method: 'GET' } }],
  ])('%j says what the job does', async (keys, stored) => {
    expect(await applied(`name: one\nschedule: "@daily"\n${keys}\n`)).toMatchObject({ job: stored });
  });

  it.each([
    ['env: {LEVEL: 010, MODE: full}', { executor_config: { env: 'LEVEL=010,MODE=full' } }],
    ['environment: [LEVEL=1]', { executor_config: { env: 'LEVEL=1' } }],
    ['timeout: 30', { executor_config: { timeout: '30s' } }],
    ['timeout: 5m', { executor_config: { timeout: '5m' } }],
    ['timeout-minutes: 5', { executor_config: { timeout: '5m' } }],
    ['activeDeadlineSeconds: 60', { executor_config: { timeout: '60s' } }],
    ['working_directory: /srv', { executor_config: { cwd: '/srv' } }],
    ['timeZone: Europe/Berlin', { timezone: 'Europe/Berlin' }],
    ['tz: Europe/Berlin', { timezone: 'Europe/Berlin' }],
    ['start_date: 2027-01-04', { starts_at: '2027-01-04T00:00:00Z' }],
    ['suspend: true', { disabled: true }],
    ['paused: true', { disabled: true }],
    ['enabled: false', { disabled: true }],
    ['depends_on: backup', { after: { jobs: ['backup'] } }],
    ['needs: [backup]', { after: { jobs: ['backup'] } }],
    ['startingDeadlineSeconds: 3600', { catchup: { policy: 'once', window: '3600s' } }],
    ['concurrencyPolicy: Forbid', { concurrency: 'forbid' }],
    ['max_retries: 3', { retries: 3 }],
    ['backoffLimit: 3', { retries: 3 }],
    ['retries: 1\nretry_delay: 30', { retry: { interval: '30s' } }],
    ['max_active_runs: 2', { max_executions: 2 }],
    ['max_consecutive_failed_dag_runs: 3', { pause_after_failures: 3 }],
    ['description: Saves the day', { metadata: { description: 'Saves the day' } }],
    ['labels: {team: web}', { metadata: { team: 'web' } }],
    ['notify: {on: failure, to: ann@example.com}', { notify: { on: ['failure'], to: ['mail:ann@example.com'] } }],
    ['ownerEmail: ann@example.com', { owner_email: 'ann@example.com' }],
  ])('%j is accepted', async (keys, stored) => {
    expect(await applied(`${base}${keys}\n`)).toMatchObject({ job: stored });
  });

  it.each([
    'email: ann@example.com',
    'on_failure: ann@example.com',
    'nodeSelector: {disk: ssd}',
    'runs-on: linux',
    'host: web1',
    'priorityClassName: batch',
    'priority_weight: 10',
    'queue: default',
    'secrets: [db-password]',
    'parameters: {day: monday}',
  ])('%j causes an error with the right form', async (key) => {
    await type('pools set database 1');
    const { error } = await applied(`${base}${key}\n`);
    const [, form = ''] = /Write it like this:\n((?: {4}.*\n)+)/.exec(error) ?? [];
    expect(form).not.toBe('');
    expect((await applied(base + form.replace(/^ {4}/gm, ''))).job).not.toBeNull();
  });

  it.each([
    ['{{ ds }}', '2026-11-21'],
    ['{{ ds_nodash }}', '20261121'],
    ['{{ yesterday_ds }}', '2026-11-20'],
    ['{{ logical_date.strftime("%Y") }}', '2026-11-21'],
    ['{{ prev_ds }}', '2026-11-21'],
  ])('%j in a command causes a warning with the right form', async (macro, date) => {
    const command = `load ${macro}`;
    const { error } = await applied(stringify({ name: 'one', schedule: '0 0 0 * * *', command }));
    const [, param = '{}'] = /add (\{.*\}) to params/.exec(error) ?? [];
    const params = [JSON.parse(param)];
    expect((await applied(stringify({ name: 'one', schedule: '0 0 0 * * *', command: 'load', params }))).error).toBe(
      '',
    );
    expect((await type('run one')).exitCode).toBe(0);
    const [run] = JSON.parse((await type('runs --attempts one --json')).out);
    expect(run.input.params).toEqual({ day: date });
  });

  it('all errors of all files are listed at once', async () => {
    const { error } = await applied('- {name: a, moon: 1, stars: 2}\n- {name: b, sun: 3}\n');
    expect(error.match(/unknown key "\w+"/g)).toEqual(['moon', 'stars', 'sun'].map((key) => `unknown key "${key}"`));
  });

  it('a setting that is given twice is an error', async () => {
    const { error } = await applied(`${base}executor_config: {command: echo 2}\n`);
    expect(error).toContain('job "one": the key "command" sets executor_config.command a second time');
  });
});

describe('schedules', () => {
  it.each([
    ...['@daily', '@hourly', '@every 5m', '@every 1d', '0 0 2 * * *', '@at 2030-01-31T09:00:00Z'],
    ...['*/5 * * * *', '0 2 * * 7', '30 4 1,15 * 5', '0 22 * * 1-5', '0 0 * * sun', '@midnight', '@minutely'],
    ...['0 0 12 * * ?', '0 15 10 ? * MON-FRI', '0 0 12 1/5 * ?', '0 11 11 11 11 ?', '0 0/5 14 * * ?'],
    ...['cron(0 12 * * ? *)', 'rate(5 minutes)', 'rate(1 day)', 'cron(15 10 ? * MON-FRI *)'],
    ...['*-*-* 02:00:00', 'Mon..Fri 09:00', 'daily', 'hourly', 'weekly', 'Sat 03:30'],
    ...['every 5 minutes', 'every hour', 'every monday at 09:00', 'every day at 02:00', '@every 5 minutes'],
  ])('%j works, or the error contains the right form', async (schedule) => {
    const first = await applied(stringify({ name: 'one', schedule, command: 'echo 1' }));
    if (first.job !== null) return;
    const [, form = '""'] = /did you mean ("(?:[^"\\]|\\.)*")/.exec(first.error) ?? [];
    const again = await applied(stringify({ name: 'one', schedule: JSON.parse(form), command: 'echo 1' }));
    expect(again).toMatchObject({ job: { schedule: withSecondsField(JSON.parse(form)) } });
  });

  it.each([
    ['30 2 * *', 'expected 5 fields, or 6 with the second in front, found 4'],
    ['Mon..Fri 09:00', 'did you mean "0 9 * * MON-FRI"?'],
    [
      '* 2 * * *',
      '"* 2 * * *" runs every minute while the other fields match, which is 60 times an hour: did you mean "0 2 * * *"?',
    ],
  ])('the message about %j has five fields, like the guide', async (schedule, message) => {
    expect((await applied(stringify({ name: 'one', schedule, command: 'echo 1' }))).error).toContain(message);
  });
});
