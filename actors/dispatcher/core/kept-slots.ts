import type { NodeName } from '../../../src/common/units.ts';
import { runsOutsideNodes } from '../../../src/state/jobs/executors.ts';
import { noProgress } from '../../../src/state/runs/attempts/outside-progress.ts';
import type { ProgressItem } from '../../../src/state/runs/command-fields.ts';
import { dispatcherLimits } from './limits.ts';
import type { Nodes } from './nodes.ts';
import type { OpenAttempts } from './open-attempts.ts';
import { changedProgress } from './outside-runs.ts';
import type { OpenAttempt, StoredRuns } from './types.ts';

const waitingFor =
  'its node does not respond, so it may still be running. It keeps the slot of its job until the node reports or is removed, or until you stop it';

/**
 * A job that names its node isn't stopped when that node loses contact, and neither is a job under an endless lease. So
 * its attempt must not count as lost when the node is silent, because the next run could then overlap with it
 * (guarantee P3). It stays open, and says why.
 */
export class KeptSlots {
  readonly #kept = new Set<OpenAttempt>();
  readonly #nodes: Nodes;
  readonly #attempts: OpenAttempts;
  readonly #stored: StoredRuns;

  constructor(nodes: Nodes, attempts: OpenAttempts, stored: StoredRuns) {
    this.#nodes = nodes;
    this.#attempts = attempts;
    this.#stored = stored;
  }

  /** Called when the lease of an attempt has expired. Returns what the state has to record. */
  keep(attempt: OpenAttempt): readonly ProgressItem[] {
    attempt.isUnheard = true;
    this.#kept.add(attempt);
    return changedProgress(this.#stored, attempt.start, { ...noProgress, waitingFor });
  }

  /** Called when the node has confirmed that an attempt is running. Returns what the state has to record. */
  confirm(attempt: OpenAttempt): readonly ProgressItem[] {
    attempt.isUnheard = false;
    this.#kept.delete(attempt);
    const { start } = attempt;
    const mayHaveBeenKept =
      start.keepsSlot === true || ((start.exclusive || start.limited === true) && !runsOutsideNodes(start));
    return mayHaveBeenKept ? changedProgress(this.#stored, start, noProgress) : [];
  }

  /** Returns the attempts that count as lost now. `ledForMs`: how long this server has been the leader. */
  takeReleased(ledForMs: number): readonly OpenAttempt[] {
    const released: OpenAttempt[] = [];
    for (const attempt of this.#kept) {
      const { start, phase } = attempt;
      const isOpen = this.#attempts.get(start.id) === attempt && phase !== 'ending';
      const isReleased = isOpen && (start.stop === 'request' || this.#isRemoved(start.node, ledForMs));
      if (isReleased) released.push(attempt);
      if (isReleased || !isOpen) this.#kept.delete(attempt);
    }
    return released;
  }

  /** After a power failure, the servers don't list a node before it has contacted them. */
  #isRemoved(node: NodeName, ledForMs: number): boolean {
    const { tags, wasListed } = this.#nodes.of(node);
    return tags === null && (wasListed || ledForMs > dispatcherLimits.bootMs);
  }

  clear(): void {
    this.#kept.clear();
  }
}
