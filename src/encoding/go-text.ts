/**
 * Reimplements how Go's standard library splits, quotes and parses text. This is needed to accept the same input as
 * Dkron and to return the same error messages.
 */

/** The white space characters of Go's unicode.IsSpace. JavaScript's \s also includes U+FEFF, but not U+0085. */
const blank = '[\\t\\n\\v\\f\\r \\u0085\\u00a0\\u1680\\u2000-\\u200a\\u2028\\u2029\\u202f\\u205f\\u3000]';
const blanks = new RegExp(`${blank}+`, 'u');
const isBlank = new RegExp(`^${blank}$`, 'u');

/**
 * Equivalent to Go's strings.TrimSpace. A regular expression for the end would be slow if the text contains many
 * spaces.
 */
export function trimBlanks(text: string): string {
  let from = 0;
  let to = text.length;
  while (from < to && isBlank.test(text.charAt(from))) from += 1;
  while (from < to && isBlank.test(text.charAt(to - 1))) to -= 1;
  return text.slice(from, to);
}

/** Equivalent to Go's strings.Fields: splits the text at white space, without empty parts. */
export const splitAtBlanks = (text: string): string[] => text.split(blanks).filter((piece) => piece !== '');

const shortEscapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
};
/**
 * The characters that Go's strconv.IsPrint accepts: letters, marks, numbers, punctuation, symbols and the ASCII space.
 */
const printable = /[\p{L}\p{M}\p{N}\p{P}\p{S} ]/u;

const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

/** Equivalent to Go's strconv.Quote. */
export function quoteAsGo(text: string): string {
  let quoted = '"';
  for (const character of text) {
    const short = shortEscapes[character];
    const code = character.codePointAt(0) ?? 0;
    if (short !== undefined) quoted += short;
    else if (isLoneSurrogate(code)) quoted += '\ufffd';
    else if (printable.test(character)) quoted += character;
    else if (code < 0x80) quoted += `\\x${hex(code, 2)}`;
    else if (code < 0x1_0000) quoted += `\\u${hex(code, 4)}`;
    else quoted += `\\U${hex(code, 8)}`;
  }
  return `${quoted}"`;
}

const utf8 = (code: number): number[] => {
  if (isLoneSurrogate(code)) return [0xef, 0xbf, 0xbd];
  if (code < 0x80) return [code];
  if (code < 0x800) return [0xc0 | (code >> 6), 0x80 | (code & 0x3f)];
  if (code < 0x1_0000) return [0xe0 | (code >> 12), 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f)];
  return [0xf0 | (code >> 18), 0x80 | ((code >> 12) & 0x3f), 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f)];
};

const isLoneSurrogate = (code: number): boolean => code >= 0xd800 && code <= 0xdfff;

/** Quotes a text like the error messages of Go's `time` package, which write all non-ASCII bytes in hexadecimal. */
export function quoteAsGoTime(text: string): string {
  let quoted = '"';
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    if (character === '"' || character === '\\') quoted += `\\${character}`;
    else if (code >= 0x20 && code < 0x80) quoted += character;
    else for (const byte of utf8(code)) quoted += `\\x${hex(byte, 2)}`;
  }
  return `${quoted}"`;
}

/** `error` is Go's error message, which Dkron shows to users. */
type GoDuration = { readonly ok: true; readonly nanoseconds: bigint } | { readonly ok: false; readonly error: string };

/** There are two Unicode characters for micro (U+00B5 and U+03BC), and Go accepts both. */
const unitNanoseconds: ReadonlyMap<string, bigint> = new Map([
  ['ns', 1n],
  ['us', 1_000n],
  ['\u00b5s', 1_000n],
  ['\u03bcs', 1_000n],
  ['ms', 1_000_000n],
  ['s', 1_000_000_000n],
  ['m', 60_000_000_000n],
  ['h', 3_600_000_000_000n],
]);

/**
 * The largest 64-bit integer. Intermediate results may be greater by one, because the smallest negative duration is
 * parsed without its sign first.
 */
const LARGEST = (1n << 63n) - 1n;
const DIGITS_OF_LARGEST = 19;

/**
 * Parses a duration like Go's time.ParseDuration, with the same error messages. Examples: `1h30m`, `-1.5s`, `.5m`, `0`.
 */
export function parseGoDuration(text: string): GoDuration {
  const negative = text.startsWith('-');
  const unsigned = negative || text.startsWith('+') ? text.slice(1) : text;
  if (unsigned === '0') return { ok: true, nanoseconds: 0n };
  if (unsigned === '') return invalid(text);
  let total = 0n;
  for (let rest = unsigned; rest !== ''; ) {
    const [number = '', whole = '', fraction = ''] = /^([0-9]*)(?:\.([0-9]*))?/.exec(rest) ?? [];
    if (whole === '' && fraction === '') return invalid(text);
    const wholeValue = boundedInteger(whole);
    if (wholeValue === null) return invalid(text);
    const [unit = ''] = /^[^.0-9]*/.exec(rest.slice(number.length)) ?? [];
    if (unit === '') return failure(`time: missing unit in duration ${quoteAsGoTime(text)}`);
    const nanoseconds = unitNanoseconds.get(unit);
    if (nanoseconds === undefined) {
      return failure(`time: unknown unit ${quoteAsGoTime(unit)} in duration ${quoteAsGoTime(text)}`);
    }
    total += wholeValue * nanoseconds + fractionOf(fraction, nanoseconds);
    if (total > LARGEST + 1n) return invalid(text);
    rest = rest.slice(number.length + unit.length);
  }
  if (negative) return { ok: true, nanoseconds: -total };
  return total > LARGEST ? invalid(text) : { ok: true, nanoseconds: total };
}

