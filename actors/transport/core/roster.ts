import { epoch, type MonoMs, monoMs, type NodeName, type WallMs } from '../../../src/common/units.ts';
import { secondOf } from '../../../src/encoding/json-time.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import { disconnectedSinceMs } from '../../../src/state/nodes/absence.ts';
import type { AgentSession, OutboundAgent } from '../../../src/state/nodes/records.ts';
import { returnSpreadMs } from '../../../src/state/nodes/registration.ts';
import { copyTag, isShortLivedNode, outboundTag, shortLivedTag } from '../../../src/state/nodes/targets.ts';
import type { Member } from '../../membership/protocol.ts';
import type { LinkEvent } from '../protocol.ts';
import { statusOfAbsent } from './remembered-nodes.ts';

export const limits = {
  /** An outbound agent counts as failed if it isn't back this long after its connection broke, plus the spread. */
  agentReturnMs: 8_000,
  /** The same if its server has failed or stopped. If that was silent, an idle agent needs 30 s to notice it. */
  orphanReturnMs: 40_000,
  /** A restored agent counts as down if it hasn't connected within this time. */
  restoredReturnMs: 300_000,
} as const;

/** Agents that fail at about the same time are handled together. */
const STEP_MS = 500;

interface Entry {
  agent: OutboundAgent;
  session: AgentSession | undefined;
  /** Since when the agent has had no session at a live server. */
  downSinceMs: number | null;
  /** The last reported member, as JSON. Empty if there is none. */
  listed: string;
  /** The session that was last reported as linked. */
  linked: string | null;
}

export interface RosterChanges {
  readonly members: readonly Member[];
  readonly removed: readonly NodeName[];
  readonly links: readonly LinkEvent[];
}

interface RosterOptions {
  readonly server: NodeName;
  readonly region: string;
  /** An agent that is offline for this long is no longer expected to return. */
  readonly forgetFailedMs: number;
}

/** Derives the status of the outbound agents from their stored sessions, and from the status of the servers that hold them. */
export class Roster {
  readonly #options: RosterOptions;
  readonly #entries = new Map<NodeName, Entry>();
  readonly #stale = new Set<Entry>();
  #removed: Entry[] = [];
  #gossiping: ReadonlySet<NodeName> = new Set();
  #liveServers: ReadonlySet<NodeName> = new Set();
  readonly #unlinkedServers = new Set<NodeName>();
  #deadlineMs = Number.POSITIVE_INFINITY;

  constructor(options: RosterOptions) {
    this.#options = options;
  }

