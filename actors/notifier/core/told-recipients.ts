import { partKey, type ProblemReads } from '../../../src/state/problems/problem-reads.ts';
import type { ToldRecipient } from '../../../src/state/problems/records.ts';

const keyOf = ({ problem, recipient }: ToldRecipient): string => partKey(problem, recipient);

/** The messages that each recipient has got about each problem. The replicated state only gets what was delivered. */
export class ToldRecipients {
  readonly #state: ProblemReads;
  /** What was delivered, but the state doesn't contain yet. */
  readonly #unsaved = new Map<string, ToldRecipient>();

  constructor(state: ProblemReads) {
    this.#state = state;
  }

  last(problem: string, hash: string): ToldRecipient | undefined {
    const key = partKey(problem, hash);
    const [own, stored] = [this.#unsaved.get(key), this.#state.get('toldRecipients', key)];
    return own === undefined || (stored !== undefined && stored.revision > own.revision) ? stored : own;
  }

  record(told: ToldRecipient): void {
    this.#unsaved.set(keyOf(told), told);
  }

  /** Returns what has to be stored with the command `recordTold`. */
  unsaved(limit: number): readonly ToldRecipient[] {
    return [...this.#unsaved.values()].slice(0, limit);
  }

  /** Must be called when the state contains these records. */
  saved(records: readonly ToldRecipient[]): void {
    for (const told of records) if (this.#unsaved.get(keyOf(told)) === told) this.#unsaved.delete(keyOf(told));
  }
}
