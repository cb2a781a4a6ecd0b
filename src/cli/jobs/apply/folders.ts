import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';

export interface FoundFiles {
  readonly files: readonly string[];
  /** A sentence for each entry that may contain jobs, but isn't read. */
  readonly skipped: readonly string[];
}

/**
 * Returns the path of a file, or those of all files with certain names in a folder and its subfolders. Symbolic links
 * are followed. Entries that begin with a dot are ignored.
 */
export function filesAt(path: string, workingDirectory: string, names: RegExp): FoundFiles {
  const absolute = (one: string): string => resolve(workingDirectory, one);
  if (!statSync(absolute(path)).isDirectory()) return { files: [path], skipped: [] };
  const files: string[] = [];
  const skipped: string[] = [];
  // Links may form a cycle, or lead to a folder that has already been read.
  const visited = new Set<string>();
  const read = (folder: string): void => {
    const real = realpathSync(absolute(folder));
    if (visited.has(real)) return;
    visited.add(real);
    const entries = readdirSync(real, { withFileTypes: true }).filter(({ name }) => !name.startsWith('.'));
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const inner = join(folder, entry.name);
      const isWanted = names.test(entry.name);
      const target = entry.isSymbolicLink() ? statSync(absolute(inner), { throwIfNoEntry: isWanted }) : entry;
      if (target === undefined) skipped.push(`${inner} is skipped, because the target of this link doesn't exist`);
      else if (target.isDirectory()) read(inner);
      else if (isWanted && target.isFile()) files.push(inner);
      else if (isWanted) skipped.push(`${inner} is skipped, because it is not a regular file`);
      else if (names.test(entry.name.replace(/\.gz$/i, '')))
        skipped.push(`${inner} is skipped, because compressed files are only read if they are named directly`);
    }
  };
  read(path);
  return { files, skipped };
}
