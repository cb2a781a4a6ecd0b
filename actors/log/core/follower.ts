import { assert } from '../../../src/common/assert.ts';
import type { VoterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs, type Term } from '../../../src/common/units.ts';
import { type RaftState, type Role, type Transition, WakeTolerantTimer } from './raft-state.ts';
import type { AppendRequest, HeartbeatRequest, RaftMessage, SnapshotOffer } from './types.ts';

/** A random deadline, so that voters rarely call elections at the same time (thesis section 3.4). */
export function electionDeadline({ now, patience, random, config }: RaftState): MonoMs {
  return monoMs(now + patience.timeoutMs(now) + random.below(config.electionTimeoutMs));
}

/** Like `electionDeadline`, for a voter that has reason to believe that there is no leader. */
export const quickElectionDeadline = ({ now, random, config }: RaftState): MonoMs =>
  monoMs(now + random.below(config.heartbeatMs / 2));

/** Accepts entries from the leader, and calls an election when the leader is silent for too long. */
export class Follower implements Role {
  readonly #state: RaftState;
  readonly #timer: WakeTolerantTimer;
  #leader: VoterId | null;
  #heardAt: MonoMs;
  #hasForgotten = false;

  constructor(state: RaftState, leader: VoterId | null, firstDeadline: MonoMs) {
    this.#state = state;
    this.#leader = leader;
    this.#heardAt = state.now;
    this.#timer = new WakeTolerantTimer(firstDeadline, state.config.heartbeatMs);
  }

  get leader(): VoterId | null {
    return this.#leader;
  }

  get hasLiveLeader(): boolean {
    const { now, patience } = this.#state;
    return this.#leader !== null && now - this.#heardAt < patience.timeoutMs(now);
  }

  get deadline(): MonoMs | null {
    return this.#callsElections ? this.#timer.at : null;
  }

  get #callsElections(): boolean {
    return this.#state.canLead && !this.#state.abstains;
  }

  enter(): Transition | null {
    return null;
  }

  receive(message: RaftMessage): Transition | null {
    switch (message.type) {
      case 'appendRequest':
        this.#hear(message.from);
        this.#state.markUrgent(message.urgent ?? message.commit);
        this.#append(message);
        return null;
      case 'heartbeatRequest':
        this.#hear(message.from);
        this.#state.markUrgent(message.urgent ?? message.commit);
        this.#heartbeat(message);
        return null;
      case 'snapshotOffer':
        this.#hear(message.from);
        this.#snapshotOffered(message);
        return null;
      case 'timeoutNow':
        return this.#callsElections ? { to: 'candidate', transfer: true } : null;
      default:
        return null;
    }
  }

  tick(): Transition | null {
    return this.#callsElections && this.#timer.isDue(this.#state.now) ? { to: 'preCandidate' } : null;
  }

  persisted(): Transition | null {
    return null;
  }

  rolledBack(): Transition | null {
    return null;
  }

  /**
   * Called when this node has voted for a candidate. Restarts the election time-out, so that the candidate has time to
   * win.
   */
  granted(): void {
    this.#timer.set(electionDeadline(this.#state));
  }

  /**
   * Called when the link to a peer was reset, which often means that its process has ended. If that peer was the
   * leader, this node soon calls an election.
   */
  lost(peer: VoterId): void {
    if (this.#leader !== peer) return;
    this.#leader = null;
    this.#state.markLeaderLost(peer);
    this.#timer.set(quickElectionDeadline(this.#state));
  }

  #hear(leader: VoterId): void {
    assert(this.#leader === null || this.#leader === leader, `two leaders in term ${this.#state.term}`);
    this.#leader = leader;
    this.#heardAt = this.#state.now;
    this.#state.patience.heard(leader, this.#state.term, this.#state.now);
    this.#timer.set(electionDeadline(this.#state));
  }

  /** Handles entries from the leader (thesis section 3.5, and the receiver of "AppendEntries" in figure 3.1). */
  #append(request: AppendRequest): void {
    const state = this.#state;
    if (request.prevIndex < state.commit) {
      this.#accept(request.from, state.commit);
    } else if (state.log.termAt(request.prevIndex) !== request.prevTerm) {
      this.#reject(request.from, request.prevIndex, request.prevTerm, false);
    } else {
      const fresh = request.entries.findIndex((entry) => state.log.termAt(entry.index) !== entry.term);
      if (fresh >= 0) state.append(request.entries.slice(fresh));
      const match = logIndex(request.prevIndex + request.entries.length);
      state.commitTo(logIndex(Math.min(request.commit, match)));
      this.#accept(request.from, match);
    }
  }

  /**
   * The leader offers a snapshot because it has deleted the entries that this node seems to need next. The node may
   * already have them: perhaps only its acknowledgement was lost.
   */
  #snapshotOffered({ from, index, indexTerm }: SnapshotOffer): void {
    const { commit, log } = this.#state;
    if (index <= commit) this.#accept(from, commit);
    else if (log.termAt(index) === indexTerm) this.#accept(from, index);
    else this.#state.emit({ type: 'snapshotNeeded', leader: from });
  }

  #accept(leader: VoterId, match: LogIndex): void {
    const { self, term, log } = this.#state;
    const isUnsaved = match > log.persisted;
    this.#state.sendWhenDurable({ type: 'appendAccepted', from: self, to: leader, term, match }, isUnsaved);
  }

  #reject(to: VoterId, rejected: LogIndex, rejectedTerm: Term, hasForgotten: boolean): void {
    const { self, term, log } = this.#state;
    const hintIndex = log.lastAtMost(rejected, rejectedTerm);
    const hintTerm = log.termAt(hintIndex);
    this.#state.send({ type: 'appendRejected', from: self, to, term, rejected, hintIndex, hintTerm, hasForgotten });
  }

  #heartbeat(request: HeartbeatRequest): void {
    const state = this.#state;
    const { commit, commitTerm, from, round } = request;
    const isHeld = commit <= state.commit || commitTerm === null || state.log.termAt(commit) === commitTerm;
    if (isHeld) state.commitTo(logIndex(Math.min(commit, state.log.last)));
    else this.#forgot(from, commit, commitTerm);
    const { self, term } = state;
    state.send({ type: 'heartbeatReply', from: self, to: from, term, round });
  }

  /**
   * Called when the log lacks an entry that this server has acknowledged, which means that the disk was restored from
   * an old copy.
   */
  #forgot(leader: VoterId, acknowledged: LogIndex, acknowledgedTerm: Term): void {
    // The old copy may also lack the vote that this server has cast in the current term. Voting for the leader now
    // prevents a second vote for another candidate.
    if (this.#state.vote === null) this.#state.castVote(leader);
    this.#reject(leader, acknowledged, acknowledgedTerm, true);
    if (!this.#hasForgotten) this.#state.emit({ type: 'entriesForgotten', server: this.#state.self, acknowledged });
    this.#hasForgotten = true;
  }

  check(): void {
    assert(this.#leader !== this.#state.self, 'a server must not follow itself');
  }
}
