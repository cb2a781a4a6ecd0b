import { assertNever } from '../../src/common/assert.ts';
import type { MonoMs, NodeName } from '../../src/common/units.ts';
import { RepeatedWarnings } from '../../src/runtime/log.ts';
import type { Context } from '../../src/runtime/types.ts';
import { type ProfileName, swimProfiles } from './core/profile.ts';
import { SwimCore, type SwimEffect } from './core/swim.ts';
import type { Announcement, Endpoint, KnownNode } from './core/types.ts';
import type { GossipHandler, GossipNetwork } from './network.ts';
import {
  decodeAnswer,
  decodeDatagram,
  decodeKeyAnswer,
  decodeQuestion,
  encodeAnswer,
  encodeDatagram,
  encodeKeyAnswer,
  encodeQuestion,
  type KeyAnswer,
  type KeyQuestion,
  PACKET_EXTRA_BYTES,
  type StreamQuestion,
  updateBytes,
} from './packets.ts';
import type { MembershipCommand } from './protocol.ts';

const limits = {
  /** Maximum size of a gossip datagram, in bytes. Any network carries this without fragmentation. */
  datagramBytes: 1_200,
} as const;

const TIMER = 'swim';
/** Maximum size of the content of a datagram, before encryption. */
const DATAGRAM_BODY_BYTES = limits.datagramBytes - PACKET_EXTRA_BYTES;
/** UDP counts as blocked if a node leaves this many consecutive probes unanswered, but responds over TCP. */
const BLOCKED_AFTER_PROBES = 3;
const TOMBSTONE_MS = 24 * 3_600_000;

export interface GossipEvents {
  changed(): void;
  /** Another live node has the same name as this one. */
  nameTaken(by: Endpoint): void;
  /** The last announcement of this node has probably reached the other nodes. */
  spread(): void;
  /** Another node requests the IDs of this node's encryption keys, or changes the keys. */
  answerKeyQuestion(question: KeyQuestion): KeyAnswer;
}

export interface GossipOptions {
  readonly self: Omit<Announcement, 'generation' | 'incarnation'>;
  readonly profile: ProfileName;
  readonly forgetFailedMs: number;
}

type Call<Method extends keyof SwimCore> = SwimCore[Method] extends (now: MonoMs, ...rest: infer Rest) => void
  ? Rest extends [...infer Arguments, SwimEffect[]]
    ? Arguments
    : never
  : never;

/** Connects `SwimCore` to the network. If there is no network, this node runs alone. */
export class Gossip implements GossipHandler {
  readonly #context: Context<MembershipCommand>;
  readonly #events: GossipEvents;
  readonly core: SwimCore;
  #network: GossipNetwork | null = null;
  readonly #warnings: RepeatedWarnings;

  constructor(context: Context<MembershipCommand>, options: GossipOptions, events: GossipEvents) {
    this.#context = context;
    this.#events = events;
    this.#warnings = new RepeatedWarnings(context);
    const { forgetFailedMs } = options;
    this.core = new SwimCore(
      {
        self: { ...options.self, generation: context.wallNow(), incarnation: 1 },
        profile: swimProfiles[options.profile],
        chance: context.random,
        sizeOf: updateBytes,
        updateBytes: DATAGRAM_BODY_BYTES / 2,
        datagramBytes: DATAGRAM_BODY_BYTES,
        forgetFailedMs,
        forgetLeftMs: TOMBSTONE_MS,
      },
      context.monoNow(),
    );
  }

  get network(): GossipNetwork | null {
    return this.#network;
  }

  opened(network: GossipNetwork): void {
    this.#network = network;
    this.#arm();
  }

  close(): void {
    this.#network?.close();
    this.#network = null;
    this.#context.disarm(TIMER);
  }

  announce(...fields: Call<'announce'>): void {
    this.#step((now, out) => this.core.announce(now, ...fields, out));
  }

