import { expect } from 'vitest';
import { decodeLogEntry, entryKey } from '../../../actors/log/records.ts';
import { type LogIndex, logIndex } from '../../../src/common/units.ts';
import { singleKey } from '../../../src/state/machine/keys.ts';
import { stateCheck } from '../../../src/state/machine/state-hash.ts';
import { singles } from '../../../src/state/machine/tables.ts';
import type { StoreName, StoreWrite } from '../../../src/store/port.ts';
import { type OneNode, onlooker } from './one-node.ts';

const appliedKey = singleKey('applied');
const checkKey = singleKey('check');
const markKey = singleKey('mark');
const [entryPrefix] = entryKey(logIndex(1));
const entryKeyBytes = entryKey(logIndex(1)).length;

const isSame = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0;

/**
 * Checks everything that servers write, in the same event. Each term has one leader, an entry of a term is the same on
 * all servers, committed entries are never replaced, and equal logs lead to equal states.
 */
export class ReplicationJudge {
  /** Violations, as sentences. An error that is thrown inside of an actor would only end this actor. */
  readonly wrong: string[] = [];
  /** Number of states that were compared with the state of another server. */
  compared = 0;
  readonly #entries = new Map<string, Uint8Array>();
  /** The terms of all entries that a server has applied, by index. */
  readonly #committed = new Map<LogIndex, number>();
  readonly #hashes = new Map<LogIndex, { readonly hash: string; readonly server: string }>();
  readonly #leaders = new Map<unknown, string>();
  readonly #linesRead = new Map<string, number>();
  readonly #appliedBy = new Map<string, LogIndex>();

  watch(server: OneNode): void {
    server.node.disk.onWritten = (store, writes) => this.#written(server, store, writes);
  }

  /** Number of times that a term had a different leader than the previous one. */
  get leaderChanges(): number {
    const names = [...this.#leaders].sort(([a], [b]) => Number(a) - Number(b)).map(([, name]) => name);
    return names.filter((name, at) => at > 0 && name !== names[at - 1]).length;
  }

  check(servers: readonly OneNode[]): void {
    for (const { node } of servers) {
      const { name, logLines } = node;
      for (const { message, fields } of logLines.slice(this.#linesRead.get(name) ?? 0)) {
        if (message !== 'this node is now the leader') continue;
        const other = this.#leaders.get(fields?.term);
        if (other !== undefined && other !== name) this.wrong.push(`${other} and ${name} lead in term ${fields?.term}`);
        this.#leaders.set(fields?.term, name);
      }
      this.#linesRead.set(name, logLines.length);
    }
    expect(this.wrong).toEqual([]);
  }

  #written(server: OneNode, store: StoreName, writes: readonly StoreWrite[]): void {
    if (store === 'log') for (const { key, value } of writes) if (value !== null) this.#logged(server, key, value);
    if (store === 'state') this.#applied(server);
  }

  #logged({ node }: OneNode, key: Uint8Array, value: Uint8Array): void {
    if (key[0] !== entryPrefix || key.length !== entryKeyBytes) return;
    const { index, term } = decodeLogEntry(key, value);
    const name = `${index} of term ${term}`;
    const known = this.#entries.get(name);
    if (known === undefined) this.#entries.set(name, value.slice());
    else if (!isSame(known, value)) this.wrong.push(`${node.name} has another entry ${name}`);
    const committedIn = this.#committed.get(index);
    if (committedIn !== undefined && term > committedIn)
      this.wrong.push(`${node.name} replaces entry ${index}, committed in term ${committedIn}, in term ${term}`);
  }

  #applied({ node }: OneNode): void {
    const state = node.disk.portFor(onlooker).open('state', 'read');
    const index = state.read(appliedKey, singles.applied.decode);
    const check = state.read(checkKey, stateCheck.decode);
    if (index === undefined || check === undefined) return;
    const stores = node.disk.portFor(onlooker);
    // If the log is in etcd, there are no local entries to compare. Instead, the state contains a mark that identifies
    // its last entry.
    if (stores.has('log')) this.#compareEntries(node.name, index, stores.open('log', 'read'));
    const mark = state.read(markKey, (bytes) => Buffer.from(bytes).toString()) ?? '';
    const hash = `${check.hash.first} ${check.hash.second} ${mark}`;
    const known = this.#hashes.get(index);
    if (known === undefined) this.#hashes.set(index, { hash, server: node.name });
    else if (known.hash !== hash) this.wrong.push(`${known.server} and ${node.name} differ at ${index}`);
    else if (known.server !== node.name) this.compared += 1;
  }

  /** Applied entries are committed. Some may be missing in the log, because a snapshot has replaced them. */
  #compareEntries(server: string, index: LogIndex, log: { get(key: Uint8Array): Uint8Array | undefined }): void {
    for (let at = (this.#appliedBy.get(server) ?? 0) + 1; at <= index; at += 1) {
      const key = entryKey(logIndex(at));
      const record = log.get(key);
      if (record === undefined) continue;
      const { term } = decodeLogEntry(key, record);
      const known = this.#committed.get(logIndex(at));
      if (known === undefined) this.#committed.set(logIndex(at), term);
      else if (known !== term)
        this.wrong.push(`${server} applied entry ${at} of term ${term}, others that of ${known}`);
    }
    this.#appliedBy.set(server, logIndex(Math.max(index, this.#appliedBy.get(server) ?? 0)));
  }
}
