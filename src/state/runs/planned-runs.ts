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

/** Number of keys that are read at once. */
const KEYS_PER_READ = 1_000;

/** Yields the runs that haven't begun, in the order in which they start, including those of deleted jobs. */
export function* upcomingRefs(
  state: Reads,
  job: JobName | null,
  fromMs = 0,
): Generator<ReturnType<typeof parseListKey>> {
  const lists =
    job === null ? [planLists.allWaiting, planLists.due] : [planLists.dueOf(state.get('jobIds', job) ?? '')];
  for (const list of lists) {
    // Waiting runs are sorted by job first.
    for (let from: string | null = list === planLists.allWaiting ? list : list + timeKey(fromMs); from !== null; ) {
      const keys: string[] = [];
      state.scan('planIndex', list, (key) => keys.push(key) <= KEYS_PER_READ, from);
      yield* keys
        .slice(0, KEYS_PER_READ)
        .map(parseListKey)
        .filter(({ atMs }) => atMs >= fromMs);
      from = keys[KEYS_PER_READ] ?? null;
    }
  }
}

/** Returns the first of these runs. Reads at most `runLimits.listedLaunches` of them. */
export function upcomingPlans(state: Reads, { job, fromMs, limit, isWanted }: PlanQuery): readonly PlannedRecord[] {
  const runs: PlannedRecord[] = [];
  let left: number = runLimits.listedLaunches;
  for (const ref of upcomingRefs(state, job, fromMs)) {
    const run = readPlan(state, ref);
    if (run !== undefined && (isWanted?.(run) ?? true)) runs.push(run);
    left -= 1;
    if (runs.length >= limit || left === 0) break;
  }
  return runs;
}

/** Returns the latest planned runs that could not start, oldest first. */
export function failedPlans(state: Pick<StateReads, 'get' | 'lastKeys'>): readonly PlannedRecord[] {
  const keys = state.lastKeys('planIndex', planLists.failed, limits.listedFailedPlans);
  return keys.flatMap((key) => readPlan(state, parseListKey(key)) ?? []).reverse();
}
