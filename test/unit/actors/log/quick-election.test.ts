import { describe, expect, it } from 'vitest';
import { limits } from '../../../../actors/log/core/patience.ts';
import { Prng } from '../../../../bench/support/prng.ts';
import { assert } from '../../../../src/common/assert.ts';
import { monoMs } from '../../../../src/common/units.ts';
import { RaftCluster } from '../../../support/cluster/raft-cluster.ts';
import { type RaftVoter, testConfig, textPayload } from '../../../support/cluster/raft-voter.ts';

/** The timing of a real server. */
const config = { ...testConfig, electionTimeoutMs: 500, heartbeatMs: 100, maxPatienceMs: 2_000 };

/** The longest time that a message, a flush, and the news of a reset connection take. */
interface Host {
  readonly messageMs: number;
  readonly flushMs: number;
  readonly noticeMs: number;
}

/** Runs voters in steps of a millisecond. Messages between two voters keep their order. */
class TimedCluster {
  readonly cluster: RaftCluster;
  readonly #host: Host;
  readonly #random: Prng;
  #agenda: { readonly atMs: number; readonly act: () => void }[] = [];
  readonly #busyUntilMs = new Map<string, number>();
  readonly #flushing = new Set<RaftVoter>();

  constructor(voters: number, host: Host, seed: number) {
    this.cluster = new RaftCluster([...'abcde'].slice(0, voters), config, seed);
    this.#host = host;
    this.#random = new Prng(seed);
  }

  get leader(): RaftVoter {
    const [leader] = this.cluster.leaders;
    assert(leader !== undefined, 'there must be a leader');
    return leader;
  }

  /** Returns how long it took. */
  runUntil(isDone: () => boolean): number {
    const startMs = this.cluster.now;
    while (!isDone()) {
      assert(this.cluster.now - startMs < 60_000, 'the cluster must make progress');
      this.#step();
    }
    return this.cluster.now - startMs;
  }

  runFor(durationMs: number): void {
    const untilMs = this.cluster.now + durationMs;
    this.runUntil(() => this.cluster.now >= untilMs);
  }

  /** Kills the leader while it sends an entry, so that only some followers get it. */
  killLeader(): void {
    const { cluster, leader } = this;
    cluster.step(leader, { type: 'propose', now: cluster.now, payloads: [textPayload('x')] });
    cluster.network = cluster.network.filter(() => this.#random.below(2) === 0);
    this.#send();
    cluster.crash(leader);
    for (const voter of cluster.up) this.resetConnection(leader, voter);
  }

  /** Lets no message arrive for this time, and then gives the voters a moment to answer. */
  delayMessages(durationMs: number): void {
    const { up, now } = this.cluster;
    for (const from of up) for (const to of up) this.#busyUntilMs.set(`${from.id} ${to.id}`, now + durationMs);
    this.runFor(durationMs + config.heartbeatMs);
  }

  resetConnection(from: RaftVoter, to: RaftVoter): void {
    const notice = () => this.cluster.step(to, { type: 'peerLost', now: this.cluster.now, peer: from.id });
    this.#later(`${from.id} ${to.id}`, this.#host.noticeMs, notice);
  }

  #later(queue: string, maxMs: number, act: () => void): void {
    const atMs = Math.max(this.#busyUntilMs.get(queue) ?? 0, this.cluster.now + 1 + this.#random.below(maxMs));
    this.#busyUntilMs.set(queue, atMs);
    this.#agenda.push({ atMs, act });
  }

  #send(): void {
    for (const message of this.cluster.network.splice(0))
      this.#later(`${message.from} ${message.to}`, this.#host.messageMs, () => this.cluster.deliver(message));
  }

  #step(): void {
    const { cluster } = this;
    cluster.now = monoMs(cluster.now + 1);
    const due = this.#agenda.filter(({ atMs }) => atMs <= cluster.now);
    this.#agenda = this.#agenda.filter(({ atMs }) => atMs > cluster.now);
    for (const { act } of due) act();
    for (const voter of cluster.up) {
      const deadline = voter.core.nextDeadline();
      if (deadline !== null && deadline <= cluster.now) cluster.step(voter, { type: 'tick', now: cluster.now });
      if (voter.pending.length === 0 || this.#flushing.has(voter)) continue;
      this.#flushing.add(voter);
      this.#later(voter.id, this.#host.flushMs, () => {
        this.#flushing.delete(voter);
        cluster.flush(voter);
      });
    }
    this.#send();
  }
}

