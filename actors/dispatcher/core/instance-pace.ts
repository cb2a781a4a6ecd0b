import { Fifo } from '../../../src/common/fifo.ts';
import { isInstanceName } from '../../../src/state/jobs/instances/names.ts';
import type { WaitingWork, WaitingWorkItem } from './waiting-work.ts';

export const limits = {
  /** Maximum number of requested runs of instances that get their nodes in one round. This takes about 50 ms. */
  instancesPerRound: 250,
} as const;

/** Scheduled work isn't paced, because the due times of one job are judged together. */
const isPaced = ({ work }: WaitingWorkItem): boolean => work.cause === 'manual' && isInstanceName(work.job);

/**
 * A request to run a job with `per_node` opens the work of all instances at once. It is assigned in rounds, so that the
 * launches of other jobs don't wait behind all of it.
 */
export class InstancePace {
  readonly #work: WaitingWork;
  readonly #postponed = new Fifo<WaitingWorkItem>();

  constructor(work: WaitingWork) {
    this.#work = work;
  }

  get hasPostponed(): boolean {
    return this.#postponed.size > 0;
  }

  /** Returns the work to assign now. `hasRoom`: whether few enough earlier assignments are pending for another round. */
  select(due: readonly WaitingWorkItem[], hasRoom: boolean): readonly WaitingWorkItem[] {
    const paced = due.filter(isPaced);
    if (!this.hasPostponed && paced.length <= limits.instancesPerRound) return due;
    for (const item of paced) this.#postponed.push(item);
    const others = due.filter((item) => !isPaced(item));
    return hasRoom ? [...others, ...this.#takeRound()] : others;
  }

  clear(): void {
    this.#postponed.clear();
  }

  #takeRound(): readonly WaitingWorkItem[] {
    const round: WaitingWorkItem[] = [];
    while (round.length < limits.instancesPerRound) {
      const item = this.#postponed.shift();
      if (item === undefined) break;
      // In the meantime, the work may have been deleted or replaced.
      if (this.#work.has(item)) round.push(item);
    }
    return round;
  }
}
