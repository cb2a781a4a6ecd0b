import type { Instant } from '../common/units.ts';
import { DecodeError, type Plain, plainPairs } from './msgpack.ts';

/**
 * Describes how values of one type are converted to plain data without field names, and back. This is used for messages
 * between nodes, log entries and records of the state. Reading validates all types. `here` is the name of this node,
 * which is added to references to local actors, so that other nodes can use them.
 */
export interface Shape<in out Value> {
  readonly write: (value: Value, here: string) => Plain;
  /** Decodes a value. Throws `DecodeError`. */
  readonly read: (plain: unknown, here: string) => Value;
  /** Returns the default value for data from older releases, which don't have this field. */
  readonly whenMissing?: () => Value;
}

/** The type of the values that a shape describes. */
export type Static<Given> = Given extends Shape<infer Value> ? Value : never;

/**
 * For a field that may be absent (`name?: …`). A present value is wrapped in a list, to distinguish a value of null
 * from an absent field.
 */
interface OptionalShape<in out Value> {
  readonly optional: Shape<Value>;
}

/**
 * For a field that a later release has added to stored records. The field isn't written while it has the value `unset`
 * and no field after it is set. This way, the new field changes neither existing records nor the hash of the state.
 */
interface LaterShape<in out Value, out Unset> {
  readonly later: Shape<Value>;
  readonly unset: Unset;
  /**
   * The value that is written in place of `unset` if a later field of the record is set, because the fields are
   * identified by their positions.
   */
  readonly filler: Plain;
  /** Whether `filler` is written even if no later field of the record is set. */
  readonly isAlwaysWritten: boolean;
}

/** For a position that records no longer use. */
interface RetiredShape extends LaterShape<undefined, undefined> {
  readonly isRetired: true;
}

type IsAbsent<Field> = Field extends OptionalShape<infer _> | LaterShape<infer _, undefined> ? true : false;
type ValueOfField<Field> =
  Field extends LaterShape<infer Value, infer Unset>
    ? Value | Exclude<Unset, undefined>
    : Field extends OptionalShape<infer Value>
      ? Value
      : Static<Field>;

/** The object type that `record` derives from its fields. */
export type StaticFields<Given> = {
  readonly [Name in keyof Given as IsAbsent<Given[Name]> extends true ? never : Name]: ValueOfField<Given[Name]>;
} & { readonly [Name in keyof Given as NameIfAbsent<Name, Given[Name]>]?: ValueOfField<Given[Name]> };

type NameIfAbsent<Name, Field> = Field extends RetiredShape ? never : IsAbsent<Field> extends true ? Name : never;

/** Derives a union of message types from an object that maps each message's `type` to its fields. */
export type Messages<Given> = {
  readonly [Type in keyof Given]: { readonly type: Type } & StaticFields<Given[Type]>;
}[keyof Given];

type Named<Value> = Exclude<Extract<keyof Value, string>, 'type'>;
type FieldOf<Value, Name extends keyof Value> =
  | (Record<never, never> extends Pick<Value, Name>
      ? OptionalShape<Exclude<Value[Name], undefined>>
      : Shape<Value[Name]>)
  | LaterShape<Exclude<Value[Name], undefined>, Value[Name] | undefined>;

/**
 * The fields of an object, in the order in which they are encoded. New fields must be added at the end, with `added`.
 */
export type Fields<Value> = { readonly [Name in Named<Value>]: FieldOf<Value, Name> };

export const wrong = (expected: string, got: unknown): never => {
  throw new DecodeError(`expected ${expected}, but found ${got === null ? 'null' : typeof got}`);
};

/** Creates a shape for values that are stored unchanged and only need a type check. */
function checked<Value>(expected: string, holds: (value: unknown) => boolean): Shape<Value> {
  return {
    write: (value) => value as Plain,
    read: (plain) => (holds(plain) ? (plain as Value) : wrong(expected, plain)),
  };
}

export const text = <Text extends string>(): Shape<Text> => checked('a text', (value) => typeof value === 'string');
export const flag: Shape<boolean> = checked('a boolean', (value) => typeof value === 'boolean');
/** A non-negative integer. */
export const count = <Count extends number>(): Shape<Count> =>
  checked('a count', (value) => Number.isSafeInteger(value) && Number(value) >= 0);
/** A finite number. */
export const amount = <Amount extends number>(): Shape<Amount> =>
  checked('a number', (value) => Number.isFinite(value));
