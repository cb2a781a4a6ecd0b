import type { NodeName } from '../../../src/common/units.ts';
import { runsOutsideNodes } from '../../../src/state/jobs/executors.ts';
import { noProgress } from '../../../src/state/runs/attempts/outside-progress.ts';
import type { ProgressItem } from '../../../src/state/runs/command-fields.ts';
import { dispatcherLimits } from './limits.ts';
import type { Nodes } from './nodes.ts';
import type { OpenExecutions } from './open-executions.ts';
import { changedProgress } from './outside-runs.ts';
import type { OpenExecution, StoredRuns } from './types.ts';

const waitingFor =
  'its node does not respond, so it may still be running. It keeps the slot of its job until the node reports or is removed, or until you stop it';

/**
 * A job that names its node isn't stopped when that node loses contact, and neither is a job under an endless lease. So
 * its execution must not count as lost when the node is silent, because the next run could then overlap with it
 * (guarantee P3). It stays open, and says why.
 */
export class KeptSlots {
  readonly #kept = new Set<OpenExecution>();
  readonly #nodes: Nodes;
  readonly #executions: OpenExecutions;
  readonly #stored: StoredRuns;

  constructor(nodes: Nodes, executions: OpenExecutions, stored: StoredRuns) {
    this.#nodes = nodes;
    this.#executions = executions;
    this.#stored = stored;
  }

  /** Called when the lease of an execution has expired. Returns what the state has to record. */
  keep(execution: OpenExecution): readonly ProgressItem[] {
    execution.isUnheard = true;
    this.#kept.add(execution);
    return changedProgress(this.#stored, execution.start, { ...noProgress, waitingFor });
  }

  /** Called when the node has confirmed that an execution is running. Returns what the state has to record. */
  confirm(execution: OpenExecution): readonly ProgressItem[] {
    execution.isUnheard = false;
    this.#kept.delete(execution);
    const { start } = execution;
    const mayHaveBeenKept =
      start.keepsSlot === true || ((start.exclusive || start.limited === true) && !runsOutsideNodes(start));
    return mayHaveBeenKept ? changedProgress(this.#stored, start, noProgress) : [];
  }

  /** Returns the executions that count as lost now. `ledForMs`: how long this server has been the leader. */
  takeReleased(ledForMs: number): readonly OpenExecution[] {
    const released: OpenExecution[] = [];
    for (const execution of this.#kept) {
      const { start, phase } = execution;
      const isOpen = this.#executions.get(start.id) === execution && phase !== 'ending';
      const isReleased = isOpen && (start.stop === 'request' || this.#isRemoved(start.node, ledForMs));
      if (isReleased) released.push(execution);
      if (isReleased || !isOpen) this.#kept.delete(execution);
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
