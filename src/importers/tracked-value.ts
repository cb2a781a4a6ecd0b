import { isJsonObject, type JsonObject } from '../encoding/json-object.ts';
import { visible } from '../encoding/visible-text.ts';

/**
 * A job can't be converted without a change of its meaning. Each reason says why, and what to do instead. Following this
 * advice must keep the meaning. If no edit does, the reason ends with `manually`.
 */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly reasons: readonly string[];

  constructor(...reasons: readonly string[]) {
    super(reasons.join('; '));
    this.reasons = reasons;
  }
}

export const manually = 'write this job yourself';

/** The key for the text of an XML element that also has attributes or child elements. */
export const textKey = '#text';

/** A key that was left out, because it doesn't affect the runs of a job. */
export interface HarmlessKey {
  readonly path: string;
  readonly reason: string;
}

/** A key that the importer has neither converted nor judged. */
export interface UnreadKey {
  readonly path: string;
  /** Whether it is in a part of the definition where each key may change the meaning of the job. */
  readonly isEssential: boolean;
}

/** What became of the keys of one definition, except for those that were converted. */
export interface Conclusion {
  readonly harmless: readonly HarmlessKey[];
  /** What is different in Carillon, in sentences without a period. */
  readonly differences: readonly string[];
}

export interface Account extends Conclusion {
  readonly unread: readonly UnreadKey[];
}

/** Lists the keys that were left out because they are harmless, once for each reason. */
export function describeHarmless(keys: readonly HarmlessKey[]): readonly string[] {
  const paths = new Map<string, Set<string>>();
  for (const { path, reason } of keys)
    paths.set(reason, (paths.get(reason) ?? new Set()).add(visible(path.replace(/\[\d+\]/g, ''))));
  return [...paths].map(([reason, all]) => `Left out: ${[...all].join(', ')} (${reason})`);
}

/** Converts names and values, such as the attributes of an element, to a map. A repeated name gets a list of values. */
export function mapOfMembers(members: Iterable<readonly [name: string, value: unknown]>): JsonObject {
  const lists = new Map<string, unknown[]>();
  for (const [name, value] of members) if (lists.get(name)?.push(value) === undefined) lists.set(name, [value]);
  return Object.fromEntries([...lists].map(([name, values]) => [name, values.length === 1 ? values[0] : values]));
}

interface Findings {
  readonly harmless: HarmlessKey[];
  readonly differences: string[];
  readonly refusals: Set<string>;
}

const isEmpty = (value: unknown): boolean =>
  typeof value === 'object' && value !== null
    ? Object.values(value).every(isEmpty)
    : value === undefined || value === null || (typeof value === 'string' && value.trim() === '');

/**
 * A part of an imported job, crontab line or calendar, which records how it was used. Going to a key is not a use.
 * Only reading its value does, so `account` finds every value that an importer has overlooked, at any depth. A value of
 * an unexpected type is never replaced with a default, but throws a `Refusal`.
 */
export class TrackedValue {
  /** Such as `sequence.commands[2].exec`. Empty for the whole definition. */
  readonly path: string;
  readonly #value: unknown;
  readonly #findings: Findings;
  readonly #children = new Map<string, TrackedValue>();
  readonly #related: TrackedValue[] = [];
  #isUsed = false;
  #isEssential = false;

  constructor(value: unknown, path = '', findings: Findings = { harmless: [], differences: [], refusals: new Set() }) {
    this.#value = value;
    this.path = path;
    this.#findings = findings;
  }

