import type { Prng } from '../../../bench/support/prng.ts';
import { assert, assertNever } from '../../../src/common/assert.ts';
import { SimulatedDisk } from '../host/store.ts';
import { ourFault } from './disk-faults.ts';
import type { EtcdTwin } from './etcd-twin.ts';
import type { Fleet } from './fleet.ts';
import type { OneNode } from './one-node.ts';

const longestDownMs = 4_000;
const restartedAfterMs = 1_000;
const longestCutMs = 6_000;
const longestSlowMs = 300;
const longestPauseMs = 6_000;
/** Longer than the lease for the attempts of a node. */
const longPauseMs = 40_000;
/** After a pause, a node needs this time to stop the attempts that should have ended. */
const wakingMs = 2_000;
const longestLeapMs = 8_000;
/** Longer than the lease of a leader. */
const longestEtcdFaultMs = 12_000;
const longestEtcdSlowMs = 600;

/** Connections to a node are closed if it has been silent for this long. */
const linkTimeoutMs = 3_000;

/** Upper limit for the batches of messages that a thread sends before it crashes. */
const mostPosts = 3;
const actors = ['membership', 'log', 'state', 'scheduler', 'dispatcher', 'executor', 'processor', 'api'] as const;

const faultNames = [
  'crashed',
  'machine crashed',
  'stopped',
  'disconnected',
  'disconnected for long',
  'receives nothing',
  'sends nothing',
  'partition',
  'broken link',
  'slow',
  'paused',
  'paused for long',
  'clock changed',
  'actor crashed',
  'actor paused',
  'disk lost',
] as const;
/** Faults of clusters whose log is in etcd. */
const etcdFaultNames = [
  'etcd slow',
  'etcd unresponsive',
  'etcd unreachable',
  'etcd unreachable for all',
  'etcd without quorum',
  'etcd full',
  'etcd compacted',
] as const;
/** Faults of the connections of outbound agents, and of the actors that only they need. */
const lineFaultNames = ['line reset', 'line dead', 'lines of a server reset', 'actor of a line failed'] as const;
const lineActors = ['transport', 'relay', 'hub'] as const;
const keeperFaultNames = ['handed over', 'keepers killed'] as const;
type KeeperFault = (typeof keeperFaultNames)[number];
type LineFault = (typeof lineFaultNames)[number];
type EtcdFault = (typeof etcdFaultNames)[number];
type NodeFault = (typeof faultNames)[number] | KeeperFault;
export type FleetFault = NodeFault | EtcdFault | LineFault;

export function drawOne<One>(random: Prng, among: readonly One[]): One {
  const drawn = among[random.below(among.length)];
  assert(drawn !== undefined, 'the list must not be empty');
  return drawn;
}

/** Simulates faults of the nodes in a cluster, and ends them. The leader is affected most often. */
export class FleetFaults {
  readonly counts = new Map<FleetFault, number>();
  readonly log: string[] = [];
  readonly #fleet: Fleet;
  readonly #random: Prng;
  #hasLostDisk = false;
  readonly #etcdMends = new Set<() => void>();
  readonly #pausedUntilMs = new Map<OneNode, number>();
  readonly #logHangsUntilMs = new Map<OneNode, number>();
  /** By how much each clock differs from its original setting. */
  readonly #leaps = new Map<OneNode, number>();

  constructor(fleet: Fleet, random: Prng) {
    this.#fleet = fleet;
    this.#random = random;
  }

