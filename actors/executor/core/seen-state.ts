import { type ExecutionId, type Stamp, stamp, stampOf } from '../../../src/common/units.ts';
import type { SeenState } from '../../../src/state/runs/node-messages.ts';

/**
 * Remembers how far the cluster's state has progressed. The node sends this in its first report to each leader. If the
 * leader's state is older, the servers were restored from an old copy, and jobs that ran since then must not be
 * launched again.
 */
export class NewestSeenState {
  #lastStamp: Stamp;
  #lastEnded: ExecutionId | null;

  /** `started`: the executions in the journal. One of them may have a higher stamp (launch number) than `stored`. */
  constructor(stored: SeenState | undefined, started: Iterable<ExecutionId>) {
    this.#lastStamp = stored?.lastStamp ?? stamp(0n);
    this.#lastEnded = stored?.lastEnded ?? null;
    for (const id of started) this.stampSeen(stampOf(id));
  }

  stampSeen(seen: Stamp): void {
    if (seen > this.#lastStamp) this.#lastStamp = seen;
  }

  endCommitted(id: ExecutionId): void {
    this.#lastEnded = id;
  }

  get state(): SeenState {
    return { lastStamp: this.#lastStamp, lastEnded: this.#lastEnded };
  }
}
