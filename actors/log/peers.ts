import type { Server, VoterId } from '../../src/common/servers.ts';
import { type LogIndex, monoMs, type NodeName } from '../../src/common/units.ts';
import { type Context, localRef, type Ref } from '../../src/runtime/types.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { UntaggedRule } from '../../src/state/settings/records.ts';
import type { StoreWrite } from '../../src/store/port.ts';
import type { Member, MembershipCommand } from '../membership/protocol.ts';
import type { TransportCommand } from '../transport/protocol.ts';
import { ClusterBootstrap } from './bootstrap.ts';
import { type BootstrapOffer, clusterIdOf, initialUntaggedRule } from './core/bootstrap.ts';
import { clusterProblem } from './core/cluster-problems.ts';
import type { MembershipChange } from './core/configuration.ts';
import type { Leadership, Membership } from './core/io.ts';
import type { RaftCore } from './core/raft.ts';
import { nextLevelChange, nextMembershipChange } from './core/server-checks.ts';
import type { RaftMessage } from './core/types.ts';
import type { Proposal } from './proposals.ts';
import type { LeadershipEvent, LogCommand, LogMessage, SnapshotQuestion } from './protocol.ts';
import type { LogIdentity } from './records.ts';
import { Servers } from './servers.ts';

/**
 * Announces this log's identity to other servers through the `membership` actor. This has to be repeated when that
 * actor restarts.
 */
export function announceStore<Message>(
  context: Pick<Context<Message>, 'send'>,
  storeId: VoterId,
  clusterId: string | null,
): void {
  context.send(localRef<MembershipCommand>('membership'), { type: 'announceStore', storeId, clusterId, commandLevel });
}

type LeadershipSource = Pick<RaftCore, 'leadership' | 'lastIndex' | 'commitIndex'> & { readonly isOldCopy?: boolean };

/** Information about the cluster that a `LeadershipEvent` contains in addition to the leadership. */
interface ClusterFacts {
  nameOf(id: VoterId): NodeName | null;
  clusterId(): string | null;
  /** The newest command level (version of the commands in the log) that all servers support. */
  commonLevel(): number;
  hasOneServer?(): boolean;
}

/**
 * Notifies the actors of this node when the leader changes, or when the newest command level that all servers support
 * changes.
 */
export class LeadershipPublisher {
  readonly #context: Pick<Context<never>, 'send' | 'log' | 'gauge'>;
  readonly #facts: ClusterFacts;
  readonly #subscribers = new Map<string, Ref<LeadershipEvent>>();
  #published: LeadershipEvent | null = null;

  constructor(context: Pick<Context<never>, 'send' | 'log' | 'gauge'>, facts: ClusterFacts) {
    this.#context = context;
    this.#facts = facts;
  }

  subscribe(subscriber: Ref<LeadershipEvent>, core: LeadershipSource): void {
    this.#subscribers.set(subscriber.actor, subscriber);
    this.#context.send(subscriber, this.#event(core.leadership, core));
  }

  leadershipChanged(leadership: Leadership, core: LeadershipSource): void {
    const event = this.#event(leadership, core);
    const { term, leader, isLeader } = event;
    this.#context.log.info(isLeader ? 'this node is now the leader' : 'the leader has changed', { term, leader });
    this.#context.gauge('raft_term', term);
    this.#context.gauge('raft_is_leader', isLeader ? 1 : 0);
    this.#publish(event);
  }

  /**
   * Must be called when the known servers have changed, because this may change the leader's name, or the newest
   * command level that all servers support.
   */
  refresh(core: LeadershipSource): void {
    const event = this.#event(core.leadership, core);
    const known = this.#published;
    const hasOtherServers = event.commandLevel !== known?.commandLevel || event.isOnlyServer !== known?.isOnlyServer;
    if (event.leader !== (known?.leader ?? null) || hasOtherServers) this.#publish(event);
  }

  #publish(event: LeadershipEvent): void {
    this.#published = event;
    for (const watcher of this.#subscribers.values()) this.#context.send(watcher, event);
  }

