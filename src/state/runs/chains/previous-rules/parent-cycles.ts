import { jobName, stamp, type WallMs, wallMs, wallMsOfInstant, wallNsOf } from '../../../../common/units.ts';
import type { JobRecord } from '../../../jobs/records.ts';
import type { Ledger } from '../../../machine/ledger.ts';
import { noteOf, type ParentCycle, type ParentEnd, type Run, type RunRef } from '../../records.ts';
import { parentsOf } from '../after.ts';

/** The run of a parent. */
export type ParentRunRef = Pick<ParentEnd, 'job' | 'origins'>;

/** A run of a parent. If other jobs have triggered it, `dueMs` is the due time of the run at the start of the chain. */
interface ParentRun {
  readonly job: string;
  readonly dueMs: WallMs;
}

type OtherRun = Pick<ParentRun, 'job'> & Partial<ParentRun>;

/** The runs at the start of the chain that led to a run. If it wasn't triggered by other jobs, that is the run itself. */
export const originsOf = ({
  job,
  runStamp,
  origins,
}: RunRef & { readonly origins?: readonly RunRef[] }): readonly RunRef[] => origins ?? [{ job, runStamp }];

/**
 * Determines which runs of a job's parents belong to the same cycle if the parents have separate schedules.
 *
 * When the parents first trigger the job together, the state stores how far apart they were due. From then on, a run of
 * one parent belongs to the run of the other parent whose distance is closest to this one. This also applies if that run
 * is still active, if it is the next one, or if it was skipped. So after a run of one parent was left out, the result of
 * the other parent isn't combined with the following cycle.
 *
 * Runs that were started manually belong to any cycle, because they may replace a run that has failed.
 */
export class ParentCycles {
  readonly #ledger: Ledger;
  readonly #child: JobRecord;
  readonly #ancestorsOf: (job: string) => ReadonlySet<string>;
  readonly #first: ReadonlyMap<string, WallMs>;
  // The same runs are compared several times, and reading their records takes most of the time.
  readonly #pastRuns = new Map<string, readonly WallMs[]>();
  readonly #activeRuns = new Map<string, readonly WallMs[]>();
  readonly #dueTimes = new Map<bigint, WallMs | null>();

  constructor(ledger: Ledger, child: JobRecord, ancestorsOf: (job: string) => ReadonlySet<string>) {
    this.#ledger = ledger;
    this.#child = child;
    this.#ancestorsOf = ancestorsOf;
    const first = ledger.overlay.table('parentCycles').get(child.name);
    this.#first = new Map(first?.map(({ job, dueMs }) => [job, dueMs]));
  }

