import { afterEach, beforeEach, expect, it } from 'vitest';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { cli } from '../../../../support/cli/cli.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

const billing = ['--owner', 'billing'];

/** A pause that selects no job is refused. */
const createInvoices = () =>
  api.create({ name: 'billing-eu-invoices', owner: 'billing', tags: { role: 'web', dc: 'eu' } });

it('carillon pause pauses schedules, and carillon resume with the same options ends the pause', async () => {
  createInvoices();
  const args = ['pause', ...billing, '--until', '06:00', '--reason', 'database upgrade'];
  const { exitCode, out } = await api.cli(args);
  expect(exitCode).toBe(0);
  expect(out).toBe(
    'Paused jobs of billing until 2026-11-22T06:00:00Z. Jobs that are due in the meantime run once when the pause ends.\n' +
      'To end the pause earlier: carillon resume 1de66b1e\n',
  );
  expect((await api.cli(['pause', 'list'])).out).toBe(
    'ID        JOBS             UNTIL                 ON RESUME  BY     REASON\n' +
      '1de66b1e  jobs of billing  2026-11-22T06:00:00Z  run-once   local  database upgrade\n',
  );
  expect(JSON.parse((await api.cli(['pause', 'list', '--json'])).out)).toMatchObject([{ id: '1de66b1e' }]);
  expect(await api.cli(['resume'])).toMatchObject({
    exitCode: 2,
    error: "Error: resume: no pause has these options; 'carillon pause list' shows all\n",
  });
  expect((await api.cli(['resume', ...billing])).out).toBe('Resumed jobs of billing\n');
  expect(api.harness.state.reader.get('schedulePauses', '1de66b1e')).toMatchObject({ isEnded: true });
});

it('carillon resume ends all pauses of a job, and names the job once', async () => {
  api.create({ name: 'sync', schedule: '@every 1h' });
  for (const until of ['2h', '3h']) await api.cli(['pause', 'sync', '--until', until]);
  expect((await api.cli(['resume', 'sync'])).out).toBe('Resumed sync\n');
  expect(api.harness.state.reader.list('schedulePauses').every(({ isEnded }) => isEnded)).toBe(true);
});

it('carillon resume of a job without a pause says so', async () => {
  api.create({ name: 'sync', schedule: '@every 1h' });
  expect(await api.cli(['resume', 'sync'])).toMatchObject({
    exitCode: 2,
    error:
      "Error: resume: there is no pause for only the job sync, and none with this ID; 'carillon pause list' shows all\n",
  });
});

it('carillon status says that the next run does not take place because of a pause', async () => {
  api.create({ name: 'sync', schedule: '0 0 12 * * *' });
  expect((await api.cli(['status', 'sync'])).out).toContain('Next run: 2026-11-21T12:00:00Z\n');
  await api.cli(['pause', 'sync', '--until', '13:00', '--on-resume', 'skip']);
  expect((await api.cli(['status', 'sync'])).out).toContain(
    "Next run: Won't run at 12:00 on Sat 21 November: schedules are paused until 13:00\n",
  );
});

it('carillon status names the run at the end of a pause as the next one', async () => {
  api.create({ name: 'sync', schedule: '0 0 12 * * *' });
  await api.cli(['pause', 'sync', '--until', '13:00']);
  expect((await api.cli(['status', 'sync'])).out).toContain(
    'Next run: 2026-11-21T13:00:00Z, when the pause ends, because the job will be due during the pause\n',
  );
});

