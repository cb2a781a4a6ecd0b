import { assert } from '../../../src/common/assert.ts';
import { Fifo } from '../../../src/common/fifo.ts';
import { isNodeName } from '../../../src/common/servers.ts';
import { type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import { crc32c } from '../../../src/encoding/crc32c.ts';
import { outboundLimits } from '../../../src/outbound/limits.ts';
import type { Hello, RefusalReason } from '../../../src/outbound/messages.ts';
import { type RelayedMessage, splitRelayed } from '../../../src/outbound/relayed.ts';
import { PIECE_BYTES, TUNNEL_TICK_MS, Tunnel, type TunnelEvent } from '../../../src/outbound/tunnel.ts';
import { isRevokedIn } from '../../../src/state/access/access.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import type { SessionChange } from '../../../src/state/nodes/apply-outbound.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import type { AgentSession, SessionEnd } from '../../../src/state/nodes/records.ts';
import { lacksEncryption, returnSpreadMs } from '../../../src/state/nodes/registration.ts';
import type { Member } from '../../membership/protocol.ts';
import { checkedReport, checkedSerial, judge, type Verdict } from './admission.ts';
import type { Caller, Held, HubEffect, HubOptions, Times } from './types.ts';

export const limits = {
  /** Time limit for the TLS handshake and the hello of an outbound agent. */
  helloMs: 10_000,
  /** Maximum number of bytes that a connection may send before its agent is accepted. */
  unacceptedBytes: 32 << 10,
  /**
   * Maximum number of connections that haven't sent their hello. Beyond it, the oldest is closed. Each registered agent
   * that isn't connected raises the limit by one, so that returning agents don't displace each other.
   */
  pendingHellos: 2_048,
  /** Time limit for accepting an agent while there is no leader. */
  admissionMs: 12_000,
  /** How long a connection may wait for a slow server without a notice. By then, its agent has given up. */
  slowServerMs: 30_000,
  /**
   * While a connection waits for its handshake, it gets a notice after the first time, and then at the interval. Otherwise,
   * thousands of agents would give up and connect again, which takes the time that their handshakes need.
   */
  firstQueueNoticeMs: 5_000,
  queueNoticeMs: 15_000,
  /**
   * A server without a leader may be cut off from the others, so it closes its connections after this time, and the agents
   * try another one. Those with attempts must do so before their leases end.
   */
  leaderlessBusyMs: 5_000,
  leaderlessIdleMs: 30_000,
  /** Maximum number of sessions that one command changes. */
  sessionsPerCommand: 256,
  /** Minimum interval between two such commands, so that agents that arrive together share a write to the log. */
  sessionCommandMs: 50,
  /**
   * Maximum number of messages that are passed on to agents between two reads of the sockets. The pings of all agents
   * would otherwise wait behind the stop of a large run, and behind the responses to it.
   */
  relayedPerRound: 256,
  /** Maximum number of messages that wait for their round: several for each agent. Beyond it, the oldest are sent at once. */
  waitingRelayed: 65_536,
} as const;

/** The same copy is only recorded again after this time, so that it can't fill the log by restarting. */
const COPY_AGAIN_MS = 600_000;

/** A connection that hasn't sent its hello. */
interface Stranger {
  readonly address: string;
  readonly tunnel: Tunnel;
  untilMs: number;
  /** Set while the connection is in the queue for TLS handshakes. */
  queued: { readonly sinceMs: number; noticeAtMs: number } | null;
  key: string | null;
}

/**
 * The leader repeats a start every second until the agent has it. On a slow line, the copies of one with a long webhook
 * body would pile up in front of the agent's lease.
 */
function sendUnlessRepeated(held: Held, server: NodeName, message: Uint8Array): void {
  const isLong = message.length > PIECE_BYTES;
  const checksum = isLong ? `${server} ${message.length} ${crc32c(message)}` : '';
  if (held.underWay.some((one) => one.checksum === checksum)) return;
  held.tunnel.send({ type: 'relayed', server, message });
  if (isLong) held.underWay.push({ number: held.tunnel.requestReceipt(), checksum });
}

/**
 * The connections of outbound agents to this server.
 *
 * The replicated state says which connection of an agent counts: its session. So an agent is only welcomed when its session
 * is committed, and loses its connection when the state has another one, or none. The core compares its connections with
 * the state, and proposes the differences until there are none. Lost and late proposals thus need no special handling.
 */
export class Hub {
  readonly #options: HubOptions;
  /** Oldest first. */
  readonly #strangers = new Map<number, Stranger>();
  readonly #callers = new Map<number, Caller>();
  readonly #held = new Map<number, Held>();
  readonly #heldByName = new Map<NodeName, Held>();
  /** How many bytes each connection has sent that isn't held yet. */
  readonly #unacceptedBytes = new Map<number, number>();
  readonly #registered = new Set<NodeName>();
  /** Agents whose stored session may differ from the connections. */
  readonly #unsettled = new Set<NodeName>();
  /** Why sessions have ended, until that is stored. Others were lost by an earlier process of this server. */
  readonly #ends = new Map<NodeName, { readonly session: string; readonly how: SessionEnd }>();
  /** The addresses of refused copies, until they are proposed. */
  readonly #copies = new Map<NodeName, string>();
  /** Tunnels that may have output. */
  readonly #touched = new Map<number, Tunnel>();
  readonly #waitingRelayed = new Fifo<readonly [server: NodeName, item: RelayedMessage]>();
  #relayedInRound = 0;
  readonly #forwarded = new Map<NodeName, RelayedMessage[]>();
  /** The servers for which a session that has ended had messages. They drop those that arrive after the end. */
  readonly #awaitingLast = new Set<NodeName>();
  #members: ReadonlyMap<NodeName, Member> | null = null;
  #lacksEncryption = false;
  #leaderlessSinceMs: MonoMs | null = null;
  /** The agents of the proposal whose outcome isn't known yet. Null if there is none. */
  #proposed: readonly NodeName[] | null = null;
  #proposeAtMs = monoMs(0);
  /** The callers that wait until the state is up to date. Null if it isn't being checked. */
  #catchingUp: readonly Caller[] | null = null;
  /** True if something has changed on which the decisions about callers depend. */
  #mustJudge = false;
  #tickAtMs = monoMs(0);

  constructor(options: HubOptions) {
    this.#options = options;
  }

  get agentCount(): number {
    return this.#held.size;
  }

  /** The number of agents that only wait for this server, and not for an earlier process of theirs. */
  get unwelcomedCount(): number {
    let count = 0;
    for (const { rival } of this.#callers.values()) count += Number(rival?.isAlive !== null);
    return count;
  }

  opened(now: Times, socket: number, address: string, out: HubEffect[]): void {
    const [oldest] = this.#strangers.keys();
    const awaited = Math.max(0, this.#registered.size - this.#held.size);
    if (oldest !== undefined && this.#strangers.size >= limits.pendingHellos + awaited) this.#close(now, oldest, out);
    const tunnel = new Tunnel('server', now.monoMs);
    this.#strangers.set(socket, { address, tunnel, untilMs: now.monoMs + limits.helloMs, queued: null, key: null });
    this.#unacceptedBytes.set(socket, 0);
  }

  /** Called before encrypted bytes are passed to TLS. Returns false if the connection was closed instead. */
  mayRead(now: Times, socket: number, length: number, out: HubEffect[]): boolean {
    const before = this.#unacceptedBytes.get(socket);
    if (before === undefined) return this.#held.has(socket);
    this.#unacceptedBytes.set(socket, before + length);
    if (before + length > limits.unacceptedBytes) this.#close(now, socket, out);
    return before + length <= limits.unacceptedBytes;
  }

  /** Called when a connection has sent the beginning of its handshake, and waits for its turn. */
  handshakeQueued(now: Times, socket: number): void {
    const stranger = this.#strangers.get(socket);
    if (stranger === undefined || stranger.queued !== null) return;
    stranger.queued = { sinceMs: now.monoMs, noticeAtMs: now.monoMs + limits.firstQueueNoticeMs };
    stranger.untilMs = now.monoMs + limits.slowServerMs;
  }

  /** The time for which a connection has waited for its turn doesn't count against it. */
  handshakeBegun(now: Times, socket: number): void {
    const stranger = this.#strangers.get(socket);
    if (stranger === undefined) return;
    stranger.queued = null;
    stranger.untilMs = now.monoMs + limits.helloMs;
  }

  /** Called after the TLS handshake, with the fingerprint of the client's certificate. */
  secured(socket: number, key: string): void {
    const stranger = this.#strangers.get(socket);
    if (stranger !== undefined) stranger.key = key;
  }

  received(now: Times, socket: number, bytes: Uint8Array, out: HubEffect[]): void {
    const tunnel = this.#tunnelOf(socket);
    if (tunnel === undefined) return;
    this.#touched.set(socket, tunnel);
    for (const event of tunnel.receive(bytes, now.monoMs)) {
      const held = this.#held.get(socket);
      if (held !== undefined) this.#heard(now, held, event, out);
      else if (event.type === 'hello') this.#greeted(now, socket, event.hello, out);
      else this.#close(now, socket, out);
    }
  }

  /** Called when a connection has broken. */
  closed(socket: number, how: SessionEnd = 'lost'): void {
    const [caller, held] = [this.#callers.get(socket), this.#held.get(socket)];
    for (const map of [this.#strangers, this.#callers, this.#held, this.#unacceptedBytes, this.#touched])
      map.delete(socket);
    if (caller !== undefined) this.#unsettled.add(caller.hello.name);
    if (held === undefined) return;
    this.#heldByName.delete(held.name);
    this.#ends.set(held.name, { session: held.session, how });
    this.#unsettled.add(held.name);
    for (const { done } of held.probes) done(false);
    if (held.lastServer === null) return;
    this.#awaitingLast.add(held.lastServer);
    if (!this.#forwarded.has(held.lastServer)) this.#forwarded.set(held.lastServer, []);
  }

  /** Passes on messages of a server to the agents. Some may have to wait for `beginRound`. */
  relay(server: NodeName, items: readonly RelayedMessage[]): void {
    for (const item of items) this.#waitingRelayed.push([server, item]);
    this.#relayWaiting();
  }

  get needsRound(): boolean {
    return this.#waitingRelayed.size > 0;
  }

  /** Must be called after the next read of the sockets if `needsRound` is true. */
  beginRound(): void {
    this.#relayedInRound = 0;
    this.#relayWaiting();
  }

  #relayWaiting(): void {
    while (this.#relayedInRound < limits.relayedPerRound || this.#waitingRelayed.size > limits.waitingRelayed) {
      const next = this.#waitingRelayed.shift();
      if (next === undefined) return;
      this.#relayedInRound += 1;
      this.#relayOne(...next);
    }
  }

  #relayOne(server: NodeName, { agent, session, message }: RelayedMessage): void {
    const held = this.#heldByName.get(agent);
    if (held?.session === session) {
      sendUnlessRepeated(held, server, message);
      this.#touched.set(held.socket, held.tunnel);
    } else [...this.#callers.values()].find((one) => one.session === session)?.early.push({ server, message });
  }

  /** Calls `done` with true if the process that has this session responds to a new request. */
  probe(now: Times, agent: NodeName, session: string, done: (isAlive: boolean) => void): void {
    const held = this.#heldByName.get(agent);
    if (held?.session !== session) {
      done(false);
      return;
    }
    held.probes.push({ number: held.tunnel.askUrgently(now.monoMs), done });
    this.#touched.set(held.socket, held.tunnel);
  }

  probed(socket: number, session: string, isAlive: boolean): void {
    const caller = this.#callers.get(socket);
    if (caller?.rival?.session === session) caller.rival = { session, isAlive };
    this.#mustJudge = true;
  }

  caughtUp(isReached: boolean): void {
    for (const caller of this.#catchingUp ?? []) caller.isStateCurrent = isReached;
    this.#catchingUp = null;
    this.#mustJudge ||= isReached;
  }

  proposalEnded(): void {
    for (const name of this.#proposed ?? []) this.#unsettled.add(name);
    this.#proposed = null;
    this.#mustJudge = true;
  }

  /** `members`: the nodes that gossip. */
  setMembers(now: Times, members: readonly Member[], out: HubEffect[]): void {
    this.#members = new Map(members.map((member) => [member.name, member]));
    this.#lacksEncryption = lacksEncryption(members, this.#options.isEncrypted);
    this.#mustJudge = true;
    for (const held of this.#held.values()) {
      if (this.#lacksEncryption) this.#refuse(now, held, 'not_encrypted', out);
      else if (this.#members.has(held.name)) this.#refuse(now, held, 'name_taken', out);
    }
  }

  setLeader(now: Times, hasLeader: boolean): void {
    this.#leaderlessSinceMs = hasLeader ? null : (this.#leaderlessSinceMs ?? now.monoMs);
  }

  /** Called when the records of these agents have changed. Null if any may have. */
  changed(now: Times, names: readonly NodeName[] | null, out: HubEffect[]): void {
    const { state, server } = this.#options;
    for (const name of names ?? [...this.#registered, ...state.list('outboundAgents').map((agent) => agent.name)]) {
      const session = state.get('agentSessions', name);
      const isRegistered = session !== undefined || state.get('outboundAgents', name) !== undefined;
      if (isRegistered) this.#registered.add(name);
      else this.#registered.delete(name);
      if (session?.server === server && session.end === null) this.#unsettled.add(name);
      const held = this.#heldByName.get(name);
      if (held === undefined || (held.session === session?.id && session.end === null)) continue;
      // After a restore of older data, an agent may also be missing without having been removed.
      if (!isRegistered && names !== null) this.#refuse(now, held, 'removed', out);
      else this.#close(now, held.socket, out);
    }
    this.#mustJudge = true;
  }

  /** Does everything that is due. Must be called at `nextDeadline` and after each batch of messages. */
  tick(now: Times, out: HubEffect[]): void {
    if (now.monoMs >= this.#tickAtMs) this.#watch(now, out);
    const mayPropose = this.#proposed === null && now.monoMs >= this.#proposeAtMs;
    const opens = this.#mustJudge ? this.#judgeAll(now, out) : [];
    // Callers that can be accepted are judged again when that can be proposed.
    this.#mustJudge = opens.length > 0 && this.#proposed === null;
    this.#forward(out);
    if (mayPropose) this.#propose(now, opens, out);
    for (const [socket, tunnel] of this.#touched) this.#flush(now, socket, tunnel, out);
    this.#touched.clear();
  }

  nextDeadline(): MonoMs | null {
    const hasConnections = this.#strangers.size + this.#callers.size + this.#held.size > 0;
    const mustPropose = this.#proposed === null && (this.#mustJudge || this.#unsettled.size > 0);
    if (mustPropose) return hasConnections ? monoMs(Math.min(this.#proposeAtMs, this.#tickAtMs)) : this.#proposeAtMs;
    return hasConnections ? this.#tickAtMs : null;
  }

  /** Called before the connections are closed. The agents are expected back at other servers. */
  stop(out: HubEffect[]): void {
    const changes = [...this.#held.values()].map(
      ({ name, session }): SessionChange => ({ type: 'end', name, after: session, how: 'orphaned' }),
    );
    if (changes.length > 0) out.push({ type: 'propose', changes });
  }

  check(): void {
    assert(this.#held.size === this.#heldByName.size, 'each agent must have at most one connection');
    assert(
      this.#unacceptedBytes.size === this.#strangers.size + this.#callers.size,
      'the bytes of each connection must be counted until it is accepted',
    );
  }

  #forward(out: HubEffect[]): void {
    for (const [server, all] of this.#forwarded) {
      const isUrgent = this.#awaitingLast.has(server);
      const parts = all.length === 0 ? [all] : splitRelayed(all);
      for (const items of parts) out.push({ type: 'forward', server, items, isUrgent });
    }
    this.#forwarded.clear();
    this.#awaitingLast.clear();
  }

  #tunnelOf(socket: number): Tunnel | undefined {
    return (this.#held.get(socket) ?? this.#callers.get(socket) ?? this.#strangers.get(socket))?.tunnel;
  }

  #greeted(now: Times, socket: number, given: Hello, out: HubEffect[]): void {
    const stranger = this.#strangers.get(socket);
    if (stranger?.key == null || !isNodeName(given.name) || !/^\w{1,64}$/.test(given.instance)) {
      this.#close(now, socket, out);
      return;
    }
    const { address, tunnel, key } = stranger;
    this.#strangers.delete(socket);
    this.#callers.set(socket, {
      socket,
      address,
      tunnel,
      key,
      hello: { ...given, report: checkedReport(given.report) },
      tokenHash: given.token === null ? null : this.#options.hashOf(given.token),
      session: this.#options.newSessionId(),
      greetedAtMs: now.monoMs,
      isStateCurrent: false,
      rival: null,
      early: [],
    });
    this.#mustJudge = true;
  }

  #heard(now: Times, held: Held, event: TunnelEvent, out: HubEffect[]): void {
    if (event.type === 'relayed') {
      // Otherwise, an agent could make this server open connections to any other node.
      if (this.#members?.get(event.server)?.tags.server !== 'true') return;
      const items = this.#forwarded.get(event.server) ?? [];
      this.#forwarded.set(event.server, items);
      held.lastServer = event.server;
      items.push({ agent: held.name, session: held.session, message: event.message });
    } else if (event.type === 'answered') {
      const answered = held.probes.filter(({ number }) => number <= event.number);
      held.probes = held.probes.slice(answered.length);
      held.underWay = held.underWay.filter(({ number }) => number > event.number);
      for (const { done } of answered) done(true);
    } else if (event.type === 'report') {
      held.report = checkedReport(event.report);
      this.#unsettled.add(held.name);
    } else if (event.type === 'goodbye') this.#close(now, held.socket, out, event.hasLeft ? 'left' : 'stopped');
    else this.#close(now, held.socket, out);
  }

  /** Sends pings, and closes the connections whose time is over. */
  #watch(now: Times, out: HubEffect[]): void {
    // After a stall, the hellos may be waiting in the sockets.
    const hasStalled = now.monoMs > this.#tickAtMs + TUNNEL_TICK_MS;
    this.#tickAtMs = monoMs(now.monoMs + TUNNEL_TICK_MS);
    this.#sendQueueNotices(now, out);
    for (const [socket, { untilMs }] of hasStalled ? [] : this.#strangers)
      if (now.monoMs >= untilMs) this.#close(now, socket, out);
    const admissionMs = this.#leaderlessSinceMs === null ? limits.slowServerMs : limits.admissionMs;
    for (const caller of this.#callers.values())
      if (now.monoMs >= caller.greetedAtMs + admissionMs) this.#refuse(now, caller, 'no_leader', out);
    this.#mustJudge ||= this.#callers.size > 0;
    const leaderlessMs = now.monoMs - (this.#leaderlessSinceMs ?? now.monoMs);
    const spreadMs = returnSpreadMs(this.#registered.size);
    for (const held of this.#held.values()) {
      const { socket, tunnel } = held;
      tunnel.spreadMs = spreadMs;
      if (leaderlessMs >= (tunnel.hasWork ? limits.leaderlessBusyMs : limits.leaderlessIdleMs))
        this.#close(now, socket, out, 'orphaned');
      else if (tunnel.tick(now.monoMs)) this.#flush(now, socket, tunnel, out);
      else this.#close(now, socket, out);
    }
  }

  /** A server without a leader can't accept anybody, so it lets the agents try another one. */
  #sendQueueNotices(now: Times, out: HubEffect[]): void {
    if (this.#leaderlessSinceMs !== null) return;
    for (const [socket, stranger] of this.#strangers) {
      const { queued } = stranger;
      if (queued === null || now.monoMs < queued.noticeAtMs) continue;
      if (now.monoMs >= queued.sinceMs + outboundLimits.longestQueueMs) continue;
      queued.noticeAtMs = now.monoMs + limits.queueNoticeMs;
      stranger.untilMs = now.monoMs + limits.slowServerMs;
      out.push({ type: 'queueNotice', socket });
    }
  }

  /** Welcomes and refuses callers. Returns the changes for those whose sessions must first be stored. */
  #judgeAll(now: Times, out: HubEffect[]): readonly SessionChange[] {
    const opens = new Map<NodeName, SessionChange>();
    const unsure: Caller[] = [];
    for (const caller of this.#members === null ? [] : this.#callers.values()) {
      const { name } = caller.hello;
      const session = this.#options.state.get('agentSessions', name);
      const verdict = session?.id === caller.session && session.end === null ? null : this.#judge(now, caller, session);
      if (verdict === null && session !== undefined) this.#welcome(now, caller, session, out);
      else if (verdict?.type === 'accept') opens.set(name, this.#openingOf(caller, session));
      else if (verdict?.type === 'probe') this.#askAbout(caller, verdict.session, out);
      else if (verdict !== null && caller.isStateCurrent) this.#refuse(now, caller, verdict.reason, out);
      else unsure.push(caller);
    }
    if (unsure.length > 0 && this.#catchingUp === null) {
      this.#catchingUp = unsure;
      out.push({ type: 'catchUp' });
    }
    return [...opens.values()];
  }

  #judge(now: Times, { hello, key, tokenHash, rival }: Caller, session: AgentSession | undefined): Verdict {
    const { state } = this.#options;
    if (this.#lacksEncryption) return { type: 'refuse', reason: 'not_encrypted' };
    const agent = state.get('outboundAgents', hello.name);
    const lapsed = agent === undefined ? state.get('lapsedAgents', hello.name) : undefined;
    const verdict = judge(hello, key, {
      agent,
      session,
      token: tokenHash === null ? undefined : state.get('registrationTokens', tokenHash),
      lapsed: lapsed?.key === key ? { token: state.get('registrationTokens', lapsed.token) } : undefined,
      isKeyRevoked: agent?.key !== key && isRevokedIn(state.single('revoked'), key),
      isNameOfMember: this.#members?.has(hello.name) === true,
      isFull: this.#registered.size >= nodeLimits.outboundAgents,
      nowMs: now.wallMs,
    });
    if (verdict.type === 'refuse') return verdict;
    // The other process has responded while this one was running, so they don't share a data directory.
    if (rival?.isAlive === true) return { type: 'refuse', reason: 'copy' };
    return rival?.isAlive === false && rival.session === session?.id ? { type: 'accept' } : verdict;
  }

  #askAbout(caller: Caller, { id: session, server }: AgentSession, out: HubEffect[]): void {
    if (caller.rival?.session === session) return;
    caller.rival = { session, isAlive: null };
    out.push({ type: 'probe', socket: caller.socket, server, agent: caller.hello.name, session });
  }

  #openingOf({ hello, key, tokenHash, address, session: id }: Caller, before: AgentSession | undefined): SessionChange {
    const { name, instance, attempt, report } = hello;
    const isSame = before?.instance === instance;
    const serial = checkedSerial(hello, before) + (isSame ? 0 : 1);
    const { server } = this.#options;
    const session = {
      id,
      server,
      address,
      instance,
      attempt,
      serial,
      report,
      end: null,
      copy: isSame ? before.copy : null,
      commandLevel: hello.commandLevel,
    };
    return { type: 'open', name, after: before?.id ?? null, key, token: tokenHash, session };
  }

  #welcome(
    now: Times,
    { socket, address, tunnel, hello, early }: Caller,
    session: AgentSession,
    out: HubEffect[],
  ): void {
    const { name, report } = hello;
    const before = this.#heldByName.get(name);
    if (before !== undefined) this.#close(now, before.socket, out);
    this.#callers.delete(socket);
    this.#unacceptedBytes.delete(socket);
    const held: Held = {
      socket,
      address,
      tunnel,
      name,
      session: session.id,
      report,
      probes: [],
      underWay: [],
      lastServer: null,
    };
    this.#held.set(socket, held);
    this.#heldByName.set(name, held);
    tunnel.spreadMs = returnSpreadMs(this.#registered.size);
    tunnel.sendWelcome({ server: session.server, serial: session.serial, nowMs: now.wallMs, commandLevel }, now.monoMs);
    for (const { server, message } of early) tunnel.send({ type: 'relayed', server, message });
    this.#touched.set(socket, tunnel);
  }

  #propose(now: Times, opens: readonly SessionChange[], out: HubEffect[]): void {
    const changes = opens.slice(0, limits.sessionsPerCommand);
    const calling = new Set(
      this.#unsettled.size === 0 ? [] : [...this.#callers.values()].map(({ session }) => session),
    );
    for (const name of this.#unsettled) {
      if (changes.length >= limits.sessionsPerCommand) break;
      this.#unsettled.delete(name);
      changes.push(...this.#differencesOf(now, name, calling));
    }
    if (changes.length === 0) return;
    this.#proposed = changes.map(({ name }) => name);
    this.#proposeAtMs = monoMs(now.monoMs + limits.sessionCommandMs);
    out.push({ type: 'propose', changes });
  }

  /** `calling`: the sessions of the callers. */
  #differencesOf(now: Times, name: NodeName, calling: ReadonlySet<string>): readonly SessionChange[] {
    const session = this.#options.state.get('agentSessions', name);
    const [held, end, address] = [this.#heldByName.get(name), this.#ends.get(name), this.#copies.get(name)];
    this.#copies.delete(name);
    if (end?.session !== session?.id || session?.end !== null) this.#ends.delete(name);
    if (session === undefined) return [];
    const about = { name, after: session.id };
    const isKnownCopy = session.copy !== null && now.wallMs < session.copy.atMs + COPY_AGAIN_MS;
    const changes: SessionChange[] = address === undefined || isKnownCopy ? [] : [{ type: 'copy', ...about, address }];
    if (session.server !== this.#options.server || session.end !== null || calling.has(session.id)) return changes;
    if (held?.session !== session.id)
      changes.push({ type: 'end', ...about, how: end?.session === session.id ? end.how : 'orphaned' });
    else if (JSON.stringify(held.report) !== JSON.stringify(checkedReport(session.report)))
      changes.push({ type: 'report', ...about, report: held.report });
    return changes;
  }

  #refuse(now: Times, refused: Caller | Held, reason: RefusalReason, out: HubEffect[]): void {
    const { socket, address, tunnel } = refused;
    const agent = 'name' in refused ? refused.name : refused.hello.name;
    if (reason === 'copy' && 'hello' in refused) this.#copies.set(agent, refused.hello.report.address || address);
    tunnel.sendRefusal(reason);
    out.push({ type: 'refused', agent, address, reason });
    this.#close(now, socket, out);
  }

  #close(now: Times, socket: number, out: HubEffect[], how: SessionEnd = 'lost'): void {
    const tunnel = this.#tunnelOf(socket);
    if (tunnel === undefined) return;
    this.#flush(now, socket, tunnel, out);
    out.push({ type: 'close', socket });
    this.closed(socket, how);
  }

  #flush(now: Times, socket: number, tunnel: Tunnel, out: HubEffect[]): void {
    const bytes = tunnel.takeOutput(now.monoMs);
    if (bytes !== null) out.push({ type: 'write', socket, bytes });
  }
}
