import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { JournalWrite } from '../../../../actors/executor/core/types.ts';
import { decodeFrames, encodeFrame } from '../../../../actors/executor/journal-format.ts';
import { stamp, term, wallNs } from '../../../../src/common/units.ts';
import { entryOf, epochWrite, forgotten, idOf } from '../../../support/journal-writes.ts';

const small = fc.nat(1_000);
const details = fc.constantFrom(
  {},
  { isFinal: true },
  { values: { rows: '12' } },
  { isFinal: true, values: {} },
  { droppedLines: 7 },
  { measured: { cpuMs: 5 } },
  { droppedLines: 7, measured: { exchange: '> GET / HTTP/1.1' } },
  { outputTimes: Uint8Array.of(0, 5), droppedLines: 7 },
);
const end = fc
  .tuple(fc.record({ success: fc.boolean(), output: fc.uint8Array({ maxLength: 20 }), droppedBytes: small }), details)
  .map(([fields, more]) => ({ finishedAtNs: wallNs(6n), ...fields, ...more }));
const process = fc.record({ pid: small, startTicks: small, bootId: fc.string() });
const seen = { lastStamp: stamp(1_000_000_000_000_000_007n), lastEnded: idOf(1) };
const write: fc.Arbitrary<JournalWrite> = fc.oneof(
  small.map((number) => epochWrite(number)),
  small.map(forgotten),
  fc
    .tuple(small, fc.option(fc.string()), fc.constantFrom({}, { seen }, { seen: { ...seen, lastEnded: null } }))
    .map(([number, clusterId, more]) => ({ type: 'term' as const, term: term(number), clusterId, ...more })),
  fc
    .tuple(small, fc.option(process), fc.option(end), fc.constantFrom({}, { needsLease: true }, { job: null }))
    .map(([number, process, end, more]) => ({
      type: 'entry' as const,
      entry: { ...entryOf(number), process, end, ...more },
    })),
);
const batches = fc.array(fc.array(write, { maxLength: 3 }), { minLength: 1, maxLength: 3 });

/** Encodes the batches. `before` describes the frames that end at or before a position. */
function fileOf(written: readonly (readonly JournalWrite[])[]) {
  const frames = written.map(encodeFrame);
  const before = (at: number) => {
    let [intactBytes, count] = [0, 0];
    for (const { bytes, writes } of frames) {
      if (intactBytes + bytes.length > at) break;
      intactBytes += bytes.length;
      count += writes.length;
    }
    return { intactBytes, count };
  };
  return { file: new Uint8Array(Buffer.concat(frames.map(({ bytes }) => bytes))), frames, before };
}

function summaryOf(file: Uint8Array) {
  const { writes, intactBytes, end } = decodeFrames(file);
  return { intactBytes, count: writes.length, end };
}

it('changes are read as they were written', () => {
  fc.assert(
    fc.property(batches, (written) => {
      const { file, frames } = fileOf(written);
      const writes = frames.flatMap((frame) => frame.writes);
      expect(decodeFrames(file)).toEqual({ writes, intactBytes: file.length, end: 'whole' });
    }),
  );
});

it('a file that is cut at any byte yields exactly the complete frames, and does not count as damaged', () => {
  fc.assert(
    fc.property(batches, (written) => {
      const { file, before } = fileOf(written);
      expect(Array.from(file, (_, at) => summaryOf(file.subarray(0, at)))).toEqual(
        Array.from(file, (_, at) => ({ ...before(at), end: before(at).intactBytes === at ? 'whole' : 'cut' })),
      );
    }),
    { numRuns: 30 },
  );
});

it('a change of any byte is reported as damage, after exactly the frames before it', () => {
  fc.assert(
    fc.property(batches, fc.integer({ min: 1, max: 255 }), (written, bits) => {
      const { file, before } = fileOf(written);
      expect(Array.from(file, (byte, at) => summaryOf(file.with(at, byte ^ bits)))).toEqual(
        Array.from(file, (_, at) => ({ ...before(at), end: 'damaged' })),
      );
    }),
    { numRuns: 30 },
  );
});

it('the zeros that a power failure leaves are reported as damage', () => {
  const { bytes } = encodeFrame([forgotten(1)]);
  const file = Buffer.concat([bytes, new Uint8Array(100)]);
  expect(summaryOf(file)).toEqual({ intactBytes: bytes.length, count: 1, end: 'damaged' });
});
