import { type LogIndex, type MonoMs, monoMs, type Term } from '../../../src/common/units.ts';
import { type Context, localRef } from '../../../src/runtime/types.ts';
import { decodePart } from '../../../src/store/parts.ts';
import type { StateCommand } from '../../state/protocol.ts';
import type { LogCommand, SnapshotPart } from '../protocol.ts';
import { isStillLed } from './appends.ts';
import { etcdLimits } from './limits.ts';
import type { Etcd, EtcdChange, EtcdComparison } from './port.ts';
import {
  copyKey,
  encodeManifest,
  endText,
  entriesAfter,
  etcdKeys,
  type LeaderRecord,
  type Manifest,
  manifestKey,
  partKey,
  partsBefore,
} from './records.ts';

const limits = {
  /** A write is repeated for this long. Soon afterwards, `state` would close the snapshot, because nobody reads it. */
  etcdStalledCopyMs: 25_000,
} as const;

const state = localRef<StateCommand>('state');

export interface CopyPlan {
  readonly leader: LeaderRecord;
  /** The snapshot that `state` has opened. */
  readonly id: string;
  readonly index: LogIndex;
  readonly term: Term;
  /** Size of the log when the copy was started. */
  readonly logBytes: number;
  /** The last entry of the previous snapshot. The entries up to it are deleted when the copy is complete. */
  readonly covered: LogIndex;
}

export type CopyEnd =
  | { readonly type: 'saved'; readonly manifest: Manifest }
  | { readonly type: 'failed'; readonly reason: string }
  /** Another server leads, or a delayed request has changed the copy's own key. */
  | { readonly type: 'superseded' };

/**
 * Copies one snapshot from the leader's `state` into etcd, part by part.
 *
 * Etcd may execute an unanswered request much later. So the copy first writes a key beside its parts, and all its other
 * writes require this key. Once the parts are deleted, no delayed write can add a part, or declare the copy complete.
 */
export class SnapshotCopy {
  static readonly timer = 'snapshotCopy';
  readonly #context: Context<LogCommand>;
  readonly #etcd: Etcd;
  readonly #plan: CopyPlan;
  readonly #ended: (end: CopyEnd) => void;
  readonly #ends: string[] = [];
  #conditions: readonly EtcdComparison[];
  #bytes = 0;
  /** It is reduced if etcd was started with a lower `--max-request-bytes` than its default. */
  #valueBytes: number = etcdLimits.etcdValueBytes;
  #progressedAt: MonoMs;
  #repeatWrite = (): void => undefined;

  constructor(context: Context<LogCommand>, etcd: Etcd, plan: CopyPlan, ended: (end: CopyEnd) => void) {
    this.#context = context;
    this.#etcd = etcd;
    this.#plan = plan;
    this.#ended = ended;
    this.#conditions = [isStillLed(plan.leader)];
    this.#progressedAt = context.monoNow();
  }

  begin(): void {
    const key = copyKey(this.#plan.index);
    this.#write([{ type: 'put', key, value: new Uint8Array(0) }], (modRevision) => {
      this.#conditions = [...this.#conditions, { key, modRevision }];
      this.#copyAfter(Uint8Array.of(0));
    });
  }

  timerFired(): void {
    this.#repeatWrite();
  }

  #copyAfter(after: Uint8Array): void {
    const question = { type: 'readSnapshot', id: this.#plan.id, after } as const;
    this.#context.ask<StateCommand, SnapshotPart>(state, question, etcdLimits.stateAskMs, (outcome) => {
      if (!outcome.ok || outcome.reply.type === 'gone') {
        this.#end({ type: 'failed', reason: 'the state could not be read to its end' });
        return;
      }
      const { records } = outcome.reply;
      this.#bytes += records.length;
      const last = decodePart(records).at(-1)?.key;
      this.#writePart(records, 0, () => {
        if (last === undefined) {
          this.#complete();
          return;
        }
        this.#ends.push(endText(last));
        this.#copyAfter(new Uint8Array(last));
      });
    });
  }

  /** Writes one part. A part with a long record needs several values. */
  #writePart(records: Uint8Array, from: number, done: () => void): void {
    const to = from + this.#valueBytes;
    const key = `${partKey(etcdKeys.snapshots, this.#plan.index, this.#ends.length)}/${String(from).padStart(9, '0')}`;
    const written = (): void => {
      if (to < records.length) this.#writePart(records, to, done);
      else done();
    };
    const writeLess = (): void => {
      this.#valueBytes = Math.max(etcdLimits.minEtcdValueBytes, this.#valueBytes >> 1);
      this.#writePart(records, from, done);
    };
    const canWriteLess = this.#valueBytes > etcdLimits.minEtcdValueBytes;
    this.#write([{ type: 'put', key, value: records.subarray(from, to) }], written, canWriteLess ? writeLess : null);
  }

  #complete(): void {
    const { index, term, logBytes, covered } = this.#plan;
    const manifest = { folder: etcdKeys.snapshots, index, term, logBytes, ends: this.#ends, bytes: this.#bytes };
    const changes: readonly EtcdChange[] = [
      { type: 'put', key: manifestKey(manifest.folder), value: encodeManifest(manifest) },
      { type: 'delete', ...partsBefore(index) },
      { type: 'delete', from: etcdKeys.entries, to: entriesAfter(covered) },
    ];
    this.#write(changes, () => this.#end({ type: 'saved', manifest }));
  }

  /** Repeats the write while etcd is slow or unreachable. Ends the copy if that doesn't help. */
  #write(changes: readonly EtcdChange[], done: (revision: number) => void, tooLarge: (() => void) | null = null): void {
    this.#etcd.transact({ compare: this.#conditions, changes }, (outcome) =>
      this.#context.enter(() => {
        const now = this.#context.monoNow();
        if (outcome.type === 'done') {
          this.#progressedAt = now;
          if (outcome.reply.succeeded) done(outcome.reply.revision);
          else this.#end({ type: 'superseded' });
          return;
        }
        const mayPass = outcome.type === 'unknown' || outcome.reason === 'other';
        if (mayPass && now - this.#progressedAt < limits.etcdStalledCopyMs) {
          this.#repeatWrite = () => this.#write(changes, done, tooLarge);
          this.#context.arm(SnapshotCopy.timer, monoMs(now + etcdLimits.etcdRetryMs));
        } else if (!mayPass && outcome.reason === 'too_large' && tooLarge !== null) tooLarge();
        else this.#end({ type: 'failed', reason: outcome.message });
      }),
    );
  }

  #end(end: CopyEnd): void {
    this.#context.send(state, { type: 'closeSnapshot', id: this.#plan.id });
    this.#ended(end);
  }
}
