import type { NodeName, WallMs } from '../../../src/common/units.ts';
import type { Timers } from '../../../src/runtime/callback-timers.ts';
import { type AskOutcome, type Context, localRef, type Ref, type Replies } from '../../../src/runtime/types.ts';
import { readSealingKeyId, type SecretKeys } from '../../../src/security/secret-keys.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { withAllowLists } from '../../../src/state/nodes/allow-lists.ts';
import type { Cordon } from '../../../src/state/nodes/records.ts';
import { isShortLivedNode } from '../../../src/state/nodes/targets.ts';
import type { ClusterSituation } from '../../../src/state/runs/waiting/held-runs.ts';
import { hasSecretKey } from '../../../src/state/secrets/stored-secrets.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';
import type { DispatcherCommand } from '../../dispatcher/protocol.ts';
import type { LeadershipEvent } from '../../log/protocol.ts';
import type { Member, MemberStatus, MembersEvent, MembershipCommand } from '../../membership/protocol.ts';

export interface ClusterMember
  extends Pick<Member, 'name' | 'address' | 'port' | 'tags' | 'status' | 'hasLeft' | 'isLongAway' | 'hasDied'> {
  readonly storeId?: Member['storeId'];
  /** Set if the node may not start new attempts. */
  readonly cordon?: Cordon;
}

/** Whether jobs for all matching nodes have a part for this one. */
export const isExpected = ({ status, tags, hasLeft, isLongAway }: ClusterMember): boolean =>
  isShortLivedNode(tags) ? status === 'alive' : hasLeft !== true || isLongAway === true;

/** The information that this node has about the cluster. Reading it doesn't send any request. */
export interface ClusterView extends ClusterSituation {
  members(): readonly ClusterMember[];
  /** The members in the region of this server. Jobs only run on these nodes. */
  regionMembers(): readonly ClusterMember[];
  /** When the node changed to its current status, according to this server's clock. Null if that isn't known. */
  statusSince(node: NodeName): WallMs | null;
  /** The ID of the cluster. Null if this server doesn't belong to one yet. */
  id(): string | null;
  /** Where jobs without tags run if nobody has changed that setting. */
  defaultUntagged(): UntaggedRule;
  isLeader(): boolean;
  /** True if this server can read its state, knows a leader, and has caught up with that leader. */
  isReady(): boolean;
  /** Running servers that don't have this key for secrets. Each server announces to the others which keys it has. */
  serversWithoutKey(id: string): readonly NodeName[];
  /** Whether most servers have this key for secrets. */
  hasKeyMajority(id: string): boolean;
  /** True if there is a leader, but this server has not caught up with any leader since it started. */
  isBehind(): boolean;
}

type MemberEvent = 'join' | 'leave' | 'failed' | 'update' | 'reap';

/** Compares two member lists. Returns the differences as events with the names that Dkron uses. */
function memberEvents(before: readonly ClusterMember[], after: readonly ClusterMember[]): readonly MemberEvent[] {
  const known = new Map(before.map((member) => [member.name, member]));
  const events: MemberEvent[] = [];
  for (const member of after) {
    const last = known.get(member.name);
    known.delete(member.name);
    if (last === member) continue;
    if (last === undefined || last.status !== member.status) {
      if (member.status === 'alive') events.push('join');
      else if (member.status === 'failed') events.push('failed');
      else if (member.status === 'left') events.push('leave');
    } else if (JSON.stringify(last.tags) !== JSON.stringify(member.tags)) events.push('update');
  }
  return [...events, ...[...known].map(() => 'reap' as const)];
}

type ClusterContext = Pick<Context<never>, 'wallNow' | 'count' | 'log'>;
type WhenConsistent = (done: (isReached: boolean) => void) => void;

/** What this node knows about the cluster from the latest messages of the `log` and `membership` actors. */
export class KnownCluster implements ClusterView {
  readonly #context: ClusterContext;
  readonly #region: string;
  #members: MembersEvent['members'] = [];
  readonly #state: Pick<StateReads, 'list'>;
  /** The members with their cordons and lists. Null if they have to be read again. */
  #shown: readonly ClusterMember[] | null = null;
  #ofRegion: { readonly among: readonly ClusterMember[]; readonly found: readonly ClusterMember[] } | null = null;
  readonly #changes = new Map<NodeName, { readonly status: MemberStatus; readonly atMs: WallMs }>();
  #leader: NodeName | null = null;
  #isLeader = false;
  #leaderlessSinceMs: WallMs | null;
  #untagged: UntaggedRule = 'all';
  #id: string | null = null;
  #isStateReadable = false;
  readonly #whenConsistent: WhenConsistent;
  #isCatchingUp = false;
  /**
   * Whether this server has caught up with the leader since it started. Never becomes false again, because a server
   * that has caught up once is never far behind.
   */
  #hasCaughtUp = false;

