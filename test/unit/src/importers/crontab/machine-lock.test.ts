import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { withAnacronLock, withLock } from '../../../../../src/importers/crontab/machine-lock.ts';
import { needs } from '../../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
beforeEach(() => {
  folder = new TemporaryFolder();
});
afterEach(() => folder.remove());

/** Returns the shell command of a job that must not overlap. The lock file is in the temporary folder of the test. */
const locked = (command: string): string =>
  withLock(command, 'ann', '1a2b3c4d').replace('9>>/tmp/', `9>>${folder.path}/`);
const run = (command: string) => spawnSync('/bin/sh', ['-c', command], { encoding: 'utf8' });

describe('a command with a lock', needs('flock'), () => {
  it('a command with a lock does nothing while its previous run is active, and runs again afterwards', async () => {
    const command = locked('echo started; read answer; exit 3 # the end');
    const first = spawn('/bin/sh', ['-c', command], { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(first.stdout, 'data');
    expect(run(command)).toMatchObject({ status: 0, stdout: '', stderr: '' });
    first.stdin.end();
    expect(await once(first, 'exit')).toEqual([3, null]);
    expect(run(command)).toMatchObject({ status: 3, stdout: 'started\n' });
  });

  it('a job of anacron waits until another one has ended', async () => {
    const start = (command: string) =>
      spawn('/bin/sh', ['-c', withAnacronLock(command).replace('9>>/run/', `9>>${folder.path}/`)]);
    const daily = start(`echo started; read answer; echo daily > ${folder.path}/result`);
    await once(daily.stdout, 'data');
    const weekly = start(`cat ${folder.path}/result`);
    const output = once(weekly.stdout, 'data');
    // The kernel lists a process that waits for a lock with an arrow, and the inode of the file.
    const waiter = new RegExp(`-> FLOCK.*:${statSync(`${folder.path}/carillon-anacron.lock`).ino} `);
    await expect.poll(() => readFileSync('/proc/locks', 'utf8'), { timeout: 10_000 }).toMatch(waiter);
    daily.stdin.end();
    expect(String(await output)).toBe('daily\n');
  });

  it('a job can run again while a daemon that it has started is still running', () => {
    expect(run(locked('(: >&9) 2>/dev/null || echo closed')).stdout).toBe('closed\n');
  });

  it('a command with a lock also runs if the machine has no flock', () => {
    const { status, stdout } = run(`PATH=/nowhere; ${locked('echo done')}`);
    expect([status, stdout]).toEqual([0, 'done\n']);
  });
});