  /** The agents for which messages are relayed. A node that gossips keeps its name. */
  names(): readonly NodeName[] {
    return [...this.#entries.keys()].filter((name) => !this.#gossiping.has(name));
  }

  has(name: NodeName): boolean {
    return this.#entries.has(name);
  }

  isGossiping(name: NodeName): boolean {
    return this.#gossiping.has(name);
  }

  /** Returns undefined if the agent isn't connected. */
  sessionOf(name: NodeName): AgentSession | undefined {
    const session = this.#gossiping.has(name) ? undefined : this.#entries.get(name)?.session;
    return session?.end === null ? session : undefined;
  }

  /** Whether the agent is connected to a server that this one can reach. */
  isLinked(name: NodeName): boolean {
    return (this.#entries.get(name)?.linked ?? null) !== null;
  }

  linked(): readonly NodeName[] {
    return [...this.#entries].flatMap(([name, { linked }]) => (linked === null ? [] : name));
  }

  set(
    agent: OutboundAgent,
    session: AgentSession | undefined,
    now: { readonly monoMs: MonoMs; readonly wallMs: WallMs },
  ): void {
    // The clocks of the servers may differ, so the stored time is only used if this server hasn't seen the end itself.
    const awaySinceMs = disconnectedSinceMs(agent, session);
    const downSinceMs = awaySinceMs === undefined ? null : now.monoMs - Math.max(0, now.wallMs - awaySinceMs);
    const entry = this.#entries.get(agent.name) ?? { agent, session, downSinceMs, listed: '', linked: null };
    if (entry.session?.id !== session?.id) entry.downSinceMs = null;
    this.#entries.set(agent.name, Object.assign(entry, { agent, session }));
    this.#stale.add(entry);
  }

  remove(name: NodeName): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    this.#entries.delete(name);
    this.#stale.delete(entry);
    this.#removed.push(entry);
  }

  keepOnly(names: ReadonlySet<NodeName>): void {
    for (const name of this.#entries.keys()) if (!names.has(name)) this.remove(name);
  }

  /** `members`: the nodes that gossip. */
  setMembers(members: readonly Member[]): void {
    const isLive = ({ status, tags }: Member): boolean =>
      tags.server === 'true' && (status === 'alive' || status === 'leaving');
    const gossiping = new Set(members.map(({ name }) => name));
    const liveServers = new Set([this.#options.server, ...members.filter(isLive).map(({ name }) => name)]);
    for (const [name, entry] of this.#entries) {
      const server = entry.session?.server ?? name;
      if (
        gossiping.has(name) !== this.#gossiping.has(name) ||
        liveServers.has(server) !== this.#liveServers.has(server)
      )
        this.#stale.add(entry);
    }
    this.#gossiping = gossiping;
    this.#liveServers = liveServers;
  }

  /** Called when the link to another node was lost or restored. Messages for the agents behind it may have been lost. */
  linkChanged(node: NodeName, hasLink: boolean): void {
    if (hasLink) this.#unlinkedServers.delete(node);
    else if (this.#liveServers.has(node)) this.#unlinkedServers.add(node);
    for (const entry of this.#liveServers.has(node) ? this.#entries.values() : [])
      if (entry.session?.server === node) this.#stale.add(entry);
  }

  nextDeadline(): MonoMs | null {
    return Number.isFinite(this.#deadlineMs) ? monoMs(Math.ceil(this.#deadlineMs / STEP_MS) * STEP_MS) : null;
  }

  /** Returns what has changed since the last call. */
  takeChanges(nowMs: MonoMs): RosterChanges {
    if (nowMs >= (this.nextDeadline() ?? Number.POSITIVE_INFINITY)) {
      this.#deadlineMs = Number.POSITIVE_INFINITY;
      for (const entry of this.#entries.values()) if (entry.downSinceMs !== null) this.#stale.add(entry);
    }
    const members: Member[] = [];
    const removed = this.#removed.map(({ agent }) => agent.name);
    const links = this.#removed.flatMap((entry) => this.#relink(entry, null));
    for (const entry of this.#stale) {
      const { agent, session } = entry;
      const isHeld = session?.end === null && this.#liveServers.has(session.server);
      entry.downSinceMs = isHeld ? null : (entry.downSinceMs ?? nowMs);
      const isLinked = isHeld && !this.#unlinkedServers.has(session.server) && !this.#gossiping.has(agent.name);
      links.push(...this.#relink(entry, isLinked ? session.id : null));
      const member = this.#memberOf(entry, nowMs);
      const listed = JSON.stringify(member);
      if (listed !== entry.listed) members.push(member);
      entry.listed = listed;
    }
    this.#stale.clear();
    this.#removed = [];
    return { members, removed, links };
  }

  #relink(entry: Entry, session: string | null): readonly LinkEvent[] {
    const before = entry.linked;
    entry.linked = session;
    return session === before ? [] : [{ type: session === null ? 'linkLost' : 'linkUp', node: entry.agent.name }];
  }

  #memberOf(entry: Entry, nowMs: MonoMs): Member {
    const { agent, session } = entry;
    const copy =
      session?.copy == null ? {} : { [copyTag]: `${session.copy.address} at ${secondOf(session.copy.atMs)}` };
    const life = agent.isShortLived === true && { [shortLivedTag]: 'true' };
    const own = { region: this.#options.region, [outboundTag]: session?.server ?? '', ...copy, ...life };
    return {
      name: agent.name,
      address: session?.report.address || (session?.address ?? ''),
      port: 0,
      tags: { ...(session?.report ?? agent.restored)?.tags, ...agent.tags, ...own },
      ...this.#statusOf(entry, nowMs),
      epoch: session?.report.epoch ?? epoch(0),
      storeId: null,
      clusterId: null,
      commandLevel: session?.commandLevel ?? commandLevel,
    };
  }

  #statusOf(
    { agent, session, downSinceMs }: Entry,
    nowMs: MonoMs,
  ): Pick<Member, 'status' | 'hasLeft' | 'isLongAway' | 'hasDied'> {
    const how = session?.end?.how;
    const isWithin = (durationMs: number): boolean => {
      const untilMs = (downSinceMs ?? Number.POSITIVE_INFINITY) + durationMs;
      if (nowMs < untilMs) this.#deadlineMs = Math.min(this.#deadlineMs, untilMs);
      return nowMs < untilMs;
    };
    const hasLeft = session === undefined ? agent.restored?.hasLeft !== false : how === 'left';
    if (hasLeft) return { status: 'left', hasLeft: true };
    const returnMs =
      (how === 'lost' ? limits.agentReturnMs : limits.orphanReturnMs) + returnSpreadMs(this.#entries.size);
    // After a restore, agents may be in a long pause between their attempts to connect.
    if (session === undefined && isWithin(limits.restoredReturnMs)) return { status: 'left' };
    if (session !== undefined && how !== 'stopped' && isWithin(returnMs))
      return { status: session.report.isLeaving ? 'leaving' : 'alive' };
    const isShortLived = agent.isShortLived === true || isShortLivedNode(session?.report.tags ?? null);
    return statusOfAbsent({
      hasDied: how !== 'stopped' && !isShortLived,
      isLong: !isWithin(this.#options.forgetFailedMs),
    });
  }
}
