import { isUtf8 } from 'node:buffer';
import { sequenceLength, sortedKeys } from './bytes.ts';

/**
 * Matches strings that need no escaping. This is true for most strings in jobs, and makes writing them four times as
 * fast.
 */
const plain = /^[ !#-%'-;=?-[\]-~]*$/;
/**
 * Characters that Go's encoding/json escapes but JSON.stringify doesn't. Go does this so that the text can safely be
 * embedded in HTML and JavaScript.
 */
const unsafe = /[<>&\u2028\u2029]/g;
const escapedUnsafe = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Formats a string as JSON in the same way as Go. */
export const jsonString = (text: string): string =>
  plain.test(text) ? `"${text}"` : JSON.stringify(text).replace(unsafe, escapedUnsafe);

/**
 * Formats a value as compact JSON, with Go's escaping. Properties that are undefined are omitted. Unlike
 * `JSON.stringify`, it writes a bigint as a number with all its digits, and bytes as a string.
 */
export function jsonText(value: unknown): string {
  if (typeof value === 'string') return jsonString(value);
  if (typeof value === 'bigint' || typeof value === 'boolean' || Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null) return 'null';
  if (Array.isArray(value)) return `[${[...value].map(jsonText).join(',')}]`;
  if (value instanceof Uint8Array) return jsonBytes(value);
  let properties = '';
  for (const key in value) {
    const one = value[key as keyof typeof value];
    if (one !== undefined) properties += `${properties === '' ? '' : ','}${jsonString(key)}:${jsonText(one)}`;
  }
  return `{${properties}}`;
}

/** Adds properties to the end of a JSON object that isn't empty, without parsing it. */
export function withProperties(json: string, properties: object): string {
  const added = jsonText(properties);
  return added === '{}' ? json : `${json.slice(0, -1)},${added.slice(1)}`;
}

/** Returns a map whose keys are sorted bytewise, as in Go. */
export const sortedMap = <Value>(map: Readonly<Record<string, Value>>): Readonly<Record<string, Value>> =>
  Object.fromEntries(sortedKeys(map).map((key) => [key, map[key] as Value]));

/**
 * Unicode noncharacters, which should never occur in a text. If the text contains invalid bytes, they are temporarily
 * replaced with one of these characters that the text doesn't contain.
 */
const marks = Array.from({ length: 32 }, (_, at) => String.fromCharCode(0xfdd0 + at));

/** Like `jsonString`, for bytes that may not be valid UTF-8. Each invalid byte is written as `\ufffd`. */
export function jsonBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (isUtf8(buffer)) return jsonString(buffer.toString('utf8'));
  const mark = marks.find((each) => !buffer.includes(each)) ?? '\ufffd';
  return jsonString(markBadBytes(buffer, Buffer.from(mark)).toString('utf8')).replaceAll(mark, '\\ufffd');
}

/**
 * Replaces each invalid byte with `mark`. This is done in a single pass, because creating a string for each part
 * between two invalid bytes would take seconds for 1 MB of binary data.
 */
function markBadBytes(buffer: Buffer, mark: Buffer): Buffer {
  const marked = Buffer.allocUnsafe(buffer.length * mark.length);
  let end = 0;
  for (let at = 0; at < buffer.length; ) {
    const length = sequenceLength(buffer, at);
    const [source, from, to] = length === 0 ? [mark, 0, mark.length] : [buffer, at, at + length];
    for (let index = from; index < to; index += 1) {
      marked[end] = source[index] ?? 0;
      end += 1;
    }
    at += Math.max(length, 1);
  }
  return marked.subarray(0, end);
}

/** Formats a map as JSON. Its keys are sorted bytewise, as in Go. Null becomes `null`. */
export function jsonMap<Value>(map: Readonly<Record<string, Value>> | null, write: (value: Value) => string): string {
  if (map === null) return 'null';
  let members = '';
  for (const key of sortedKeys(map)) {
    const value = map[key];
    if (value === undefined) continue;
    members += `${members === '' ? '' : ','}${jsonString(key)}:${write(value)}`;
  }
  return `{${members}}`;
}

export const jsonStringMap = (map: Readonly<Record<string, string>> | null): string => jsonMap(map, jsonString);

export const jsonStrings = (list: readonly string[] | null): string =>
  list === null ? 'null' : `[${list.map(jsonString).join(',')}]`;

const INDENT = '    ';

/** Indents compact JSON like Go, with four spaces. Empty objects and arrays remain on one line. */
export function indentJson(compact: string): string {
  const pieces: string[] = [];
  let depth = 0;
  let from = 0;
  const flush = (to: number): void => {
    pieces.push(compact.slice(from, to));
    from = to;
  };
  const newLine = (): number => pieces.push('\n', INDENT.repeat(depth));
  for (let at = 0; at < compact.length; at += 1) {
    const character = compact[at];
    if (character === '"') {
      at = endOfString(compact, at);
    } else if (character === '{' || character === '[') {
      flush(at + 1);
      const next = compact[at + 1];
      if (next === '}' || next === ']') {
        at += 1;
        continue;
      }
      depth += 1;
      newLine();
    } else if (character === '}' || character === ']') {
      flush(at);
      depth -= 1;
      newLine();
    } else if (character === ',') {
      flush(at + 1);
      newLine();
    } else if (character === ':') {
      flush(at + 1);
      pieces.push(' ');
    }
  }
  flush(compact.length);
  return pieces.join('');
}

/** Returns the position of the quote that ends the string which starts at `at`. */
function endOfString(compact: string, at: number): number {
  let index = at + 1;
  while (compact[index] !== '"') index += compact[index] === '\\' ? 2 : 1;
  return index;
}
