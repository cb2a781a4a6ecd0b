import { assert } from '../common/assert.ts';
import { crc32c } from './crc32c.ts';
import { DecodeError, decodePlain, encodePlain } from './msgpack.ts';
import type { Shape } from './shapes.ts';

/**
 * Nodes exchange frames, which consist of a header and a body (see docs/internals/node-protocol.md). All numbers are in
 * big-endian order. The header is: magic (2 bytes), kind (1), flags (1), length (4), checksum of the body (4), checksum
 * of the previous 12 bytes (4).
 */
const MAGIC = 0xca52;
export const HEADER_BYTES = 16;
const SEALED = 1;

/**
 * The numbers that identify the kinds of frames. Existing numbers must never change, because nodes may run different
 * releases.
 */
export const frameKinds = { hello: 1, welcome: 2, refusal: 3, messages: 4, ping: 5 } as const;
export type FrameKind = keyof typeof frameKinds;
const kindNames = new Map<number, FrameKind>(
  Object.entries(frameKinds).map(([name, code]) => [code, name as FrameKind]),
);

export interface Frame {
  readonly kind: FrameKind;
  readonly isSealed: boolean;
  readonly header: Uint8Array;
  readonly body: Uint8Array;
}

/** Why a connection must be closed. */
export type FrameFault = 'foreign' | 'damaged' | 'oversized';

/**
 * Creates the header of a frame. For an encrypted frame, `body` is null: it needs no checksum, because it is
 * authenticated.
 */
export function frameHeader(kind: FrameKind, length: number, body: Uint8Array | null): Uint8Array {
  assert(length < 2 ** 32, 'a frame must be shorter than 4 GiB');
  const header = new Uint8Array(HEADER_BYTES);
  const view = new DataView(header.buffer);
  view.setUint16(0, MAGIC);
  view.setUint8(2, frameKinds[kind]);
  view.setUint8(3, body === null ? SEALED : 0);
  view.setUint32(4, length);
  view.setUint32(8, body === null ? 0 : crc32c(body));
  view.setUint32(12, crc32c(header.subarray(0, 12)));
  return header;
}

export function encodePlainFrame(kind: FrameKind, body: Uint8Array): Uint8Array {
  return join([frameHeader(kind, body.length, body), body]);
}

/** Splits received bytes into frames. After an invalid frame, no more frames can be read. */
export class FrameReader {
  /** Maximum size of a body. If the header announces a larger one, the frame is refused before its body has arrived. */
  maxBodyBytes: number;
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #header: { readonly kind: FrameKind; readonly isSealed: boolean; readonly bytes: Uint8Array } | null = null;
  #bodyBytes = 0;
  #bodyChecksum = 0;

  constructor(longestBytes: number) {
    this.maxBodyBytes = longestBytes;
  }

  add(piece: Uint8Array): void {
    if (piece.length === 0) return;
    this.#pieces.push(piece);
    this.#bytes += piece.length;
  }

  /** Returns the next frame. Returns null if it has not arrived completely yet. */
  next(): Frame | FrameFault | null {
    if (this.#header === null) {
      if (this.#bytes < HEADER_BYTES) return null;
      const fault = this.#readHeader(this.#take(HEADER_BYTES));
      if (fault !== null) return fault;
    }
    if (this.#header === null || this.#bytes < this.#bodyBytes) return null;
    const { kind, isSealed, bytes: header } = this.#header;
    const body = this.#take(this.#bodyBytes);
    this.#header = null;
    if (!isSealed && crc32c(body) !== this.#bodyChecksum) return 'damaged';
    return { kind, isSealed, header, body };
  }

  #readHeader(bytes: Uint8Array): FrameFault | null {
    const view = new DataView(bytes.buffer, bytes.byteOffset, HEADER_BYTES);
    if (view.getUint16(0) !== MAGIC) return 'foreign';
    if (view.getUint32(12) !== crc32c(bytes.subarray(0, 12))) return 'damaged';
    const kind = kindNames.get(view.getUint8(2));
    const flags = view.getUint8(3);
    if (kind === undefined || (flags & ~SEALED) !== 0) return 'foreign';
    this.#bodyBytes = view.getUint32(4);
    if (this.#bodyBytes > this.maxBodyBytes) return 'oversized';
    this.#bodyChecksum = view.getUint32(8);
    this.#header = { kind, isSealed: flags === SEALED, bytes };
    return null;
  }

  #take(count: number): Uint8Array {
    this.#bytes -= count;
    const [first] = this.#pieces;
    if (first !== undefined && first.length > count) {
      this.#pieces[0] = first.subarray(count);
      return first.subarray(0, count);
    }
    const taken: Uint8Array[] = [];
    let missing = count;
    let pieces = 0;
    while (missing > 0) {
      const piece = this.#pieces[pieces];
      assert(piece !== undefined, 'more bytes were read than received');
      taken.push(piece.subarray(0, missing));
      missing -= Math.min(missing, piece.length);
      pieces += 1;
    }
    const last = taken.at(-1);
    const rest = this.#pieces[pieces - 1]?.subarray(last?.length ?? 0);
    this.#pieces.splice(0, pieces, ...(rest === undefined || rest.length === 0 ? [] : [rest]));
    return taken.length === 1 && last !== undefined ? last : join(taken);
  }
}

/**
 * Combines messages into one body. Each message is preceded by its length, so that a receiver can skip messages that it
 * doesn't know.
 */
export function joinMessages(messages: readonly Uint8Array[]): Uint8Array {
  const pieces = messages.flatMap((message) => {
    const length = new Uint8Array(4);
    new DataView(length.buffer).setUint32(0, message.length);
    return [length, message];
  });
  return join(pieces);
}

/** Splits a body into messages. Returns null if it is not a valid list. */
export function splitMessages(body: Uint8Array): Uint8Array[] | null {
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const messages: Uint8Array[] = [];
  for (let at = 0; at < body.length; ) {
    if (at + 4 > body.length) return null;
    const end = at + 4 + view.getUint32(at);
    if (end > body.length) return null;
    messages.push(body.subarray(at + 4, end));
    at = end;
  }
  return messages;
}

export function join(pieces: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    joined.set(piece, at);
    at += piece.length;
  }
  return joined;
}

interface BodyCodec<Value> {
  encode(value: Value): Uint8Array;
  /** Decodes the body of a frame. Returns null if it is invalid. */
  decode(body: Uint8Array): Value | null;
}

/** Creates the codec for the body of a frame. */
export const bodyCodec = <Value>(shape: Shape<Value>): BodyCodec<Value> => ({
  encode: (value) => encodePlain(shape.write(value, '')),
  decode: (body) => {
    try {
      return shape.read(decodePlain(body), '');
    } catch (error) {
      if (error instanceof DecodeError) return null;
      throw error;
    }
  },
});
