import { assert } from '../../../src/common/assert.ts';
import type { VoterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, type Term } from '../../../src/common/units.ts';
import type { RaftState } from './raft-state.ts';
import type { AppendAccepted, AppendRejected, Entry, RaftConfig, RaftMessage } from './types.ts';

/**
 * Decides whether a learner is close enough to the end of the log to become a voter without delaying commits. The
 * learner receives the log in rounds. Each round ends where the leader's log ended when the round began. The learner is
 * close enough if a round takes less than an election time-out (thesis section 4.2.1).
 */
class CatchUp {
  readonly #longestMs: number;
  #to: LogIndex;
  #since: MonoMs;
  #isLastShort = false;

  constructor(last: LogIndex, now: MonoMs, longestMs: number) {
    this.#to = last;
    this.#since = now;
    this.#longestMs = longestMs;
  }

  /** Called when the learner stores all entries up to `match`. The leader's log ends at `last`. */
  reached(match: LogIndex, last: LogIndex, now: MonoMs): void {
    if (match < this.#to) return;
    this.#isLastShort = match === last || now - this.#since <= this.#longestMs;
    this.#to = last;
    this.#since = now;
  }

  isClose(match: LogIndex, last: LogIndex, now: MonoMs): boolean {
    return match === last || (this.#isLastShort && now - this.#since <= this.#longestMs);
  }
}

interface Inflight {
  readonly last: LogIndex;
  readonly bytes: number;
}

/**
 * What a leader knows about one follower (thesis sections 3.5 and 10.2.1). Invariant: 0 <= match < next <= last + 1.
 *
 * - `probe`: the leader doesn't know where the two logs agree, and sends one message at a time.
 * - `replicate`: the leader knows where the logs agree. It sends further messages before earlier ones are acknowledged,
 *   up to the limits for messages in flight.
 * - `snapshot`: the follower needs entries that are compacted. The leader offers it a snapshot after each heartbeat,
 *   until it has caught up.
 */
class Progress {
  readonly #config: RaftConfig;
  #mode: 'probe' | 'replicate' | 'snapshot' = 'probe';
  /**
   * Index of the last entry that the follower has reported to be on its disk. The index only decreases if the follower
   * has lost such entries.
   */
  #match: LogIndex = logIndex(0);
  /** The next entry to send. */
  #next: LogIndex;
  /**
   * True if the follower has not responded to a probe yet. Nothing else is sent until it responds to the probe or to a
   * heartbeat.
   */
  #probeSent = false;
  #inflight: Inflight[] = [];
  #inflightBytes = 0;
  /** True while the entry at `next` is being read from the disk. */
  reading = false;
  /** The highest commit index that was sent to the follower. */
  sentCommit: LogIndex = logIndex(0);
  /** When the last message from the follower arrived. */
  activeAt: MonoMs;
  /** The latest round of heartbeats for reads that the follower has confirmed. */
  round = 0;
  readonly #catchUp: CatchUp;

  constructor(last: LogIndex, now: MonoMs, config: RaftConfig) {
    this.#config = config;
    this.#next = logIndex(last + 1);
    this.activeAt = now;
    this.#catchUp = new CatchUp(last, now, config.electionTimeoutMs);
  }

  get mode(): 'probe' | 'replicate' | 'snapshot' {
    return this.#mode;
  }

  get match(): LogIndex {
    return this.#match;
  }

  get next(): LogIndex {
    return this.#next;
  }

  get isPaused(): boolean {
    if (this.reading || this.#mode === 'snapshot') return true;
    if (this.#mode === 'probe') return this.#probeSent;
    return this.#isFull;
  }

  get #isFull(): boolean {
    return this.#inflight.length >= this.#config.inflightMessages || this.#inflightBytes >= this.#config.inflightBytes;
  }

  /**
   * Called when a message is sent to the follower. `last` is the last log entry in the message, or null if it has none.
   */
  sent(last: LogIndex | null, bytes: number): void {
    assert(!this.isPaused, 'a paused follower must not receive messages');
    if (this.#mode === 'probe') {
      this.#probeSent = true;
    } else if (last !== null) {
      assert(last >= this.#next, 'entries must not be sent twice in a row');
      this.#next = logIndex(last + 1);
      this.#inflight.push({ last, bytes });
      this.#inflightBytes += bytes;
    }
  }

  /** Whether a message from the follower arrived within the last election time-out. */
  isHeard(now: MonoMs): boolean {
    return now - this.activeAt <= this.#config.electionTimeoutMs;
  }

  /** Whether the follower is close to the end of the leader's log, which is at `last`. */
  isCaughtUp(last: LogIndex, now: MonoMs): boolean {
    return this.isHeard(now) && this.#catchUp.isClose(this.#match, last, now);
  }

  /** Called when the follower stores all entries up to `match`. The leader's log ends at `last`. */
  accepted(match: LogIndex, last: LogIndex): void {
    this.#match = logIndex(Math.max(this.#match, match));
    this.#catchUp.reached(this.#match, last, this.activeAt);
    this.#next = logIndex(Math.max(this.#next, match + 1));
    while (this.#inflight[0] !== undefined && this.#inflight[0].last <= match) this.#acknowledged();
    if (this.#mode !== 'replicate' && match === this.#match) {
      this.#probe();
      this.#mode = 'replicate';
      this.#next = logIndex(this.#match + 1);
    }
  }

  /**
   * Called when the follower lacks entries that it had acknowledged. `agreeAtMost` is the last index at which the two
   * logs may agree.
   */
  entriesLost(agreeAtMost: LogIndex): void {
    this.#match = logIndex(0);
    this.#next = logIndex(agreeAtMost + 1);
    this.#probe();
  }

  /**
   * Called when the follower has reported that its log lacks the leader's entry at `rejected`. Returns false if the
   * reply is outdated.
   */
  rejectedAt(rejected: LogIndex, agreeAtMost: LogIndex): boolean {
    if (rejected <= this.#match) return false;
    if (this.#mode === 'replicate') {
      this.#next = logIndex(this.#match + 1);
    } else {
      if (rejected !== this.#next - 1) return false;
      this.#next = logIndex(Math.max(Math.min(rejected, agreeAtMost + 1), this.#match + 1));
    }
    this.#probe();
    return true;
  }

  /**
   * Called when the follower has replied to a heartbeat, so it is reachable. New messages then no longer wait for
   * replies to earlier ones, which may have been lost.
   */
  answeredHeartbeat(): void {
    this.#probeSent = false;
    if (this.#isFull) this.#acknowledged();
  }

  awaitSnapshot(): void {
    this.#probe();
    this.#mode = 'snapshot';
  }

  #probe(): void {
    this.#mode = 'probe';
    this.#probeSent = false;
    this.#inflight = [];
    this.#inflightBytes = 0;
  }

  #acknowledged(): void {
    this.#inflightBytes -= this.#inflight.shift()?.bytes ?? 0;
  }

  check(last: LogIndex): void {
    assert(
      this.#match < this.#next && this.#next <= last + 1,
      `the next entry to send, ${this.#next}, is out of range`,
    );
    assert(
      this.#mode === 'replicate' || this.#inflight.length === 0,
      'only a replicating follower may have several messages in flight',
    );
    assert(this.#inflight.length <= this.#config.inflightMessages, 'too many messages in flight');
    assert(this.#inflightBytes >= 0, 'the number of bytes in flight must not be negative');
  }
}

/**
 * Brings the followers' logs in line with the leader's, and determines which entries a quorum stores (thesis sections
 * 3.5 and 10.2.1).
 */
export class Replicator {
  readonly #state: RaftState;
  readonly #peers = new Map<VoterId, Progress>();
  /** The last entry that was sent to any other server. Later entries exist only on this server. */
  #highestSent: LogIndex = logIndex(0);

  constructor(state: RaftState) {
    this.#state = state;
    this.#addNewcomers();
  }

  /** Starts replicating to new servers. A removed server receives entries until it knows of its removal. */
  followConfiguration(): void {
    for (const id of this.#addNewcomers()) {
      const peer = this.#peers.get(id);
      if (peer !== undefined) this.#replicateTo(id, peer, true);
    }
  }

  #addNewcomers(): readonly VoterId[] {
    const { log, self, now, config } = this.#state;
    const newcomers = log.configuration.servers.map(({ id }) => id).filter((id) => id !== self && !this.#peers.has(id));
    for (const id of newcomers) this.#peers.set(id, new Progress(log.last, now, config));
    return newcomers;
  }

  /** Called after the log was rolled back. If a lost entry had added a server, that server receives no more entries. */
  rolledBack(): void {
    const { last } = this.#state.log;
    for (const [id, peer] of this.#peers) if (peer.next > last + 1) this.#peers.delete(id);
  }

  /**
   * Stops replicating to removed servers once they know of their removal or are silent. If a removed server didn't
   * learn of its removal, it would call elections.
   */
  #removeDeparted(): void {
    const { log, commit, now } = this.#state;
    const { index, servers } = log.configuration;
    if (commit < index) return;
    for (const [id, peer] of this.#peers) {
      const isTold = peer.match >= index && peer.sentCommit >= index;
      if ((isTold || !peer.isHeard(now)) && !servers.some((server) => server.id === id)) this.#peers.delete(id);
    }
  }

  get isAlone(): boolean {
    return this.#peers.size === 0;
  }

  /** Whether all followers have acknowledged the whole log, and none of them is being removed. */
  get areAllUpToDate(): boolean {
    const { last, configuration } = this.#state.log;
    return [...this.#peers].every(
      ([id, { match }]) => match === last && configuration.servers.some((server) => server.id === id),
    );
  }

  get highestSent(): LogIndex {
    return this.#highestSent;
  }

  get peers(): ReadonlyMap<VoterId, Progress> {
    return this.#peers;
  }

  /** The replication progress of a follower. Undefined if the server is not a follower of this leader. */
  peer(id: VoterId): Progress | undefined {
    return this.#peers.get(id);
  }

  /**
   * Whether a quorum of the voters meets the condition `test`. If this node is a voter, it always counts as one that
   * does.
   */
  isQuorum(test: (peer: Progress) => boolean): boolean {
    return this.#state.voters.isQuorum((id) => {
      const peer = this.#peers.get(id);
      return peer === undefined ? id === this.#state.self : test(peer);
    });
  }

  /**
   * The last entry that a quorum stores durably. This node counts like any other voter, because its disk may be the
   * slowest.
   */
  get quorumMatchIndex(): LogIndex {
    const { voters, log } = this.#state;
    return voters.reachedByQuorum((id) => this.#peers.get(id)?.match ?? log.persisted);
  }

  heartbeat(round: number): void {
    this.#removeDeparted();
    const { self, term, commit, urgent, log } = this.#state;
    for (const [to, peer] of this.#peers) {
      const known = logIndex(Math.min(commit, peer.match));
      const commitTerm = log.termAt(known);
      const place = { commit: commitTerm === null ? logIndex(0) : known, commitTerm };
      this.#state.send({ type: 'heartbeatRequest', from: self, to, term, ...place, round, urgent });
    }
  }

  /** Sends new entries to all followers that can accept another message. */
  replicateToAll(): void {
    for (const [id, peer] of this.#peers) this.#replicateTo(id, peer, false);
  }

  accepted(reply: AppendAccepted): void {
    const peer = this.#peers.get(reply.from);
    if (peer === undefined) return;
    assert(reply.match <= this.#state.log.last, `${reply.from} reports entry ${reply.match}, which was never sent`);
    peer.accepted(reply.match, this.#state.log.last);
    this.#replicateTo(reply.from, peer, false);
  }

  rejected(reply: AppendRejected): void {
    const peer = this.#peers.get(reply.from);
    if (peer === undefined) return;
    const { log } = this.#state;
    const agreeAtMost = reply.hintTerm === null ? reply.hintIndex : log.lastAtMost(reply.hintIndex, reply.hintTerm);
    if (reply.hasForgotten) {
      this.#state.emit({ type: 'entriesForgotten', server: reply.from, acknowledged: reply.rejected });
      peer.entriesLost(agreeAtMost);
    } else if (!peer.rejectedAt(reply.rejected, agreeAtMost)) return;
    this.#replicateTo(reply.from, peer, true);
  }

  /**
   * Called when a follower has replied to a heartbeat. If the follower lacks entries, a message may have been lost, so
   * the leader probes the follower's log again.
   */
  heartbeatAnswered(id: VoterId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    const { log } = this.#state;
    peer.answeredHeartbeat();
    if (peer.mode === 'snapshot') {
      this.#offerSnapshot(id);
    } else if (peer.match < log.last) {
      this.#replicateTo(id, peer, true);
    }
  }

  /** Sends entries that were read from the disk for a follower, unless they are outdated by now. */
  entriesRead(id: VoterId, entries: readonly Entry[]): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || !peer.reading) return;
    peer.reading = false;
    const isStillTrue = entries.every((entry) => this.#state.log.termAt(entry.index) === entry.term);
    const prevTerm = this.#state.log.termAt(logIndex(peer.next - 1));
    if (entries[0]?.index === peer.next && isStillTrue && prevTerm !== null && !peer.isPaused) {
      this.#send(id, peer, prevTerm, entries);
    }
    this.#replicateTo(id, peer, false);
  }

  #replicateTo(id: VoterId, peer: Progress, evenEmpty: boolean): void {
    const { log, config, commit, urgent } = this.#state;
    let mustSend = evenEmpty;
    while (!peer.isPaused) {
      const prevTerm = log.termAt(logIndex(peer.next - 1));
      // Each message wakes up both servers, so only an urgent commit gets a separate one.
      const isBehind = peer.mode === 'replicate' && peer.sentCommit < Math.min(commit, urgent);
      if (prevTerm === null) {
        peer.awaitSnapshot();
        this.#offerSnapshot(id);
      } else if (peer.next <= log.last) {
        const entries = log.cached(peer.next, config.entriesPerMessage, config.bytesPerMessage);
        if (entries === null) this.#readBack(id, peer);
        else this.#send(id, peer, prevTerm, entries);
      } else if (mustSend || isBehind) {
        this.#send(id, peer, prevTerm, []);
      } else {
        return;
      }
      mustSend = false;
    }
  }

  #offerSnapshot(to: VoterId): void {
    const { self, term, log } = this.#state;
    const indexTerm = log.termAt(log.base);
    assert(indexTerm !== null, 'the term of the last compacted entry must be known');
    this.#state.send({ type: 'snapshotOffer', from: self, to, term, index: log.base, indexTerm });
  }

  #readBack(id: VoterId, peer: Progress): void {
    const { log, config } = this.#state;
    assert(peer.next <= log.persisted, 'entries that are not in memory must be on the disk');
    const to = logIndex(Math.min(log.persisted, peer.next + config.entriesPerMessage - 1));
    peer.reading = true;
    this.#state.emit({ type: 'readEntries', peer: id, from: peer.next, to });
  }

  #send(to: VoterId, peer: Progress, prevTerm: Term, entries: readonly Entry[]): void {
    const { self, term, commit, urgent } = this.#state;
    const place = { prevIndex: logIndex(peer.next - 1), prevTerm };
    const message: RaftMessage = { type: 'appendRequest', from: self, to, term, ...place, entries, commit, urgent };
    const last = entries.at(-1)?.index ?? null;
    const bytes = entries.reduce((sum, entry) => sum + entry.payload.length, 0);
    peer.sent(last, bytes);
    peer.sentCommit = commit;
    this.#highestSent = logIndex(Math.max(this.#highestSent, last ?? 0));
    this.#state.send(message);
  }

  check(): void {
    for (const peer of this.#peers.values()) peer.check(this.#state.log.last);
    assert(this.#highestSent <= this.#state.log.last, 'sent entries must be in the log');
  }
}
