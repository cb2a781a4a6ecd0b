import fc from 'fast-check';
import { expect, it } from 'vitest';
import { TailBuffer } from '../../../../src/common/tail-buffer.ts';

it('a tail buffer keeps the last bytes of a stream, and counts the dropped ones', () => {
  const chunk = fc.uint8Array({ maxLength: 40 });
  fc.assert(
    fc.property(fc.integer({ min: 0, max: 50 }), fc.array(chunk, { maxLength: 20 }), (limitBytes, chunks) => {
      const buffer = new TailBuffer(limitBytes);
      for (const piece of chunks) buffer.add(piece);
      const all = Buffer.concat(chunks);
      expect(Buffer.from(buffer.bytes())).toEqual(all.subarray(Math.max(0, all.length - limitBytes)));
      expect(buffer.totalBytes).toBe(all.length);
      expect(buffer.droppedBytes).toBe(Math.max(0, all.length - limitBytes));
    }),
  );
});

it('a tail buffer copies its input, so that the caller can reuse the chunk', () => {
  const buffer = new TailBuffer(10);
  const chunk = Uint8Array.of(1, 2, 3);
  buffer.add(chunk);
  chunk.fill(9);
  expect([...buffer.bytes()]).toEqual([1, 2, 3]);
});
