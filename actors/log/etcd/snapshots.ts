import { type LogIndex, logIndex, type MonoMs, monoMs, type Term } from '../../../src/common/units.ts';
import { type Context, localRef, type ReplyToken } from '../../../src/runtime/types.ts';
import { STATE_FORMAT } from '../../../src/state/machine/state-meta.ts';
import { decodePart } from '../../../src/store/parts.ts';
import type { StateCommand } from '../../state/protocol.ts';
import type { LogCommand, SnapshotOpening, SnapshotPart, SnapshotQuestion } from '../protocol.ts';
import { isStillLed } from './appends.ts';
import { etcdLimits } from './limits.ts';
import type { Etcd, EtcdChange, EtcdOutcome } from './port.ts';
import {
  decodeManifest,
  encodeManifest,
  entriesAfter,
  etcdKeys,
  type Head,
  type LeaderRecord,
  type Manifest,
  manifestKey,
  partKey,
  partsBefore,
  partsOf,
  type SnapshotFolder,
} from './records.ts';

const limits = {
  /**
   * Largest state, in bytes, that is stored as a snapshot in etcd. There may be two snapshots at a time, and etcd's
   * default database limit is 2 GiB.
   */
  etcdSnapshotBytes: 512 << 20,
} as const;

const ASK_MS = 10_000;
/**
 * How long to wait before the next snapshot: `RETRY_MS` after a failure, `TOO_LARGE_MS` after a snapshot that was too
 * large.
 */
const RETRY_MS = 10_000;
const TOO_LARGE_MS = 600_000;

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('base64');

/** A snapshot that the leader copies from its `state` into etcd, part by part. */
interface Copying {
  readonly leader: LeaderRecord;
  readonly id: string;
  readonly index: LogIndex;
  readonly term: Term;
  /** Size of the log when the copy was started. */
  readonly logBytes: number;
  readonly ends: string[];
  bytes: number;
}

/**
 * Stores snapshots of the state in etcd. The leader writes a new snapshot when the entries since the last one take up
 * more space than that snapshot. Then it deletes the entries that the previous snapshot covers. A server that needs
 * deleted entries fetches the snapshot from here, with the same messages as from the state of another server.
 *
 * While servers of the previous release remain, the leader writes no snapshot and deletes nothing, because these servers
 * still need their own snapshot and all entries after it.
 */
export class SnapshotKeeper {
  readonly #context: Pick<Context<LogCommand>, 'ask' | 'send' | 'reply' | 'enter' | 'log' | 'monoNow' | 'count'>;
  readonly #etcd: Etcd;
  readonly #leastBytes: number;
  /** The snapshot in etcd. Null if there is none, undefined if this isn't known. */
  #manifest: Manifest | null | undefined;
  /** Identifies the leadership during which the manifest was read. It is the revision that created the leader's key. */
  #readIn = 0;
  #isBusy = false;
  /**
   * Maximum size of a value, in bytes. It is reduced if etcd was started with a lower `--max-request-bytes` than its
   * default.
   */
  #valueBytes: number = etcdLimits.etcdValueBytes;
  #notBefore: MonoMs = monoMs(0);

  constructor(context: Context<LogCommand>, etcd: Etcd, leastBytes: number) {
    this.#context = context;
    this.#etcd = etcd;
    this.#leastBytes = leastBytes;
  }

  /** Replies to a server that fetches the state. */
  receive(question: SnapshotQuestion, token: ReplyToken | null): void {
    if (token === null) return;
    if (question.type === 'openSnapshot') this.#open(token);
    else this.#read(question, token);
  }

