import { closeSync, fsyncSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { MachineCrontab, MachineFiles } from './crontab-files.ts';

/** A new version of a crontab. */
export interface CrontabChange {
  readonly of: MachineCrontab;
  readonly bytes: Buffer;
}

/** The folder with copies of the crontabs before each change. */
const copiesFolder = 'var/backups/carillon';

/** Returns the folder for copies of the crontabs before a change at this time. */
export const copiesAt = ({ root }: MachineFiles, nowMs: number): string =>
  join(root, copiesFolder, new Date(nowMs).toISOString().replace(/[:.]/g, '-'));

/** Both versions of a crontab that is being changed, in Base64. */
interface Unfinished {
  readonly path: string;
  readonly before: string;
  readonly after: string;
}

const noteOf = (files: MachineFiles): string => join(files.root, copiesFolder, 'unfinished.json');

function writeDurably(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, text, { mode: 0o600 });
  flush(path);
  flush(dirname(path));
}

function flush(path: string): void {
  const file = openSync(path, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/**
 * Writes new versions of crontabs. The files are overwritten to preserve their owner and mode, so a power failure or a
 * full disk could leave half of a file. Therefore both versions are stored first, and `completeChanges` repairs the
 * file. If `copies` is a folder, the previous versions are also saved there. Returns an error message for each file that
 * could not be written, by its path.
 */
export function changeCrontabs(
  changes: readonly CrontabChange[],
  files: MachineFiles,
  copies: string | null,
): ReadonlyMap<string, string> {
  const failures = new Map<string, string>();
  if (changes.length === 0) return failures;
  const unfinished = changes.map(
    ({ of: { path, bytes: before }, bytes }): Unfinished => ({
      path,
      before: before.toString('base64'),
      after: bytes.toString('base64'),
    }),
  );
  writeDurably(noteOf(files), JSON.stringify(unfinished));
  for (const { of, bytes } of changes) {
    try {
      files.replace(of, bytes, copies);
      flush(join(files.root, of.path));
    } catch (error) {
      if (!files.isUnchanged(of)) files.replace(of, of.bytes, null);
      failures.set(of.path, error instanceof Error ? error.message : String(error));
    }
  }
  rmSync(noteOf(files));
  return failures;
}

/** Repairs crontabs that are half written. Returns their paths. */
export function completeChanges(files: MachineFiles): readonly string[] {
  let text: string;
  try {
    text = readFileSync(noteOf(files), 'utf8');
  } catch {
    return [];
  }
  const repaired = unfinishedIn(text).flatMap(({ path, before, after }) => {
    const now = files.readBytes(path);
    const [old, changed] = [Buffer.from(before, 'base64'), Buffer.from(after, 'base64')];
    if (now === null || now.equals(old) || now.equals(changed) || !isPartOf(now, changed)) return [];
    files.replace({ path }, old, null);
    flush(join(files.root, path));
    return [path];
  });
  rmSync(noteOf(files), { force: true });
  return repaired;
}

/** Returns an empty list if the note itself was half written. The crontabs are only changed after the note. */
function unfinishedIn(text: string): readonly Unfinished[] {
  try {
    return JSON.parse(text) as readonly Unfinished[];
  } catch {
    return [];
  }
}

/** Whether a file only contains the beginning of its new version. After a power failure, the rest may be zeros. */
function isPartOf(file: Buffer, whole: Buffer): boolean {
  let length = file.length;
  while (length > 0 && file[length - 1] === 0) length -= 1;
  return length < whole.length && whole.subarray(0, length).equals(file.subarray(0, length));
}
