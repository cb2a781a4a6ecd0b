import { createHash } from 'node:crypto';
import { assertNever } from '../../src/common/assert.ts';
import { type VoterId, voterId } from '../../src/common/servers.ts';
import { logIndex, type MonoMs, monoMs, type NodeName, nodeName } from '../../src/common/units.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { type Actor, type AskOutcome, type Context, localRef, type ReplyToken } from '../../src/runtime/types.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { MembershipCommand } from '../membership/protocol.ts';
import type { TransportCommand } from '../transport/protocol.ts';
import { clusterIdOf } from './core/bootstrap.ts';
import { logLimits } from './core/limits.ts';
import { EtcdCore } from './etcd/core.ts';
import type { EtcdEffect, EtcdInput } from './etcd/io.ts';
import type { Etcd } from './etcd/port.ts';
import { decodeHead, etcdKeys, type LeaderRecord } from './etcd/records.ts';
import { SnapshotCopy } from './etcd/snapshot-copy.ts';
import { SnapshotKeeper } from './etcd/snapshots.ts';
import { SpaceMonitor } from './etcd/space-monitor.ts';
import { Feed, SnapshotRequests } from './feed.ts';
import type { LogConfig } from './log-store.ts';
import { announceStore, LeadershipPublisher } from './peers.ts';
import { type Proposal, Proposals } from './proposals.ts';
import type { ClockReply, LogCommand, LogRefusal, ReadIndexReply, RemovalReply, ServersReply } from './protocol.ts';
import { randomId } from './records.ts';
import { ClockMonitor } from './server-admin.ts';
import { Servers } from './servers.ts';

const limits = {
  /** Time without contact to the leader, in seconds, after which another server may become leader. */
  etcdLeaseSeconds: 5,
} as const;

const TIMER = 'etcd';
/**
 * After a server has given up its leadership, because it stops or its clock is wrong, it doesn't try to lead for this
 * time, so that another server can.
 */
const LEADERSHIP_ABSTENTION_MS = 5_000;
/**
 * How long to wait after the link to the leader breaks, before asking the leader whether it is alive. If only the
 * connection was interrupted, it is usually restored by then.
 */
const RELINK_MS = 300;
const ALIVE_MS = 500;
const LEASES_APART_MS = 60_000;

const exitCodeOf = {
  rolledBack: exitCodes.logRolledBack,
  foreign: exitCodes.logRolledBack,
  damaged: exitCodes.logDamaged,
} as const;

const wayOn = {
  rolledBack:
    "To continue without these entries, run 'carillon recover --rejoin' on this server, which sets its state aside. To keep them, restore a newer copy of etcd",
  foreign:
    "Check --etcd-endpoints, --etcd-prefix and --data-dir. To set the state of this server aside, run 'carillon recover --rejoin'",
  damaged: 'Restore a snapshot of etcd, or start with a new --etcd-prefix and restore a backup of Carillon',
} as const;

/**
 * With a log in etcd, the disk of a server has no identity. The name of the node identifies the server, even if its
 * disk was replaced.
 */
const idOf = (name: NodeName): VoterId => voterId(createHash('sha256').update(name).digest('hex').slice(0, 32));

type WatchContext = Pick<Context<LogCommand>, 'ask' | 'arm' | 'monoNow' | 'log'>;

/**
 * Ends the lease of a leader whose process has died, so that another server can lead long before the lease expires in
 * etcd. If the link to the leader breaks, this server first asks the leader whether it is alive. A live leader that
 * only this server can't reach would lose its lease, too. So this server ends at most one lease per minute.
 */
class LeaderFailureDetector {
  static readonly timer = 'leader';
  readonly #context: WatchContext;
  readonly #etcd: Etcd;
  readonly #leader: () => LeaderRecord | null;
  #endsNoneBefore: MonoMs = monoMs(0);

  constructor(context: WatchContext, etcd: Etcd, leader: () => LeaderRecord | null) {
    this.#context = context;
    this.#etcd = etcd;
    this.#leader = leader;
  }

