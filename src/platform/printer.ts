import { write, writeSync } from 'node:fs';

export const limits = {
  /** Maximum size of log lines that wait for a blocked terminal, disk or pipe, and the pause after a write error. */
  maxPendingLogBytes: 8 << 20,
  printRetryMs: 1_000,
} as const;

/** Error codes of a write to a full pipe. */
const busyCodes: ReadonlySet<unknown> = new Set(['EAGAIN', 'EBUSY']);
const BUSY_PAUSE_MS = 100;
/** Maximum number of attempts for a synchronous write, and the pause between two attempts in ms. */
const TRIES_AT_ONCE = 1_000;
const PAUSE_AT_ONCE_MS = 1;
const LINE_END = 10;

export interface PrinterOptions {
  /**
   * Returns a line that reports how many lines were lost before it. The line must end with a newline. `code` is the
   * error code, or null if lines were lost because too many were waiting.
   */
  readonly formatLostLines: (lines: number, code: string | null) => string;
  readonly monoNowMs?: () => number;
}

/**
 * Writes lines to a file descriptor that may stop accepting data, such as a closed terminal, a full disk or a pipe
 * without a reader. It never blocks or throws. Lines that can't be written are dropped. After a pause, the printer
 * tries again, and first reports how many lines were lost.
 */
export class Printer {
  readonly #descriptor: number;
  readonly #tellLost: PrinterOptions['formatLostLines'];
  readonly #monoNowMs: () => number;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #isWriting = false;
  /**
   * Number of lost lines that haven't been reported, and how many of them are included in the report that is currently
   * being written.
   */
  #lost = 0;
  #reporting = 0;
  #code: string | null = null;
  #retryAtMs = 0;
  /** Whether the last write ended in the middle of a line. */
  #isInLine = false;

  constructor(descriptor: number, { formatLostLines, monoNowMs = () => performance.now() }: PrinterOptions) {
    this.#descriptor = descriptor;
    this.#tellLost = formatLostLines;
    this.#monoNowMs = monoNowMs;
  }

  /** `lines` must consist of complete lines. The buffer must not be modified afterwards. */
  print(lines: Uint8Array): void {
    const isDropping = this.#lost > 0 && this.#reporting === 0;
    const mustWait = isDropping && (this.#isWriting || this.#monoNowMs() < this.#retryAtMs);
    const isFull = this.#waitingBytes > 0 && this.#waitingBytes + lines.length > limits.maxPendingLogBytes;
    if (mustWait || isFull) {
      this.#lost += linesIn(lines);
      return;
    }
    this.#waiting.push(lines);
    this.#waitingBytes += lines.length;
    if (this.#isWriting) return;
    if (isDropping) this.#reportLost();
    else this.#writeWaiting();
  }

  /** Writes all waiting lines synchronously, as far as possible. A write that is already in progress may end later. */
  flush(): void {
    const bytes = this.#takeWaiting();
    const { written, error } = writeSynchronously(this.#descriptor, bytes);
    this.#wrote(bytes, written);
    if (error !== null) this.#failed(bytes.subarray(written), error);
  }

  /**
   * Reports lost lines. The report is written separately from other lines, so that it doesn't count as a lost line
   * itself if writing it fails.
   */
  #reportLost(): void {
    this.#reporting = this.#lost;
    const line = this.#tellLost(this.#lost, this.#code);
    this.#write(Buffer.from(this.#isInLine ? `\n${line}` : line));
  }

  #writeWaiting(): void {
    if (this.#waitingBytes > 0) this.#write(this.#takeWaiting());
  }

  #takeWaiting(): Uint8Array {
    const bytes = Buffer.concat(this.#waiting);
    this.#waiting = [];
    this.#waitingBytes = 0;
    return bytes;
  }

  #write(bytes: Uint8Array): void {
    this.#isWriting = true;
    write(this.#descriptor, bytes, (error, written) => {
      if (error !== null && busyCodes.has(error.code)) {
        setTimeout(() => this.#write(bytes), BUSY_PAUSE_MS).unref();
        return;
      }
      if (error === null) this.#wrote(bytes, written);
      if (error === null && written < bytes.length) {
        this.#write(bytes.subarray(written));
        return;
      }
      const reported = this.#reporting;
      this.#reporting = 0;
      this.#isWriting = false;
      if (error !== null) {
        this.#failed(reported > 0 ? new Uint8Array(0) : bytes, error);
        return;
      }
      this.#lost -= reported;
      if (this.#lost === 0) this.#code = null;
      this.#writeWaiting();
    });
  }

  #wrote(bytes: Uint8Array, written: number): void {
    if (written > 0) this.#isInLine = bytes[written - 1] !== LINE_END;
  }

  #failed(rest: Uint8Array, error: NodeJS.ErrnoException): void {
    this.#lost += linesIn(rest) + linesIn(this.#takeWaiting());
    this.#code = error.code ?? error.message;
    this.#retryAtMs = this.#monoNowMs() + limits.printRetryMs;
  }
}

/** Writes synchronously and returns how many bytes were written. */
export function writeSynchronously(
  descriptor: number,
  bytes: Uint8Array,
): { readonly written: number; readonly error: NodeJS.ErrnoException | null } {
  let written = 0;
  let tries = 0;
  while (written < bytes.length) {
    try {
      written += writeSync(descriptor, bytes, written);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      tries += 1;
      if (!('code' in error && busyCodes.has(error.code)) || tries === TRIES_AT_ONCE) return { written, error };
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_AT_ONCE_MS);
    }
  }
  return { written, error: null };
}

function linesIn(bytes: Uint8Array): number {
  let lines = 0;
  for (let at = bytes.indexOf(LINE_END); at !== -1; at = bytes.indexOf(LINE_END, at + 1)) lines += 1;
  return lines;
}
