import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../../src/config/load.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { fakeConfigHost, given } from '../../../../support/fakes/config-host.ts';
import { backupBytes } from '../../../../support/state/backups.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const job =
  '{\n "name": "a",\n "schedule": "@daily",\n "executor": "shell",\n "executor_config": {"command": "cp Größe x"}\n}\n';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const swapped = (text: string): Buffer => utf16(text).swap16();
const mark = '\ufeff';

/** Encodings that can be detected from the content of the file. */
const readable: readonly (readonly [string, (text: string) => Buffer])[] = [
  ['UTF-8 with a byte order mark', (text) => Buffer.from(`${mark}${text}`)],
  ['UTF-16 as written by PowerShell 5', (text) => utf16(`${mark}${text}`)],
  ['big-endian UTF-16', (text) => swapped(`${mark}${text}`)],
  ['gzip', (text) => gzipSync(text)],
  ['line ends of Windows', (text) => Buffer.from(text.replaceAll('\n', '\r\n'))],
];
const latin1 = Buffer.from(job, 'latin1');
const notUtf8 = 'is not text in UTF-8: decompress it, or save it as UTF-8';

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

const run = (...args: string[]) => api.cli(args, noTerminal, folder.path);
const post = async (body: Uint8Array): Promise<readonly [number, string]> => {
  const answer = await fetch(`${api.url}/v1/jobs`, { method: 'POST', body });
  return [answer.status, await answer.text()];
};
const commandOf = async (): Promise<unknown> => {
  const stored: unknown = await (await fetch(`${api.url}/v1/jobs/a`)).json();
  expect(stored).toMatchObject({ executor_config: { command: expect.any(String) } });
  return JSON.parse(JSON.stringify(stored)).executor_config.command;
};

describe('a job definition in a file, a request or standard input', () => {
  it.each(readable)('a job definition is decoded: %s', async (_, written) => {
    folder.write('job.json', written(job));
    expect((await run('jobs', 'apply', '-f', 'job.json', '--yes')).exitCode).toBe(0);
    expect(await commandOf()).toBe('cp Größe x');
    folder.write('dump.json', written(`[${job}]`));
    expect(await run('restore', 'dump.json')).toMatchObject({
      exitCode: 0,
      out: expect.stringContaining('Restored 1 jobs'),
    });
    expect((await post(written(job)))[0]).toBe(201);
    expect(await commandOf()).toBe('cp Größe x');
    const piped = await api.cli(['jobs', 'diff', '-f', '-'], noTerminal, folder.path, written(job));
    expect(piped.out).toBe('0 to create, 0 to change, 0 to delete, 1 unchanged\n');
  });

  it('a job definition that is not in a known encoding is rejected', async () => {
    folder.write('job.json', latin1);
    folder.write('dump.json', Buffer.from(`[${job}]`, 'latin1'));
    expect((await run('jobs', 'apply', '-f', 'job.json', '--yes')).error).toContain(`Error: job.json: ${notUtf8}\n`);
    expect((await run('restore', 'dump.json')).error).toContain(`Error: dump.json ${notUtf8}; nothing was restored\n`);
    expect(await post(latin1)).toEqual([400, `Unable to parse payload: ${notUtf8}.`]);
    expect(api.names()).toEqual([]);
  });

  it.each([
    [notUtf8, [0xfd, 0x37, 0x7a, 0x58, 0x5a, 0]],
    [notUtf8, [0x50, 0x4b, 3, 4, 20, 0]],
    [notUtf8, [...utf16('name: a')]],
    ['is a damaged or incomplete gzip file', [0x1f, 0x8b, 8, 0, 1]],
  ])('a job file is rejected with the reason: %s', async (problem, bytes) => {
    folder.write('job.yaml', Buffer.from(bytes));
    expect((await run('jobs', 'diff', '-f', 'job.yaml')).error).toMatch(new RegExp(`^Error: job.yaml: ${problem}`));
  });
});

