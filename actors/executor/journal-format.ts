import { assertNever } from '../../src/common/assert.ts';
import { type ExecutionId, epoch, jobName, stamp, term, type WallNs, wallNs } from '../../src/common/units.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { DecodeError, decodePlain, encodeStored, FieldReader, type Plain } from '../../src/encoding/msgpack.ts';
import { bytes, count, flag, later, long, record, withFiller } from '../../src/encoding/shapes.ts';
import type { ProcessIdentity } from '../../src/state/jobs/executors.ts';
import { resultDetails } from '../../src/state/runs/execution-result.ts';
import type { JournalContents, JournalEntry, JournalWrite } from './core/types.ts';

/*
 * The journal is a sequence of frames. A frame has a head of three big-endian u32: the length of the body, the CRC-32C
 * checksum of the body, and that of these first eight bytes. Without the last one, a damaged length would look like a
 * frame that was not written completely. The body contains changes, each as its length (u32) and a MessagePack array
 * that begins with its kind.
 */
const HEAD_BYTES = 12;
const LENGTH_BYTES = 4;

const kinds = { epoch: 0x01, term: 0x02, entry: 0x10, forget: 0x11 } as const;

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
  const encoded = writes.map((write) => ({ write, value: encodeStored(plainWrite(write)) }));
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
      const reader = new FieldReader(decodePlain(value), 'journal record');
      writes.push({ write: readWrite(reader.number(), reader), bytes: size });
      at += size;
    }
  }
  return endsAs('whole');
}

function plainWrite(write: JournalWrite): Plain {
  switch (write.type) {
    case 'epoch':
      return [kinds.epoch, write.epoch, write.bootId, write.since];
    case 'term': {
      const { seen } = write;
      return [kinds.term, write.term, write.clusterId, ...(seen === undefined ? [] : [seen.lastStamp, seen.lastEnded])];
    }
    case 'entry':
      return plainEntry(write.entry);
    case 'forget':
      return [kinds.forget, write.id];
    default:
      return assertNever(write);
  }
}

/** Reads the fields that follow the kind of a change. Throws `DecodeError`. */
export function readWrite(kind: number, reader: FieldReader): JournalWrite {
  switch (kind) {
    case kinds.epoch:
      return { type: 'epoch', epoch: epoch(reader.number()), bootId: reader.string(), since: epoch(reader.number()) };
    case kinds.term:
      return { type: 'term', ...readFollowed(reader) };
    case kinds.entry:
      return { type: 'entry', entry: readEntry(reader) };
    case kinds.forget:
      return { type: 'forget', id: reader.string() as ExecutionId };
    default:
      throw new DecodeError(`journal record of unknown kind ${kind}`);
  }
}

type Followed = Pick<JournalContents, 'term' | 'clusterId' | 'seen'>;

function plainEntry({ id, job, executor, startedAtNs, process, end, needsLease }: JournalEntry): Plain {
  return [
    kinds.entry,
    id,
    executor,
    startedAtNs,
    process === null ? null : [process.pid, process.startTicks, process.bootId],
    end === null ? null : workEnd.write(end, ''),
    job,
    ...(needsLease === true ? [true] : []),
  ];
}

/** In records of older releases, the fields after the term or after the cluster are missing. */
function readFollowed(reader: FieldReader): Followed {
  const highest = term(reader.number());
  const clusterId = reader.remaining === 0 ? null : reader.nullable((field) => field.string());
  if (reader.remaining === 0) return { term: highest, clusterId };
  const lastStamp = stamp(reader.bigint());
  const lastEnded = reader.nullable((field) => field.string() as ExecutionId);
  return { term: highest, clusterId, seen: { lastStamp, lastEnded } };
}

function readEntry(reader: FieldReader): JournalEntry {
  const fields = {
    // The ID is not validated, because the node only writes valid IDs.
    id: reader.string() as ExecutionId,
    executor: reader.string(),
    startedAtNs: wallNs(reader.bigint()),
    process: reader.nullable(readProcess),
    end: reader.nullable((field) => workEnd.read(field.plain(), '')),
  };
  const job = reader.remaining === 0 ? null : reader.nullable((field) => jobName(field.string()));
  return reader.remaining > 0 && reader.boolean() ? { ...fields, job, needsLease: true } : { ...fields, job };
}

function readProcess(reader: FieldReader): ProcessIdentity {
  const fields = reader.tuple('process');
  return { pid: fields.number(), startTicks: fields.number(), bootId: fields.string() };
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
