import { Voters } from '../../../actors/log/core/configuration.ts';
import type { RaftEffect, RaftInput, SnapshotPosition } from '../../../actors/log/core/io.ts';
import type { Entry, RaftConfig, RaftMessage } from '../../../actors/log/core/types.ts';
import type { VoterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs, type Term } from '../../../src/common/units.ts';
import { payloadText, RaftVoter } from './raft-voter.ts';

function demand(condition: unknown, message: string): asserts condition {
  if (!condition) throw new Error(`broken invariant: ${message}`);
}

/**
 * Simulates voters and the messages between them. After every event, it checks the properties in figure 3.2 of the Raft
 * thesis, and that data is durable before a voter acknowledges or publishes it.
 */
export class RaftCluster {
  readonly voters: Map<VoterId, RaftVoter>;
  readonly down = new Set<VoterId>();
  /** Messages that have not arrived yet, in the order in which they were sent. */
  network: RaftMessage[] = [];
  now: MonoMs = monoMs(0);
  /** All entries that at least one voter has committed. */
  readonly committed: Entry[] = [];
  /** For each committed entry, the term in which it was committed. */
  readonly #committedIn: Term[] = [];
  /** Snapshots that are being sent to servers whose log ends before the leader's log begins. */
  readonly snapshots = new Map<VoterId, SnapshotPosition>();
  snapshotsAdopted = 0;
  readonly readsDone = new Map<number, LogIndex>();
  readonly readsFailed = new Set<number>();
  readonly #readsAsked = new Map<number, number>();
  readonly #leaders = new Map<Term, VoterId>();
  /**
   * Payload and previous term of each entry, by its index and term. Two logs that contain the same entry must be equal
   * up to this entry.
   */
  readonly #known = new Map<string, string>();
  readonly #published = new Map<VoterId, LogIndex>();

  /** `others`: servers with an empty disk that don't belong to a cluster yet. */
  constructor(names: readonly string[], config?: RaftConfig, seed = 1, others: readonly string[] = []) {
    const voters = [...names, ...others].map((name, at) => {
      return new RaftVoter(name, at < names.length ? names : [], config, seed * 100 + at * 10);
    });
    this.voters = new Map(voters.map((voter) => [voter.id, voter]));
  }

  get up(): RaftVoter[] {
    return [...this.voters.values()].filter((voter) => !this.down.has(voter.id));
  }

  get leaders(): RaftVoter[] {
    return this.up.filter((voter) => voter.core.leadership.isLeader);
  }

  published(voter: RaftVoter): LogIndex {
    return this.#published.get(voter.id) ?? logIndex(0);
  }

  step(voter: RaftVoter, input: RaftInput): RaftEffect[] {
    if (input.type === 'readIndex') this.#readsAsked.set(input.id, this.committed.length);
    const effects = voter.step(input);
    const isFollowing = input.type === 'message' && input.message.type === 'appendRequest';
    for (const effect of effects) this.#judge(voter, effect, isFollowing);
    return effects;
  }

  deliver(message: RaftMessage): void {
    const voter = this.voters.get(message.to);
    if (voter === undefined || this.down.has(message.to)) return;
    this.step(voter, { type: 'message', now: this.now, message: structuredClone(message) });
  }

  flush(voter: RaftVoter): RaftEffect[] {
    const effects = voter.flush(this.now);
    for (const effect of effects) this.#judge(voter, effect, false);
    return effects;
  }

  refuseFlush(voter: RaftVoter): RaftEffect[] {
    const effects = voter.refuseFlush(this.now);
    for (const effect of effects) this.#judge(voter, effect, false);
    return effects;
  }

  crash(voter: RaftVoter): void {
    voter.pending = [];
    this.down.add(voter.id);
  }

  restart(voter: RaftVoter): void {
    this.down.delete(voter.id);
    this.#published.set(voter.id, voter.disk.base);
    voter.restart(this.now);
  }

