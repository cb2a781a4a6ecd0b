/**
 * The same as `{ ...record, ...fields }`, for code that each run passes. If such a spread adds a field, Node.js 20 creates
 * a new hidden class for each copy. That slows down all code that reads the copy, and fills the old generation.
 */
export const withFields = <Base extends object, const Fields extends object>(
  record: Base,
  fields: Fields,
): Omit<Base, keyof Fields> & Fields => Object.assign({}, record, fields);
