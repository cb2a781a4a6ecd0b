import type { WallMs } from '../../../src/common/units.ts';
import { decodeUtf8 } from '../../../src/encoding/json-reader.ts';
import { count, InvalidValue, moment, oneOf, readJson, type Schema, text } from '../../../src/encoding/json-schema.ts';
import { readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';

/**
 * A query string, decoded like Go's net/url. `+` stands for a space, and pairs with an invalid escape or a semicolon
 * are ignored.
 */
export class Query {
  readonly #values: ReadonlyMap<string, string>;
  /** The first pair that was ignored, in its original form. Null if there was none. */
  readonly dropped: string | null;
  /** The first key that has several values. Null if there is none. */
  readonly repeated: string | null = null;
  readonly #droppedPairs: string[] = [];

  /** `text` is the part after the `?`. */
  constructor(text: string) {
    const values = new Map<string, string>();
    for (const pair of text.split('&')) {
      if (pair === '') continue;
      const equals = pair.includes('=') ? pair.indexOf('=') : pair.length;
      const key = decodePercent(pair.slice(0, equals), true);
      const value = decodePercent(pair.slice(equals + 1), true);
      if (pair.includes(';') || key === null || value === null) this.#droppedPairs.push(pair);
      // If a key is repeated, Dkron uses its first value.
      else if (!values.has(key)) values.set(key, value);
      else this.repeated ??= key;
    }
    this.#values = values;
    this.dropped = this.#droppedPairs[0] ?? null;
  }

  get isEmpty(): boolean {
    return this.#values.size === 0;
  }

  /** Leaves out the parameters that `map` reads for one of the names in `maps`. */
  names(maps: readonly string[] = []): readonly string[] {
    return [...this.#values.keys()].filter((text) => maps.every((name) => memberKey(text, name) === ''));
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  /**
   * Whether a flag is set, as in `?wait` or `?wait=true`. If a flag is not set, generated clients send `wait=false`.
   */
  isOn(key: string): boolean {
    const value = this.#values.get(key);
    return value !== undefined && value !== 'false' && value !== '0';
  }

  get(key: string): string | undefined {
    return this.#values.get(key);
  }

  /**
   * Reads parameters such as `name[key]=value` or `name.key=value`, and returns the first value of each key. As in Dkron,
   * anything after the bracket is ignored.
   */
  map(name: string): readonly (readonly [key: string, value: string])[] {
    const pairs = new Map<string, string>();
    for (const [text, value] of this.#values) {
      const key = memberKey(text, name);
      if (key !== '' && !pairs.has(key)) pairs.set(key, value);
    }
    return [...pairs];
  }

  /** Returns a parameter that is meant for `map(name)`, but that it can't read. Undefined if there is none. */
  unreadableFor(name: string): string | undefined {
    const isMeant = (text: string): boolean => text.toLowerCase().startsWith(name);
    const misspelled = [...this.#values].find(
      ([text, value]) => isMeant(text) && memberKey(text, name) === '' && (text !== name || value !== ''),
    );
    return misspelled?.join('=') ?? this.#droppedPairs.find(isMeant);
  }
}

/** Returns the key in `name[key]` or `name.key`. Empty if the text has another form. */
function memberKey(text: string, name: string): string {
  const rest = text.slice(name.length + 1);
  if (text.startsWith(`${name}.`)) return rest;
  return text.startsWith(`${name}[`) ? rest.slice(0, Math.max(0, rest.indexOf(']'))) : '';
}

/** Decodes percent-encoding. Returns null if an escape is invalid. Bytes that are not valid UTF-8 become U+FFFD. */
export function decodePercent(text: string, plusIsBlank: boolean): string | null {
  if (!/[%+]/.test(text)) return text;
  if (/%(?![0-9a-fA-F]{2})/.test(text)) return null;
  const blanks = plusIsBlank ? text.replaceAll('+', ' ') : text;
  if (!blanks.includes('%')) return blanks;
  const bytes: Buffer[] = [];
  let from = 0;
  for (const { 0: escapes, index } of blanks.matchAll(/(?:%[0-9a-fA-F]{2})+/g)) {
    bytes.push(Buffer.from(blanks.slice(from, index)), Buffer.from(escapes.replaceAll('%', ''), 'hex'));
    from = index + escapes.length;
  }
  bytes.push(Buffer.from(blanks.slice(from)));
  return decodeUtf8(Buffer.concat(bytes));
}

/** If a client didn't escape the `+` of a UTC offset, it has become a space, so it is restored. */
export const withPlus = (time: string): string =>
  time.replace(/(?<=:[0-9]{2}(?:[.][0-9]+)?) (?=[0-9]{2}:[0-9]{2}$)/, '+');

/** A query parameter with a time, which can also be a local time such as `03:00`. */
export const localTime: Schema<string> = { ...text, read: (given) => withPlus(String(given)) };

/** Reads a time in the past. A time of day, such as `03:00`, stands for the last time it was 03:00. */
export function readPastTime(
  { rules, nowMs }: { readonly rules: Parameters<typeof zoneOfJob>[0]; readonly nowMs: () => WallMs },
  field: string,
  given: string,
): WallMs {
  const localMs = readLocalTime(given, zoneOfJob(rules), nowMs(), 'latest');
  if (localMs !== null) return localMs;
  try {
    return readJson(moment, given, field);
  } catch (error) {
    if (!(error instanceof InvalidValue)) throw error;
    throw new InvalidValue(field, `${error.message}, a time of day such as 22:00, or a period before now such as 12h`);
  }
}

/**
 * Parses a number like Go's strconv.Atoi and ignores errors, as Dkron does. Invalid text becomes 0, and a number that
 * is too large becomes the largest one possible.
 */
export function parseLenientInteger(text: string): number {
  if (!/^[+-]?[0-9]+$/.test(text)) return 0;
  return Math.max(Math.min(Number(text), Number.MAX_SAFE_INTEGER), Number.MIN_SAFE_INTEGER);
}

/** The parameters of lists with pages. */
export const page = {
  _start: { ...count, description: 'Index of the first entry of the page, starting at 0.' },
  _end: { ...count, description: 'Index after the last entry of the page.' },
};

/** The same for lists that have at most this number of entries. */
export const pageWithin = (entries: number) => ({ ...page, _start: { ...page._start, maximum: entries } });

/** The parameters of lists that can be sorted by one of these fields. */
export const order = (...fields: readonly string[]) => ({
  _sort: { ...oneOf(fields), description: 'Field to sort by.' },
  _order: { ...oneOf(['ASC', 'DESC']), description: 'Sort order; DESC is descending.' },
});