/** Converts a Go duration to milliseconds, rounded towards zero. Null if it is invalid. */
export function goDurationMs(text: string): number | null {
  const parsed = parseGoDuration(text);
  return parsed.ok ? Number(parsed.nanoseconds / 1_000_000n) : null;
}

/** Parses a number. Returns null if it exceeds 64 bits. */
function boundedInteger(digits: string): bigint | null {
  const significant = digits.replace(/^0+/, '');
  if (significant.length > DIGITS_OF_LARGEST) return null;
  const value = BigInt(significant === '' ? '0' : significant);
  return value > LARGEST + 1n ? null : value;
}

/**
 * Parses a fraction as Go does, with floating-point numbers and at most 63 bits of digits, so that the results are
 * identical.
 */
function fractionOf(digits: string, unit: bigint): bigint {
  let value = 0n;
  let scale = 1;
  for (const digit of digits) {
    if (value > LARGEST / 10n) break;
    const next = value * 10n + BigInt(digit);
    if (next > LARGEST + 1n) break;
    value = next;
    scale *= 10;
  }
  return BigInt(Math.trunc(Number(value) * (Number(unit) / scale)));
}

const failure = (error: string): GoDuration => ({ ok: false, error });
const invalid = (text: string): GoDuration => failure(`time: invalid duration ${quoteAsGoTime(text)}`);

/** Formats a duration like Go's Duration.String. Examples: `1h30m0s`, `1.5s`, `2µs`, `0s`. */
export function formatGoDuration(nanoseconds: bigint): string {
  const sign = nanoseconds < 0n ? '-' : '';
  const size = nanoseconds < 0n ? -nanoseconds : nanoseconds;
  if (size === 0n) return '0s';
  if (size < 1_000n) return `${sign}${size}ns`;
  if (size < 1_000_000n) return `${sign}${decimal(size, 1_000n)}\u00b5s`;
  if (size < 1_000_000_000n) return `${sign}${decimal(size, 1_000_000n)}ms`;
  const minutes = size / 60_000_000_000n;
  const seconds = `${decimal(size % 60_000_000_000n, 1_000_000_000n)}s`;
  if (minutes === 0n) return `${sign}${seconds}`;
  if (minutes < 60n) return `${sign}${minutes}m${seconds}`;
  return `${sign}${minutes / 60n}h${minutes % 60n}m${seconds}`;
}

function decimal(value: bigint, unit: bigint): string {
  const digits = unit.toString().length - 1;
  const fraction = (value % unit).toString().padStart(digits, '0').replace(/0+$/, '');
  const whole = (value / unit).toString();
  return fraction === '' ? whole : `${whole}.${fraction}`;
}

/** The result of parsing a value with the rules of Go's strconv package. `message` is Go's error message. */
export type Parsed<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly message: string };

const truths = new Set(['1', 't', 'T', 'TRUE', 'true', 'True']);
const falsehoods = new Set(['0', 'f', 'F', 'FALSE', 'false', 'False']);

/** Whether Go's strconv.ParseBool reads this text as true. */
export const isGoTrue = (text = ''): boolean => truths.has(text);

/** Equivalent to Go's strconv.ParseBool. */
export function parseGoBool(text: string): Parsed<boolean> {
  if (truths.has(text)) return { ok: true, value: true };
  if (falsehoods.has(text)) return { ok: true, value: false };
  return { ok: false, message: `strconv.ParseBool: parsing ${quoteAsGo(text)}: invalid syntax` };
}

const largestInteger = (1n << 63n) - 1n;

/** Equivalent to Go's strconv.Atoi on a 64-bit machine. */
export function parseGoInteger(text: string): Parsed<bigint> {
  const failed = (why: string): Parsed<bigint> => {
    return { ok: false, message: `strconv.Atoi: parsing ${quoteAsGo(text)}: ${why}` };
  };
  if (!/^[+-]?[0-9]+$/.test(text)) return failed('invalid syntax');
  const value = BigInt(text.replace(/^\+/, ''));
  if (value > largestInteger || value < -largestInteger - 1n) return failed('value out of range');
  return { ok: true, value };
}

/** Writes a duration as people do, in the largest unit that fits: `14h` instead of `14h0m0s`. */
export function shortGoDuration(ms: number): string {
  if (ms % 3_600_000 === 0) return `${ms / 3_600_000}h`;
  return ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1_000}s`;
}