  remove(node: NodeName): boolean {
    let isRemoved = false;
    this.#step((now, out) => {
      isRemoved = this.core.remove(now, node, out);
    });
    return isRemoved;
  }

  joined(...told: Call<'joined'>): void {
    this.#step((now, out) => this.core.joined(now, ...told, out));
  }

  merge(nodes: readonly KnownNode[]): void {
    this.#step((now, out) => this.core.merge(now, nodes, out));
  }

  timer(): void {
    this.#step((now, out) => this.core.tick(now, out));
  }

  datagram(from: Endpoint, body: Uint8Array): void {
    this.#context.enter(() => {
      const datagram = this.#read(body, from.address, decodeDatagram);
      if (datagram !== null) this.#step((now, out) => this.core.receive(now, from, datagram, out));
    });
  }

  question(body: Uint8Array, answer: (body: Uint8Array) => void): void {
    this.#context.enter(() => {
      const question = this.#read(body, '', decodeQuestion);
      if (question === null) return;
      if (question.type === 'keys') {
        answer(encodeKeyAnswer(this.#events.answerKeyQuestion(question.keys)));
        return;
      }
      // The received member list is merged before this node replies. If the other node suspects this one, the reply
      // then already refutes the suspicion.
      if (question.type === 'sync') this.merge(question.known);
      answer(encodeAnswer(this.core.knownNodes(this.#context.monoNow())));
    });
  }

  dropped(reason: string, from: string): void {
    this.#context.enter(() => this.#noteDropped(reason, from));
  }

  /** Requests the member list of another node. */
  fetchMembers(at: Endpoint, done: (known: readonly KnownNode[] | Error) => void): void {
    this.#ask(at, { type: 'look' }, decodeAnswer, done);
  }

  askForKeys(at: Endpoint, keys: KeyQuestion, done: (answer: KeyAnswer | Error) => void): void {
    this.#ask(at, { type: 'keys', keys }, decodeKeyAnswer, done);
  }

  #ask<Answer>(
    to: Endpoint,
    question: StreamQuestion,
    decode: (bytes: Uint8Array) => Answer,
    done: (answer: Answer | Error) => void,
  ): void {
    this.#network?.ask(to, encodeQuestion(question), (bytes) =>
      this.#context.enter(() => {
        const answer = bytes instanceof Error ? bytes : this.#read(bytes, to.address, decode);
        done(answer ?? new Error('its response is invalid'));
      }),
    );
  }

  #step(step: (now: MonoMs, out: SwimEffect[]) => void): void {
    const out: SwimEffect[] = [];
    step(this.#context.monoNow(), out);
    this.#arm();
    for (const effect of out) this.#perform(effect);
  }

  #perform(effect: SwimEffect): void {
    switch (effect.type) {
      case 'send':
        this.#context.count('gossip_sent');
        this.#network?.send(effect.to, encodeDatagram(effect.datagram));
        return;
      case 'sync': {
        const known = this.core.knownNodes(this.#context.monoNow());
        this.#ask(effect.with, { type: 'sync', known }, decodeAnswer, (answer) => {
          if (answer instanceof Error) {
            this.#context.count('gossip_sync_failed');
            return;
          }
          this.merge(answer);
          if (effect.name !== undefined) this.#warnOfBlockedUdp(effect.name, effect.with);
        });
        return;
      }
      case 'changed':
        this.#events.changed();
        return;
      case 'nameTaken':
        this.#events.nameTaken(effect.by);
        return;
      case 'spread':
        this.#events.spread();
        return;
      default:
        assertNever(effect);
    }
  }

  /**
   * Warns if a node answers over TCP but not over UDP. A single answer can also be missing because a datagram was lost
   * or the node is busy. So the warning requires several missing answers.
   */
  #warnOfBlockedUdp(node: NodeName, { address, port }: Endpoint): void {
    if ((this.core.member(node)?.unanswered ?? 0) < BLOCKED_AFTER_PROBES) return;
    const why = `UDP port ${port} is blocked between these nodes, although TCP works: open it for both`;
    this.#warnings.warn(`udp ${node}`, 'a node can only be reached over TCP, not over UDP', { node, address, why });
  }

  #arm(): void {
    const at = this.#network === null ? null : this.core.nextDeadline();
    if (at === null) this.#context.disarm(TIMER);
    else this.#context.arm(TIMER, at);
  }

  /** Decodes a message. Returns null if it is invalid. */
  #read<Value>(bytes: Uint8Array, from: string, decode: (bytes: Uint8Array) => Value): Value | null {
    try {
      return decode(bytes);
    } catch (error) {
      this.#noteDropped(error instanceof Error ? error.message : String(error), from);
      return null;
    }
  }

  #noteDropped(why: string, from: string): void {
    this.#context.count('gossip_dropped');
    this.#warnings.warn(`dropped ${from}: ${why}`, 'rejected a connection to the port for other nodes', { from, why });
  }
}
