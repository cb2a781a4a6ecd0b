import type { JobName } from '../../../../src/common/units.ts';
import { sourceOf } from '../../../../src/state/runs/launch/purposes.ts';
import type { WorkRef } from '../../../../src/state/runs/records.ts';

/** The work of a job in one cycle, and the work of its parents that it has got or waits for. */
export interface Step {
  readonly job: JobName;
  readonly work: WorkRef;
  readonly inputs: readonly { readonly job: JobName; readonly work: WorkRef }[];
  readonly isDone: boolean;
}

/** One cycle of a chain, with at most one step of each job. */
export interface Column<One extends Step> {
  readonly work: WorkRef;
  readonly steps: Map<JobName, One>;
}

export interface LinkedJob {
  readonly name: JobName;
  readonly parents: readonly JobName[];
}

export const keyOfWork = ({ forMs, id }: WorkRef): string => `${forMs} ${id}`;

const mayStandIn = ({ work, isDone }: Step): boolean => isDone && sourceOf(work) === 'request';

/**
 * Puts the steps of a chain into its cycles, oldest first. A child has the work of its parent, so most steps simply share
 * a time. Only a join knows which times of different schedules belong together. `jobs` has each job after its parents.
 */
export function columnsOf<One extends Step>(
  chosen: JobName,
  jobs: readonly LinkedJob[],
  stepsOf: ReadonlyMap<JobName, ReadonlyMap<string, One>>,
): readonly Column<One>[] {
  const columns: Column<One>[] = [];
  const byWork = new Map<string, Column<One>>();
  const placed = new Set<One>();
  const put = (step: One, column: Column<One>): void => {
    if (column.steps.has(step.job)) return;
    column.steps.set(step.job, step);
    placed.add(step);
    if (!byWork.has(keyOfWork(step.work))) byWork.set(keyOfWork(step.work), column);
    // A result can serve several cycles, and then appears in each of them.
    for (const { job, work } of step.inputs) {
      const input = stepsOf.get(job)?.get(keyOfWork(work));
      if (input === undefined) continue;
      // A manual run that has stood in for a step is no cycle, and must not hide that this step is still not done.
      const replaced = mayStandIn(input) ? stepsOf.get(job)?.get(keyOfWork(step.work)) : undefined;
      if (replaced !== undefined) placed.add(input);
      put(replaced ?? input, column);
    }
  };
  const place = (step: One): void => {
    const known = byWork.get(keyOfWork(step.work));
    const column = known?.steps.has(step.job) === false ? known : { work: step.work, steps: new Map() };
    if (column !== known) columns.push(column);
    put(step, column);
  };
  const joins = jobs.filter(({ parents }) => parents.length > 1).reverse();
  for (const { name } of [...joins, ...jobs.toReversed()])
    for (const step of stepsOf.get(name)?.values() ?? []) if (!placed.has(step)) place(step);
  return withoutUnused(chosen, columns).sort((a, b) => a.work.forMs - b.work.forMs || (a.work.id < b.work.id ? -1 : 1));
}

/** An hourly parent of a nightly job has 23 successes a day that went into nothing that the reader has asked for. */
function withoutUnused<One extends Step>(chosen: JobName, columns: readonly Column<One>[]): Column<One>[] {
  const isUsed = ({ steps }: Column<One>): boolean =>
    steps.has(chosen) || [...steps.values()].some(({ isDone }) => !isDone);
  const latestMs = Math.max(...columns.map(({ work }) => work.forMs));
  return columns.filter((column) => isUsed(column) || column.work.forMs === latestMs);
}
