import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { oldestCompatibleRelease, version } from '../../../../src/common/version.ts';
import {
  checkRoomForConversion,
  DataDirectoryError,
  findUnimportedDkronData,
  isInMemory,
  storeOldestRelease,
  takeDataDirectory,
} from '../../../../src/store/data-directory.ts';
import { needsProc } from '../../../support/processes/programs.ts';

const holder = fileURLToPath(new URL('../../../fixtures/runtime/directory-holder.mjs', import.meta.url));
/**
 * Runs a command with separate PIDs, as in a container. The shell has PID 1, because that process can't be killed from
 * inside.
 */
const inContainer = ['--pid', '--fork', '--mount-proc', '--kill-child', 'sh', '-c', '"$@"; exit', 'sh'];
const mayMakeContainers = spawnSync('unshare', [...inContainer, 'flock', '--version']).status === 0;

describe('the data directory', () => {
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'carillon-data-'));
  });

  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  it('is recognized as being in memory on tmpfs', needsProc, () => {
    expect(isInMemory('/dev/shm')).toBe(true);
    expect(isInMemory('/proc')).toBe(false);
  });

  it('the data directory is created, locked and released', () => {
    const nested = join(directory, 'a', 'b');
    const release = takeDataDirectory(nested);
    expect(() => takeDataDirectory(nested)).toThrow(DataDirectoryError);
    expect(() => takeDataDirectory(nested)).toThrow(`in use by process ${process.pid}`);
    release();
    takeDataDirectory(nested)();
  });

  it('names the oldest release that can open it, and is not changed by a release that is too old', () => {
    const named = (): string => readFileSync(join(directory, 'oldest-release'), 'utf8').trim();
    storeOldestRelease(directory);
    expect(named()).toBe(oldestCompatibleRelease);
    takeDataDirectory(directory)();
    for (const release of ['9.10.0', '9.9.1']) storeOldestRelease(directory, release);
    expect(named()).toBe('9.10.0');
    const before = readdirSync(directory);
    expect(() => takeDataDirectory(directory)).toThrow(`requires Carillon 9.10.0 or newer, but this is ${version}`);
    expect(readdirSync(directory)).toEqual(before);
  });

  it('is not converted if the disk has less room than the state needs, unless it has the current format', () => {
    mkdirSync(join(directory, 'state'));
    writeFileSync(join(directory, 'state', 'data.mdb'), Buffer.alloc(3 << 20));
    storeOldestRelease(directory, '0.6.0');
    expect(() => checkRoomForConversion(directory, 1 << 20)).toThrow(
      /needs 3 MiB of free disk space, but only 1 MiB are free: .* The data is unchanged/,
    );
    checkRoomForConversion(directory, 3 << 20);
    storeOldestRelease(directory);
    checkRoomForConversion(directory, 0);
  });

  it('can be opened if the file that names the oldest release is damaged', () => {
    writeFileSync(join(directory, 'oldest-release'), Buffer.alloc(6));
    takeDataDirectory(directory)();
    storeOldestRelease(directory);
    expect(readFileSync(join(directory, 'oldest-release'), 'utf8')).toBe(`${oldestCompatibleRelease}\n`);
  });

  it('is taken over from a process that has ended', async () => {
    const child = spawn('true');
    await once(child, 'exit');
    writeFileSync(join(directory, 'carillon.lock'), JSON.stringify({ pid: child.pid, startTicks: '1' }));
    takeDataDirectory(directory);
    expect(JSON.parse(readFileSync(join(directory, 'carillon.lock'), 'utf8'))).toMatchObject({ pid: process.pid });
  });

  it('the data directory is taken over if an unrelated process has the PID of the previous node', () => {
    writeFileSync(join(directory, 'carillon.lock'), JSON.stringify({ pid: process.pid, startTicks: '1' }));
    takeDataDirectory(directory)();
  });

  it('is taken over from a killed process that its parent has not reaped', needsProc, async () => {
    const child = spawn('cat');
    await once(child, 'spawn');
    const fields = (): string[] => readFileSync(`/proc/${child.pid}/stat`, 'latin1').split(' ');
    writeFileSync(join(directory, 'carillon.lock'), JSON.stringify({ pid: child.pid, startTicks: fields()[21] }));
    expect(() => takeDataDirectory(directory)).toThrow(`in use by process ${child.pid}`);
    child.kill('SIGKILL');
    // Node.js only reaps the process after this turn of the event loop, so it is still a zombie.
    while (fields()[2] !== 'Z');
    takeDataDirectory(directory)();
    expect(fields()[2]).toBe('Z');
  });

  it('is taken over if the lock file is truncated', () => {
    writeFileSync(join(directory, 'carillon.lock'), '{"pi');
    takeDataDirectory(directory)();
  });

  it("is recognized as Dkron's until a node has started in it", () => {
    expect(findUnimportedDkronData(directory)).toBe(null);
    mkdirSync(join(directory, 'raft'));
    writeFileSync(join(directory, 'raft', 'raft.db'), '');
    expect(findUnimportedDkronData(directory)).toBe(directory);
    mkdirSync(join(directory, 'log'));
    writeFileSync(join(directory, 'log', 'data.mdb'), '');
    expect(findUnimportedDkronData(directory)).toBe(null);
  });

  it('mentions --data-dir in the error if it cannot be created', () => {
    writeFileSync(join(directory, 'file'), '');
    expect(() => takeDataDirectory(join(directory, 'file', 'data'))).toThrow('check --data-dir');
  });

  it.skipIf(!mayMakeContainers)('is locked by one process across containers, until that process ends', async () => {
    const child = spawn('unshare', [...inContainer, process.execPath, holder, directory]);
    const ended = once(child, 'exit');
    try {
      expect(String(await once(child.stdout, 'data'))).toBe('taken');
      expect(() => takeDataDirectory(directory)).toThrow(
        new RegExp(`in use by process \\d+ on ${hostname()}: stop that process`),
      );
    } finally {
      child.stdin.end();
      await ended;
    }
    const release = takeDataDirectory(directory);
    const { stderr } = spawnSync('unshare', [...inContainer, process.execPath, holder, directory]);
    expect(String(stderr)).toContain(`in use by process ${process.pid} on ${hostname()}`);
    release();
  });
});
