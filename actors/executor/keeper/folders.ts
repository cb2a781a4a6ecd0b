import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';

export const keepersDirectoryOf = (dataDirectory: string): string => resolve(dataDirectory, 'keepers');

export function keeperFolders(directory: string): readonly string[] {
  if (!statSync(directory, { throwIfNoEntry: false })?.isDirectory()) return [];
  const entries = readdirSync(directory, { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(directory, name));
}

/** The beginning of the mark in the environment of the folder's keeper. */
export const ownerPrefixOf = (folder: string): string => `keeper-${basename(folder)}-`;

/** Empty if it is unknown. If the keeper was killed, another process may have this PID by now. */
export const pidOf = (folder: string): string => readText(join(folder, 'pid')).trim();

/** Empty if the file can't be read. */
export function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
