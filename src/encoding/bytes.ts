/** Returns the length of the UTF-8 sequence at `at`, or 0 if it is invalid. */
export function sequenceLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0;
  if (first < 0x80) return 1;
  const length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || at + length > bytes.length) return 0;
  const second = bytes[at + 1] ?? 0;
  const least = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const most = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  if (second < least || second > most) return 0;
  for (let index = 2; index < length; index += 1) {
    const byte = bytes[at + index] ?? 0;
    if (byte < 0x80 || byte > 0xbf) return 0;
  }
  return length;
}

export const sameBytes = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, at) => byte === b[at]);

/**
 * Compares strings by their UTF-8 bytes, which is the order of code points. JavaScript's own comparison uses UTF-16,
 * which has a different order.
 */
export function compareBytewise(a: string, b: string): number {
  const shared = Math.min(a.length, b.length);
  for (let index = 0; index < shared; index += 1) {
    const left = a.charCodeAt(index);
    const right = b.charCodeAt(index);
    if (left !== right) return rank(left) - rank(right);
  }
  return a.length - b.length;
}

/**
 * Returns the keys of a map, sorted by their UTF-8 bytes. It first checks whether they are already sorted, because that
 * is common and faster than sorting.
 */
export function sortedKeys(map: Readonly<Record<string, unknown>>): string[] {
  const keys = Object.keys(map);
  for (let index = 1; index < keys.length; index += 1) {
    if (compareBytewise(keys[index - 1] ?? '', keys[index] ?? '') > 0) return keys.sort(compareBytewise);
  }
  return keys;
}

/** Surrogates represent code points above all others in UTF-16, so they must sort last. */
function rank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit;
}

const paddingCode = '='.charCodeAt(0);
const isNewline = (code: number | undefined): boolean => code === 10 || code === 13;

const digitCodes = new Set(
  new TextEncoder().encode('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'),
);

export type Base64 = { readonly ok: true; readonly bytes: Uint8Array } | { readonly ok: false; readonly error: string };

/**
 * Decodes standard base64 with padding. Line breaks are ignored. It rejects the same input as Go, with the same error
 * messages.
 */
export function decodeBase64(text: string): Base64 {
  const input = Buffer.from(text);
  const offset = offsetOfError(input);
  if (offset !== null) return { ok: false, error: `illegal base64 data at input byte ${offset}` };
  return { ok: true, bytes: Buffer.from(text, 'base64') };
}

/**
 * Returns the position that Go's error message would contain, or null if the text is valid. Go's decoder processes
 * groups of four characters, which determines where it detects an error.
 */
function offsetOfError(input: Uint8Array): number | null {
  let inGroup = 0;
  for (let at = 0; at < input.length; at += 1) {
    const code = input[at];
    if (code === undefined || isNewline(code)) continue;
    if (digitCodes.has(code)) inGroup = (inGroup + 1) % 4;
    else return code === paddingCode ? offsetOfPaddingError(input, at, inGroup) : at;
  }
  return inGroup === 0 ? null : input.length - inGroup;
}

/**
 * Checks the padding. `at` is the position of the first padding character, `inGroup` the number of characters before it
 * in its group. Nothing may follow the padding.
 */
function offsetOfPaddingError(input: Uint8Array, at: number, inGroup: number): number | null {
  if (inGroup < 2) return at;
  let next = at + 1;
  if (inGroup === 2) {
    while (isNewline(input[next])) next += 1;
    if (next === input.length) return next;
    if (input[next] !== paddingCode) return next - 1;
    next += 1;
  }
  while (isNewline(input[next])) next += 1;
  return next < input.length ? next : null;
}