function settledCluster(voters: number, host: Host, seed: number): TimedCluster {
  const timed = new TimedCluster(voters, host, seed);
  timed.runUntil(() => timed.cluster.leaders.length > 0);
  timed.runFor(config.electionTimeoutMs);
  return timed;
}

/** Returns the time without a leader for each of 100 seeds. */
const failoversMs = (voters: number, host: Host): readonly number[] =>
  Array.from({ length: 100 }, (_, seed) => {
    const timed = settledCluster(voters, host, seed + 1);
    timed.killLeader();
    return timed.runUntil(() => timed.cluster.leaders.length > 0);
  });

const busyHost: Host = { messageMs: 10, flushMs: 10, noticeMs: 30 };

describe.each([3, 5])('when the leader of %i voters is killed', (voters) => {
  it.each([
    ['two candidates may split the vote', { ...busyHost, noticeMs: 1 }],
    ['the voters notice it at different times', { messageMs: 1, flushMs: 2, noticeMs: 40 }],
    ['both happen', busyHost],
  ])('no election waits for a timeout if %s', (_, host) => {
    const timesMs = failoversMs(voters, host);
    expect(timesMs.filter((ms) => ms >= config.electionTimeoutMs)).toEqual([]);
    expect(timesMs.filter((ms) => ms < 200).length).toBeGreaterThanOrEqual(0.95 * timesMs.length);
  });

  it('an election is not interrupted because the disks are slow', () => {
    const timesMs = failoversMs(voters, { messageMs: 2, flushMs: 100, noticeMs: 2 });
    expect(timesMs.filter((ms) => ms < config.electionTimeoutMs).length).toBeGreaterThanOrEqual(0.9 * timesMs.length);
  });
});

it('a follower whose connection is reset does not depose a leader that works', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const timed = settledCluster(3, busyHost, seed);
    const { leader, cluster } = timed;
    const { term } = leader.core;
    const follower = cluster.up.find((voter) => voter !== leader);
    assert(follower !== undefined, 'there must be a follower');
    timed.resetConnection(leader, follower);
    timed.runFor(4 * config.electionTimeoutMs);
    expect(cluster.up.map(({ core }) => [core.term, core.leadership.leader])).toEqual(Array(3).fill([term, leader.id]));
  }
});

describe.each([1, 2, 3])('on hosts that delay messages more and more (seed %i)', (seed) => {
  function starve(timed: TimedCluster): TimedCluster {
    for (const delayMs of [300, 500, 900, 1_400, 1_900, 2_200, 2_200]) timed.delayMessages(delayMs);
    return timed;
  }

  function silentFailoverMs(timed: TimedCluster): number {
    timed.cluster.crash(timed.leader);
    return timed.runUntil(() => timed.cluster.up.some(({ core }) => core.leadership.leader === null));
  }

  it('the leader stays', () => {
    const timed = settledCluster(3, busyHost, seed);
    const { term } = timed.leader.core;
    expect(starve(timed).leader.core.term).toBe(term);
  });

  it('a killed leader is still replaced at once', () => {
    const timed = starve(settledCluster(3, busyHost, seed));
    timed.killLeader();
    expect(timed.runUntil(() => timed.cluster.leaders.length > 0)).toBeLessThan(config.electionTimeoutMs);
  });

  it('a silent leader is still given up', () => {
    const timed = starve(settledCluster(3, busyHost, seed));
    expect(silentFailoverMs(timed)).toBeLessThan(2 * config.electionTimeoutMs + config.maxPatienceMs);
  });

  it('the usual time-out applies again when the hosts are calm', () => {
    const timed = starve(settledCluster(3, busyHost, seed));
    timed.runFor(limits.rememberedDelayMs + config.heartbeatMs);
    expect(silentFailoverMs(timed)).toBeLessThan(2 * config.electionTimeoutMs);
  });
});
