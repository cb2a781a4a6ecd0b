import type { AppendFiles } from '../../../src/store/port.ts';

/** Files in memory. Like files on a disk, they remain when the actor that wrote them ends. */
export class MemoryFiles implements AppendFiles {
  readonly #files = new Map<number, Uint8Array>();
  /** If set, appends throw this error and write nothing. */
  failure: Error | null = null;

  numbers(): readonly number[] {
    return [...this.#files.keys()].sort((a, b) => a - b);
  }

  read(number: number): Uint8Array {
    return this.#files.get(number)?.slice() ?? new Uint8Array();
  }

  append(number: number, bytes: Uint8Array): void {
    if (this.failure !== null) throw this.failure;
    this.replace(number, Buffer.concat([this.read(number), bytes]));
  }

  /** Replaces the contents of a file, for example to simulate damage. */
  replace(number: number, bytes: Uint8Array): void {
    this.#files.set(number, new Uint8Array(bytes));
  }

  remove(number: number): void {
    this.#files.delete(number);
  }

  close(): void {}
}
