import { AssertionFailed } from '../../src/common/assert.ts';
import { type LogIndex, logIndex, type NodeName, term } from '../../src/common/units.ts';
import type { Context } from '../../src/runtime/types.ts';
import type { UntaggedRule } from '../../src/state/settings/records.ts';
import { isStoreDamage, type Store, type StoreOrigin, type StorePort } from '../../src/store/port.ts';
import type { DirectLinks, DirectLinksContext, DirectLinksListener } from '../transport/client.ts';
import type { BootstrapOffer } from './core/bootstrap.ts';
import { logLimits } from './core/limits.ts';
import { RaftCore } from './core/raft.ts';
import type { StoredLog } from './core/raft-log.ts';
import type { Entry, HardState, RaftConfig } from './core/types.ts';
import type { RetentionConfig } from './disk-space.ts';
import type { Etcd } from './etcd/port.ts';
import {
  type Compacted,
  decodeCompacted,
  decodeHardState,
  decodeIdentity,
  decodeLogEntry,
  decodeOffer,
  entryKey,
  LogDamaged,
  type LogIdentity,
  logKeys,
  membersOf,
} from './records.ts';

export const limits = {
  /**
   * Maximum number and size of cached log entries, which are sent without reading the disk. Entries not yet on disk are
   * always cached.
   */
  cachedEntries: 16_384,
  cachedBytes: 8 << 20,
  /** Maximum number and total size in bytes of unacknowledged append messages to one follower. */
  appendsInFlight: 64,
  appendBytesInFlight: 32 << 20,
  /** Maximum number of servers in a cluster, including learners. */
  raftServers: 15,
} as const;

/** How many entries are read from the store at a time when the log is checked at startup. */
const CHECK_CHUNK = 1_024;

/** Whether the error means that the disk doesn't contain what was written to it. */
export const isDamageError = (error: unknown): error is Error =>
  isStoreDamage(error) || error instanceof LogDamaged || error instanceof AssertionFailed;

interface LogOnDisk {
  /** The ids of this server and its cluster. Null on a new disk. */
  readonly identity: LogIdentity | null;
  /** The offer to create a cluster that this server accepted last. */
  readonly offer: BootstrapOffer | null;
  readonly hardState: HardState | null;
  readonly log: StoredLog;
}

/**
 * Reads the log from the store. Nothing is repaired: each transaction of the store is atomic, so any inconsistency is
 * damage (guarantee P6). May throw `LogDamaged` immediately, or later while the caller iterates over the entries.
 */
export function readLog(store: Store): LogOnDisk {
  const identity = read(store, logKeys.identity, decodeIdentity);
  const hardState = read(store, logKeys.hardState, decodeHardState);
  const compacted = read(store, logKeys.compacted, decodeCompacted) ?? {
    index: logIndex(0),
    term: term(0),
    servers: null,
  };
  if (identity === null && !isEmpty(store)) throw new LogDamaged('the log has no identity, but it is not empty');
  const offer = read(store, logKeys.offer, decodeOffer);
  const entries = checkedEntries(store, compacted, hardState);
  const log = { base: compacted.index, baseTerm: compacted.term, baseServers: compacted.servers, entries };
  return { identity, offer, hardState, log };
}

function read<Value>(store: Store, key: Uint8Array, decode: (record: Uint8Array) => Value): Value | null {
  const record = store.get(key);
  return record === undefined ? null : decode(record);
}

function isEmpty(store: Store): boolean {
  let empty = true;
  store.range({ from: null, to: null, limit: 1, keysOnly: true }, () => {
    empty = false;
    return false;
  });
  return empty;
}

/** Reads all entries in order. Checks that none is missing, and that the log ends where the hard state says. */
function* checkedEntries(store: Store, compacted: Compacted, hardState: HardState | null): Generator<Entry> {
  let { index, term: lastTerm } = compacted;
  for (;;) {
    const chunk = readChunk(store, entryKey(logIndex(index + 1)), CHECK_CHUNK);
    for (const entry of chunk) {
      if (entry.index !== index + 1) throw new LogDamaged(`entry ${index + 1} is missing`);
      if (entry.term < lastTerm) throw new LogDamaged(`the term decreases at entry ${entry.index}`);
      index = entry.index;
      lastTerm = entry.term;
      yield entry;
    }
    if (chunk.length < CHECK_CHUNK) break;
  }
  const written = hardState?.last ?? 0;
  if (index !== written)
    throw new LogDamaged(`the log ends at entry ${index}, but according to its hard state it ends at entry ${written}`);
  if (lastTerm > (hardState?.term ?? 0)) throw new LogDamaged(`the hard state is older than entry ${index}`);
}

