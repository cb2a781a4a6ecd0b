import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openAppendFiles } from '../../../../actors/executor/append-files.ts';
import { openFileLimit } from '../../../../src/platform/open-files.ts';

let directory = '';

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'carillon-append-'));
});

afterEach(() => {
  rmSync(directory, { recursive: true });
});

describe('append-only files', () => {
  it('return the appended bytes, even after they are reopened', () => {
    const files = openAppendFiles(join(directory, 'work'));
    files.append(9, Uint8Array.of(1, 2));
    files.append(10, Uint8Array.of(3));
    files.append(9, Uint8Array.of(4));
    const later = openAppendFiles(join(directory, 'work'));
    expect(later.numbers()).toEqual([9, 10]);
    expect([...later.read(9)]).toEqual([1, 2, 4]);
    later.append(9, Uint8Array.of(5));
    files.close();
    later.remove(10);
    later.remove(10);
    expect([later.numbers(), [...later.read(9)]]).toEqual([[9], [1, 2, 4, 5]]);
    later.close();
    expect(() => later.append(9, Uint8Array.of(6))).toThrow('the files must be open');
  });

  it('append-only files are distinguished from other files in the directory', () => {
    for (const name of ['data.mdb', 'ahead-x', 'ahead-1.old', 'ahead-2']) writeFileSync(join(directory, name), '');
    expect(openAppendFiles(directory).numbers()).toEqual([2]);
  });

  it.runIf(process.platform === 'linux')('report that too many files are open to create another one', async () => {
    const files = openAppendFiles(directory);
    files.append(1, Uint8Array.of(1));
    // Another process changes the limit, because with the lower limit this process couldn't start one to restore it.
    const script = 'prlimit --pid=$0 --nofile=3: && echo && read -r line; prlimit --pid=$0 --nofile=$1:';
    const limiting = spawn('sh', ['-c', script, String(process.pid), String(openFileLimit() ?? 'unlimited')]);
    await once(limiting.stdout, 'data');
    let failure: unknown;
    try {
      files.append(2, Uint8Array.of(2));
    } catch (error) {
      failure = error;
    }
    limiting.stdin.end('\n');
    await once(limiting, 'close');
    expect(failure).toMatchObject({ name: 'StoreFull', lacks: 'files' });
    files.append(2, Uint8Array.of(2));
    expect([...files.read(2)]).toEqual([2]);
    files.close();
  });

  it('opening append-only files reports why a directory cannot be used', () => {
    writeFileSync(join(directory, 'work'), '');
    expect(() => openAppendFiles(join(directory, 'work'))).toThrow('EEXIST');
  });
});
