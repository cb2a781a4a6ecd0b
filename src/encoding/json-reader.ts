import { isUtf8 } from 'node:buffer';
import type { TimeSliced } from '../common/time-slices.ts';
import { sequenceLength } from './bytes.ts';
import { quoteAsGo } from './go-text.ts';

export const limits = {
  /** Maximum nesting depth of JSON in requests, as in Go. Deeper JSON gets status 400. */
  jsonDepth: 10_000,
} as const;

const REPLACEMENT = '\ufffd';
const escapedCharacters: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
const escapes = /\\(?:u([0-9a-fA-F]{4})(?:\\u([0-9a-fA-F]{4}))?|([^u]))/g;

/**
 * Decodes a JSON string like Go's encoding/json. `literal` includes the quotes. Lone surrogates are replaced with
 * U+FFFD, so the result contains none.
 */
export function decodeStringLiteral(literal: string): string {
  const inner = literal.slice(1, -1);
  return inner.includes('\\') ? replaceEscapes(inner) : inner;
}

function replaceEscapes(text: string): string {
  let result = '';
  let from = 0;
  escapes.lastIndex = 0;
  for (let match = escapes.exec(text); match !== null; match = escapes.exec(text)) {
    result += text.slice(from, match.index);
    const [, first, second, short = ''] = match;
    if (first === undefined) {
      result += escapedCharacters[short] ?? short;
    } else {
      const pair = second === undefined ? null : surrogatePair(first, second);
      result += pair ?? codeUnit(first);
      // The second escape sequence isn't the second half of a surrogate pair, so the next step processes it separately.
      if (pair === null && second !== undefined) escapes.lastIndex -= 6;
    }
    from = escapes.lastIndex;
  }
  return result + text.slice(from);
}

function surrogatePair(first: string, second: string): string | null {
  const high = Number.parseInt(first, 16);
  const low = Number.parseInt(second, 16);
  const isPair = high >= 0xd800 && high <= 0xdbff && low >= 0xdc00 && low <= 0xdfff;
  return isPair ? String.fromCharCode(high, low) : null;
}

function codeUnit(hex: string): string {
  const unit = Number.parseInt(hex, 16);
  return unit >= 0xd800 && unit <= 0xdfff ? REPLACEMENT : String.fromCharCode(unit);
}

/**
 * Decodes UTF-8 like Go, which replaces each invalid byte with U+FFFD. JavaScript's decoders may replace several bytes
 * with a single character.
 */
export function decodeUtf8(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (isUtf8(buffer)) return buffer.toString('utf8');
  let text = '';
  let from = 0;
  for (let at = 0; at < buffer.length; ) {
    const length = sequenceLength(buffer, at);
    if (length === 0) {
      text += buffer.toString('utf8', from, at) + REPLACEMENT;
      from = at + 1;
    }
    at += Math.max(length, 1);
  }
  return text + buffer.toString('utf8', from);
}

export type JsonKind = 'object' | 'array' | 'string' | 'number' | 'bool' | 'null';

/** Thrown for invalid JSON. The message is the same as in Go. */
export class NoJson extends Error {
  override readonly name = 'NoJson';
  /** Position of the byte that caused the error. */
  readonly at: number;
  /** Whether the input ended too early. */
  readonly isCutOff: boolean;

  constructor(message: string, at: number, isCutOff: boolean) {
    super(message);
    this.at = at;
    this.isCutOff = isCutOff;
  }
}

const isSpace = (code: number): boolean => code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;
const isHex = (code: number): boolean =>
  isDigit(code) || (code >= 0x41 && code <= 0x46) || (code >= 0x61 && code <= 0x66);

/**
 * Formats a byte as a character in single quotes, like Go's error messages. Go does this even if the byte is part of a
 * longer UTF-8 sequence.
 */
