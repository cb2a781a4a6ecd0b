import type { Done, JournalFile } from '../../../actors/executor/journal.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { StoreFull } from '../../../src/store/port.ts';
import type { Simulation } from './simulation.ts';
import type { SimulatedWorld } from './thread.ts';

/** Capacity, errors and speed of the disk that contains the file. */
interface JournalDisk {
  readonly simulation: Simulation;
  readonly random: Prng;
  readonly capacityBytes: number | null;
  readonly usedBytes: number;
  readonly flushError: Error | null;
  flushDelayMs(): number;
}

/** Both are far smaller than on a real disk, so that the file is replaced often, and not always successfully. */
const SLACK_BYTES = 1_000;
const RESERVE_BYTES = 1_000;

const joined = (first: Uint8Array, second: Uint8Array): Uint8Array => new Uint8Array(Buffer.concat([first, second]));

/** The journal of a simulated node. Appended data survives a crash of the process, and of the machine once flushed. */
export class SimulatedJournal {
  content: Uint8Array = new Uint8Array(0);
  isFlushing = false;
  #flushedBytes = 0;

  putBack(content: Uint8Array): void {
    this.content = content;
    this.#flushedBytes = content.length;
  }

  /**
   * Simulates a crash of the machine. What wasn't flushed may survive, be cut, or end with zeros. Returns the number of
   * lost bytes.
   */
  machineDied(random: Prng): number {
    const { length } = this.content;
    const keptBytes =
      random.below(4) === 0 ? length : this.#flushedBytes + random.below(length - this.#flushedBytes + 1);
    const zeros = new Uint8Array(random.below(2) === 0 ? 0 : length - keptBytes);
    this.putBack(joined(this.content.subarray(0, keptBytes), zeros));
    return length - keptBytes;
  }

  /** Opens the file for one incarnation of an actor. */
  open(disk: JournalDisk, world: Pick<SimulatedWorld, 'onEnd' | 'whenAwake'>): JournalFile {
    let isOpen = true;
    const close = (): void => {
      isOpen = false;
      this.isFlushing = false;
    };
    world.onEnd(close);
    const lackOfSpace = (addedBytes: number): StoreFull | null =>
      disk.capacityBytes !== null && addedBytes > 0 && disk.usedBytes + addedBytes > disk.capacityBytes
        ? new StoreFull(`${disk.capacityBytes} bytes are full`)
        : null;
    const later = (done: Done, complete: () => Error | null): void => {
      assert(isOpen && !this.isFlushing, 'the file must be open, and only one flush may be in progress');
      this.isFlushing = true;
      disk.simulation.after(disk.flushDelayMs(), () => {
        if (!isOpen) return;
        this.isFlushing = false;
        const error = disk.flushError ?? complete();
        world.whenAwake(() => {
          if (isOpen) done(error);
        });
      });
    };
    return {
      slackBytes: SLACK_BYTES,
      read: () => this.content.slice(),
      truncate: (bytes) => {
        this.content = this.content.slice(0, bytes);
        this.#flushedBytes = Math.min(this.#flushedBytes, bytes);
      },
      append: (bytes) => {
        assert(isOpen, 'the file must be open');
        const error = disk.flushError ?? lackOfSpace(bytes.length);
        if (error !== null) throw error;
        this.content = joined(this.content, bytes);
      },
      flush: (done) => {
        const { length } = this.content;
        later(done, () => {
          this.#flushedBytes = length;
          return null;
        });
      },
      replace: (bytes, done) => {
        const { length } = this.content;
        later(done, () => {
          const next = joined(bytes, this.content.subarray(length));
          const error = lackOfSpace(next.length - (length === 0 ? 0 : RESERVE_BYTES));
          if (error !== null) return error;
          this.content = next;
          this.#flushedBytes = bytes.length;
          return null;
        });
      },
      close,
    };
  }
}
