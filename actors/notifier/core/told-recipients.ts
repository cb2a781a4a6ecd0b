import type { JobName, WallMs } from '../../../src/common/units.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import { labelOf } from '../../../src/state/notifications/channels.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import { partKey } from '../../../src/state/problems/problem-reads.ts';
import type { ToldRecipient } from '../../../src/state/problems/records.ts';
import type { Audience } from './told-jobs.ts';

const keyOf = ({ problem, recipient }: ToldRecipient): string => partKey(problem, recipient);

/** The messages that each recipient has got about each problem. The replicated state only gets what was delivered. */
export class ToldRecipients {
  readonly #state: TableReader;
  /** What was delivered, but the state doesn't contain yet. */
  readonly #unsaved = new Map<string, ToldRecipient>();

  constructor(state: TableReader) {
    this.#state = state;
  }

  last(problem: string, hash: string): ToldRecipient | undefined {
    const key = partKey(problem, hash);
    const own = this.#unsaved.get(key);
    const stored = this.#state.get('toldRecipients', key);
    if (own === undefined || stored === undefined) return own ?? stored;
    return stored.revision > own.revision ? stored : own;
  }

  /** Returns the jobs under which programs know the open incidents of a problem. */
  incidentJobs(problem: string): readonly JobName[] {
    const told = [...this.#unsaved.values()].filter((one) => one.problem === problem);
    this.#state.scan('toldRecipients', partKey(problem), (_, one) => told.push(one) > 0);
    return told.flatMap(({ incident, isOver }) => (isOver ? [] : (incident ?? [])));
  }

  /** `job`: one of the jobs in the message. */
  record(told: ToldRecipient, recipient: Recipient, job?: JobName): void {
    const shown = { label: labelOf(recipient), ...(job !== undefined && { job }) };
    this.#unsaved.set(keyOf(told), { ...told, ...shown });
  }

  /** Records a message to a program. No decision depends on this: it only lets the problem show who was notified. */
  recordEvent(problem: string, { job, listener: { hash, recipient } }: Audience, sentMs: WallMs): void {
    const blank = { revision: 0, messages: 0, isOver: false, allClears: 0, thread: '' };
    const last = this.last(problem, hash) ?? blank;
    this.record({ ...last, problem, recipient: hash, sentMs }, recipient, job);
  }

  /** Returns what has to be stored with the command `recordTold`. */
  unsaved(limit: number): readonly ToldRecipient[] {
    return [...this.#unsaved.values()].slice(0, limit);
  }

  /** Must be called when the state contains these records. */
  saved(records: readonly ToldRecipient[]): void {
    for (const told of records) {
      const key = keyOf(told);
      if (this.#unsaved.get(key) === told) this.#unsaved.delete(key);
    }
  }
}
