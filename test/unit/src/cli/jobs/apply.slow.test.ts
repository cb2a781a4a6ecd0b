import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { makePlan } from '../../../../../src/cli/jobs/apply/plan.ts';
import { plainRules } from '../../../../../src/cli/jobs/apply/value-mistakes.ts';
import type { Terminal } from '../../../../../src/cli/program/types.ts';
import { jobName } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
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

const job = (name: string, fields: object = {}): object => ({
  name,
  schedule: '@every 1h',
  executor: 'shell',
  executor_config: { command: 'true' },
  ...fields,
});
/** An export would add these to a job without tags. */
const onAll = { region: 'global' };
const run = (command: 'apply' | 'diff', ...args: string[]) =>
  api.cli(['jobs', command, '-f', '.', ...args], noTerminal, folder.path);
const writes = (): readonly string[] => api.writes();

describe('carillon jobs apply', () => {
  it('the changes of a job say whether apply has last saved it', async () => {
    const ask = (method: string, path: string, body?: object) =>
      api.harness.send(method, `/v1/jobs${path}`, body === undefined ? {} : { body: JSON.stringify(body) });
    const isApplied = (name: string): boolean => JSON.parse(textOf(ask('GET', `/${name}/changes`)))[0].applied === true;
    api.create(job('old') as Record<string, unknown>);
    expect(isApplied('old')).toBe(false);
    folder.write('a.json', [job('old', { retries: 2 }), job('new')]);
    await run('apply', '--yes');
    expect(['old', 'new'].map(isApplied)).toEqual([true, true]);
    ask('POST', '', job('old'));
    ask('POST', '/new/toggle');
    ask('POST', '/new/rename', { name: 'newer' });
    expect(['old', 'newer'].map(isApplied)).toEqual([false, true]);
    ask('DELETE', '/newer');
    expect(api.harness.state.reader.get('appliedJobs', 'newer')).toBeUndefined();

    // The state only keeps a deleted job if it knows who has deleted it.
    api.harness.signature = { by: { who: 'ci', from: '10.1.2.3', atMs: api.harness.state.nowMs }, keepsFormer: true };
    folder.write('a.json', [job('returns'), job('old')]);
    await run('apply', '--yes');
    folder.write('a.json', [job('old')]);
    expect(await run('apply', '--yes', '--prune')).toMatchObject({ out: expect.stringContaining('- returns') });
    folder.write('a.json', [job('returns'), job('old')]);
    const { error } = await run('apply', '--yes');
    expect(writes().at(-1), error).toMatch(/undo$/);
    expect(isApplied('returns')).toBe(true);
  });

  it('creates new jobs, updates changed ones, and prints the differences', async () => {
    api.create(job('same') as Record<string, unknown>);
    api.create(job('old', { executor_config: { command: 'date', shell: 'true' } }) as Record<string, unknown>);
    folder.write('a.json', [job('same'), job('old', { retries: 2 })]);
    folder.write(
      'deep/er/b.yaml',
      'name: new\nschedule: "@manually"\nexecutor: shell\nexecutor_config: {command: date}\n',
    );
    const { exitCode, out, error } = await run('apply', '--yes');
    expect([exitCode, error]).toEqual([0, '']);
    expect(out).toBe(
      [
        '~ old',
        '    executor_config.command: "date" → "true"',
        '    executor_config.shell: "true" → not set',
        '    retries: 0 → 2',
        '+ new',
        '1 to create, 1 to change, 0 to delete, 1 unchanged',
        'Applied',
        '',
      ].join('\n'),
    );
    expect(writes()).toEqual(['POST /v1/jobs?applied', 'POST /v1/jobs?applied', 'POST /v1/applied-jobs']);
    expect((await run('apply', '--yes')).out).toBe('0 to create, 0 to change, 0 to delete, 3 unchanged\n');
  });

  it('finds no difference in a job that was restored without `concurrency`', async () => {
    api.harness.state.setJob('a', { concurrency: '', tags: onAll });
    await api.cli(['jobs', 'export', '.'], noTerminal, folder.path);
    expect((await run('diff')).out).toBe('0 to create, 0 to change, 0 to delete, 1 unchanged\n');
  });

  it('lists the changed lines of a script', async () => {
    const script = (command: string): object => job('sync', { executor_config: { shell: 'true', command } });
    api.createApplied(script('cd /srv\n./import\n./verify') as Record<string, unknown>);
    folder.write('a.json', [script('cd /srv\n./verify')]);
    const lines = ['~ sync', '    executor_config.command:', '        cd /srv', '      - ./import', '        ./verify'];
    expect((await run('diff')).out).toContain(`${lines.join('\n')}\n`);
  });

  it('never prints secrets, and keeps a secret that is masked in the file', async () => {
    const nats = (password: string): object =>
      job('a', { tags: onAll, executor: 'nats', executor_config: { url: 'nats://u:pw@h', subject: 's', password } });
    api.createApplied(nats('one') as Record<string, unknown>);
    const shown = await api.cli(['jobs', 'get', 'a']);
    expect([shown.out.includes('one'), shown.out.includes('***')]).toEqual([false, true]);
    expect((await api.cli(['jobs', 'get', 'a', '--secrets'])).out).toContain('password: one');
    folder.write('a.yaml', shown.out);
    expect((await run('diff')).out).toBe('0 to create, 0 to change, 0 to delete, 1 unchanged\n');
    folder.write('a.yaml', shown.out.replace('password: "***"', 'password: two'));
    expect((await run('apply', '--yes')).out).toContain('    password: "***" → "***"\n');
    expect((await api.cli(['jobs', 'list', '--json', '--secrets'])).out).toContain('"password":"two"');
  });

  it('prints a note that lists jobs with an unknown executor', async () => {
    folder.write('a.json', [job('a', { executor: 'docker' }), job('b', { processors: { pigeon: {} } }), job('c')]);
    for (const command of [run('diff'), run('apply', '--yes')]) {
      expect(await command).toMatchObject({
        exitCode: 0,
        error: 'Note: Carillon has no built-in executor docker. These jobs fail on nodes without a plugin for it: a\n',
      });
    }
  });

  it('shows each changed setting under the key that job files use, such as retry.interval', async () => {
    api.createApplied(
      job('a', { retries: 1, retry: { interval: '5s', max_interval: '1m' }, retention: { count: 5 } }) as Record<
        string,
        unknown
      >,
    );
    folder.write(
      'a.yaml',
      [
        'name: a',
        'schedule: "@every 1h"',
        'executor: shell',
        'executor_config: {command: "true"}',
        'retries: 1',
        'retry: {interval: 10s, backoff: 2}',
        'retention: {count: 5, age: 72h}',
        'catchup: {policy: once}',
      ].join('\n'),
    );
    expect((await run('diff')).out.split('\n').filter((line) => line.startsWith('    '))).toEqual([
      '    catchup.cap: not set → 100',
      '    catchup.policy: not set → "once"',
      '    catchup.window: not set → "default"',
      '    retention.age: not set → "72h"',
      '    retry.backoff: 1 → 2',
      '    retry.interval: "5s" → "10s"',
      '    retry.max_interval: "1m" → "1h"',
    ]);
  });

  it('shows how many runs per day a changed job will have, and warns if there are at least 10 times as many as before, even for jobs from standard input', async () => {
    api.createApplied(job('report', { schedule: '0 0 6 * * *' }) as Record<string, unknown>);
    const changed = JSON.stringify(job('report', { schedule: '* * 6 * * *' }));
    folder.write('a.json', changed);
    const effects = '    schedule: "0 6 * * *" → "* * 6 * * *"\n    1 → 3,600 runs a day\n';
    expect(await run('diff')).toMatchObject({ exitCode: 0, out: expect.stringContaining(effects) });
    expect(await api.cli(['jobs', 'apply', '-f', '-'], noTerminal, folder.path, changed)).toMatchObject({
      exitCode: 0,
      out: expect.stringContaining('Applied'),
      error: expect.stringContaining('Warning: 1 job will run at least 10 times as often as before: report\n'),
    });
    expect(api.harness.state.job('report' as never).schedule).toBe('* * 6 * * *');
  });

  it('reads single jobs, lists, YAML documents, {jobs: …} and symlinks, and ignores other files', async () => {
    folder.write('one.yml', 'name: one\nschedule: "@manually"\ncommand: date\n');
    folder.write(
      'more.yaml',
      '- {name: two, schedule: "@manually", command: date}\n---\n---\njobs:\n  - {name: three, schedule: "@manually", command: date}\n',
    );
    folder.write('dump.json', { jobs: [{ ...job('four'), id: 'x', success_count: 7, status: 'failed' }] });
    folder.write('.git/five.yaml', 'name: five');
    folder.write('README.md', '# six');
    folder.write('target.txt', 'name: seven\nschedule: "@manually"\ncommand: date\n');
    symlinkSync(path.join(folder.path, 'target.txt'), path.join(folder.path, 'link.yaml'));
    symlinkSync(folder.path, path.join(folder.path, 'loop'));
    expect((await run('apply', '--yes')).error).not.toContain('Error');
    expect(api.names()).toEqual(['four', 'one', 'seven', 'three', 'two']);
    expect(api.harness.state.job('four' as never).successCount).toBe(0);
    const one = await api.cli(['jobs', 'diff', '-f', 'one.yml'], noTerminal, folder.path);
    expect(one.out).toBe('0 to create, 0 to change, 0 to delete, 1 unchanged\n');
  });

  it('follows linked folders, and reads each folder once', async () => {
    folder.write('.shared/a.yaml', { ...job('a'), executor_config: { command: 'date' } });
    folder.write('own/b.yaml', { ...job('b'), executor_config: { command: 'date' } });
    symlinkSync(path.join(folder.path, '.shared'), path.join(folder.path, 'shared'));
    symlinkSync(path.join(folder.path, 'own'), path.join(folder.path, 'current'));
    api.createApplied({ name: 'a' });
    expect(await run('apply', '--prune', '--strict', '--yes')).toMatchObject({ exitCode: 0, error: '' });
    expect(api.names()).toEqual(['a', 'b']);
  });

  it.each<[string, () => void]>([
    ['a link without a target', () => symlinkSync(path.join(folder.path, 'unmounted'), path.join(folder.path, 'team'))],
    ['a compressed file', () => folder.write('team.yaml.gz', '')],
    ['a misspelled "jobs"', () => folder.write('team.yaml', { format: 'carillon/v1', job: [job('a')] })],
  ])('warns about %s, and deletes nothing', async (_, add) => {
    folder.write('b.json', job('b'));
    add();
    api.createApplied({ name: 'a' });
    const refused = await run('apply', '--prune', '--yes');
    expect(refused).toMatchObject({
      exitCode: 3,
      error: expect.stringMatching(/team.* skipped.*nothing was changed/s),
    });
    expect(api.names()).toEqual(['a']);
    expect(await run('apply', '--yes')).toMatchObject({
      exitCode: 0,
      error: expect.stringMatching(/Warning: \S*team/),
    });
  });

  it('converts YAML numbers and booleans to strings in fields that require strings', async () => {
    folder.write(
      'a.yaml',
      [
        'shared: &shell {shell: true, cwd: /}',
        'ours: &ours {owner: 007}',
        'jobs:',
        '- Name: a',
        '  <<: [*ours]',
        '  displayname: 2024',
        '  schedule: "@manually"',
        '  retries: 3',
        '  disabled: false',
        '  executor: shell',
        '  executor_config:',
        '    <<: *shell',
        '    command: 0x10',
        '    timeout: 0',
        '  processors: {log: {forward: false}}',
        '  tags: {count: 010}',
        '  metadata: {}',
        '  params: [{name: version, default: 1.10, choices: [1.9, 1.10], required: true}]',
      ].join('\n'),
    );
    expect((await run('apply', '--yes')).error).not.toContain('Error');
    const { out } = await api.cli(['jobs', 'get', 'a', '--json']);
    expect(JSON.parse(out)).toMatchObject({
      displayname: '2024',
      owner: '007',
      retries: 3,
      executor_config: { cwd: '/', command: '0x10', shell: 'true', timeout: '0' },
      processors: { log: { forward: 'false' } },
      tags: { count: '010' },
      metadata: null,
      params: [{ name: 'version', default: '1.10', choices: ['1.9', '1.10'], required: true }],
    });
    expect((await run('diff')).out).toContain('1 unchanged');
    folder.write('a.yaml', 'name: b\nexecutor: shell\nafter: {jobs: [a], within: 3600}\n');
    expect((await run('diff')).error).toContain(
      'after.within must be a duration such as 90s or 1h30m, from 1s to 720h',
    );
  });

  it("warns about secrets that don't exist", async () => {
    const uses = { env_secrets: { PW: 'prod-db' } };
    folder.write('a.json', [job('a', uses)]);
    expect((await run('apply', '--yes')).error).toBe(
      [
        'Warning: job a: the secret prod-db does not exist, so every run will fail. To create it: carillon secrets set prod-db',
        '',
      ].join('\n'),
    );
    await api.cli(['secrets', 'set', 'prod-db'], undefined, undefined, 'correct horse');
    expect((await run('diff')).error).toBe('');
  });

  it('warns about email without a mail server', async () => {
    api.harness.hasMailServer = false;
    folder.write('a.json', [job('a', { notify: { on: ['output'], to: ['mail:ann@b.c'] } })]);
    expect((await run('apply', '--dry-run')).error).toBe(
      [
        'Warning: job a: ann@b.c will receive no email, because the servers have no mail server: set mail-host on each server',
        '',
      ].join('\n'),
    );
    api.harness.hasMailServer = true;
    expect((await run('apply', '--dry-run')).error).toBe('');
  });

  it('writes parents before children, and can turn parents into children without creating a cycle', async () => {
    folder.write('a.json', [job('c', { parent_job: 'b' }), job('b', { parent_job: 'a' }), job('a')]);
    expect((await run('apply', '--yes')).error).toBe('');
    folder.write('a.json', [job('a', { parent_job: 'b' }), job('b', { parent_job: 'c' }), job('c')]);
    expect((await run('apply', '--yes')).error).toBe('');
    expect((await run('diff')).out).toContain('3 unchanged');
    folder.write('b.json', [
      job('0', { schedule: '', after: { jobs: ['1', 'a'] } }),
      job('1', { schedule: '', after: { jobs: ['c', 'b'], when: 'any' } }),
    ]);
    expect((await run('apply', '--yes')).error).toBe('');
    expect((await run('diff')).out).toContain('5 unchanged');
    folder.write('a.json', [
      job('a', { schedule: '', after: { jobs: ['c', '0'] } }),
      job('b', { parent_job: 'c' }),
      job('c'),
    ]);
    expect((await run('diff')).error).toContain('job "a": its parents form a cycle: a → 0 → a\n');
  });

  it('only prints the differences with --dry-run, like `carillon jobs diff`', async () => {
    folder.write('a.json', job('a'));
    const shown =
      '+ a\n    first run: 2026-11-21T08:05:00Z (UTC)\n1 to create, 0 to change, 0 to delete, 0 unchanged\n';
    expect((await run('diff')).out).toBe(shown);
    expect((await run('apply', '--dry-run')).out).toBe(shown);
    expect(JSON.parse((await run('diff', '--json')).out)).toEqual({
      applied: false,
      created: ['a'],
      changed: [],
      pruned: [],
      unchanged: 0,
      refused: [],
    });
    expect(writes()).toEqual([]);
  });

  it('prints each change as JSON with --json', async () => {
    api.createApplied(job('a') as Record<string, unknown>);
    folder.write('a.json', job('a', { owner: 'me' }));
    expect(JSON.parse((await run('apply', '--json', '--yes')).out)).toMatchObject({
      applied: true,
      changed: [{ name: 'a', changes: [{ key: 'owner', before: null, after: '"me"' }] }],
    });
  });
});

