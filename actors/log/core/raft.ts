/**
 * Raft, after Diego Ongaro's thesis "Consensus: Bridging Theory and Practice" (2014). Comments in this folder refer to
 * its sections.
 *
 * Time is divided into terms, and a term has at most one leader. The leader appends proposals to its log and sends them
 * to the other servers. When a majority of the voters has an entry on disk, the entry is committed: every later leader
 * has it too. A follower that no longer hears from its leader first asks the other servers whether it could win an
 * election, and then calls one.
 *
 * - `raft.ts`: the inputs, the rules about terms and votes (`#receive`), and the changes of role.
 * - `follower.ts`, `candidate.ts`, `leader.ts`: what a server does in each role.
 * - `replicator.ts`: the leader's view of each other server, and what it sends to them.
 * - `raft-state.ts`, `raft-log.ts`, `configuration.ts`: the data that all roles share (the term, the vote, the log, and
 *   the members of the cluster).
 *
 * The core reads no clock and does no I/O, so that simulations can repeat every run. All disk writes of a step are one
 * atomic append. A message that promises something, such as a vote, is attached to the append that makes the promise
 * durable, and is only sent after it.
 *
 * These failures shaped the design:
 *
 * - **A server returns after a network partition.** If it had increased its term meanwhile, it would depose a working
 *   leader. So it first asks for pre-votes, which change no term.
 * - **A leader loses contact with the majority.** Another server may lead by now. So a leader steps down when it hasn't
 *   heard from a majority for an election time-out, and confirms with a majority that it still leads before it answers
 *   a read.
 * - **The leader's process ends.** Its followers notice that their connections are reset, and call an election within
 *   half a heartbeat interval. Two of them may do so at the same time, or one may ask before the others have noticed. So
 *   for one election time-out, the lost leader counts as voting against, and a lost election is repeated just as quickly.
 * - **A new leader finds entries of earlier terms.** These entries can still be replaced, even if a majority stores
 *   them. So the new leader first appends an entry of its own term, the barrier. When the barrier is committed, the
 *   earlier entries are, too.
 * - **A disk is slow.** Heartbeats and their replies don't wait for it, so that a long flush causes no election.
 * - **The hosts lack CPU time.** Heartbeats are late again and again, so `Patience` lengthens the election time-out.
 * - **A disk is full.** The server undoes the failed append, which it has not acknowledged. A leader steps down if other
 *   servers may have received the lost entries, because it must not use their indexes for other entries.
 * - **A disk is restored from an old copy.** The server lacks entries that it had acknowledged. Heartbeats contain the
 *   index of the last committed entry that the server has acknowledged. So the server notices the loss, and the leader
 *   sends the missing entries again.
 * - **A process is suspended.** When it continues, all its deadlines have passed, but messages from the leader may still
 *   be unread. So a deadline that is noticed late is extended once.
 * - **A server is removed while others fail.** Its log may be the only one that is new enough to win an election. So it
 *   can still lead until its removal is committed.
 */

import { assert, assertNever } from '../../../src/common/assert.ts';
import type { Server } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, type Term } from '../../../src/common/units.ts';
import { Candidate } from './candidate.ts';
import { electionDeadline, Follower, quickElectionDeadline } from './follower.ts';
import type { FollowerStatus, Leadership, Membership, RaftEffect, RaftInput, SnapshotPosition } from './io.ts';
import { Leader } from './leader.ts';
import { type RaftOptions, RaftState, type Role, type Transition } from './raft-state.ts';
import { type Entry, isFromLeader, type RaftMessage } from './types.ts';

type LeaderInput = Extract<
  RaftInput,
  { type: 'propose' | 'readIndex' | 'entriesRead' | 'transferLeadership' | 'raiseTerm' | 'changeMembers' }
>;

/**
 * Implements Raft for one server. `step` accepts one input and adds the resulting effects to `out`. The caller must
 * perform them in that order.
 */
export class RaftCore {
  readonly #state: RaftState;
  #role: Role;
  #reportedLeadership: Leadership;
  #reportedMembership: Membership;

