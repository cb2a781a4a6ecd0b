import {
  closeSync,
  existsSync,
  fdatasync,
  fdatasyncSync,
  openSync,
  readSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { crc32c } from '../encoding/crc32c.ts';
import { flushDirectorySync } from '../platform/flush-directory.ts';

/** Prevents LMDB from reusing the pages of a snapshot until it is released. */
export interface Pin {
  release(): void;
}

interface Slot {
  readonly sequence: number;
  readonly bootId: string;
  /** LMDB's two meta pages, which are at the start of the data file. */
  readonly metas: Uint8Array;
}

const MAGIC = 0x43_41_4e_31;
const HEADER_BYTES = 64;
const BOOT_ID_AT = 20;
const BOOT_ID_BYTES = HEADER_BYTES - BOOT_ID_AT;
/** Enough for the header and two meta pages of the largest size that LMDB supports. */
const SLOT_BYTES = 256 << 10;
const LARGEST_METAS_BYTES = 128 << 10;

const dataPath = (path: string): string => join(path, 'data.mdb');
const checkpointPath = (path: string): string => join(path, 'anchor');
const distrustPath = (path: string): string => join(path, 'distrusted');

/**
 * Makes an LMDB environment that runs without syncs recoverable (docs/internals/replicated-log.md). A checkpoint records the last snapshot
 * that is known to be completely on disk.
 *
 * LMDB never overwrites pages that a reader can see, and a snapshot is identified by a meta page. A checkpoint
 * therefore opens a read transaction, flushes the data, and then writes a copy of the meta pages to a separate file.
 * That file has two slots with checksums, which are used alternately. After a machine crash, pages written later may be
 * missing, so these meta pages are restored. If only the process crashes, nothing is lost, because the page cache
 * survives.
 */
export class Checkpoint {
  readonly #path: string;
  readonly #bootId: string;
  readonly #pageBytes: number;
  readonly #hold: () => Pin;
  readonly #dataFd: number;
  readonly #checkpointFd: number;
  #sequence: number;
  #pin: Pin | null = null;

  /**
   * Flushes the environment, to which nothing may have been written since it was opened. `hold` pins the latest
   * snapshot.
   */
  constructor(path: string, bootId: string, pageBytes: number, hold: () => Pin) {
    this.#path = path;
    this.#bootId = bootId;
    this.#pageBytes = pageBytes;
    this.#hold = hold;
    this.#sequence = latestSlot(path)?.sequence ?? 0;
    this.#dataFd = openSync(dataPath(path), 'r+');
    const isNew = !existsSync(checkpointPath(path));
    this.#checkpointFd = openSync(checkpointPath(path), isNew ? 'w+' : 'r+', 0o640);
    const pin = this.#hold();
    const metas = this.#readMetas();
    fdatasyncSync(this.#dataFd);
    // If the previous process died, the slot that it wrote last may not be on disk. It must be flushed before the other
    // slot is overwritten.
    fdatasyncSync(this.#checkpointFd);
    this.#writeSlot(metas);
    // Allocates disk space for both slots now, so that a full disk can't prevent a checkpoint later.
    if (isNew) this.#writeSlot(metas);
    fdatasyncSync(this.#checkpointFd);
    flushDirectorySync(path);
    rmSync(distrustPath(path), { force: true });
    this.#moved(pin);
  }

  /**
   * Creates a checkpoint, which makes all previous commits durable. Only one can be in progress. `done` is called in a
   * later turn of the event loop.
   */
  move(done: (error: Error | null) => void): void {
    // The snapshot must be pinned before the meta pages are read, so that the meta pages refer to this snapshot or to a
    // later one.
    const pin = this.#hold();
    const metas = this.#readMetas();
    const failed = (error: Error): void => {
      pin.release();
      this.#distrust();
      done(error);
    };
    fdatasync(this.#dataFd, (error) => {
      const slotError = error ?? attempt(() => this.#writeSlot(metas));
      if (slotError !== null) {
        failed(slotError);
        return;
      }
      fdatasync(this.#checkpointFd, (flushError) => {
        if (flushError !== null) {
          failed(flushError);
          return;
        }
        this.#moved(pin);
        done(null);
      });
    });
  }

  close(): void {
    this.#pin?.release();
    closeSync(this.#dataFd);
    closeSync(this.#checkpointFd);
  }

  /** The new checkpoint is on disk, so the pages of the previous snapshot can be reused. */
  #moved(pin: Pin): void {
    this.#pin?.release();
    this.#pin = pin;
  }

  #readMetas(): Uint8Array {
    const metas = new Uint8Array(2 * this.#pageBytes);
    readSync(this.#dataFd, metas, 0, metas.length, 0);
    return metas;
  }

  #writeSlot(metas: Uint8Array): void {
    this.#sequence += 1;
    const bytes = encodeSlot({ sequence: this.#sequence, bootId: this.#bootId, metas });
    writeSync(this.#checkpointFd, bytes, 0, bytes.length, (this.#sequence % 2) * SLOT_BYTES);
  }

  /**
   * Ensures that the next start restores the checkpoint, because the page cache may differ from the disk after a failed
   * flush.
   */
  #distrust(): void {
    try {
      writeFileSync(distrustPath(this.#path), '');
    } catch {
      // The disk can't be written. The node stops anyway because of the failed flush.
    }
  }
}

/**
 * Restores the last checkpoint if the machine has been restarted since, or if a flush failed. Must be called before the
 * environment is opened. If there is no checkpoint, all commits were flushed individually.
 */
export function restoreCheckpoint(path: string, bootId: string): void {
  const slot = latestSlot(path);
  if (slot === null || !existsSync(dataPath(path))) return;
  const isSameBoot = bootId !== '' && slot.bootId === bootId;
  if (isSameBoot && !existsSync(distrustPath(path))) return;
  const fd = openSync(dataPath(path), 'r+');
  try {
    writeSync(fd, slot.metas, 0, slot.metas.length, 0);
    fdatasyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** Returns the most recent undamaged slot of the checkpoint file. */
function latestSlot(path: string): Slot | null {
  if (!existsSync(checkpointPath(path))) return null;
  const fd = openSync(checkpointPath(path), 'r');
  try {
    const slots = [0, 1].map((at) => {
      const bytes = new Uint8Array(HEADER_BYTES + LARGEST_METAS_BYTES);
      const read = readSync(fd, bytes, 0, bytes.length, at * SLOT_BYTES);
      return decodeSlot(bytes.subarray(0, read));
    });
    return slots.reduce((best, slot) => (best !== null && best.sequence > (slot?.sequence ?? 0) ? best : slot), null);
  } finally {
    closeSync(fd);
  }
}

/** Format: magic number, checksum of the rest, sequence number, length of the meta pages, boot id, meta pages. */
function encodeSlot({ sequence, bootId, metas }: Slot): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + metas.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC);
  view.setFloat64(8, sequence);
  view.setUint32(16, metas.length);
  new TextEncoder().encodeInto(bootId, bytes.subarray(BOOT_ID_AT, BOOT_ID_AT + BOOT_ID_BYTES));
  bytes.set(metas, HEADER_BYTES);
  view.setUint32(4, crc32c(bytes.subarray(8)));
  return bytes;
}

/** Decodes a slot. Returns null if it is damaged or incomplete. */
function decodeSlot(bytes: Uint8Array): Slot | null {
  if (bytes.length < HEADER_BYTES) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = HEADER_BYTES + view.getUint32(16);
  if (view.getUint32(0) !== MAGIC || end > bytes.length) return null;
  if (view.getUint32(4) !== crc32c(bytes.subarray(8, end))) return null;
  const bootId = new TextDecoder().decode(bytes.subarray(BOOT_ID_AT, BOOT_ID_AT + BOOT_ID_BYTES)).replace(/\0+$/, '');
  return { sequence: view.getFloat64(8), bootId, metas: bytes.slice(HEADER_BYTES, end) };
}

function attempt(action: () => void): Error | null {
  try {
    action();
    return null;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
