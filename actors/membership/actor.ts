import { assert, assertNever } from '../../src/common/assert.ts';
import { describeOldRelease, hasOldRelease } from '../../src/common/old-releases.ts';
import type { StringMap } from '../../src/common/string-map.ts';
import { epoch, type MonoMs, monoMs, type NodeName } from '../../src/common/units.ts';
import { httpLimits } from '../../src/http/limits.ts';
import { listenAdvice } from '../../src/platform/listen-errors.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import {
  type Actor,
  type ActorDefinition,
  type AskOutcome,
  type Context,
  localRef,
  type Ref,
  type ReplyToken,
} from '../../src/runtime/types.ts';
import { type ClusterKey, Keyring } from '../../src/security/keyring.ts';
import {
  crontabsTag,
  diskFullTag,
  endDateTags,
  httpConnectionsTag,
  inboundUrlTag,
  isShortLivedNode,
  kubernetesTag,
  maxExecutionsTag,
  type OwnTag,
  onlyTag,
  riskyFolderTag,
  secretKeysTag,
  sharedSettingsTag,
  shortLivedTag,
  silentKeeperTag,
  stoppingTag,
  uploadErrorTag,
} from '../../src/state/nodes/targets.ts';
import type { ExecutorCommand, RunningCount } from '../executor/protocol.ts';
import type { LogCommand, RemovalReply } from '../log/protocol.ts';
import type { TransportCommand } from '../transport/protocol.ts';
import { ClusterKeys } from './cluster-keys.ts';
import { findFormerAgents, type SavedMembers } from './core/former-agents.ts';
import { isLive, isRemoved, type MemberState } from './core/member-table.ts';
import type { ProfileName } from './core/profile.ts';
import type { Endpoint, NodeDetails } from './core/types.ts';
import { Gossip } from './gossip.ts';
import { type JoinConfig, Joiner } from './joiner.ts';
import type { GossipNetworks, KnownMembers } from './network.ts';
import { OutboundMembers } from './outbound-members.ts';
import type {
  LeaveReply,
  Member,
  MemberRemoval,
  MemberStatus,
  MembersEvent,
  MembershipCommand,
  OutboundUpdate,
  StayReply,
} from './protocol.ts';

const limits = {
  /**
   * Number of members whose addresses a node saves for its next start. The node can join again if one of them responds.
   */
  rememberedMembers: 32,
  /**
   * In clusters with more members than this, subscribers receive at most one notification about membership changes per
   * `membersChangedEveryMs`.
   */
  smallClusterMembers: 32,
  membersChangedEveryMs: 250,
  /** The interval is at least this long per member, because subscribers go through all of them for each notification. */
  changedEveryMsPerMember: 0.4,
  /** The same if outbound agents have only moved to other servers, as hundreds do when one fails. Only users need that. */
  movedEveryMsPerMember: 10,
} as const;

type Refusal = Extract<LeaveReply, { type: 'refused' }>['reason'];

const ANSWER_MS = 5_000;
/**
 * Maximum number of attempts to remove this server from the Raft cluster. The cluster refuses this during an election,
 * and while another server is being added or removed.
 */
const MAX_TRIES = 20;

/** Removes this server from the Raft cluster. Calls `done` with the reason for a refusal, or null on success. */
export function relinquishVote<Message>(
  context: Pick<Context<Message>, 'ask'>,
  /** Calls the given function after a short pause. */
  later: (turn: () => void) => void,
  members: readonly Member[],
  self: NodeName,
  done: (refusal: Refusal | null) => void,
): void {
  const own = members.find(({ name }) => name === self);
  const isServer = ({ tags }: Member): boolean => tags.server === 'true' && tags.region === own?.tags.region;
  const others = members.filter((member) => member.name !== self && member.status !== 'left' && isServer(member));
  if (own === undefined || own.storeId === null || !isServer(own) || others.length === 0) {
    done(null);
    return;
  }
  const request = { type: 'removeServer', id: own.storeId, epoch: own.epoch } as const;
  const attempt = (triesLeft: number): void => {
    context.ask(localRef<LogCommand>('log'), request, ANSWER_MS, (outcome: AskOutcome<RemovalReply>) => {
      if (!outcome.ok) done('not_leader');
      else if (outcome.reply.type === 'accepted' || outcome.reply.reason === 'not_a_member') done(null);
      else if (outcome.reply.reason === 'no_majority') done('no_majority');
      else if (triesLeft > 0) later(() => attempt(triesLeft - 1));
      else done('not_leader');
    });
  };
  attempt(MAX_TRIES);
}