  constructor(options: RaftOptions) {
    this.#state = new RaftState(options);
    const { voters, self, now, term } = this.#state;
    // The only voter can call an election immediately, because there can be no other leader.
    const firstDeadline = voters.isAlone(self) ? now : electionDeadline(this.#state);
    this.#role = new Follower(this.#state, null, firstDeadline);
    this.#reportedLeadership = { term, leader: null, isLeader: false, barrier: logIndex(0) };
    this.#reportedMembership = this.#currentMembership();
  }

  get term(): Term {
    return this.#state.term;
  }

  get lastIndex(): LogIndex {
    return this.#state.log.last;
  }

  /** The last compacted entry. */
  get compactedIndex(): LogIndex {
    return this.#state.log.base;
  }

  /** The last entry that is committed and durable on this server. */
  get commitIndex(): LogIndex {
    return this.#state.published;
  }

  /**
   * The last committed entry that must be applied without delay. Only a follower may delay entries, and only while it
   * has a leader, because it may be the next one.
   */
  get urgentIndex(): LogIndex {
    const { published, urgent } = this.#state;
    const isFollowing = this.#role instanceof Follower && this.#role.leader !== null;
    return isFollowing ? logIndex(Math.min(published, urgent)) : published;
  }

  get appliedIndex(): LogIndex {
    return this.#state.applied;
  }

  get leadership(): Leadership {
    return this.#reportedLeadership;
  }

  get membership(): Membership {
    return this.#reportedMembership;
  }

  /** The replication status of each follower. Empty unless this node leads. */
  get followers(): readonly FollowerStatus[] {
    return this.#role instanceof Leader ? this.#role.followers : [];
  }

  /** The position of a snapshot that includes all entries up to `index`. Null if that entry is compacted. */
  snapshotAt(index: LogIndex): SnapshotPosition | null {
    const term = this.#state.log.termAt(index);
    return term === null ? null : { index, term, servers: this.#state.log.configurationAt(index).servers };
  }

  /**
   * The members of the cluster at `index`, which are stored when the log is compacted up to `index`. Null if they are
   * still the founders.
   */
  serversAt(index: LogIndex): readonly Server[] | null {
    return this.#state.log.serversAt(index);
  }

  /** When the next `tick` is due. Null if none is needed. */
  nextDeadline(): MonoMs | null {
    return this.#state.isAdopting ? null : this.#role.deadline;
  }

  /** The term of an entry. Null if the entry is compacted or not in the log yet. */
  termAt(index: LogIndex): Term | null {
    return this.#state.log.termAt(index);
  }

  /**
   * Returns as many entries from memory as fit into both limits, but at least one. Null if `from` is no longer in
   * memory.
   */
  cachedEntries(from: LogIndex, maxEntries: number, maxBytes: number): readonly Entry[] | null {
    return this.#state.log.cached(from, maxEntries, maxBytes);
  }

  step(input: RaftInput, out: RaftEffect[]): void {
    this.#state.begin(input.now, out);
    this.#perform(input);
    this.#state.finish();
    this.#reportMembership();
    this.#reportLeadership();
  }

  #perform(input: RaftInput): void {
    switch (input.type) {
      case 'tick':
        if (!this.#state.isAdopting) this.#become(this.#role.tick());
        break;
      case 'message':
        if (!this.#state.isAdopting) this.#receive(input.message);
        break;
      case 'adoptSnapshot':
        this.#adopt(input.snapshot);
        break;
      case 'persisted':
        this.#state.markPersisted(input.id);
        this.#become(this.#role.persisted());
        break;
      case 'appendFailed':
        this.#rollBack(input.id);
        break;
      case 'applied':
        this.#state.markApplied(input.index);
        break;
      case 'compact':
        assert(input.index <= this.#state.applied, 'only applied entries may be compacted');
        this.#state.log.compactTo(input.index);
        break;
      case 'abstain':
        this.#state.abstains = input.abstains;
        break;
      case 'peerLost':
        if (this.#role instanceof Follower) this.#role.lost(input.peer);
        break;
      case 'propose':
      case 'readIndex':
      case 'entriesRead':
      case 'transferLeadership':
      case 'raiseTerm':
      case 'changeMembers':
        this.#performAsLeader(input);
        break;
      default:
        assertNever(input);
    }
  }

  /** Handles the inputs that only a leader acts on. */
  #performAsLeader(input: LeaderInput): void {
    const leader = this.#role instanceof Leader ? this.#role : null;
    switch (input.type) {
      case 'propose':
        if (leader === null) this.#state.emit({ type: 'refused', from: 0, reason: 'not_leader' });
        else leader.propose(input.payloads, input.canWait === true);
        break;
      case 'readIndex':
        if (leader === null) this.#state.emit({ type: 'readRefused', id: input.id, reason: 'not_leader' });
        else leader.readIndex(input.id);
        break;
      case 'entriesRead':
        leader?.entriesRead(input.peer, input.entries);
        break;
      case 'transferLeadership':
        leader?.transferTo(input.to);
        break;
      case 'raiseTerm':
        if (leader !== null) this.#electAbove(input.term);
        break;
      case 'changeMembers':
        if (leader === null) this.#state.emit({ type: 'changeRefused', reason: 'not_leader' });
        else leader.changeMembers(input.change);
        break;
      default:
        assertNever(input);
    }
  }

  /**
   * Calls an election in a later term than `seen`. Voters normally reject an election while their leader still sends
   * heartbeats. They accept this one, because it counts as a transfer of leadership.
   */
  #electAbove(seen: Term): void {
    if (seen > this.#state.term) this.#state.enterTerm(seen, null);
    this.#become({ to: 'candidate', transfer: true });
  }

  #adopt(snapshot: SnapshotPosition): void {
    if (this.#state.isAdopting) return;
    this.#state.adopt(snapshot);
    // The votes that this node has received no longer count, because the voters compared their logs with its old log.
    if (this.#state.isAdopting && !(this.#role instanceof Follower)) this.#become({ to: 'follower', leader: null });
  }

  #rollBack(id: number): void {
    const state = this.#state;
    const lastBefore = state.log.last;
    state.rollBack(id);
    const seenElsewhere = this.#role instanceof Leader ? this.#role.highestSent : state.log.last;
    const from = logIndex(Math.max(state.log.last, seenElsewhere) + 1);
    if (from <= lastBefore) state.emit({ type: 'dropped', from, reason: 'storage_full' });
    this.#become(this.#role.rolledBack());
  }

  /**
   * Raft's rules about terms and votes (thesis sections 3.3 and 3.4). A message of an earlier term has no effect on this
   * node. A message of a later term first makes it a follower in that term. The role handles the rest.
   */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  #receive(message: RaftMessage): void {
    const state = this.#state;
    const { self, log } = state;
    const { from } = message;
    assert(message.to === self, `received a message for ${message.to} on ${self}`);

    // A pre-vote is about a term that nobody has entered yet, so it changes neither the term nor the vote of this node.
    // A node that still hears from its leader refuses, because the leader may only be unreachable for the candidate.
    // The refusal contains the term of this node. If that is a later term, the candidate enters it.
    if (message.type === 'preVoteRequest') {
      const granted =
        message.term > state.term && !this.#role.hasLiveLeader && log.isUpToDate(message.lastIndex, message.lastTerm);
      const term = granted ? message.term : state.term;
      state.send({ type: 'preVoteReply', from: self, to: from, term, granted });
      return;
    }

    // A leader of an earlier term may still lead the other servers, but this node can't follow it.
    // While the others hear from that leader, they refuse this node's pre-vote requests.
    // So this node reports its later term. The leader then steps down, and the next election includes this node.
    // Replies of an earlier term are ignored.
    if (message.term < state.term) {
      if (isFromLeader(message)) {
        const noPosition = { rejected: logIndex(0), hintIndex: log.base, hintTerm: null, hasForgotten: false };
        state.send({ type: 'appendRejected', from: self, to: from, term: state.term, ...noPosition });
      } else if (message.type === 'voteRequest') {
        state.send({ type: 'voteReply', from: self, to: from, term: state.term, granted: false });
      }
      return;
    }

    // A granted pre-vote contains the term of the planned election, which this node has not entered yet.
    const isPlannedTerm = message.type === 'preVoteReply' && message.granted;
    if (message.term > state.term && !isPlannedTerm) {
      // A removed server may not know of its removal and still call elections (thesis section 4.2.3).
      // Such elections must not depose a working leader, unless that leader itself is handing over its leadership.
      if (message.type === 'voteRequest' && !message.transfer && this.#role.hasLiveLeader) return;
      state.enterTerm(message.term, null);
      this.#become({ to: 'follower', leader: isFromLeader(message) ? from : null });
    }

    // Each node votes once in a term, for the first candidate whose log is at least as new as its own.
    // So the winner has all committed entries (thesis section 3.6.1).
    // The reply waits until the vote is durable. Otherwise, this node could crash and forget its vote.
    // It could then help to elect a second leader in the same term.
    if (message.type === 'voteRequest') {
      const isFree = state.vote === null || state.vote === from;
      const granted = isFree && log.isUpToDate(message.lastIndex, message.lastTerm);
      if (granted) state.castVote(from);
      state.sendWhenDurable({ type: 'voteReply', from: self, to: from, term: state.term, granted });
      if (granted && this.#role instanceof Follower) this.#role.granted();
      return;
    }

    // If this node was a candidate, this message shows that another server has won the election.
    if (isFromLeader(message)) {
      assert(!(this.#role instanceof Leader), `two leaders in term ${message.term}`);
      if (!(this.#role instanceof Follower)) this.#become({ to: 'follower', leader: from });
    }
    this.#become(this.#role.receive(message));
  }

  #become(transition: Transition | null): void {
    for (let next = transition; next !== null; next = this.#role.enter()) {
      if (this.#role instanceof Leader) this.#role.stoppedLeading();
      this.#role = this.#newRole(next);
    }
  }

  #newRole(transition: Transition): Role {
    switch (transition.to) {
      case 'follower': {
        const deadlineOf = transition.retriesSoon === true ? quickElectionDeadline : electionDeadline;
        return new Follower(this.#state, transition.leader, deadlineOf(this.#state));
      }
      case 'preCandidate':
        return new Candidate(this.#state, 'pre', false);
      case 'candidate':
        return new Candidate(this.#state, 'real', transition.transfer);
      case 'leader':
        return new Leader(this.#state);
      default:
        return assertNever(transition);
    }
  }

  #reportMembership(): void {
    const now = this.#currentMembership();
    const before = this.#reportedMembership;
    if (now.servers === before.servers && now.isCommitted === before.isCommitted) return;
    this.#reportedMembership = now;
    this.#state.emit({ type: 'membership', ...now });
  }

  #currentMembership(): Membership {
    const { log, published } = this.#state;
    const { index, servers } = log.configuration;
    return { index, isCommitted: index <= published, servers };
  }

  #reportLeadership(): void {
    const now = this.#currentLeadership();
    const before = this.#reportedLeadership;
    if (now.term === before.term && now.leader === before.leader && now.isLeader === before.isLeader) return;
    // Terms that pass without a leader, for example after split votes, are not reported.
    if (now.leader === null && before.leader === null) return;
    this.#reportedLeadership = now;
    this.#state.emit({ type: 'leadership', ...now });
  }

  #currentLeadership(): Leadership {
    const { term, self, published } = this.#state;
    if (this.#role instanceof Leader && published >= this.#role.barrier) {
      return { term, leader: self, isLeader: true, barrier: this.#role.barrier };
    }
    const leader = this.#role instanceof Follower ? this.#role.leader : null;
    return { term, leader, isLeader: false, barrier: logIndex(0) };
  }

  /** Asserts the invariants of this node. */
  check(): void {
    this.#state.check();
    this.#role.check();
    if (this.#role instanceof Leader)
      assert(this.#state.vote === this.#state.self, 'a leader must have voted for itself');
  }
}
