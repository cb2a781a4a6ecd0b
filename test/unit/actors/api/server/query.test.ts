import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodePercent, parseLenientInteger, Query, withPlus } from '../../../../../actors/api/server/query.ts';

describe('a query string, parsed as by net/url in Go', () => {
  it('returns the first value of a repeated key, and decodes each plus sign as a space', () => {
    const query = new Query('q=a+b%20c&q=d&pretty&empty=&=x&a%3Db=c%26d');
    expect(query.get('q')).toBe('a b c');
    expect([query.has('pretty'), query.get('pretty'), query.get('empty'), query.get('')]).toEqual([true, '', '', 'x']);
    expect(query.get('a=b')).toBe('c&d');
    expect(query.get('none')).toBeUndefined();
  });

  it('treats flags with the value false or 0 as not set', () => {
    const query = new Query('a&b=&c=true&d=1&e=false&f=0');
    expect(['a', 'b', 'c', 'd', 'e', 'f', 'g'].filter((key) => query.isOn(key))).toEqual(['a', 'b', 'c', 'd']);
  });

  it('omits pairs with an invalid escape or a semicolon', () => {
    const query = new Query('a=%zz&b=1;c=2&%=3&d=%4&e=5');
    expect(['a', 'b', 'c', '%', 'd'].map((key) => query.has(key))).toEqual([false, false, false, false, false]);
    expect(query.get('e')).toBe('5');
    expect(query.dropped).toBe('a=%zz');
    expect(['b=1;c', '%', 'x&&=%4'].map((text) => new Query(text).dropped)).toEqual(['b=1;c', '%', '=%4']);
    expect(['', '&', 'a=%25&b'].map((text) => new Query(text).dropped)).toEqual([null, null, null]);
  });

  it('a query string can contain maps such as metadata[a]=1', () => {
    const query = new Query(
      'metadata[a]=1&metadata%5Bb%5D=2&metadata[]=3&metadata[c=4&metadata]=5&metadata[d]e]=6&x[a]=7',
    );
    expect(query.map('metadata')).toEqual([
      ['a', '1'],
      ['b', '2'],
      ['d', '6'],
    ]);
  });

  it('can contain a time with an unescaped plus sign', () => {
    expect(withPlus(new Query('from=2026-01-02T03:04:05+02:00').get('from') ?? '')).toBe('2026-01-02T03:04:05+02:00');
  });

  it('returns the first value of each map key, and ignores text between the closing bracket and the equals sign', () => {
    const query = new Query('metadata[a]1=1&metadata[a]2=1&metadata[a]=2&metadata[b]=3');
    expect(query.map('metadata')).toEqual([
      ['a', '1'],
      ['b', '3'],
    ]);
  });
});

describe('decodePercent', () => {
  it.each([
    ['a%2Fb', 'a/b'],
    ['%C3%B1', 'ñ'],
    ['ñ%20', 'ñ '],
    ['%ff%fe', '\ufffd\ufffd'],
    ['a+b', 'a+b'],
    ['%', null],
    ['%4', null],
    ['%zz', null],
  ])('decodes "%s"', (text, decoded) => {
    expect(decodePercent(text, false)).toBe(decoded);
  });

  it('decodePercent reverses encodeURIComponent', () => {
    fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), (text) => {
        expect(decodePercent(encodeURIComponent(text), true)).toBe(text);
      }),
    );
  });
});

describe('parseLenientInteger', () => {
  it.each([
    ['', 0],
    ['x', 0],
    ['1.5', 0],
    ['1e3', 0],
    [' 1', 0],
    ['+7', 7],
    ['-7', -7],
    ['007', 7],
    ['99999999999999999999', Number.MAX_SAFE_INTEGER],
    ['-99999999999999999999', Number.MIN_SAFE_INTEGER],
  ])('reads "%s"', (text, value) => {
    expect(parseLenientInteger(text)).toBe(value);
  });
});
