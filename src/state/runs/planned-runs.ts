import type { JobName } from '../../common/units.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { runLimits } from './limits.ts';
import { type PlannedRecord, parseListKey, planLists, readPlan, timeKey } from './plan-ledger.ts';

const limits = {
  /** Number of planned runs that could not start and are listed. */
  listedFailedPlans: 100,
} as const;

type Reads = Pick<StateReads, 'get' | 'scan'>;

export interface PlanQuery {
  /** Only the runs of this job. Null for all jobs. */
  readonly job: JobName | null;
  /** Only runs that start at this time or later. */
  readonly fromMs?: number;
  readonly limit: number;
  readonly isWanted?: (run: PlannedRecord) => boolean;
}

function readList(
  state: Reads,
  list: string,
  { fromMs = 0, limit, isWanted }: Omit<PlanQuery, 'job'>,
): PlannedRecord[] {
  const runs: PlannedRecord[] = [];
  let left: number = runLimits.listedLaunches;
  const add = (key: string): boolean => {
    const run = readPlan(state, parseListKey(key));
    if (run !== undefined && (isWanted?.(run) ?? true)) runs.push(run);
    left -= 1;
    return runs.length < limit && left > 0;
  };
  state.scan('planIndex', list, add, list + timeKey(fromMs));
  return runs;
}

/**
 * Returns the runs that haven't begun, in the order in which they start, including those of deleted jobs. Reads at most
 * `runLimits.listedLaunches` of them.
 */
export function upcomingPlans(state: Reads, query: PlanQuery): readonly PlannedRecord[] {
  const list = query.job === null ? planLists.due : planLists.dueOf(state.get('jobIds', query.job) ?? '');
  return readList(state, list, query);
}

/** Returns the latest planned runs that could not start, oldest first. */
export function failedPlans(state: Pick<StateReads, 'get' | 'lastKeys'>): readonly PlannedRecord[] {
  const keys = state.lastKeys('planIndex', planLists.failed, limits.listedFailedPlans);
  return keys.flatMap((key) => readPlan(state, parseListKey(key)) ?? []).reverse();
}
