import { decode } from '@msgpack/msgpack';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodePlain, encodePlain, type Plain } from '../../../../src/encoding/msgpack.ts';
import { TupleDecoder, UNSUPPORTED } from '../../../../src/encoding/tuple-decoder.ts';

const byLibrary = (bytes: Uint8Array): unknown => decode(bytes, { useBigInt64: true });
const decoder = new TupleDecoder(byLibrary);

const scalars = fc.oneof(
  fc.constantFrom(null, true, false, '\ud800', 'x'.repeat(256), 'x'.repeat(257), 2 ** 32 - 1),
  fc.integer(),
  fc.integer({ min: -300, max: 300 }),
  fc.double(),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }),
  fc.string({ maxLength: 40, size: 'max' }),
  fc.string({ unit: 'binary' }),
  fc.uint8Array(),
);
const encoded = fc.array<Plain>(fc.oneof(scalars, fc.array(scalars)), { maxLength: 20, size: 'max' }).map(encodePlain);

it('decodes tuples like the library', () => {
  fc.assert(fc.property(encoded, (bytes) => void expect(decoder.decode(bytes)).toEqual(byLibrary(bytes))));
});

it('accepts damaged data only if the library does, and with the same result', () => {
  fc.assert(
    fc.property(encoded, fc.nat(), fc.nat(255), (bytes, position, byte) => {
      const at = position % bytes.length;
      expect(decoder.decode(bytes.subarray(0, at))).toBe(UNSUPPORTED);
      expect(decoder.decode(Uint8Array.of(...bytes, byte))).toBe(UNSUPPORTED);
      const damaged = bytes.with(at, byte);
      const value = decoder.decode(damaged);
      // The library completes a broken character with the bytes that follow its text.
      const withoutTexts = (one: unknown): unknown => {
        if (Array.isArray(one)) return one.map(withoutTexts);
        return typeof one === 'string' || one;
      };
      if (value !== UNSUPPORTED) expect(withoutTexts(value)).toEqual(withoutTexts(byLibrary(damaged)));
    }),
  );
});

it('leaves maps and deep nesting to the library', () => {
  expect(decodePlain(encodePlain([1, { key: 'value' }]))).toEqual([1, { key: 'value' }]);
  expect(decoder.decode(new Uint8Array(100_000).fill(0x91))).toBe(UNSUPPORTED);
});
