import { assert } from '../../../src/common/assert.ts';
import type { VoterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs, type Term, term } from '../../../src/common/units.ts';
import type { Voters } from './configuration.ts';
import type { RaftEffect, SnapshotPosition } from './io.ts';
import { Patience } from './patience.ts';
import { RaftLog, type StoredLog } from './raft-log.ts';
import type { Entry, HardState, RaftConfig, RaftMessage, RaftRandom } from './types.ts';

export interface RaftOptions {
  readonly self: VoterId;
  /** The founders of the cluster. Empty if this server joined later or has no cluster yet. */
  readonly voters: readonly VoterId[];
  readonly config: RaftConfig;
  readonly random: RaftRandom;
  readonly now: MonoMs;
  /** The hard state on the disk. Null on a new disk. */
  readonly hardState: HardState | null;
  readonly log: StoredLog;
}

/**
 * The data that all roles share: the term, the vote, the log, the commit index, and the effects of the current step. At
 * the end of each step, a single append writes all changes to the log and the hard state (such as the term and the
 * vote).
 */
export class RaftState {
  readonly self: VoterId;
  readonly config: RaftConfig;
  readonly random: RaftRandom;
  readonly log: RaftLog;
  readonly patience: Patience;
  abstains = false;
  #now: MonoMs;
  #term: Term;
  #vote: VoterId | null;
  #commit: LogIndex;
  /**
   * The commit index that was last reported to the caller. All entries up to it are committed, and durable on this
   * server.
   */
  #published: LogIndex;
  #applied: LogIndex;
  /** The last entry for which somebody may wait on a follower. */
  #urgent = logIndex(0);
  #lostLeader: { readonly id: VoterId; readonly atMs: MonoMs } | null = null;

  /** True if the term or the vote has changed since the last append. The next append then includes them. */
  #isHardStateDirty = false;
  /** True if the term or the vote has changed in this step. The step must then end with an append. */
  #isHardStateNew = false;
  /** Id of the append that includes the newest term and vote. */
  #hardStateId = 0;
  #nextId = 1;

  /** The snapshot that is replacing the log. Null if no replacement is in progress. */
  #adopting: { readonly id: number; readonly snapshot: SnapshotPosition } | null = null;

  #out: RaftEffect[] = [];
  #held: { readonly message: RaftMessage; readonly afterLog: boolean }[] = [];
  #entries: readonly Entry[] = [];
  #replacedTo: LogIndex | null = null;
  /** Id of the append of the current step. Null if the step has added no entries. */
  #openId: number | null = null;

