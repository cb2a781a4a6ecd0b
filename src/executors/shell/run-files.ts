import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { jobSystem } from '../../platform/processes/job-system.ts';
import type { Account } from '../../platform/processes/launcher.ts';
import { runFolderPrefix } from '../../state/outputs/explain-ending.ts';

export interface RunFile {
  readonly path: string;
  readonly remove: () => void;
}

export interface FileContent {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly mode: number;
}

/**
 * Provides the files that a job needs while it is running: its script, and the body of a webhook. Only the user of the
 * job can read them.
 */
export class RunFiles {
  readonly #directory: string | null;
  /** The beginning of the names of this node's folders. */
  readonly #prefix: string;

  /** `parent` must not be used by any other process. If it is null, the system's temporary directory is used. */
  constructor(parent: string | null, owner: string) {
    this.#directory = parent === null ? null : resolve(parent, 'runs');
    this.#prefix = prefixOf(owner);
    // A node that was killed leaves its files behind.
    if (this.#directory !== null) removeFolder(this.#directory);
    removeSharedRunFiles(owner);
  }

  /**
   * Writes files to a new folder, and returns the path of the first one, or the reason why that has failed. `account`:
   * the user of the job, if it isn't that of the node.
   */
  write(files: readonly [FileContent, ...FileContent[]], account: Account | null): RunFile | string {
    // Other users can't access the node's directory.
    const parent = (account === null ? this.#directory : null) ?? findSharedFolder();
    let folder: string | null = null;
    const remove = (): void => {
      if (folder !== null) removeFolder(folder);
    };
    try {
      mkdirSync(parent, { recursive: true, mode: 0o700 });
      folder = mkdtempSync(join(parent, this.#prefix));
      for (const { name, bytes, mode } of files) {
        writeFileSync(join(folder, name), bytes, { mode });
        if (account !== null) chownSync(join(folder, name), account.userId, account.groupId);
      }
      if (account !== null) chmodSync(folder, 0o711);
      return { path: join(folder, files[0].name), remove };
    } catch (error) {
      remove();
      return error instanceof Error ? error.message : String(error);
    }
  }
}

const prefixOf = (owner: string): string => `${runFolderPrefix}${owner}-`;

/** Removes the files of jobs that ran as other users. Only root can have started such jobs. */
export function removeSharedRunFiles(owner: string): void {
  if (owner === '' || process.geteuid?.() !== 0) return;
  const parent = findSharedFolder();
  try {
    const folders = readdirSync(parent).filter((name) => name.startsWith(prefixOf(owner)));
    for (const name of folders) {
      // Anybody can create a folder with such a name.
      if (lstatSync(join(parent, name)).uid === 0) removeFolder(join(parent, name));
    }
  } catch {
    // Jobs can also run if old files remain.
  }
}

/** Returns a temporary folder that all users can enter. That of root may be private, for example with `pam_tmpdir`. */
function findSharedFolder(): string {
  const folders = jobSystem.temporaryFolders().map((folder) => resolve(folder));
  return folders.find(isOpenToAll) ?? folders[0] ?? '';
}

function isOpenToAll(folder: string): boolean {
  try {
    if ((statSync(folder).mode & 0o001) === 0) return false;
  } catch {
    return false;
  }
  return dirname(folder) === folder || isOpenToAll(dirname(folder));
}

function removeFolder(folder: string): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch {
    // On Windows, a process of the job may still have the file open. That must not change the result.
  }
}
