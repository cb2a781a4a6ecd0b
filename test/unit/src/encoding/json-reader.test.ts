import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { JsonReader, NoJson } from '../../../../src/encoding/json-reader.ts';

/** Reads the next value. The result is the same as that of `JSON.parse`. */
function nextValue(reader: JsonReader): unknown {
  const kind = reader.kind();
  if (kind === 'string') return reader.string();
  if (kind === 'bool') return reader.boolean();
  if (kind === 'number') return Number(reader.raw());
  if (kind === 'null') {
    reader.skip();
    return null;
  }
  reader.enter();
  if (kind === 'array') {
    const list: unknown[] = [];
    while (reader.element()) list.push(nextValue(reader));
    return list;
  }
  const members: [string, unknown][] = [];
  for (let key = reader.key(); key !== null; key = reader.key()) members.push([key, nextValue(reader)]);
  return Object.fromEntries(members);
}

/** Returns a list with the value, or an empty list if the text is not valid JSON. */
function readBy(read: (text: string) => unknown, text: string): readonly unknown[] {
  try {
    return [read(text)];
  } catch (error) {
    if (error instanceof NoJson || error instanceof SyntaxError) return [];
    throw error;
  }
}

function readWhole(text: string): unknown {
  const reader = new JsonReader(Buffer.from(text));
  const value = nextValue(reader);
  reader.end();
  return value;
}

function expectTheSame(text: string): void {
  expect(readBy(readWhole, text)).toEqual(readBy((json) => JSON.parse(json), text));
}

const anyJson = fc.json({ stringUnit: 'binary' });

describe('JsonReader compared with JSON.parse', () => {
  it('reads the output of JSON.stringify, with and without indentation', () => {
    fc.assert(
      fc.property(anyJson, fc.constantFrom('', ' ', '\t'), (text, indent) =>
        expectTheSame(JSON.stringify(JSON.parse(text), null, indent)),
      ),
    );
  });

  it('reads strings whose characters are all escaped', () => {
    const escaped = (literal: string): string => {
      const units = String(JSON.parse(literal)).split('');
      return `"${units.map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join('')}"`;
    };
    fc.assert(fc.property(anyJson, (text) => expectTheSame(text.replace(/"(?:[^"\\]|\\.)*"/g, escaped))));
  });

  it('agrees with JSON.parse on random strings of JSON syntax characters', () => {
    const alphabet = fc.constantFrom(...'{}[],:"\\ \n0123456789-+.eEabcdeflnrstu'.split(''));
    fc.assert(fc.property(fc.string({ unit: alphabet, maxLength: 12 }), expectTheSame), { numRuns: 4_000 });
  });

  it('agrees with JSON.parse on JSON with one character changed, removed or inserted', () => {
    const by = fc.constantFrom('', '"', '{', ']', ',', ':', '\\', '1', ' ', 'é');
    fc.assert(
      fc.property(fc.json({ maxDepth: 3 }), fc.nat(), by, fc.nat(1), (text, at, character, cut) => {
        const position = at % (text.length + 1);
        expectTheSame(Buffer.from(text.slice(0, position) + character + text.slice(position + cut)).toString());
      }),
      { numRuns: 1_000 },
    );
  });
});

it('JsonReader returns the raw text of a value, and continues after it', () => {
  const reader = new JsonReader(Buffer.from('{"é" : [1, {"b":"ü\\n"}] , "c":1.50}'));
  reader.enter();
  expect([reader.key(), reader.raw(), reader.key(), reader.raw(), reader.key()]).toEqual([
    'é',
    '[1, {"b":"ü\\n"}]',
    'c',
    '1.50',
    null,
  ]);
});