  /** Whether it contains a value. Empty texts, lists and maps don't count. */
  get isSet(): boolean {
    return !isEmpty(this.#value);
  }

  get isMap(): boolean {
    return isJsonObject(this.#value);
  }

  /** The keys of a map, including those without a value. */
  get keys(): readonly string[] {
    return isJsonObject(this.#value) ? Object.keys(this.#value) : [];
  }

  /** Goes to a key. If the key is missing, the result isn't set. */
  at(key: string, ...more: readonly string[]): TrackedValue {
    const value = this.#value;
    const path = key === textKey ? this.path : [this.path, key].filter((part) => part !== '').join('.');
    const child =
      isJsonObject(value) && Object.hasOwn(value, key)
        ? this.#child(key, value[key], path)
        : new TrackedValue(undefined, path, this.#findings);
    return more.reduce((parent, next) => parent.at(next), child);
  }

  /** Goes to the first of these keys that is set. */
  either(key: string, ...others: readonly string[]): TrackedValue {
    return this.at([key, ...others].find((one) => this.at(one).isSet) ?? key);
  }

  /** The items of a list. Any other value counts as a list with one item, because XML doesn't tell them apart. */
  items(): readonly TrackedValue[] {
    const value = this.#value;
    if (!Array.isArray(value)) return this.isSet ? [this] : [];
    return value.map((item, index) => this.#child(String(index), item, `${this.path}[${index + 1}]`));
  }

  /** Adds another record on which the job depends, such as its category, to the account. */
  relate(name: string, value: unknown): TrackedValue {
    const related = new TrackedValue(value, name, this.#findings);
    this.#related.push(related);
    return related;
  }

  /** Reads a text, a number or a boolean as a text. Empty if it isn't set. */
  text(): string {
    if (!this.isSet && typeof this.#value !== 'string') return '';
    if (this.keys.includes(textKey)) return this.at(textKey).text();
    if (typeof this.#value === 'object') throw new Refusal(`${this.path} must be a single value`);
    return String(this.whole());
  }

  /** Reads a whole number that isn't negative. Null if it isn't set. */
  count(): number | null {
    const text = this.text().trim();
    if (text === '') return null;
    if (!/^\d{1,15}$/.test(text)) throw this.invalid('a whole number');
    return Number(text);
  }

  flag(usual = false): boolean {
    const text = this.text().trim();
    if (text === '') return usual;
    if (!/^(?:true|yes|on|1|false|no|off|0)$/i.test(text)) throw this.invalid('true or false');
    return /^(?:true|yes|on|1)$/i.test(text);
  }

  /** Reads the value with everything in it. Only for values that are passed on unchanged. */
  whole(): unknown {
    this.#isUsed = true;
    return this.#value;
  }

  /** Leaves out a value that doesn't affect the runs of the job. */
  harmless(reason: string): void {
    if (this.isSet) this.#findings.harmless.push({ path: this.path, reason });
    this.#isUsed = true;
  }

  /** Calls `harmless` for keys of this map. `reasons` contains the keys for each reason. */
  harmlessKeys(reasons: Readonly<Record<string, readonly string[]>>): void {
    for (const [reason, keys] of Object.entries(reasons)) for (const key of keys) this.at(key).harmless(reason);
  }

  /** Leaves out a value, and tells the user about it if it is set. */
  report(difference: string): void {
    if (this.isSet) this.note(difference);
    this.#isUsed = true;
  }

  /** Tells the user about a difference. The value doesn't count as used. */
  note(difference: string): void {
    this.#findings.differences.push(difference);
  }

  /** Refuses the job if this value is set. */
  refuse(reason: string): void {
    if (this.isSet) this.reject(reason);
    this.#isUsed = true;
  }

  /** Refuses the job. The conversion continues until `conclude`, so that the user gets all reasons at once. */
  reject(reason: string): void {
    this.#findings.refusals.add(reason);
  }

  /** Converts this part of the definition. If this throws a `Refusal`, the other parts can continue with `fallback`. */
  attempt<Value>(convert: () => Value, fallback: Value): Value {
    try {
      return convert();
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      for (const reason of error.reasons) this.reject(reason);
      this.#isUsed = true;
      return fallback;
    }
  }

  /** The reasons for which the job has been refused so far. */
  get refusals(): readonly string[] {
    return [...this.#findings.refusals];
  }

  invalid(expected: string): Refusal {
    return new Refusal(`${this.path} must be ${expected}, but is ${JSON.stringify(this.#value) ?? 'missing'}`);
  }

  /** Declares that each key in this part may change the meaning of the job. */
  essential(): this {
    this.#isEssential = true;
    return this;
  }

  account(): Account {
    const { harmless, differences } = this.#findings;
    return { harmless, differences, unread: [this, ...this.#related].flatMap((root) => root.#unread(false)) };
  }

  /**
   * Ends the conversion. Throws if the definition was refused, or if an unread key may change its meaning. Reports the
   * other unread keys as differences.
   */
  conclude(): Conclusion {
    const { harmless, differences, unread } = this.account();
    const essential = unread.filter(({ isEssential }) => isEssential).map(({ path }) => path);
    if (essential.length > 0)
      this.reject(
        `Carillon has no counterpart for ${essential.join(', ')}, which may change the meaning: check the spelling and the indentation`,
      );
    if (this.refusals.length > 0) throw new Refusal(...this.refusals);
    const unknown = unread.map(({ path }) => `${path} is not imported, because Carillon has no counterpart`);
    return { harmless, differences: [...differences, ...unknown] };
  }

  #child(key: string, value: unknown, path: string): TrackedValue {
    const child = this.#children.get(key) ?? new TrackedValue(value, path, this.#findings);
    this.#children.set(key, child);
    return child;
  }

  /** Names a map or list as a whole if the importer hasn't looked into it. */
  #unread(isInEssential: boolean): readonly UnreadKey[] {
    if (this.#isUsed || !this.isSet) return [];
    const isEssential = isInEssential || this.#isEssential;
    if (this.#children.size === 0 && !(this.path === '' && this.isMap)) return [{ path: this.path, isEssential }];
    const children = this.isMap ? this.keys.map((key) => this.at(key)) : this.items();
    return children.flatMap((child) => child.#unread(isEssential));
  }
}
