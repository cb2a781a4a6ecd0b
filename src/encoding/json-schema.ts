import { type Instant, type WallMs, wallMsOfInstant } from '../common/units.ts';
import { isJsonObject } from './json-object.ts';
import { readTime } from './json-time.ts';

/**
 * The part of JSON Schema 2020-12 that the API uses. The type parameter is the type of the described values, so that
 * the compiler checks responses against their documentation. `readJson` checks values from clients.
 */
export interface Schema<out Value = unknown> {
  readonly $ref?: string;
  readonly type?: SchemaType | readonly SchemaType[];
  readonly description?: string;
  readonly format?: string;
  readonly enum?: readonly string[];
  readonly const?: string;
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
  readonly maxItems?: number;
  readonly default?: string | number | boolean;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema | boolean;
  readonly oneOf?: readonly Schema[];
  /** Set by `named`. Schemas without a name are repeated in the OpenAPI document wherever they are used. */
  readonly component?: { readonly name: string; readonly schema: Schema };
  /** A valid value, for error messages. */
  readonly example?: string;
  /** Set by `unchecked`. */
  readonly isUnchecked?: boolean;
  /**
   * Reads a value that this schema can't describe completely, or that has a different type inside Carillon. Throws
   * `InvalidValue`.
   */
  readonly read?: (given: unknown, field: string) => Value;
}

type SchemaType = 'string' | 'integer' | 'number' | 'boolean' | 'object' | 'array' | 'null';

/** The type of the values that a schema describes. */
export type ValueOf<Given> = Given extends Schema<infer Value> ? Value : never;

/** A value from a client that its schema doesn't allow. `field` is its path, such as `executor_config.command`. */
export class InvalidValue extends Error {
  readonly field: string;

  constructor(field: string, message: string) {
    super(message);
    this.field = field;
  }
}

export const text: Schema<string> = { type: 'string' };
export const flag: Schema<boolean> = { type: 'boolean' };
export const count: Schema<number> = { type: 'integer', minimum: 0 };
export const number: Schema<number> = { type: 'number' };
export const time: Schema<string> = { type: 'string', format: 'date-time' };

/** A string in a response that is given as bytes, which may not be valid UTF-8. */
export const bytesAsText: Schema<Uint8Array> = { type: 'string' };
/** An integer in a response that has more digits than a number in JavaScript. */
export const bigInteger: Schema<bigint> = { type: 'integer', format: 'int64' };

export const mapOf = <Value>(values: Schema<Value>): Schema<Readonly<Record<string, Value>>> => ({
  type: 'object',
  additionalProperties: values,
});
export const stringMap = mapOf(text);

/** A time that a client sends, with its full precision. */
export const instant: Schema<Instant> = { ...time, read: readInstant };

/** A time that a client sends, which is converted to milliseconds. */
export const moment: Schema<WallMs> = { ...time, read: (given, field) => wallMsOfInstant(readInstant(given, field)) };

/** Without limits, the number can also be negative. */
export const integer = (minimum?: number, maximum?: number): Schema<number> => ({
  type: 'integer',
  ...(minimum === undefined ? {} : { minimum }),
  ...(maximum === undefined ? {} : { maximum }),
});

export const oneOf = <const Choice extends string>(choices: readonly Choice[]): Schema<Choice> => ({
  type: 'string',
  enum: choices,
});

export const constant = <const Only extends string>(only: Only): Schema<Only> => ({ type: 'string', const: only });

export const listOf = <Item>(items: Schema<Item>): Schema<readonly Item[]> => ({ type: 'array', items });

export const nullable = <Value>({ read, ...schema }: Schema<Value>): Schema<Value | null> => ({
  ...schema,
  type: [schema.type ?? [], 'null' as const].flat(),
  ...(read === undefined ? {} : { read: (given, field) => (given === null ? null : read(given, field)) }),
});

/**
 * Parameters of a route that Dkron has, too. Dkron's clients may send values that the schemas don't allow, so the handler
 * gets each value as the text that was sent.
 */
