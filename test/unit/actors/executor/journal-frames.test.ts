import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { journalFrame, readJournalFrames } from '../../../../actors/executor/journal.ts';

const bytes = fc.uint8Array({ minLength: 1, maxLength: 40 });
const writes = fc.array(fc.record({ key: bytes, value: fc.option(fc.uint8Array({ maxLength: 40 })) }), {
  maxLength: 5,
});

describe('journal frames', () => {
  it('frames are read as they were written, up to the point where the file was truncated', () => {
    fc.assert(
      fc.property(fc.array(writes, { maxLength: 5 }), fc.nat(), (batches, at) => {
        const frames = batches.map(journalFrame);
        const whole = new Uint8Array(Buffer.concat(frames));
        expect(readJournalFrames(whole)).toEqual({ writes: batches.flat(), end: 'whole' });
        const cutAt = whole.length === 0 ? 0 : at % whole.length;
        let complete = 0;
        for (let end = 0; complete < frames.length && end + (frames[complete]?.length ?? 0) <= cutAt; complete += 1) {
          end += frames[complete]?.length ?? 0;
        }
        const cut = readJournalFrames(whole.subarray(0, cutAt));
        expect(cut.writes).toEqual(batches.slice(0, complete).flat());
        expect(cut.end === 'damaged').toBe(false);
      }),
    );
  });

  it('are reported as damaged where a power failure left zeros', () => {
    const frame = journalFrame([{ key: new Uint8Array([1]), value: null }]);
    const bytes = new Uint8Array(frame.length + 100);
    bytes.set(frame);
    expect(readJournalFrames(bytes)).toEqual({ writes: [{ key: new Uint8Array([1]), value: null }], end: 'damaged' });
  });

  it('are reported as damaged if a bit has changed', () => {
    fc.assert(
      fc.property(writes, fc.nat(), fc.nat(7), (batch, at, bit) => {
        const frame = journalFrame(batch);
        const index = 4 + (at % (frame.length - 4));
        frame[index] = (frame[index] ?? 0) ^ (1 << bit);
        expect(readJournalFrames(frame)).toEqual({ writes: [], end: 'damaged' });
      }),
    );
  });
});
