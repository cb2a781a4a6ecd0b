import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bodyCodec } from '../../../src/encoding/frames.ts';
import { flushDirectorySync } from '../../../src/platform/flush-directory.ts';
import type { ResultStore } from './keeper.ts';
import { type StoredResult, storedResult } from './messages.ts';

const codec = bodyCodec(storedResult);
const RESULT = '.result';

/** The results that no node has taken, in the folder of their keeper. Each has its own file. */
export class ResultFiles implements ResultStore {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  write(result: StoredResult): boolean {
    const path = this.#pathOf(result.facts.id);
    try {
      writeFileSync(`${path}.new`, codec.encode(result), { mode: 0o600, flush: true });
      renameSync(`${path}.new`, path);
      flushDirectorySync(this.#folder);
      return true;
    } catch {
      // The disk is full, or the data directory was deleted. The keeper still has the result in memory.
      return false;
    }
  }

  delete(id: string): void {
    try {
      rmSync(this.#pathOf(id));
    } catch {
      // A node ignores a result that is already in its journal.
    }
  }

  get isEmpty(): boolean {
    return this.#names().length === 0;
  }

  /** Leaves out files that are damaged or can't be read. Their attempts are recorded as lost. */
  readAll(): readonly StoredResult[] {
    return this.#names().flatMap((name) => {
      try {
        return codec.decode(readFileSync(join(this.#folder, name))) ?? [];
      } catch {
        return [];
      }
    });
  }

  #names(): readonly string[] {
    try {
      return readdirSync(this.#folder).filter((name) => name.endsWith(RESULT));
    } catch {
      return [];
    }
  }

  #pathOf(id: string): string {
    return join(this.#folder, `${encodeURIComponent(id)}${RESULT}`);
  }
}
