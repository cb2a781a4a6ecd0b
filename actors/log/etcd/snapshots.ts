import { logIndex } from '../../../src/common/units.ts';
import { type Context, localRef } from '../../../src/runtime/types.ts';
import { STATE_FORMAT } from '../../../src/state/machine/state-meta.ts';
import type { MeasuredPart, StateCommand } from '../../state/protocol.ts';
import type { LogCommand, SnapshotOpening } from '../protocol.ts';
import { etcdLimits } from './limits.ts';
import type { Etcd, EtcdSpace } from './port.ts';
import type { Head, LeaderRecord, Manifest } from './records.ts';
import { type CopyEnd, SnapshotCopy } from './snapshot-copy.ts';
import { StoredSnapshot } from './stored-snapshot.ts';

export const limits = {
  /**
   * Largest state, in bytes, that is stored as a snapshot in etcd. There may be two snapshots at a time, and etcd's
   * default database limit is 2 GiB.
   */
  etcdSnapshotBytes: 512 << 20,
  /** A snapshot must leave this share of etcd's quota for the log, so that people can still delete data. */
  etcdReserveShare: 0.05,
} as const;

/** The pause after a failed copy doubles each time, because its parts take up space until etcd is compacted. */
const MIN_PAUSE_MS = 10_000;
const MAX_PAUSE_MS = 600_000;
/** A measurement reads the whole state, so the next one waits for this multiple of its duration. */
const REST_FACTOR = 100;

const state = localRef<StateCommand>('state');
const boundedPause = (pauseMs: number): number => Math.min(Math.max(MIN_PAUSE_MS, pauseMs), MAX_PAUSE_MS);

/**
 * Decides when the leader stores a snapshot of the state in etcd: when the entries since the last one take up more space
 * than that snapshot. The state can double in this time, so the leader also measures it in between. `api` opens a
 * problem from the gauges.
 *
 * While servers of the previous release remain, the leader writes no snapshot and deletes no entries, because these
 * servers still need their own snapshot and all entries after it.
 */
export class SnapshotKeeper {
  readonly stored: StoredSnapshot;
  readonly #context: Context<LogCommand>;
  readonly #etcd: Etcd;
  readonly #minLogBytes: number;
  #manifest: Manifest | null = null;
  /** The leadership during which the manifest was read, and other parts were deleted. Null if there may be new ones. */
  #sweptIn: number | null = null;
  #isBusy = false;
  #copy: SnapshotCopy | null = null;
  #failures = 0;
  #measuredIndex = logIndex(0);
  #nextSweepMs = 0;
  #nextMeasurementMs = 0;
  #nextCopyMs = 0;

  constructor(context: Context<LogCommand>, etcd: Etcd, minLogBytes: number) {
    this.stored = new StoredSnapshot(context, etcd);
    this.#context = context;
    this.#etcd = etcd;
    this.#minLogBytes = minLogBytes;
    context.gauge('etcd_state_limit_bytes', limits.etcdSnapshotBytes);
  }

