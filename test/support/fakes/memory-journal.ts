import type { Done, JournalFile } from '../../../actors/executor/journal.ts';

/** The file of a journal in memory. Flushes and replacements end when the test calls `settle`. */
export class MemoryJournalFile implements JournalFile {
  slackBytes = 1_000;
  content: Uint8Array = new Uint8Array(0);
  /** The part of the content that would survive a power failure. */
  flushedBytes = 0;
  flushes = 0;
  /** While one of these is set, the operation fails with it. */
  failures: { append?: Error; flush?: Error; replace?: Error } = {};
  #pending: (() => void) | null = null;

  read(): Uint8Array {
    return this.content.slice();
  }

  truncate(bytes: number): void {
    this.content = this.content.slice(0, bytes);
  }

  append(bytes: Uint8Array): void {
    if (this.failures.append !== undefined) throw this.failures.append;
    this.content = new Uint8Array(Buffer.concat([this.content, bytes]));
  }

  flush(done: Done): void {
    const { length } = this.content;
    this.#begin('flush', done, () => {
      this.flushedBytes = length;
    });
  }

  replace(bytes: Uint8Array, done: Done): void {
    const { length } = this.content;
    this.#begin('replace', done, () => {
      this.content = new Uint8Array(Buffer.concat([bytes, this.content.subarray(length)]));
      this.flushedBytes = bytes.length;
    });
  }

  close(): void {}

  /** Completes the current operation, and all that follow from it. */
  settle(): void {
    for (let pending = this.#pending; pending !== null; pending = this.#pending) {
      this.#pending = null;
      pending();
    }
  }

  /** Abandons the current operation, as the end of the process does. */
  crash(): void {
    this.#pending = null;
  }

  #begin(operation: 'flush' | 'replace', done: Done, complete: () => void): void {
    if (this.#pending !== null) throw new Error('only one flush may be in progress');
    this.flushes += 1;
    this.#pending = () => {
      const error = this.failures[operation] ?? null;
      if (error === null) complete();
      done(error);
    };
  }
}
