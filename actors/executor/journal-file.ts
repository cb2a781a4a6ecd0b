import {
  closeSync,
  constants,
  existsSync,
  fdatasync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  write,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { flushDirectory } from '../../src/platform/flush-directory.ts';
import { isTooManyFiles } from '../../src/platform/open-files.ts';
import { StoreFull } from '../../src/store/port.ts';
import { type Done, type JournalFile, JournalInUse } from './journal.ts';

export const limits = {
  /** Obsolete bytes in the journal beyond which it is rewritten, if they are also more than half of the file. */
  journalSlackBytes: 4 << 20,
  /** Disk space that is set aside for rewriting the journal. Without it, a full disk could never be freed. */
  journalReserveBytes: 256 << 10,
} as const;

const writeAt = promisify(write);
const flushData = promisify(fdatasync);

/** The errors with which Windows refuses to open or replace a file that another process has opened, such as a virus scanner. */
const inUseCodes: ReadonlySet<unknown> = new Set(['EPERM', 'EACCES', 'EBUSY']);

interface OpenFile {
  readonly descriptor: number;
  bytes: number;
}

/** The journal on a real disk. Its successor is written to `PATH.next`, which until then only reserves space. */
export class DiskJournalFile implements JournalFile {
  readonly slackBytes = limits.journalSlackBytes;
  readonly #path: string;
  readonly #nextPath: string;
  readonly #rename: typeof renameSync;
  #current: OpenFile | null = null;
  /** What was appended since `replace` was called. Null if the file isn't being replaced. */
  #appended: Uint8Array[] | null = null;
  /** Whether the directory must still be flushed, so that the last rename survives a crash of the machine. */
  #isRenamed = false;

  /** Tests replace `rename`. */
  constructor(path: string, rename = renameSync) {
    this.#path = path;
    this.#nextPath = `${path}.next`;
    this.#rename = rename;
  }

  read(): Uint8Array {
    try {
      return readFileSync(this.#path);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return new Uint8Array(0);
      throw error;
    }
  }

  truncate(bytes: number): void {
    const file = this.#open();
    ftruncateSync(file.descriptor, bytes);
    file.bytes = bytes;
  }

  append(bytes: Uint8Array): void {
    try {
      appendTo(this.#open(), bytes);
    } catch (error) {
      throw explained(error);
    }
    this.#appended?.push(bytes);
  }

  flush(done: Done): void {
    report(this.#flush(), done);
  }

  replace(bytes: Uint8Array, done: Done): void {
    report(this.#replace(bytes), done);
  }

  close(): void {
    if (this.#current !== null) closeSync(this.#current.descriptor);
    this.#current = null;
  }

  async #flush(): Promise<void> {
    const { descriptor } = this.#open();
    await flushData(descriptor).catch((cause: Error) => {
      // Even if only space is lacking, the kernel may have dropped the data. So this must not become `StoreFull`.
      throw new Error(cause.message, { cause });
    });
    if (fstatSync(descriptor).nlink === 0) throw new Error(`${this.#path} was deleted or replaced`);
    if (!this.#isRenamed) return;
    try {
      await flushDirectory(dirname(this.#path));
      this.#isRenamed = false;
    } catch (error) {
      // Running jobs may have taken all file descriptors. The next flush tries again.
      if (!isTooManyFiles(error)) throw new Error(String(error), { cause: error });
    }
  }

  async #replace(bytes: Uint8Array): Promise<void> {
    // A folder that disappears while the file is open must be noticed, and not be created again.
    if (this.#current === null) mkdirSync(dirname(this.#path), { recursive: true, mode: 0o750 });
    const next: OpenFile = { descriptor: this.#openNext(), bytes: 0 };
    const appended: Uint8Array[] = [];
    this.#appended = appended;
    try {
      while (next.bytes < bytes.length) {
        const { bytesWritten } = await writeAt(
          next.descriptor,
          bytes,
          next.bytes,
          bytes.length - next.bytes,
          next.bytes,
        );
        next.bytes += bytesWritten;
      }
      ftruncateSync(next.descriptor, next.bytes);
      await flushData(next.descriptor);
      for (const frame of appended) appendTo(next, frame);
      this.#switchTo(next);
    } catch (error) {
      closeSync(next.descriptor);
      throw error;
    } finally {
      this.#appended = null;
      this.#reserve();
    }
    await this.#flush();
  }

  #switchTo(next: OpenFile): void {
    // Windows can rename an open file, but not replace one.
    this.close();
    unlessInUse(this.#nextPath, () => this.#rename(this.#nextPath, this.#path));
    this.#current = next;
    this.#isRenamed = true;
    try {
      fstatSync(next.descriptor);
    } catch {
      // On drives of Windows in WSL 2 and Docker Desktop, a descriptor still refers to the old name of its file. So the
      // file is opened again.
      this.close();
    }
  }

  #reserve(): void {
    let descriptor: number | null = null;
    try {
      descriptor = this.#openNext();
      ftruncateSync(descriptor, Math.min(fstatSync(descriptor).size, limits.journalReserveBytes));
      writeSync(descriptor, new Uint8Array(limits.journalReserveBytes));
    } catch {
      // The journal also works without a reserve, and the next `replace` tries again.
    } finally {
      if (descriptor !== null) closeSync(descriptor);
    }
  }

  /** Opens the successor with its reserved bytes. If it were truncated first, another process could take that space. */
  #openNext(): number {
    return unlessInUse(this.#nextPath, () => openSync(this.#nextPath, constants.O_RDWR | constants.O_CREAT, 0o600));
  }

  /** Opens the file for writes at any position, because Windows can't truncate a file that was opened for appending. */
  #open(): OpenFile {
    if (this.#current !== null) return this.#current;
    const descriptor = unlessInUse(this.#path, () => openSync(this.#path, 'r+'));
    this.#current = { descriptor, bytes: fstatSync(descriptor).size };
    return this.#current;
  }
}

/** Throws `JournalInUse` if the access fails because another process may have opened the file. */
function unlessInUse<Result>(path: string, access: () => Result): Result {
  try {
    return access();
  } catch (cause) {
    if (!inUseCodes.has(codeOf(cause)) || !existsSync(path)) throw cause;
    const message = `another program, such as a virus scanner, seems to use the journal (${String(cause)})`;
    throw new JournalInUse(message, { cause });
  }
}

function appendTo(file: OpenFile, bytes: Uint8Array): void {
  let written = 0;
  try {
    // If the disk becomes full, one call writes only a part of the bytes, and the next call fails.
    while (written < bytes.length)
      written += writeSync(file.descriptor, bytes, written, bytes.length - written, file.bytes + written);
  } catch (error) {
    if (written > 0) ftruncateSync(file.descriptor, file.bytes);
    throw error;
  }
  file.bytes += written;
}

/** Calls `done` when `work` has ended. A lack of space or of file descriptors is reported as `StoreFull`. */
export function report(work: Promise<void>, done: Done): void {
  work.then(
    () => done(null),
    (error: unknown) => done(explained(error)),
  );
}

function explained(error: unknown): Error {
  if (isTooManyFiles(error)) return new StoreFull('too many open files', { cause: error, lacks: 'files' });
  if (codeOf(error) === 'ENOSPC' || codeOf(error) === 'EDQUOT')
    return new StoreFull('the disk is full', { cause: error });
  return error instanceof Error ? error : new Error(String(error));
}

const codeOf = (error: unknown): unknown => (error instanceof Error && 'code' in error ? error.code : null);
