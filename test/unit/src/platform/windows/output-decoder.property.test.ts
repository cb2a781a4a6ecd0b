import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OutputDecoder } from '../../../../../src/platform/windows/output-decoder.ts';

/** Latin-1 stands for the code page. */
function decode(...chunks: readonly Uint8Array[]): string {
  const decoder = new OutputDecoder((bytes) => Buffer.from(bytes).toString('latin1'));
  return Buffer.concat([...chunks.map((chunk) => decoder.add(chunk)), decoder.end()]).toString();
}

const wide = (text: string): Buffer => Buffer.from(text, 'utf16le');
const textOf = (characters: string) => fc.string({ unit: fc.constantFrom(...characters), maxLength: 12 });

describe('the output of programs on Windows', () => {
  it('is converted to UTF-8, however encodings are mixed and the output is split', () => {
    const line = fc.oneof(
      fc.tuple(textOf('ab "\\äß'), fc.constant<BufferEncoding>('latin1')),
      fc.tuple(textOf('ab "\\äЖ日😀'), fc.constantFrom<BufferEncoding>('utf8', 'utf16le')),
    );
    fc.assert(
      fc.property(fc.array(line), fc.integer({ min: 1, max: 50 }), (lines, size) => {
        const bytes = Buffer.concat(lines.map(([text, encoding]) => Buffer.from(`${text}\r\n`, encoding)));
        const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
          bytes.subarray(at * size, (at + 1) * size),
        );
        expect(decode(...chunks)).toBe(lines.map(([text]) => `${text}\r\n`).join(''));
      }),
    );
  });

  it('loses its byte order mark', () => {
    expect([decode(wide('\ufeffПривет')), decode(Buffer.from('\ufeffhi'))]).toEqual(['Привет', 'hi']);
  });

  it.each(['上海\r\n', 'a\r\n上海\r\n', 'a\r\nПривет\r\n日本', '上海\n'])('may be %j in UTF-16', (text) => {
    expect(decode(wide(text))).toBe(text);
  });

  it.each(['a\n', 'ab\n', 'ab\nc\n', 'ab\ncd\n'])('may be %j before UTF-16', (text) => {
    expect(decode(Buffer.concat([Buffer.from(text), wide('wide\r\n')]))).toBe(`${text}wide\r\n`);
  });

  it('may separate names with zero bytes', () => {
    expect(decode(Buffer.from('one.txt\0two.txt\0'))).toBe('one.txt\0two.txt\0');
  });

  it.each<BufferEncoding>(['utf8', 'utf16le'])('is passed on before a very long line in %s ends', (encoding) => {
    const text = `a${'😀'.repeat(50_000)}`;
    const decoder = new OutputDecoder(() => 'damaged');
    const first = decoder.add(Buffer.from(text, encoding));
    expect(first.length).toBeGreaterThan(100_000);
    expect(`${first}${decoder.end()}` === text).toBe(true);
  });
});