/** A 64-bit integer. */
export const long = <Long extends bigint>(): Shape<Long> =>
  checked('a 64-bit integer', (value) => typeof value === 'bigint');

/**
 * Reads bytes as a copy. A view would keep the whole message in memory, and sending the view to another thread would
 * copy the whole message.
 */
export const bytes: Shape<Uint8Array> = {
  write: (value) => value,
  read: (plain) => (plain instanceof Uint8Array ? plain.slice() : wrong('bytes', plain)),
};

export const bytesOf = (length: number): Shape<Uint8Array> => ({
  write: (value) => value,
  read: (plain) =>
    plain instanceof Uint8Array && plain.length === length ? plain.slice() : wrong(`${length} bytes`, plain),
});

/** Unix time as seconds and nanoseconds. */
export const instant: Shape<Instant> = {
  write: ([seconds, nanos]) => [seconds, nanos],
  read: (plain) => {
    const [seconds, nanos]: readonly unknown[] = Array.isArray(plain) ? plain : [];
    return typeof seconds === 'number' && typeof nanos === 'number' ? [seconds, nanos] : wrong('an instant', plain);
  },
};

export const oneOf = <const Choice extends string>(...choices: readonly Choice[]): Shape<Choice> =>
  checked(`one of ${choices.join(', ')}`, (value) => choices.some((choice) => choice === value));

/** A field with a single possible value. */
export const constant = <const Value extends string | boolean>(only: Value): Shape<Value> =>
  checked(String(only), (value) => value === only);

export const nullable = <Value>(shape: Shape<Value>): Shape<Value | null> => ({
  write: (value, here) => (value === null ? null : shape.write(value, here)),
  read: (plain, here) => (plain === null ? null : shape.read(plain, here)),
});

/** Marks a field that may be absent. */
export const optional = <Value>(shape: Shape<Value>): OptionalShape<Value> => ({ optional: shape });

/** Marks a field that a later release has added. `whenMissing` returns its value for data from older releases. */
export const added = <Value>(shape: Shape<Value>, whenMissing: () => NoInfer<Value>): Shape<Value> => ({
  ...shape,
  whenMissing,
});

/**
 * Marks a field that a later release has added to stored records. While the field has the value `unset`, it isn't
 * written. By default, `unset` is undefined, so the field is then absent.
 */
export function later<Value>(shape: Shape<Value>): LaterShape<Value, undefined>;
export function later<Value, const Unset>(
  shape: Shape<Value>,
  unset: Unset,
  filler?: LaterShape<Value, Unset>['filler'],
): LaterShape<Value, Unset>;
export function later<Value>(shape: Shape<Value>, unset?: unknown, filler: Plain = null): LaterShape<Value, unknown> {
  return { later: shape, unset, filler, isAlwaysWritten: false };
}

/** Replaces the filler of a field: one format can need another one than the others, because its readers reject null. */
export const withFiller = <Value>(
  field: LaterShape<Value, undefined>,
  filler: readonly [] | Uint8Array,
): LaterShape<Value, undefined> => ({ ...field, filler });

/** Marks a field that may be absent and is then stored as null. */
export const absentAsNull = <Value>(shape: Shape<Value>): LaterShape<Value, undefined> => ({
  later: shape,
  unset: undefined,
  filler: null,
  isAlwaysWritten: true,
});

/**
 * Keeps the position of a field that no longer exists. Its stored value is ignored. `required`: the value to write if the
 * previous release needs one.
 */
export const retired = (required?: Plain): RetiredShape => ({
  later: { write: () => null, read: () => undefined },
  unset: undefined,
  filler: required ?? null,
  isAlwaysWritten: required !== undefined,
  isRetired: true,
});

type OptionalFields<Given> = {
  readonly [Name in keyof Given]: Given[Name] extends LaterShape<infer Value, undefined> ? OptionalShape<Value> : never;
};

/** Converts fields of stored records to fields of messages, which encode absent fields differently. */
export const optionalFields = <const Given extends AnyFields>(fields: Given): OptionalFields<Given> =>
  Object.fromEntries(
    Object.entries(fields).map(([name, field]) => [
      name,
      { optional: (field as LaterShape<unknown, undefined>).later },
    ]),
  ) as unknown as OptionalFields<Given>;

