import { assert } from '../../../src/common/assert.ts';
import { encodeServers, type Server, type VoterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs } from '../../../src/common/units.ts';
import { applyMembershipChange, type ChangeRefusal, type MembershipChange } from './configuration.ts';
import type { FollowerStatus } from './io.ts';
import { type RaftState, type Role, type Transition, WakeTolerantTimer } from './raft-state.ts';
import { Replicator } from './replicator.ts';
import type { Entry, RaftMessage } from './types.ts';

interface Read {
  readonly id: number;
  /** The commit index when the read was requested. */
  readonly index: LogIndex;
}

/**
 * Reads wait here until a quorum has confirmed that this leader still leads (thesis section 6.4). Otherwise, a deposed
 * leader could return old data. Servers confirm it by replying to a heartbeat that was sent after the read arrived.
 * Only one such round of heartbeats runs at a time, and it serves all reads that arrived before the round.
 */
export class Reads {
  #round = 0;
  #inRound: Read[] = [];
  #waiting: Read[] = [];
  /**
   * Ids of reads that arrived before the barrier (the first entry of this leader) was committed. Until then, the leader
   * may not know the last committed entry.
   */
  #early: number[] = [];

  get round(): number {
    return this.#round;
  }

  get count(): number {
    return this.#inRound.length + this.#waiting.length + this.#early.length;
  }

  /**
   * Adds a read request. `commit` is the commit index, or null if this leader has not committed its first entry yet.
   */
  add(id: number, commit: LogIndex | null): void {
    if (commit === null) this.#early.push(id);
    else this.#waiting.push({ id, index: commit });
  }

