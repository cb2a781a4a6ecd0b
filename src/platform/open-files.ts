import { closeSync, openSync, readFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { openFileLimits } from './limits.ts';

const limits = {
  /**
   * Number of file descriptors reserved for stores and jobs: a quarter of the process's limit, but within this range.
   */
  minReservedFiles: 256,
  maxReservedFiles: 4_096,
} as const;

/** Returns how many file descriptors this process may have open, including connections and pipes. Null if not known. */
export function openFileLimit(read = () => readFileSync('/proc/self/limits', 'latin1')): number | null {
  try {
    const [, soft] = /^Max open files +(\S+)/m.exec(read()) ?? [];
    return soft === undefined || !/^\d+$/.test(soft) ? null : Number(soft);
  } catch {
    return null;
  }
}

/** Returns the maximum number of API connections. It leaves enough file descriptors for stores and jobs. */
export function connectionLimit(openFiles: number | null): number {
  if (openFiles === null) return openFileLimits.connections;
  const forOthers = Math.min(Math.max(Math.floor(openFiles / 4), limits.minReservedFiles), limits.maxReservedFiles);
  return Math.min(openFileLimits.connections, Math.max(1, openFiles - forOthers));
}

/** Whether an error means that there are too many open files, in this process or in the whole system. */
export const isTooManyFiles = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && (error.code === 'EMFILE' || error.code === 'ENFILE');

/**
 * Reserves file descriptors for the journal, the stores and the process table. A new descriptor always gets the lowest
 * free number. So if a new descriptor has a high number, many files are open, regardless of which thread opened them.
 */
export class FileReserve {
  readonly #end: number;

  /** `kept`: number of descriptors to reserve. */
  constructor(kept: number, openFiles: number | null = openFileLimit()) {
    this.#end = (openFiles ?? Number.POSITIVE_INFINITY) - kept;
  }

  /** Whether this descriptor, which was just opened, belongs to the reserve. If so, the caller must close it again. */
  isTouchedBy(descriptor: number): boolean {
    return descriptor >= this.#end;
  }

  /**
   * Whether the next descriptor that is opened would belong to the reserve. To find out, this function opens a file,
   * which takes a few microseconds.
   */
  isTouched(): boolean {
    if (this.#end === Number.POSITIVE_INFINITY) return false;
    try {
      const descriptor = openSync(devNull, 'r');
      closeSync(descriptor);
      return this.isTouchedBy(descriptor);
    } catch (error) {
      return isTooManyFiles(error);
    }
  }
}
