import type { VoterId } from '../../src/common/servers.ts';
import { monoMs, type NodeName } from '../../src/common/units.ts';
import type { AskOutcome, Context, ReplyToken } from '../../src/runtime/types.ts';
import type { RaftEffect, RaftInput } from './core/io.ts';
import type { RaftCore } from './core/raft.ts';
import { findAgreeingClocks } from './core/server-checks.ts';
import type { ClusterPeers } from './peers.ts';
import type { ClockReply, LogCommand, RemovalReply, ServersReply } from './protocol.ts';

const COMPARE_INTERVAL_MS = 5_000;
/**
 * Replies that take longer than this are ignored, because they don't show the time of the other clock precisely enough.
 */
const CLOCK_ANSWER_MS = 500;

interface ClockPorts {
  readonly self: VoterId;
  readonly nameOf: (id: VoterId) => NodeName | null;
  readonly isLeader: () => boolean;
  /** The voters of the cluster. */
  readonly voters: () => readonly VoterId[];
  /** Hands leadership to one of the given servers. */
  readonly transferLeadership: (to: ReadonlySet<VoterId>) => void;
}

/**
 * The leader's clock decides when jobs are due. So a leader compares it with the clocks of other servers, and hands
 * over its leadership if its clock differs from most of them.
 */
export class ClockMonitor {
  static readonly timer = 'clocks';
  readonly #context: Pick<Context<LogCommand>, 'ask' | 'arm' | 'wallNow' | 'monoNow' | 'log'>;
  readonly #ports: ClockPorts;
  #aheadMs = new Map<VoterId, number>();

  constructor(context: Pick<Context<LogCommand>, 'ask' | 'arm' | 'wallNow' | 'monoNow' | 'log'>, ports: ClockPorts) {
    this.#context = context;
    this.#ports = ports;
  }

