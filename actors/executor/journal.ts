import { assertNever } from '../../src/common/assert.ts';
import { type ExecutionId, epoch, jobName, stamp, term, type WallNs, wallNs } from '../../src/common/units.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import {
  DecodeError,
  decodePlain,
  encodePlain,
  encodeStored,
  FieldReader,
  type Plain,
  pooledText,
} from '../../src/encoding/msgpack.ts';
import { bytes, count, flag, later, long, record, withFiller } from '../../src/encoding/shapes.ts';
import { resultDetails } from '../../src/state/runs/execution-result.ts';
import { type AppendFiles, type Store, StoreFull, type StoreWrite } from '../../src/store/port.ts';
import type { JournalContents, JournalEntry, JournalWrite, WorkProcess } from './core/types.ts';

/**
 * The version of the record format. It is the first field of every record. If a record has a higher version, a later
 * release wrote it.
 */
const formatVersion = 1;

/** Keys in the `work` store: three fixed ones, and one for each execution. */
const epochKey = Uint8Array.of(0x01);
const termKey = Uint8Array.of(0x02);
const filesKey = Uint8Array.of(0x03);
const executionPrefix = 0x10;

export function journalWrite(write: JournalWrite): StoreWrite {
  switch (write.type) {
    case 'epoch':
      return { key: epochKey, value: encodeStored([formatVersion, write.epoch, write.bootId, write.since]) };
    case 'term':
      return { key: termKey, value: encodeStored(plainFollowed(write)) };
    case 'entry':
      return { key: executionKey(write.entry.id), value: encodeStored(plainEntry(write.entry)) };
    case 'forget':
      return { key: executionKey(write.id), value: null };
    default:
      return assertNever(write);
  }
}

/** Creates a record that says that the changes in all files up to this number are in the store. */
const filesWrite = (upTo: number): StoreWrite => ({
  key: filesKey,
  value: encodeStored([formatVersion, upTo]),
});

/** Returns the file number from a record that `filesWrite` created. Returns null for any other record. */
function readFiles(key: Uint8Array, value: Uint8Array): number | null {
  return key[0] === filesKey[0] ? openRecord(value).number() : null;
}

/** Reads the records of a journal, which must not include those that `filesWrite` created. Throws `DecodeError`. */
export function readJournal(records: Iterable<readonly [key: Uint8Array, value: Uint8Array]>): JournalContents {
  const entries: JournalEntry[] = [];
  let started: Pick<JournalContents, 'epoch' | 'bootId' | 'since'> = { epoch: epoch(0), bootId: '', since: epoch(0) };
  let followed: Followed = { term: term(0), clusterId: null };
  for (const [key, value] of records) {
    const reader = openRecord(value);
    if (key[0] === executionPrefix) entries.push(readEntry(reader));
    else if (key[0] === epochKey[0]) started = readEpoch(reader);
    else if (key[0] === termKey[0]) followed = readFollowed(reader);
    else throw new DecodeError(`journal record of unknown kind ${key[0]}`);
  }
  return { ...started, ...followed, entries };
}

type Followed = Pick<JournalContents, 'term' | 'clusterId' | 'seen'>;