  constructor(
    context: ClusterContext,
    region: string,
    state: Pick<StateReads, 'list'>,
    whenConsistent: WhenConsistent,
  ) {
    this.#state = state;
    this.#context = context;
    this.#region = region;
    this.#leaderlessSinceMs = context.wallNow();
    this.#whenConsistent = whenConsistent;
  }

  update(event: LeadershipEvent | MembersEvent): void {
    if (event.type === 'members') {
      for (const what of memberEvents(this.#members, event.members)) {
        this.#context.count(`member_events_total{event="${what}"}`);
      }
      this.#members = event.members;
      this.#shown = null;
      this.#noteChanges();
    } else {
      this.#leader = event.leader;
      this.#leaderlessSinceMs = event.leader === null ? (this.#leaderlessSinceMs ?? this.#context.wallNow()) : null;
      this.#isLeader = event.isLeader;
      this.#untagged = event.untagged ?? 'all';
      this.#id = event.clusterId ?? null;
      this.#catchUp();
    }
  }

  #catchUp(): void {
    if (this.#isCatchingUp || !this.isBehind()) return;
    this.#isCatchingUp = true;
    this.#whenConsistent((isReached) => {
      this.#isCatchingUp = false;
      this.#hasCaughtUp = isReached;
      if (isReached) this.#context.log.info('ready: caught up with the cluster');
      else this.#catchUp();
    });
  }

  #noteChanges(): void {
    const names = new Set(this.#members.map(({ name }) => name));
    for (const name of this.#changes.keys()) if (!names.has(name)) this.#changes.delete(name);
    for (const { name, status } of this.#members) {
      if (this.#changes.get(name)?.status !== status)
        this.#changes.set(name, { status, atMs: this.#context.wallNow() });
    }
  }

  statusSince(node: NodeName): WallMs | null {
    return this.#changes.get(node)?.atMs ?? null;
  }

  /** Called when the state can be read, and after each change. */
  stateChanged(): void {
    this.#isStateReadable = true;
    this.#shown = null;
  }

  members(): readonly ClusterMember[] {
    this.#shown ??= this.#withCordons();
    return this.#shown;
  }

  #withCordons(): readonly ClusterMember[] {
    if (!this.#isStateReadable) return this.#members;
    const members = withAllowLists(this.#members, this.#state.list('allowLists'));
    const cordons = new Map(this.#state.list('cordons').map((one) => [one.node, one]));
    if (cordons.size === 0) return members;
    return members.map((member) => {
      const cordon = cordons.get(member.name);
      return cordon === undefined ? member : { ...member, cordon };
    });
  }

  regionMembers(): readonly ClusterMember[] {
    const members = this.members();
    if (this.#ofRegion?.among !== members)
      this.#ofRegion = { among: members, found: members.filter(({ tags }) => tags.region === this.#region) };
    return this.#ofRegion.found;
  }

  serversWithoutKey(id: string): readonly NodeName[] {
    return this.#members
      .filter(({ status, tags }) => status === 'alive' && tags.server === 'true' && !hasSecretKey(tags, id))
      .map(({ name }) => name);
  }

  /**
   * Whether more than half of all servers have this key. Failed servers count as servers without the key. With such a
   * majority, the key survives every failure that the log survives.
   */
  hasKeyMajority(id: string): boolean {
    const servers = this.#members.filter(({ status, tags }) => status !== 'left' && tags.server === 'true');
    return (
      servers.filter(({ status, tags }) => status === 'alive' && hasSecretKey(tags, id)).length > servers.length / 2
    );
  }

  id(): string | null {
    return this.#id;
  }

  leader(): NodeName | null {
    return this.#leader;
  }

  leaderlessSince(): WallMs | null {
    return this.#leaderlessSinceMs;
  }

  defaultUntagged(): UntaggedRule {
    return this.#untagged;
  }

  isLeader(): boolean {
    return this.#isLeader;
  }

  isReady(): boolean {
    return this.#isStateReadable && this.#leader !== null && this.#hasCaughtUp;
  }

  /**
   * Whether this server has not caught up with the leader yet. False if there is no leader, so that the state of this
   * server can still be read.
   */
  isBehind(): boolean {
    return this.#leader !== null && !this.#hasCaughtUp;
  }
}

/** How long a request waits for a leader. Most elections are faster. */
const LEADER_TIMEOUT_MS = 10_000;
const LEADER_RETRY_MS = 50;

export type LeaderOutcome<Reply> = AskOutcome<Reply> | { readonly ok: false; readonly reason: 'no_leader' };

/** Sends requests to the leader's dispatcher, which may run on another node. */
export class LeaderClient {
  readonly #context: Pick<Context<never>, 'ask' | 'monoNow' | 'wallNow'>;
  readonly #timers: Timers;
  readonly #cluster: KnownCluster;

  constructor(context: Pick<Context<never>, 'ask' | 'monoNow' | 'wallNow'>, timers: Timers, cluster: KnownCluster) {
    this.#context = context;
    this.#timers = timers;
    this.#cluster = cluster;
  }

  request<Reply>(
    message: DispatcherCommand & Replies<Reply>,
    timeoutMs: number,
    done: (outcome: LeaderOutcome<Reply>) => void,
  ): void {
    // The time without a leader counts towards the time limit. If there has been no leader for longer, the cluster
    // probably needs a manual repair, so requests fail immediately instead of waiting for an election.
    const leaderlessMs = this.#context.wallNow() - (this.#cluster.leaderlessSince() ?? this.#context.wallNow());
    const untilMs = this.#context.monoNow() + Math.max(0, LEADER_TIMEOUT_MS - leaderlessMs);
    const attempt = (): void => {
      const node = this.#cluster.leader();
      const dispatcher: Ref<DispatcherCommand> = { actor: 'dispatcher', node };
      if (node !== null) this.#context.ask<DispatcherCommand, Reply>(dispatcher, message, timeoutMs, done);
      else if (this.#context.monoNow() < untilMs) this.#timers.after(LEADER_RETRY_MS, attempt);
      else done({ ok: false, reason: 'no_leader' });
    };
    attempt();
  }
}

/** The IDs of keys that are needed to decrypt secrets, but that this server doesn't have. */
export const findMissingKeyIds = (keys: SecretKeys, state: Pick<StateReads, 'list'>): readonly string[] => {
  const sealedWith = [...state.list('secrets'), ...state.list('clusterIdentities')].map(({ sealed }) =>
    readSealingKeyId(sealed),
  );
  return sealedWith.filter((id) => !keys.ids.includes(id));
};

const LOOKS_TO_FETCH = 10;

/** Announces to the other servers which keys for secrets this server has, and logs an error if a key is missing. */
export class SecretKeyWatch {
  readonly #context: Pick<Context<never>, 'send' | 'log' | 'gauge'>;
  readonly #keys: SecretKeys;
  readonly #state: Pick<StateReads, 'list'>;
  #announced = '';
  #lacking = '';
  /** How many consecutive checks have found that the same keys are missing. */
  #lackingLooks = 0;

  constructor(
    context: Pick<Context<never>, 'send' | 'log' | 'gauge'>,
    keys: SecretKeys,
    state: Pick<StateReads, 'list'>,
  ) {
    this.#context = context;
    this.#keys = keys;
    this.#state = state;
  }

  /** Checks whether the keys have changed or one is missing. Must be called every second. */
  look(): void {
    const problem = this.#keys.look();
    if (problem !== null)
      this.#context.log.error('CANNOT USE THE CHANGED SECRETS KEYS: continuing with the previous ones', {
        reason: problem,
      });
    if (this.#keys.ids.join() !== this.#announced) this.announce();
    this.#tellOfLacking();
  }

  announce(): void {
    const { ids } = this.#keys;
    if (ids.length === 0 && this.#announced === '') return;
    this.#announced = ids.join();
    this.#context.send(localRef<MembershipCommand>('membership'), { type: 'announceSecretKeys', ids });
  }

  #tellOfLacking(): void {
    const ids = findMissingKeyIds(this.#keys, this.#state);
    this.#context.gauge('secrets_unreadable', ids.length);
    const lacking = [...new Set(ids)].sort().join();
    this.#lackingLooks = lacking === this.#lacking ? this.#lackingLooks + 1 : 1;
    this.#lacking = lacking;
    // If another server has just created the key, this server fetches it within a few seconds. So the error is only
    // logged if the key is still missing after several checks.
    if (lacking !== '' && this.#lackingLooks === (this.#keys.areOwn ? LOOKS_TO_FETCH : 1))
      this.#context.log.error(
        'THIS SERVER IS MISSING A SECRETS KEY: while it is the leader, jobs that use secrets with that key fail. Start it with the same --secrets-key-file=FILE as the other servers',
        { key: lacking, secrets: ids.length },
      );
  }
}
