import type { JobRecord } from '../../jobs/records.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { keyOfRun, type Run, type UnplacedWork } from '../records.ts';
import { hasAnyAttempt } from '../timing/held-work.ts';

export interface WaitingRun {
  readonly run: Run;
  /** The first of its waiting attempts. */
  readonly work: UnplacedWork;
}

/** Returns the runs of a job that take turns and haven't begun, oldest first. */
export function readWaitingRuns(
  reads: Pick<TableReader, 'get' | 'scan'>,
  { name, openRuns }: Pick<JobRecord, 'name' | 'openRuns'>,
): readonly WaitingRun[] {
  const held = new Map<Run['runStamp'], WaitingRun>();
  const add = (_: string, work: UnplacedWork): boolean => {
    const mayBeHeld = (work.awaits !== undefined || work.waits?.for === 'queue') && !held.has(work.runStamp);
    const run = mayBeHeld ? reads.get('runs', keyOfRun(name, work.runStamp)) : undefined;
    if (run?.turn !== undefined && !hasAnyAttempt(run)) held.set(run.runStamp, { run, work });
    return true;
  };
  if (openRuns > 0) reads.scan('work', `${name}\0`, add);
  return [...held.values()];
}
