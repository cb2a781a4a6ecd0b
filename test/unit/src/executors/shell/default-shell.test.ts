import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { createClosingLines } from '../../../../../actors/executor/core/tracked-attempts.ts';
import { defaultShell, shellWithPipefail } from '../../../../../src/common/shells.ts';
import { windowsCommand } from '../../../../../src/platform/windows/command.ts';
import { readContainerConfig } from '../../../../../src/state/jobs/definition/container-config.ts';
import { findBrokenCondition } from '../../../../../src/state/jobs/definition/script-failures.ts';
import { needs } from '../../../../support/processes/programs.ts';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
const jobs = new ShellJobs({ mode: 'spawn', scratchDirectory: folder.path });
afterAll(async () => {
  await jobs.close();
  folder.remove();
});

const run = (command: string, settings = {}) => jobs.record({ command, cwd: folder.path, ...settings });

async function closingLinesOf(command: string, settings = {}): Promise<string> {
  const result = await jobs.start({ command, ...settings }).ended;
  return new TextDecoder().decode(createClosingLines(result, null));
}

describe('a script that names no shell', needs('bash'), () => {
  it.each(['', defaultShell, 'bash -eo pipefail'])('stops at a failed dump or copy (shell %j)', async (shell) => {
    const failed = { success: false, output: 'exit status 3\n' };
    expect(await run('(exit 3) | gzip > shop.gz\necho replaced the good copy', { shell })).toEqual(failed);
    expect(await run('sh -c "exit 3"\necho removed the original', { shell })).toEqual(failed);
  });

  it('stops too if it is too long for an argument', async () => {
    expect((await run(`# ${'x'.repeat(200_000)}\nfalse | cat\necho on`)).output).toBe('exit status 1\n');
  });

  it('does not read .bashrc, although it has a standard input', async () => {
    folder.write('.bashrc', 'echo from bashrc');
    expect((await run('cat | cat', { payload: 'aGk=', env: `HOME=${folder.path}` })).output).toBe('hi');
  });

  it('explains exit code 141, and the advice works', async () => {
    expect(await closingLinesOf('yes | head -1')).toContain('write { COMMAND || true; } | head');
    expect((await run('{ yes || true; } | head -1')).success).toBe(true);
  });

  it.each(['cat app.log | grep -q ERROR', 'cat app.log app.log | tr a b | grep -qi error'])(
    'misses the match of "%s", but not that of its rewrite',
    async (condition) => {
      folder.write('app.log', `ERROR\n${'fine\n'.repeat(1_000_000)}`);
      const script = (text = ''): string => `if ${text}; then echo found; fi`;
      expect((await run(script(condition))).output).toBe('');
      expect((await run(script(findBrokenCondition(script(condition))?.meant))).output).toBe('found\n');
    },
  );
});

it('shell: true stays plain sh, and pipefail can be added to it', async () => {
  expect((await run('false | cat; false; echo on', { shell: 'true' })).output).toBe('on\n');
  expect((await run('false; echo on; false | cat', { shell: shellWithPipefail })).output).toBe('exit status 1\non\n');
  const command = 'echo "a\\tb" {c,d}';
  expect(await run(command, { shell: shellWithPipefail })).toEqual(await run(command, { shell: 'true' }));
});

it('a missing bash in a #! line is explained, but no other missing program', async () => {
  const env = `PATH=${folder.path}`;
  expect(await closingLinesOf('#!/usr/bin/env bash\ndate', { env })).toContain('bash was not found');
  expect(await closingLinesOf('env no-such-program')).not.toContain('bash was not found');
});

it.each([defaultShell, shellWithPipefail])('Windows uses cmd for the shell %s', (shell) => {
  const folders = { system: 'C:\\Windows', agent: 'C:\\' };
  expect(windowsCommand({ command: 'del *.tmp', shell }, folders)).toEqual(
    windowsCommand({ command: 'del *.tmp' }, folders),
  );
});

/** Runs the command of a container as if its image had only this program as `sh`, and no bash. */
function inImageWith(program: string, command: string) {
  const image = new TemporaryFolder();
  const sh = join(image.path, 'sh');
  symlinkSync(execFileSync('sh', ['-c', `command -v ${program}`], { encoding: 'utf8' }).trim(), sh);
  const read = readContainerConfig({ image: 'any', command });
  const words = read.ok ? (read.config.command ?? []) : [];
  const [first = '', ...args] = words.map((word) => word.replace(/\/bin\/(?=(?:ba)?sh)/g, `${image.path}/`));
  const { status, stdout, stderr } = spawnSync(first, args, { env: { PATH: image.path }, encoding: 'utf8' });
  image.remove();
  return [status, stdout + stderr];
}

it('without bash, the sh of BusyBox gets both options', needs('busybox'), () => {
  expect(inImageWith('busybox', '(exit 3) | true; echo on')).toEqual([3, '']);
  expect(inImageWith('busybox', 'true | true; echo on')).toEqual([0, 'on\n']);
});

const hasOldDash = spawnSync('dash', ['-o', 'pipefail', '-c', ':']).status === 2;

it.runIf(hasOldDash)('without bash and pipefail, only a script with a pipe fails, and says why', () => {
  expect(inImageWith('dash', 'echo "a | b"; case a in a|b) exit 3;; esac')).toEqual([3, 'a | b\n']);
  expect(inImageWith('dash', 'false; echo on')).toEqual([1, '']);
  expect(inImageWith('dash', 'echo started; echo "$(true | true)"')).toEqual([
    127,
    expect.stringMatching(/^the script has a pipe/),
  ]);
});
