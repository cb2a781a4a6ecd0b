import { describe, expect, it } from 'vitest';
import {
  constant,
  count,
  flag,
  InvalidValue,
  integer,
  listOf,
  moment,
  nullable,
  objectOf,
  oneOf,
  optional,
  readJson,
  readQueryValue,
  type Schema,
  stringMap,
  text,
} from '../../../../src/encoding/json-schema.ts';

const order = {
  ...objectOf({
    id: text,
    size: { ...integer(1, 9), default: 3 },
    colour: optional(oneOf(['red', 'blue'])),
    kind: optional(constant('order')),
    at: optional(nullable(moment)),
    tags: optional(stringMap),
    parts: optional({ ...listOf(objectOf({ name: text, isSpare: optional(flag) })), maxItems: 2 }),
    weight: optional<number | string>({ oneOf: [count, text] }),
    due: optional<unknown>({ oneOf: [moment, objectOf({ at: moment })] }),
  }),
  example: '{"id":"a1"}',
};

function errorOf<Value>(schema: Schema<Value>, given: unknown): readonly [field: string, message: string] | null {
  try {
    readJson(schema, given);
    return null;
  } catch (error) {
    return error instanceof InvalidValue ? [error.field, error.message] : ['', String(error)];
  }
}

describe('readJson', () => {
  it('converts times and adds default values', () => {
    const given = { id: 'a', at: '1970-01-01T00:00:01+00:00', parts: [{ name: 'wheel' }], weight: 'heavy' };
    expect(readJson(order, given)).toEqual({ ...given, at: 1_000, size: 3 });
    expect(readJson(order, { id: 'a', at: null, size: 9 })).toEqual({ id: 'a', at: null, size: 9 });
  });

  it('reads the key __proto__ of a map like any other key', () =>
    expect(Object.keys(readJson(stringMap, JSON.parse('{"__proto__":"x"}')))).toEqual(['__proto__']));

  it.each([
    [undefined, '', 'the body must be an object, such as {"id":"a1"}'],
    [[], '', 'the body must be an object, such as {"id":"a1"}'],
    [{}, 'id', 'id is missing: it must be a string'],
    [{ id: null }, 'id', 'id must be a string'],
    [{ id: 'a', toString: 1 }, 'toString', /^unknown key "toString": expected id, size, colour/],
    [{ id: 'a', size: 10 }, 'size', 'size must be a whole number from 1 to 9'],
    [{ id: 'a', size: 1.5 }, 'size', 'size must be a whole number from 1 to 9'],
    [{ id: 'a', colour: 'green' }, 'colour', 'colour must be one of red, blue'],
    [{ id: 'a', kind: 'offer' }, 'kind', 'kind must be "order"'],
    [{ id: 'a', at: 'noon' }, 'at', 'at must be a time such as 2026-12-24T06:00:00Z'],
    [{ id: 'a', tags: { b: 1 } }, 'tags.b', 'tags.b must be a string'],
    [{ id: 'a', parts: [{ name: 'a' }, { name: 'b', isSpare: 1 }] }, 'parts[1].isSpare', /must be true or false$/],
    [{ id: 'a', parts: [1, 2, 3] }, 'parts', 'parts must be a list with at most 2 entries'],
    [{ id: 'a', weight: true }, 'weight', 'weight must be a whole number'],
    [{ id: 'a', due: 'noon' }, 'due', 'due must be a time such as 2026-12-24T06:00:00Z'],
    [{ id: 'a', due: { at: 'noon' } }, 'due.at', 'due.at must be a time such as 2026-12-24T06:00:00Z'],
  ])('rejects %j and names the field "%s"', (given, field, message) =>
    expect(errorOf(order, given)).toEqual([
      field,
      typeof message === 'string' ? message : expect.stringMatching(message),
    ]),
  );
});

describe('readQueryValue', () => {
  it('converts numbers and flags', () => {
    expect(readQueryValue(count, '12', 'n')).toBe(12);
    expect(['', 'true', '1', 'false', '0'].map((given) => readQueryValue(flag, given, 'wait'))).toEqual([
      ...[true, true, true],
      ...[false, false],
    ]);
    expect(() => readQueryValue(integer(1, 5), '-1', 'n')).toThrow('n must be a whole number from 1 to 5');
  });
});