  barrierCommitted(commit: LogIndex): void {
    for (const id of this.#early) this.#waiting.push({ id, index: commit });
    this.#early = [];
  }

  /**
   * Starts a round of heartbeats if read requests are waiting and no round is in progress. Returns true if it has
   * started one.
   */
  startRound(): boolean {
    if (this.#inRound.length > 0 || this.#waiting.length === 0) return false;
    this.#round += 1;
    this.#inRound = this.#waiting;
    this.#waiting = [];
    return true;
  }

  /**
   * Ends the current round of heartbeats, because a quorum has replied. Returns the read requests that can now be
   * answered.
   */
  finishRound(): readonly Read[] {
    const done = this.#inRound;
    this.#inRound = [];
    return done;
  }

  /** Called when the leader steps down. Removes all waiting reads and returns their ids. */
  abandon(): readonly number[] {
    const ids = [...this.#inRound, ...this.#waiting].map((read) => read.id).concat(this.#early);
    this.#inRound = [];
    this.#waiting = [];
    this.#early = [];
    return ids;
  }

  get isRoundOpen(): boolean {
    return this.#inRound.length > 0;
  }

  check(): void {
    assert(
      this.#waiting.length === 0 || this.#inRound.length > 0,
      'reads may only wait while a round of heartbeats is in progress',
    );
  }
}

/**
 * Counts the payload bytes of uncommitted entries that this leader has accepted. Entries of earlier leaders are not
 * included, because their payloads may no longer be in memory.
 */
class UncommittedBytes {
  #entries: { readonly index: LogIndex; readonly bytes: number }[] = [];
  /** Entries before this position are committed. They are removed once they make up more than half of the array. */
  #head = 0;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  add(index: LogIndex, bytes: number): void {
    const last = this.#entries.at(-1);
    assert(last === undefined || index > last.index, `entry ${index} cannot follow entry ${last?.index}`);
    this.#entries.push({ index, bytes });
    this.#bytes += bytes;
  }

  committedTo(index: LogIndex): void {
    for (let entry = this.#entries[this.#head]; entry !== undefined && entry.index <= index; ) {
      this.#bytes -= entry.bytes;
      this.#head += 1;
      entry = this.#entries[this.#head];
    }
    if (this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Removes the entries after `last`. */
  cutAfter(last: LogIndex): void {
    for (let entry = this.#entries.at(-1); entry !== undefined && entry.index > last; entry = this.#entries.at(-1)) {
      this.#entries.pop();
      this.#bytes -= entry.bytes;
    }
  }

  check(commit: LogIndex, last: LogIndex): void {
    const waiting = this.#entries.slice(this.#head);
    assert(
      this.#bytes === waiting.reduce((sum, { bytes }) => sum + bytes, 0),
      'the number of uncommitted bytes is wrong',
    );
    for (const { index } of waiting)
      assert(index > commit && index <= last, `entry ${index} must be in the log and uncommitted`);
  }
}

const NO_PAYLOAD = new Uint8Array(0);
const STEP_DOWN: Transition = { to: 'follower', leader: null };

/**
 * Accepts proposals, replicates them, and decides which entries are committed. A leader never replaces an entry of its
 * own log.
 */
export class Leader implements Role {
  readonly barrier: LogIndex;
  readonly #state: RaftState;
  readonly #replicator: Replicator;
  readonly #reads = new Reads();
  readonly #quorumTimer: WakeTolerantTimer;
  #heartbeatAt: MonoMs;
  readonly #uncommitted = new UncommittedBytes();
  #transfer: { readonly to: VoterId; readonly until: MonoMs } | null = null;

  constructor(state: RaftState) {
    this.#state = state;
    this.#replicator = new Replicator(state);
    this.barrier = logIndex(state.log.last + 1);
    this.#heartbeatAt = monoMs(state.now + state.config.heartbeatMs);
    const quorumAt = monoMs(state.now + state.config.electionTimeoutMs);
    this.#quorumTimer = new WakeTolerantTimer(quorumAt, state.config.heartbeatMs);
  }

  get hasLiveLeader(): boolean {
    return true;
  }

  /** When to send heartbeats or check the quorum next. Null if there are no followers. */
  get deadline(): MonoMs | null {
    if (this.#replicator.isAlone) return null;
    return monoMs(Math.min(this.#heartbeatAt, this.#quorumTimer.at));
  }

  get highestSent(): LogIndex {
    return this.#replicator.highestSent;
  }

  /**
   * Appends the barrier. When it is committed, so are all entries of earlier leaders. It would be unsafe to count the
   * copies of those entries directly, because a later leader could still replace them (thesis section 3.6.2).
   */
  enter(): Transition | null {
    const { term } = this.#state;
    this.#state.append([{ index: this.barrier, term, kind: 'barrier', payload: NO_PAYLOAD }]);
    this.#state.markUrgent(this.barrier);
    this.#replicator.replicateToAll();
    return null;
  }

  /** Accepts proposals up to the limit of uncommitted entries and bytes, and refuses the rest. */
  propose(payloads: readonly Uint8Array[], canWait: boolean): void {
    if (this.#transfer !== null) {
      this.#state.emit({ type: 'refused', from: 0, reason: 'not_leader' });
      return;
    }
    const { config, log, commit, term } = this.#state;
    const firstIndex = logIndex(log.last + 1);
    const entries: Entry[] = [];
    for (const payload of payloads) {
      const isRoom =
        log.last + entries.length - commit < config.uncommittedEntries &&
        this.#uncommitted.bytes + payload.length <= config.uncommittedBytes;
      if (!isRoom) break;
      assert(payload.length <= config.bytesPerMessage, 'an entry must fit into a message');
      const index = logIndex(firstIndex + entries.length);
      this.#uncommitted.add(index, payload.length);
      entries.push({ index, term, kind: 'command', payload });
    }
    if (entries.length > 0) {
      this.#postponeHeartbeat();
      this.#state.append(entries);
      if (!canWait) this.#state.markUrgent(log.last);
      this.#state.emit({ type: 'accepted', firstIndex, count: entries.length });
    }
    if (entries.length < payloads.length) {
      this.#state.emit({ type: 'refused', from: entries.length, reason: 'overloaded' });
    }
    this.#replicator.replicateToAll();
  }

  /**
   * Lets the next append replace a heartbeat if all followers have acknowledged the previous one. Otherwise, a message
   * may be lost or a disk may be slow, and only heartbeats reveal the difference.
   */
  #postponeHeartbeat(): void {
    const { now, config } = this.#state;
    if (this.#replicator.areAllUpToDate && !this.#reads.isRoundOpen)
      this.#heartbeatAt = monoMs(now + config.heartbeatMs);
  }

  /** Appends a new configuration, which takes effect immediately. */
  changeMembers(change: MembershipChange): void {
    const changed = this.#changed(change);
    if (typeof changed === 'string') {
      this.#state.emit({ type: 'changeRefused', reason: changed });
      return;
    }
    const index = logIndex(this.#state.log.last + 1);
    const payload = encodeServers(changed);
    this.#state.append([{ index, term: this.#state.term, kind: 'configuration', payload }]);
    this.#state.markUrgent(index);
    this.#state.emit({ type: 'changeAccepted', index });
    this.#replicator.followConfiguration();
    this.#replicator.replicateToAll();
  }

  /**
   * Returns the servers after the change, or the reason why the change is refused. Only one change can be in progress.
   * A leader that hasn't committed an entry of its own term may not know whether a change is in progress (thesis
   * section 4.1).
   */
  #changed(change: MembershipChange): readonly Server[] | ChangeRefusal {
    const { log, commit, config, now, self } = this.#state;
    if (this.#transfer !== null) return 'not_leader';
    if (commit < this.barrier || commit < log.configuration.index) return 'change_in_progress';
    return applyMembershipChange(log.configuration.servers, change, {
      maxServers: config.servers,
      isHeard: (id) => id === self || this.#replicator.peer(id)?.isHeard(now) === true,
      isCaughtUp: (id) => this.#replicator.peer(id)?.isCaughtUp(log.last, now) === true,
    });
  }

  get followers(): readonly FollowerStatus[] {
    const { log, now } = this.#state;
    return [...this.#replicator.peers].map(([id, peer]) => ({
      id,
      match: peer.match,
      heardAt: peer.activeAt,
      isCaughtUp: peer.isCaughtUp(log.last, now),
    }));
  }

  receive(message: RaftMessage): Transition | null {
    const peer = this.#replicator.peer(message.from);
    if (peer === undefined) return null;
    peer.activeAt = this.#state.now;
    this.#state.patience.heard(message.from, this.#state.term, this.#state.now);
    switch (message.type) {
      case 'appendAccepted':
        this.#replicator.accepted(message);
        this.#handOver();
        return this.#advance();
      case 'appendRejected':
        this.#replicator.rejected(message);
        return null;
      case 'heartbeatReply':
        peer.round = Math.max(peer.round, message.round);
        this.#replicator.heartbeatAnswered(message.from);
        this.#serveReads();
        return null;
      default:
        return null;
    }
  }

  tick(): Transition | null {
    const { now, config } = this.#state;
    if (this.#replicator.isAlone) return null;
    if (this.#transfer !== null && now >= this.#transfer.until) this.#transfer = null;
    if (this.#quorumTimer.isDue(now)) {
      const timeoutMs = this.#state.patience.timeoutMs(now);
      if (!this.#replicator.isQuorum((peer) => now - peer.activeAt <= timeoutMs)) return STEP_DOWN;
      this.#quorumTimer.set(monoMs(now + config.electionTimeoutMs));
    }
    // A heartbeat that is nearly due is sent now, so that the check of the quorum needs no separate wake-up.
    if (now >= this.#heartbeatAt - config.heartbeatMs / 10) {
      this.#heartbeatAt = monoMs(now + config.heartbeatMs);
      this.#replicator.heartbeat(this.#reads.round);
    }
    return null;
  }

  persisted(): Transition | null {
    return this.#advance();
  }

  /**
   * Called after a failed append was undone. If no other server can have received the lost entries, the leader
   * continues without them. Otherwise it steps down, because it must not use their indexes for other entries.
   */
  rolledBack(): Transition | null {
    const { log } = this.#state;
    if (this.#replicator.highestSent > log.last || this.barrier > log.last) return STEP_DOWN;
    this.#uncommitted.cutAfter(log.last);
    this.#replicator.rolledBack();
    return null;
  }

  readIndex(id: number): void {
    const { commit, config } = this.#state;
    if (this.#reads.count >= config.pendingReads) {
      this.#state.emit({ type: 'readRefused', id, reason: 'overloaded' });
      return;
    }
    this.#reads.add(id, commit >= this.barrier ? commit : null);
    this.#serveReads();
  }

  entriesRead(peer: VoterId, entries: readonly Entry[]): void {
    this.#replicator.entriesRead(peer, entries);
  }

  /**
   * Hands leadership to the server `to` (thesis section 3.10). This leader refuses proposals until that server has the
   * whole log, and then lets it call an election.
   */
  transferTo(to: VoterId): void {
    if (this.#replicator.peer(to) === undefined || !this.#state.voters.has(to)) return;
    this.#transfer = { to, until: monoMs(this.#state.now + this.#state.config.electionTimeoutMs) };
    this.#handOver();
  }

  /** Refuses all waiting read requests, because this node no longer leads. */
  stoppedLeading(): void {
    for (const id of this.#reads.abandon()) this.#state.emit({ type: 'readRefused', id, reason: 'not_leader' });
  }

  #handOver(): void {
    if (this.#transfer === null) return;
    const { self, term, log } = this.#state;
    const { to } = this.#transfer;
    if (this.#replicator.peer(to)?.match === log.last) this.#state.send({ type: 'timeoutNow', from: self, to, term });
  }

  /**
   * Commits all entries up to the last one that a quorum stores, if that entry is of this term (thesis section 3.6.2).
   */
  #advance(): Transition | null {
    const { log, commit, term } = this.#state;
    const stored = this.#replicator.quorumMatchIndex;
    if (stored <= commit || log.termAt(stored) !== term) return null;
    this.#uncommitted.committedTo(stored);
    this.#state.commitTo(stored);
    this.#replicator.replicateToAll();
    if (commit < this.barrier) this.#reads.barrierCommitted(stored);
    this.#serveReads();
    return this.#stepDownIfRemoved();
  }

  /**
   * A leader that is being removed continues to lead until its removal is committed, but doesn't count itself as a
   * voter. Then it lets the voter with most of the log call an election immediately (thesis section 4.2.2).
   */
  #stepDownIfRemoved(): Transition | null {
    const { self, term, log, commit, voters } = this.#state;
    if (voters.has(self) || commit < log.configuration.index) return null;
    const matchOf = (id: VoterId): number => this.#replicator.peer(id)?.match ?? 0;
    const [successor] = [...voters.ids].sort((one, other) => matchOf(other) - matchOf(one));
    if (successor !== undefined) this.#state.send({ type: 'timeoutNow', from: self, to: successor, term });
    return STEP_DOWN;
  }

  #serveReads(): void {
    const { round } = this.#reads;
    if (this.#reads.isRoundOpen && this.#isConfirmed(round)) this.#answerReads();
    if (!this.#reads.startRound()) return;
    // A reader on a follower waits until that server has applied the committed entries, and may then follow the others.
    this.#state.markUrgent(this.#state.log.last);
    if (this.#isConfirmed(this.#reads.round)) this.#answerReads();
    else this.#replicator.heartbeat(this.#reads.round);
  }

  #isConfirmed(round: number): boolean {
    return this.#replicator.isQuorum((peer) => peer.round >= round);
  }

  #answerReads(): void {
    for (const { id, index } of this.#reads.finishRound()) this.#state.emit({ type: 'readReady', id, index });
  }

  check(): void {
    const { log, commit } = this.#state;
    this.#replicator.check();
    this.#reads.check();
    assert(log.last >= this.barrier, "a leader's log must contain the first entry of its term");
    this.#uncommitted.check(commit, log.last);
  }
}
