import { type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import type { MemberState, MemberTable } from './member-table.ts';
import type { SwimProfile } from './profile.ts';
import type { Datagram, Endpoint } from './types.ts';

const limits = {
  /** Maximum number of concurrent indirect probes. */
  maxRelayedProbes: 1_024,
} as const;

type WithoutUpdates<Message> = Message extends Datagram ? Omit<Message, 'updates'> : never;
/** The message in a datagram, without the updates that are added to it. */
export type Question = WithoutUpdates<Datagram>;
export type Send = (to: Endpoint, question: Question, about?: MemberState) => void;

/**
 * In a cluster of two nodes, usually only one of them sends pings. If its ping is late by more than this, the other
 * node sends one itself.
 */
const PING_LATE_MS = 100;

interface Probe {
  readonly target: MemberState;
  readonly generation: number;
  readonly sequence: number;
  readonly indirectAt: MonoMs;
  readonly endAt: MonoMs;
  /**
   * How many other nodes were asked to probe the target too. Null if the direct probe can still be answered in time.
   */
  helpers: number | null;
  nacks: number;
}

/** A probe that this node sends on behalf of another node (an indirect probe in SWIM). */
interface RelayedProbe {
  readonly asker: Endpoint;
  readonly sequence: number;
  readonly nackAt: MonoMs;
}

/** Probes one node after the other. If a node doesn't answer, other nodes are asked to probe it too. */
export class Prober {
  readonly #profile: SwimProfile;
  readonly #self: NodeName;
  readonly #table: MemberTable;
  readonly #health: LocalHealth;
  readonly #relayed = new Map<number, RelayedProbe>();
  #sequence: number;
  #probe: Probe | null = null;
  #nextAt: MonoMs;

  constructor(
    profile: SwimProfile,
    self: NodeName,
    table: MemberTable,
    health: LocalHealth,
    first: number,
    now: MonoMs,
  ) {
    this.#profile = profile;
    this.#self = self;
    this.#table = table;
    this.#health = health;
    this.#sequence = first;
    this.#nextAt = now;
  }

  get nextDeadline(): MonoMs {
    let at = this.#probe === null ? this.#nextAt : this.#probe.endAt;
    if (this.#probe !== null && this.#probe.helpers === null) at = this.#probe.indirectAt;
    for (const { nackAt } of this.#relayed.values()) if (nackAt < at) at = nackAt;
    return at;
  }

  newSequence(): number {
    this.#sequence = (this.#sequence + 1) % 0x1_0000_0000;
    return this.#sequence;
  }

  /**
   * Sends the probes and replies that are due. Returns the probed node if the time limit of the probe has passed, and
   * neither this node nor the helping nodes have received an answer. Otherwise, returns null.
   */
  tick(now: MonoMs, wanted: (state: MemberState) => boolean, send: Send): MemberState | null {
    for (const [sequence, { asker, nackAt, sequence: askedAs }] of this.#relayed) {
      if (nackAt > now) continue;
      this.#relayed.delete(sequence);
      send(asker, { type: 'nack', sequence: askedAs });
    }
    const probe = this.#probe;
    if (probe === null) {
      if (this.#nextAt <= now) this.#begin(now, wanted, send);
      return null;
    }
    if (probe.endAt <= now) {
      this.#probe = null;
      this.#nextAt = now;
      const missingNacks = (probe.helpers ?? 0) - probe.nacks;
      this.#health.change(probe.helpers === null || probe.helpers === 0 ? 1 : missingNacks);
      probe.target.unanswered += 1;
      return probe.target.announcement.generation === probe.generation && wanted(probe.target) ? probe.target : null;
    }
    if (probe.helpers === null && probe.indirectAt <= now) this.#askOthers(probe, wanted, send);
    return null;
  }

  acked(sequence: number, send: Send): void {
    if (this.#probe?.sequence === sequence) {
      this.#probe.target.unanswered = 0;
      this.#probe = null;
      this.#health.change(-1);
      return;
    }
    const relayed = this.#relayed.get(sequence);
    if (relayed === undefined) return;
    this.#relayed.delete(sequence);
    send(relayed.asker, { type: 'ack', sequence: relayed.sequence });
  }

  nacked(sequence: number): void {
    if (this.#probe?.sequence === sequence) this.#probe.nacks += 1;
  }

  /**
   * Called when a ping has arrived. It proves that its sender is alive, just like an answer, so the next probe of that
   * node can be skipped. In a cluster of two nodes, this means that only one of them sends pings. But if this node has
   * recently missed answers, it continues to probe, because only answers can show that its own connection works again.
   */
  pingedBy(now: MonoMs, from: Endpoint, wanted: (state: MemberState) => boolean): void {
    if (this.#probe !== null || this.#health.score > 0) return;
    if (!this.#table.skipNextIfAt(from, wanted)) return;
    this.#nextAt = monoMs(now + this.#profile.probeIntervalMs + PING_LATE_MS);
  }

  /** Probes a node on behalf of `asker`. */
  relayProbe(now: MonoMs, asker: Endpoint, question: Extract<Question, { type: 'pingFor' }>, send: Send): void {
    if (this.#relayed.size >= limits.maxRelayedProbes) return;
    const sequence = this.newSequence();
    const nackAt = monoMs(now + this.#profile.probeTimeoutMs * 0.8);
    this.#relayed.set(sequence, { asker, sequence: question.sequence, nackAt });
    send(question.target, { type: 'ping', sequence, name: question.name, generation: question.generation });
  }

  /** Cancels all probes. Called after this node was suspended, because missing answers prove nothing in this case. */
  forget(now: MonoMs): void {
    if (this.#probe !== null) this.#health.change(1);
    this.#probe = null;
    this.#nextAt = now;
    this.#relayed.clear();
  }

  #begin(now: MonoMs, wanted: (state: MemberState) => boolean, send: Send): void {
    const lastsMs = this.#health.scaled(this.#profile.probeIntervalMs);
    const endAt = monoMs(now + lastsMs);
    this.#nextAt = endAt;
    const target = this.#table.next(wanted);
    if (target === null) return;
    const { name, generation } = target.announcement;
    const sequence = this.newSequence();
    const indirectAt = monoMs(now + this.#profile.probeTimeoutMs);
    this.#probe = { target, generation, sequence, indirectAt, endAt, helpers: null, nacks: 0 };
    send(target.announcement, { type: 'ping', sequence, name, generation }, target);
  }

  #askOthers(probe: Probe, wanted: (state: MemberState) => boolean, send: Send): void {
    const { name, generation, address, port } = probe.target.announcement;
    const canHelp = (state: MemberState): boolean =>
      state !== probe.target && state.health === 'alive' && state.announcement.name !== this.#self && wanted(state);
    const helpers = this.#table.sample(this.#profile.indirectProbes, canHelp);
    probe.helpers = helpers.length;
    const question = {
      type: 'pingFor',
      sequence: probe.sequence,
      name,
      generation,
      target: { address, port },
    } as const;
    for (const helper of helpers) send(helper.announcement, question);
    // The ping is also repeated directly, because the first one may have been lost.
    send(probe.target.announcement, { type: 'ping', sequence: probe.sequence, name, generation }, probe.target);
  }
}

/**
 * Measures how well this node itself receives messages (Lifeguard's "local health multiplier"). If answers from several
 * nodes are missing, the problem is probably this node. It then gives the other nodes more time before it suspects
 * them.
 */
export class LocalHealth {
  readonly #most: number;
  #score = 0;

  constructor(most: number) {
    this.#most = most;
  }

  /** Increases with each missing answer, and decreases with each answer. 0 if the node works well. */
  get score(): number {
    return this.#score;
  }

  change(by: number): void {
    this.#score = Math.min(this.#most - 1, Math.max(0, this.#score + by));
  }

  scaled(durationMs: number): number {
    return durationMs * (this.#score + 1);
  }
}
