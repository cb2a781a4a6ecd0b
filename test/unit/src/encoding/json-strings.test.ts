import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeStringLiteral, decodeUtf8 } from '../../../../src/encoding/json-reader.ts';
import {
  indentJson,
  jsonBytes,
  jsonString,
  jsonStringMap,
  jsonStrings,
  jsonText,
  withProperties,
} from '../../../../src/encoding/json-writer.ts';

const decode = (literal: string | Uint8Array): string =>
  decodeStringLiteral(typeof literal === 'string' ? literal : decodeUtf8(literal));

describe('decodeStringLiteral', () => {
  it.each([
    ['"a\\n\\t\\b\\f\\r\\/\\\\\\""', 'a\n\t\b\f\r/\\"'],
    ['"\\u0041\\u00e9"', 'Aé'],
    ['"\\ud83d\\ude00"', '😀'],
    ['"\\uD83D\\uDE00"', '😀'],
    ['"\\ud800"', '\ufffd'],
    ['"\\udc00\\ud800"', '\ufffd\ufffd'],
    ['"\\ud800\\ud83d\\ude00"', '\ufffd😀'],
    ['"\\ud800\\u0041"', '\ufffdA'],
    ['"\\ud800x"', '\ufffdx'],
    ['"\\ud800\\n"', '\ufffd\n'],
    ['"\\u0041\\\\u0042"', 'A\\u0042'],
    ['"\\u0000"', '\u0000'],
  ])('decodes %s', (literal, text) => {
    expect(decode(literal)).toBe(text);
  });

  it('decodeStringLiteral replaces each invalid UTF-8 byte with U+FFFD', () => {
    const inner = [0x61, 0xff, 0xe2, 0x82, 0x62, 0xed, 0xa0, 0x80, 0xc0, 0x80, 0xf4, 0x90, 0x80, 0x80, 0xc3];
    const text = `a${'\ufffd'.repeat(3)}b${'\ufffd'.repeat(10)}`;
    expect(decode(Uint8Array.from([0x22, ...inner, 0x22]))).toBe(text);
  });

  it('decodeStringLiteral restores any string written by JSON.stringify', () => {
    fc.assert(fc.property(fc.string({ unit: 'binary' }), (text) => decode(JSON.stringify(text)) === text));
  });
});

describe('decodeUtf8', () => {
  it('decodeUtf8 decodes valid UTF-8 unchanged, and never returns a lone surrogate', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        expect(decodeUtf8(bytes)).not.toMatch(/\p{Surrogate}/u);
      }),
    );
    fc.assert(fc.property(fc.string({ unit: 'binary' }), (text) => decodeUtf8(Buffer.from(text)) === text));
  });
});

describe('jsonString and jsonBytes', () => {
  it.each([
    ['a<b>&c', '"a\\u003cb\\u003e\\u0026c"'],
    ['\u2028\u2029', '"\\u2028\\u2029"'],
    ['\b\f\n\r\t', '"\\b\\f\\n\\r\\t"'],
    ['\u0000\u001f\u007f', '"\\u0000\\u001f\u007f"'],
    ['"\\/', '"\\"\\\\/"'],
    ['\ufffd é 😀', '"\ufffd é 😀"'],
  ])('escape %j as Go does', (text, json) => {
    expect(jsonString(text)).toBe(json);
    expect(jsonBytes(Buffer.from(text))).toBe(json);
  });

  it('jsonBytes replaces each invalid UTF-8 byte with the escape sequence of U+FFFD', () => {
    expect(jsonBytes(Uint8Array.of(0x3c, 0xff, 0x0a, 0xe2, 0x82, 0x61))).toBe('"\\u003c\\ufffd\\n\\ufffd\\ufffda"');
  });

  it('for any bytes, JSON.parse reads the output of jsonBytes as the same text as decodeUtf8 returns', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => JSON.parse(jsonBytes(bytes)) === decodeUtf8(bytes)),
    );
  });
});

it('jsonBytes distinguishes invalid UTF-8 bytes from U+FFFD and noncharacters in the text', () => {
  const bytes = Buffer.concat([Buffer.from('\ufdd0\ufffd<'), Buffer.of(0xff, 0xe2, 0x82), Buffer.from('\ufdd1')]);
  expect(jsonBytes(bytes)).toBe('"\ufdd0\ufffd\\u003c\\ufffd\\ufffd\\ufffd\ufdd1"');
});

describe('JSON maps and lists of strings', () => {
  it('jsonStringMap sorts keys by their UTF-8 bytes, even beyond the Basic Multilingual Plane', () => {
    const map = { b: '1', a: '2', B: '3', '\uffee': '4', '😀': '5', é: '6', '': '7' };
    expect(jsonStringMap(map)).toBe('{"":"7","B":"3","a":"2","b":"1","é":"6","\uffee":"4","😀":"5"}');
  });

  it('jsonStringMap and jsonStrings distinguish null from an empty map or list', () => {
    expect([jsonStringMap(null), jsonStringMap({})]).toEqual(['null', '{}']);
    expect([jsonStrings(null), jsonStrings([])]).toEqual(['null', '[]']);
  });
});

describe('indentJson', () => {
  it('indentJson indents by four spaces, and keeps empty arrays and objects on one line', () => {
    const compact = '{"a":[1,{"b":"x,:{}[]\\""}],"c":{},"d":[],"e":null}';
    expect(indentJson(compact)).toBe(
      '{\n    "a": [\n        1,\n        {\n            "b": "x,:{}[]\\""\n        }\n    ],\n    "c": {},\n    "d": [],\n    "e": null\n}',
    );
  });

  it('indentJson has the same result as JSON.stringify with an indentation of four spaces', () => {
    fc.assert(
      fc.property(fc.jsonValue(), (value) => indentJson(JSON.stringify(value)) === JSON.stringify(value, null, 4)),
    );
  });
});

describe('jsonText', () => {
  it('writes the same value as JSON.stringify', () => {
    fc.assert(
      fc.property(fc.jsonValue(), (value) => JSON.stringify(JSON.parse(jsonText(value))) === JSON.stringify(value)),
    );
  });

  it('writes all digits of a bigint, bytes as a string, and no undefined properties', () => {
    const value = { group: 1_790_000_000_000_000_001n, stop: undefined, '<': [Uint8Array.of(0x26, 0xff), Number.NaN] };
    expect(jsonText(value)).toBe('{"group":1790000000000000001,"\\u003c":["\\u0026\\ufffd",null]}');
  });
});

it('withProperties adds only properties that have a value', () => {
  expect(withProperties('{"a":1}', { b: undefined, c: [2] })).toBe('{"a":1,"c":[2]}');
  expect(withProperties('{"a":1}', { b: undefined })).toBe('{"a":1}');
});