it('carillon jobs skip skips exactly the next run, even if the schedule changes', async () => {
  const { state } = api.harness;
  state.adoptRules();
  api.create({ name: 'sync', schedule: '0 0 12 * * *' });
  expect((await api.cli(['jobs', 'skip', 'sync'])).out).toBe(
    'sync will not run at 2026-11-21T12:00:00Z. To undo: carillon resume sync\n',
  );
  api.create({ name: 'sync', schedule: '0 30 * * * *' });
  expect((await api.cli(['jobs', 'next', 'sync', '-n', '2'])).out).toBe(
    '2026-11-21T07:30:00Z (skipped)\n2026-11-21T08:30:00Z\n',
  );
  expect((await api.cli(['jobs', 'list'])).out).toContain('2026-11-21T07:30:00Z (skipped)');
  expect((await api.cli(['status', 'sync'])).out).toContain(
    "Won't run at 07:30 on Sat 21 November: a user has skipped",
  );
  expect((await api.cli(['pause', 'list', '--json'])).out).toBe('[]\n');
  for (const hour of ['07', '08']) state.launch('sync', Date.parse(`2026-11-21T${hour}:30:00Z`) - state.nowMs);
  expect((await api.cli(['runs', 'sync', '--starts', 'skipped'])).out).toMatch(
    /skipped +2026-11-21T07:30:00Z +1 +a user skipped this run/,
  );
  expect(state.running('sync').map(({ scheduledAtMs }) => scheduledAtMs)).toEqual([Date.parse('2026-11-21T08:30:00Z')]);
});

it('carillon resume undoes jobs skip, and a job without a next run has nothing to skip', async () => {
  api.harness.state.adoptRules();
  api.create({ name: 'sync', schedule: '0 0 12 * * *' });
  api.create({ name: 'manual', schedule: '@manually' });
  const { id } = JSON.parse((await api.cli(['jobs', 'skip', 'sync', '--json'])).out);
  expect((await api.cli(['resume', id])).out).toBe('Resumed sync\n');
  expect((await api.cli(['jobs', 'next', 'sync', '-n', '1'])).out).toBe('2026-11-21T12:00:00Z\n');
  expect((await api.cli(['jobs', 'skip', 'manual'])).error).toContain('manual has no next run');
});

it('carillon resume continues the schedule of a job that was paused because of failures', async () => {
  const { state } = api.harness;
  state.adoptRules();
  api.create({ name: 'sync', schedule: '@every 1h', pause_after_failures: 1 });
  state.run('sync');
  for (const record of state.running('sync')) state.finish(record, 'failed');
  expect((await api.cli(['jobs', 'get', 'sync'])).out).toContain(
    '# paused: after 1 failure in a row; to resume: carillon resume sync\n',
  );
  expect((await api.cli(['jobs', 'get', 'sync'])).out).not.toContain('# next:');
  expect((await api.cli(['jobs', 'list'])).out).toMatch(/sync .* paused /);
  const paused = 'sync is paused after 1 failure in a row; to resume: carillon resume sync\n';
  expect(await api.cli(['jobs', 'next', 'sync'])).toMatchObject({ out: '', error: paused });
  expect((await api.cli(['status', 'sync'])).out).toContain(paused);
  expect((await api.cli(['resume', 'sync'])).out).toBe('Resumed sync\n');
  expect(state.job('sync').failuresInRow).toBe(0);
  expect(await api.cli(['jobs', 'next', 'sync', '-n', '1'])).toMatchObject({ out: '2026-11-21T08:05:00Z\n' });
});

it('carillon resume ends a pause that was created with the same tags', async () => {
  createInvoices();
  const tags = ['--tag', 'role=web', '--tag', 'dc=eu'];
  expect((await api.cli(['pause', ...tags, '--until', '06:00'])).exitCode).toBe(0);
  expect((await api.cli(['resume', '--tag', 'role=web'])).exitCode).toBe(2);
  expect((await api.cli(['resume', ...tags])).exitCode).toBe(0);
  expect(api.harness.state.reader.get('schedulePauses', '1de66b1e')).toMatchObject({ isEnded: true });
});