  constructor(options: RaftOptions) {
    this.self = options.self;
    this.config = options.config;
    this.random = options.random;
    this.patience = new Patience(options.config);
    this.log = new RaftLog(options.log, options.voters, options.config);
    this.#now = options.now;
    this.#term = options.hardState?.term ?? term(0);
    this.#vote = options.hardState?.vote ?? null;
    this.#commit = logIndex(Math.max(options.hardState?.commit ?? 0, this.log.base));
    this.#published = this.log.base;
    this.#applied = this.log.base;
    const last = options.hardState?.last ?? logIndex(0);
    assert(last === this.log.last, `the log ends at ${this.log.last}, but was written up to ${last}`);
    assert(this.#commit <= last, `committed up to ${this.#commit}, but the log ends at ${last}`);
    assert(
      this.#term >= this.log.lastTerm,
      `the last log entry has term ${this.log.lastTerm}, but the current term is ${this.#term}`,
    );
  }

  /** The voters of the newest configuration in the log, committed or not (thesis section 4.1). */
  get voters(): Voters {
    return this.log.configuration.voters;
  }

  /**
   * Whether this server may call elections: it is a voter, or was one before a change that is not known to be
   * committed. Its log may be the only one that is new enough to win (thesis section 4.2.2).
   */
  get canLead(): boolean {
    const { configuration } = this.log;
    if (configuration.voters.has(this.self)) return true;
    return configuration.index > this.#commit && this.log.configurationAt(this.#commit).voters.has(this.self);
  }

  get now(): MonoMs {
    return this.#now;
  }

  get term(): Term {
    return this.#term;
  }

  get vote(): VoterId | null {
    return this.#vote;
  }

  get commit(): LogIndex {
    return this.#commit;
  }

  get published(): LogIndex {
    return this.#published;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  get urgent(): LogIndex {
    return this.#urgent;
  }

  /**
   * The leader whose connection was reset within the last election time-out. Its process has probably ended, so elections
   * don't wait for it.
   */
  get lostLeader(): VoterId | null {
    const lost = this.#lostLeader;
    return lost !== null && this.#now - lost.atMs < this.config.electionTimeoutMs ? lost.id : null;
  }

  markLeaderLost(id: VoterId): void {
    this.#lostLeader = { id, atMs: this.#now };
  }

  /** True if the current term and vote are durable. */
  get isHardStateDurable(): boolean {
    return !this.#isHardStateDirty && this.#hardStateId <= this.log.persistedId;
  }

  begin(now: MonoMs, out: RaftEffect[]): void {
    assert(now >= this.#now, 'monotonic time has decreased');
    this.#now = now;
    this.#out = out;
  }

  emit(effect: RaftEffect): void {
    this.#out.push(effect);
  }

  /** Sends the message immediately, without waiting for the disk. */
  send(message: RaftMessage): void {
    this.#out.push({ type: 'send', message });
  }

  /**
   * Sends the message once the term and the vote are durable, because the receiver relies on them (thesis section 3.8).
   * With `afterLog`, the message also waits for all entries that are in the log now.
   */
  sendWhenDurable(message: RaftMessage, afterLog = false): void {
    this.#held.push({ message, afterLog });
  }

  /** Enters a later term. `vote` is this server if it is a candidate, otherwise null. */
  enterTerm(next: Term, vote: VoterId | null): void {
    assert(next > this.#term, `term ${next} is not after ${this.#term}`);
    this.#term = next;
    this.#vote = vote;
    this.#isHardStateDirty = true;
    this.#isHardStateNew = true;
  }

  castVote(candidate: VoterId): void {
    assert(this.#vote === null || this.#vote === candidate, 'a server must only vote once per term');
    if (this.#vote === candidate) return;
    this.#vote = candidate;
    this.#isHardStateDirty = true;
    this.#isHardStateNew = true;
  }

  /** Appends entries. They replace everything from the index of the first one on. Allowed once per step. */
  append(entries: readonly Entry[]): void {
    assert(this.#openId === null, 'a step must only append once');
    const first = entries[0];
    if (first === undefined) return;
    assert(first.index > this.#commit, `committed entry ${first.index} would be replaced`);
    this.#openId = this.#nextId;
    this.#nextId += 1;
    this.#entries = entries;
    this.#replacedTo = this.log.append(this.#openId, entries);
    if (this.#replacedTo !== null) this.emit({ type: 'dropped', from: first.index, reason: 'superseded' });
  }

  commitTo(index: LogIndex): void {
    if (index <= this.#commit) return;
    assert(index <= this.log.last, `can't commit ${index}: the log ends at ${this.log.last}`);
    this.#commit = index;
  }

  /** Urgency only affects when entries are applied. So it needs no correction if entries are replaced. */
  markUrgent(index: LogIndex): void {
    this.#urgent = logIndex(Math.max(this.#urgent, index));
  }

  /**
   * Called when the state has applied all entries up to `index`. After a restart, this node may not know yet that they
   * are committed.
   */
  markApplied(index: LogIndex): void {
    assert(
      index <= this.log.persisted,
      `applied entry ${index}, but only entries up to ${this.log.persisted} are on the disk`,
    );
    this.#applied = logIndex(Math.max(this.#applied, index));
    this.commitTo(index);
  }

  /**
   * Undoes the append `id` and all later ones, which have failed. The term and the vote remain, and are written again
   * with the next append.
   */
  rollBack(id: number): void {
    const kept = this.log.rollBack(id);
    if (this.#adopting !== null) {
      this.emit({ type: 'snapshotRefused', index: this.#adopting.snapshot.index, reason: 'later' });
      this.#adopting = null;
    }
    if (this.#hardStateId >= id) this.#isHardStateDirty = true;
    // Entries after `kept` may be committed, but this log no longer has them.
    this.#commit = logIndex(Math.min(this.#commit, kept));
  }

  /** True while a snapshot is replacing the log. Until the new log is durable, the node handles no Raft messages. */
  get isAdopting(): boolean {
    return this.#adopting !== null;
  }

  /**
   * Makes the log continue after a snapshot. If the log doesn't hold the snapshot's last entry, all its entries are
   * replaced.
   */
  adopt(snapshot: SnapshotPosition): void {
    const { index } = snapshot;
    if (this.log.termAt(index) === snapshot.term) {
      // The log already contains the snapshot's last entry, so it doesn't change.
      // But the snapshot may only replace the state when that entry is committed and durable on this server.
      // Otherwise, the state could be ahead of the log after a crash.
      if (index <= this.#commit && index <= this.log.persisted) this.emit({ type: 'snapshotAdopted', index });
      else this.emit({ type: 'snapshotRefused', index, reason: 'later' });
      return;
    }
    if (index < this.log.base) {
      this.emit({ type: 'snapshotRefused', index, reason: 'outdated' });
      return;
    }
    assert(index > this.#commit, `the snapshot at entry ${index} is older than the committed entries`);
    if (this.log.last > this.#commit) {
      this.emit({ type: 'dropped', from: logIndex(this.#commit + 1), reason: 'superseded' });
    }
    // The snapshot has a later term if this node crashed before it had stored that term.
    if (snapshot.term > this.#term) this.enterTerm(snapshot.term, null);
    const id = this.#nextId;
    this.#nextId += 1;
    this.log.append(id, []);
    this.#adopting = { id, snapshot };
    this.emit({
      type: 'append',
      id,
      entries: [],
      replacedTo: null,
      hardState: { term: this.#term, vote: this.#vote, commit: index, last: index },
      snapshot: { ...snapshot, after: this.log.base, to: this.log.last },
      thenSend: [],
    });
    this.#isHardStateDirty = false;
    this.#isHardStateNew = false;
    this.#hardStateId = id;
  }

  /** Called when all appends up to `id` are durable. */
  markPersisted(id: number): void {
    this.log.markPersisted(id);
    if (this.#adopting === null || this.#adopting.id > id) return;
    const { snapshot } = this.#adopting;
    this.#adopting = null;
    this.log.restartAfter(snapshot);
    this.#commit = snapshot.index;
    this.#published = snapshot.index;
    this.#applied = snapshot.index;
    this.emit({ type: 'snapshotAdopted', index: snapshot.index });
  }

  /** Ends the step: combines its writes into one append, and reports newly committed entries. */
  finish(): void {
    const waits = !this.isHardStateDurable;
    const thenSend = this.#held.filter((held) => waits || held.afterLog).map((held) => held.message);
    for (const held of this.#held) {
      if (!waits && !held.afterLog) this.#out.push({ type: 'send', message: held.message });
    }
    const isNeeded = this.#openId !== null || this.#isHardStateNew || thenSend.length > 0;
    if (isNeeded) this.#emitAppend(thenSend);
    this.#held = [];
    const visible = logIndex(Math.min(this.#commit, this.log.persisted));
    if (visible > this.#published) {
      this.#published = visible;
      this.#out.push({ type: 'commit', index: visible });
      this.log.trim(visible);
    }
  }

  #emitAppend(thenSend: readonly RaftMessage[]): void {
    let id = this.#openId;
    if (id === null) {
      id = this.#nextId;
      this.#nextId += 1;
      this.log.append(id, []);
    }
    const withHardState = this.#isHardStateDirty || this.#entries.length > 0;
    const hardState = { term: this.#term, vote: this.#vote, commit: this.#commit, last: this.log.last };
    this.#out.push({
      type: 'append',
      id,
      entries: this.#entries,
      replacedTo: this.#replacedTo,
      hardState: withHardState ? hardState : null,
      snapshot: null,
      thenSend,
    });
    if (this.#isHardStateDirty) this.#hardStateId = id;
    this.#isHardStateDirty = false;
    this.#isHardStateNew = false;
    this.#openId = null;
    this.#entries = [];
    this.#replacedTo = null;
  }

  check(): void {
    this.log.check();
    assert(this.#openId === null && this.#held.length === 0, 'a step must send all its messages and appends');
    assert(this.log.lastTerm <= this.#term, 'no log entry may have a later term than the server');
    assert(this.#commit >= this.log.base && this.#commit <= this.log.last, 'the commit index must be within the log');
    assert(
      this.#published <= this.#commit && this.#published <= this.log.persisted,
      'only committed entries on the disk may be reported',
    );
    assert(this.log.base <= this.#applied && this.#applied <= this.#commit, 'only applied entries may be compacted');
  }
}

/**
 * The role that this server changes to. Only a `candidate` enters a new term. `retriesSoon`: the follower calls its next
 * election without waiting for an election time-out.
 */
export type Transition =
  | { readonly to: 'follower'; readonly leader: VoterId | null; readonly retriesSoon?: boolean }
  | { readonly to: 'preCandidate' }
  | { readonly to: 'candidate'; readonly transfer: boolean }
  | { readonly to: 'leader' };

/**
 * One of the roles in figure 3.3 of the thesis. Each change of role creates a new object, and so does each further
 * attempt to win an election.
 */
export interface Role {
  /**
   * True if this node leads, or has recently heard from the leader of its term. The node then grants no votes (thesis
   * section 4.2.3).
   */
  readonly hasLiveLeader: boolean;
  readonly deadline: MonoMs | null;
  /** Called right after the change of role. */
  enter(): Transition | null;
  /** Handles a message of the current term. Late replies to requests from an earlier role are ignored. */
  receive(message: RaftMessage): Transition | null;
  tick(): Transition | null;
  /** Called when further entries, or the term and the vote, have become durable. */
  persisted(): Transition | null;
  /** Called after a failed append was undone because the disk was full. */
  rolledBack(): Transition | null;
  check(): void;
}

/**
 * A deadline that is extended once if it is noticed much too late. In that case the process was probably suspended, and
 * messages of its peers may still be unread.
 */
export class WakeTolerantTimer {
  readonly #graceMs: number;
  #at: MonoMs;
  #wasExcused = false;

  constructor(at: MonoMs, graceMs: number) {
    this.#at = at;
    this.#graceMs = graceMs;
  }

  get at(): MonoMs {
    return this.#at;
  }

  set(at: MonoMs): void {
    this.#at = at;
    this.#wasExcused = false;
  }

  isDue(now: MonoMs): boolean {
    if (now < this.#at) return false;
    if (now - this.#at <= this.#graceMs || this.#wasExcused) return true;
    this.#wasExcused = true;
    this.#at = monoMs(now + this.#graceMs);
    return false;
  }
}