export const listOf = <Value>(shape: Shape<Value>): Shape<readonly Value[]> => ({
  write: (values, here) => values.map((value) => shape.write(value, here)),
  read: (plain, here) =>
    Array.isArray(plain) ? plain.map((value) => shape.read(value, here)) : wrong('a list', plain),
});

/** Encoded as a flat list of names and values, so that a name such as `__proto__` has no special effect. */
export const mapOf = <Value>(shape: Shape<Value>): Shape<Readonly<Record<string, Value>>> => ({
  write: (map, here) => Object.entries(map).flatMap(([name, value]) => [name, shape.write(value, here)]),
  read: readMap(shape),
});

/** Like `mapOf`, but sorted bytewise, so that equal maps have the same encoding on every node. */
export const sortedMapOf = <Value>(shape: Shape<Value>): Shape<Readonly<Record<string, Value>>> => ({
  write: (map, here) => plainPairs(map, (value) => shape.write(value, here)),
  read: readMap(shape),
});

const readMap =
  <Value>(shape: Shape<Value>): Shape<Readonly<Record<string, Value>>>['read'] =>
  (plain, here) => {
    if (!Array.isArray(plain) || plain.length % 2 !== 0) return wrong('a map', plain);
    const map = Object.create(null) as Record<string, Value>;
    for (let at = 0; at < plain.length; at += 2) {
      const name: unknown = plain[at];
      map[typeof name === 'string' ? name : wrong('a name', name)] = shape.read(plain[at + 1], here);
    }
    return map;
  };

export const stringMap = mapOf<string>(text());
export const sortedStringMap = sortedMapOf<string>(text());

/** How a field is encoded. See `LaterShape` for the optional properties. */
interface Field {
  readonly name: string;
  readonly shape: Shape<unknown>;
  readonly kind: 'required' | 'optional' | 'later';
  readonly unset?: unknown;
  readonly filler?: Plain;
  readonly isAlwaysWritten?: boolean;
}

type AnyFields = Readonly<Record<string, unknown>>;

function fieldOf([name, field]: readonly [string, unknown]): Field {
  const {
    optional: present,
    later: appended,
    ...unset
  } = field as Partial<OptionalShape<unknown> & LaterShape<unknown, unknown>>;
  if (present !== undefined) return { name, shape: present, kind: 'optional' };
  if (appended !== undefined) return { name, shape: appended, kind: 'later', ...unset };
  return { name, shape: field as Shape<unknown>, kind: 'required' };
}

/** An object with these fields, which are encoded in this order. Additional fields from newer releases are ignored. */
export const struct = <Value extends object>(fields: Fields<Value>): Shape<Value> => shapeOf<Value>(fields);

/** Like `struct`, for an object whose type is derived from its fields (see `Static`). */
export const record = <const Given extends AnyFields>(fields: Given): Shape<StaticFields<Given>> =>
  shapeOf<StaticFields<Given>>(fields);

/**
 * Like `record`, for dozens of fields of which none can be absent. If they were added to an empty object one by one, V8
 * would turn it into a hash table, which is ten times as large.
 */
export function largeRecord<const Given extends AnyFields>(fields: Given): Shape<StaticFields<Given>> {
  const template = Object.fromEntries(Object.keys(fields).map((name) => [name, undefined]));
  return shapeOf<StaticFields<Given>>(fields, () => ({ ...template }));
}

function shapeOf<Value>(fields: AnyFields, create = (): Record<string, unknown> => ({})): Shape<Value> {
  const known = Object.entries(fields).map(fieldOf);
  // Runs and attempts end with dozens of fields that are rarely set.
  const presentFields = 1 + known.findLastIndex(({ kind, unset }) => kind !== 'later' || unset !== undefined);
  return {
    write: (value, here) => {
      const isWritten = (field: Field): boolean =>
        field.isAlwaysWritten === true || !isUnset(field, value[field.name as keyof Value]);
      const plain = new Array<Plain>(known.findLastIndex(isWritten) + 1);
      for (let at = 0; at < plain.length; at += 1) {
        const field = known[at] as Field;
        const own: unknown = value[field.name as keyof Value];
        plain[at] = isUnset(field, own) ? (field.filler ?? null) : writeField(field, own, here);
      }
      return plain;
    },
    read: (plain, here) => {
      if (!Array.isArray(plain)) return wrong('an object', plain);
      const value = create();
      const end = Math.min(known.length, Math.max(presentFields, plain.length));
      for (let at = 0; at < end; at += 1) {
        const field = known[at] as Field;
        const own = readField(field, plain, at, here);
        if (own !== undefined) value[field.name] = own;
      }
      return value as Value;
    },
  };
}

