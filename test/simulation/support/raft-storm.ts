import { expect } from 'vitest';
import { Prng } from '../../../bench/support/prng.ts';
import type { VoterId } from '../../../src/common/servers.ts';
import { monoMs } from '../../../src/common/units.ts';
import { RaftCluster } from '../../support/cluster/raft-cluster.ts';
import { payloadText, type RaftVoter, testConfig, textPayload } from '../../support/cluster/raft-voter.ts';

const EVENTS_PER_VOTER = 1_000;

/**
 * How often each fault occurs in a run. The values are drawn from the seed, so that each run has a different mix of
 * faults (swarm testing).
 */
interface FaultRates {
  readonly drop: number;
  readonly duplicate: number;
  readonly reorder: number;
  readonly crash: number;
  readonly partition: number;
  readonly fullDisk: number;
  readonly lateTimer: number;
  readonly change: number;
  readonly sleep: number;
}

class Storm {
  readonly cluster: RaftCluster;
  /** For each server, a function that restores its disk to an earlier moment of the chaos test. */
  readonly images = new Map<VoterId, () => void>();
  readonly #random: Prng;
  readonly #rates: FaultRates;
  /** The servers on one side of the partition. Empty if there is none. */
  #cutOff = new Set<VoterId>();
  /** Paused servers, which don't know for how long they have been paused. */
  readonly #asleep = new Set<VoterId>();
  #proposals = 0;
  #reads = 0;

  constructor(seed: number, size: number) {
    this.#random = new Prng(seed);
    const names = ['a', 'b', 'c', 'd', 'e'].slice(0, size);
    // With only one entry per message, the entries of an old leader can be on all servers before the barrier of the new
    // leader is.
    const config = { ...testConfig, entriesPerMessage: this.#chance(50) ? 1 : testConfig.entriesPerMessage };
    this.cluster = new RaftCluster(names, config, seed, ['x', 'y']);
    const often = (most: number) => (this.#chance(50) ? 0 : this.#random.below(most));
    this.#rates = {
      drop: often(30),
      duplicate: often(20),
      reorder: often(60),
      crash: often(4),
      partition: often(4),
      fullDisk: often(10),
      lateTimer: often(20),
      change: often(6),
      sleep: often(4),
    };
  }

  /** Returns true in `percent` % of the cases. */
  #chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[this.#random.below(items.length)];
    if (item === undefined) throw new Error('nothing to pick from');
    return item;
  }