  /** Must be called regularly while this server leads. */
  advance(leader: LeaderRecord, head: Head): void {
    if (this.#isBusy) return;
    if (this.#sweptIn !== leader.createRevision) {
      this.#sweep(leader.createRevision);
      return;
    }
    const now = this.#context.monoNow();
    const { logBytes = 0, bytes = 0 } = this.#manifest ?? {};
    const isDue = head.bytes - logBytes >= Math.max(this.#minLogBytes, bytes);
    // Another leader may have saved the snapshot that has failed here.
    if (!isDue && this.#failures > 0) this.#setFailures(0);
    if (isDue && now >= this.#nextCopyMs) this.#measure((stateBytes) => this.#copyIfItFits(leader, head, stateBytes));
    else if (head.index !== this.#measuredIndex && now >= this.#nextMeasurementMs)
      this.#measure(() => {
        this.#isBusy = false;
      });
  }

  /** If abandoned parts have filled etcd, no server can become the leader before they are deleted. */
  advanceWithoutLeader(): void {
    if (!this.#isBusy && this.#sweptIn !== 0) this.#sweep(0);
  }

  timerFired(): void {
    this.#copy?.timerFired();
  }

  #sweep(leadership: number): void {
    if (this.#context.monoNow() < this.#nextSweepMs) return;
    this.#isBusy = true;
    this.stored.sweep(leadership, (found) => {
      this.#isBusy = false;
      if (found === null) {
        this.#nextSweepMs = this.#context.monoNow() + MIN_PAUSE_MS;
        return;
      }
      this.#sweptIn = leadership;
      this.#manifest = found.manifest;
    });
  }

  #measure(done: (stateBytes: number) => void): void {
    this.#isBusy = true;
    const begunAt = this.#context.monoNow();
    const measureAfter = (after: Uint8Array, bytes: number): void =>
      this.#context.ask<StateCommand, MeasuredPart>(
        state,
        { type: 'measureState', after },
        etcdLimits.stateAskMs,
        (outcome) => {
          const now = this.#context.monoNow();
          this.#nextMeasurementMs = now + boundedPause(REST_FACTOR * (now - begunAt));
          if (!outcome.ok) {
            this.#postponeCopy();
            return;
          }
          if (bytes === 0) this.#measuredIndex = outcome.reply.index;
          if (outcome.reply.last !== null) {
            measureAfter(outcome.reply.last, bytes + outcome.reply.bytes);
            return;
          }
          this.#context.gauge('etcd_state_bytes', bytes);
          done(bytes);
        },
      );
    measureAfter(Uint8Array.of(0), 0);
  }

  #copyIfItFits(leader: LeaderRecord, head: Head, stateBytes: number): void {
    if (stateBytes > limits.etcdSnapshotBytes) {
      this.#context.log.error(
        'the state is too large for a snapshot in etcd, so the log will grow until etcd is full: store less history, or store the log on the servers',
        { stateBytes, limitBytes: limits.etcdSnapshotBytes },
      );
      this.#postponeCopy();
      return;
    }
    this.#etcd.measureSpace((space) =>
      this.#context.enter(() => {
        if (space === null || hasRoomFor(stateBytes, space)) this.#begin(leader, head);
        else
          this.#ended({ type: 'failed', reason: 'it would fill etcd: compact etcd, or raise --quota-backend-bytes' });
      }),
    );
  }

  #begin(leader: LeaderRecord, head: Head): void {
    const question = { type: 'openSnapshot', format: STATE_FORMAT, isForAll: true } as const;
    const covered = this.#manifest?.index ?? logIndex(0);
    this.#context.ask<StateCommand, SnapshotOpening>(state, question, etcdLimits.stateAskMs, (outcome) => {
      if (!outcome.ok || outcome.reply.type !== 'opened' || outcome.reply.index <= covered) {
        this.#postponeCopy();
        return;
      }
      const { id, index, term } = outcome.reply;
      const plan = { leader, id, index, term, logBytes: head.bytes, covered };
      this.#copy = new SnapshotCopy(this.#context, this.#etcd, plan, (end) => this.#ended(end));
      this.#copy.begin();
    });
  }

  #ended(end: CopyEnd): void {
    this.#isBusy = false;
    this.#copy = null;
    if (end.type === 'saved') {
      const { index, bytes } = end.manifest;
      this.#context.log.info('saved a snapshot of the state in etcd', { index, bytes });
      this.#context.count('snapshots_kept');
      this.#manifest = end.manifest;
      this.#setFailures(0);
      return;
    }
    this.#sweptIn = null;
    this.#nextCopyMs = this.#context.monoNow() + boundedPause(MIN_PAUSE_MS * 2 ** this.#failures);
    if (end.type === 'superseded') return;
    this.#context.log.error('could not save a snapshot of the state in etcd: trying again later', {
      reason: end.reason,
    });
    this.#setFailures(this.#failures + 1);
  }

  #postponeCopy(): void {
    this.#isBusy = false;
    this.#nextCopyMs = Math.max(this.#nextCopyMs, this.#nextMeasurementMs);
  }

  #setFailures(failures: number): void {
    this.#failures = failures;
    this.#context.gauge('etcd_snapshot_failures', failures);
  }
}

/** Etcd has no quota if it isn't positive. */
const hasRoomFor = (bytes: number, { inUseBytes, quotaBytes }: EtcdSpace): boolean =>
  quotaBytes <= 0 || inUseBytes + bytes <= quotaBytes * (1 - limits.etcdReserveShare);
