import { isUtf8 } from 'node:buffer';
import { kernel } from './kernel.ts';

const limits = {
  /** Longest part of a line that is held back until its end shows the encoding, in bytes. */
  undecodedLineBytes: 64 << 10,
} as const;

const CP_OEMCP = 1;

/** Decodes text in the OEM code page of this machine, such as 437, 850 or 932. Each new console begins with it. */
export function fromConsoleCodePage(bytes: Uint8Array): string {
  const wide = Buffer.alloc(bytes.length * 2);
  const units = kernel().MultiByteToWideChar(CP_OEMCP, 0, bytes, bytes.length, wide, bytes.length);
  return wide.toString('utf16le', 0, units * 2);
}

const LF = 0x0a;
const CR = 0x0d;
const LOOK_AHEAD_BYTES = 1_024;
const BYTE_ORDER_MARK = '\ufeff';

/**
 * Converts the output of programs to UTF-8. Most programs of Windows write in the console's code page, some in UTF-16
 * (`cmd /u`, `wmic`, `sfc`), and ported programs in UTF-8. One script may run all of them, so the encoding is
 * determined for each line.
 */
export class OutputDecoder {
  readonly #fromCodePage: (bytes: Uint8Array) => string;
  #pending: Buffer = Buffer.alloc(0);
  /** Whether the previous line was in UTF-16. */
  #wasWide = false;

  constructor(fromCodePage: (bytes: Uint8Array) => string) {
    this.#fromCodePage = fromCodePage;
  }

  /** Returns the lines that are complete now. */
  add(chunk: Uint8Array): Buffer {
    this.#pending = Buffer.concat([this.#pending, chunk]);
    return this.#decode(false);
  }

  /** Returns the rest of the output. */
  end(): Buffer {
    return this.#decode(true);
  }

  #decode(isEnd: boolean): Buffer {
    let text = '';
    while (this.#pending.length > 0) {
      const bytes = this.#pending;
      const isWide = this.#beginsWide(bytes);
      const lineBytes = isWide ? wideLineLength(bytes) : bytes.indexOf(LF) + 1;
      const length = lineBytes > 0 ? lineBytes : isEnd ? bytes.length : overlongLength(bytes, isWide);
      if (length === 0) break;
      const line = bytes.subarray(0, length);
      const decoded = isWide ? line.toString('utf16le') : isUtf8(line) ? line.toString() : this.#fromCodePage(line);
      text += decoded.startsWith(BYTE_ORDER_MARK) ? decoded.slice(1) : decoded;
      this.#pending = bytes.subarray(length);
      this.#wasWide = isWide;
    }
    return Buffer.from(text);
  }

  /** In UTF-16, the second byte of each ASCII character is zero, including that of a line break. */
  #beginsWide(bytes: Buffer): boolean {
    if (bytes[0] === 0xff && bytes[1] === 0xfe) return true;
    const lineFeed = bytes.indexOf(LF);
    if (lineFeed >= 0 && bytes[lineFeed - 1] === CR) return false;
    if (bytes[1] === 0) return true;
    if (lineFeed < 0) return this.#wasWide && (bytes.includes(0) || !isUtf8(bytes));
    if (lineFeed % 2 === 1) return false;
    if (bytes[lineFeed - 1] === 0 || bytes[lineFeed + 1] === 0) return true;
    // The byte of a line feed is also the first half of other characters, so the line may end later.
    const ahead = bytes.subarray(lineFeed, lineFeed + LOOK_AHEAD_BYTES);
    const restBytes = ahead.includes(0) ? wideLineLength(ahead) : 0;
    return restBytes > 0 && !ahead.subarray(0, restBytes).some((byte, at) => byte === LF && at % 2 === 1);
  }
}

/** Returns the length of the first line of UTF-16 text, in bytes. 0 if it is incomplete. */
function wideLineLength(bytes: Buffer): number {
  for (let at = 0; at + 1 < bytes.length; at += 2) if (bytes[at] === LF && bytes[at + 1] === 0) return at + 2;
  return 0;
}

/** Returns how many bytes of an incomplete line can't be held back. They don't end within a Unicode character. */
function overlongLength(bytes: Buffer, isWide: boolean): number {
  if (bytes.length <= limits.undecodedLineBytes) return 0;
  const end = limits.undecodedLineBytes;
  if (isWide) return (bytes.readUInt16LE(end - 2) & 0xfc00) === 0xd800 ? end - 2 : end;
  return [end, end - 1, end - 2, end - 3].find((at) => ((bytes[at] ?? 0) & 0xc0) !== 0x80) ?? end;
}