export function memberOf(state: MemberState): Member {
  const { name, address, port, details } = state.announcement;
  const { tags, epoch: nodeEpoch, storeId, clusterId, commandLevel } = details;
  return {
    name,
    address,
    port,
    tags,
    status: statusOf(state),
    epoch: nodeEpoch,
    storeId,
    clusterId,
    commandLevel,
    ...(hasLeft(state) ? { hasLeft: true } : {}),
  };
}

const hasLeft = ({ announcement: { stage }, health }: MemberState): boolean =>
  stage === 'left' || (stage === 'leaving' && health === 'failed');

function statusOf(state: MemberState): MemberStatus {
  const { stage, details } = state.announcement;
  if (hasLeft(state)) return 'left';
  // After a shutdown, an agent counts as left. A server counts as failed, because it still has a vote in Raft.
  if (stage === 'stopped') return details.tags.server === 'true' ? 'failed' : 'left';
  if (state.health === 'failed' && isShortLivedNode(details.tags)) return 'left';
  if (state.health === 'failed' || hasOldRelease(state.announcement.details.tags)) return 'failed';
  // A shutdown is no `Stage`, because the node must still count as failed if it is killed before it has stopped.
  return stage === 'alive' && details.tags[stoppingTag] === 'true' ? 'leaving' : stage;
}

const isServer = ({ announcement }: MemberState): boolean => announcement.details.tags.server === 'true';

/** Addresses of the other nodes, without those that have left. Nodes that haven't failed come first. */
function endpointsOf(members: readonly MemberState[], self: NodeName): readonly Endpoint[] {
  return members
    .filter(({ announcement: { name, stage } }) => name !== self && stage !== 'left')
    .sort((a, b) => Number(b.health !== 'failed') - Number(a.health !== 'failed'))
    .map(({ announcement: { address, port } }) => ({ address, port }));
}

/** The settings that a node publishes in its tags. */
interface OwnTagsConfig {
  /** Address and port at which other nodes reach this node's transport. */
  readonly rpcAddress: string;
  readonly rpcPort: number;
  readonly datacenter: string;
  readonly region: string;
  readonly version: string;
  readonly server: boolean;
  /** Number of servers that must be present to form a new cluster. 0 if the node joins an existing one. */
  readonly expect: number;
  /** Maximum number of concurrent attempts. 0: unlimited. */
  readonly maxExecutions: number;
  readonly httpConnectionsPerHost?: number;
  /** Whether the node runs `kubernetes` jobs. With `only`, it runs no others. Default: `off`. */
  readonly kubernetes?: 'off' | 'on' | 'only';
  /** Whether admins may manage the crontabs of this host. Default: false. */
  readonly managesCrontabs?: boolean;
  /** Whether this agent owes nothing while it is away. Default: false. */
  readonly isShortLived?: boolean;
  readonly riskyJobDirectory?: string | null;
  /** Describes the settings that must be the same on all servers. Absent on agents. */
  readonly sharedSettings?: string;
  /** Where outbound agents reach this server. Absent or empty if they can't. */
  readonly inboundUrl?: string;
}

/** Manages the tags of this node. Some of them change while the node runs. */
class Tags {
  /** If the user has set a tag with the same name as one of these, the user's tag is ignored. */
  readonly #own: Map<OwnTag, string>;
  #user: StringMap;

