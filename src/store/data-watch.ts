import { type BigIntStats, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { journalFileOf } from './store-check.ts';

/**
 * The files of a store that exist from its first start on, and are never replaced while the node is running. `anchor`
 * only exists in the store `state`.
 */
const STORE_FILES = ['data.mdb', 'lock.mdb', 'anchor'] as const;

/** Interval between two checks. Until the next check, a node may accept changes that are lost. */
const CHECK_MS = 1_000;

/** Errors that mean that the path no longer leads to the file, for example because its file system was unmounted. */
const goneCodes: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'ESTALE', 'ENOTCONN', 'ENODEV', 'ENXIO']);

interface WatchedFile {
  readonly path: string;
  readonly inode: bigint;
  readonly createdNs: bigint;
}

/** What a check found at the path of a file: its properties, or the error with which it couldn't be read. */
type Finding = BigIntStats | NodeJS.ErrnoException;

/**
 * Detects that the data of a running node was deleted, moved, replaced or unmounted. The node can't notice this by
 * itself: its files remain open, and everything that it writes to them is lost when it stops.
 */
export class DataWatch {
  readonly #directory: string;
  readonly #files: readonly WatchedFile[];
  #timer: NodeJS.Timeout | null = null;

  /** Must be created when all stores are open. */
  constructor(directory: string) {
    this.#directory = directory;
    const paths = ['log', 'state'].flatMap((store) => STORE_FILES.map((file) => join(directory, store, file)));
    // The executor replaces its journal regularly, and notices by itself if somebody else does.
    paths.push(dirname(journalFileOf(directory)));
    this.#files = paths.flatMap((path) => {
      const found = statOf(path);
      return found instanceof Error ? [] : [{ path, inode: found.ino, createdNs: found.birthtimeNs }];
    });
  }

  /** Calls `lost` with a description of the loss when the data has disappeared. */
  start(lost: (problem: string) => void): void {
    this.#timer = setTimeout(() => void this.#check(lost), CHECK_MS).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** Returns what has happened to the data. Null if nothing is missing. */
  findLoss(): string | null {
    return this.#describe(this.#files.map(({ path }) => statOf(path)));
  }

  /** Doesn't block, because a disk that no longer responds would otherwise stop the main thread. */
  async #check(lost: (problem: string) => void): Promise<void> {
    const findings = await Promise.all(
      this.#files.map(({ path }) => stat(path, { bigint: true }).catch((error: NodeJS.ErrnoException) => error)),
    );
    if (this.#timer === null) return;
    const problem = this.#describe(findings);
    if (problem === null) this.start(lost);
    else lost(problem);
  }

  #describe(findings: readonly Finding[]): string | null {
    for (const [index, file] of this.#files.entries()) {
      const found = findings[index];
      if (found === undefined) continue;
      if (found instanceof Error) {
        if (goneCodes.has(found.code)) return `${this.#missingPath(file.path)} was deleted, moved or unmounted`;
      } else if (isOther(file, found)) return `${file.path} was replaced by another file`;
    }
    return null;
  }

  /** Returns the highest folder that is missing, or the file itself. */
  #missingPath(path: string): string {
    const folder = dirname(path);
    if (path === this.#directory || !(statOf(folder) instanceof Error)) return path;
    return this.#missingPath(folder);
  }
}

function statOf(path: string): Finding {
  try {
    return statSync(path, { bigint: true });
  } catch (error) {
    return error as NodeJS.ErrnoException;
  }
}

/**
 * Some network disks change inodes. So if the file system stores the creation time of files, it must have changed too.
 */
const isOther = ({ inode, createdNs }: WatchedFile, found: BigIntStats): boolean =>
  found.ino !== inode && (found.birthtimeNs !== createdNs || createdNs === 0n);
