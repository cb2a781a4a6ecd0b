import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runToCompletion } from '../../../../src/common/time-slices.ts';
import { type DocumentScan, limits, scanDocument, scanValue } from '../../../../src/encoding/json-reader.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const scanAll = (document: Uint8Array): DocumentScan => runToCompletion(scanDocument(document));
const errorOf = (text: string): string | null => {
  const scan = scanValue(bytes(text));
  return scan.ok ? null : scan.error;
};

describe('scanValue with invalid JSON', () => {
  it.each([
    ['', 'EOF'],
    [' \n\t\r', 'EOF'],
    ['{', 'unexpected EOF'],
    ['{"a"', 'unexpected EOF'],
    ['{"a":', 'unexpected EOF'],
    ['{"a":1', 'unexpected EOF'],
    ['[1,', 'unexpected EOF'],
    ['"abc', 'unexpected EOF'],
    ['"a\\', 'unexpected EOF'],
    ['"\\u12', 'unexpected EOF'],
    ['nul', 'unexpected EOF'],
    ['-', 'unexpected EOF'],
    ['1.', 'unexpected EOF'],
    ['1e', 'unexpected EOF'],
    ['1e+', 'unexpected EOF'],
    ['xx', "invalid character 'x' looking for beginning of value"],
    ['[,', "invalid character ',' looking for beginning of value"],
    ['[1,]', "invalid character ']' looking for beginning of value"],
    ['{bad', "invalid character 'b' looking for beginning of object key string"],
    ['{"a":1,}', "invalid character '}' looking for beginning of object key string"],
    ["{'a':1}", "invalid character '\\'' looking for beginning of object key string"],
    ['{"a" 1}', "invalid character '1' after object key"],
    ['{"a":1 "b"', "invalid character '\"' after object key:value pair"],
    ['{"a":01}', "invalid character '1' after object key:value pair"],
    ['[1 2]', "invalid character '2' after array element"],
    ['"a\nb"', "invalid character '\\n' in string literal"],
    ['"a\u0000"', "invalid character '\\x00' in string literal"],
    ['"\\x"', "invalid character 'x' in string escape code"],
    ['"\\u12g4"', "invalid character 'g' in \\u hexadecimal character escape"],
    ['-x', "invalid character 'x' in numeric literal"],
    ['1.x', "invalid character 'x' after decimal point in numeric literal"],
    ['1ex', "invalid character 'x' in exponent of numeric literal"],
    ['trux', "invalid character 'x' in literal true (expecting 'e')"],
    ['fals0', "invalid character '0' in literal false (expecting 'e')"],
    ['nil', "invalid character 'i' in literal null (expecting 'u')"],
    ['+1', "invalid character '+' looking for beginning of value"],
    ['NaN', "invalid character 'N' looking for beginning of value"],
    ['\ufeff{}', "invalid character 'ï' looking for beginning of value"],
    ['\u0000', "invalid character '\\x00' looking for beginning of value"],
    ['\u007f', "invalid character '\\x7f' looking for beginning of value"],
    ['\u00ad', "invalid character 'Â' looking for beginning of value"],
  ])('reports the same error as Go for %j: %s', (text, error) => {
    expect(errorOf(text)).toBe(error);
  });

  it('reports an unprintable non-ASCII byte by its code', () => {
    expect(scanValue(Uint8Array.of(0x85))).toMatchObject({
      ok: false,
      error: "invalid character '\\u0085' looking for beginning of value",
    });
  });
});

describe('scanValue with text after the first value', () => {
  it.each([
    ['{} xx', 2],
    [' [1, 2]]', 7],
    ['"x"yy', 3],
    ['5x', 1],
    ['01', 1],
    ['-0.5e-3,', 7],
    ['null', 4],
    ['truefalse', 4],
    ['{"a":{"b":[{}]}}}', 16],
  ])('finds the end of the value in %j at %i', (text, end) => {
    expect(scanValue(bytes(text))).toEqual({ ok: true, end });
  });
});

describe('scanValue with nested JSON', () => {
  it('accepts the same nesting depth as Go', () => {
    const nested = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels);
    expect(errorOf(nested(limits.jsonDepth))).toBeNull();
    expect(errorOf(nested(limits.jsonDepth + 1))).toBe("invalid character '[' exceeded max depth");
    expect(errorOf('{"a":'.repeat(100_000))).toBe("invalid character '{' exceeded max depth");
  });
});

describe('scanDocument', () => {
  it.each([
    ['[] x', "invalid character 'x' after top-level value"],
    ['', 'unexpected end of JSON input'],
    ['[1', 'unexpected end of JSON input'],
    ['{]', "invalid character ']' looking for beginning of object key string"],
  ])('reports the same error as Go for %j: %s', (text, error) => {
    expect(scanAll(bytes(text))).toMatchObject({ ok: false, error });
  });

  it('accepts whitespace around the value', () => {
    expect(scanAll(bytes(' {} \n')).ok).toBe(true);
  });
});

describe('scanDocument compared with JSON.parse', () => {
  const isJson = (text: string): boolean => {
    try {
      JSON.parse(text);
      return true;
    } catch {
      return false;
    }
  };

  it('accepts the output of JSON.stringify', () => {
    fc.assert(fc.property(fc.json(), (text) => scanAll(bytes(text)).ok));
  });

  it('agrees with JSON.parse on random strings of JSON syntax characters', () => {
    const alphabet = fc.constantFrom(...'{}[],:"\\ \n0123456789-+.eEabcdeflnrstu'.split(''));
    fc.assert(
      fc.property(fc.string({ unit: alphabet, maxLength: 12 }), (text) => {
        expect(scanAll(bytes(text)).ok).toBe(isJson(text));
      }),
      { numRuns: 4_000 },
    );
  });

  it('agrees with JSON.parse on JSON with one character changed, removed or inserted', () => {
    fc.assert(
      fc.property(
        fc.json({ maxDepth: 3 }),
        fc.nat(),
        fc.constantFrom('', '"', '{', ']', ',', '\\', '1', ' '),
        fc.nat(1),
        (text, at, by, cut) => {
          const position = at % (text.length + 1);
          const changed = text.slice(0, position) + by + text.slice(position + cut);
          const wellFormed = Buffer.from(changed).toString('utf8');
          expect(scanAll(bytes(wellFormed)).ok).toBe(isJson(wellFormed));
        },
      ),
      { numRuns: 1_000 },
    );
  });
});
