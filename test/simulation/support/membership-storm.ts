import { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { nodeName } from '../../../src/common/units.ts';
import { SwimCluster, type SwimNode } from '../../support/cluster/swim-cluster.ts';

export const count = 6;

export type Fault =
  | { readonly type: 'die' | 'return' | 'restart'; readonly node: number }
  | { readonly type: 'cut'; readonly node: number; readonly other: number }
  | { readonly type: 'part'; readonly node: number }
  | { readonly type: 'heal' };

/**
 * A cluster with faults. `current` contains the current generation of each node: a node that restarts gets another
 * address, and its previous generation remains as a failed node.
 */
export class FaultyCluster {
  readonly cluster: SwimCluster;
  readonly current: SwimNode[];

  constructor(seed: number) {
    this.cluster = new SwimCluster(seed);
    this.cluster.net.faults = { lost: 50, doubled: 50, delayMs: [1, 80] };
    this.current = Array.from({ length: count }, (_, at) => this.cluster.add(`n${at}`));
    for (const joining of this.current.slice(1)) this.cluster.join(joining, this.current[0]!);
    this.cluster.runFor(5_000);
  }

  strike(struck: Fault): void {
    const { cluster, current } = this;
    if (struck.type === 'heal') cluster.net.heal();
    else if (struck.type === 'cut') cluster.net.cut(`n${struck.node}`, `n${struck.other}`);
    else if (struck.type === 'part') {
      const names = current.map(({ name }) => name);
      cluster.net.part(names.slice(0, struck.node), names.slice(struck.node));
    } else {
      const hit = current[struck.node]!;
      const contact = current.find((other) => other !== hit && !other.isDown);
      if (struck.type === 'return' && hit.nameTakenBy === null) this.#wake(hit);
      else hit.isDown = true;
      if (struck.type !== 'restart' || contact === undefined) return;
      current[struck.node] = cluster.add(hit.name);
      cluster.join(current[struck.node]!, contact);
    }
  }

  #wake(hit: SwimNode): void {
    hit.isDown = false;
    this.cluster.step(hit, (out) => hit.core.tick(this.cluster.now, out));
  }

  /** Starts all nodes and repairs the network, so that all nodes can find each other again. */
  recover(): void {
    const { cluster, current } = this;
    cluster.net.heal();
    cluster.net.faults = { lost: 10, doubled: 10, delayMs: [1, 10] };
    for (const hit of current) if (hit.nameTakenBy === null) this.#wake(hit);
    const known = (seen: SwimNode): number => seen.core.members().length;
    const contact = current.reduce((most, node) => (known(node) > known(most) ? node : most));
    // Two nodes that restart at the same time may have found only each other.
    for (const node of current) if (node.core.member(nodeName(contact.name)) === undefined) cluster.join(node, contact);
  }

  /**
   * Returns whether each node sees all live generations, and no others, within ten minutes. It can take this long
   * because a node only contacts one random failed node every 30 seconds.
   */
  agrees(): boolean {
    const { cluster, current } = this;
    const names = current.map(({ name }) => name).sort();
    const knowsLife = (seer: SwimNode, { name, core }: SwimNode): boolean =>
      seer.core.member(nodeName(name))?.announcement.generation === core.self.generation;
    const sees = (seer: SwimNode): boolean =>
      cluster.seenLive(seer).join() === names.join() && current.every((other) => knowsLife(seer, other));
    return cluster.runUntil(() => current.every(sees), 600_000);
  }
}

const faultTypes = ['die', 'return', 'restart', 'cut', 'part', 'part', 'heal'] as const;

/** Simulates random faults, and then none. After that, all nodes must agree again. */
export function stormOfMembership(seed: number): void {
  const random = new Prng(seed);
  const faulty = new FaultyCluster(seed);
  for (let strikes = random.between(1, 12); strikes > 0; strikes -= 1) {
    const type = faultTypes[random.below(faultTypes.length)] ?? 'heal';
    const [node, other] = [random.below(count), random.below(count)];
    faulty.strike(type === 'heal' ? { type } : type === 'cut' ? { type, node, other } : { type, node });
    faulty.cluster.runFor(random.below(20_000));
  }
  faulty.recover();
  assert(faulty.agrees(), 'all nodes must see the same nodes');
}
