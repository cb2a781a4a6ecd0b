import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PluginResponse, ResponseLines } from '../../../../../src/executors/plugins/answer.ts';
import { GobDecoder, GobEncoder, type GobType, type GobValue } from '../../../../../src/executors/plugins/dkron/gob.ts';

/** Splits the bytes at these positions. */
function cut(bytes: Uint8Array, at: readonly number[]): readonly Uint8Array[] {
  const ends = [...new Set(at.map((place) => place % (bytes.length + 1)))].sort((a, b) => a - b);
  return [...ends, bytes.length].map((end, index) => bytes.subarray(ends[index - 1] ?? 0, end));
}

const cuts = fc.array(fc.nat(), { maxLength: 8 });

describe("gobs (Go's binary encoding)", () => {
  const inner: GobType = { name: 'Inner', fields: { Seconds: 'int', Nanos: 'uint' } };
  const outer: GobType = {
    name: 'Outer',
    fields: { Text: 'string', Yes: 'bool', Bytes: 'bytes', Inner: inner, Config: { map: ['string', 'string'] } },
  };
  const values = fc.record({
    Text: fc.string({ unit: 'binary', maxLength: 300 }),
    Yes: fc.boolean(),
    Bytes: fc.uint8Array({ maxLength: 300 }),
    Inner: fc.record({
      Seconds: fc.bigInt({ min: -(1n << 63n), max: (1n << 63n) - 1n }),
      Nanos: fc.bigInt(0n, (1n << 64n) - 1n),
    }),
    Config: fc.array(fc.tuple(fc.string(), fc.string())).map((entries) => new Map(entries)),
  });
  /** Removes zero values, because Go doesn't encode them. */
  const plain = (value: GobValue): unknown => {
    if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
    if (value instanceof Map) return [...value];
    if (typeof value !== 'object') return value;
    const fields = Object.entries(value).map(([name, field]) => [name, plain(field)] as const);
    return Object.fromEntries(fields.filter(([, field]) => field && !(Array.isArray(field) && field.length === 0)));
  };

  it('gob values are decoded correctly, no matter how they are split into chunks', () => {
    fc.assert(
      fc.property(fc.array(values, { minLength: 1, maxLength: 3 }), cuts, (written, at) => {
        const encoder = new GobEncoder();
        const bytes = Buffer.concat(written.map((value) => encoder.encode(outer, value)));
        const decoder = new GobDecoder(bytes.length);
        const read = cut(bytes, at).flatMap((piece) => decoder.add(piece));
        expect(read.map(plain)).toEqual(written.map(plain));
      }),
    );
  });

  it('damaged gob values never cause a TypeError or RangeError', () => {
    fc.assert(
      fc.property(values, fc.nat(), fc.nat(255), (value, place, byte) => {
        const bytes = new GobEncoder().encode(outer, value).slice();
        bytes[place % bytes.length] = byte;
        try {
          new GobDecoder(bytes.length).add(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(Error);
          expect(error).not.toBeInstanceOf(TypeError);
          expect(error).not.toBeInstanceOf(RangeError);
        }
      }),
      { numRuns: 300 },
    );
  });
});

describe('the JSON lines of a plugin', () => {
  const line = fc.oneof(
    fc.string({ maxLength: 40 }),
    fc.json({ maxDepth: 1 }),
    fc.record({ output: fc.string() }).map((saying) => JSON.stringify(saying)),
    fc.constant('{"success":true}'),
    fc.constant('{"success":false,"error":"a\\nb"}'),
  );

  it('the JSON lines of a plugin are read correctly, no matter how they are split into chunks', () => {
    const read = (pieces: readonly Uint8Array[]): unknown => {
      let told = '';
      const answer = new PluginResponse(50, (chunk) => {
        told += Buffer.from(chunk).toString('latin1');
      });
      const lines = new ResponseLines(answer);
      for (const piece of pieces) expect(lines.add(piece)).toBe('');
      lines.end();
      const { output, ...end } = answer.end('none');
      return { ...end, output: Buffer.from(output).toString('latin1'), told };
    };
    fc.assert(
      fc.property(fc.array(line), fc.constantFrom('', '\n'), cuts, (written, last, at) => {
        const bytes = Buffer.from(written.join('\n') + last);
        expect(read(cut(bytes, at))).toEqual(read([bytes]));
      }),
    );
  });
});