describe('carillon jobs apply --prune', () => {
  beforeEach(() => {
    api.createApplied(job('p', { metadata: { team: 'a' } }) as Record<string, unknown>);
    api.createApplied(job('q', { parent_job: 'p', metadata: { team: 'a' } }) as Record<string, unknown>);
    api.createApplied(job('r', { parent_job: 'q', metadata: { team: 'a', zone: 'x' } }) as Record<string, unknown>);
    api.createApplied(job('other', { metadata: { team: 'b' } }) as Record<string, unknown>);
    folder.write('a.json', job('kept', { metadata: { team: 'a' } }));
  });

  it('--prune deletes jobs that are not in any file, children before parents', async () => {
    const { out } = await run('apply', '--yes', '--prune');
    expect(out).toMatch(/^(- r\n- q\n- other\n- p|- r\n- q\n- p\n- other)\n\+ kept\n/);
    expect(out).toContain('1 to create, 0 to change, 4 to delete, 0 unchanged\nApplied\n');
    expect(api.names()).toEqual(['kept']);
  });

  it('--prune with --selector only deletes jobs that have all of the given metadata', async () => {
    expect((await run('apply', '--yes', '--prune', '--selector', 'team=a', '--selector', 'zone=x')).error).toMatch(
      /^Note: 1 jobs in the files don't match/,
    );
    expect(api.names()).toEqual(['kept', 'other', 'p', 'q']);
    expect((await run('apply', '--yes', '--prune', '--selector', 'team=a')).error).toBe('');
    expect(api.names()).toEqual(['kept', 'other']);
  });

  it('--prune refuses to delete a job if it is the parent of a job in the files', async () => {
    const { exitCode, error } = await run('apply', '--yes', '--prune', '--selector', 'zone=y');
    expect([exitCode, error]).toEqual([0, expect.stringContaining('Note')]);
    folder.write('b.json', job('r', { parent_job: 'q' }));
    const refused = await run('apply', '--yes', '--prune');
    expect([refused.exitCode, refused.error]).toEqual([
      3,
      'Error: b.json: job "r": its parent "q" would be deleted by --prune: keep the parent in the files, or give the job another parent\n',
    ]);
    expect(api.names()).toHaveLength(5);
  });

  it('--prune deletes nothing if the folder contains no jobs', async () => {
    folder.delete('a.json');
    const { exitCode, error } = await run('apply', '--yes', '--prune');
    expect([exitCode, error]).toEqual([1, expect.stringMatching(/^Error: \. contains no jobs/)]);
    expect(api.names()).toHaveLength(4);
  });

  it('refuses --selector without --prune', async () => {
    expect((await run('apply', '--yes', '--selector', 'a=b')).error).toMatch(/^Error: --selector /);
  });
});