  /** `startedAt`: Unix time in seconds. */
  constructor(user: StringMap, config: OwnTagsConfig, startedAt: number) {
    const host = config.rpcAddress.includes(':') ? `[${config.rpcAddress}]` : config.rpcAddress;
    this.#user = user;
    this.#own = new Map([
      ['dc', config.datacenter],
      ['region', config.region],
      ['version', config.version],
      ['rpc_addr', `${host}:${config.rpcPort}`],
      ['port', String(config.rpcPort)],
      ['carillon_started', String(startedAt)],
    ]);
    if (config.server) this.#own.set('server', 'true');
    if (config.sharedSettings !== undefined) this.#own.set(sharedSettingsTag, config.sharedSettings);
    if (config.inboundUrl) this.#own.set(inboundUrlTag, config.inboundUrl);
    if (config.expect !== 0) this.#own.set('expect', String(config.expect));
    if (config.maxExecutions !== 0) this.#own.set(maxExecutionsTag, String(config.maxExecutions));
    const { httpConnectionsPerHost: connections = httpLimits.httpConnectionsPerHost } = config;
    if (connections !== httpLimits.httpConnectionsPerHost) this.#own.set(httpConnectionsTag, String(connections));
    if (config.kubernetes === 'on' || config.kubernetes === 'only') this.#own.set(kubernetesTag, 'on');
    if (config.kubernetes === 'only') this.#own.set(onlyTag, kubernetesTag);
    if (config.managesCrontabs === true) this.#own.set(crontabsTag, 'on');
    if (config.isShortLived === true) this.#own.set(shortLivedTag, 'true');
    if (config.riskyJobDirectory) this.#own.set(riskyFolderTag, config.riskyJobDirectory);
  }

  /** All tags of this node, sorted by key as in Dkron. */
  get all(): StringMap {
    const tags = new Map([['role', 'dkron'], ...Object.entries(this.#user), ...this.#own]);
    return Object.fromEntries([...tags].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  ofUser(tags: StringMap): StringMap {
    this.#user = tags;
    return this.all;
  }

  with(tag: OwnTag, value: string): StringMap {
    this.#own.set(tag, value);
    return this.all;
  }

  without(tag: OwnTag): StringMap {
    this.#own.delete(tag);
    return this.all;
  }
}

const statusMessages: Readonly<Record<MemberStatus, string>> = {
  none: 'discovered a node',
  alive: 'a node has joined',
  leaving: 'a node is leaving',
  left: 'a node has left',
  failed: 'a node has failed',
};

/** Logs when nodes join, fail and leave. */
class StatusLog {
  readonly #context: Pick<Context<never>, 'log' | 'gauge'>;
  readonly #self: NodeName;
  readonly #statuses = new Map<NodeName, MemberStatus>();

  constructor(context: Pick<Context<never>, 'log' | 'gauge'>, self: NodeName) {
    this.#context = context;
    this.#self = self;
  }

  heard(members: readonly Member[]): void {
    for (const member of members) {
      const { name, status, address } = member;
      if (this.#statuses.get(name) === status) continue;
      const isBack = this.#statuses.has(name) && status === 'alive';
      this.#statuses.set(name, status);
      if (name === this.#self) continue;
      const objection = describeOldRelease(member);
      if (objection !== null) this.#context.log.warn('a node was refused', { node: name, address, reason: objection });
      const message = isBack ? 'a failed node is back' : statusMessages[status];
      this.#context.log.info(message, { node: name, address });
    }
    this.#context.gauge('members_alive', members.filter(({ status }) => status === 'alive').length);
  }
}

export interface MembershipConfig extends OwnTagsConfig {
  readonly nodeName: NodeName;
  /** Address and port at which other nodes gossip with this one. */
  readonly address: string;
  readonly gossipPort: number;
  /**
   * The newest log commands that this server understands, as a number. 0 for an agent. The node announces this number
   * as soon as it starts, because servers of older releases refuse changes until they know it.
   */
  readonly commandLevel: number;
  /** Tags set by the user. */
  readonly tags: StringMap;
  /** The settings for gossip. Absent if this node runs alone and opens no port for other nodes. */
  readonly gossip?: GossipConfig;
}

export interface GossipConfig {
  /** Where the node listens. An empty host stands for all interfaces. */
  readonly bind: { readonly host: string; readonly port: number };
  readonly profile: ProfileName;
  /** Failed nodes are removed from the member list after this time. */
  readonly forgetFailedMs: number;
  readonly join: JoinConfig;
}

interface PersistentKeyring {
  readonly keyring: Keyring;
  /** Stores the encryption keys for the next start of the node. Throws if that fails. */
  save(keys: readonly ClusterKey[]): void;
}

export interface MembershipPorts {
  readonly networks?: GossipNetworks;
  readonly known?: KnownMembers;
  readonly keys?: PersistentKeyring;
}

type Subscription = Extract<MembershipCommand, { type: 'watchMembers' }>;

const NOTIFY = 'notify subscribers';
const LATER = 'later';
const DRAIN = 'drain';
/** Interval at which a leaving node checks whether its attempts have ended. */
const DRAIN_LOOK_MS = 500;
const IDLE_ANSWER_MS = 10_000;
const LATER_MS = 200;
const REMEMBER = 'remember the others';
const REMEMBER_AFTER_MS = 1_000;
const FIND_SERVERS = 'find servers';
const FIND_SERVERS_EVERY_MS = 5_000;

/** Maintains the list of cluster members and their tags, which the nodes exchange by gossip. */
class MembershipActor implements Actor<MembershipCommand> {
  readonly #context: Context<MembershipCommand>;
  readonly #config: MembershipConfig;
  readonly #gossip: Gossip;
  readonly #tags: Tags;
  readonly #joiner: Joiner | null = null;
  readonly #subscribers = new Map<string, Subscription>();
  readonly #outbound = new OutboundMembers();
  #hasGossipChanged = false;
  #hasOutboundChanged = false;
  readonly #statuses: StatusLog;
  readonly #known: KnownMembers | null;
  readonly #keyring: Keyring;
  readonly #keys: ClusterKeys;
  #remembered = '';
  #notifiedAt = Number.NEGATIVE_INFINITY;
  #hasTried = false;
  #isReady = false;
  #whenSpread: (() => void) | null = null;
  #whenLater: () => void = () => undefined;
  #isStopping = false;
  /** Set while this node is leaving and waits for its attempts to end: the time when it began to wait. */
  #drainsSinceMs: MonoMs | null = null;
  #isWithoutServer = false;

  constructor(context: Context<MembershipCommand>, config: MembershipConfig, ports: MembershipPorts) {
    this.#context = context;
    this.#config = config;
    this.#statuses = new StatusLog(context, config.nodeName);
    this.#known = ports.known ?? null;
    this.#keyring = ports.keys?.keyring ?? new Keyring([]);
    this.#keys = new ClusterKeys(config.nodeName, {
      keyring: this.#keyring,
      changed: (keys) => {
        ports.keys?.save(keys);
        this.#sendKeys();
      },
      others: () => this.#liveOthers(),
      failed: () => this.#members().flatMap(({ name, status }) => (status === 'failed' ? [name] : [])),
      ask: (at, question, done) => this.#gossip.askForKeys(at, question, done),
    });
    const { nodeName: name, address, gossipPort: port, gossip } = config;
    this.#tags = new Tags(config.tags, config, Math.floor(context.wallNow() / 1_000));
    const { commandLevel } = config;
    const details = { tags: this.#tags.all, epoch: epoch(0), storeId: null, clusterId: null, commandLevel };
    this.#gossip = new Gossip(
      context,
      {
        self: { name, address, port, stage: 'alive', details },
        profile: gossip?.profile ?? 'lan',
        forgetFailedMs: gossip?.forgetFailedMs ?? 0,
      },
      {
        changed: () => this.#changed(true),
        nameTaken: (by) => this.#nameTaken(by),
        spread: () => this.#spread(),
        answerKeyQuestion: (question) => this.#keys.answer(question),
      },
    );
    if (gossip === undefined || ports.networks === undefined) {
      this.#tried();
      return;
    }
    const gaveUp = (reason: string): void => context.stopNode(1, reason);
    const events = { tried: () => this.#tried(), foundItself: () => this.#changed(true), gaveUp };
    const remembered = this.#known?.read() ?? [];
    this.#joiner = new Joiner(context, gossip.join, remembered, this.#gossip, events);
    this.#open(gossip, ports.networks);
  }

  receive(message: MembershipCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'listMembers':
        if (reply !== null) this.#context.reply(reply, this.#members());
        return;
      case 'watchMembers':
        this.#subscribers.set(`${message.watcher.node ?? ''}/${message.watcher.actor}`, message);
        this.#notify(message.watcher, this.#members(), message.withOutbound && this.#outbound.all());
        return;
      case 'outboundChanged':
        this.#hasOutboundChanged = this.#outbound.change(message) || this.#hasOutboundChanged;
        this.#changed(false);
        return;
      case 'announceEpoch':
        this.#announce({ epoch: message.epoch });
        return;
      case 'announceStore': {
        const { storeId, clusterId, commandLevel } = message;
        this.#announce({ storeId, clusterId, commandLevel });
        return;
      }
      case 'replaceUserTags':
        if (message.sharedSettings !== undefined) this.#tags.with(sharedSettingsTag, message.sharedSettings);
        if (message.inboundUrl === '') this.#tags.without(inboundUrlTag);
        else if (message.inboundUrl !== undefined) this.#tags.with(inboundUrlTag, message.inboundUrl);
        this.#announce({ tags: this.#tags.ofUser(message.tags) });
        return;
      case 'announceStop':
        this.#announce({ tags: this.#tags.with(stoppingTag, 'true') });
        return;
      case 'announceCertificate':
        this.#announce({ tags: this.#tags.with('cert_until', message.until) });
        return;
      case 'announceEndDate':
        this.#announceUnlessEmpty(endDateTags[message.of], message.date);
        return;
      case 'announceSecretKeys':
        this.#announce({ tags: this.#tags.with(secretKeysTag, message.ids.join(',')) });
        return;
      case 'announceFullDisk':
        this.#announceUnlessEmpty(diskFullTag, String(message.sinceMs ?? ''));
        return;
      case 'announceUploadError':
        this.#announceUnlessEmpty(uploadErrorTag, message.reason);
        return;
      case 'announceSilentKeepers':
        this.#announceUnlessEmpty(silentKeeperTag, message.pids[0] ?? '');
        return;
      case 'changeKeys':
        this.#keys.change(message.change, (report) => {
          if (reply !== null) this.#context.reply(reply, report);
        });
        return;
      case 'leave':
        this.#leave(reply);
        return;
      case 'stay':
        this.#stay(reply);
        return;
      case 'removeMember': {
        const answer: MemberRemoval = { isRemoved: this.#gossip.remove(message.node) };
        if (reply !== null) this.#context.reply(reply, answer);
        return;
      }
      default:
        assertNever(message);
    }
  }

  peerStarted(actor: string): void {
    if (actor === 'transport') this.#sendKeys();
  }

  timer(key: string): void {
    if (key === NOTIFY) this.#notifyAll();
    else if (key === LATER) this.#whenLater();
    else if (key === DRAIN) this.#stopWhenIdle();
    else if (key === REMEMBER) this.#remember(this.#others());
    else if (key === FIND_SERVERS) this.#findServers();
    else if (this.#joiner?.timer(key) !== true) this.#gossip.timer();
    this.#becomeReady();
  }

  /** Announces that the node stops. Otherwise, the other nodes would have to detect it as a failure. */
  stop(done: () => void): void {
    this.#isStopping = true;
    const isStaying = this.#gossip.core.self.stage !== 'leaving';
    // Other nodes don't probe a stopped node. So it stores their addresses, and contacts them after its restart.
    if (isStaying) this.#remember(this.#others());
    this.#whenSpread = () => {
      this.#gossip.close();
      done();
    };
    this.#gossip.announce({ stage: isStaying ? 'stopped' : 'left' });
  }

  check(): void {
    const { epoch: nodeEpoch } = this.#gossip.core.self.details;
    assert(nodeEpoch >= 0 && Number.isInteger(nodeEpoch), 'the epoch must be a non-negative integer');
  }

  #open(gossip: GossipConfig, networks: GossipNetworks): void {
    networks.open(gossip.bind, this.#gossip, (network) =>
      this.#context.enter(() => {
        if (!(network instanceof Error)) {
          this.#gossip.opened(network);
          this.#joiner?.begin();
        } else {
          const way = listenAdvice(network.message, { host: '--bind-addr', port: '--bind-addr' });
          this.#context.stopNode(exitCodes.gossipAddress, `can't listen for other nodes: ${network.message}; ${way}`);
        }
      }),
    );
  }

  #tried(): void {
    if (!this.#hasTried) this.#addFormerAgents();
    this.#hasTried = true;
    this.#becomeReady();
  }

  #addFormerAgents(): void {
    const saved = this.#config.server ? this.#known?.readList() : null;
    if (saved == null) return;
    const known = this.#gossip.core.knownNodes(this.#context.monoNow());
    const agents = findFormerAgents(saved, known, this.#context.wallNow());
    if (agents.length > 0) this.#gossip.merge(agents);
  }

  /** This actor is ready when its first attempt to join has ended and no other node has the same name. */
  #becomeReady(): void {
    if (this.#isReady || !this.#hasTried || this.#gossip.core.hasNameConflict) return;
    this.#isReady = true;
    this.#context.ready();
  }

  #announce(fields: Partial<NodeDetails>): void {
    const { details } = this.#gossip.core.self;
    const next = { ...details, ...fields };
    // Unchanged details are not announced, because each announcement is sent to the whole cluster.
    if (JSON.stringify(next) !== JSON.stringify(details)) this.#gossip.announce({ details: next });
  }

  #announceUnlessEmpty(tag: OwnTag, value: string): void {
    this.#announce({ tags: value === '' ? this.#tags.without(tag) : this.#tags.with(tag, value) });
  }

  #nameTaken({ address, port }: Endpoint): void {
    const { nodeName } = this.#config;
    const message = `another running node of the cluster has the name ${nodeName}, at ${address}:${port}: give this node a unique name with --node-name`;
    this.#context.stopNode(exitCodes.nameTaken, message);
  }

  /** Leaves the cluster. The leader sends no new attempts, and the node stops when the running ones have ended. */
  #leave(reply: ReplyToken | null): void {
    const answer = (given: LeaveReply): void => {
      if (reply !== null) this.#context.reply(reply, given);
    };
    const leaves = (): LeaveReply => {
      const isSelf = ({ name }: Member): boolean => name === this.#config.nodeName;
      return {
        type: 'leaves',
        members: this.#members().map((each) => (isSelf(each) ? { ...each, status: 'left' } : each)),
      };
    };
    if (this.#gossip.core.self.stage !== 'alive') {
      answer(leaves());
      return;
    }
    this.#gossip.announce({ stage: 'leaving' });
    const later = (turn: () => void): void => this.#later(turn);
    relinquishVote(this.#context, later, this.#members(), this.#config.nodeName, (refusal) => {
      if (refusal === null) {
        this.#remember([]);
        answer(leaves());
        this.#drainsSinceMs = this.#context.monoNow();
        // A server can't cancel leaving, because it has just lost its vote in the Raft cluster. To return, it must be
        // restarted and join the cluster again.
        if (this.#gossip.core.self.details.tags.server === 'true') this.#stopNode();
        else this.#stopWhenIdle();
      } else {
        this.#gossip.announce({ stage: 'alive' });
        answer({ type: 'refused', reason: refusal });
      }
    });
  }

  #stopNode(): void {
    this.#drainsSinceMs = null;
    this.#context.stopNode(0, 'this node is leaving the cluster');
  }

  /** Stops the node when its attempts have ended. Until then, leaving can be cancelled. */
  #stopWhenIdle(): void {
    const executor = localRef<ExecutorCommand>('executor');
    this.#context.ask(executor, { type: 'countRunning' }, IDLE_ANSWER_MS, (outcome: AskOutcome<RunningCount>) => {
      const sinceMs = this.#drainsSinceMs;
      if (sinceMs === null) return;
      if (!outcome.ok || outcome.reply.running === 0) {
        this.#stopNode();
        return;
      }
      if (this.#context.monoNow() - sinceMs < outcome.reply.drainMs) {
        this.#context.arm(DRAIN, monoMs(this.#context.monoNow() + DRAIN_LOOK_MS));
        return;
      }
      this.#context.send(executor, { type: 'windDown', hurries: true });
      this.#stopNode();
    });
  }

  #stay(reply: ReplyToken | null): void {
    const stays = this.#drainsSinceMs !== null;
    this.#drainsSinceMs = null;
    this.#context.disarm(DRAIN);
    if (stays) this.#gossip.announce({ stage: 'alive' });
    const answer: StayReply = { stays };
    if (reply !== null) this.#context.reply(reply, answer);
  }

  #later(turn: () => void): void {
    this.#whenLater = turn;
    this.#context.arm(LATER, monoMs(this.#context.monoNow() + LATER_MS));
  }

  #spread(): void {
    const then = this.#whenSpread;
    this.#whenSpread = null;
    then?.();
  }

  #members(): readonly Member[] {
    return this.#gossip.core
      .members()
      .filter((state) => !isRemoved(state))
      .map(memberOf)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Subscribers go through the whole member list. So in a large cluster, several changes are reported together. */
  #changed(isOfGossip: boolean): void {
    this.#hasGossipChanged ||= isOfGossip;
    const count = this.#gossip.core.members().length + (isOfGossip ? 0 : this.#outbound.size);
    const perMemberMs = this.#hasOutboundChanged ? limits.changedEveryMsPerMember : limits.movedEveryMsPerMember;
    const everyMs = this.#hasGossipChanged ? 0 : count * perMemberMs;
    const atMs = monoMs(this.#notifiedAt + Math.max(everyMs, limits.membersChangedEveryMs));
    if (count <= limits.smallClusterMembers || this.#context.monoNow() >= atMs) this.#notifyAll();
    else this.#context.arm(NOTIFY, atMs);
  }

  #notifyAll(): void {
    if (this.#isStopping) return;
    this.#notifiedAt = this.#context.monoNow();
    this.#context.disarm(NOTIFY);
    this.#hasOutboundChanged = false;
    const members = this.#members();
    const outbound = this.#outbound.takeUpdate();
    this.#statuses.heard(this.#outbound.addTo(members));
    for (const { watcher, withOutbound } of this.#subscribers.values())
      if (withOutbound || this.#hasGossipChanged) this.#notify(watcher, members, withOutbound && outbound);
    if (!this.#hasGossipChanged) return;
    this.#hasGossipChanged = false;
    if (this.#joiner !== null) this.#watchServers();
    const isStaying = this.#gossip.core.self.stage === 'alive';
    if (isStaying && this.#known !== null) this.#context.arm(REMEMBER, monoMs(this.#notifiedAt + REMEMBER_AFTER_MS));
  }

  #watchServers(): void {
    const isWithoutServer = !this.#gossip.core.members().some((state) => isServer(state) && isLive(state));
    if (isWithoutServer === this.#isWithoutServer) return;
    this.#isWithoutServer = isWithoutServer;
    if (isWithoutServer) this.#context.arm(FIND_SERVERS, monoMs(this.#context.monoNow() + FIND_SERVERS_EVERY_MS));
    else this.#context.disarm(FIND_SERVERS);
  }

  #findServers(): void {
    this.#joiner?.findServers(endpointsOf(this.#gossip.core.members().filter(isServer), this.#config.nodeName));
    this.#context.arm(FIND_SERVERS, monoMs(this.#context.monoNow() + FIND_SERVERS_EVERY_MS));
  }

  /** Sends the encryption keys to `transport`, which uses them for the connections to other nodes. */
  #sendKeys(): void {
    const keys = this.#keyring.ordered;
    if (keys.length > 0) this.#context.send(localRef<TransportCommand>('transport'), { type: 'useKeys', keys });
  }

  #liveOthers(): readonly { readonly name: NodeName; readonly at: Endpoint }[] {
    const others = this.#gossip.core.members().filter(isLive);
    return others
      .filter(({ announcement }) => announcement.name !== this.#config.nodeName)
      .map(({ announcement: { name, address, port } }) => ({ name, at: { address, port } }));
  }

  #others(): readonly Endpoint[] {
    return endpointsOf(this.#gossip.core.members(), this.#config.nodeName).slice(0, limits.rememberedMembers);
  }

  #remember(others: readonly Endpoint[]): void {
    const text = JSON.stringify(others);
    if (this.#known === null) return;
    try {
      if (text !== this.#remembered) this.#known.write(others);
      this.#remembered = text;
      // Before the first attempt to join has ended, the list lacks the former agents.
      if (this.#config.server && this.#hasTried) this.#known.writeList(this.#listToSave());
    } catch (error) {
      this.#context.log.debug("the list of other nodes can't be saved", { error: String(error) });
    }
  }

  #listToSave(): SavedMembers {
    const { core } = this.#gossip;
    const nodes = core.self.stage === 'leaving' ? [] : core.knownNodes(this.#context.monoNow());
    return { savedAtMs: this.#context.wallNow(), nodes };
  }

  #notify(watcher: Ref<MembersEvent>, members: readonly Member[], outbound: OutboundUpdate | undefined): void {
    const joinsItself = this.#joiner?.hasFoundItself === true;
    this.#context.send(watcher, {
      type: 'members',
      members,
      ...(outbound && { outbound }),
      ...(joinsItself && { joinsItself }),
    });
  }
}

export const definition: ActorDefinition<MembershipCommand, MembershipConfig, MembershipPorts> = {
  mailbox: { capacity: 4_096, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new MembershipActor(context, config, ports),
};