function quoteCharacter(byte: number): string {
  if (byte === 0x27) return "'\\''";
  if (byte === 0x22) return `'"'`;
  return `'${quoteAsGo(String.fromCharCode(byte)).slice(1, -1)}'`;
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const OPEN_BRACKET = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const shortEscapes: ReadonlySet<number> = new Set([...'bfnrt\\/"'].map((character) => character.charCodeAt(0)));

/**
 * These expressions skip ordinary characters in strings, which make up most of a request. This takes a third of the
 * time that a loop would need.
 */
const plainRun = /[ !#-[\]-\x7f]*/y;
const anyRun = /[ !#-[\]-\xff]*/y;

/**
 * Parses JSON value by value and validates it like Go's json.Decoder. Errors are thrown as `NoJson` with Go's messages.
 *
 * For each value, the caller must call the method for its type, or `skip`. To read an object or list, call `enter`, and
 * then `key` or `element` before each value in it.
 */
export class JsonReader {
  /** The input with one character per byte, which makes it fast to access characters and substrings. */
  readonly #text: string;
  /**
   * The opening brackets of the objects and lists around the current position. This is an array instead of recursion,
   * so that deep nesting can't overflow the stack.
   */
  readonly #open: number[] = [];
  #at = 0;
  /** Whether no value in the innermost object or list has been read yet. */
  #isFresh = false;
  /** Position of the last string without its quotes, and whether it is ASCII without escapes. */
  #start = 0;
  #end = 0;
  #isPlain = true;

  constructor(bytes: Uint8Array) {
    this.#text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
  }

  /** Position of the next byte to read. */
  get at(): number {
    return this.#at;
  }

  /** Returns the type of the next value. */
  kind(): JsonKind {
    const code = this.#visible();
    switch (code) {
      case QUOTE:
        return 'string';
      case OPEN_BRACE:
        return 'object';
      case OPEN_BRACKET:
        return 'array';
      case 0x74:
      case 0x66:
        return 'bool';
      case 0x6e:
        return 'null';
      default:
        if (code === MINUS || isDigit(code)) return 'number';
        if (this.#open.length === 0 && Number.isNaN(code)) throw new NoJson('EOF', this.#at, true);
        return this.#fail('looking for beginning of value');
    }
  }

  /** Enters the next value, which must be an object or list. */
  enter(): void {
    if (this.#open.length >= limits.jsonDepth) this.#fail('exceeded max depth');
    this.#open.push(this.#code());
    this.#at += 1;
    this.#isFresh = true;
  }

  /**
   * Returns the next key of the current object. Its value must be read next. Returns null at the end of the object, and
   * leaves it.
   */
  key(): string | null {
    return this.#passKey() ? this.#lastString() : null;
  }

  /**
   * Returns whether the current list has another element, which must be read next. At the end of the list, returns
   * false and leaves it.
   */
  element(): boolean {
    return this.#goesOn(CLOSE_BRACKET, 'after array element');
  }

  string(): string {
    this.#passString();
    return this.#lastString();
  }

  boolean(): boolean {
    const isTrue = this.#code() === 0x74;
    this.#passWord(isTrue ? 'true' : 'false');
    return isTrue;
  }

  /** Reads the next value and returns its original text. */
  raw(): string {
    this.#visible();
    const start = this.#at;
    this.skip();
    return utf8Of(this.#text.slice(start, this.#at));
  }

  skip(): void {
    const depth = this.#open.length;
    this.#pass();
    while (this.#open.length > depth) {
      const isInObject = this.#open[this.#open.length - 1] === OPEN_BRACE;
      if (isInObject ? this.#passKey() : this.element()) this.#pass();
    }
  }

  /** Checks that only white space follows after the outermost value. */
  end(): void {
    this.#skipSpace();
    if (this.#at < this.#text.length) this.#fail('after top-level value');
  }

  /** Reads a scalar value, or enters an object or list. */
  #pass(): void {
    const kind = this.kind();
    if (kind === 'string') this.#passString();
    else if (kind === 'number') this.#passNumber();
    else if (kind === 'bool') this.boolean();
    else if (kind === 'null') this.#passWord('null');
    else this.enter();
  }

  #goesOn(close: number, context: string): boolean {
    const code = this.#visible();
    const isFresh = this.#isFresh;
    this.#isFresh = false;
    if (code === close) {
      this.#open.pop();
      this.#at += 1;
      return false;
    }
    if (isFresh) return true;
    if (code !== COMMA) this.#fail(context);
    this.#at += 1;
    return true;
  }

  #passKey(): boolean {
    if (!this.#goesOn(CLOSE_BRACE, 'after object key:value pair')) return false;
    if (this.#visible() !== QUOTE) this.#fail('looking for beginning of object key string');
    this.#passString();
    if (this.#visible() !== COLON) this.#fail('after object key');
    this.#at += 1;
    return true;
  }

  #lastString(): string {
    const text = this.#text.slice(this.#start, this.#end);
    return this.#isPlain ? text : decodeStringLiteral(`"${utf8Of(text)}"`);
  }

  #passString(): void {
    const text = this.#text;
    let run = plainRun;
    run.lastIndex = this.#at + 1;
    run.test(text);
    this.#start = this.#at + 1;
    this.#at = run.lastIndex;
    for (let code = this.#code(); code !== QUOTE; code = this.#code()) {
      if (code === BACKSLASH) this.#passEscape();
      else if (!(code > 0x7f)) this.#fail('in string literal');
      run = anyRun;
      run.lastIndex = this.#at + 1;
      run.test(text);
      this.#at = run.lastIndex;
    }
    this.#end = this.#at;
    this.#isPlain = run === plainRun;
    this.#at += 1;
  }

  /** Validates an escape sequence. Afterwards, the position is at its last character. */
  #passEscape(): void {
    this.#at += 1;
    const code = this.#code();
    if (shortEscapes.has(code)) return;
    if (code !== 0x75) this.#fail('in string escape code');
    for (let digits = 0; digits < 4; digits += 1) {
      this.#at += 1;
      if (!isHex(this.#code())) this.#fail('in \\u hexadecimal character escape');
    }
  }

  /** Validates a number. A number at the end of the input is only complete if it isn't inside an object or list. */
  #passNumber(): void {
    if (this.#code() === MINUS) {
      this.#at += 1;
      if (!isDigit(this.#code())) this.#fail('in numeric literal');
    }
    if (this.#code() === ZERO) this.#at += 1;
    else this.#passDigits();
    if (this.#code() === DOT) {
      this.#at += 1;
      if (!isDigit(this.#code())) this.#fail('after decimal point in numeric literal');
      this.#passDigits();
    }
    if (this.#code() !== 0x65 && this.#code() !== 0x45) return;
    this.#at += 1;
    if (this.#code() === MINUS || this.#code() === 0x2b) this.#at += 1;
    if (!isDigit(this.#code())) this.#fail('in exponent of numeric literal');
    this.#passDigits();
  }

  #passDigits(): void {
    while (isDigit(this.#code())) this.#at += 1;
  }

  #passWord(word: string): void {
    for (let index = 0; index < word.length; index += 1) {
      const expected = word.charCodeAt(index);
      if (this.#code() !== expected) this.#fail(`in literal ${word} (expecting ${quoteCharacter(expected)})`);
      this.#at += 1;
    }
  }

  #skipSpace(): void {
    while (isSpace(this.#code())) this.#at += 1;
  }

  #visible(): number {
    this.#skipSpace();
    return this.#code();
  }

  /** Returns the current character code, or NaN at the end of the input. */
  #code(): number {
    return this.#text.charCodeAt(this.#at);
  }

  #fail(context: string): never {
    const code = this.#code();
    if (Number.isNaN(code)) throw new NoJson('unexpected EOF', this.#at, true);
    throw new NoJson(`invalid character ${quoteCharacter(code)} ${context}`, this.#at, false);
  }
}

const utf8Of = (text: string): string => decodeUtf8(Buffer.from(text, 'latin1'));

/** `end` is the position after the value. `error` is Go's error message, and `at` is where the error is. */
type Scan =
  | { readonly ok: true; readonly end: number }
  | { readonly ok: false; readonly error: string; readonly at: number };

/** Validates the first JSON value in `bytes`. Anything after it is ignored. */
export function scanValue(bytes: Uint8Array): Scan {
  const reader = new JsonReader(bytes);
  try {
    reader.skip();
    return { ok: true, end: reader.at };
  } catch (error) {
    if (error instanceof NoJson) return { ok: false, error: error.message, at: error.at };
    throw error;
  }
}

/** A range of bytes. `end` is exclusive. */
type Span = readonly [start: number, end: number];

/** `elements`: the positions of the elements if the document is a list. Otherwise null. */
export type DocumentScan =
  | { readonly ok: true; readonly elements: readonly Span[] | null }
  | { readonly ok: false; readonly error: string };

/** Number of bytes to validate in one slice of a few milliseconds. */
const SCANNED_BYTES = 512 << 10;

/** Validates a whole document like Go's json.Unmarshal. Only white space may follow after the value. */
export function* scanDocument(bytes: Uint8Array): TimeSliced<DocumentScan> {
  const reader = new JsonReader(bytes);
  try {
    const elements = reader.kind() === 'array' ? yield* scanElements(reader) : null;
    if (elements === null) reader.skip();
    reader.end();
    return { ok: true, elements };
  } catch (error) {
    if (!(error instanceof NoJson)) throw error;
    return { ok: false, error: error.isCutOff ? 'unexpected end of JSON input' : error.message };
  }
}

function* scanElements(reader: JsonReader): TimeSliced<readonly Span[]> {
  const elements: Span[] = [];
  let pauseAt = SCANNED_BYTES;
  reader.enter();
  while (reader.element()) {
    const start = reader.at;
    reader.skip();
    elements.push([start, reader.at]);
    if (reader.at < pauseAt) continue;
    yield;
    pauseAt = reader.at + SCANNED_BYTES;
  }
  return elements;
}

const advice: readonly (readonly [before: RegExp, at: RegExp, text: string])[] = [
  [/,\s*$/, /^[\]}]/, 'remove the comma before it'],
  [/(?:)/, /^(?:#|\/\/|\/\*)/, 'JSON does not support comments: remove the comment, or write the file as YAML'],
  [/(?:)/, /^['\p{L}]/u, 'strings must be in double quotes'],
  [/(?:)/, /^`/, 'remove the lines with ```'],
  [/["\]}\d]\s*$/, /^["[{]/, 'add a comma before it'],
];

/** Explains where and why a text is not valid JSON, and how to fix it. Null if it is valid. */
export function describeJsonError(text: string): string | null {
  if (text.trim() === '') return 'line 1: the file is empty';
  const bytes = new TextEncoder().encode(text);
  const scan = scanValue(bytes);
  const at = scan.ok ? scan.end + (/^\s*/.exec(textFrom(bytes, scan.end))?.[0].length ?? 0) : scan.at;
  if (scan.ok && at >= bytes.length) return null;
  const before = Buffer.from(bytes.subarray(0, at)).toString('utf8');
  const rest = textFrom(bytes, at);
  const line = before.split('\n').length;
  const found = advice.find(([left, right]) => left.test(before.slice(-200)) && right.test(rest));
  const error = scan.ok ? 'unexpected text after the value' : scan.error;
  return `line ${line}: ${error}${found === undefined ? '' : `; ${found[2]}`}`;
}

const textFrom = (bytes: Uint8Array, at: number): string =>
  Buffer.from(bytes.subarray(at, at + 1_000)).toString('utf8');