const isUnset = ({ kind, unset }: Field, value: unknown): boolean => kind === 'later' && value === unset;

function writeField({ shape, kind }: Field, value: unknown, here: string): Plain {
  if (kind !== 'optional') return shape.write(value, here);
  return value === undefined ? null : [shape.write(value, here)];
}

function readField(field: Field, plain: readonly unknown[], at: number, here: string): unknown {
  const { name, shape, kind, unset, filler = null } = field;
  const isMissing = at >= plain.length;
  const value = plain[at];
  if (kind === 'later')
    return isMissing || isFiller(value, filler, at === plain.length - 1) ? unset : shape.read(value, here);
  if (kind === 'optional') {
    if (isMissing || value === null) return undefined;
    return Array.isArray(value) && value.length === 1 ? shape.read(value[0], here) : wrong(name, value);
  }
  if (!isMissing) return shape.read(value, here);
  return shape.whenMissing === undefined ? wrong(name, undefined) : shape.whenMissing();
}

/** A list or byte array is only a filler if another field follows. At the end of a record, it is an empty value. */
const isFiller = (value: unknown, filler: Plain, isLast: boolean): boolean =>
  value === filler || (!isLast && isEmpty(filler) && isEmpty(value));

const isEmpty = (value: unknown): boolean =>
  (Array.isArray(value) || value instanceof Uint8Array) && value.length === 0;

type TaggedValue = { readonly type: string };
type Variants<Value extends TaggedValue> = {
  readonly [Type in Value['type']]: readonly [code: number, Shape<Extract<Value, { readonly type: Type }>>];
};

/**
 * One of several object types, which are distinguished by their `type` field. Each type is encoded as a number, which
 * must never change.
 */
export function variants<Value extends TaggedValue>(known: Variants<Value>): Shape<Value> {
  const all = Object.entries(known as unknown as Record<string, readonly [number, Shape<unknown>]>);
  const codes = new Map(all.map(([type, [code, shape]]) => [type, { code, shape }]));
  const types = new Map(all.map(([type, [code, shape]]) => [code, { type, shape }]));
  return {
    write: (value, here) => {
      const row = codes.get(value.type);
      if (row === undefined) throw new DecodeError(`values of type ${value.type} can't be encoded`);
      return [row.code, row.shape.write(value, here)];
    },
    read: (plain, here) => {
      const row = Array.isArray(plain) ? types.get(plain[0] as number) : undefined;
      if (row === undefined || !Array.isArray(plain)) return wrong('an object of a known type', plain);
      return Object.assign({ type: row.type }, row.shape.read(plain[1], here)) as unknown as Value;
    },
  };
}

type TaggedShapes = Readonly<Record<string, readonly [code: number | string, shape: unknown]>>;

/** The union type that `tagged` derives from its shapes. */
export type StaticTagged<Known extends TaggedShapes> = {
  readonly [Type in keyof Known]: { readonly type: Type } & Static<Known[Type][1]>;
}[keyof Known];

/**
 * Like `variants`, for a union type that is derived from its shapes. The fields are stored directly after the code, not
 * in a separate list.
 */
export function tagged<const Known extends TaggedShapes>(known: Known): Shape<StaticTagged<Known>> {
  const all = Object.entries(known).map(([type, [code, shape]]) => ({ type, code, shape: shape as Shape<unknown> }));
  const byType = new Map(all.map((row) => [row.type, row]));
  const byCode = new Map(all.map((row) => [row.code, row]));
  return {
    write: (value, here) => {
      const row = byType.get(String(value.type));
      if (row === undefined) throw new DecodeError(`values of type ${String(value.type)} can't be encoded`);
      return [row.code, ...(row.shape.write(value, here) as readonly Plain[])];
    },
    read: (plain, here) => {
      const [code, ...fields]: readonly unknown[] = Array.isArray(plain) ? plain : [];
      const row = byCode.get(code as number | string);
      if (row === undefined) return wrong('an object of a known type', plain);
      return Object.assign({ type: row.type }, row.shape.read(fields, here)) as unknown as StaticTagged<Known>;
    },
  };
}
