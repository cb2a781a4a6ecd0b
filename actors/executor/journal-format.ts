import type { AttemptId, Epoch, JobName, Stamp, Term, WallNs } from '../../src/common/units.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { decodePlain, encodeStored } from '../../src/encoding/msgpack.ts';
import {
  added,
  amount,
  bytes,
  count,
  flag,
  later,
  listOf,
  long,
  nullable,
  record,
  type Shape,
  tagged,
  text,
  withFiller,
} from '../../src/encoding/shapes.ts';
import { resultDetails } from '../../src/state/runs/attempts/attempt-result.ts';
import { receipt } from '../../src/state/runs/attempts/node-messages.ts';
import type { JournalContents, JournalEntry, JournalWrite } from './core/types.ts';

/*
 * The journal is a sequence of frames. A frame has a head of three big-endian u32: the length of the body, the CRC-32C
 * checksum of the body, and that of these first eight bytes. Without the last one, a damaged length would look like a
 * frame that was not written completely. The body contains changes, each as its length (u32) and a MessagePack array
 * that begins with its kind.
 */
const HEAD_BYTES = 12;
const LENGTH_BYTES = 4;

/** A change, with its size in a frame. */
export interface SizedWrite {
  readonly write: JournalWrite;
  readonly bytes: number;
}

export interface Frame {
  readonly bytes: Uint8Array;
  readonly writes: readonly SizedWrite[];
}

/** Encodes changes that are later read either all or not at all. */
export function encodeFrame(writes: readonly JournalWrite[]): Frame {
  const encoded = writes.map((write) => ({ write, value: encodeStored(journalWrite.write(write, '')) }));
  const frame = Buffer.allocUnsafe(encoded.reduce((sum, { value }) => sum + LENGTH_BYTES + value.length, HEAD_BYTES));
  let at = HEAD_BYTES;
  for (const { value } of encoded) {
    at = frame.writeUInt32BE(value.length, at);
    frame.set(value, at);
    at += value.length;
  }
  frame.writeUInt32BE(frame.length - HEAD_BYTES, 0);
  frame.writeUInt32BE(crc32c(frame.subarray(HEAD_BYTES)), 4);
  frame.writeUInt32BE(crc32c(frame.subarray(0, 8)), 8);
  return { bytes: frame, writes: encoded.map(({ write, value }) => ({ write, bytes: LENGTH_BYTES + value.length })) };
}

export interface Frames {
  /** The changes of all frames before the first one that is incomplete or damaged. */
  readonly writes: readonly SizedWrite[];
  /** The size of these frames. */
  readonly intactBytes: number;
  /** What follows them: nothing, an incomplete frame, or one with a wrong checksum. */
  readonly end: 'whole' | 'cut' | 'damaged';
}

/** Throws `DecodeError` if the checksums of a frame are correct but its changes can't be read. */
export function decodeFrames(file: Uint8Array): Frames {
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  const writes: SizedWrite[] = [];
  let at = 0;
  const endsAs = (end: Frames['end']): Frames => ({ writes, intactBytes: at, end });
  while (at < file.length) {
    if (file.length - at < HEAD_BYTES) return endsAs('cut');
    if (crc32c(file.subarray(at, at + 8)) !== view.getUint32(at + 8)) return endsAs('damaged');
    const endAt = at + HEAD_BYTES + view.getUint32(at);
    if (endAt > file.length) return endsAs('cut');
    if (crc32c(file.subarray(at + HEAD_BYTES, endAt)) !== view.getUint32(at + 4)) return endsAs('damaged');
    at += HEAD_BYTES;
    while (at < endAt) {
      const size = LENGTH_BYTES + view.getUint32(at);
      // The bytes are copied, because an output would otherwise be a view that keeps the whole file in memory.
      const value = new Uint8Array(file.subarray(at + LENGTH_BYTES, at + size));
      writes.push({ write: journalWrite.read(decodePlain(value), ''), bytes: size });
      at += size;
    }
  }
  return endsAs('whole');
}

const workEnd = record({
  finishedAtNs: long<WallNs>(),
  success: flag,
  output: bytes,
  droppedBytes: count(),
  isFinal: later(flag, undefined, false),
  ...resultDetails,
  outputTimes: withFiller(resultDetails.outputTimes, new Uint8Array(0)),
});

/** In the records of older releases, the fields that are marked as `added` or `later` can be missing. */
const entry = record({
  id: text<AttemptId>(),
  executor: text(),
  startedAtNs: long<WallNs>(),
  process: nullable(record({ pid: amount(), startTicks: amount(), bootId: text() })),
  end: nullable(workEnd),
  job: added(nullable(text<JobName>()), () => null),
  needsLease: later(flag, undefined, false),
  cluster: later(text()),
});

const followed = record({
  term: amount<Term>(),
  clusterId: added(nullable(text()), () => null),
  lastStamp: later(long<Stamp>()),
  lastEnded: later(text<AttemptId>(), null),
  receipts: later(listOf(receipt)),
});

const entryWrite: Shape<{ readonly entry: JournalEntry }> = {
  write: (write, here) => entry.write(write.entry, here),
  read: (plain, here) => ({ entry: entry.read(plain, here) }),
};

const termWrite: Shape<Pick<JournalContents, 'term' | 'clusterId' | 'seen'>> = {
  write: ({ seen, ...fields }, here) => followed.write({ ...fields, lastEnded: null, ...seen }, here),
  read(plain, here) {
    const { lastStamp, lastEnded, receipts, ...fields } = followed.read(plain, here);
    const proofs = receipts === undefined ? {} : { receipts };
    return lastStamp === undefined ? fields : { ...fields, seen: { lastStamp, lastEnded, ...proofs } };
  },
};

export const journalWrite: Shape<JournalWrite> = tagged({
  epoch: [0x01, record({ epoch: amount<Epoch>(), bootId: text(), since: amount<Epoch>() })],
  term: [0x02, termWrite],
  entry: [0x10, entryWrite],
  forget: [0x11, record({ id: text<AttemptId>() })],
});
