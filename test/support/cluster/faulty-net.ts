import type { Prng } from '../../../bench/support/prng.ts';

export interface NetFaults {
  /** How many of 1,000 messages are lost, and how many arrive twice. */
  readonly lost: number;
  readonly doubled: number;
  readonly delayMs: readonly [number, number];
}

export const calmNet: NetFaults = { lost: 0, doubled: 0, delayMs: [1, 3] };

/**
 * A simulated network that loses, delays and duplicates messages, depending on a seed. Connections can be cut in one
 * direction or in both.
 */
export class FaultyNet {
  faults: NetFaults = calmNet;
  readonly #random: Prng;
  readonly #after: (delayMs: number, action: () => void) => void;
  readonly #cut = new Set<string>();
  readonly #withoutDatagrams = new Set<string>();

  constructor(random: Prng, after: (delayMs: number, action: () => void) => void) {
    this.#random = random;
    this.#after = after;
  }

  /** Drops all messages from one node to another. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Simulates a firewall that drops all datagrams from and to the node, but allows streams. */
  blockDatagrams(node: string): void {
    this.#withoutDatagrams.add(node);
  }

  /** Disconnects two groups of nodes from each other. */
  part(some: readonly string[], others: readonly string[]): void {
    for (const one of some) {
      for (const other of others) {
        this.cut(one, other);
        this.cut(other, one);
      }
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  passes(from: string, to: string): boolean {
    return !this.#cut.has(`${from}>${to}`);
  }

  /** Sends a datagram. It may be lost, or arrive twice. */
  carry(from: string, to: string, arrive: () => void): void {
    const { lost, doubled, delayMs } = this.faults;
    if (this.#withoutDatagrams.has(from) || this.#withoutDatagrams.has(to)) return;
    if (!this.passes(from, to) || this.#random.below(1_000) < lost) return;
    const copies = this.#random.below(1_000) < doubled ? 2 : 1;
    for (let copy = 0; copy < copies; copy += 1) this.#after(this.#random.between(...delayMs), arrive);
  }

  /** Sends a request over a stream. It is either delivered completely, or fails. */
  converse(from: string, to: string, ask: () => void, failed: () => void): void {
    const isOpen = this.passes(from, to) && this.passes(to, from);
    this.#after(this.#random.between(...this.faults.delayMs), isOpen ? ask : failed);
  }
}