  simulateEvent(): void {
    const { cluster } = this;
    const chance = this.#random.below(100);
    const up = this.#awake;
    if (this.#chance(this.#rates.crash)) this.#crashOrRestart();
    else if (this.#chance(this.#rates.partition)) this.#partition();
    else if (this.#chance(this.#rates.sleep)) this.#sleepOrWake();
    else if (up.length === 0) return;
    else if (this.#chance(this.#rates.change)) this.#changeMembers();
    else if (chance < 55) this.#deliver();
    else if (chance < 85) this.#flush(this.#pick(up));
    else if (chance < 88) this.#tick();
    else if (chance < 95) this.#ask(this.#pick(up));
    else this.#maintain(this.#pick(up));
    for (const voter of cluster.up) voter.core.check();
    cluster.judgeElections();
    const copied = this.#chance(1) ? this.#pick([...cluster.voters.values()]) : null;
    if (copied !== null) this.images.set(copied.id, copied.disk.image());
  }

  get #awake(): RaftVoter[] {
    return this.cluster.up.filter(({ id }) => !this.#asleep.has(id));
  }

  /**
   * Pauses a server, or wakes it up and sends it a read request before it has checked the clock. If it was the leader,
   * it may have been replaced long ago.
   */
  #sleepOrWake(): void {
    const [sleeper] = this.#asleep;
    if (sleeper === undefined) {
      const { leaders, up } = this.cluster;
      const voter = leaders.length > 0 ? this.#pick(leaders) : up[0];
      if (voter !== undefined) this.#asleep.add(voter.id);
      return;
    }
    this.#asleep.delete(sleeper);
    const voter = this.cluster.up.find(({ id }) => id === sleeper);
    if (voter !== undefined) this.#read(voter);
  }

  #read(voter: RaftVoter): void {
    this.#reads += 1;
    this.cluster.step(voter, { type: 'readIndex', now: this.cluster.now, id: this.#reads });
  }

  #deliver(): void {
    const { network } = this.cluster;
    const first = network.findIndex(({ to }) => !this.#asleep.has(to));
    const at = this.#chance(this.#rates.reorder) && network.length > 0 ? this.#random.below(network.length) : first;
    const message = network[at];
    if (message === undefined || this.#asleep.has(message.to)) return;
    if (!this.#chance(this.#rates.duplicate)) network.splice(at, 1);
    const isCut = this.#cutOff.has(message.from) !== this.#cutOff.has(message.to);
    if (isCut || this.#chance(this.#rates.drop)) return;
    this.cluster.deliver(message);
  }

  #flush(voter: RaftVoter): void {
    if (this.#chance(this.#rates.fullDisk)) this.cluster.refuseFlush(voter);
    else this.cluster.flush(voter);
  }

  /** Advances the time to the next deadline, or far beyond it, as if the machine had been suspended. */
  #tick(): void {
    const deadlines = this.#awake.map((voter) => voter.core.nextDeadline() ?? Number.POSITIVE_INFINITY);
    const next = Math.min(...deadlines);
    if (next === Number.POSITIVE_INFINITY) return;
    const late = this.#chance(this.#rates.lateTimer) ? this.#random.below(1_000) : 0;
    this.cluster.now = monoMs(Math.max(this.cluster.now, next + late));
    for (const voter of this.#awake) {
      const at = voter.core.nextDeadline();
      if (at !== null && at <= this.cluster.now) this.cluster.step(voter, { type: 'tick', now: this.cluster.now });
    }
  }

  #ask(voter: RaftVoter): void {
    const { now } = this.cluster;
    if (this.#chance(25)) {
      this.#read(voter);
      return;
    }
    const payloads = Array.from({ length: 1 + this.#random.below(6) }, () => {
      this.#proposals += 1;
      return textPayload(`command ${this.#proposals}`);
    });
    this.cluster.step(voter, { type: 'propose', now, payloads, canWait: this.#proposals % 3 === 0 });
  }

  #maintain(voter: RaftVoter): void {
    const { now, voters } = this.cluster;
    const other = this.#pick([...voters.keys()]);
    const kind = this.#random.below(5);
    if (kind < 2) this.cluster.compact(voter);
    else if (kind === 4) this.cluster.installSnapshot(voter);
    else if (kind === 2) this.cluster.step(voter, { type: 'transferLeadership', now, to: other });
    else this.cluster.step(voter, { type: 'peerLost', now, peer: other });
  }

  /**
   * Sends a change to a server that considers itself the leader. Most of these changes are impossible, and are refused.
   */
  #changeMembers(): void {
    const { now, voters, leaders } = this.cluster;
    const id = this.#pick([...voters.keys()]);
    const type = this.#pick(['addLearner', 'promote', 'promote', 'remove', 'rename'] as const);
    const leading = leaders.filter(({ id: leader }) => !this.#asleep.has(leader));
    const leader = this.#pick(leading.length > 0 ? leading : this.#awake);
    this.cluster.step(leader, { type: 'changeMembers', now, change: { type, id, name: `${type} ${id}` } });
  }

  #crashOrRestart(): void {
    const voter = this.#pick([...this.cluster.voters.values()]);
    if (this.cluster.down.has(voter.id)) this.cluster.restart(voter);
    else this.cluster.crash(voter);
  }

  #partition(): void {
    const heals = this.#chance(50);
    this.#cutOff = new Set([...this.cluster.voters.keys()].filter(() => !heals && this.#chance(50)));
  }

  /** Ends all faults. From now on, there must be progress. */
  calm(): void {
    this.#cutOff.clear();
    this.#asleep.clear();
    for (const id of [...this.cluster.down]) {
      const voter = this.cluster.voters.get(id);
      if (voter !== undefined) this.cluster.restart(voter);
    }
  }

  /**
   * Simulates one round of a healthy cluster: delivers all messages and flushes all writes until there are none left,
   * and then advances the time.
   */
  round(): void {
    const { cluster } = this;
    while (
      cluster.network.length > 0 ||
      cluster.snapshots.size > 0 ||
      cluster.up.some((voter) => voter.pending.length > 0)
    ) {
      const messages = cluster.network;
      cluster.network = [];
      for (const message of messages) cluster.deliver(message);
      for (const voter of cluster.up) {
        cluster.installSnapshot(voter);
        while (voter.pending.length > 0) cluster.flush(voter);
      }
    }
    const deadlines = cluster.up.map((voter) => voter.core.nextDeadline() ?? Number.POSITIVE_INFINITY);
    const next = Math.min(...deadlines);
    if (next !== Number.POSITIVE_INFINITY) cluster.now = monoMs(Math.max(cluster.now, next));
    for (const voter of cluster.up) {
      const at = voter.core.nextDeadline();
      if (at !== null && at <= cluster.now) cluster.step(voter, { type: 'tick', now: cluster.now });
    }
  }
}

/** After the chaos, there must be one leader, and a new proposal and a new read must succeed. */
function demandProgress(storm: Storm): void {
  const { cluster } = storm;
  const isRead = () => [...cluster.readsDone.keys()].some((id) => id >= 1_000_000);
  const isDone = () => cluster.committed.some((entry) => payloadText(entry) === 'after the storm');
  storm.calm();
  for (let round = 0; round < 200; round += 1) {
    const leader = cluster.leaders[0];
    const { now } = cluster;
    if (leader !== undefined && !isDone()) {
      cluster.step(leader, { type: 'propose', now, payloads: [textPayload('after the storm')] });
    }
    if (leader !== undefined && !isRead()) cluster.step(leader, { type: 'readIndex', now, id: 1_000_000 + round });
    storm.round();
  }
  expect(cluster.leaders).toHaveLength(1);
  expect(isDone()).toBe(true);
  const members = cluster.leaders[0]?.core.membership.servers ?? [];
  expect(members.length).toBeGreaterThan(0);
  for (const voter of cluster.up) {
    if (members.some(({ id }) => id === voter.id)) expect(cluster.published(voter)).toBe(cluster.committed.length);
  }
  expect(isRead()).toBe(true);
}

/** A follower whose disk was restored to an older state must get the missing entries from the same leader. */
function demandReturnFromImage(storm: Storm): void {
  const { cluster, images } = storm;
  const [leader] = cluster.leaders;
  const followers = leader?.core.followers.map(({ id }) => cluster.voters.get(id)) ?? [];
  const follower = followers.find((each) => each !== undefined && images.has(each.id));
  if (leader === undefined || follower === undefined) return;
  const { term } = leader.core;
  cluster.crash(follower);
  images.get(follower.id)?.();
  cluster.restart(follower);
  for (let round = 0; round < 10; round += 1) storm.round();
  expect(leader.core.leadership).toMatchObject({ isLeader: true, term });
  expect(cluster.published(follower)).toBe(cluster.committed.length);
}

/**
 * Runs Raft servers with every kind of fault, and then without any. Throws an error if a guarantee was violated.
 * Returns the cluster, which shows how much there was to check.
 */
export function stormOfRaft(seed: number, size: number): RaftCluster {
  const storm = new Storm(seed * 8 + size, size);
  for (let event = 0; event < EVENTS_PER_VOTER * size; event += 1) storm.simulateEvent();
  demandProgress(storm);
  demandReturnFromImage(storm);
  return storm.cluster;
}