it.each<[readonly string[]]>([[[]], [['--owner', 'billing']], [['--jobs', 'bill']], [['--jobs', 'billing-eu-']]])(
  'carillon resume ends a pause of a caller who is limited to some jobs, with the options %j',
  async (options) => {
    createInvoices();
    const body = JSON.stringify({ name: 'ann', role: 'operator', jobs: 'billing-' });
    const { token } = JSON.parse(textOf(api.harness.send('POST', '/v1/tokens', { body })));
    api.harness.asksForTokens = true;
    const environment = { CARILLON_API: api.url, CARILLON_TOKEN: token };
    expect((await cli(['pause', ...options, '--until', '06:00'], { environment })).exitCode).toBe(0);
    expect((await cli(['resume', ...options], { environment })).exitCode).toBe(0);
    expect(api.harness.state.reader.get('schedulePauses', '1de66b1e')).toMatchObject({ isEnded: true });
  },
);

it.each([
  ['of which one includes the other', [], ['billing-', 'billing-eu-']],
  ['of which only one matches the options', ['--jobs', 'bill'], ['billing-', 'shop-']],
])('carillon resume ends a pause of a person with roles for two name prefixes, %s', async (_, options, prefixes) => {
  createInvoices();
  const { harness } = api;
  const headers = personWithRoles(harness, ...prefixes.map((prefix) => ['operator', prefix] as const));
  api.intercept = ({ request }) => {
    Object.assign(request.headers, headers);
    return false;
  };
  expect((await api.cli(['pause', ...options, '--until', '06:00'])).exitCode).toBe(0);
  expect((await api.cli(['resume', ...options])).error).toBe('');
  expect(harness.state.reader.get('schedulePauses', '1de66b1e')).toMatchObject({ isEnded: true });
});

it('carillon pause requires --until', async () => {
  const { exitCode, error } = await api.cli(['pause']);
  expect(exitCode).toBe(1);
  expect(error).toMatch(/--until is required, such as --until 2h or --until 06:00$/m);
  expect(error).toContain('Usage: carillon pause [job] --until <time> [options]; ');
});

it('carillon pause says how many attempts it can no longer hold back', async () => {
  const { state } = api.harness;
  for (const owner of ['billing', 'shop']) {
    state.setJob(owner, { owner });
    state.run(owner, ['a', 'b']);
  }
  expect((await api.cli(['pause', ...billing, '--until', '2h'])).out).toContain(
    '2 attempts had already been handed to nodes',
  );
});

it.each([
  ['--owner ops', 'jobs change ops-sync --set owner=data --dry-run', true],
  ['--owner ops', 'jobs change ops-sync --set retries=2 --dry-run', false],
  ['--owner ops', 'apply - --dry-run', true],
  ['--jobs ops-', 'jobs rename ops-sync data-sync', true],
  ['ops-sync', 'jobs rename ops-sync data-sync', false],
])('after pause %s, %s says whether the job leaves the pause', async (selection, line, leaves) => {
  api.create({ name: 'ops-sync', owner: 'ops', executor_config: { command: 'sync' } });
  await api.cli(['pause', ...selection.split(' '), '--until', '13:00']);
  const file = 'name: ops-sync\nowner: data\nschedule: "@manually"\ncommand: sync\n';
  const { error, exitCode } = await api.cli(line.split(' '), undefined, undefined, file);
  expect(exitCode, error).toBe(0);
  expect(error.includes('-sync out of the pause 1de66b1e, which lasts until 2026-11-21T13:00:00Z')).toBe(leaves);
});

it('with two pauses, each command says whether planned runs are held', async () => {
  api.create({ name: 'remind', executor_config: { command: 'true' } });
  await api.cli(['run', 'remind', '--at', '30m']);
  await api.cli(['pause', 'remind', '--until', '2h']);
  expect((await api.cli(['status', 'remind'])).out).toContain('1 for later. A pause holds them');
  api.harness.uuid = '2de66b1e-5ac7-07e6-3630-439294d5d3a1';
  expect((await api.cli(['pause', '--jobs', 'rem', '--until', '1h', '--no-hold-planned'])).out).not.toContain(
    'will still start',
  );
  expect(await api.cli(['resume', 'remind'])).toMatchObject({
    out: expect.stringContaining('Still paused by'),
  });
  expect((await api.cli(['status', 'remind'])).out).toContain('1 for later\n');
});
