import { assert } from '../../src/common/assert.ts';
import { epoch, term } from '../../src/common/units.ts';
import { DecodeError } from '../../src/encoding/msgpack.ts';
import { StoreFull } from '../../src/store/port.ts';
import { keyOf } from './core/journal-writer.ts';
import type { JournalContents, JournalWrite } from './core/types.ts';
import { decodeFrames, encodeFrame, type SizedWrite } from './journal-format.ts';

export type Done = (error: Error | null) => void;

/**
 * The file of the journal, on a real or simulated disk. Only one `flush` or `replace` is in progress at a time, and
 * `done` is called in a later turn of the event loop.
 */
export interface JournalFile {
  /** How many obsolete bytes the file may contain before it is worth replacing. */
  readonly slackBytes: number;
  /** Empty if there is no file. Changes nothing, so other processes may call it too. */
  read(): Uint8Array;
  /** Shortens the file. */
  truncate(bytes: number): void;
  /** Appends all bytes or none. They survive a crash of the process. Throws `StoreFull`. */
  append(bytes: Uint8Array): void;
  /** Makes everything that was appended before the call survive a crash of the machine. */
  flush(done: Done): void;
  /**
   * Atomically replaces or creates the file. It then contains `bytes`, flushed, and what was appended since the call.
   * After `StoreFull`, the old file is still in use.
   */
  replace(bytes: Uint8Array, done: Done): void;
  close(): void;
}

/** Another program, such as a virus scanner, has opened a file of the journal. Like a full disk, this may pass. */
export class JournalInUse extends StoreFull {}

/** Describes why the journal can't be written at the moment. */
export function describeLack(error: StoreFull): string {
  if (error instanceof JournalInUse) return error.message;
  return error.lacks === 'space' ? 'the disk of the data directory is full' : 'too many files are open';
}

/** The records that are still needed: the latest change for each key, without the attempts that were forgotten. */
class LiveRecords {
  readonly #records = new Map<string, SizedWrite>();
  bytes = 0;

  apply(writes: readonly SizedWrite[]): void {
    for (const sized of writes) {
      const key = keyOf(sized.write);
      this.bytes -= this.#records.get(key)?.bytes ?? 0;
      if (sized.write.type === 'forget') this.#records.delete(key);
      else {
        this.#records.set(key, sized);
        this.bytes += sized.bytes;
      }
    }
  }

  get writes(): readonly JournalWrite[] {
    return Array.from(this.#records.values(), ({ write }) => write);
  }

  get contents(): JournalContents {
    const { writes } = this;
    const begun = writes.find((write) => write.type === 'epoch');
    const followed = writes.find((write) => write.type === 'term');
    return {
      epoch: begun?.epoch ?? epoch(0),
      bootId: begun?.bootId ?? '',
      since: begun?.since ?? epoch(0),
      term: followed?.term ?? term(0),
      clusterId: followed?.clusterId ?? null,
      ...(followed?.seen === undefined ? {} : { seen: followed.seen }),
      entries: writes
        .flatMap((write) => (write.type === 'entry' ? [write.entry] : []))
        .sort((one, other) => (one.id < other.id ? -1 : 1)),
    };
  }
}

/**
 * Records which attempts this node has started and finished. Changes are appended to a file. When most of the file is
 * obsolete, it is replaced by one with a single frame that contains the live records.
 */
export class Journal {
  /** The number of bytes that `read` has ignored, because they follow a record with a wrong checksum. */
  damagedBytes = 0;
  readonly #file: JournalFile;
  readonly #live = new LiveRecords();
  #fileBytes = 0;
  #isFlushing = false;
  /** Callers of `flush` that wait for the next flush, because the current one began before their changes. */
  #waiting: Done[] = [];
  /** True if the disk was full. The next flush then replaces the file, which may free space. */
  #lacksSpace = false;
  /** After a failed flush, the kernel may have dropped the data and report the next flush as successful. */
  #failure: Error | null = null;

