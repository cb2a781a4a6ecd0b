import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Records the attempts that another process has told to end while their node was dead or frozen. Their exit codes don't
 * show it, because a program may handle the signal and exit with 0.
 */
export class StopNotes {
  readonly #folder: string;

  constructor(dataDirectory: string) {
    this.#folder = join(dataDirectory, 'stopped');
  }

  /** Returns false if the note can't be written, for example because the disk is full. */
  add(id: string): boolean {
    try {
      mkdirSync(this.#folder, { recursive: true });
      writeFileSync(this.#pathOf(id), '');
      return true;
    } catch {
      return false;
    }
  }

  has(id: string): boolean {
    return existsSync(this.#pathOf(id));
  }

  /** Deletes the notes of all other attempts. */
  retain(ids: readonly string[]): void {
    const retained = new Set(ids.map((id) => encodeURIComponent(id)));
    try {
      for (const name of readdirSync(this.#folder)) if (!retained.has(name)) rmSync(join(this.#folder, name));
    } catch {
      // Usually, the folder doesn't exist. A note that is left has no effect, because IDs are never used again.
    }
  }

  #pathOf(id: string): string {
    return join(this.#folder, encodeURIComponent(id));
  }
}
