import { type LogIndex, logIndex } from '../../../src/common/units.ts';
import { applyCommand } from '../../../src/state/machine/apply.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import type { CommandResult } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { Ledger } from '../../../src/state/machine/ledger.ts';
import { decodeEntry, splitEntry } from '../../../src/state/machine/log-entries.ts';
import type { OverlayChanges } from '../../../src/state/machine/overlay.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import { stateWrites } from '../../../src/state/machine/state-writes.ts';
import type { StoreWrite } from '../../../src/store/port.ts';
import { MemoryStore } from '../../support/fakes/memory-store.ts';

/** The entries of a log, starting with the first one. Those that contain no command are empty. */
export type Entries = readonly Uint8Array[];

/** The state machine of a release. */
export const thisRelease = { applyCommand, decodeEntry, Ledger, StateReader, stateWrites };
export type Release = Omit<typeof thisRelease, 'stateWrites'> & {
  readonly stateWrites: (changes: OverlayChanges, index: LogIndex) => readonly StoreWrite[];
};

/** The last command of an entry, and the changes of all its commands. */
export interface Applied {
  readonly command: Command;
  readonly result: CommandResult;
  readonly changes: readonly Change[];
}

/** Applies a log to a store in memory, without any actors. */
export class Replica {
  readonly store: MemoryStore;
  readonly reader: StateReader;
  readonly #release: Release;
  #ledger: Ledger;
  #index: LogIndex;

  constructor(store = new MemoryStore(), release: Release = thisRelease) {
    this.store = store;
    this.#release = release;
    this.reader = new release.StateReader(store);
    this.#ledger = new release.Ledger(this.reader);
    this.#index = this.reader.appliedIndex();
  }

  get index(): LogIndex {
    return this.#index;
  }

  /** Applies the next entry, and returns null if it is empty. With `isBatched`, nothing is written before `commit`. */
  apply(entry: Uint8Array, isBatched = false): Applied | null {
    this.#index = logIndex(this.#index + 1);
    const changes: Change[] = [];
    let applied: Applied | null = null;
    for (const part of splitEntry(entry)) {
      const { origin, command } = this.#release.decodeEntry(part);
      applied = {
        command,
        result: this.#release.applyCommand(this.#ledger, this.#index, origin, command, changes),
        changes,
      };
    }
    if (applied !== null && !isBatched) this.commit();
    return applied;
  }

  commit(): void {
    this.store.publish(this.#release.stateWrites(this.#ledger.drain(), this.#index));
  }

  /** Forgets all cached records. */
  restart(): void {
    this.commit();
    this.#ledger = new this.#release.Ledger(this.reader);
  }
}
