import type { MonoMs, WallMs } from '../../src/common/units.ts';
import { monoMs, nextMultiple, wallMs, wallNsOf } from '../../src/common/units.ts';
import { deadlineOfKey } from '../../src/state/inbound/deadlines.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import type { LeadershipEvent } from '../log/protocol.ts';

/** Maximum interval between two reads, so that new deadlines are found in time. */
const READ_INTERVAL_MS = 1_000;
/** Interval between two commands while deadlines have passed. */
const BATCH_INTERVAL_MS = 100;
/** Pings and results wait through an election. If there was no leader for longer, their senders may have given up. */
const OUTAGE_MS = 5_000;
/** A new leader leaves this time to the pings and results that have waited for it. */
const CATCH_UP_MS = 2_000;

/** The start of an outage is known to this fraction of the time that was left until the first deadline. */
const SIGNS_PER_WAIT = 8;

/** Ends the due times of heartbeats, and the attempts that run elsewhere, when their deadlines have passed. */
export class AwaitedDeadlines {
  readonly #reader: Pick<StateReader, 'scan' | 'single' | 'refresh'>;
  #readAtMs = monoMs(0);
  /** Null while this server knows a leader. A server that has just started doesn't know for how long there was none. */
  #leaderlessSinceMs: number | null = Number.NEGATIVE_INFINITY;
  /** The end of an outage that the state doesn't contain yet. */
  #outageEndMs: WallMs | undefined;

  constructor(reader: Pick<StateReader, 'scan' | 'single' | 'refresh'>) {
    this.#reader = reader;
  }

  leadershipChanged({ leader, isLeader }: LeadershipEvent, nowMs: WallMs, atMs: MonoMs): void {
    if (leader === null) this.#leaderlessSinceMs ??= atMs;
    else if (this.#leaderlessSinceMs !== null) {
      if (isLeader && atMs - this.#leaderlessSinceMs > OUTAGE_MS) this.#outageEndMs = wallMs(Math.floor(nowMs));
      this.#leaderlessSinceMs = null;
      this.#readAtMs = monoMs(atMs + CATCH_UP_MS);
    }
    if (!isLeader) this.#outageEndMs = undefined;
  }

  /**
   * Returns the command for the deadlines up to `reachedMs`, or null if there are none. It can get lost, so it is repeated
   * until the state shows its effect.
   */
  takeDue(nowMs: WallMs, atMs: MonoMs, reachedMs: WallMs): MaintenanceCommand | null {
    if (atMs < this.#readAtMs) return null;
    this.#reader.refresh();
    let firstMs = Number.POSITIVE_INFINITY;
    this.#reader.scan('awaited', '', (key) => {
      firstMs = deadlineOfKey(key);
      return false;
    });
    if (this.#outageEndMs === this.#reader.single('outageEndMs')) this.#outageEndMs = undefined;
    const hasPassed = firstMs <= reachedMs;
    const inMs = hasPassed ? BATCH_INTERVAL_MS : firstMs > nowMs ? firstMs - nowMs : READ_INTERVAL_MS;
    this.#readAtMs = monoMs(Math.min(nextMultiple(atMs, READ_INTERVAL_MS), atMs + inMs));
    // An outage is only recorded while something waits, so that other clusters write nothing when they start.
    const outageEndMs = Number.isFinite(firstMs) ? this.#outageEndMs : undefined;
    if (!hasPassed && outageEndMs === undefined && !this.#needsSignOfLife(nowMs, firstMs)) return null;
    return {
      type: 'expireAwaited',
      nowNs: wallNsOf(nowMs),
      reachedMs: wallMs(Math.floor(reachedMs)),
      ...(outageEndMs && { outageEndMs }),
    };
  }

  /** A server that starts doesn't know when the outage began. So while something waits, the state gets the time now and then. */
  #needsSignOfLife(nowMs: WallMs, firstMs: number): boolean {
    if (!Number.isFinite(firstMs)) return false;
    const silentMs = nowMs - (this.#reader.single('awaitedAtMs') ?? 0);
    return silentMs >= Math.max(READ_INTERVAL_MS, (firstMs - nowMs) / SIGNS_PER_WAIT);
  }

  /** When `takeDue` must be called next, in ms from now. */
  nextInMs(atMs: MonoMs): number {
    return this.#readAtMs - atMs;
  }
}