  belongTogether(one: ParentRunRef, other: ParentRunRef): boolean {
    const [run, otherRun] = [this.#runOf(one), this.#runOf(other)];
    return run === null || otherRun === null || (this.#accepts(run, otherRun) && this.#accepts(otherRun, run));
  }

  #accepts(run: ParentRun, other: ParentRun): boolean {
    const partnerMs = this.#partnerMs(run, other);
    if (partnerMs === null || partnerMs === other.dueMs) return true;
    // If the other parent is due more often, the result that is closest may have been replaced by a later one.
    const isAvailable = [...this.#waiting(other.job), ...this.#expected(run.job, other.job)].includes(partnerMs);
    return !isAvailable && this.#partnerMs(other, run) === null;
  }

  /**
   * Whether the result of a parent is still needed after a later scheduled run of the same parent has begun or ended. This
   * is the case if another parent hasn't finished its run of the same cycle.
   */
  isNeeded(end: ParentRunRef, later: ParentRunRef): boolean {
    const run = this.#runOf(end);
    if (run === null || this.#runOf(later) === null) return false;
    const others = this.#child.after?.jobs.filter((job) => job !== end.job) ?? [];
    return others.some((job) => {
      const partnerMs = this.#partnerMs(run, { job });
      return partnerMs !== null && this.#expected(run.job, job).includes(partnerMs);
    });
  }

  /** Whether a waiting result belongs to an earlier cycle than a parent's run that has just ended. */
  isOutdated(waiting: ParentRunRef, ended: ParentRunRef): boolean {
    const [run, endedRun] = [this.#runOf(waiting), this.#runOf(ended)];
    if (run === null || endedRun === null || this.belongTogether(waiting, ended)) return false;
    const isEarlier = run.dueMs + (this.#usualMs(run.job, endedRun.job) ?? 0) < endedRun.dueMs;
    return isEarlier && this.#closestMs(run, endedRun) === endedRun.dueMs;
  }

  /** Called when the results of all parents trigger the job. Stores how far apart the parents were due. */
  triggered(ends: readonly ParentEnd[]): void {
    if (ends.every(({ job }) => this.#usualMs(ends[0]?.job ?? job, job) !== null)) return;
    const cycle: ParentCycle[number][] = [];
    for (const { job, origins } of ends) {
      const dueMs = this.#dueMs(origins);
      // If an earlier run of a parent is still active, it isn't clear which runs belong together.
      if (dueMs === null || this.#active(job).some((activeMs) => activeMs < dueMs)) return;
      cycle.push({ job, dueMs });
    }
    this.#ledger.overlay.table('parentCycles').put(this.#child.name, cycle);
  }

  /** Returns the scheduled run that led to a parent's run. Null if it was started manually, or if it isn't stored. */
  #runOf({ job, origins }: ParentRunRef): ParentRun | null {
    const dueMs = this.#dueMs(origins);
    return dueMs === null ? null : { job, dueMs };
  }

  /**
   * Returns when the run of another parent is due that belongs to the same cycle as this run. Null if there is none,
   * because that parent is due less often.
   */
  #partnerMs(run: ParentRun, other: OtherRun): WallMs | null {
    const dueMs = this.#closestMs(run, other);
    return dueMs !== null && this.#closestMs({ job: other.job, dueMs }, run) === run.dueMs ? dueMs : null;
  }

  /**
   * Returns when the run of another parent is due that is closest to the usual distance from this run. If two are equally
   * close, prefers the one that is given.
   */
  #closestMs({ job, dueMs }: ParentRun, other: OtherRun): WallMs | null {
    const usualMs = this.#usualMs(job, other.job);
    const runs = [
      ...(other.dueMs === undefined ? [] : [other.dueMs]),
      ...this.#waiting(other.job),
      ...this.#expected(job, other.job),
      ...(usualMs === null ? [] : this.#past(other.job)),
    ];
    if (usualMs === null) {
      runs.sort((a, b) => a - b);
      return runs.findLast((runMs) => runMs <= dueMs) ?? runs[0] ?? null;
    }
    const deviationMs = (runMs: WallMs): number => Math.abs(runMs - dueMs - usualMs);
    return runs.reduce<WallMs | null>(
      (best, runMs) => (best === null || deviationMs(runMs) < deviationMs(best) ? runMs : best),
      null,
    );
  }

  /** Returns how long after `job` the other parent is usually due. Null if this isn't known, or if a schedule has changed. */
  #usualMs(job: string, other: string): number | null {
    const [dueMs, otherMs] = [this.#first.get(job), this.#first.get(other)];
    if (dueMs === undefined || otherMs === undefined) return null;
    const firstMs = Math.min(...this.#first.values());
    const schedules = [...this.#ancestorsOf(job), ...this.#ancestorsOf(other)];
    return schedules.some((name) => (this.#ledger.job(name)?.anchorMs ?? 0) > firstMs) ? null : otherMs - dueMs;
  }

  /** Returns the due times of a parent's runs whose results are waiting for other parents. */
  #waiting(parent: string): readonly WallMs[] {
    const ends = this.#child.parentEnds.filter(({ job }) => job === parent);
    return ends.map(({ origins }) => this.#dueMs(origins)).filter((dueMs) => dueMs !== null);
  }

  /** Returns the due times of a parent's runs that are active, or that will begin when an active run has ended. */
  #active(parent: string): readonly WallMs[] {
    const known = this.#activeRuns.get(parent);
    if (known !== undefined) return known;
    const active: WallMs[] = [];
    this.#activeRuns.set(parent, active);
    for (const name of this.#scheduledAncestor(parent) === null ? [parent] : this.#ancestorsOf(parent)) {
      for (const run of this.#ledger.runs.openRuns(jobName(name), this.#ledger.job(name)?.openRuns)) {
        const dueMs = this.#dueMs(originsOf(run));
        if (dueMs !== null) active.push(dueMs);
      }
    }
    return active;
  }

  /** Returns the due times of the runs of `other` that haven't ended. */
  #expected(job: string, other: string): readonly WallMs[] {
    const active = this.#active(other);
    const scheduled = this.#scheduledAncestor(other);
    // Without the usual distance, it isn't known whether a later run belongs to this cycle.
    const isKnown = scheduled !== null && !scheduled.disabled && this.#usualMs(job, other) !== null;
    return isKnown ? [...active, wallMsOfInstant(scheduled.next)] : active;
  }

  /** Returns the due times of a parent's runs in the cycles of the waiting results, even if they were skipped. */
  #past(parent: string): readonly WallMs[] {
    const known = this.#pastRuns.get(parent);
    if (known !== undefined) return known;
    const scheduled = this.#scheduledAncestor(parent);
    const past: WallMs[] = [];
    if (scheduled !== null) {
      const visit = ({ cause, scheduledAtMs, attempts, more }: Run): boolean =>
        cause !== 'schedule' || (attempts.length === 0 && more === undefined) || past.push(scheduledAtMs) > 0;
      const waitingMs = this.#child.after?.jobs.flatMap((job) => this.#waiting(job)) ?? [];
      const distanceMs = Math.max(...this.#first.values()) - Math.min(...this.#first.values());
      const fromMs = wallMs(Math.min(...waitingMs) - distanceMs);
      if (Number.isFinite(fromMs)) this.#ledger.runs.visit(scheduled.name, visit, stamp(wallNsOf(fromMs)));
      this.#ledger.runs.visitAbsences(scheduled.name, (run) => past.push(run.scheduledAtMs, noteOf(run).toMs) > 0);
    }
    this.#pastRuns.set(parent, past);
    return past;
  }

  /** Returns the job at the start of the chain that leads to a parent. Null if there are several. */
  #scheduledAncestor(parent: string): JobRecord | null {
    const first = [...this.#ancestorsOf(parent)].flatMap((name) => {
      const job = this.#ledger.job(name);
      return job === undefined || parentsOf(job).length > 0 ? [] : [job];
    });
    return first.length === 1 ? (first[0] ?? null) : null;
  }

  /** Returns when the chain that led to a run was due. Null if it was started manually, or if this isn't stored. */
  #dueMs(origins: readonly RunRef[]): WallMs | null {
    let firstMs: number = Number.POSITIVE_INFINITY;
    for (const origin of origins) {
      const dueMs = this.#dueTimes.get(origin.runStamp) ?? this.#originDueMs(origin);
      this.#dueTimes.set(origin.runStamp, dueMs);
      if (dueMs === null) return null;
      firstMs = Math.min(firstMs, dueMs);
    }
    return Number.isFinite(firstMs) ? wallMs(firstMs) : null;
  }

  #originDueMs(origin: RunRef): WallMs | null {
    const run = this.#ledger.runs.get(origin);
    return run?.cause === 'schedule' ? run.scheduledAtMs : null;
  }
}
