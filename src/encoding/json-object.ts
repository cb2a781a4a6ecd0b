/** A JSON object whose values have not been checked. */
export type JsonObject = Readonly<Record<string, unknown>>;

export const isJsonObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** The known keys of an object. If its type is a union, these are the keys of all members. */
export type KeyOf<Given> = Given extends unknown ? keyof Given & string : never;

/** Returns a member of an object that has not been checked, even if the compiler knows its type. */
export const memberOf = <Given extends object>(object: Given, key: KeyOf<Given>): unknown =>
  (object as JsonObject)[key];

/** Returns a member of an object. Empty if it isn't a text. */
export const textOf = <Given extends object>(object: Given, key: KeyOf<Given>): string => {
  const value = memberOf(object, key);
  return typeof value === 'string' ? value : '';
};

export const numberOf = <Given extends object>(object: Given, key: KeyOf<Given>): number => {
  const value = memberOf(object, key);
  return typeof value === 'number' ? value : 0;
};

/** Returns an own member of a value that may not even be an object. */
export const fieldOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? Object.getOwnPropertyDescriptor(value, name)?.value : undefined;

export function textIn(value: unknown, name: string): string {
  const text = fieldOf(value, name);
  return typeof text === 'string' ? text : '';
}

export function listIn(value: unknown, name: string): readonly unknown[] {
  const list = fieldOf(value, name);
  return Array.isArray(list) ? list : [];
}

/** Returns null if the text is not JSON. */
export function parseOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Returns all values with their paths, such as `retry.interval`. An empty object counts as one value. */
export function flatValues(
  object: Readonly<Record<string, unknown>>,
  prefix = '',
): readonly (readonly [path: string, value: string])[] {
  return Object.entries(object).flatMap(([key, value]) => {
    const path = prefix + key;
    if (isJsonObject(value) && Object.keys(value).length > 0) return flatValues(value, `${path}.`);
    return [[path, typeof value === 'string' ? value : JSON.stringify(value)] as const];
  });
}