  /** Must be called when the log has grown and this server leads. */
  advance(leader: LeaderRecord, head: Head): void {
    if (this.#isBusy || this.#context.monoNow() < this.#notBefore) return;
    if (this.#manifest === undefined || this.#readIn !== leader.createRevision) {
      this.#isBusy = true;
      this.#readManifest((manifest) => {
        this.#isBusy = false;
        this.#readIn = leader.createRevision;
        this.#manifest = manifest;
        if (manifest === undefined) this.#pause(RETRY_MS);
      });
      return;
    }
    const { logBytes = 0, bytes = 0 } = this.#manifest ?? {};
    if (head.bytes - logBytes >= Math.max(this.#leastBytes, bytes)) this.#begin(leader, head);
  }

  #open(token: ReplyToken): void {
    this.#readManifest((manifest) => {
      this.#manifest = manifest;
      const reply: SnapshotOpening =
        manifest === undefined || manifest === null
          ? { type: 'unavailable' }
          : { type: 'opened', id: idOf(manifest), index: manifest.index, term: manifest.term, servers: [] };
      this.#context.reply(token, reply);
    });
  }

  #read({ id, after }: Extract<SnapshotQuestion, { type: 'readSnapshot' }>, token: ReplyToken): void {
    const manifest = this.#manifest;
    const gone = (): void => this.#context.reply(token, { type: 'gone' } satisfies SnapshotPart);
    // `after` is the last key of the previous part. In the first request, it is a key that no record has.
    const part = (manifest?.ends.indexOf(textOf(after)) ?? -1) + 1;
    if (manifest === undefined || manifest === null || idOf(manifest) !== id) {
      gone();
      return;
    }
    const from = partKey(manifest.folder, manifest.index, part);
    this.#etcd.read({ from, to: `${from}~` }, (outcome) =>
      this.#context.enter(() => {
        if (outcome.type !== 'done' || outcome.reply.records.length === 0) {
          gone();
          return;
        }
        const records = Buffer.concat(outcome.reply.records.map(({ value }) => value));
        this.#context.reply(token, { type: 'part', records } satisfies SnapshotPart);
      }),
    );
  }

  /**
   * Reads the description of the snapshot in etcd. Calls `done` with null if there is no snapshot, and with undefined
   * if etcd can't be read now.
   */
  #readManifest(
    done: (manifest: Manifest | null | undefined) => void,
    folder: SnapshotFolder = etcdKeys.snapshots,
  ): void {
    const from = manifestKey(folder);
    this.#etcd.read({ from, to: `${from}\0` }, (outcome) =>
      this.#context.enter(() => {
        const record = outcome.type === 'done' ? outcome.reply.records[0] : undefined;
        if (outcome.type !== 'done') done(undefined);
        else if (record !== undefined) done(decodeManifest(folder, record));
        else if (folder === etcdKeys.snapshots) this.#readManifest(done, etcdKeys.previousSnapshots);
        else done(null);
      }),
    );
  }

  #begin(leader: LeaderRecord, head: Head): void {
    this.#isBusy = true;
    const state = localRef<StateCommand>('state');
    this.#context.ask<StateCommand, SnapshotOpening>(
      state,
      { type: 'openSnapshot', format: STATE_FORMAT, isForAll: true },
      ASK_MS,
      (outcome) => {
        if (!outcome.ok || outcome.reply.type !== 'opened') {
          this.#giveUp(RETRY_MS);
          return;
        }
        const { id, index, term } = outcome.reply;
        if (index <= (this.#manifest?.index ?? 0)) {
          this.#giveUp(RETRY_MS);
          return;
        }
        const copying = { leader, id, index, term, logBytes: head.bytes, ends: [], bytes: 0 };
        // Deletes parts of an earlier copy that was given up.
        this.#write(leader, [{ type: 'delete', ...partsOf(index) }], () => this.#next(copying, Uint8Array.of(0)));
      },
    );
  }

  #next(copying: Copying, after: Uint8Array): void {
    const state = localRef<StateCommand>('state');
    const question = { type: 'readSnapshot', id: copying.id, after } as const;
    this.#context.ask<StateCommand, SnapshotPart>(state, question, ASK_MS, (outcome) => {
      if (!outcome.ok || outcome.reply.type === 'gone') {
        this.#giveUp(RETRY_MS);
        return;
      }
      const { records } = outcome.reply;
      copying.bytes += records.length;
      if (copying.bytes > limits.etcdSnapshotBytes) {
        const fields = { limitBytes: limits.etcdSnapshotBytes };
        this.#context.log.error(
          'the state is too large for a snapshot in etcd, so the log will grow until etcd is full: store less history, or store the log on the servers',
          fields,
        );
        this.#giveUp(TOO_LARGE_MS);
        return;
      }
      const last = decodePart(records).at(-1)?.key;
      this.#writePart(copying, records, 0, () => {
        if (last === undefined) {
          this.#context.send(state, { type: 'closeSnapshot', id: copying.id });
          this.#complete(copying);
        } else {
          copying.ends.push(textOf(last));
          this.#next(copying, last);
        }
      });
    });
  }

  /** Writes one part. A part with a long record needs several values. */
  #writePart(copying: Copying, records: Uint8Array, from: number, done: () => void): void {
    const { index, ends, leader } = copying;
    const to = from + this.#valueBytes;
    const key = `${partKey(etcdKeys.snapshots, index, ends.length)}/${String(from).padStart(9, '0')}`;
    const written = (): void => {
      if (to < records.length) this.#writePart(copying, records, to, done);
      else done();
    };
    const refused = (outcome: EtcdOutcome<unknown>): boolean => {
      const isTooLarge = outcome.type === 'refused' && outcome.reason === 'too_large';
      if (!isTooLarge || this.#valueBytes <= etcdLimits.minEtcdValueBytes) return false;
      this.#valueBytes = Math.max(etcdLimits.minEtcdValueBytes, this.#valueBytes >> 1);
      this.#writePart(copying, records, from, done);
      return true;
    };
    this.#write(leader, [{ type: 'put', key, value: records.subarray(from, to) }], written, refused);
  }

  #complete({ leader, index, term, logBytes, ends, bytes }: Copying): void {
    const manifest = { folder: etcdKeys.snapshots, index, term, logBytes, ends, bytes };
    const covered = this.#manifest?.index ?? logIndex(0);
    const written: EtcdChange = { type: 'put', key: manifestKey(manifest.folder), value: encodeManifest(manifest) };
    this.#write(leader, [written], () => {
      this.#context.log.info('saved a snapshot of the state in etcd', { index, bytes });
      this.#context.count('snapshots_kept');
      this.#manifest = manifest;
      const removed: readonly EtcdChange[] = [
        { type: 'delete', ...partsBefore(index) },
        { type: 'delete', from: etcdKeys.entries, to: entriesAfter(covered) },
      ];
      this.#write(leader, removed, () => {
        this.#isBusy = false;
      });
    });
  }

  /**
   * Writes the changes if this server still leads, and then calls `done`. Otherwise calls `refused`, and gives up the
   * copy unless `refused` returns true.
   */
  #write(
    leader: LeaderRecord,
    changes: readonly EtcdChange[],
    done: () => void,
    refused: (outcome: EtcdOutcome<unknown>) => boolean = () => false,
  ): void {
    this.#etcd.transact({ compare: [isStillLed(leader)], changes }, (outcome) =>
      this.#context.enter(() => {
        if (outcome.type === 'done' && outcome.reply.succeeded) done();
        else if (!refused(outcome)) this.#giveUp(RETRY_MS);
      }),
    );
  }

  /** Gives up the copy. The parts that were written are deleted with the next snapshot. */
  #giveUp(pauseMs: number): void {
    this.#isBusy = false;
    this.#manifest = undefined;
    this.#pause(pauseMs);
  }

  #pause(pauseMs: number): void {
    this.#notBefore = monoMs(this.#context.monoNow() + pauseMs);
  }
}

const idOf = ({ index, logBytes }: Manifest): string => `etcd-${index}-${logBytes}`;