describe('carillon restore', () => {
  it('carillon restore accepts a gzip-compressed backup, also from standard input', async () => {
    api.create({ name: 'kept' });
    const backup = backupBytes(api.harness.state);
    folder.write('x.gz', gzipSync(backup));
    for (const restored of [
      await run('restore', 'x.gz'),
      await api.cli(['restore', '-'], noTerminal, folder.path, backup),
      await api.cli(['restore', '-'], noTerminal, folder.path, gzipSync(backup)),
    ]) {
      expect(restored).toMatchObject({ exitCode: 0, out: expect.stringContaining('Restored 1 jobs') });
    }
    folder.write('half.gz', gzipSync(backup).subarray(0, 60));
    expect((await run('restore', 'half.gz')).error).toContain('is a damaged or truncated gzip file');
  });

  it('carillon restore reports every invalid job, and shows non-ASCII names unchanged', async () => {
    const named = (name: string, schedule = '@daily') => ({ name, schedule, executor: 'shell' });
    folder.write('dump.json', [named('good'), named('Été'), named('five', '30 2 * * *')]);
    const { exitCode, error } = await run('restore', 'dump.json');
    expect([exitCode, error.split('\n')]).toEqual([
      3,
      [
        `Error: dump.json: job "Été": name contains illegal character 'É'`,
        `Error: dump.json: job "five": can't parse job schedule: expected exactly 6 fields, found 5: [30 2 * * *]; did you mean "0 30 2 * * *"? The first field is for seconds`,
        'Error: nothing was restored',
        '',
      ],
    ]);
    expect(api.names()).toEqual([]);
  });

  it("carillon restore reports every job that can't be parsed, with the reason", async () => {
    const job = { name: 'backup', schedule: '@daily', executor: 'shell' };
    const counted = { ...job, name: 'counted', success_count: '12' };
    folder.write('dump.json', [job, { ...job, name: 'spaced', last_success: '2026-12-22 01:30:00Z' }, counted, [1]]);
    const { exitCode, error } = await run('restore', 'dump.json');
    expect([exitCode, error.split('\n')]).toEqual([
      3,
      [
        'Error: dump.json: job "spaced": last_success must be a time such as "2027-01-04T09:00:00Z", but is "2026-12-22 01:30:00Z"',
        'Error: dump.json: job "counted": success_count must be a whole number such as 0, but is "12"',
        'Error: dump.json: job 4: a job must be an object such as {"name": "backup", "schedule": "@daily"}, but is [1]',
        'Error: nothing was restored',
        '',
      ],
    ]);
    expect(api.names()).toEqual([]);
  });
});