  /**
   * Compacts the log: deletes all entries that the voter has published. Servers that still need them get a snapshot.
   */
  compact(voter: RaftVoter): void {
    const index = this.published(voter);
    if (index <= voter.core.compactedIndex) return;
    this.step(voter, { type: 'applied', now: this.now, index });
    voter.disk.compact(index);
    this.step(voter, { type: 'compact', now: this.now, index });
  }

  /** Installs a snapshot that has arrived completely. */
  installSnapshot(voter: RaftVoter): RaftEffect[] {
    const snapshot = this.snapshots.get(voter.id);
    if (snapshot === undefined) return [];
    this.snapshots.delete(voter.id);
    return this.step(voter, { type: 'adoptSnapshot', now: this.now, snapshot });
  }

  /** Starts to send a snapshot of the entries that the leader has published, unless the leader is down by now. */
  #takeSnapshot(to: VoterId, leader: VoterId): void {
    const from = this.voters.get(leader);
    if (from === undefined || this.down.has(leader) || this.snapshots.has(to)) return;
    const snapshot = from.core.snapshotAt(this.published(from));
    if (snapshot !== null) this.snapshots.set(to, snapshot);
  }

  #judge(voter: RaftVoter, effect: RaftEffect, isFollowing: boolean): void {
    switch (effect.type) {
      case 'append':
        for (const entry of effect.entries) this.#judgeEntry(voter, entry, isFollowing);
        return;
      case 'send':
        this.#judgeSend(voter, effect.message);
        this.network.push(effect.message);
        return;
      case 'commit':
        this.#judgeCommit(voter, effect.index);
        return;
      case 'dropped':
        if (effect.reason === 'storage_full') this.#forget(voter, effect.from);
        return;
      case 'snapshotNeeded':
        this.#takeSnapshot(voter.id, effect.leader);
        return;
      case 'snapshotAdopted':
        this.snapshotsAdopted += 1;
        demand(
          effect.index <= this.committed.length,
          `${voter.id} installed a snapshot up to ${effect.index}, which is not committed`,
        );
        this.#published.set(voter.id, logIndex(Math.max(effect.index, this.published(voter))));
        return;
      case 'readReady':
        demand(effect.index >= (this.#readsAsked.get(effect.id) ?? 0), `read ${effect.id} is stale`);
        this.readsDone.set(effect.id, effect.index);
        return;
      case 'readRefused':
        this.readsFailed.add(effect.id);
        return;
      case 'readEntries': {
        const entries = voter.disk.entries.filter((entry) => entry.index >= effect.from && entry.index <= effect.to);
        const input: RaftInput = { type: 'entriesRead', now: this.now, peer: effect.peer, entries };
        this.step(voter, structuredClone(input));
        return;
      }
      default:
        return;
    }
  }

  /**
   * Checks election safety and leader completeness when a new leader appends its barrier, and log matching for every
   * entry.
   */
  #judgeEntry(voter: RaftVoter, entry: Entry, isFollowing: boolean): void {
    if (entry.kind === 'barrier' && !isFollowing) {
      demand(!this.#leaders.has(entry.term), `two leaders in term ${entry.term}`);
      this.#leaders.set(entry.term, voter.id);
      for (const [at, before] of this.committed.entries()) {
        // A server that learns late of its election leads an old term. It can't commit anything, so it may lack later
        // entries.
        if ((this.#committedIn[at] ?? 0) >= entry.term) continue;
        const held = voter.core.termAt(before.index);
        const isThere = before.index < voter.core.compactedIndex || held === before.term;
        demand(isThere, `leader ${voter.id} of term ${entry.term} lacks entry ${before.index}`);
      }
    }
    const key = `${entry.index}/${entry.term}`;
    const content = `${payloadText(entry)} after term ${voter.core.termAt(logIndex(entry.index - 1)) ?? '-'}`;
    demand((this.#known.get(key) ?? content) === content, `two different entries with index/term ${key}`);
    this.#known.set(key, content);
  }

  /** Checks that votes and acknowledgements are only sent when the disk contains their data (P5). */
  #judgeSend(voter: RaftVoter, message: RaftMessage): void {
    const { hardState, last } = voter.disk;
    if (message.type === 'voteReply' && message.granted) {
      const isKept = hardState?.term === message.term && hardState.vote === message.to;
      demand(isKept || (hardState?.term ?? 0) > message.term, `${voter.id} voted before its vote was durable`);
    }
    if (message.type === 'voteRequest')
      demand((hardState?.term ?? 0) >= message.term, `${voter.id} requested votes before its term was durable`);
    if (message.type === 'appendAccepted') {
      demand(
        last >= message.match && (hardState?.term ?? 0) >= message.term,
        `${voter.id} acknowledged entries before they were durable`,
      );
    }
  }

  /** Checks state machine safety, and that committed entries are on the disks of a quorum and of this voter. */
  #judgeCommit(voter: RaftVoter, upTo: LogIndex): void {
    const from = this.published(voter) + 1;
    for (let index = logIndex(from); index <= upTo; index = logIndex(index + 1)) {
      const entry = voter.disk.at(index);
      demand(entry !== undefined, `${voter.id} committed ${index}, which is not on its disk`);
      const first = this.committed[index - 1];
      const isSame = first === undefined || (first.term === entry.term && payloadText(first) === payloadText(entry));
      demand(isSame, `${voter.id} committed a different entry at ${index}`);
      if (first === undefined) {
        this.committed.push(entry);
        this.#committedIn.push(voter.core.term);
      }
      demand(this.committed.length >= index, 'commits must be consecutive');
      if (first === undefined)
        demand(this.#isOnQuorum(entry), `${index} is committed, but not on the disks of a quorum`);
    }
    this.#published.set(voter.id, upTo);
  }

  /**
   * Whether the entry is on the disks of a quorum. The leader used its own configuration, but may be down by now. So
   * the configuration of any server is accepted.
   */
  #isOnQuorum({ index, term }: Entry): boolean {
    const isHolder = (id: VoterId): boolean => {
      const disk = this.voters.get(id)?.disk;
      return disk !== undefined && (disk.base > index || disk.termAt(index) === term);
    };
    return [...this.voters.values()].some(({ core }) => {
      const voters = core.membership.servers.filter((server) => server.votes);
      return new Voters(voters.map((server) => server.id)).isQuorum(isHolder);
    });
  }

  /**
   * Checks that no server that lacks a committed entry can ever be elected. This would be possible if, of the voters
   * that it knows, a majority had logs that are not newer than its own. Only the last committed entry is checked,
   * because logs that contain it also contain all earlier ones.
   */
  judgeElections(): void {
    const last = this.committed.at(-1);
    if (last === undefined) return;
    const holds = ({ disk }: RaftVoter): boolean => disk.base > last.index || disk.termAt(last.index) === last.term;
    for (const candidate of this.voters.values()) {
      if (holds(candidate)) continue;
      const { disk, storedVoters } = candidate;
      const votesForIt = (id: VoterId): boolean => {
        const voter = this.voters.get(id)?.disk;
        if (voter === undefined) return false;
        return disk.lastTerm > voter.lastTerm || (disk.lastTerm === voter.lastTerm && disk.last >= voter.last);
      };
      const mayWin = storedVoters.includes(candidate.id) && new Voters(storedVoters).isQuorum(votesForIt);
      demand(!mayWin, `${candidate.id} lacks the committed entry ${last.index}, but could be elected`);
    }
  }

  /**
   * Forgets entries that a leader has dropped because its disk was full. No other server has received them, so other
   * entries may have the same index and term.
   */
  #forget(voter: RaftVoter, from: LogIndex): void {
    if (this.#leaders.get(voter.core.term) !== voter.id) return;
    for (const key of this.#known.keys()) {
      const [index, term] = key.split('/').map(Number);
      if (index !== undefined && index >= from && term === voter.core.term) this.#known.delete(key);
    }
  }
}