describe('carillon jobs apply with an invalid file', () => {
  it.each([
    ['a.yaml', 'name: [', /^Error: a\.yaml: line 1: /],
    ['a.yaml', 'name: a\nname: b\n', /^Error: a\.yaml: line 2: Map keys must be unique/],
    ['a.json', '{\n"name": x}', /^Error: a\.json: line 2: invalid character 'x' .*double quotes/],
    ['a.json', '[1]', /^Error: a\.json: entry 1 is not a job/],
    ['a.yaml', 'just text', /^Error: a\.yaml: entry 1 is not a job/],
    ['a.yaml', 'name: a\nretrys: 2', /^Error: a\.yaml: job "a": unknown key "retrys": did you mean retry\?/],
    ['a.yaml', 'schedule: "@manually"', /^Error: a\.yaml: a job is missing its name/],
    [
      'a.yaml',
      '- {name: a, schedule: "@manually"}\n- {name: a, schedule: "@manually"}',
      /^Error: a\.yaml: job "a" is defined twice/,
    ],
  ])('reports the error and changes nothing: %s %j', async (name, text, message) => {
    folder.write(name, text);
    const { exitCode, error } = await run('apply', '--yes');
    expect(error).toMatch(message);
    expect(exitCode).toBe(1);
    expect(writes()).toEqual([]);
  });

  it.each([
    [job('A'), "name contains illegal character 'A'"],
    [job('a', { schedule: 'now and then' }), "can't parse job schedule: "],
    [job('a', { retries: 'two' }), 'retries must be a whole number such as 2, but is "two"'],
    [job('a', { parent_job: 'ghost' }), 'its parent "ghost" exists neither in the files nor on the server'],
  ])('rejects the file %j before any change is sent', async (wrong, message) => {
    folder.write('a.json', [wrong, job('fine')]);
    const { exitCode, error } = await run('apply', '--yes');
    expect(error).toContain(message);
    expect(exitCode).toBe(3);
    expect(api.names()).toEqual([]);
  });

  it.each([[{}], [{ retrys: 2 }]])('reports wrong values, names and parents in one round, with %j', async (unknown) => {
    folder.write('a.json', job('stored'));
    await run('apply', '--yes');
    folder.write('a.json', [job('a', { ...unknown, timezone: 'Mars' }), job('b', { parent_job: 'ghost' })]);
    folder.write('b.json', [job('a'), job('c', { parent_job: 'stored' }), job('d', { parent_job: 'b' })]);
    const { exitCode, error } = await run('apply', '--yes');
    const mistakes = [
      ...Object.keys(unknown),
      'Mars',
      '"a" is defined also in a.json',
      'parent "ghost" exists neither',
    ];
    for (const mistake of mistakes) expect(error).toContain(mistake);
    expect(error.match(/^Error: /gm)).toHaveLength(mistakes.length);
    expect([exitCode, api.names()]).toEqual([1, ['stored']]);
  });

  it('rejects a schedule of AWS EventBridge unless the job already has it', async () => {
    const schedule = '0 9 ? * 2-6 *';
    folder.write('a.json', job('a', { schedule }));
    const { exitCode, error } = await run('apply', '--yes');
    expect([exitCode, error]).toEqual([3, expect.stringContaining('did you mean "0 9 * * MON-FRI"?')]);
    api.createApplied(job('a', { schedule }) as Record<string, unknown>);
    folder.write('a.json', job('a', { schedule, retries: 1 }));
    expect((await run('apply', '--yes')).exitCode).toBe(0);
  });

  it('accepts values with an unusual type but only one possible meaning', async () => {
    const report = {
      after: 'a',
      schedule: '',
      notify: { on: 'failure', to: 'mail:a@b.c' },
      params: ['day'],
      executor: 'shell',
      executor_config: { shell: true, command: 'true' },
    };
    folder.write('a.json', [job('a', { schedule: '@every 1d' }), job('b', report)]);
    expect((await run('apply', '--yes')).error).not.toContain('Error');
    const [parent, child] = ['a', 'b'].map((name) => api.harness.state.job(jobName(name)));
    expect(parent?.schedule).toBe('@every 24h');
    expect(child).toMatchObject({ parentJob: 'a', notify: { on: ['failure'] }, params: [{ name: 'day' }] });
    expect((await run('diff')).out).toContain('2 unchanged');
  });

  it('reports cycles of parents, and jobs that are defined in two files', async () => {
    folder.write('a.json', [job('a', { parent_job: 'b' }), job('b', { parent_job: 'a' })]);
    expect((await run('diff')).error).toMatch(/job "a": its parents form a cycle: a → b → a\n.*job "b": its parents/);
    folder.write('a.json', job('a'));
    folder.write('b.json', job('a'));
    expect((await run('diff')).error).toMatch(/^Error: b\.json: job "a" is defined also in a\.json\n/);
  });

  it('prints the first 20 problems, and how many more there are', async () => {
    folder.write(
      'a.json',
      Array.from({ length: 30 }, (_, index) => job(`A${index}`)),
    );
    const { error } = await run('apply', '--yes');
    expect(error.match(/^Error: /gm)).toHaveLength(21);
    expect(error).toContain('and 10 more; nothing was changed');
  });

  it("reports a path that doesn't exist", async () => {
    const { exitCode, error } = await cli(['jobs', 'apply', '-f', '/nowhere', '--yes']);
    expect([exitCode, error]).toEqual([1, expect.stringMatching(/^Error: --file: \/nowhere can't be read/)]);
    expect((await cli(['jobs', 'apply', '--yes'])).error).toMatch(/^Error: give the file or folder with the jobs/);
  });
});

describe('the confirmation prompt of carillon jobs apply', () => {
  const asked: string[] = [];
  const answering = (answer: string): Terminal => ({
    ...noTerminal,
    isOutputTty: true,
    isErrorTty: true,
    ask: async (question) => {
      asked.push(question);
      return answer;
    },
  });
  const apply = (terminal: Terminal, ...args: string[]) =>
    api.cli(['jobs', 'apply', '-f', '.', ...args], terminal, folder.path);
  beforeEach(() => {
    asked.splice(0);
    folder.write('a.json', job('a'));
  });

  it('changes are only applied if the user answers yes', async () => {
    expect((await apply(answering(''))).exitCode).toBe(0);
    expect(api.names()).toEqual([]);
    const { error } = await apply(answering('yes'));
    expect(api.names()).toEqual(['a']);
    expect(error).toMatch(/^\rApplying \[\.{30}\] 0% 0\/1\rApplying \[#{30}\] 100% 1\/1\r\S+K$/);
    expect(asked).toEqual(['Apply these changes? [y/N] ', 'Apply these changes? [y/N] ']);
  });

  it('the list of changes before the confirmation starts with deletions, and is shortened if it is long', async () => {
    folder.write(
      'a.json',
      Array.from({ length: 100 }, (_, index) => job(`a-${index}`)),
    );
    api.createApplied(job('extra') as Record<string, unknown>);
    const { out } = await apply(answering('n'), '--prune');
    expect(out.split('\n')[0]).toContain('- extra');
    expect(out).toContain('… and 141 more lines; --dry-run shows all');
    expect((await apply(answering('n'), '--dry-run')).out.split('\n')).toHaveLength(202);
  });

  it('no confirmation is requested with --yes, or if there are no changes', async () => {
    await apply(answering('no'), '--yes');
    await apply(answering('no'));
    expect([api.names(), asked]).toEqual([['a'], []]);
  });

  it('without --yes, the command fails if there is no terminal for the confirmation, before any request is sent', async () => {
    const { exitCode, error } = await apply(noTerminal);
    expect([exitCode, error]).toEqual([
      1,
      expect.stringMatching(/^Error: can't ask for confirmation without a terminal: use --yes/),
    ]);
    expect(api.requests).toEqual([]);
  });
});

describe('carillon jobs apply after a failed request', () => {
  const many = Array.from({ length: 60 }, (_, index) => job(`job-${String(index).padStart(2, '0')}`));

  it('reports how many changes were made before the connection was lost, and makes the remaining changes when the command is repeated', async () => {
    folder.write('a.json', many);
    api.createApplied(job('extra') as Record<string, unknown>);
    let left = 30;
    api.intercept = ({ request }) => {
      if (request.method === 'POST') left -= 1;
      return left < 0;
    };
    const { exitCode, error } = await run('apply', '--yes', '--prune');
    expect(exitCode).toBe(4);
    expect(error).toMatch(
      /^Error: can't connect to .*; \d+ of 61 changes were made. Repeat the command to make the rest\n/,
    );
    expect(api.names().length).toBeLessThan(61);

    await api.reopen();
    expect((await run('apply', '--yes', '--prune')).exitCode).toBe(0);
    expect(api.names()).toEqual(many.map((entry) => (entry as { name: string }).name));
    expect((await run('diff', '--prune')).out).toBe('0 to create, 0 to change, 0 to delete, 60 unchanged\n');
  });

  it('stops if the server rejects all changes', async () => {
    folder.write('a.json', many);
    api.harness.services.pause.isPaused = true;
    const { exitCode, error } = await run('apply', '--yes');
    expect(exitCode).toBe(3);
    expect(error).toBe(
      'Error: New job submissions are currently paused; 0 of 60 changes were made. Repeat the command to make the rest\n',
    );
    expect(writes().length).toBeLessThan(60);
  });

  it('continues after a rejected job, but skips its children and deletes nothing', async () => {
    folder.write('a.json', [job('bad'), job('child', { parent_job: 'bad' }), job('good')]);
    api.createApplied(job('extra') as Record<string, unknown>);
    const served = api.harness.api.handle.bind(api.harness.api);
    api.harness.api.handle = (exchange) => {
      const { target, body } = exchange.request;
      const isBad = target.startsWith('/v1/jobs') && Buffer.from(body).toString().includes('"name":"bad"');
      if (isBad)
        exchange.answer({ status: 400, headers: [['Carillon-Error', 'job_invalid; no.']], body: 'Not this one.' });
      else served(exchange);
    };
    const { exitCode, out, error } = await run('apply', '--yes', '--prune', '--json');
    expect(exitCode).toBe(3);
    expect(error.split('\n')).toEqual([
      'Error: job bad: Not this one.',
      'Error: job child: its parent bad was rejected',
      'Error: no jobs were deleted, because some changes were rejected. Correct the errors above, and repeat the command',
      '',
    ]);
    expect(JSON.parse(out).refused).toEqual([
      { name: 'bad', message: 'Not this one.' },
      { name: 'child', message: 'its parent bad was rejected' },
    ]);
    expect(api.names()).toEqual(['extra', 'good']);
  });
});

describe('carillon jobs apply -f -', () => {
  const pipe = (input: string, ...args: string[]) =>
    api.cli(['jobs', 'apply', '-f', '-', ...args], noTerminal, folder.path, input);

  it.each([
    ['a single job', 'name: a\nschedule: "@manually"\ncommand: date\ndisplayname: 30\n', ['a']],
    [
      'a list',
      '- {name: a, schedule: "@manually", command: date}\n- {name: b, schedule: "@manually", command: date}\n',
      ['a', 'b'],
    ],
    [
      'documents',
      'name: a\nschedule: "@manually"\ncommand: date\n---\n- {name: b, schedule: "@manually", command: date}\n',
      ['a', 'b'],
    ],
    ['JSON', JSON.stringify(job('a')), ['a']],
    ['a JSON list', JSON.stringify([job('a'), job('b')]), ['a', 'b']],
    [
      'the response of GET /v1/jobs',
      `\ufeff${JSON.stringify({ jobs: [job('a', { id: 'a', status: 'failed' })] })}`,
      ['a'],
    ],
    ['YAML that starts like JSON', '{name: a, schedule: "@manually", command: date}', ['a']],
  ])('accepts standard input with %s', async (_, input, names) => {
    const { exitCode, out, error } = await pipe(input, '--yes');
    expect([exitCode, error]).toEqual([0, expect.not.stringContaining('Error')]);
    expect(out).toContain(`${names.length} to create, 0 to change, 0 to delete, 0 unchanged\nApplied\n`);
    expect(api.names()).toEqual(names);
  });

  it('accepts the output of `carillon jobs get`', async () => {
    api.createApplied(job('a', { retries: 2, tags: onAll, metadata: { team: 'x' } }) as Record<string, unknown>);
    for (const format of [[], ['--json']]) {
      const { out } = await api.cli(['jobs', 'get', 'a', ...format]);
      expect((await pipe(out, '--dry-run')).out).toBe('0 to create, 0 to change, 0 to delete, 1 unchanged\n');
    }
  });

  it.each([
    ['', 'standard input contains no jobs: expected jobs in YAML or JSON'],
    ['---\n', 'standard input contains no jobs: expected jobs in YAML or JSON'],
    ['[]', 'standard input contains no jobs: expected jobs in YAML or JSON'],
    ['moon', 'standard input: entry 1 is not a job: expected a map of keys and values'],
    ['name: a\nschedule: [', 'standard input: line 2: '],
    ['{"name": "a",\n"schedule" "x"}', 'standard input: line 2: '],
    ['name: a\nmoon: 1', 'standard input: job "a": unknown key "moon"'],
    ['[{"name":"a"},{"name":"a"}]', 'standard input: job "a" is defined twice'],
  ])('refuses %j on standard input', async (input, message) => {
    api.createApplied({ name: 'kept' });
    const { exitCode, error } = await pipe(input, '--yes', '--prune');
    expect([exitCode, error.split('\n')[0]]).toEqual([1, expect.stringContaining(`Error: ${message}`)]);
    expect(api.names()).toEqual(['kept']);
  });

  it('never asks for confirmation if the jobs come from standard input, and then deletes jobs only with --yes', async () => {
    const asking: Terminal = { ...noTerminal, isErrorTty: true, ask: async () => 'y' };
    const { exitCode, error } = await api.cli(['jobs', 'apply', '-f', '-', '--prune'], asking, folder.path, 'name: a');
    expect([exitCode, error]).toEqual([
      1,
      expect.stringMatching(/^Error: can't ask for confirmation, because standard input contains the jobs: use --yes/),
    ]);
    const shown = await api.cli(['jobs', 'diff', '-f', '-'], asking, folder.path, JSON.stringify(job('a')));
    expect([shown.error, shown.out]).toEqual([
      expect.stringMatching(/^Reading jobs from standard input; end with Ctrl-D\n/),
      expect.stringContaining('+ a\n'),
    ]);
    expect(api.names()).toEqual([]);
    const piped = await api.cli(['jobs', 'apply', '-f', '-'], noTerminal, folder.path, JSON.stringify(job('a')));
    expect([piped.exitCode, api.names()]).toEqual([0, ['a']]);
  });
});

it('plans changes in linear time if 100,000 jobs run after the same job', () => {
  const children = Array.from({ length: 100_000 }, (_, at) => ({ name: `j${at}`, parent_job: 'first' }));
  const files = { jobs: [], scopes: [], hasOtherFiles: false };
  const stored = [{ name: 'first' }, ...children].map((one) => ({ ...one, applied: 'enabled' }));
  const { prunes } = makePlan({ files, stored, prune: new Map(), rules: plainRules() });
  expect(prunes.map((names) => names.length)).toEqual([100_000, 1]);
});

describe('several paths', () => {
  const carillon = (line: string) => api.cli(line.split(' '), noTerminal, folder.path);
  beforeEach(() => {
    for (const name of ['common', 'staging']) {
      api.createApplied({ ...job(name) });
      folder.write(`${name}/a.json`, job(name));
    }
  });

  it.each(['-f common -f staging', 'common staging', 'common -f staging', '. ./common/a.json'])(
    '--prune keeps the jobs of %s',
    async (paths) => {
      const { out } = await carillon(`apply ${paths} --prune --yes`);
      expect(out).toBe('0 to create, 0 to change, 0 to delete, 2 unchanged\n');
    },
  );

  it.each(['{', '[]'])('are refused if the first one contains %s', async (text) => {
    folder.write('common/a.json', text);
    for (const command of ['jobs check', 'apply --prune --yes'])
      expect((await carillon(`${command} -f common -f staging`)).error).toMatch(/^Error: common/);
    expect(writes()).toEqual([]);
  });
});

it('the plan has the spelling of the file, and says what stays with a former owner', async () => {
  const notify = { to: ['billing@b.c'] };
  api.createApplied({ ...job('a', { owner: 'billing', notify }) });
  folder.write('a.json', { name: 'a', schedule: '@every 1h', command: 'date', owner: 'shop', notify });
  const { out, error } = await run('diff');
  expect(out).toContain('    command: "true" → "date"');
  expect(error).toMatch(/keep their access.*\nNote: Alerts still go to mail:billing@b\.c\./);
});
