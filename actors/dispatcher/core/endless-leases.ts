import type { NodeName } from '../../../src/common/units.ts';
import type { LeaseRenewal } from '../../../src/state/runs/attempts/node-messages.ts';
import type { PendingProposals } from './batching.ts';
import type { Effect } from './types.ts';

/**
 * The only server gets a lease without an end, but only after the log has recorded that. The record stays until the node
 * itself says that it has given up this lease. So whichever server leads later, it never concludes from the silence of
 * this node that its jobs have stopped (guarantee P3).
 */
export class EndlessLeases {
  readonly #proposals: PendingProposals;
  /** A number is the proposal that changes the record. After a refusal, the record is `unknown`. */
  readonly #records = new Map<NodeName, 'recorded' | 'unknown' | number>();

  constructor(proposals: PendingProposals) {
    this.#proposals = proposals;
  }

  /** A proposal that was made before this call may still change a record, so each one is written again. */
  begin(stored: readonly NodeName[]): void {
    this.#records.clear();
    for (const node of stored) this.#records.set(node, 'unknown');
  }

  mayBeHeld(node: NodeName): boolean {
    return this.#records.has(node);
  }

  isRecorded(node: NodeName): boolean {
    return this.#records.get(node) === 'recorded';
  }

  renewed({ node, isEndless }: LeaseRenewal, isOnlyServer: boolean, out: Effect[]): void {
    const record = this.#records.get(node);
    if (typeof record === 'number') return;
    if (isOnlyServer && record !== 'recorded') this.#propose(node, true, out);
    else if (!isOnlyServer && isEndless !== true) this.release(node, out);
  }

  release(node: NodeName, out: Effect[]): void {
    if (this.#records.has(node)) this.#propose(node, false, out);
  }

  proposalEnded(node: NodeName, isHeld: boolean, proposal: number, isRefused: boolean): void {
    if (this.#records.get(node) !== proposal) return;
    if (isRefused) this.#records.set(node, 'unknown');
    else if (isHeld) this.#records.set(node, 'recorded');
    else this.#records.delete(node);
  }

  #propose(node: NodeName, isHeld: boolean, out: Effect[]): void {
    this.#records.set(node, this.#proposals.propose({ type: 'recordEndlessLease', node, isHeld }, out));
  }
}
