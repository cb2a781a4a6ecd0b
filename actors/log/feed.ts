import { assert } from '../../src/common/assert.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs } from '../../src/common/units.ts';
import { type Context, localRef, type Ref, type ReplyToken } from '../../src/runtime/types.ts';
import { stateMachineLimits } from '../../src/state/machine/limits.ts';
import type { StateCommand } from '../state/protocol.ts';
import type { RaftEffect } from './core/io.ts';
import { logLimits } from './core/limits.ts';
import type { Entry } from './core/types.ts';
import type { AdoptionReply, LogCommand, LogEvent, SnapshotQuestion } from './protocol.ts';

export const limits = {
  /** Interval at which a follower applies entries for which nobody waits. Each time, several threads wake up. */
  followerApplyMs: 250,
  /** Maximum number and size of such entries. The next urgent entry has to wait until they are applied. */
  delayedEntries: 16,
  delayedBytes: 8 << 10,
} as const;

/** The next entries to send: from `from` up to and including `to`, with at most `maxBytes`, but at least one entry. */
interface FeedRange {
  readonly from: LogIndex;
  readonly to: LogIndex;
  readonly maxBytes: number;
}

/**
 * `mark` identifies the entry if the log is in etcd. The `state` actor stores the mark, and passes it back when it
 * requests the entries after this one.
 */
type FeedEntry = Entry & { readonly mark?: string };

interface FeedSource {
  readonly commitIndex: LogIndex;
  /** The last committed entry that must be applied without delay. If it is absent, this applies to all of them. */
  readonly urgentIndex?: LogIndex;
  /** Returns entries from the cache. Null if they have to be read from the disk. */
  cachedEntries(from: LogIndex, count: number, maxBytes: number): readonly FeedEntry[] | null;
}

const NOTHING_TO_APPLY = new Uint8Array(0);

/**
 * Sends committed entries to the `state` actor. Limits the number and total size of entries that were sent but not
 * applied yet. Entries that aren't urgent are collected, and sent at intervals or with the next urgent one.
 */
export class Feed {
  readonly follower: Ref<LogEvent>;
  #sent: LogIndex;
  #applied: LogIndex;
  /** The entries up to this one are sent as soon as the limits allow it. */
  #released: LogIndex;
  #releasedAt = Number.NEGATIVE_INFINITY;
  #bytes = 0;
  #messages: { readonly last: LogIndex; readonly bytes: number }[] = [];

  constructor(follower: Ref<LogEvent>, after: LogIndex) {
    this.follower = follower;
    this.#sent = after;
    this.#applied = after;
    this.#released = after;
  }