function readChunk(store: Store, from: Uint8Array, limit: number): Entry[] {
  const entries: Entry[] = [];
  store.range({ from, to: logKeys.afterEntries, limit }, (key, record) => {
    entries.push(decodeLogEntry(key, record));
    return true;
  });
  return entries;
}

/** Reads the entries from `from` to `to`, with at most `maxBytes` of payload, but at least one. Throws `LogDamaged`. */
export function readBack(store: Store, from: LogIndex, to: LogIndex, maxBytes: number): readonly Entry[] {
  const entries: Entry[] = [];
  let bytes = 0;
  store.range({ from: entryKey(from), to: entryKey(logIndex(to + 1)) }, (key, record) => {
    const entry = decodeLogEntry(key, record);
    if (entry.index !== from + entries.length) return false;
    bytes += entry.payload.length;
    if (bytes > maxBytes && entries.length > 0) return false;
    entries.push(entry);
    return true;
  });
  if (entries.length === 0) throw new LogDamaged(`entry ${from} is missing`);
  return entries;
}

/**
 * Opens the store of the log. If the data directory is a copy, it lacks the entries and votes that the original has
 * acknowledged since then. So a server must not use a copy if its cluster has other members. Throws `LogDamaged`.
 */
export function openLog({ store: port, origin }: LogPorts): Store {
  const store = port.open('log', 'write');
  if (origin?.isCopy() === true && membersOf(store).length > 1) {
    throw new LogDamaged(
      "this data directory is a copy, so this server can't vote. If most of the other servers are running, run 'carillon recover --rejoin'. If not, run 'carillon recover --alone' on the server with the latest data, and then 'carillon recover --rejoin' on the others",
    );
  }
  origin?.settle();
  return store;
}

export interface LogConfig {
  readonly nodeName: NodeName;
  /**
   * If true, a server with a new disk immediately founds a cluster with itself as the only voter. If false, it founds
   * one with other servers, or is invited to an existing one.
   */
  readonly isAlone: boolean;
  /** Number of servers that create the cluster together. 0 if this server joins an existing one. */
  readonly expect: number;
  /** True if the node has addresses to join. It then looks for other servers before it founds a cluster alone. */
  readonly joins: boolean;
  /** Where jobs without tags run in a cluster that this server founds. They run on all nodes if this is absent. */
  readonly untagged?: UntaggedRule;
  readonly region: string;
  /** Multiplies the time-outs of Raft. From 1 to 10. */
  readonly raftMultiplier: number;
  readonly retention: RetentionConfig;
}

export interface LogPorts {
  readonly store: StorePort;
  /** Detects a copied data directory. Absent if copies can't be recognized. */
  readonly origin?: StoreOrigin;
  /** If set, the log is in etcd, and not on this disk. */
  readonly etcd?: Etcd;
  /** Absent if all messages to other servers go through the `transport` actor. */
  readonly openDirectLinks?: (context: DirectLinksContext, listener: DirectLinksListener) => DirectLinks;
}

/** `multiplier` is `--raft-multiplier`, which is meant for slow networks and machines. From 1 to 10. */
const raftConfig = (multiplier: number): RaftConfig => ({
  electionTimeoutMs: 500 * multiplier,
  maxPatienceMs: 2_000,
  // More frequent heartbeats would keep idle clusters busy, because each heartbeat wakes six threads in a cluster of
  // three servers.
  heartbeatMs: 100 * multiplier,
  entriesPerMessage: logLimits.entriesPerAppend,
  bytesPerMessage: logLimits.bytesPerAppend,
  inflightMessages: limits.appendsInFlight,
  inflightBytes: limits.appendBytesInFlight,
  uncommittedEntries: logLimits.uncommittedEntries,
  uncommittedBytes: logLimits.uncommittedBytes,
  cachedEntries: limits.cachedEntries,
  cachedBytes: limits.cachedBytes,
  servers: limits.raftServers,
  pendingReads: logLimits.pendingReads,
});

/** Creates the Raft core with the stored hard state and log. */
export function createRaftCore(
  context: Pick<Context<never>, 'random' | 'monoNow'>,
  multiplier: number,
  { storeId, cluster }: LogIdentity,
  hardState: HardState | null,
  log: StoredLog,
): RaftCore {
  return new RaftCore({
    self: storeId,
    voters: cluster?.voters ?? [],
    config: raftConfig(multiplier),
    random: context.random,
    now: context.monoNow(),
    hardState,
    log,
  });
}