  strike(): void {
    const under = this.#victim();
    const { etcd } = this.#fleet;
    if (etcd !== null && this.#random.below(3) === 0) {
      this.#strikeEtcd(etcd, under, drawOne(this.#random, etcdFaultNames));
      return;
    }
    if (this.#fleet.outbound.length > 0 && this.#random.below(3) === 0) {
      this.#strikeLine(drawOne(this.#random, lineFaultNames));
      return;
    }
    const isOfKeeper = this.#fleet.hasKeepers && this.#random.below(3) === 0;
    const fault = drawOne<NodeFault>(this.#random, isOfKeeper ? keeperFaultNames : faultNames);
    if (!under.node.running || this.#fleet.simulation.nowMs < (this.#pausedUntilMs.get(under) ?? 0)) return;
    this.#note(under, fault);
    this.#act(under, fault);
  }

  #note({ node }: OneNode, fault: FleetFault): void {
    this.counts.set(fault, (this.counts.get(fault) ?? 0) + 1);
    this.log.push(`${Math.round(this.#fleet.simulation.nowMs)} ${node.name} ${fault}`);
  }

  #strikeLine(fault: LineFault): void {
    const { outbound, all } = this.#fleet;
    const under = drawOne(this.#random, fault === 'actor of a line failed' ? all : outbound);
    if (!under.node.running || this.isPaused(under)) return;
    this.#note(under, fault);
    const line = under.host?.line;
    if (fault === 'actor of a line failed')
      this.#strikeActor(
        under,
        drawOne(this.#random, ['actor crashed', 'actor paused'] as const),
        lineActors.filter((actor) => under.node.runs(actor)),
      );
    else if (fault !== 'lines of a server reset') line?.break(fault === 'line reset');
    else for (const { host } of outbound) if (host?.line?.server === line?.server) host?.line?.break(true);
  }

  /** Simulates a fault of etcd, or between etcd and one or all servers. */
  #strikeEtcd(etcd: EtcdTwin, under: OneNode, fault: EtcdFault): void {
    this.#note(under, fault);
    const faults = etcd.faults(under.node.name);
    const later = (mend: () => void): void => void this.#etcdMends.add(this.#later(mend));
    switch (fault) {
      case 'etcd slow':
        faults.slownessMs = this.#random.below(longestEtcdSlowMs);
        later(() => {
          faults.slownessMs = 0;
        });
        return;
      case 'etcd unresponsive':
        faults.unansweredOneIn = 1 + this.#random.below(8);
        later(() => {
          faults.unansweredOneIn = 0;
        });
        return;
      case 'etcd unreachable':
      case 'etcd unreachable for all': {
        const servers = fault === 'etcd unreachable' ? [under] : this.#fleet.servers;
        const all = servers.map(({ node }) => etcd.faults(node.name));
        for (const each of all) each.isCutOff = true;
        later(() => {
          for (const each of all) each.isCutOff = false;
        });
        return;
      }
      case 'etcd without quorum':
        etcd.loseQuorum();
        later(() => etcd.regainQuorum());
        return;
      case 'etcd full':
        etcd.isFull = true;
        later(() => {
          etcd.isFull = false;
        });
        return;
      case 'etcd compacted':
        etcd.compact(etcd.revision - this.#random.below(3));
        return;
      default:
        assertNever(fault);
    }
  }

  /** Ends a fault after a random time. The returned function ends it immediately, if it hasn't ended yet. */
  #later(mend: () => void): () => void {
    let isOver = false;
    const once = (): void => {
      if (!isOver) mend();
      isOver = true;
    };
    this.#fleet.simulation.after(this.#random.below(longestEtcdFaultMs), once);
    return once;
  }

  isPaused(under: OneNode): boolean {
    return this.#fleet.simulation.nowMs < (this.#pausedUntilMs.get(under) ?? 0) + wakingMs;
  }