export const unchecked = <const Given extends Properties>(given: Given) =>
  Object.fromEntries(Object.entries(given).map(([key, schema]) => [key, { ...schema, isUnchecked: true }])) as {
    readonly [Key in keyof Given]: Schema<string>;
  };

/** Gives a schema a name, under which the OpenAPI document and generated clients define it. */
export const named = <Value>(name: string, schema: Schema<Value>): Schema<Value> => ({
  ...schema,
  component: { name, schema },
});

/** Like `nullable`, for a schema with choices, which can't have null as another type. */
export const orNull = <Value>(schema: Schema<Value>): Schema<Value | null> => ({ oneOf: [schema, { type: 'null' }] });

/** A value that one of these schemas describes. */
export const either = <const Choices extends readonly Schema[]>(
  ...choices: Choices
): Schema<ValueOf<Choices[number]>> => ({ oneOf: choices });

/** Marks a property that may be missing. A property with a default value may be missing in requests. */
export const optional = <Value>(schema: Schema<Value>): OptionalSchema<Value> => ({ ...schema, isOptional: true });

/** Marks all properties with `optional`. */
export const allOptional = <const Given extends Properties>(given: Given): AllOptional<Given> =>
  Object.fromEntries(Object.entries(given).map(([key, schema]) => [key, optional(schema)])) as AllOptional<Given>;

type AllOptional<Given> = { readonly [Key in keyof Given]: OptionalSchema<ValueOf<Given[Key]>> };

interface OptionalSchema<out Value> extends Schema<Value> {
  readonly isOptional: true;
}

type Properties = Readonly<Record<string, Schema>>;
type OptionalKey<Given> = {
  [Key in keyof Given]: Given[Key] extends { readonly isOptional: true } ? Key : never;
}[keyof Given];
type ObjectOf<Given, Optional extends PropertyKey> = {
  readonly [Key in Exclude<keyof Given, Optional>]: ValueOf<Given[Key]>;
} & { readonly [Key in Extract<keyof Given, Optional>]?: ValueOf<Given[Key]> | undefined };

/** An object whose properties are all required, except those that are marked with `optional`. */
export function objectOf<const Given extends Properties>(given: Given): Schema<ObjectOf<Given, OptionalKey<Given>>> {
  const all = Object.entries<Schema & { readonly isOptional?: true }>(given);
  const required = all.filter(([, one]) => one.isOptional !== true && one.default === undefined).map(([key]) => key);
  return { type: 'object', properties: given, ...(required.length === 0 ? {} : { required }) };
}

/** Checks a value from a client, and adds default values. Throws `InvalidValue` if the schema doesn't allow it. */
export const readJson = <Value>(schema: Schema<Value>, given: unknown, field = ''): Value =>
  // The checks in `read` ensure that the value has the type that the schema describes.
  (schema.read ?? ((value) => read(schema, value, field) as Value))(given, field);

/** If a flag is not set, generated clients send `wait=false`. `?wait` without a value sets it. */
const queryFlags: ReadonlyMap<string, boolean> = new Map([
  ['', true],
  ['true', true],
  ['1', true],
  ['false', false],
  ['0', false],
]);

/** Reads a value from a query, where all values are text. */
export function readQueryValue<Value>(schema: Schema<Value>, given: string, field: string): Value {
  if (schema.type === 'integer') return readJson(schema, /^[0-9]+$/.test(given) ? Number(given) : given, field);
  if (schema.type === 'boolean') return readJson(schema, queryFlags.get(given.toLowerCase()) ?? given, field);
  return readJson(schema, given, field);
}

function read(schema: Schema, given: unknown, field: string): unknown {
  const { properties, additionalProperties, items, oneOf: choices } = schema;
  const types = [schema.type ?? []].flat();
  if (given === null && types.includes('null')) return null;
  if (choices !== undefined) return readChoice(choices, given, field);
  if (isList(given) && items !== undefined && given.length <= (schema.maxItems ?? given.length))
    return given.map((item, at) => readJson(items, item, `${field}[${at}]`));
  if (isJsonObject(given) && properties !== undefined) return readObject(schema, properties, given, field);
  if (isJsonObject(given) && types.includes('object'))
    return typeof additionalProperties === 'object'
      ? mapValues(given, (value, key) => readJson(additionalProperties, value, pathOf(field, key)))
      : given;
  return isPlainValue(schema, types, given) ? given : fail(schema, field);
}