  constructor(file: JournalFile) {
    this.#file = file;
  }

  /**
   * Reads what the previous process of this node has written. Must be called once, before any other method. An
   * incomplete frame at the end is ignored, because its attempts never began. Other damage is only expected after a
   * power failure, and never in the first frame, which was flushed before the file got its name. In all other cases, it
   * causes a `DecodeError`.
   */
  read(bootId: string): JournalContents {
    const bytes = this.#file.read();
    const { writes, intactBytes, end } = decodeFrames(bytes);
    this.#live.apply(writes);
    this.#fileBytes = intactBytes;
    const { contents } = this.#live;
    const isSameBoot = bootId !== '' && contents.bootId === bootId;
    if ((end !== 'whole' && intactBytes === 0) || (end === 'damaged' && isSameBoot))
      throw new DecodeError(`the file is damaged after ${intactBytes} bytes`);
    if (end === 'damaged') this.damagedBytes = bytes.length - intactBytes;
    return contents;
  }

  get isFlushing(): boolean {
    return this.#isFlushing;
  }

  /**
   * Stores and flushes the new epoch. Must succeed before anything is appended. If the disk has no space for a new file,
   * the epoch is appended to the old one. So the node can start, and space becomes free when the leader reports which
   * attempts the node may forget.
   */
  beginEpoch(begun: JournalWrite, done: Done): void {
    this.#live.apply(encodeFrame([begun]).writes);
    this.#isFlushing = true;
    this.#compact((error) => {
      this.#isFlushing = false;
      if (!(error instanceof StoreFull) || this.#fileBytes === 0) return done(error);
      try {
        this.#file.truncate(this.#fileBytes);
        this.append([begun]);
      } catch (failure) {
        return done(failure instanceof Error ? failure : error);
      }
      this.flush(done);
    });
  }

  /**
   * Writes changes so that they survive a crash of the process. If the disk is full, throws `StoreFull` and writes
   * nothing. Forgotten attempts are then still left out of the next file.
   */
  append(changes: readonly JournalWrite[]): void {
    const { bytes, writes } = encodeFrame(changes);
    try {
      this.#file.append(bytes);
    } catch (error) {
      if (!(error instanceof StoreFull)) throw error;
      this.#lacksSpace = true;
      this.#live.apply(writes.filter(({ write }) => write.type !== 'entry'));
      throw error;
    }
    this.#fileBytes += bytes.length;
    this.#live.apply(writes);
  }

  /** Makes all changes so far survive a crash of the machine. Calls during a flush share the next one. */
  flush(done: Done): void {
    this.#waiting.push(done);
    if (!this.#isFlushing) this.#flushWaiting();
  }

  close(): void {
    assert(!this.#isFlushing, 'the journal must not be closed during a flush');
    this.#file.close();
  }

  #flushWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    const flushed: Done = (error) => {
      this.#isFlushing = false;
      if (!(error instanceof StoreFull)) this.#failure = error;
      if (this.#waiting.length > 0) this.#flushWaiting();
      for (const done of waiting) done(error);
    };
    this.#isFlushing = true;
    const isMostlyObsolete = this.#fileBytes > 2 * this.#live.bytes + this.#file.slackBytes;
    if (this.#failure !== null) flushed(this.#failure);
    else if (!isMostlyObsolete && !this.#lacksSpace) this.#file.flush(flushed);
    else this.#compact((error) => (error instanceof StoreFull ? this.#file.flush(flushed) : flushed(error)));
  }

  #compact(done: Done): void {
    const { bytes } = encodeFrame(this.#live.writes);
    const replacedBytes = this.#fileBytes;
    this.#lacksSpace = false;
    this.#file.replace(bytes, (error) => {
      if (error === null) this.#fileBytes += bytes.length - replacedBytes;
      done(error);
    });
  }
}
