import { runToCompletion } from '../../../src/common/time-slices.ts';
import { type LogIndex, logIndex, type Term, term } from '../../../src/common/units.ts';
import { DecodeError } from '../../../src/encoding/msgpack.ts';
import { findPreviousDamage } from '../../../src/state/conversion/previous-hash.ts';
import { isJobIntact, repairChecksums } from '../../../src/state/machine/checksums.ts';
import {
  hashedRanges,
  isHashedKey,
  keyText,
  needsConversion,
  singleKey,
  tableRange,
} from '../../../src/state/machine/keys.ts';
import { decodeEntry, type Entry, splitEntry } from '../../../src/state/machine/log-entries.ts';
import { hashText, RecordSum, sameHash, stateCheck } from '../../../src/state/machine/state-hash.ts';
import { STATE_FORMAT } from '../../../src/state/machine/state-meta.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { Store } from '../../../src/store/port.ts';
import { readLog } from '../log-store.ts';
import {
  decodeCompacted,
  decodeHardState,
  decodeLogEntry,
  encodeLogEntry,
  entryKey,
  LogDamaged,
  logKeys,
  membersOf,
} from '../records.ts';

const limits = {
  /** Maximum number of corrupt log entries that `carillon recover` lists. */
  reportedEntries: 10,
} as const;

/** The result of examining one entry of the log. */
export type EntryVerdict =
  | { readonly type: 'command'; readonly parts: readonly Entry[] }
  /** There is nothing to apply: the entry starts a leader's term, lists the members of the cluster, or was skipped. */
  | { readonly type: 'empty' }
  /** The checksum is correct, but this version doesn't know how to apply the entry. */
  | { readonly type: 'undecodable'; readonly reason: string }
  /** The stored bytes are not what was written. */
  | { readonly type: 'damaged'; readonly reason: string }
  | { readonly type: 'missing' };

export interface FoundEntry {
  readonly index: LogIndex;
  /** The term of the entry. Null if the damaged record doesn't contain it. */
  readonly term: Term | null;
  /** The payload of the entry, or the complete record if it is damaged. */
  readonly bytes: Uint8Array;
  readonly verdict: EntryVerdict;
}

/** The entries that the log should contain: all entries after `compacted`, up to and including `last`. */
interface LogExtent {
  readonly compacted: LogIndex;
  readonly last: LogIndex;
}

/** Throws `LogDamaged`. */
export function logExtent(log: Store): LogExtent {
  const mark = log.get(logKeys.compacted);
  const hardState = log.get(logKeys.hardState);
  const compacted = mark === undefined ? logIndex(0) : decodeCompacted(mark).index;
  return { compacted, last: hardState === undefined ? compacted : decodeHardState(hardState).last };
}

export function findEntry(log: Store, index: LogIndex): FoundEntry {
  const key = entryKey(index);
  const record = log.get(key);
  if (record === undefined) return { index, term: null, bytes: new Uint8Array(0), verdict: { type: 'missing' } };
  try {
    const entry = decodeLogEntry(key, record);
    return {
      index,
      term: entry.term,
      bytes: entry.payload,
      verdict: entry.kind === 'command' ? verdictOf(entry.payload) : { type: 'empty' },
    };
  } catch (error) {
    if (!(error instanceof LogDamaged)) throw error;
    return { index, term: null, bytes: record, verdict: { type: 'damaged', reason: error.message } };
  }
}

function verdictOf(payload: Uint8Array): EntryVerdict {
  if (payload.length === 0) return { type: 'empty' };
  try {
    return { type: 'command', parts: splitEntry(payload).map(decodeEntry) };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return { type: 'undecodable', reason: error.message };
  }
}

/**
 * Replaces an entry with an empty one. This is only safe if there are no other servers, because their logs would still
 * contain the original entry.
 */
export function skipEntry(log: Store, found: FoundEntry): Promise<void> {
  const key = entryKey(found.index);
  const entry = {
    index: found.index,
    term: found.term ?? neighboursTerm(log, found.index),
    kind: 'command',
    payload: new Uint8Array(0),
  } as const;
  return new Promise((resolve, reject) => {
    log.commit([{ key, value: encodeLogEntry(key, entry) }], (error) => (error === null ? resolve() : reject(error)));
  });
}

/** The term of the previous entry. It is too low if a new leader has started in between, which does no harm. */
function neighboursTerm(log: Store, index: LogIndex): Term {
  const before = index > 1 ? findEntry(log, logIndex(index - 1)).term : null;
  if (before !== null) return before;
  const mark = log.get(logKeys.compacted);
  return mark === undefined ? (findEntry(log, logIndex(index + 1)).term ?? term(1)) : decodeCompacted(mark).term;
}