const isList = (given: unknown): given is readonly unknown[] => Array.isArray(given);

const mapValues = (map: Readonly<Record<string, unknown>>, change: (value: unknown, key: string) => unknown): unknown =>
  Object.fromEntries(Object.entries(map).map(([key, value]) => [key, change(value, key)]));

const pathOf = (field: string, key: string): string => (field === '' ? key : `${field}.${key}`);

function isPlainValue(schema: Schema, types: readonly SchemaType[], given: unknown): boolean {
  if (typeof given === 'string')
    return types.includes('string') && given.length <= (schema.maxLength ?? given.length) && isKnown(schema, given);
  if (typeof given === 'number')
    return (
      (types.includes('number') || (types.includes('integer') && Number.isSafeInteger(given))) &&
      given >= (schema.minimum ?? given) &&
      given <= (schema.maximum ?? given)
    );
  return typeof given === 'boolean' && types.includes('boolean');
}

const isKnown = (schema: Schema, given: string): boolean =>
  (schema.enum?.includes(given) ?? true) && given === (schema.const ?? given);

function readObject(schema: Schema, properties: Properties, given: Readonly<Record<string, unknown>>, field: string) {
  const unknown = Object.keys(given).find((key) => !Object.hasOwn(properties, key));
  if (unknown !== undefined) {
    const known = Object.keys(properties).join(', ');
    throw new InvalidValue(pathOf(field, unknown), `unknown key ${JSON.stringify(unknown)}: expected ${known}`);
  }
  const value: Record<string, unknown> = {};
  for (const [key, property] of Object.entries(properties)) {
    const path = pathOf(field, key);
    if (Object.hasOwn(given, key)) value[key] = readJson(property, given[key], path);
    else if (property.default !== undefined) value[key] = property.default;
    else if (schema.required?.includes(key) === true) fail(property, path, 'is missing: it must be');
  }
  return value;
}

/**
 * Reads a value with the first schema that allows it. If none does, throws the error about the most deeply nested value,
 * because its schema fits best.
 */
function readChoice(choices: readonly Schema[], given: unknown, field: string): unknown {
  let innermost: InvalidValue | null = null;
  for (const choice of choices) {
    try {
      return readJson(choice, given, field);
    } catch (error) {
      if (!(error instanceof InvalidValue)) throw error;
      if (innermost === null || error.field.length > innermost.field.length) innermost = error;
    }
  }
  throw innermost;
}

function readInstant(given: unknown, field: string): Instant {
  const read = typeof given === 'string' ? readTime(given) : null;
  return read?.ok === true ? read.time.instant : fail(time, field);
}

function fail(schema: Schema, field: string, verb = 'must be'): never {
  const example = schema.example === undefined ? '' : `, such as ${schema.example}`;
  throw new InvalidValue(field, `${field === '' ? 'the body' : field} ${verb} ${expected(schema)}${example}`);
}

/** Describes the values that a schema allows: `a whole number from 1 to 8`. */
function expected(schema: Schema): string {
  const { maximum, maxLength, maxItems } = schema;
  const [type] = [schema.type ?? 'object'].flat();
  if (schema.enum !== undefined) return `one of ${schema.enum.join(', ')}`;
  if (schema.const !== undefined) return JSON.stringify(schema.const);
  if (schema.format === 'date-time') return 'a time such as 2026-12-24T06:00:00Z';
  if (type === 'integer')
    return `a whole number${maximum === undefined ? '' : ` from ${schema.minimum ?? 0} to ${maximum}`}`;
  if (type === 'string') return `a string${maxLength === undefined ? '' : ` with at most ${maxLength} characters`}`;
  if (type === 'array') return `a list${maxItems === undefined ? '' : ` with at most ${maxItems} entries`}`;
  if (type === 'object') return schema.properties === undefined ? 'a map of strings' : 'an object';
  return type === 'boolean' ? 'true or false' : `a ${type}`;
}