  /**
   * Returns the next messages to the `state` actor, up to both limits. `readBack` reads entries that are no longer in
   * memory, and returns null if that fails.
   */
  *take(
    core: FeedSource,
    now: MonoMs,
    readBack: (from: LogIndex, to: LogIndex, maxBytes: number) => readonly Entry[] | null,
  ): Generator<LogEvent> {
    if (this.#isDue(core, now)) {
      this.#released = core.commitIndex;
      this.#releasedAt = now;
    }
    for (let range = this.next(this.#released); range !== null; range = this.next(this.#released)) {
      const { from, to, maxBytes } = range;
      const entries = core.cachedEntries(from, to - from + 1, maxBytes) ?? readBack(from, to, maxBytes);
      if (entries === null) return;
      yield this.send(entries);
    }
  }

  #isDue(core: FeedSource, now: MonoMs): boolean {
    const { commitIndex, urgentIndex = commitIndex } = core;
    const dueAt = this.dueAt(commitIndex);
    if (dueAt === null) return false;
    if (now >= dueAt || urgentIndex > this.#released) return true;
    const allowed = core.cachedEntries(logIndex(this.#released + 1), limits.delayedEntries, limits.delayedBytes) ?? [];
    const [first] = allowed;
    return (
      first === undefined || first.payload.length > limits.delayedBytes || this.#released + allowed.length < commitIndex
    );
  }

  /** When `take` must be called for the collected entries. Null if there are none. */
  dueAt(commit: LogIndex): MonoMs | null {
    return commit > this.#released ? monoMs(this.#releasedAt + limits.followerApplyMs) : null;
  }

  /** Returns the range of entries to send next. Null if there is nothing to send or a limit is reached. */
  next(commit: LogIndex): FeedRange | null {
    const windowEnd = this.#applied + stateMachineLimits.unappliedEntries;
    const to = Math.min(commit, windowEnd, this.#sent + logLimits.entriesPerAppend);
    const freeBytes = stateMachineLimits.unappliedBytes - this.#bytes;
    if (to <= this.#sent || freeBytes <= 0) return null;
    return {
      from: logIndex(this.#sent + 1),
      to: logIndex(to),
      maxBytes: Math.min(freeBytes, logLimits.bytesPerAppend),
    };
  }

  /** Returns the message with these entries, and records them as sent. */
  send(entries: readonly FeedEntry[]): LogEvent {
    const last = entries.at(-1)?.index;
    assert(
      last !== undefined && entries[0]?.index === this.#sent + 1,
      'entries must be sent to the state actor in order, without gaps',
    );
    const bytes = entries.reduce((sum, entry) => sum + entry.payload.length, 0);
    this.#sent = last;
    this.#bytes += bytes;
    this.#messages.push({ last, bytes });
    const committed = entries.map(({ index, term, kind, payload, mark }) => {
      const entry = kind === 'command' ? payload : NOTHING_TO_APPLY;
      return mark === undefined ? { index, term, entry } : { index, term, entry, mark };
    });
    return { type: 'committed', entries: committed };
  }

  applied(index: LogIndex): void {
    // The `state` actor may also report entries that it received before this `Feed` was created.
    this.#sent = logIndex(Math.max(this.#sent, index));
    this.#applied = logIndex(Math.max(this.#applied, index));
    while (this.#messages[0] !== undefined && this.#messages[0].last <= index) {
      this.#bytes -= this.#messages.shift()?.bytes ?? 0;
    }
  }

  check(): void {
    assert(
      this.#applied <= this.#sent && this.#sent - this.#applied <= stateMachineLimits.unappliedEntries,
      'too many log entries were sent to the state actor before it applied them',
    );
    assert(this.#bytes >= 0, 'the number of bytes in flight must not be negative');
  }
}

/**
 * Minimum time between two messages that tell the `state` actor to fetch a snapshot. Raft reports with each heartbeat
 * that one is needed.
 */
const REMIND_MS = 500;

type SnapshotEffect = Extract<RaftEffect, { type: 'snapshotAdopted' | 'snapshotRefused' }>;

/**
 * Passes requests for snapshots between Raft and the `state` actor. Raft knows when a snapshot is needed and where the
 * log continues after it. The `state` actor fetches the snapshot.
 */
export class SnapshotRequests {
  readonly #context: Context<LogCommand>;
  #remindedAt: MonoMs | null = null;
  #replyTo: ReplyToken | null = null;

  constructor(context: Context<LogCommand>) {
    this.#context = context;
  }

  /**
   * Called when a snapshot is needed. `from` is the `state` actor of a server that can provide one. Null if none is
   * known yet.
   */
  needed(from: Ref<SnapshotQuestion> | null): void {
    const now = this.#context.monoNow();
    if (this.#remindedAt !== null && now - this.#remindedAt < REMIND_MS) return;
    this.#remindedAt = now;
    this.fetch(from);
  }

  /** Tells the `state` actor to fetch a snapshot, because the entries that it needs next were deleted from the log. */
  fetch(from: Ref<SnapshotQuestion> | null): void {
    this.#context.send(localRef<StateCommand>('state'), { type: 'fetchSnapshot', from });
  }

  /** Ends all copies of a snapshot that this server's `state` actor has opened. */
  close(id: string): void {
    this.#context.send(localRef<StateCommand>('state'), { type: 'closeSnapshot', id });
  }

  /**
   * Called when the `state` actor has a snapshot on disk, and waits for Raft's decision whether the log can continue
   * after it.
   */
  arrived(token: ReplyToken | null): void {
    this.#replyTo = token;
  }

  answered(effect: SnapshotEffect): void {
    const reply: AdoptionReply = effect.type === 'snapshotAdopted' ? 'adopted' : effect.reason;
    this.#context.log.info('checked whether a snapshot of the state can replace log entries', {
      index: effect.index,
      reply,
    });
    if (this.#replyTo !== null) this.#context.reply(this.#replyTo, reply);
    this.#replyTo = null;
  }
}