  /** Must be called when this node starts leading, and when the timer fires. */
  compareAll(): void {
    const voters = this.#ports.voters();
    if (!this.#ports.isLeader() || voters.length < 3) return;
    this.#aheadMs = new Map();
    for (const id of voters) this.#compare(id, voters.length);
    this.#context.arm(ClockMonitor.timer, monoMs(this.#context.monoNow() + COMPARE_INTERVAL_MS));
  }

  #compare(id: VoterId, servers: number): void {
    const { self, nameOf } = this.#ports;
    const node = nameOf(id);
    if (id === self) this.#aheadMs.set(id, 0);
    if (node === null || id === self) return;
    const aheadMs = this.#aheadMs;
    const askedAtMs = this.#context.wallNow();
    const log = { actor: 'log', node };
    this.#context.ask(log, { type: 'readClock' }, CLOCK_ANSWER_MS, (outcome: AskOutcome<ClockReply>) => {
      if (!outcome.ok || aheadMs !== this.#aheadMs) return;
      aheadMs.set(id, outcome.reply.wallMs - (askedAtMs + this.#context.wallNow()) / 2);
      this.#handOverIfWrong(servers);
    });
  }

  #handOverIfWrong(servers: number): void {
    const right = findAgreeingClocks(this.#aheadMs, servers);
    if (right === null || right.has(this.#ports.self) || !this.#ports.isLeader()) return;
    const [other] = right;
    const behindMs = Math.round(other === undefined ? 0 : (this.#aheadMs.get(other) ?? 0));
    this.#context.log.warn('the clock of this node differs from those of the other servers: handing over leadership', {
      behindMs,
    });
    this.#ports.transferLeadership(right);
  }
}

const ANSWER_MS = 5_000;
const LEAVE_TIMER = 'leave';
/**
 * If a stopping server is elected, others are probably stopping too. Gossip needs this time to tell which ones. Without
 * the pause, they would pass the leadership round in a circle.
 */
const GOSSIP_MS = 1_000;

export type OmitNow<Input> = Input extends RaftInput ? Omit<Input, 'now'> : never;

interface AdminPorts {
  readonly peers: ClusterPeers;
  readonly core: () => RaftCore;
  readonly copiedPercentOf: (id: VoterId) => number | undefined;
  /**
   * Performs a step of Raft. For a change of the members, `changed` is called with the result before `step` returns.
   */
  readonly step: (input: OmitNow<RaftInput>) => void;
}

type Request = Extract<LogCommand, { type: 'listServers' | 'removeServer' | 'handOver' | 'readClock' }>;
type AdminContext = Pick<Context<LogCommand>, 'reply' | 'ask' | 'arm' | 'wallNow' | 'monoNow' | 'log'>;

/**
 * Handles requests about the servers of the cluster: list them, remove one, and hand over leadership before this one
 * stops.
 */
export class ServerAdmin {
  readonly #context: AdminContext;
  readonly #self: NodeName;
  readonly #ports: AdminPorts;
  readonly #clocks: ClockMonitor;
  #removal: ReplyToken | null = null;
  /** True if this node is stopping. If it is elected nevertheless, it hands over its leadership again. */
  #isLeaving = false;

  constructor(context: AdminContext, self: NodeName, ports: AdminPorts) {
    this.#context = context;
    this.#self = self;
    this.#ports = ports;
    const { peers, core } = ports;
    this.#clocks = new ClockMonitor(context, {
      self: peers.identity.storeId,
      nameOf: (id) => peers.servers.nameOf(id),
      isLeader: () => core().leadership.isLeader,
      voters: () => core().membership.servers.flatMap(({ id, votes }) => (votes ? [id] : [])),
      transferLeadership: (to) => this.#handOver(to),
    });
  }

  receive(request: Request, token: ReplyToken | null): void {
    if (request.type === 'listServers') this.#list(token);
    else if (request.type === 'removeServer') this.#remove(request, token);
    else if (request.type === 'readClock') this.#replyClock(token);
    else this.#leave();
  }

  /** Replies with the leader's list, or with this server's own list if there is no leader. */
  #list(token: ReplyToken | null): void {
    if (token === null) return;
    const leader = this.#ports.peers.leaderNode(this.#ports.core());
    if (leader === null || leader === this.#self) {
      this.#context.reply(token, this.#servers());
      return;
    }
    this.#context.ask<LogCommand, ServersReply>(
      { actor: 'log', node: leader },
      { type: 'listServers' },
      ANSWER_MS,
      (outcome) => this.#context.reply(token, outcome.ok ? outcome.reply : this.#servers()),
    );
  }

  #remove(request: Extract<Request, { type: 'removeServer' }>, token: ReplyToken | null): void {
    if (token === null) return;
    const leader = this.#ports.peers.leaderNode(this.#ports.core());
    if (leader !== null && leader !== this.#self) {
      this.#context.ask<LogCommand, RemovalReply>({ actor: 'log', node: leader }, request, ANSWER_MS, (outcome) => {
        const unknown: RemovalReply = { type: 'refused', reason: 'not_leader' };
        this.#context.reply(token, outcome.ok ? outcome.reply : unknown);
      });
      return;
    }
    const { id, epoch } = request;
    if (epoch !== undefined) {
      // The next leader has to know that this server is leaving. So this server first hands over its leadership.
      // The sender then repeats the request to the next leader.
      if (id === this.#ports.peers.identity.storeId && this.#handOverToAny()) {
        this.#context.reply(token, { type: 'refused', reason: 'change_in_progress' } satisfies RemovalReply);
        return;
      }
      this.#ports.peers.servers.markLeaving(id, epoch);
    }
    this.#removal = token;
    this.#ports.step({ type: 'changeMembers', change: { type: 'remove', id } });
    this.#removal = null;
  }

  /**
   * Called with the result of each change of the members. If the change was requested with `removeServer`, replies to
   * that request.
   */
  changed(effect: Extract<RaftEffect, { type: 'changeAccepted' | 'changeRefused' }>): void {
    if (this.#removal === null) return;
    const reply: RemovalReply =
      effect.type === 'changeAccepted' ? { type: 'accepted' } : { type: 'refused', reason: effect.reason };
    this.#context.reply(this.#removal, reply);
  }

  /**
   * Hands over leadership before this node stops, so that the other servers don't have to wait for an election
   * time-out.
   */
  #leave(): void {
    this.#isLeaving = true;
    this.#handOverIfLeading();
  }

  #handOverIfLeading(): void {
    if (this.#ports.core().leadership.isLeader) this.#handOverToAny();
  }

  /** Must be called when this node starts leading. */
  startedLeading(): void {
    if (!this.#ports.core().leadership.isLeader) return;
    if (this.#isLeaving) this.#context.arm(LEAVE_TIMER, monoMs(this.#context.monoNow() + GOSSIP_MS));
    else this.#clocks.compareAll();
  }

  /** Returns whether the timer belongs to this class. */
  timer(key: string): boolean {
    if (key === ClockMonitor.timer) this.#clocks.compareAll();
    else if (key === LEAVE_TIMER) this.#handOverIfLeading();
    else return false;
    return true;
  }

  #replyClock(token: ReplyToken | null): void {
    const reply: ClockReply = { wallMs: this.#context.wallNow() };
    if (token !== null) this.#context.reply(token, reply);
  }

  #handOverToAny(): boolean {
    return this.#handOver(new Set(this.#ports.core().membership.servers.map(({ id }) => id)));
  }

  /**
   * Hands leadership to the voter among `to` whose log is the most complete. Returns false if each of them is behind or
   * stopping.
   */
  #handOver(to: ReadonlySet<VoterId>): boolean {
    const core = this.#ports.core();
    const voters = new Set(core.membership.servers.filter(({ votes }) => votes).map(({ id }) => id));
    const [next] = core.followers
      .filter(({ id, isCaughtUp }) => voters.has(id) && to.has(id) && isCaughtUp)
      .filter(({ id }) => !this.#ports.peers.servers.isStopping(id))
      .sort((a, b) => b.match - a.match || b.heardAt - a.heardAt);
    if (next !== undefined) this.#ports.step({ type: 'transferLeadership', to: next.id });
    return next !== undefined;
  }

  #servers(): ServersReply {
    const core = this.#ports.core();
    const now = this.#context.monoNow();
    const { term, leader } = core.leadership;
    const followers = new Map(core.followers.map((follower) => [follower.id, follower]));
    const servers = core.membership.servers.map(({ id, name: written, votes }) => {
      // The log doesn't contain the names of the founders.
      const name = written === '' ? (this.#ports.peers.servers.nameOf(id) ?? '') : written;
      const follower = followers.get(id);
      if (id === leader && follower === undefined) return { id, name, votes, match: core.lastIndex, silentMs: 0 };
      const silentMs = follower === undefined ? null : Math.round(now - follower.heardAt);
      const copiedPercent = this.#ports.copiedPercentOf(id);
      return {
        id,
        name,
        votes,
        match: follower?.match ?? null,
        silentMs,
        ...(copiedPercent !== undefined && { copiedPercent }),
      };
    });
    return {
      clusterId: this.#ports.peers.identity.cluster?.clusterId ?? null,
      term,
      leader,
      commit: core.commitIndex,
      servers,
    };
  }
}
