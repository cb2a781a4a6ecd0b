import { readdirSync, readlinkSync, realpathSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { DiskJournalFile, limits } from '../../../../actors/executor/journal-file.ts';
import { system } from '../../../../src/platform/system.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import { needsProc } from '../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
let path: string;
let file: DiskJournalFile;

beforeEach(() => {
  folder = new TemporaryFolder();
  path = join(realpathSync(folder.path), 'work', 'journal');
  file = new DiskJournalFile(path);
});

afterEach(() => {
  file.close();
  folder.remove();
});

const replace = (text: string) => new Promise((done) => file.replace(Buffer.from(text), done));
const flush = () => new Promise((done) => file.flush(done));
const append = (text: string) => file.append(Buffer.from(text));
const content = () => Buffer.from(new DiskJournalFile(path).read()).toString();

it('reading creates nothing', () => {
  expect([content(), readdirSync(folder.path)]).toEqual(['', []]);
});

it('contains what was appended before, during and after a replacement at any time', async () => {
  await replace('first');
  append(' a');
  const replaced = replace('second');
  append(' b');
  expect(content()).toBe('first a b');
  expect(await replaced).toBeNull();
  append(' c');
  expect([await flush(), content()]).toEqual([null, 'second b c']);
  expect(statSync(`${path}.next`).size).toBe(limits.journalReserveBytes);
  if (system.hasFileModes) expect(statSync(path).mode & 0o077).toBe(0);
});

it('continues at the place where it was truncated', async () => {
  await replace('whole cut');
  file.close();
  file.truncate(5);
  append('!');
  expect(content()).toBe('whole!');
});

it('a flush fails if somebody has deleted the file', async () => {
  await replace('first');
  rmSync(path);
  expect(await flush()).toMatchObject({ message: `${path} was deleted or replaced` });
});

it('works where an open file cannot be replaced, as on Windows', needsProc, async () => {
  const isOpen = (descriptor: string): boolean => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`) === path;
    } catch {
      return false;
    }
  };
  file = new DiskJournalFile(path, (from, to) => {
    if (readdirSync('/proc/self/fd').some(isOpen)) throw Object.assign(new Error('in use'), { code: 'EPERM' });
    renameSync(from, to);
  });
  expect([await replace('first'), await replace('second')]).toEqual([null, null]);

  const scanner = new DiskJournalFile(path);
  scanner.append(new Uint8Array(0));
  expect(await replace('third')).toBeInstanceOf(StoreFull);
  append(' a');
  expect([await flush(), content()]).toEqual([null, 'second a']);
  scanner.close();
  expect([await replace('fourth'), content()]).toEqual([null, 'fourth']);
});
