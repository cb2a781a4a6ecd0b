/** The result for data that needs a complete decoder: maps, extensions, and everything that is invalid. */
export const UNSUPPORTED: unique symbol = Symbol('unsupported');

/** Data from other nodes must not overflow the stack. */
const MAX_DEPTH = 32;
/** Names and codes recur in each record. Finding one of them again is faster than creating it. */
const MAX_CACHED_TEXT_BYTES = 24;
const CACHED_TEXTS = 1_024;
const MAX_COPIED_TEXT_BYTES = 256;

const NO_BYTES = new Uint8Array(0);

/**
 * Decodes the part of MessagePack that records and commands use. They are so small that a general decoder spends most of
 * its time on preparations, and on creating short texts.
 */
export class TupleDecoder {
  readonly #decodeText: (encoded: Uint8Array) => unknown;
  readonly #texts = new Array<string>(CACHED_TEXTS).fill('');
  readonly #eightBytes = new DataView(new ArrayBuffer(8));
  /** Created when it is needed, because browsers load this file, and have no `Buffer`. */
  #copiedText: Buffer | undefined;
  #bytes: Uint8Array = NO_BYTES;
  #at = 0;

  /** `decodeText` gets the texts that are long or aren't ASCII, with their headers. */
  constructor(decodeText: (encoded: Uint8Array) => unknown) {
    this.#decodeText = decodeText;
  }

  decode(bytes: Uint8Array): unknown {
    this.#bytes = bytes;
    this.#at = 0;
    const value = this.#value(0);
    this.#bytes = NO_BYTES;
    return this.#at === bytes.length ? value : UNSUPPORTED;
  }

  #value(depth: number): unknown {
    const start = this.#at;
    const type = this.#bytes[start];
    if (type === undefined) return UNSUPPORTED;
    this.#at = start + 1;
    if (type < 0x80) return type;
    if (type < 0x90) return UNSUPPORTED;
    if (type < 0xa0) return this.#tuple(type - 0x90, depth);
    if (type < 0xc0) return this.#text(type - 0xa0, start);
    if (type >= 0xe0) return type - 0x100;
    switch (type) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return this.#view(this.#unsigned(1 << (type - 0xc4)));
      case 0xcb:
        return this.#long().getFloat64(0);
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#unsigned(1 << (type - 0xcc));
      case 0xcf:
        return this.#long().getBigUint64(0);
      case 0xd0:
      case 0xd1:
      case 0xd2:
        return this.#signed(1 << (type - 0xd0));
      case 0xd3:
        return this.#long().getBigInt64(0);
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#text(this.#unsigned(1 << (type - 0xd9)), start);
      case 0xdc:
      case 0xdd:
        return this.#tuple(this.#unsigned(2 << (type - 0xdc)), depth);
      default:
        return UNSUPPORTED;
    }
  }

  #tuple(length: number, depth: number): unknown {
    if (depth === MAX_DEPTH || length > this.#bytes.length - this.#at) return UNSUPPORTED;
    const items = new Array<unknown>(length);
    for (let index = 0; index < length; index += 1) {
      const item = this.#value(depth + 1);
      if (item === UNSUPPORTED) return UNSUPPORTED;
      items[index] = item;
    }
    return items;
  }

  #text(length: number, start: number): unknown {
    if (length === 0) return '';
    const bytes = this.#bytes;
    const from = this.#at;
    this.#at = from + length;
    if (this.#at > bytes.length) return UNSUPPORTED;
    const text = length <= MAX_CACHED_TEXT_BYTES ? this.#cachedAscii(from, length) : this.#ascii(from, length);
    return text ?? this.#decodeText(bytes.subarray(start, this.#at));
  }

  #cachedAscii(from: number, length: number): string | null {
    const bytes = this.#bytes;
    let slot = length;
    for (let index = 0; index < length; index += 1)
      slot = (slot * 37 + (bytes[from + index] ?? 0)) & (CACHED_TEXTS - 1);
    const cached = this.#texts[slot] ?? '';
    let isSame = cached.length === length;
    for (let index = 0; isSame && index < length; index += 1) isSame = cached.charCodeAt(index) === bytes[from + index];
    if (isSame) return cached;
    const text = this.#ascii(from, length);
    this.#texts[slot] = text ?? '';
    return text;
  }

  /** Copying a short text is faster than creating a view of it. */
  #ascii(from: number, length: number): string | null {
    if (length > MAX_COPIED_TEXT_BYTES) return null;
    this.#copiedText ??= Buffer.alloc(MAX_COPIED_TEXT_BYTES);
    const copy = this.#copiedText;
    const bytes = this.#bytes;
    for (let index = 0; index < length; index += 1) {
      const byte = bytes[from + index] ?? 0;
      if (byte > 0x7f) return null;
      copy[index] = byte;
    }
    return copy.toString('latin1', 0, length);
  }

  #view(length: number): Uint8Array {
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  #long(): DataView {
    for (let index = 0; index < 8; index += 1) this.#eightBytes.setUint8(index, this.#bytes[this.#at + index] ?? 0);
    this.#at += 8;
    return this.#eightBytes;
  }

  /** May read beyond the end, which `decode` notices. */
  #unsigned(length: number): number {
    let value = 0;
    for (let index = 0; index < length; index += 1) value = (value << 8) | (this.#bytes[this.#at + index] ?? 0);
    this.#at += length;
    return value >>> 0;
  }

  #signed(length: number): number {
    const unusedBits = 32 - 8 * length;
    return (this.#unsigned(length) << unusedBits) >> unusedBits;
  }
}
