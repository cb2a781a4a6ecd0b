/* Which rerun applies to a list of runs that are not done. Pages only choose the words for it. */

import type { JobName } from '../../../src/common/units.ts';
import { objectOf, oneOf, optional, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { actionsOfListed, isRepeatable, offered } from '../access/actions.ts';
import type { Caller } from '../access/authentication.ts';
import { timeOf } from '../server/answers.ts';
import { WorkUnderWay } from './under-way.ts';

/** Reading the jobs of this many runs takes a few milliseconds. */
const EXAMINED_ROWS = 100;

export const rerunOfferSchema = objectOf({
  action: {
    ...oneOf(['rerun_one', 'rerun_all', 'rerun_some']),
    description:
      '`rerun_one` repeats `run`, and `rerun_all` each run that is not done. Otherwise, only the plan says which.',
  },
  run: optional(objectOf({ job: text, scheduled_at: time, id: text })),
});
type RerunOffer = ValueOf<typeof rerunOfferSchema>;

/** The selected runs of one job. `repeatable`: how many of them a rerun starts itself. */
interface WorkOfJob {
  readonly job: JobName;
  readonly repeatable: number;
  readonly oldest: NotDoneRun;
}

/** Answers what one caller can do with runs that are not done. Use it for one response. */
export class RerunOffers {
  readonly underWay: WorkUnderWay;
  readonly #state: StateReads;
  readonly #caller: Caller | null;

  constructor(state: StateReads, caller: Caller | null) {
    this.#state = state;
    this.#caller = caller;
    this.underWay = new WorkUnderWay(state);
  }

  /** The role is checked first, because reading the jobs of a long list takes longer. */
  hasRole(job: JobName, action: 'rerun' | 'dismiss'): boolean {
    return offered(this.#caller, job, { rerun: true, dismiss: true }).includes(action);
  }

  /** Whether a rerun that selects these runs would start one. */
  mayRerun({ job: name, repeatable, oldest }: WorkOfJob): boolean {
    if (!this.hasRole(name, 'rerun')) return false;
    if (repeatable === 0 && oldest.state !== 'blocked') return false;
    const job = this.#state.job(oldest.job);
    if (job === undefined || (job.name === name && this.underWay.hasAllOf(job))) return false;
    // A run that is only blocked is repaired by repeating its parents.
    return repeatable > 0 || isRepeatable(job, oldest);
  }

  isUnderWay(run: NotDoneRun): boolean {
    const job = this.#state.job(run.job);
    return job !== undefined && this.underWay.has(job, run);
  }

  /** Undefined if a rerun that names this run would leave it out. */
  forOne(run: NotDoneRun | undefined): RerunOffer | undefined {
    const job = run && this.#state.job(run.job);
    if (run === undefined || job === undefined) return undefined;
    if (!actionsOfListed(this.#caller, job, run, this.underWay).includes('rerun')) return undefined;
    return { action: 'rerun_one', run: { job: run.job, scheduled_at: timeOf(run.atMs), id: run.purpose.id } };
  }
}

/** Adds up what the caller can do with the jobs of a list. */
export class ListOffers {
  readonly #offers: RerunOffers;
  #mayRerun = false;
  #mayDismiss = false;
  #repeatsAll = true;
  #runs = 0;
  #first: NotDoneRun | undefined;

  constructor(offers: RerunOffers) {
    this.#offers = offers;
  }

  add(work: WorkOfJob, runs: number): void {
    this.#mayRerun ||= this.#offers.mayRerun(work);
    this.#mayDismiss ||= this.#offers.hasRole(work.job, 'dismiss');
    this.#repeatsAll &&= work.repeatable === runs && this.#offers.hasRole(work.job, 'rerun');
    this.#runs += runs;
    this.#first ??= work.oldest;
  }

  get actions(): readonly 'dismiss'[] {
    return this.#mayDismiss ? ['dismiss'] : [];
  }

  /** `rows`: the runs in the response. `hasOthers`: whether further runs of these jobs are not done. */
  rerun(rows: readonly NotDoneRun[], hasOthers: boolean): RerunOffer | undefined {
    if (!this.#mayRerun) return undefined;
    const one = this.#runs === 1 ? this.#offers.forOne(this.#first) : undefined;
    if (one !== undefined) return one;
    const underWay = rows.slice(0, EXAMINED_ROWS).filter((run) => this.#offers.isUnderWay(run)).length;
    if (underWay === this.#runs) return undefined;
    return { action: this.#repeatsAll && underWay === 0 && !hasOthers ? 'rerun_all' : 'rerun_some' };
  }
}
