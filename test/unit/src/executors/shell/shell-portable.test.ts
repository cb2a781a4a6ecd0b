import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { NamedPipes } from '../../../../../src/executors/shell/job-output.ts';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';

let jobs: ShellJobs | null = null;
const temporary = process.env.TMPDIR;

afterEach(async () => {
  await jobs?.close();
  jobs = null;
  if (temporary === undefined) delete process.env.TMPDIR;
  else process.env.TMPDIR = temporary;
});

describe('a system without named pipes', () => {
  it.each(['pool', 'spawn'] as const)('runs jobs with Node.js alone in %s mode', async (mode) => {
    process.env.TMPDIR = '/nope';
    jobs = new ShellJobs({ mode });
    const record = await jobs.record({ command: 'echo out; echo err >&2; exit 4', shell: 'true' });
    expect(record.success).toBe(false);
    expect(record.output.split('\n').sort()).toEqual(['', 'err', 'exit status 4', 'out']);
    const fed = await jobs.start({ command: 'nope' }).ended;
    expect(fed.error).toBe('exec: "nope": executable file not found in $PATH');
  });
});

describe('the directory for named pipes', () => {
  it('the directory for named pipes replaces that of an earlier run, and is removed at the end', async () => {
    const parent = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    const directory = join(parent, 'scratch');
    mkdirSync(join(directory, 'carillon-pipes-old'), { recursive: true });
    writeFileSync(join(directory, 'other'), '');
    jobs = new ShellJobs({ mode: 'spawn', scratchDirectory: directory });
    expect(await jobs.record({ command: 'echo here' })).toEqual({ success: true, output: 'here\n' });
    expect(readdirSync(directory)).toHaveLength(3);
    expect(readdirSync(directory)).not.toContain('carillon-pipes-old');
    await jobs.close();
    jobs = null;
    expect(readdirSync(directory)).toEqual(['other']);
    rmSync(parent, { recursive: true });
  });

  it('the directory contains pipes even if mkfifo was killed at the first attempt', async () => {
    const parent = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    const killed = join(parent, 'killed');
    writeFileSync(
      join(parent, 'mkfifo'),
      `#!/bin/sh\n[ -e ${killed} ] || { : > ${killed}; kill -9 $$; }\nexec /usr/bin/mkfifo "$@"\n`,
      { mode: 0o755 },
    );
    vi.stubEnv('PATH', `${parent}:${process.env.PATH}`);
    try {
      const pipes = NamedPipes.open(parent);
      expect(existsSync(killed)).toBe(true);
      expect(statSync(pipes?.borrow() ?? '').isFIFO()).toBe(true);
      pipes?.close();
    } finally {
      vi.unstubAllEnvs();
      rmSync(parent, { recursive: true });
    }
  });

  it('closing the named pipes does not throw if a shell recreates its pipe at the same time', async () => {
    const parent = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    const pipes = NamedPipes.open(parent);
    const [name = ''] = readdirSync(parent);
    const maker = spawn('/bin/sh', [
      '-c',
      // The shell exits between two commands, so that no command continues to run after it.
      'trap exit TERM; echo ready; while :; do mkdir -p "$0"; : >"$0/again"; done',
      join(parent, name),
    ]);
    await once(maker.stdout, 'data');
    expect(() => pipes?.close()).not.toThrow();
    maker.kill();
    await once(maker, 'exit');
    rmSync(parent, { recursive: true, force: true });
  });
});
