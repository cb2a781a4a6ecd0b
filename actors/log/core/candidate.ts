import { assert } from '../../../src/common/assert.ts';
import type { VoterId } from '../../../src/common/servers.ts';
import { type MonoMs, term } from '../../../src/common/units.ts';
import { electionDeadline } from './follower.ts';
import { type RaftState, type Role, type Transition, WakeTolerantTimer } from './raft-state.ts';
import type { RaftMessage } from './types.ts';

/**
 * Requests votes in two rounds. The first round (`pre`) only asks which servers would vote for this node. It doesn't
 * change any term, so a node that can't win doesn't disturb the others (thesis section 9.6). The second round (`real`)
 * is the election in the next term. In this round, the node's own vote counts as soon as it is durable.
 */
export class Candidate implements Role {
  readonly #state: RaftState;
  readonly #kind: 'pre' | 'real';
  readonly #isTransfer: boolean;
  readonly #timer: WakeTolerantTimer;
  readonly #votes = new Map<VoterId, boolean>();

  constructor(state: RaftState, kind: 'pre' | 'real', isTransfer: boolean) {
    this.#state = state;
    this.#kind = kind;
    this.#isTransfer = isTransfer;
    this.#timer = new WakeTolerantTimer(electionDeadline(state), state.config.heartbeatMs);
  }

  get hasLiveLeader(): boolean {
    return false;
  }

  get deadline(): MonoMs | null {
    return this.#timer.at;
  }

  enter(): Transition | null {
    const state = this.#state;
    if (this.#kind === 'real') state.enterTerm(term(state.term + 1), state.self);
    // If the candidate waited for the vote of a dead leader, it would only notice a split vote after an election time-out.
    if (state.lostLeader !== null) this.#votes.set(state.lostLeader, false);
    for (const id of state.voters.ids) {
      if (id !== state.self) this.#ask(id);
    }
    if (this.#kind === 'real') return null;
    this.#votes.set(state.self, true);
    return this.#decide();
  }

  /**
   * Asks a server for its vote. In the real election, the request waits until the candidate's own vote is durable.
   * Otherwise the candidate could crash, forget this election, and request votes in the same term again with a
   * different log.
   */
  #ask(to: VoterId): void {
    const { self, log } = this.#state;
    const claim = { from: self, to, lastIndex: log.last, lastTerm: log.lastTerm };
    if (this.#kind === 'pre') {
      this.#state.send({ type: 'preVoteRequest', term: term(this.#state.term + 1), ...claim });
    } else {
      this.#state.sendWhenDurable({
        type: 'voteRequest',
        term: this.#state.term,
        transfer: this.#isTransfer,
        ...claim,
      });
    }
  }

  receive(message: RaftMessage): Transition | null {
    if (message.type !== (this.#kind === 'pre' ? 'preVoteReply' : 'voteReply')) return null;
    if (message.type === 'preVoteReply' && message.granted && message.term !== this.#state.term + 1) return null;
    this.#votes.set(message.from, message.granted);
    return this.#decide();
  }

  tick(): Transition | null {
    return this.#timer.isDue(this.#state.now) ? { to: 'preCandidate' } : null;
  }

  persisted(): Transition | null {
    if (this.#kind === 'pre' || !this.#state.isHardStateDurable) return null;
    this.#votes.set(this.#state.self, true);
    return this.#decide();
  }

  /**
   * Called when log entries were rolled back. If one of them had made this node a voter, the node can no longer be a
   * candidate.
   */
  rolledBack(): Transition | null {
    return this.#state.canLead ? null : { to: 'follower', leader: null };
  }

  #decide(): Transition | null {
    switch (this.#state.voters.tally(this.#votes)) {
      case 'won':
        return this.#kind === 'pre' ? { to: 'candidate', transfer: false } : { to: 'leader' };
      case 'lost':
        return { to: 'follower', leader: null, retriesSoon: this.#state.lostLeader !== null };
      case 'open':
        return null;
    }
  }

  check(): void {
    assert(this.#state.canLead, 'only a voter may be a candidate');
    assert(this.#kind === 'pre' || this.#state.vote === this.#state.self, 'a candidate must vote for itself');
  }
}
