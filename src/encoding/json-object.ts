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