  /**
   * Returns the servers that consider themselves the leader. Paused servers are left out, because they can't know yet
   * that they were replaced.
   */
  leading(): readonly OneNode[] {
    const { nowMs } = this.#fleet.simulation;
    return this.#fleet.servers.filter((server) => {
      const hangs = nowMs < (this.#logHangsUntilMs.get(server) ?? 0) + wakingMs || this.isPaused(server);
      return server.node.running && !hangs && server.node.metrics.readGauges().get('raft_is_leader') === 1;
    });
  }

  /** Isolates or pauses one node while all others are healthy. */
  silence(under: OneNode, forMs: number): void {
    const isPaused = this.#random.below(2) === 0;
    const what = isPaused ? 'paused' : 'disconnected';
    this.log.push(`${Math.round(this.#fleet.simulation.nowMs)} ${under.node.name} ${what} alone`);
    const ways = this.#waysOf(under).flat();
    if (!isPaused) {
      this.#cut(ways, forMs);
      return;
    }
    this.#pause(under, forMs);
    // Messages that were already sent to the node wait for it. After the timeout, its connections are closed, and they
    // are restored when the node is awake again.
    this.#fleet.simulation.after(linkTimeoutMs, () => this.#cut(ways, forMs - linkTimeoutMs + 500));
  }

  /** Ends all faults. */
  end(): void {
    this.#fleet.simulation.network.mendAll();
    for (const mend of this.#etcdMends) mend();
    this.#etcdMends.clear();
    for (const [{ node }, byMs] of this.#leaps) node.jumpWallClock(-byMs);
    this.#leaps.clear();
    for (const { node } of this.#fleet.all) if (!node.running) node.start();
  }

  #victim(): OneNode {
    const leading = this.#fleet.servers.filter(({ node }) => node.metrics.readGauges().get('raft_is_leader') === 1);
    const isLeader = leading.length > 0 && this.#random.below(2) === 0;
    return drawOne(this.#random, isLeader ? leading : this.#fleet.all);
  }

  #act(under: OneNode, fault: NodeFault): void {
    const [from, to] = this.#waysOf(under);
    switch (fault) {
      case 'crashed':
      case 'machine crashed':
        if (fault === 'crashed') under.crash();
        else under.crashMachine();
        this.#startLater(under);
        return;
      case 'stopped':
        under.stop();
        this.#startLater(under);
        return;
      case 'handed over':
        under.handOver();
        this.#startLater(under);
        return;
      case 'keepers killed':
        under.keepers?.killAll();
        return;
      case 'disconnected':
        this.#cut([...from, ...to]);
        return;
      case 'disconnected for long':
        this.#cut([...from, ...to], longPauseMs);
        return;
      case 'receives nothing':
        this.#cut(to);
        return;
      case 'sends nothing':
        this.#cut(from);
        return;
      case 'partition':
        this.#split();
        return;
      case 'broken link':
        this.#cut(this.#random.below(2) === 0 ? from.slice(0, 1) : to.slice(-1));
        return;
      case 'slow':
        this.#slow([...from, ...to]);
        return;
      case 'paused':
        this.#pause(under, this.#random.below(longestPauseMs));
        return;
      case 'paused for long':
        if (this.#random.below(3) === 0) this.#pause(under, longPauseMs);
        return;
      case 'clock changed': {
        const byMs = this.#random.between(-longestLeapMs, longestLeapMs);
        this.#leaps.set(under, (this.#leaps.get(under) ?? 0) + byMs);
        under.node.jumpWallClock(byMs);
        return;
      }
      case 'actor crashed':
      case 'actor paused':
        this.#strikeActor(under, fault);
        return;
      case 'disk lost':
        this.#loseDisk(under);
        return;
      default:
        assertNever(fault);
    }
  }

  /** Returns the directions from this node to all others, and back. */
  #waysOf({ node }: OneNode): readonly [from: readonly Way[], to: readonly Way[]] {
    const others = this.#fleet.all.map((other) => other.node.name).filter((name) => name !== node.name);
    return [others.map((other): Way => [node.name, other]), others.map((other): Way => [other, node.name])];
  }

  #strikeActor(under: OneNode, fault: 'actor crashed' | 'actor paused', among: readonly string[] = actors): void {
    const { node } = under;
    if (among.length === 0) return;
    const actor = drawOne(this.#random, among);
    if (!node.runs(actor)) return;
    this.log.push(`  ${actor}`);
    // If an actor fails while the node is starting, the node stops, and its service manager starts it again.
    this.#startLater(under, restartedAfterMs);
    if (fault === 'actor paused') {
      const forMs = this.#random.below(longestPauseMs);
      if (actor === 'log') this.#logHangsUntilMs.set(under, this.#fleet.simulation.nowMs + forMs);
      if (actor === 'executor') this.#pausedUntilMs.set(under, this.#fleet.simulation.nowMs + forMs);
      node.hangActor(actor, forMs);
    } else if (this.#random.below(2) === 0) node.crashActor(actor, ourFault);
    else node.crashActorAfterPosts(actor, this.#random.below(mostPosts), ourFault);
  }

  /**
   * Only once and only for a server, because a second loss could destroy the last copy of something that a majority has
   * stored.
   */
  #loseDisk(under: OneNode): void {
    if (this.#hasLostDisk || !this.#fleet.servers.includes(under)) return;
    this.#hasLostDisk = true;
    under.crashMachine();
    const { onWritten } = under.node.disk;
    under.node.disk = new SimulatedDisk(this.#fleet.simulation, this.#random.fork('disk'));
    under.node.disk.onWritten = onWritten;
    this.#startLater(under);
  }

  #pause(under: OneNode, forMs: number): void {
    this.#pausedUntilMs.set(under, this.#fleet.simulation.nowMs + forMs);
    under.node.freeze(forMs);
  }

  /** Starts a node again after it has ended. A stopping node first waits for its attempts. */
  #startLater({ node }: OneNode, afterMs = this.#random.below(longestDownMs)): void {
    const { starts } = node;
    const start = (): void => {
      if (node.starts !== starts) return;
      if (node.running) this.#fleet.simulation.after(500, start);
      else node.start();
    };
    this.#fleet.simulation.after(afterMs, start);
  }

  #split(): void {
    const [one, other]: [string[], string[]] = [[], []];
    for (const { node } of this.#fleet.all) (this.#random.below(2) === 0 ? one : other).push(node.name);
    this.#cut(
      one.flatMap((a) =>
        other.flatMap((b): Way[] => [
          [a, b],
          [b, a],
        ]),
      ),
    );
  }

  #cut(ways: readonly Way[], forMs = this.#random.below(longestCutMs)): void {
    const { simulation } = this.#fleet;
    for (const [from, to] of ways) simulation.network.cut(from, to);
    simulation.after(forMs, () => {
      for (const [from, to] of ways) simulation.network.mend(from, to);
    });
  }

  #slow(ways: readonly Way[]): void {
    const { simulation } = this.#fleet;
    const byMs = this.#random.below(longestSlowMs);
    for (const [from, to] of ways) simulation.network.slow(from, to, byMs);
    simulation.after(this.#random.below(longestCutMs), () => {
      for (const [from, to] of ways) simulation.network.slow(from, to, 0);
    });
  }
}

type Way = readonly [from: string, to: string];
