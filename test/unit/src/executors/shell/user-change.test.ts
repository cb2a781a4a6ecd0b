import { chmodSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findInPath } from '../../../../../src/executors/shell/programs.ts';
import { needs, needsRoot } from '../../../../support/processes/programs.ts';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const installed = (name: string): string => findInPath(name, process.env.PATH ?? '') ?? name;

describe.each(['env', 'a shell'])('a job with su, unpacked by %s', { ...needs('setpriv'), ...needsRoot }, (by) => {
  let folder: TemporaryFolder;
  let jobs: ShellJobs;

  function writeProgram(name: string, script: string): string {
    folder.write(name, `#!/bin/sh\n${script}\n`);
    chmodSync(join(folder.path, name), 0o755);
    return join(folder.path, name);
  }

  const run = (command: string, variables: object) =>
    jobs.record({ command, su: 'nobody', env_json: JSON.stringify(variables) });

  beforeEach(() => {
    folder = new TemporaryFolder();
    chmodSync(folder.path, 0o755);
    const notesArguments = `echo "$@" >>${folder.path}/arguments; exec ${installed('prlimit')} "$@"`;
    writeProgram('prlimit', notesArguments);
    for (const name of ['setpriv', 'mkfifo', ...(by === 'env' ? ['env'] : [])])
      symlinkSync(installed(name), join(folder.path, name));
    jobs = new ShellJobs({ mode: 'spawn', environment: { PATH: folder.path }, openFiles: 512 });
  });

  afterEach(async () => {
    await jobs.close();
    folder.remove();
  });

  it('applies the variables of the loader to no process of root', async () => {
    const { success, output } = await run('/bin/true', { LD_SHOW_AUXV: '1' });
    const userIds = [...output.matchAll(/^AT_EUID: +(\d+)/gm)].map(([, id]) => id);
    expect([success, userIds]).toEqual([true, ['65534']]);
  });

  it('gets its variables unchanged, and no wrapper has them in its arguments', async () => {
    const word = `open sesame\n'"\\_ \${HOME} $HOME # = -i`;
    const variables = { WORD: word, EMPTY: '', ...(by === 'env' && { 'a.b': 'c', '-u': 'HOME' }) };
    const { output } = await run(`${installed('env')} -0`, variables);
    const expected = Object.entries({ ...variables, USER: 'nobody' }).map((entry) => entry.join('='));
    expect(output.split('\0')).toEqual(expect.arrayContaining(expected));
    expect(output).not.toContain('CARRIED');
    const seen = readFileSync(join(folder.path, 'arguments'), 'utf8');
    expect(seen).toContain('--reuid');
    expect(seen).not.toContain('sesame');
  });

  it('runs a program whose path contains =', async () => {
    const program = writeProgram('day=1', 'echo "$WORD $1"');
    expect(await run(`${program} b`, { WORD: 'a' })).toEqual({ success: true, output: 'a b\n' });
  });
});
