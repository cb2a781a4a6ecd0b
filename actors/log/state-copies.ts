import type { VoterId } from '../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs } from '../../src/common/units.ts';
import type { Logger } from '../../src/runtime/types.ts';
import { stateMachineLimits } from '../../src/state/machine/limits.ts';
import { threatensReserve } from '../../src/store/disk-reserve.ts';
import type { Store, StoreSpace } from '../../src/store/port.ts';
import type { RaftCore } from './core/raft.ts';

/** The entries after `after` are needed by a server that copies the state, or catches up after its copy. */
interface Hold {
  readonly after: LogIndex;
  readonly progressedAt: MonoMs;
  readonly spaceBefore: StoreSpace | null;
  /** Undefined unless the server is reading the snapshot. */
  readonly percent?: number;
}

/**
 * Tracks the servers that copy this server's state. If the entries that were appended during a copy were deleted before
 * its server has them, it would need another copy, and might never catch up.
 */
export class StateCopies {
  readonly #store: Pick<Store, 'space'>;
  readonly #log: Logger;
  /** The key is null for a snapshot that nobody has begun to read. */
  readonly #holds = new Map<VoterId | null, Hold>();

  constructor(store: Pick<Store, 'space'>, log: Logger) {
    this.#store = store;
    this.#log = log;
  }

  opened(after: LogIndex, now: MonoMs): void {
    this.#holds.set(null, { after, progressedAt: now, spaceBefore: this.#store.space() });
  }

  progressed(server: VoterId, after: LogIndex, percent: number, now: MonoMs): void {
    const known = this.#holds.get(server);
    const spaceBefore = known?.after === after ? known.spaceBefore : this.#store.space();
    this.#holds.delete(null);
    this.#holds.set(server, { after, progressedAt: now, spaceBefore, percent });
  }

  percentOf(server: VoterId): number | undefined {
    return this.#holds.get(server)?.percent;
  }

  /** Returns the last entry that none of these servers needs. Infinity if they need no entries. */
  neededAfter(core: RaftCore, now: MonoMs): number {
    let neededAfter = Number.POSITIVE_INFINITY;
    for (const [server, known] of this.#holds) {
      const hold = this.#update(server, known, core, now);
      if (hold === null) this.#holds.delete(server);
      else this.#holds.set(server, hold);
      neededAfter = Math.min(neededAfter, hold?.after ?? neededAfter);
    }
    return neededAfter;
  }

  /** Returns null if the hold has ended. */
  #update(server: VoterId | null, hold: Hold, core: RaftCore, now: MonoMs): Hold | null {
    const { after, progressedAt, spaceBefore } = hold;
    const followers = core.followers.filter(({ id }) => server === null || id === server);
    const hasCaughtUp = followers.every(({ match, isCaughtUp }) => match >= after && isCaughtUp);
    if (hasCaughtUp || after < core.compactedIndex || now - progressedAt >= stateMachineLimits.snapshotMs) return null;
    if (threatensReserve(spaceBefore, this.#store.space())) {
      this.#log.warn('deleting log entries that another server still needs, because the disk is nearly full');
      return null;
    }
    const match = logIndex(Math.min(...followers.map((follower) => follower.match)));
    return match > after ? { after: match, progressedAt: now, spaceBefore } : hold;
  }
}
