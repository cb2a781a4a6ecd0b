import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { limits } from '../../../src/state/problems/blocked-jobs.ts';
import { findRecord } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';

const JOBS_PER_SLICE = 20;

/** A job whose listed runs are all blocked. */
interface BlockedRow {
  readonly oldest: NotDoneRun;
  readonly parents: readonly JobName[];
}

type Reads = Pick<StateReads, 'get' | 'scan'>;

/** False if somebody has dismissed the parent's run that blocks this one. Repeating its other runs wouldn't start this run. */
export const awaitsListedWork = (state: Reads, { blockedBy = [] }: NotDoneRun): boolean =>
  blockedBy.every(({ job: name, work }) => {
    const notDone = state.get('progress', name)?.notDone ?? null;
    return findRecord(state, { name, notDone }, work) !== undefined;
  });

/** In a list with one row for each job, moves the jobs that only wait for other listed jobs into the rows of those. */
export class BlockedRows {
  readonly #rows: BlockedRow[] = [];
  readonly #children = new Map<JobName, JobName[]>();

  add(row: BlockedRow): void {
    this.#rows.push(row);
  }

  /** Calls `keep` for each job that needs its own row, and returns the number of the others. */
  *fold(state: Reads, listed: ReadonlyMap<JobName, unknown>, keep: (run: NotDoneRun) => void): TimeSliced<number> {
    let folded = 0;
    for (const [at, { oldest, parents }] of this.#rows.entries()) {
      if (at % JOBS_PER_SLICE === 0) yield;
      if (parents.every((parent) => listed.has(parent)) && awaitsListedWork(state, oldest)) {
        for (const parent of parents) this.#link(parent, oldest.job);
        folded += 1;
      } else keep(oldest);
    }
    return folded;
  }

  #link(parent: JobName, child: JobName): void {
    const children = this.#children.get(parent) ?? [];
    this.#children.set(parent, children);
    if (children.length < limits.blockedJobs) children.push(child);
  }

  /** Returns the first folded jobs that wait for this one, directly or through others. */
  blockedBy(job: JobName): readonly JobName[] {
    // The set grows while it is iterated.
    const found = new Set(this.#children.get(job));
    for (const parent of found) {
      if (found.size >= limits.blockedJobs) break;
      for (const child of this.#children.get(parent) ?? []) found.add(child);
    }
    return [...found].slice(0, limits.blockedJobs);
  }
}
