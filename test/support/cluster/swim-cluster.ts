import { isLive } from '../../../actors/membership/core/member-table.ts';
import { type SwimProfile, swimProfiles } from '../../../actors/membership/core/profile.ts';
import { SwimCore, type SwimEffect } from '../../../actors/membership/core/swim.ts';
import type { Announcement, Endpoint, KnownNode, Stage } from '../../../actors/membership/core/types.ts';
import { updateBytes } from '../../../actors/membership/packets.ts';
import { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { epoch, type MonoMs, monoMs, nodeName } from '../../../src/common/units.ts';
import { type TimerHandle, TimerHeap } from '../../../src/runtime/timer-heap.ts';
import { FaultyNet } from './faulty-net.ts';

export interface SwimNode {
  readonly name: string;
  readonly at: Endpoint;
  readonly core: SwimCore;
  /** If this is true, the node neither receives nor sends messages. */
  isDown: boolean;
  nameTakenBy: Endpoint | null;
  hasSpread: boolean;
  wake: TimerHandle<() => void> | null;
}

const keyOf = ({ address, port }: Endpoint): string => `${address}:${port}`;

/** Simulates nodes with the SWIM core in virtual time. The faults of their network depend on the seed. */
export class SwimCluster {
  readonly net: FaultyNet;
  readonly random: Prng;
  readonly nodes: SwimNode[] = [];
  readonly #byAddress = new Map<string, SwimNode>();
  readonly #queue = new TimerHeap<() => void>();
  readonly #profile: SwimProfile;
  readonly #sizeOf: (update: Parameters<typeof updateBytes>[0]) => number;
  now: MonoMs = monoMs(1_000);
  datagrams = 0;

  constructor(seed: number, profile: SwimProfile = swimProfiles.lan, sizeOf = updateBytes) {
    this.random = new Prng(seed);
    this.#profile = profile;
    this.#sizeOf = sizeOf;
    this.net = new FaultyNet(this.random.fork('net'), (delayMs, action) => this.after(delayMs, action));
  }

  after(delayMs: number, action: () => void): TimerHandle<() => void> {
    return this.#queue.add(this.now + delayMs, action);
  }

  /** Adds a node that knows no others. By default, each new node has a higher `generation`. */
  add(name: string, fields: Partial<Announcement> = {}): SwimNode {
    const address = `10.${this.nodes.length >> 8}.${this.nodes.length & 255}.1`;
    const details = { tags: {}, epoch: epoch(1), storeId: null, clusterId: null, commandLevel: 1 };
    const self: Announcement = {
      name: nodeName(name),
      generation: this.nodes.length + 1,
      incarnation: 1,
      address,
      port: 8946,
      stage: 'alive',
      details,
      ...fields,
    };
    const core = new SwimCore(
      {
        self,
        profile: this.#profile,
        chance: this.random.fork(`${name} ${self.generation}`),
        sizeOf: this.#sizeOf,
        updateBytes: 500,
        datagramBytes: 1_148,
        forgetFailedMs: 3_600_000,
        forgetLeftMs: 3_600_000,
      },
      this.now,
    );
    const at = { address: self.address, port: self.port };
    const node: SwimNode = { name, at, core, isDown: false, nameTakenBy: null, hasSpread: false, wake: null };
    this.nodes.push(node);
    this.#byAddress.set(keyOf(at), node);
    return node;
  }

  node(name: string): SwimNode {
    const node = this.nodes.findLast((candidate) => candidate.name === name);
    assert(node !== undefined, `${name} must have been added`);
    return node;
  }

  /** Lets a node join the cluster: it requests the known nodes from `contact`. */
  join(node: SwimNode, contact: SwimNode): void {
    this.#converse(node, contact.at, (other) => {
      const known = other.core.knownNodes(this.now);
      this.step(node, (out) => node.core.joined(this.now, known, contact.at, out));
    });
  }

  /** Makes all nodes known to each other, without any updates that they still have to send. */
  acquaint(): void {
    const known: KnownNode[] = this.nodes.map(({ core }) => ({ announcement: core.self, health: 'alive', ageMs: 0 }));
    for (const { core, at } of this.nodes) {
      core.joined(this.now, known, at, []);
      for (let updates = 1; updates > 0; ) {
        const out: SwimEffect[] = [];
        core.receive(
          this.now,
          at,
          { type: 'ping', sequence: 1, name: core.self.name, generation: core.self.generation, updates: [] },
          out,
        );
        updates = out.reduce((sum, effect) => sum + (effect.type === 'send' ? effect.datagram.updates.length : 0), 0);
      }
    }
    for (const node of this.nodes) this.#arm(node);
  }

  announce(node: SwimNode, stage: Stage): void {
    this.step(node, (out) => node.core.announce(this.now, { stage }, out));
  }

  step(node: SwimNode, step: (out: SwimEffect[]) => void): void {
    if (node.isDown) return;
    const out: SwimEffect[] = [];
    step(out);
    for (const effect of out) this.#perform(node, effect);
    this.#arm(node);
  }

  /** Returns the names of all nodes that a node considers live, including its own. */
  seenLive(node: SwimNode): string[] {
    return node.core
      .members()
      .filter(isLive)
      .map(({ announcement }) => announcement.name as string)
      .sort();
  }

  /** Whether each running node considers exactly the running nodes live. */
  get isAgreed(): boolean {
    const running = this.nodes.filter(({ isDown }) => !isDown);
    return running.every(
      (node) =>
        running.every(({ name }) => {
          const state = node.core.member(nodeName(name));
          return state !== undefined && isLive(state);
        }) && node.core.members().filter(isLive).length === running.length,
    );
  }

  runFor(durationMs: number): void {
    this.runUntil(() => false, durationMs);
  }

  /**
   * Advances the time until the predicate is true, which is checked every 10 ms. Returns false if this takes too long.
   */
  runUntil(predicate: () => boolean, withinMs: number): boolean {
    const end = this.now + withinMs;
    for (let until = this.now; until < end; ) {
      if (predicate()) return true;
      until = monoMs(Math.min(end, until + 10));
      for (let at = this.#queue.nextAt(); at !== null && at <= until; at = this.#queue.nextAt()) {
        const action = this.#queue.popDue(at);
        this.now = monoMs(Math.max(this.now, at));
        action?.();
      }
      this.now = until;
    }
    return predicate();
  }

  #perform(node: SwimNode, effect: SwimEffect): void {
    if (effect.type === 'send') {
      this.datagrams += 1;
      const to = this.#byAddress.get(keyOf(effect.to));
      if (to === undefined) return;
      this.net.carry(node.name, to.name, () =>
        this.step(to, (out) => to.core.receive(this.now, node.at, effect.datagram, out)),
      );
    } else if (effect.type === 'sync') {
      const known = node.core.knownNodes(this.now);
      this.#converse(node, effect.with, (other) => {
        const answer = other.core.knownNodes(this.now);
        this.step(other, (out) => other.core.merge(this.now, known, out));
        this.after(1, () => this.step(node, (out) => node.core.merge(this.now, answer, out)));
      });
    } else if (effect.type === 'nameTaken') {
      node.nameTakenBy = effect.by;
      node.isDown = true;
    } else if (effect.type === 'spread') {
      node.hasSpread = true;
    }
  }

  #converse(node: SwimNode, to: Endpoint, ask: (other: SwimNode) => void): void {
    const other = this.#byAddress.get(keyOf(to));
    if (other === undefined) return;
    const failed = (): void => undefined;
    this.net.converse(node.name, other.name, () => (other.isDown ? failed() : ask(other)), failed);
  }

  #arm(node: SwimNode): void {
    const at = node.core.nextDeadline();
    if (node.wake?.live && node.wake.at === at) return;
    if (node.wake !== null) this.#queue.cancel(node.wake);
    node.wake =
      at === null
        ? null
        : this.#queue.add(Math.max(at, this.now), () => this.step(node, (out) => node.core.tick(this.now, out)));
  }
}