  linkLost(node: NodeName): void {
    if (this.#leader()?.name !== node) return;
    this.#context.arm(LeaderFailureDetector.timer, monoMs(this.#context.monoNow() + RELINK_MS));
  }

  timerFired(): void {
    const leader = this.#leader();
    if (leader === null || this.#context.monoNow() < this.#endsNoneBefore) return;
    const log = { actor: 'log', node: leader.name };
    this.#context.ask(log, { type: 'readClock' }, ALIVE_MS, (outcome: AskOutcome<ClockReply>) => {
      if (outcome.ok || this.#leader()?.lease !== leader.lease) return;
      this.#endsNoneBefore = monoMs(this.#context.monoNow() + LEASES_APART_MS);
      this.#context.log.warn('the leader does not respond: electing another server', { leader: leader.name });
      this.#etcd.revokeLease(leader.lease, () => undefined);
    });
  }
}

/**
 * Handles requests for the read index. A state that has applied all entries up to this index is up to date. Every
 * server can read the index from etcd, so requests don't have to go through the leader.
 */
class ReadIndexQueue {
  readonly #context: Pick<Context<LogCommand>, 'reply' | 'enter'>;
  readonly #etcd: Etcd;
  #waiting: ReplyToken[] = [];
  #isBusy = false;

  constructor(context: Pick<Context<LogCommand>, 'reply' | 'enter'>, etcd: Etcd) {
    this.#context = context;
    this.#etcd = etcd;
  }

  ask(token: ReplyToken): void {
    if (this.#waiting.length < logLimits.pendingReads) this.#waiting.push(token);
    else this.#context.reply(token, { type: 'refused', reason: 'overloaded' } satisfies ReadIndexReply);
    this.#next();
  }

  /**
   * Serves all waiting requests with one read. Requests that arrive during a read have to wait for the next one,
   * because the current read may miss entries that were committed just before these requests.
   */
  #next(): void {
    if (this.#isBusy || this.#waiting.length === 0) return;
    const asked = this.#waiting.splice(0);
    this.#isBusy = true;
    this.#etcd.read({ from: etcdKeys.head, to: `${etcdKeys.head}\0` }, (outcome) =>
      this.#context.enter(() => {
        this.#isBusy = false;
        const record = outcome.type === 'done' ? outcome.reply.records[0] : undefined;
        const reply: ReadIndexReply =
          record === undefined
            ? { type: 'refused', reason: 'not_leader' }
            : { type: 'index', index: decodeHead(record, '').index };
        for (const token of asked) this.#context.reply(token, reply);
        this.#next();
      }),
    );
  }
}

/**
 * The log in etcd: performs the effects of the core, batches proposals, and sends committed entries to the `state`
 * actor.
 */
export class EtcdLogActor implements Actor<LogCommand> {
  readonly #context: Context<LogCommand>;
  readonly #config: LogConfig;
  readonly #etcd: Etcd;
  readonly #id: VoterId;
  readonly #core: EtcdCore;
  /**
   * The servers according to `membership`, and which commands they can read. Unlike the list in etcd, this one includes
   * stopped servers.
   */
  readonly #members: Servers;
  readonly #leadershipPublisher: LeadershipPublisher;
  readonly #clocks: ClockMonitor;
  readonly #reads: ReadIndexQueue;
  readonly #leaderWatch: LeaderFailureDetector;
  readonly #snapshots: SnapshotRequests;
  readonly #keeper: SnapshotKeeper;
  readonly #space: SpaceMonitor;
  readonly #proposals = new Proposals();
  #feed: Feed | null = null;
  #watch: { close(): void } | null = null;
  /** True if this node is about to stop, so another server should lead. */
  #isLeaving = false;
  /** Set when the node stops. The actor then ignores all messages. */
  #isHalted = false;

