import { chmodSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let folder: TemporaryFolder;
beforeEach(async () => {
  api = await HttpApi.start();
  folder = new TemporaryFolder();
});
afterEach(() => {
  api.close();
  folder.remove();
});

const type = (line: string) => api.cli(line.split(' '), noTerminal, folder.path);

/** Ends all runs when a client asks for the result of one. */
function endRuns(): void {
  api.intercept = ({ request }) => {
    if (request.target.startsWith('/v1/runs/')) api.harness.runToEnd();
    return false;
  };
}

it('carillon run prints the output, and its exit code shows whether the run has succeeded', async () => {
  api.create({ name: 'works', executor_config: { command: 'echo done' } });
  api.create({ name: 'breaks', executor_config: { command: 'false' } });
  endRuns();
  expect(await type('run works')).toMatchObject({ exitCode: 0, out: 'done\n', error: '' });
  expect(await type('run breaks')).toMatchObject({
    exitCode: 5,
    error: expect.stringMatching(/^Error: breaks: Failed/),
  });
  expect((await type('jobs run works')).out).toMatch(/^Started works\./);
  expect((await type('run works --detach')).out).toMatch(/^Started works\./);
  expect((await type('jobs run works --follow')).out).toBe('done\n');
});

it('carillon run also prints the output of retries', async () => {
  api.create({ name: 'breaks', retries: 1, executor_config: { command: 'false' } });
  endRuns();
  const { exitCode, error } = await type('run breaks');
  expect([exitCode, error]).toEqual([5, expect.stringContaining('Attempt 2 on n0:\n')]);
});

it.each(['run once', 'logs -f once'])(
  'carillon %s succeeds if the job is ephemeral, and is therefore deleted after its success',
  async (line) => {
    api.create({ name: 'once', ephemeral: true, executor_config: { command: 'echo done' } });
    if (line.startsWith('logs')) api.harness.state.run('once');
    api.intercept = ({ request }) => {
      if (request.target.includes('/output')) api.harness.runToEnd();
      return false;
    };
    expect(await type(line)).toMatchObject({ exitCode: 0, error: '' });
    expect(api.names()).toEqual([]);
    expect(await type('logs -f once')).toMatchObject({ exitCode: 2 });
  },
);

it.each(['run a --detach --follow', 'run a --wait --at 22:00', 'jobs run a --follow --json'])(
  'carillon %s is refused',
  async (line) => {
    api.create({ name: 'a' });
    expect(await type(line)).toMatchObject({ exitCode: 1, error: expect.stringContaining("can't be combined with") });
    expect(api.requests.filter((request) => request.startsWith('POST'))).toEqual([]);
  },
);

it('carillon pause JOB pauses only this job', async () => {
  api.create({ name: 'billing' });
  api.create({ name: 'billing-eu' });
  expect((await type('pause billing --until 2h')).out).toMatch(/^Paused billing until /);
  const [pause] = api.harness.state.reader.list('schedulePauses');
  expect(pause?.selector).toMatchObject({ names: ['billing'], jobs: '' });
  expect((await type('pause nothing --until 2h')).exitCode).toBe(2);
  expect((await type('resume billing')).out).toBe('Resumed billing\n');
});

it('carillon jobs skip leaves out only the next run', async () => {
  api.create({ name: 'a', schedule: '0 0 2 * * *' });
  expect((await type('jobs skip a')).out).toBe('a will not run at 2026-11-22T02:00:00Z. To undo: carillon resume a\n');
  expect((await type('jobs skip a')).out).toContain('a will not run at 2026-11-22T02:00:00Z');
  expect((await type('jobs next a -n 2')).out).toBe('2026-11-22T02:00:00Z (skipped)\n2026-11-23T02:00:00Z\n');
  expect((await type('resume a')).out).toBe('Resumed a\n');
  api.create({ name: 'b', schedule: '@manually' });
  expect((await type('jobs skip b')).exitCode).toBe(3);
});

it('carillon jobs export writes files that change only with their jobs, and overwrites no other file', async () => {
  const tags = { region: 'global' };
  api.create({ name: 'a', tags, executor_config: { command: 'echo 1' } });
  api.create({ name: 'b', tags, executor_config: { command: 'echo 2' } });
  expect((await type('jobs export jobs')).out).toBe('Exported 2 jobs to jobs, 2 of them changed\n');
  await type('jobs run a');
  api.harness.runToEnd();
  expect((await type('jobs export jobs')).out).toBe('Exported 2 jobs to jobs, 0 of them changed\n');
  expect((await type('jobs diff jobs')).out).toBe('0 to create, 0 to change, 0 to delete, 2 unchanged\n');
  await type('jobs delete b');
  expect((await type('jobs export jobs')).error).toBe('These files belong to no job: b.yaml\n');
  expect(readdirSync(join(folder.path, 'jobs'))).toEqual(['.carillon.schema.json', 'a.yaml', 'b.yaml']);
  folder.write('jobs/a.yaml', 'my notes');
  expect(await type('jobs export jobs')).toMatchObject({ exitCode: 1, error: expect.stringContaining('a.yaml') });
  expect(readFileSync(join(folder.path, 'jobs/a.yaml'), 'utf8')).toBe('my notes');
});

it('carillon jobs export --secrets also protects files that other users could read before', async () => {
  const headers = '["Authorization: Bearer hunter2"]';
  api.create({ name: 'a', executor: 'http', executor_config: { method: 'GET', url: 'http://a/', headers } });
  await type('jobs export jobs');
  const file = join(folder.path, 'jobs/a.yaml');
  chmodSync(file, 0o644);
  await type('jobs export jobs --secrets');
  expect(readFileSync(file, 'utf8')).toContain('hunter2');
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

it('carillon jobs export reports a folder that can not be created', async () => {
  folder.write('jobs', '');
  expect(await type('jobs export jobs')).toMatchObject({
    exitCode: 1,
    error: expect.stringMatching(/^Error: jobs can't be written: EEXIST/),
  });
});

it('carillon runs counts the runs of a period, and lists those that need attention', async () => {
  api.create({ name: 'works', executor_config: { command: 'echo done' } });
  api.create({ name: 'breaks', executor_config: { command: 'false' } });
  await type('jobs run works');
  await type('jobs run breaks');
  api.harness.runToEnd();
  const { out } = await type('runs --since 1h --before 2026-11-22T00:00:00Z');
  expect(out).toMatch(
    /^1 succeeded, 1 failed\n\nJOB +DUE +STATUS +RUN +WHY\nbreaks +\S+ +failed +\S+ +exit status 1\n\nNOT DONE.*\nbreaks .*\nTo repeat this run: carillon rerun --not-done\n$/,
  );
  expect((await type('runs --since 1h --before 2026-11-22T00:00:00Z --all')).out).toMatch(/^works +/m);
  expect((await type('runs --since 1h --status missed')).out).not.toContain('JOB');
});

it('carillon jobs check finds errors and warnings without a server', async () => {
  folder.write('a.yaml', 'name: a\nafter: elsewhere\ncommand: echo 1\n');
  api.close();
  const good = await type('jobs check .');
  expect(good).toMatchObject({ exitCode: 0, out: '1 job checked\n' });
  expect(good.error).toBe('Note: these parent jobs must exist on the server: elsewhere\n');
  folder.write('b.yaml', 'name: b\nschedule: "@dayly"\ncommand: echo 1\n');
  expect(await type('jobs check .')).toMatchObject({ exitCode: 3, error: expect.stringContaining('b.yaml: job "b"') });
  folder.write('b.yaml', 'name: b\nschedule: "@daily"\nexecutor: shell\nexecutor_config: {command: echo $HOME}\n');
  expect(await type('jobs check .')).toMatchObject({ exitCode: 0, error: expect.stringContaining('Warning: job b: ') });
  expect(await type('jobs check . --strict')).toMatchObject({ exitCode: 3, out: '' });
});

it('carillon jobs diff --exit-code reports differences, and --strict changes nothing if there are warnings', async () => {
  folder.write('a.yaml', 'name: a\nschedule: "@daily"\ncommand: echo 1\n');
  expect(await type('jobs diff . --exit-code')).toMatchObject({ exitCode: 6, error: '' });
  expect((await type('apply . --strict --yes')).exitCode).toBe(0);
  expect((await type('jobs diff . --exit-code')).exitCode).toBe(0);
  folder.write('a.yaml', 'name: a\nschedule: "@daily"\ncommand: echo 2\nenv_secrets: {A: nowhere}\n');
  const refused = await type('apply . --strict --yes');
  expect(refused).toMatchObject({ exitCode: 3, error: expect.stringContaining('the secret nowhere does not exist') });
  expect((await type('jobs get a')).out).toContain('echo 1');
});

it('a valid token limits the caller, even if the server requires none', async () => {
  for (const name of ['billing-a', 'other']) api.create({ name });
  const runWith = async (role: string, ...args: readonly string[]) => {
    const { token } = JSON.parse(
      (await type(`tokens create ${role}-${args[1]} --role ${role} --jobs billing- --expires never --json`)).out,
    );
    return await cli(args, { environment: { CARILLON_API: api.url, CARILLON_TOKEN: token } });
  };
  expect(await runWith('operator', 'jobs', 'list')).toMatchObject({
    out: expect.not.stringContaining('other'),
    error: '',
  });
  expect((await runWith('operator', 'jobs', 'disable', 'billing-a')).exitCode).toBe(0);
  expect((await runWith('operator', 'jobs', 'delete', 'other', '--yes')).error).toContain('limited to jobs');
  expect((await runWith('viewer', 'jobs', 'enable', 'billing-a')).error).toContain('has the role viewer');
  expect(api.names()).toEqual(['billing-a', 'other']);
});

it.each(['carillon_revoked', 'Token: carillon_a'])('"%s" is refused, even if no token is required', async (token) => {
  const environment = { CARILLON_API: api.url, CARILLON_TOKEN: token };
  const { error } = await cli(['jobs', 'list'], { environment });
  expect(error).toMatch(/^Error: list of jobs: .*carillon tokens create/);
});

it('carillon runs JOB lists all runs of only this job', async () => {
  for (const name of ['sync', 'sync-all']) {
    api.create({ name, executor_config: { command: 'echo done' } });
    await type(`jobs run ${name} --yes`);
  }
  api.harness.runToEnd();
  const { out } = await type('runs sync --since 1h --before 2026-11-22T00:00:00Z');
  expect(out).toMatch(/^1 succeeded\n\nJOB .*\nsync +\S+ +succeeded .*\n$/);
  expect((await type('runs other')).exitCode).toBe(2);
});

it.each([
  ['status tokyo', '+09:00'],
  ['why tokyo', '+09:00'],
  ['runs tokyo --before 2026-11-22T00:00:00Z', '+09:00'],
  ['runs --attempts tokyo', '+09:00'],
  ['jobs get tokyo', '+09:00'],
  ['jobs list', 'Z'],
  ['jobs planned', 'Z'],
  ['runs --attempts', 'Z'],
])('carillon %s shows all times with the offset %s, and has one word for success', async (command, offset) => {
  const settings = { schedule: '0 0 3 * * *', executor_config: { command: 'echo done' } };
  api.create({ name: 'tokyo', timezone: 'Asia/Tokyo', ...settings });
  api.create({ name: 'lima', timezone: 'America/Lima', ...settings });
  for (const name of ['tokyo', 'lima']) await type(`jobs run ${name} --at 2030-01-01T00:00:00Z`);
  await type('jobs run tokyo');
  api.harness.runToEnd();
  const { out } = await type(command);
  expect(new Set(out.match(/(?<=T\d\d:\d\d:\d\d)(?:Z|[+-]\d\d:\d\d)/g))).toEqual(new Set([offset]));
  expect(out).not.toMatch(/(?<!last )success/);
});

it('the help shows each command once, in a group, with a summary', async () => {
  const brief = (await cli(['--help'])).out;
  expect(brief.match(/^ {2}[a-z]+ {2,}[A-Z]/gm)?.length).toBeLessThanOrEqual(20);
  expect(brief).toContain('To list all commands: carillon help --all');
  const { out } = await cli(['help', '--all']);
  const listed = [...out.matchAll(/^ {2}([a-z]+) {2,}[A-Z]/gm)].map(([, name]) => name);
  const all = /"carillon"\) words="([a-z ]+) --/.exec((await cli(['completion', 'bash'])).out)?.[1]?.split(' ') ?? [];
  expect(listed.toSorted()).toEqual([...all, 'help'].toSorted());
  expect(all.length).toBeLessThanOrEqual(39);
  expect(out).toMatch(/\nEveryday\n {2}apply [\s\S]*\nExamples:\n/);
  expect((await cli(['jobs', '--help'])).out).not.toMatch(/^ {2}(?:apply|run|list\|ls)\b/m);
});

it('messages of the server name commands instead of routes', async () => {
  const { error } = await type('pools remove none --yes');
  expect(error).toContain("'carillon pools list' lists all pools");
});

it('completion gets the names of jobs and nodes from the server', async () => {
  for (const name of ['sync', 'sync-all', 'async']) api.create({ name, executor_config: { command: 'true' } });
  const names = async (...words: readonly string[]) =>
    (await cli(['completion', 'names', ...words], { environment: { CARILLON_API: api.url } })).out;
  expect([await names('jobs', 'sy'), await names('nodes')]).toEqual(['sync\nsync-all\n', 'n0\n']);
});

it.each([
  ['pools: {other: 1}', 'pool disks'],
  ['vars: {other: x}', 'variable region'],
])('apply --prune of %s changes nothing if a job uses the %s', async (section, title) => {
  await type('pools set disks 2');
  await type('vars set region eu');
  api.create({ name: 'dump', pool: 'disks', executor_config: { command: 'true', env: 'TO=${var.region}' } });
  folder.write('settings.yaml', `format: carillon/v1\n${section}\n`);
  const { exitCode, error } = await type('apply settings.yaml --prune --yes');
  expect([exitCode, error]).toEqual([3, expect.stringContaining(`the ${title}, which the job dump uses`)]);
  expect(`${(await type('pools list')).out}${(await type('vars list')).out}`).not.toContain('other');
});

it('apply suggests no schedule that is due on other days than in cron', async () => {
  folder.write('odd.yaml', 'name: odd\nschedule: 0 2 */2 * 1\ncommand: "true"\n');
  const { error } = await type('apply odd.yaml --yes');
  expect(error).toContain('only if the day of the month and the weekday both match');
  expect(error).toContain('did you mean "0 2 */2 * +MON"?');
  expect(error).not.toContain('6 fields');
});

it('the import of a Rundeck job accepts enabled steps, and says that it was disabled', async () => {
  const commands = [{ exec: 'true', enabled: true }];
  folder.write('jobs.json', JSON.stringify([{ name: 'old', executionEnabled: false, sequence: { commands } }]));
  const { exitCode, error } = await type('jobs import jobs.json');
  expect([exitCode, error]).toEqual([0, expect.stringContaining('old: it was disabled or suspended')]);
});

it.each([
  ['alerts add ann@example.com', "Use 'carillon alerts default --add RECIPIENT'"],
  ['jobs list --team billing', "unknown option '--team'. Use '--owner <name>'"],
  ['pause --team=billing', "Use '--owner <name>'"],
  ['jobs list --node db1', "Use '--host <name>'"],
])('%s says what to write instead', async (line, advice) => {
  expect(await cli(line.split(' '))).toMatchObject({ exitCode: 1, error: expect.stringContaining(advice) });
});