describe('a job file', () => {
  const diff = async (name: string, text: string): Promise<string> => {
    folder.write(name, text);
    const { out, error } = await run('jobs', 'diff', '-f', name);
    return error.split('\n').find((line) => line.startsWith('Error:')) ?? out;
  };

  it.each([
    [
      'a.json',
      '[\n{"name": "a"},\n{"name": "b"},\n]',
      "line 4: invalid character ']' looking for beginning of value; remove the comma before it",
    ],
    ['a.json', '{\n  // mine\n}', 'line 2: .*; JSON does not support comments'],
    ['a.json', '{"name": "a"\n "schedule": "@daily"}', 'line 2: .*; add a comma before it'],
    [
      'a.yaml',
      'name: a\nschedule: * * * * * *\n',
      'line 2: in YAML, a value that starts with \\* .* put quotes around the value',
    ],
    ['a.yaml', 'name: a\nschedule: */5 * * * * *\n', 'line 2: .* put quotes around the value'],
    ['a.yaml', 'name: a\nschedule: @daily\n', 'line 2: .*reserved character @: put quotes around the value'],
    ['a.yaml', 'name: a\nexecutor_config: *shared\n', 'line 2: unknown alias \\*shared'],
    ['a.yaml', 'name: a\nmetadata: &m\n  x: *m\n', 'line \\d: the anchor &m contains itself'],
    ['a.json', `${'['.repeat(5_000)}${']'.repeat(5_000)}`, 'entry 1 is not a job'],
    [
      'a.json',
      `{"name": "a", "metadata": ${'{"a":'.repeat(5_000)}1${'}'.repeat(5_000)}}`,
      'entry 1 is nested too deeply for a job',
    ],
    ['a.yaml', `name: a\nmetadata: ${'['.repeat(5_000)}${']'.repeat(5_000)}`, '.*(?:deep|nest)'],
    ['a.json', '', 'line 1: the file is empty'],
    ['a.yaml', 'name:\u00a0a\nschedule: "@daily"\n', 'line 1: .*the line contains a special space'],
    ['a.yaml', '```yaml\nname: a\n```\n', 'line 1: .*remove the lines with ```'],
    ['crontab', 'MAILTO=x\n*/5 * * * * /x.sh\n', "is a crontab. Convert it with 'carillon jobs import'"],
  ])('a job file is rejected with a hint on how to fix it: %s %j', async (name, text, problem) => {
    const told = await diff(name, text);
    expect(told.slice(0, 400)).toMatch(new RegExp(`^Error: ${name}: ${problem}`));
  });

  it('unquoted values in a job file, such as 3.10 and 0123, are stored as they are written', async () => {
    folder.write(
      'a.yaml',
      'name: a\nschedule: "@daily"\ncommand: date\nexpires_at: 2027-05-04 12:30:00 +2\nstarts_at: 2026-12-24\ntags: {python: 3.10, room: 0123}\n',
    );
    expect((await run('jobs', 'apply', '-f', 'a.yaml', '--yes')).error).not.toContain('Error');
    const stored = await (await fetch(`${api.url}/v1/jobs/a`)).json();
    expect(stored).toMatchObject({
      tags: { python: '3.10', room: '0123' },
      expires_at: '2027-05-04T10:30:00Z',
      starts_at: '2026-12-24T00:00:00Z',
    });
  });

  it('a job file with many YAML aliases is read in linear time, and rejected if the aliases expand to too much data', {
    timeout: 120_000,
  }, async () => {
    const jobs = (count: number): string =>
      `shared: &shared\n  schedule: "@daily"\n  executor: shell\n  executor_config: &config {command: "true"}\njobs:\n${Array.from({ length: count }, (_, at) => `  - <<: *shared\n    name: j${at}\n    executor_config: {<<: *config, env: "A=${at}"}\n`).join('')}`;
    expect(await diff('a.yaml', jobs(400))).toContain('400 to create');
    const bomb = `a0: &a0 {x: y}\n${Array.from({ length: 40 }, (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]\n`).join('')}jobs: [{name: a, metadata: *a40}]\n`;
    expect(await diff('a.yaml', bomb)).toMatch(/its aliases expand to more than/);
  });

  it('if a long value in a job file differs from the stored job, only the changed part is shown', async () => {
    const command = (level: string): string => `/usr/local/bin/export ${'--from yesterday '.repeat(8)}--level ${level}`;
    api.create({ name: 'a', schedule: '@daily', executor_config: { command: command('full') } });
    expect(
      await diff(
        'a.json',
        JSON.stringify({
          name: 'a',
          schedule: '@daily',
          executor: 'shell',
          executor_config: { command: command('incremental') },
        }),
      ),
    ).toContain('…m yesterday --level full" → …m yesterday --level incremental"');
  });
});

describe('a configuration file', () => {
  it.each([
    ['/c.yaml', 'node-name: 007\ntags:\n  python: 3.10\n  room: 0123\n'],
    ['/c.json', '{"node-name": "007", "tags": {"python": 3.10, "room": "0123"}}'],
    ['/c.toml', 'node-name = "007"\n[tags]\npython = 3.10\nroom = "0123"\n'],
    ['/c.toml', 'node-name = "007"\ntags = { python = 3.10, room = "0123" }\n'],
  ])('values in a configuration file, such as 007 and 3.10, are read as they are written: %s', async (path, text) => {
    const { config } = await loadConfig(
      given({ config: path, server: 'true' }),
      fakeConfigHost({ files: { [path]: text } }),
    );
    expect([config.nodeName, config.tags]).toEqual(['007', expect.objectContaining({ python: '3.10', room: '0123' })]);
  });
});