  #event({ term, leader, isLeader, barrier }: Leadership, core: LeadershipSource): LeadershipEvent {
    const name = leader === null ? null : this.#facts.nameOf(leader);
    // Without a leader, this server doesn't know whether it lacks changes that readers have already seen on other
    // servers. A server with an empty log counts as up to date nevertheless.
    const isKnown = leader !== null || core.lastIndex === 0;
    const readableFrom = isLeader ? barrier : isKnown ? core.commitIndex : null;
    const clusterId = this.#facts.clusterId();
    const level = this.#facts.commonLevel();
    const untagged =
      clusterId !== null && initialUntaggedRule(clusterId) === 'one' ? ({ untagged: 'one' } as const) : {};
    const cluster = clusterId === null ? {} : { clusterId };
    const copy = core.isOldCopy === true ? { isOldCopy: true } : {};
    return {
      type: 'leadership',
      term,
      leader: name,
      isLeader,
      barrier,
      readableFrom,
      ...(level < commandLevel ? { commandLevel: level } : {}),
      ...copy,
      ...(isLeader && this.#facts.hasOneServer?.() === true ? { isOnlyServer: true } : {}),
      ...untagged,
      ...cluster,
    };
  }
}

interface ClusterPeersOptions {
  readonly nodeName: NodeName;
  readonly region: string;
  readonly expect: number;
  readonly joins: boolean;
  readonly untagged?: UntaggedRule;
  readonly identity: LogIdentity;
  readonly offer: BootstrapOffer | null;
  readonly drawId: () => string;
}

interface ClusterPeersPorts {
  write(record: StoreWrite, written: () => void): void;
  /** Called when this server has joined a cluster. */
  settled(): void;
  /** Passes a change of the members to Raft, after the current Raft step. */
  change(change: MembershipChange): void;
  /** The servers of the cluster, as the log lists them. */
  servers(): readonly Server[];
  /** Sends a message without the `transport` actor. Returns false if there is no connection for that. */
  sendDirectly(node: NodeName, message: Extract<LogMessage, { type: 'raft' }>): boolean;
}

/**
 * If a server has addresses to join, it waits this long after it has discovered the first other node. By then it knows
 * whether there is a cluster, so it doesn't found a second one.
 */
const DISCOVERY_MS = 3_000;
type PeersCommand = Extract<LogCommand, { type: 'members' | 'founding' | 'invitation' | 'watchLeadership' }>;

/**
 * Interval at which a server without a cluster contacts other servers, and at which a leader checks whether new servers
 * have caught up.
 */
const RECONCILE_MS = 500;

/**
 * Delay before a problem is logged. Servers that start together need this time to find each other and form a cluster.
 */
const PATIENCE_MS = 5_000;
const REMIND_MS = 600_000;

/** Replaces the start of an id with the current time, so that later ids of the same server are greater. */
const laterId = (nowMs: number, id: string): string => nowMs.toString(16).padStart(12, '0') + id.slice(12);

/** Manages the other servers of the cluster: who they are, how they join, and the messages to them. */
export class ClusterPeers {
  static readonly timer = 'peers';
  readonly servers: Servers;
  readonly leadershipPublisher: LeadershipPublisher;
  readonly #context: Context<LogCommand>;
  readonly #nodeName: NodeName;
  readonly #change: ClusterPeersPorts['change'];
  readonly #sendDirectly: ClusterPeersPorts['sendDirectly'];
  readonly #bootstrap: ClusterBootstrap;
  /** True if this server first looks for other servers before it creates a cluster alone. */
  #joins: boolean;
  #firstSeenAtMs: number | null = null;
  #problem: string | null = null;
  #warnAtMs: number;

