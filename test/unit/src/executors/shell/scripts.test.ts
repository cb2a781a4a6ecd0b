import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { scriptFileName } from '../../../../../src/executors/script-file.ts';
import { writeEnvironment } from '../../../../../src/state/jobs/definition/environment-config.ts';
import { printsFromPython } from '../../../../../src/state/jobs/definition/script-config.ts';
import { needs, needsFeature, needsProc, needsRoot } from '../../../../support/processes/programs.ts';
import { type Config, modes, ShellJobs, scriptConfig } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

describe.each(modes)('scripts in %s mode', (mode) => {
  const folder = new TemporaryFolder();
  const home = join(realpathSync(folder.path), 'home');
  folder.write('home/reports/old', '');
  folder.write('package.json', { type: 'module' });
  const environment = { ...process.env, HOME: home };
  const jobs = new ShellJobs({ mode, scratchDirectory: join(folder.path, 'scratch'), environment });
  afterAll(async () => {
    await jobs.close();
    folder.remove();
  });

  const outputOf = async (config: Config): Promise<string> => (await jobs.record(config)).output;
  const run = (text: string, more: Config = {}): Promise<string> => outputOf({ ...scriptConfig(text), ...more });

  it.each([
    ['CRLF', '#!/bin/sh -e\r\necho a\r\nfalse\r\necho b\r\n'],
    ['CRLF after a plain #!/bin/sh', '#!/bin/sh\r\necho a\r\nexit 1\r\n'],
    ['a BOM', '\uFEFF#!/bin/sh\necho a\nexit 1'],
    ['a BOM and CRLF', '\uFEFF#!/usr/bin/env sh\r\nset -e\r\necho a\r\nfalse\r\n'],
    ['several options', '#!/bin/bash -eu -o pipefail \necho a\nfalse | true\necho b'],
    ['options after env', '#!/usr/bin/env sh -e\necho a\nfalse\necho b'],
  ])('runs a script with %s', async (_, text) => {
    expect(await run(text)).toBe('exit status 1\na\n');
  });

  it('keeps carriage returns in a script whose lines end without them', async () => {
    expect(await run('#!/bin/sh -e\ncat <<END\na\r\nEND\n')).toBe('a\r\n');
  });

  it('obeys the #! line, unless the job names a shell', async () => {
    const command = '#!/bin/sh -e\nfalse\necho done';
    expect(await outputOf({ command })).toBe('exit status 1\n');
    expect(await run(command, { shell: 'sh' })).toBe('done\n');
  });

  it('lets a script start itself again, under the name of its job', async () => {
    const config = scriptConfig('#!/bin/sh\n[ "$AGAIN" ] || AGAIN=1 exec "$0"\nbasename "$0"');
    const nameIn = async (job: string): Promise<string> => (await jobs.record(config, job)).output;
    expect(await nameIn('backup')).toBe('backup.job\n');
    const long = [await nameIn(`${'a'.repeat(500)}1`), await nameIn(`${'a'.repeat(500)}2`)];
    expect(long[0]).toMatch(/^a+-\w+\.job\n$/);
    expect(long[0]).not.toBe(long[1]);
  });

  it('keeps what Python has printed before it is killed', needs('python3'), async () => {
    const code = 'import email, os; print(1); os.kill(os.getpid(), 9)';
    for (const config of [scriptConfig(`#!/usr/bin/env python3\n${code}`), { command: `python3 -c '${code}'` }])
      expect((await jobs.record(config, 'email')).output).toMatch(/\n1\n$/);
  });

  it('passes the payload as standard input', async () => {
    expect(await run('#!/bin/sh -e\ncat\necho end', { payload: btoa('echo data\n') })).toBe('echo data\nend\n');
  });

  it('runs a script as another user, who alone can read it', needsRoot, async () => {
    const output = await run('#!/bin/sh -e\nid -un\nls -l "$0"', { su: 'nobody', cwd: '/' });
    expect(output).toMatch(/^nobody\n-rwx------\S* +1 nobody /);
  });

  it.each([
    ['#!/bin/sh -e', {}],
    ['#!/bin/sh', {}],
    ['', { shell: 'bash -e' }],
  ])('runs 200 kB of text after %j, with %j', async (line, more) => {
    const text = `${line}\nn=0\n${'n=$((n + 1)) # twenty\n'.repeat(10_000)}echo $n`;
    expect(await run(text, more)).toBe('10000\n');
  });

  it('removes the file of a script that has ended or was stopped', async () => {
    const ended = await run('#!/bin/sh -e\necho "$0"');
    const job = jobs.start(scriptConfig('#!/bin/sh -e\necho "$0"\nsleep 600'));
    const stopped = await job.saw('\n');
    expect(existsSync(stopped.trim())).toBe(true);
    job.handle.stop(0);
    await job.ended;
    expect([ended, stopped].map((path) => existsSync(dirname(path)))).toEqual([false, false]);
  });

  it('runs a script from a file system with noexec', needsFeature('mounts', canMount), async () => {
    const scratchDirectory = join(folder.path, 'noexec');
    mkdirSync(scratchDirectory);
    expect(spawnSync('mount', ['-t', 'tmpfs', '-o', 'noexec', 'tmpfs', scratchDirectory]).status).toBe(0);
    const restricted = new ShellJobs({ mode, scratchDirectory });
    try {
      const text = '#!/bin/sh -e\ntest -x "$0" || echo "not executable"';
      expect(await restricted.record(scriptConfig(text))).toEqual({ success: true, output: 'not executable\n' });
    } finally {
      await restricted.close();
      spawnSync('umount', ['--lazy', scratchDirectory]);
    }
  });

  it.each([
    ['/opt/none/ruby -w', 'the interpreter /opt/none/ruby was not found on this node'],
    ['no-ruby', 'the interpreter no-ruby was not found on this node'],
    ['/usr/bin/env no-ruby', 'no-ruby'],
  ])('names the missing interpreter of #!%s', async (line, text) => {
    const { success, output } = await jobs.record(scriptConfig(`#!${line}\nputs 1`));
    expect([success, output]).toEqual([false, expect.stringContaining(text)]);
  });

  it('ignores a package.json in the folders above the script', needs('node'), async () => {
    expect(await run('#!/usr/bin/env node\nconsole.log(typeof require)')).toBe('function\n');
  });

  for (const [shell, command] of Object.entries({
    python3: 'import sys\nprint(6 * 7)\nsys.exit(3)',
    'perl -l': 'print 6 * 7;\nexit 3',
    node: 'console.log(String(6 * 7));\nprocess.exitCode = 3',
  })) {
    it(`runs a command with the shell ${shell}`, needs(shell.split(' ')[0] ?? ''), async () => {
      expect(await outputOf({ shell, command })).toBe('exit status 3\n42\n');
    });
  }

  it('sets variables whose values contain commas', async () => {
    const variables = writeEnvironment(Object.entries({ LIST: 'a,B=b', ONE: '1' }));
    expect(await run('#!/bin/sh\necho "$LIST|$B|$ONE"', variables)).toBe('a,B=b||1\n');
  });

  it('replaces ~ at the beginning of cwd by the home', async () => {
    expect(await outputOf({ command: 'pwd', cwd: '~' })).toBe(`${home}\n`);
    expect(await outputOf({ command: 'pwd', cwd: '~/reports' })).toBe(`${home}/reports\n`);
    expect(await outputOf({ command: 'pwd', cwd: '~/none' })).toContain(`chdir ${home}/none: no such file`);
  });

  it('starts jobs in the directory for jobs, and nowhere else if it is missing', async () => {
    const jobDirectory = join(dirname(home), 'new/jobs');
    const separate = new ShellJobs({ mode, jobDirectory });
    const pwd = async (cwd: string): Promise<string> => (await separate.record({ command: 'pwd', cwd })).output;
    expect([await pwd(''), await pwd('..'), await pwd('/')]).toEqual([
      `${jobDirectory}\n`,
      `${dirname(jobDirectory)}\n`,
      '/\n',
    ]);
    folder.delete('new');
    expect(await pwd('')).toBe(`chdir ${jobDirectory}: no such file or directory\n`);
    await separate.close();
  });

  it.each([
    ["the user's home if the folder for jobs is closed", 0o750, {}, 'home'],
    ['the folder for jobs if the user can read it', 0o755, {}, 'folder'],
    ['its own cwd, even if the user cannot read it', 0o711, { cwd: '.' }, 'folder'],
  ])('starts a job with su in %s', needsRoot, async (_, permissions, more, place) => {
    const shared = new TemporaryFolder();
    chmodSync(shared.path, permissions);
    const own = new ShellJobs({ mode, jobDirectory: shared.path });
    const command = 'if [ . -ef "$HOME" ]; then echo home; else echo folder; fi';
    const { output } = await own.record({ shell: 'true', su: 'daemon', command, ...more });
    await own.close();
    shared.remove();
    expect(output).toBe(`${place}\n`);
  });

  it('replaces ~ by the home of the user in su', needsRoot, async () => {
    expect(await run('#!/bin/sh\n[ . -ef "$HOME" ] && echo same', { su: 'daemon', cwd: '~' })).toBe('same\n');
  });

  it.each([
    ['at once', 'kill -35 $$'],
    ['after some output', 'echo a; sleep 0.05; echo b; kill -35 $$'],
  ])('fails if the job dies of a real-time signal %s', needsProc, async (_, command) => {
    expect(await jobs.start({ shell: 'true', command }).ended).toMatchObject({
      success: false,
      error: 'signal: signal 35',
    });
  });
});

it.each([
  ['/usr/bin/env -S uv run', 'a.job.py'],
  ['/usr/bin/env -S npx tsx', 'a.job.ts'],
  ['/usr/bin/node', 'a.job.js'],
  ['/bin/bash -e', 'a.job'],
])('a script for %s is named %s', (interpreter, name) => {
  expect(scriptFileName('a', interpreter)).toBe(name);
});

it.each([
  [{ command: 'print(1 > 0)', shell: 'python3' }, true],
  [{ command: 'cd /srv && venv/bin/python3.12 -m report 2>&1' }, true],
  [{ command: '/srv/report.py --all' }, true],
  [{ command: 'python3 dump.py > dump.csv' }, false],
  [{ command: 'python3 dump.py | gzip' }, false],
  [{ command: 'cp report.py /srv' }, false],
])('Python is unbuffered for %j: %s', (config, isUnbuffered) => {
  expect(printsFromPython(config)).toBe(isUnbuffered);
});
