import type { AttemptId } from '../../../src/common/units.ts';
import type { OutputPart } from '../../../src/state/runs/attempts/node-messages.ts';
import type { Clock } from '../server/clock.ts';

const limits = {
  /** Time limit for a node to send the output that a running attempt has written so far. */
  outputSnapshotMs: 2_000,
} as const;

/**
 * The current output of a running attempt. If the output is long, only its last part is included, because the node
 * doesn't store the rest.
 */
export type OutputSoFar = Pick<OutputPart, 'offset' | 'chunk' | 'times' | 'linesBefore'>;

type Done = (output: OutputSoFar | null) => void;

/** Requests the current output of running attempts from the nodes on which they run. */
export class OutputSnapshots {
  readonly #wanted: (id: AttemptId, isWanted: boolean) => void;
  readonly #after: Clock['after'];
  readonly #waiting = new Map<AttemptId, Done>();

  constructor(wanted: (id: AttemptId, isWanted: boolean) => void, after: Clock['after']) {
    this.#wanted = wanted;
    this.#after = after;
  }

  /**
   * Passes the current output of a running attempt to `done`, or null if the attempt has just ended or its node
   * doesn't respond in time. Until then, this must not be called again for the same attempt.
   */
  read(id: AttemptId, done: Done): void {
    const cancel = this.#after(limits.outputSnapshotMs, () => this.#end(id, null));
    this.#waiting.set(id, (output) => {
      cancel();
      done(output);
    });
    this.#wanted(id, true);
  }

  isWaitingFor(id: AttemptId): boolean {
    return this.#waiting.has(id);
  }

  arrived(output: Omit<OutputPart, 'type'>): void {
    if (output.part !== 'live') this.#end(output.id, output.part === 'last' ? null : output);
  }

  #end(id: AttemptId, output: OutputSoFar | null): void {
    const done = this.#waiting.get(id);
    if (!this.#waiting.delete(id)) return;
    this.#wanted(id, false);
    done?.(output);
  }
}