  constructor(context: Context<LogCommand>, options: ClusterPeersOptions, ports: ClusterPeersPorts) {
    this.#context = context;
    this.#warnAtMs = context.monoNow() + PATIENCE_MS;
    this.#nodeName = options.nodeName;
    this.#change = ports.change;
    this.#sendDirectly = ports.sendDirectly;
    // Servers that create a cluster together agree on a single one.
    // But a server that founds a cluster alone could do so next to an existing one. So it first looks for other
    // servers.
    this.#joins = options.joins && options.expect === 1;
    const drawId = (): string => clusterIdOf(laterId(context.wallNow(), options.drawId()), options.untagged ?? 'all');
    this.#bootstrap = new ClusterBootstrap(
      { ...options, drawId },
      {
        write: ports.write,
        send: (to, message) => this.send(to, message),
        settled: () => {
          context.log.info('this server has joined a cluster', { cluster: this.#bootstrap.clusterId });
          ports.settled();
          this.#announce();
        },
      },
    );
    this.servers = new Servers(options.region, options.identity.storeId, options.nodeName);
    this.leadershipPublisher = new LeadershipPublisher(context, {
      nameOf: (id) => this.servers.nameOf(id),
      clusterId: () => this.#bootstrap.clusterId,
      hasOneServer: () => ports.servers().length === 1,
      commonLevel: () => this.servers.commonLevel(ports.servers()),
    });
  }

  #announce(): void {
    const { storeId, cluster } = this.identity;
    announceStore(this.#context, storeId, cluster?.clusterId ?? null);
  }

  get identity(): LogIdentity {
    return this.#bootstrap.identity;
  }

  /**
   * Handles changes of the member list, subscriptions to the leadership, and messages with which servers create a
   * cluster or join one.
   */
  receive(message: PeersCommand, core: RaftCore): void {
    if (message.type === 'members') {
      if (message.joinsItself === true) this.#joins = false;
      this.changed(message.members, core);
    } else if (message.type === 'founding') this.#bootstrap.receive(message);
    else if (message.type === 'invitation') this.#bootstrap.acceptInvitation(message.clusterId);
    else this.leadershipPublisher.subscribe(message.watcher, core);
  }

  /** The server from which a snapshot can be fetched: the leader, or any other server if this one leads. */
  findSnapshotSource(core: RaftCore): Ref<SnapshotQuestion> | null {
    const { leader, isLeader } = core.leadership;
    const other = this.servers.live.find(({ storeId }) => storeId !== leader)?.node ?? null;
    const node = isLeader ? other : this.leaderNode(core);
    return node === null ? null : { actor: 'state', node };
  }

  peerStarted(actor: string): void {
    const watcher = this.#context.self;
    if (actor === 'transport') this.#context.send(localRef<TransportCommand>(actor), { type: 'watchLinks', watcher });
    if (actor !== 'membership') return;
    this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher });
    this.#announce();
  }

  changed(members: readonly Member[], core: RaftCore): void {
    this.servers.update(members);
    this.leadershipPublisher.refresh(core);
    this.reconcile(core);
  }

  /**
   * If this server has no cluster, tries to found one. If it leads a cluster, invites servers without one, and updates
   * the log's list of servers.
   */
  reconcile(core: RaftCore): void {
    const { clusterId } = this.#bootstrap;
    this.#warnOfProblem(core, clusterId);
    if (clusterId === null) {
      if (!this.#joins || this.#isWithoutCluster()) this.#bootstrap.serversChanged(this.servers.live);
      this.#context.arm(ClusterPeers.timer, monoMs(this.#context.monoNow() + RECONCILE_MS));
    } else if (core.leadership.isLeader) {
      const withoutCluster = this.servers.live.filter((server) => server.clusterId === null);
      for (const { storeId } of withoutCluster) this.send(storeId, { type: 'invitation', clusterId });
      // An invitation may be lost, for example if the invited server has only just started. So it is repeated.
      if (withoutCluster.length > 0)
        this.#context.arm(ClusterPeers.timer, monoMs(this.#context.monoNow() + RECONCILE_MS));
      this.#reconcileServers(core, clusterId);
    }
  }

  /** Logs a problem of the cluster once, and again if it changes or persists. */
  #warnOfProblem(core: RaftCore, clusterId: string | null): void {
    const now = this.#context.monoNow();
    const { servers } = core.membership;
    const { present, unreachable } = this.servers;
    const own = clusterId === null ? null : { clusterId, servers };
    const problem = clusterProblem(own, present, this.#joins ? unreachable : []);
    if (problem !== this.#problem) {
      this.#problem = problem;
      this.#warnAtMs = now + PATIENCE_MS;
    }
    if (problem === null) return;
    if (now >= this.#warnAtMs) {
      this.#warnAtMs = now + REMIND_MS;
      this.#context.log.warn(problem);
    }
    this.#context.arm(ClusterPeers.timer, monoMs(this.#warnAtMs));
  }

  /**
   * Brings the log's list of servers in line with the servers that `membership` reports, one change at a time. A
   * cluster with a single server needs no change, unless its log still contains a command level from when there were
   * several servers.
   */
  #reconcileServers(core: RaftCore, clusterId: string): void {
    const { servers } = core.membership;
    const seen = this.servers.serversOfCluster(clusterId);
    if (servers.length === 1 && seen.length === 1 && servers[0]?.level === undefined) return;
    const change =
      nextMembershipChange(servers, core.followers, seen) ?? nextLevelChange(servers, (id) => this.servers.levelOf(id));
    if (change !== null) this.#change(change);
    const isUnderWay = change !== null || servers.some((server) => !server.votes);
    if (isUnderWay) this.#context.arm(ClusterPeers.timer, monoMs(this.#context.monoNow() + RECONCILE_MS));
  }

  /** Called when the members of the cluster have changed. Another change may be necessary. */
  membershipChanged({ isCommitted, servers }: Membership, core: RaftCore): void {
    this.leadershipPublisher.refresh(core);
    if (!isCommitted) return;
    const namesOf = (votes: boolean): string[] =>
      servers
        .filter((each) => each.votes === votes)
        .map(({ name, id }) => name || id)
        .sort();
    this.#context.log.info('the servers of the cluster have changed', {
      voters: namesOf(true).join(' '),
      learners: namesOf(false).join(' '),
    });
    this.#context.gauge('raft_voters', namesOf(true).length);
    this.reconcile(core);
  }

  /** Called on a server whose disk lacks entries that it had acknowledged, and on its leader. Both log a warning. */
  entriesForgotten(server: VoterId, acknowledged: LogIndex): void {
    this.#context.log.warn(
      'the disk of a server was restored to an older state: sending it the missing entries again',
      {
        server: this.servers.nameOf(server) ?? server,
        acknowledged,
      },
    );
  }

  /**
   * Whether this server knows that there is no cluster which it could join. The other nodes may all be agents. They also
   * know the servers of a cluster that is down at the moment.
   */
  #isWithoutCluster(): boolean {
    const now = this.#context.monoNow();
    if (this.servers.knowsOthers) this.#firstSeenAtMs ??= now;
    const isSure = this.#firstSeenAtMs !== null && now >= this.#firstSeenAtMs + DISCOVERY_MS;
    return isSure && this.servers.unreachable.length === 0;
  }

  /**
   * Whether a Raft message is for the current identity of this server. If a server has lost its disk, it has a new
   * identity, but still receives messages for the old one.
   */
  isForUs({ clusterId, message }: Extract<LogMessage, { type: 'raft' }>): boolean {
    const isOurs = clusterId === this.#bootstrap.clusterId && message.to === this.identity.storeId;
    return isOurs && this.#bootstrap.isSettled;
  }

  /** Returns the node of the leader. Null if there is no leader or its node isn't known. */
  leaderNode(core: RaftCore): NodeName | null {
    const { leader } = core.leadership;
    return leader === null ? null : this.servers.nameOf(leader);
  }

  /**
   * Forwards a client's change to the leader. Returns false if no other node leads, or if the change must not be
   * forwarded.
   */
  forward(proposal: Proposal, core: RaftCore): boolean {
    const node = this.leaderNode(core);
    if (proposal.mayForward !== true || node === null || node === this.#nodeName) return false;
    this.#context.send({ actor: 'log', node }, { ...proposal, mayForward: false });
    return true;
  }

  /** Whether all servers that will receive the entry can read it, as far as their versions are known. */
  canAllServersRead({ level = 1 }: Proposal, core: RaftCore): boolean {
    return this.servers.commonLevel(core.membership.servers) >= level;
  }

  sendRaft(message: RaftMessage): void {
    const { clusterId } = this.#bootstrap;
    if (clusterId !== null) this.send(message.to, { type: 'raft', clusterId, message });
  }

  send(to: VoterId, message: LogMessage): void {
    const node = this.servers.nameOf(to);
    if (node === null || (message.type === 'raft' && this.#sendDirectly(node, message))) return;
    this.#context.send({ actor: 'log', node }, message);
  }
}
