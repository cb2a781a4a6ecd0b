import type { JobName } from '../../../common/units.ts';
import type { PlanSample } from './long-lists.ts';
import type { NotDoneRun } from './records.ts';
import { isPlannedWork } from './undone-plans.ts';

export interface UnreadCounts {
  readonly runs: number;
  readonly blocked: number;
}

const none: UnreadCounts = { runs: 0, blocked: 0 };

/**
 * Lets a page read only those of a job's many planned runs that it can show, and takes the number of the others from
 * the running totals. This suits selections that include all planned runs of a job, or none.
 */
export class UnreadPlans {
  readonly #choose: PlanSample;
  readonly #unread = new Map<JobName, UnreadCounts>();

  /** `choose` must return at least one run, and none twice. */
  constructor(choose: PlanSample) {
    this.#choose = choose;
  }

  /** The argument for `notDoneParts`. */
  readonly sample: PlanSample = (totals) => {
    const chosen = this.#choose(totals);
    if (chosen === undefined) return undefined;
    const blocked = chosen.filter(({ state }) => state === 'blocked');
    this.#unread.set(totals.job, {
      runs: Math.max(0, totals.runs - chosen.length),
      blocked: Math.max(0, totals.blocked - blocked.length),
    });
    return chosen;
  };

  /** Counts the runs for which these selected runs of one job stand, but only once for each job. */
  takeFor(selected: readonly NotDoneRun[]): UnreadCounts {
    const job = selected.find(({ purpose }) => isPlannedWork(purpose))?.job;
    if (job === undefined) return none;
    const counts = this.#unread.get(job) ?? none;
    this.#unread.delete(job);
    return counts;
  }
}
