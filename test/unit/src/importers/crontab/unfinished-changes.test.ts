import { existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type MachineCrontab, MachineFiles } from '../../../../../src/importers/crontab/crontab-files.ts';
import { changeCrontabs, completeChanges } from '../../../../../src/importers/crontab/unfinished-changes.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

it('restores a crontab that was half written when the power failed, but not one that was edited since', () => {
  const folder = new TemporaryFolder();
  try {
    const [before, after] = ['0 1 * * * root a\n', '#carillon 1a2b3c4d# 0 1 * * * root a\n'];
    const path = join(folder.path, 'etc/crontab');
    const note = join(folder.path, 'var/backups/carillon/unfinished.json');
    const files = new MachineFiles(folder.path);
    const change = (): string => {
      folder.write('etc/crontab', before);
      let stored = '';
      const of: MachineCrontab = { path: '/etc/crontab', user: null, text: before, bytes: Buffer.from(before) };
      const watched = Object.create(files, {
        replace: {
          value: (...given: Parameters<MachineFiles['replace']>) => {
            stored = readFileSync(note, 'utf8');
            files.replace(...given);
          },
        },
      }) as MachineFiles;
      expect(changeCrontabs([{ of, bytes: Buffer.from(after) }], watched, join(folder.path, 'copies'))).toEqual(
        new Map(),
      );
      return stored;
    };
    const stored = change();
    expect([readFileSync(path, 'utf8'), existsSync(note)]).toEqual([after, false]);

    for (const length of [0, 5, after.length - 1]) {
      writeFileSync(note, stored);
      truncateSync(path, length);
      expect(completeChanges(files)).toEqual(['/etc/crontab']);
      expect([readFileSync(path, 'utf8'), existsSync(note)]).toEqual([before, false]);
      writeFileSync(path, after);
    }
    for (const text of [after, before, '0 2 * * * root b\n']) {
      writeFileSync(note, stored);
      writeFileSync(path, text);
      expect(completeChanges(files)).toEqual([]);
      expect(readFileSync(path, 'utf8')).toBe(text);
    }
  } finally {
    folder.remove();
  }
});

// With a flag that can create files, Linux doesn't let root open the crontabs of other users.
it('does not create a crontab that was deleted', () => {
  const folder = new TemporaryFolder();
  try {
    folder.write('etc/crontab', '');
    const files = new MachineFiles(folder.path);
    expect(() => files.replace({ path: '/etc/gone' }, Buffer.from('x'), null)).toThrow("/etc/gone can't be replaced");
    expect(existsSync(join(folder.path, 'etc/gone'))).toBe(false);
  } finally {
    folder.remove();
  }
});
