import type { Context, ReplyToken } from '../../../src/runtime/types.ts';
import type { LogCommand, SnapshotOpening, SnapshotPart, SnapshotQuestion } from '../protocol.ts';
import type { Etcd } from './port.ts';
import {
  abandonedParts,
  decodeManifest,
  endText,
  etcdKeys,
  type Manifest,
  manifestKey,
  partKey,
  type SnapshotFolder,
} from './records.ts';

/** `manifest` is null if there is no snapshot. `modRevision` is that of `state/manifest`, or 0 without this key. */
interface FoundSnapshot {
  readonly manifest: Manifest | null;
  readonly modRevision: number;
}

/**
 * The complete snapshot in etcd. A server that needs deleted entries fetches it from here, with the same messages as
 * from the state of another server.
 */
export class StoredSnapshot {
  readonly #context: Pick<Context<LogCommand>, 'reply' | 'enter'>;
  readonly #etcd: Etcd;
  #opened: Manifest | null = null;

  constructor(context: Pick<Context<LogCommand>, 'reply' | 'enter'>, etcd: Etcd) {
    this.#context = context;
    this.#etcd = etcd;
  }

  receive(question: SnapshotQuestion, token: ReplyToken | null): void {
    if (token === null) return;
    if (question.type === 'openSnapshot') this.#open(token);
    else this.#read(question, token);
  }

  /**
   * Deletes all parts that don't belong to the complete snapshot. `leadership` is the revision that has created this
   * server's key `leader`, or 0 if no server leads. `done` gets null if this has failed.
   */
  sweep(leadership: number, done: (found: FoundSnapshot | null) => void): void {
    this.#find((found) => {
      if (found === null) {
        done(null);
        return;
      }
      const compare = [
        { key: etcdKeys.leader, createRevision: leadership },
        { key: manifestKey(etcdKeys.snapshots), modRevision: found.modRevision },
      ];
      const changes = abandonedParts(found.manifest).map((range) => ({ type: 'delete', ...range }) as const);
      this.#etcd.transact({ compare, changes }, (outcome) =>
        this.#context.enter(() => done(outcome.type === 'done' && outcome.reply.succeeded ? found : null)),
      );
    });
  }

  #open(token: ReplyToken): void {
    this.#find((found) => {
      const manifest = found?.manifest ?? null;
      this.#opened = manifest;
      const reply: SnapshotOpening =
        manifest === null
          ? { type: 'unavailable' }
          : { type: 'opened', id: idOf(manifest), index: manifest.index, term: manifest.term, servers: [] };
      this.#context.reply(token, reply);
    });
  }

  #read({ id, after }: Extract<SnapshotQuestion, { type: 'readSnapshot' }>, token: ReplyToken): void {
    const manifest = this.#opened;
    const gone = (): void => this.#context.reply(token, { type: 'gone' } satisfies SnapshotPart);
    if (manifest === null || idOf(manifest) !== id) {
      gone();
      return;
    }
    // `after` is the last key of the previous part. In the first request, it is a key that no record has.
    const part = manifest.ends.indexOf(endText(after)) + 1;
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

  /** Calls `done` with null if etcd can't be read now. */
  #find(done: (found: FoundSnapshot | null) => void, folder: SnapshotFolder = etcdKeys.snapshots): void {
    const from = manifestKey(folder);
    const isCurrent = folder === etcdKeys.snapshots;
    this.#etcd.read({ from, to: `${from}\0` }, (outcome) =>
      this.#context.enter(() => {
        const record = outcome.type === 'done' ? outcome.reply.records[0] : undefined;
        if (outcome.type !== 'done') done(null);
        else if (record !== undefined)
          done({ manifest: decodeManifest(folder, record), modRevision: isCurrent ? record.modRevision : 0 });
        else if (isCurrent) this.#find(done, etcdKeys.previousSnapshots);
        else done({ manifest: null, modRevision: 0 });
      }),
    );
  }
}

const idOf = ({ index, logBytes }: Manifest): string => `etcd-${index}-${logBytes}`;