function plainFollowed({ term, clusterId, seen }: Followed): Plain {
  return [formatVersion, term, clusterId, ...(seen === undefined ? [] : [seen.lastStamp, seen.lastEnded])];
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

function openRecord(value: Uint8Array): FieldReader {
  const reader = new FieldReader(decodePlain(value), 'journal record');
  const version = reader.number();
  if (version !== formatVersion) throw new DecodeError(`journal record of unknown version ${version}`);
  return reader;
}

function readEpoch(reader: FieldReader): Pick<JournalContents, 'epoch' | 'bootId' | 'since'> {
  return { epoch: epoch(reader.number()), bootId: reader.string(), since: epoch(reader.number()) };
}

const executionKey = (id: ExecutionId): Uint8Array => pooledText(executionPrefix, id);

function plainEntry({ id, job, executor, startedAtNs, process, end, needsLease }: JournalEntry): Plain {
  return [
    formatVersion,
    id,
    executor,
    startedAtNs,
    process === null ? null : [process.pid, process.startTicks, process.bootId],
    end === null ? null : workEnd.write(end, ''),
    job,
    ...(needsLease === true ? [true] : []),
  ];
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

function readProcess(reader: FieldReader): WorkProcess {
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

/*
 * The format of a file with recent changes. It is a sequence of frames, each with the length of the body (u32, at least
 * 1), the CRC-32C checksum of the body (u32) and the body, in big-endian order. The body is a MessagePack array of
 * changes: [key, value], or [key, null] for a deleted key.
 */
const HEAD_BYTES = 8;

export function journalFrame(writes: readonly StoreWrite[]): Uint8Array {
  const body = encodePlain(writes.map(({ key, value }) => [key, value]));
  const frame = new Uint8Array(HEAD_BYTES + body.length);
  const head = new DataView(frame.buffer);
  head.setUint32(0, body.length);
  head.setUint32(4, crc32c(body));
  frame.set(body, HEAD_BYTES);
  return frame;
}

interface JournalFrames {
  readonly writes: readonly StoreWrite[];
  /**
   * `cut`: the last frame is incomplete. `damaged`: a frame has a wrong checksum, so it and everything after it was
   * ignored.
   */
  readonly end: 'whole' | 'cut' | 'damaged';
}

/** Decodes the frames of a file. Throws `DecodeError` if a checksum is correct but its frame can't be read. */
export function readJournalFrames(bytes: Uint8Array): JournalFrames {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const writes: StoreWrite[] = [];
  let at = 0;
  while (at < bytes.length) {
    if (bytes.length - at < HEAD_BYTES) return { writes, end: 'cut' };
    const bodyAt = at + HEAD_BYTES;
    const length = view.getUint32(at);
    if (bytes.length - bodyAt < length) return { writes, end: 'cut' };
    const body = bytes.subarray(bodyAt, bodyAt + length);
    // After a power failure, a file may end with zeros. Without the check of `length`, they would look like an empty
    // body with a correct checksum.
    if (length === 0 || crc32c(body) !== view.getUint32(at + 4)) return { writes, end: 'damaged' };
    writes.push(...readBody(body));
    at = bodyAt + length;
  }
  return { writes, end: 'whole' };
}

function readBody(body: Uint8Array): StoreWrite[] {
  const changes = decodePlain(body);
  if (!Array.isArray(changes)) throw new DecodeError('a journal frame does not contain a list of changes');
  return changes.map((change: unknown) => {
    const fields = new FieldReader(change, 'change of the journal');
    return { key: fields.bytes(), value: fields.nullable((field) => field.bytes()) };
  });
}

/**
 * The latest change for each key of the store. The map's keys are the bytes of the store's keys, decoded as Latin-1.
 */
type Changes = Map<string, StoreWrite>;

/**
 * Records which executions this node has started and finished.
 *
 * Every start waits for the journal, so writing must be fast. `append` only adds the change to a file, without a flush.
 * That is enough to survive a crash of the process, because the kernel has the data. Soon afterwards, a checkpoint
 * moves the changes to a database, where they also survive a power failure. Most executions have ended and been
 * forgotten by then, so they are never written to the database.
 */
export class Journal {
  readonly #store: Store;
  readonly #files: AppendFiles;
  /** The keys of all records in the store. */
  readonly #stored = new Set<string>();
  /** Changes that the next checkpoint will write to the store. */
  #ahead: Changes = new Map();
  /** Changes that the current checkpoint is writing to the store. */
  #underWay: Changes | null = null;
  #file: number;
  #fileBytes = 0;
  /**
   * True if a power failure has damaged one of the files. The readable part of that file must be moved to the store.
   * After that, the file must not be read again.
   */
  #hasDamage = false;

  constructor(store: Store, files: AppendFiles) {
    this.#store = store;
    this.#files = files;
    this.#file = (files.numbers().at(-1) ?? 0) + 1;
  }

  /**
   * Reads the journal that the previous process of this node has written. Must be called once, before any other method.
   * An incomplete change at the end of a file is ignored, because its execution either never began, or was ended by a
   * crash of the machine. Other damage is only expected after a power failure. If the machine has not been rebooted
   * since the last write, such damage causes a `DecodeError`.
   */
  read(bootId: string): JournalContents {
    const records = new Map<string, readonly [Uint8Array, Uint8Array]>();
    let inStore = 0;
    this.#store.range({ from: null, to: null }, (key, value) => {
      const upTo = readFiles(key, value);
      inStore = Math.max(inStore, upTo ?? 0);
      if (upTo !== null) return true;
      records.set(textOf(key), [key, value]);
      this.#stored.add(textOf(key));
      return true;
    });
    const isSameBoot = bootId !== '' && readJournal(records.values()).bootId === bootId;
    this.#file = Math.max(this.#file, inStore + 1);
    for (const number of this.#files.numbers()) {
      if (number <= inStore) continue;
      const { writes, end } = readJournalFrames(this.#files.read(number));
      if (end === 'damaged' && isSameBoot) throw new DecodeError(`the journal's file ${number} is damaged`);
      this.#hasDamage ||= end === 'damaged';
      for (const write of writes) {
        const { key, value } = write;
        if (value === null) records.delete(textOf(key));
        else records.set(textOf(key), [key, value]);
        this.#note(write);
      }
    }
    const inOrder = [...records].sort(([a], [b]) => (a < b ? -1 : 1));
    return readJournal(inOrder.map(([, record]) => record));
  }

  get fileBytes(): number {
    return this.#fileBytes;
  }

  get isCheckpointing(): boolean {
    return this.#underWay !== null;
  }

  /**
   * Writes changes so that they survive a crash of the process. If the disk is full, throws `StoreFull` and writes
   * nothing. Deletions are then still included in the next checkpoint, which may free disk space.
   */
  append(changes: readonly JournalWrite[]): void {
    const writes = changes.map(journalWrite);
    const frame = journalFrame(writes);
    try {
      this.#files.append(this.#file, frame);
    } catch (error) {
      if (error instanceof StoreFull) for (const write of writes) if (write.value === null) this.#note(write);
      throw error;
    }
    this.#fileBytes += frame.length;
    for (const write of writes) this.#note(write);
  }

  /**
   * Writes all changes so far, and those in `also`, to the store. Then removes the files that contained them. Only one
   * checkpoint runs at a time. If the disk is full, the changes wait for the next checkpoint.
   */
  checkpoint(also: readonly JournalWrite[], done: (error: Error | null) => void): void {
    const upTo = this.#file;
    this.#file += 1;
    this.#fileBytes = 0;
    for (const change of also) this.#note(journalWrite(change));
    const underWay = this.#ahead;
    this.#ahead = new Map();
    const damaged = this.#hasDamage ? [filesWrite(upTo)] : [];
    this.#commit(underWay, damaged, (error) => done(error ?? this.#removeFiles(upTo)));
  }

  /**
   * Runs a checkpoint that also stores the new epoch. If the disk has no space for all changes, only the epoch is
   * written. So the node can start, and space becomes free when the leader reports which executions the node may
   * forget.
   */
  beginEpoch(begun: JournalWrite, done: (error: Error | null) => void): void {
    this.checkpoint([begun], (error) => {
      // A damaged file is not read again, so its readable changes must be in the store before the node starts.
      if (!(error instanceof StoreFull) || this.#hasDamage) return done(error);
      const write = journalWrite(begun);
      this.#ahead.delete(textOf(write.key));
      this.#commit(new Map([[textOf(write.key), write]]), [], done);
    });
  }

  close(closed: () => void): void {
    this.#files.close();
    this.#store.close(closed);
  }

  /** Writes changes to the store. If this fails, they wait for the next checkpoint. */
  #commit(changes: Changes, also: readonly StoreWrite[], done: (error: Error | null) => void): void {
    this.#underWay = changes;
    this.#store.commit([...changes.values(), ...also], (error) => {
      this.#underWay = null;
      if (error === null) this.#noteStored(changes);
      else this.#ahead = new Map([...changes, ...this.#ahead]);
      done(error);
    });
  }

  #noteStored(changes: Changes): void {
    for (const [text, { value }] of changes) {
      if (value === null) this.#stored.delete(text);
      else this.#stored.add(text);
    }
  }

  /** Returns an error if the files can't be removed, for example because their folder no longer exists. */
  #removeFiles(upTo: number): Error | null {
    this.#hasDamage = false;
    try {
      for (const number of this.#files.numbers()) if (number <= upTo) this.#files.remove(number);
      return null;
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error));
    }
  }

  /**
   * Remembers a change for the next checkpoint. If a record was added and deleted since the last checkpoint, nothing is
   * written to the store for it.
   */
  #note(write: StoreWrite): void {
    const text = textOf(write.key);
    if (write.value === null && !this.#stored.has(text) && this.#underWay?.has(text) !== true) this.#ahead.delete(text);
    else this.#ahead.set(text, write);
  }
}

const textOf = (key: Uint8Array): string => Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