export interface StateFindings {
  /** Whether the store can be opened. */
  readonly isReadable: boolean;
  /** The last entry that the state has applied. Null if this can't be read. */
  readonly appliedIndex: LogIndex | null;
  /** How the store differs from what was written to it. Null if it doesn't. */
  readonly difference: string | null;
  /** Names of jobs whose records are damaged, at most `limits.reportedEntries`. */
  readonly damagedJobs: readonly string[];
}

export interface Findings {
  readonly log: LogExtent;
  /** Entries that a node can't apply, oldest first, at most `limits.reportedEntries`. */
  readonly badEntries: readonly FoundEntry[];
  /** Number of other servers in the cluster. They have the log and the state, too. */
  readonly others: number;
  /** The problems of the state. Null if there is no state yet. */
  readonly state: StateFindings | null;
}

/**
 * Reads the whole log without changing it. The result lists damaged entries. Throws `LogDamaged` if anything else is
 * damaged.
 */
export function examineLog(log: Store): Omit<Findings, 'state'> {
  const extent = logExtent(log);
  const badEntries: FoundEntry[] = [];
  for (
    let index = extent.compacted + 1;
    index <= extent.last && badEntries.length < limits.reportedEntries;
    index += 1
  ) {
    const found = findEntry(log, logIndex(index));
    if (found.verdict.type !== 'command' && found.verdict.type !== 'empty') badEntries.push(found);
  }
  const isDamaged = badEntries.some(({ verdict }) => verdict.type !== 'undecodable');
  // Reads the log like a node at startup, which finds the remaining problems, such as entries after the end.
  if (!isDamaged) for (const _ of readLog(log).log.entries);
  return { log: extent, badEntries, others: Math.max(0, membersOf(log).length - 1) };
}

export function examineState(state: Store): StateFindings {
  try {
    const appliedIndex = new StateReader(state).appliedIndex();
    return {
      isReadable: true,
      appliedIndex,
      difference: stateDifference(state),
      damagedJobs: findDamagedJobs(state),
    };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return unreadableState(error.message);
  }
}

export const unreadableState = (problem: string): StateFindings => ({
  isReadable: false,
  appliedIndex: null,
  difference: problem,
  damagedJobs: [],
});

function findDamagedJobs(state: Store): readonly string[] {
  const names: string[] = [];
  state.range({ ...tableRange('jobs'), keysOnly: true }, (key) => names.push(keyText(key)) > 0);
  return names.filter((name) => !isJobIntact(state, name)).slice(0, limits.reportedEntries);
}

function stateDifference(state: Store): string | null {
  if (needsConversion(state)) return runToCompletion(findPreviousDamage(state));
  const bytes = state.get(singleKey('check'));
  const kept = bytes === undefined ? null : stateCheck.decode(bytes);
  if (kept === null || kept.format !== STATE_FORMAT) return null;
  const sum = new RecordSum();
  for (const range of hashedRanges) {
    state.range(range, (key, value) => {
      if (isHashedKey(key)) sum.add(RecordSum.of(key, value));
      return true;
    });
  }
  if (sameHash(sum.hash, kept.hash)) return null;
  return `the hash of its records is ${hashText(sum.hash)}, but should be ${hashText(kept.hash)}`;
}

/** Number of jobs in a state that is rebuilt from the log alone. */
export function countJobsOfLog(log: Store): number {
  const { compacted, last } = logExtent(log);
  const jobs = new Set<string>();
  for (let index = compacted + 1; index <= last; index += 1) {
    const { verdict } = findEntry(log, logIndex(index));
    for (const { command } of verdict.type === 'command' ? verdict.parts : []) {
      if (command.type === 'setJob') jobs.add(command.job.name);
      else if (command.type === 'deleteJob') jobs.delete(command.name);
      else if (command.type === 'import') {
        for (const item of command.items) if (item.type === 'job') jobs.add(item.job.name);
      }
    }
  }
  return jobs.size;
}

/** Accepts the state as it is, by deleting its hash. At the next start, the node computes a new hash. */
export function acceptState(state: Store): Promise<void> {
  return new Promise((resolve, reject) => {
    state.publish([{ key: singleKey('check'), value: null }, ...repairChecksums(state)]);
    state.makeDurable((error) => (error === null ? resolve() : reject(error)));
  });
}