  constructor(context: Context<LogCommand>, config: LogConfig, etcd: Etcd) {
    this.#context = context;
    this.#config = config;
    this.#etcd = etcd;
    this.#id = idOf(config.nodeName);
    this.#core = new EtcdCore({
      id: this.#id,
      name: config.nodeName,
      region: config.region,
      level: commandLevel,
      leaseSeconds: limits.etcdLeaseSeconds * config.raftMultiplier,
      newClusterId: clusterIdOf(
        randomId((bound) => context.random.below(bound)),
        config.untagged ?? 'all',
      ),
    });
    const nameOf = (id: VoterId): NodeName | null => this.#nameOf(id);
    this.#members = new Servers(config.region, this.#id, config.nodeName);
    this.#leadershipPublisher = new LeadershipPublisher(context, {
      nameOf,
      clusterId: () => this.#core.clusterId,
      commonLevel: () => this.#commonLevel(),
    });
    this.#clocks = new ClockMonitor(context, {
      self: this.#id,
      nameOf,
      isLeader: () => this.#core.leadership.isLeader,
      voters: () => this.#core.servers.map(({ id }) => id),
      transferLeadership: () => this.#step({ type: 'resign', forMs: LEADERSHIP_ABSTENTION_MS }),
    });
    this.#reads = new ReadIndexQueue(context, etcd);
    this.#leaderWatch = new LeaderFailureDetector(context, etcd, () =>
      this.#core.ownLeaderRecord === null ? this.#core.leader : null,
    );
    this.#snapshots = new SnapshotRequests(context);
    this.#keeper = new SnapshotKeeper(context, etcd, config.retention.compactedBytes);
    this.#space = new SpaceMonitor(context, etcd, () => this.#core.leadership.isLeader);
    this.#step({ type: 'tick' });
    this.endOfBatch();
  }

  peerStarted(actor: string): void {
    const watcher = this.#context.self;
    if (actor === 'transport') this.#context.send(localRef<TransportCommand>(actor), { type: 'watchLinks', watcher });
    if (actor !== 'membership') return;
    this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher });
    announceStore(this.#context, this.#id, this.#core.clusterId);
  }

  receive(message: LogCommand, reply: ReplyToken | null): void {
    if (this.#isHalted) return;
    switch (message.type) {
      case 'propose':
        this.#propose(message);
        return;
      case 'follow':
        this.#feed = new Feed(message.follower, message.after);
        this.#step({ type: 'follow', after: message.after, mark: message.mark ?? null });
        return;
      case 'applied':
        this.#feed?.applied(message.index);
        this.#step({ type: 'applied', index: message.index });
        return;
      case 'readIndex':
        if (reply !== null) this.#reads.ask(reply);
        return;
      case 'watchLeadership':
        this.#leadershipPublisher.subscribe(message.watcher, this.#core);
        return;
      case 'raiseTerm':
        if (message.term <= this.#core.leadership.term + logLimits.termsAhead) this.#step(message);
        return;
      case 'handOver':
        this.#isLeaving = true;
        return;
      case 'placeSnapshot':
        if (reply !== null)
          this.#context.reply(reply, { index: message.index, term: this.#core.leadership.term, servers: [] });
        return;
      case 'adoptSnapshot':
        this.#feed = null;
        this.#step({ type: 'unfollow' });
        this.#snapshots.arrived(reply);
        this.#snapshots.answered({ type: 'snapshotAdopted', index: message.snapshot.index });
        return;
      case 'openSnapshot':
      case 'readSnapshot':
        this.#keeper.stored.receive(message, reply);
        return;
      case 'listServers':
      case 'removeServer':
      case 'readClock':
        if (reply !== null) this.#context.reply(reply, this.#answer(message));
        return;
      case 'linkLost':
        this.#leaderWatch.linkLost(message.node);
        return;
      case 'members':
        this.#members.update(message.members);
        return;
      // With etcd, a server only tries to lead when its state has received all entries.
      case 'abstain':
      case 'snapshotProgress':
      case 'linkUp':
      case 'directPeers':
      case 'socketDiverted':
      case 'raft':
      case 'founding':
      case 'invitation':
        return;
      default:
        assertNever(message);
    }
  }

  timer(key: string): void {
    if (this.#isHalted) return;
    if (key === TIMER) this.#step({ type: 'tick' });
    else if (key === LeaderFailureDetector.timer) this.#leaderWatch.timerFired();
    else if (key === SpaceMonitor.timer) this.#space.timerFired();
    else if (key === SnapshotCopy.timer) this.#keeper.timerFired();
    else this.#clocks.compareAll();
  }

  endOfBatch(): void {
    if (this.#isHalted) return;
    this.#leadershipPublisher.refresh(this.#core);
    const proposals = this.#proposals.takeBatches().flat();
    if (proposals.length > 0) this.#step({ type: 'propose', proposals });
    this.#pump();
    const { ownLeaderRecord, head, servers } = this.#core;
    if (ownLeaderRecord !== null && head !== null) this.#keeper.advance(ownLeaderRecord, head);
    else if (head !== null && this.#core.leader === null && this.#core.isWriteRefused)
      this.#keeper.advanceWithoutLeader();
    // If all other servers are behind or stopping, this one continues to lead until its running jobs have ended.
    const isReplaced =
      this.#isLeaving &&
      servers.some(({ id, behind }) => id !== this.#id && behind === 0 && !this.#members.isStopping(id));
    if (ownLeaderRecord !== null && isReplaced) this.#step({ type: 'resign', forMs: LEADERSHIP_ABSTENTION_MS });
    this.#context.arm(TIMER, this.#core.nextDeadline(this.#context.monoNow()));
  }

  /** Ends this server's lease in etcd, so that another server can lead immediately. */
  stop(done: () => void): void {
    this.#isHalted = true;
    this.#context.gauge('raft_is_leader', 0);
    const { lease } = this.#core;
    const end = (): void => {
      this.#etcd.close();
      done();
    };
    if (lease === null) end();
    else this.#etcd.revokeLease(lease, () => this.#context.enter(end));
  }

  #propose(message: Proposal): void {
    const { leader } = this.#core.leadership;
    const node = leader === null ? null : this.#nameOf(leader);
    if (message.entry.length > logLimits.bytesPerAppend) this.#refuse(message, 'too_large');
    else if (this.#commonLevel() < (message.level ?? 1)) this.#refuse(message, 'servers_too_old');
    else if (message.mayForward === true && node !== null && node !== this.#config.nodeName) {
      this.#context.send({ actor: 'log', node }, { ...message, mayForward: false });
    } else this.#proposals.gather(message);
  }

  /**
   * The newest command level (version of the commands in the log) that all servers support. Failed servers are
   * included, because they may return.
   */
  #commonLevel(): number {
    return this.#members.commonLevel([...this.#core.servers, ...this.#members.failed]);
  }

  #refuse({ sequence, refusals }: Proposal, reason: LogRefusal['reason']): void {
    this.#context.count(`log_refused_${reason}`);
    this.#context.send(refusals, { type: 'proposalRefused', sequence, reason });
  }

  #step(input: EtcdInput): void {
    const out: EtcdEffect[] = [];
    const { monoNow, wallNow } = this.#context;
    this.#core.step(input, { monoMs: monoNow(), wallMs: wallNow() }, out);
    for (const effect of out) this.#perform(effect);
  }

  /** Handles a response from etcd. */
  #answered(input: EtcdInput): void {
    this.#context.enter(() => {
      if (!this.#isHalted) this.#step(input);
    });
  }

  #perform(effect: EtcdEffect): void {
    switch (effect.type) {
      case 'write':
        this.#etcd.transact(effect.transaction, (outcome) =>
          this.#answered({ type: 'written', of: effect.of, outcome }),
        );
        return;
      case 'read':
        this.#etcd.read(effect.range, (outcome) => this.#answered({ type: 'read', of: effect.of, outcome }));
        return;
      case 'watch':
        this.#beginWatch(effect.revision);
        return;
      case 'grant':
        this.#etcd.grantLease(effect.ttlSeconds, (outcome) => this.#answered({ type: 'granted', outcome }));
        return;
      case 'renew': {
        const { lease, askedAt } = effect;
        this.#etcd.renewLease(lease, (outcome) => this.#answered({ type: 'renewed', askedAt, outcome }));
        return;
      }
      case 'leadership':
        this.#leadershipPublisher.leadershipChanged(effect, this.#core);
        if (effect.isLeader) this.#clocks.compareAll();
        return;
      case 'refused':
        for (const proposal of effect.proposals) this.#refuseOne(proposal, effect.reason);
        return;
      case 'belongs':
        this.#context.log.info('joined the cluster whose log is in etcd', { cluster: effect.clusterId });
        announceStore(this.#context, this.#id, effect.clusterId);
        return;
      case 'snapshotNeeded':
        this.#snapshots.needed(localRef('log'));
        return;
      case 'trouble':
        if (effect.reason === null) this.#context.log.info('etcd accepts requests again');
        else
          this.#context.log.error('etcd does not respond: nothing can be changed until it does', {
            reason: effect.reason,
          });
        return;
      case 'stop':
        this.#isHalted = true;
        this.#context.stopNode(exitCodeOf[effect.why], `${effect.message}. ${wayOn[effect.why]}`);
        return;
      default:
        assertNever(effect);
    }
  }

  #refuseOne(proposal: Proposal, reason: LogRefusal['reason']): void {
    // If another leader's entries have replaced the proposal, only proposers on this node are notified. Proposers on
    // other nodes repeat it to the next leader anyway.
    if (reason !== 'superseded' || proposal.refusals.node === null) this.#refuse(proposal, reason);
  }

  #beginWatch(revision: number): void {
    this.#watch?.close();
    const watch = this.#etcd.watch({ from: etcdKeys.entries, to: etcdKeys.previousSnapshots, revision }, (event) =>
      this.#context.enter(() => {
        if (!this.#isHalted && this.#watch === watch) this.#step({ type: 'watched', event });
      }),
    );
    this.#watch = watch;
  }

  /**
   * Sends committed entries to the `state` actor. Stops when too many of the sent entries have not been applied yet.
   */
  #pump(): void {
    const feed = this.#feed;
    if (feed === null) return;
    for (const event of feed.take(this.#core, this.#context.monoNow(), () => null)) {
      this.#context.send(feed.follower, event);
      const last = event.entries.at(-1);
      if (last !== undefined) this.#step({ type: 'sent', to: last.index });
    }
    this.#context.gauge('log_commit_index', this.#core.commitIndex);
  }

  #answer(question: Extract<LogCommand, { type: 'listServers' | 'removeServer' | 'readClock' }>) {
    if (question.type === 'readClock') return { wallMs: this.#context.wallNow() } satisfies ClockReply;
    return question.type === 'listServers' ? this.#servers() : this.#remove(question.id);
  }

  /**
   * Handles a request to remove a server. Nothing has to be deleted in etcd, because the record of a stopped server
   * disappears with its lease, and a live server would register again. If a server requests its own removal, it is
   * about to stop, and hands over its leadership first.
   */
  #remove(id: VoterId): RemovalReply {
    if (!this.#core.servers.some((server) => server.id === id)) return { type: 'refused', reason: 'not_a_member' };
    if (id !== this.#id) return { type: 'accepted' };
    this.#isLeaving = true;
    return this.#core.leadership.isLeader ? { type: 'refused', reason: 'change_in_progress' } : { type: 'accepted' };
  }

  #servers(): ServersReply {
    const { clusterId, leadership, commitIndex, servers } = this.#core;
    const { term, leader } = leadership;
    const rows = servers.map(({ id, name, behind }) => {
      return { id, name, votes: true, match: logIndex(commitIndex - behind), silentMs: null };
    });
    return { clusterId, term, leader, commit: commitIndex, servers: rows };
  }

  #nameOf(id: VoterId): NodeName | null {
    const name = this.#core.nameOf(id);
    return name === null ? null : nodeName(name);
  }
}
