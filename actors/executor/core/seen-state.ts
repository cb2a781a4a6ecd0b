import { type AttemptId, type Stamp, stamp, stampOf } from '../../../src/common/units.ts';
import type { Receipt, SeenState } from '../../../src/state/runs/attempts/node-messages.ts';

/**
 * Remembers how far the cluster's state has progressed. The node sends this in its first report to each leader. If the
 * leader's state is older, the servers were restored from an old copy, and jobs that ran since then must not be
 * launched again.
 */
export class NewestSeenState {
  #lastStamp: Stamp;
  #lastEnded: AttemptId | null;
  readonly #receipts = new Map<Receipt['kind'], Receipt>();

  /** `started`: the attempts in the journal. One of them may have a higher stamp (launch number) than `stored`. */
  constructor(stored: SeenState | undefined, started: Iterable<AttemptId>) {
    this.#lastStamp = stored?.lastStamp ?? stamp(0n);
    this.#lastEnded = stored?.lastEnded ?? null;
    for (const receipt of stored?.receipts ?? []) this.keep(receipt);
    for (const id of started) this.stampSeen(stampOf(id));
  }

  stampSeen(seen: Stamp): void {
    if (seen > this.#lastStamp) this.#lastStamp = seen;
  }

  endCommitted(id: AttemptId): void {
    this.#lastEnded = id;
  }

  /** A repeated start has an earlier stamp, whose receipt proves less. */
  keep(receipt: Receipt): void {
    const known = this.#receipts.get(receipt.kind);
    const isOlder = receipt.kind !== 'end' && known !== undefined && BigInt(receipt.value) < BigInt(known.value);
    if (!isOlder) this.#receipts.set(receipt.kind, receipt);
  }

  get state(): SeenState {
    const seen = { lastStamp: this.#lastStamp, lastEnded: this.#lastEnded };
    return this.#receipts.size === 0 ? seen : { ...seen, receipts: [...this.#receipts.values()] };
  }
}
