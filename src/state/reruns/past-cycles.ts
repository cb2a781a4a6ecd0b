import { type JobName, jobName, type WallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { findRunAfterPause } from '../pauses/run-after-pause.ts';
import { childrenOf, parentsOf } from '../runs/chains/after.ts';
import { inherited } from '../runs/chains/apply-after.ts';
import { purposeOf, repeating } from '../runs/launch/purposes.ts';
import type { ParentEnd, RunPurpose } from '../runs/records.ts';

type Reads = Pick<StateReads, 'get' | 'list' | 'runs' | 'job'>;

/** What a child was due for, and the runs whose values it gets. */
interface PastCycle {
  readonly purpose: RunPurpose;
  readonly follows: readonly ParentEnd[];
}

/**
 * Returns the known cycles of a child by the time at which it was due, which is all that the history stores about a
 * skipped run. A pause stores the latest cycle. If the child has only one parent, its stored runs show the earlier ones.
 */
export function readCyclesByTime(
  state: Reads,
  child: Pick<JobRecord, 'name' | 'parentJob' | 'after'>,
): ReadonlyMap<WallMs, PastCycle> {
  const parent = parentsOf(child).length === 1 ? state.job(jobName(child.parentJob)) : undefined;
  const cycles = new Map(parent === undefined ? [] : cyclesAfter(state, parent));
  const paused = findRunAfterPause(state, state.list('schedulePauses'), child.name);
  if (paused?.purpose !== undefined && paused.follows !== undefined)
    cycles.set(paused.dueMs, { purpose: paused.purpose, follows: paused.follows });
  return cycles;
}

function* cyclesAfter(state: Reads, parent: JobRecord): Generator<readonly [WallMs, PastCycle]> {
  const { name } = parent;
  const rules = { idOf: (job: JobName) => state.get('jobIds', job) ?? '' };
  const hasSeveralChildren = childrenOf(state, parent).length > 1;
  for (const run of state.runs(name)) {
    const work = purposeOf(run);
    if (work === null || run.result !== 'succeeded') continue;
    const { runStamp, endedAtMs } = run;
    const purpose = repeating(inherited(rules, parent, work, hasSeveralChildren));
    yield [endedAtMs, { purpose, follows: [{ job: name, runStamp, status: 'success', endedAtMs }] }];
  }
}
