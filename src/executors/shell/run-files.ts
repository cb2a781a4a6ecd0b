import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Account } from '../../platform/processes/launcher.ts';

export interface BodyFile {
  readonly path: string;
  readonly remove: () => void;
}

/** Provides the body of a webhook as a file, while the job that it has started is running. */
export class BodyFiles {
  readonly #directory: string | null;

  /** `parent` must not be used by any other process. If it is null, the system's temporary directory is used. */
  constructor(parent: string | null) {
    this.#directory = parent === null ? null : join(parent, 'bodies');
    // A node that was killed leaves its files behind.
    if (this.#directory !== null) removeFolder(this.#directory);
  }

  /** Returns the reason if the file can't be written. `account`: the user of the job, if it isn't that of the node. */
  write(body: Uint8Array, account: Account | null): BodyFile | string {
    // Other users can't access the node's directory.
    const parent = (account === null ? this.#directory : null) ?? tmpdir();
    let folder: string | null = null;
    const remove = (): void => {
      if (folder !== null) removeFolder(folder);
    };
    try {
      mkdirSync(parent, { recursive: true, mode: 0o700 });
      folder = mkdtempSync(join(parent, 'carillon-webhook-'));
      const path = join(folder, 'body');
      writeFileSync(path, body, { mode: 0o600 });
      if (account !== null) {
        chownSync(path, account.userId, account.groupId);
        chmodSync(folder, 0o711);
      }
      return { path, remove };
    } catch (error) {
      remove();
      return `the body of the webhook can't be stored in a file: ${error instanceof Error ? error.message : error}`;
    }
  }
}

function removeFolder(folder: string): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch {
    // On Windows, a process of the job may still have the file open. That must not change the result.
  }
}
