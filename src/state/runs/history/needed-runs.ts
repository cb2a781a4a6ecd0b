import type { Stamp } from '../../../common/units.ts';
import { heldDeliveriesOf } from '../../inbound/deliveries.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import type { SchedulePause } from '../../pauses/records.ts';
import { pausedJobKey } from '../../pauses/schedule-pauses.ts';
import { awaitsAll, childrenOf, startsChild } from '../chains/after.ts';
import { readCycles } from '../chains/cycle-reads.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { isBelated, purposeOf } from '../launch/purposes.ts';
import { listsWith, notDoneRuns, runsNeedingResults } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { findUndonePlan, hasManyUndonePlans, isPlannedWork } from '../not-done/undone-plans.ts';
import { isOpenRun } from '../planned/planned-record.ts';
import type { ParentEnd, Run } from '../records.ts';
import { keyOfRun, startedRuns, type WorkRef } from '../records.ts';

/* The runs of a parent that retention keeps for its children. */

/** Returns the runs of a job whose results a child is waiting with, or gets with its next attempt. */
export function runsNeededByChildren(reads: RetentionReads, job: JobRecord): ReadonlySet<Stamp> {
  const needed = new Set<Stamp>();
  const add = (runs: readonly { readonly runStamp: Stamp }[] = []): void => {
    for (const { runStamp } of runs) needed.add(runStamp);
  };
  const children = childrenOf(reads, job);
  for (const child of children) {
    for (const { results } of awaitsAll(child) ? readCycles(reads, child.name) : [])
      add(results.filter(({ outcome }) => startsChild(child, outcome)));
    // A rerun of the child gets the same results again.
    for (const { follows } of runsNeedingResults(reads, child)) add(follows);
    for (const { cycle } of heldDeliveriesOf(reads, child)) add(cycle?.follows);
    add(resultsForEndOfPause(reads, child));
    let open = child.openRuns;
    const addOpen = (_: string, run: Run): boolean => {
      if (!isOpenRun(run)) return true;
      add(run.startedBy?.parents);
      open -= 1;
      return open > 0;
    };
    if (open > 0) reads.scan('runs', startedRuns(child.name), addOpen, keyOfRun(child.name, child.oldestOpenRun));
  }
  // The deletion of a child may be undone.
  reads.scan('keptResults', `${reads.get('jobIds', job.name)}\0`, (_, runs) => {
    add(runs);
    return true;
  });
  if (children.some(followsParentNodes)) add(otherPartsOf(reads, job, needed));
  return needed;
}

function resultsForEndOfPause(reads: RetentionReads, child: JobRecord): readonly ParentEnd[] {
  const results: ParentEnd[] = [];
  const collect = (_: string, pause: SchedulePause): boolean => {
    const paused = reads.get('pausedJobs', pausedJobKey(pause, child.name));
    if (paused?.isOwed === true) results.push(...(paused.follows ?? []));
    return true;
  };
  reads.scan('schedulePauses', '', collect);
  return results;
}

/**
 * Several runs can share the work of one due time, for example if a rerun repeats it on the failed nodes. A child with
 * `placement: parent` needs all of these runs to find its nodes.
 */
function otherPartsOf(reads: RetentionReads, { name, notDone }: JobRecord, stamps: ReadonlySet<Stamp>): readonly Run[] {
  const needed = [...stamps].flatMap((runStamp) => reads.get('runs', keyOfRun(name, runStamp)) ?? []);
  const divided = needed.filter((run) => isBelated(run.purpose) || (run.absentNodes ?? run.failedNodes) !== undefined);
  // Thousands of planned runs can be for the same time.
  const keyOf = (work: WorkRef): string => `${work.forMs} ${isPlannedWork(work) ? work.id : ''}`;
  const dividedWork = new Set(divided.flatMap((run) => purposeOf(run) ?? []).map(keyOf));
  // If a user has stopped the parent on some nodes, the child isn't listed as blocked, but a rerun will still start it.
  const isPartlyDone = (listed?: NotDoneRun): boolean => listed?.nodes !== undefined && listed.wasDone !== true;
  const isLong = notDone !== null && hasManyUndonePlans(reads, name);
  const lists = isLong ? 'limited' : listsWith(reads, name, 'withNodes');
  const listed = notDone === null ? [] : notDoneRuns(reads, name, lists);
  for (const { purpose } of listed.filter(isPartlyDone)) dividedWork.add(keyOf(purpose));
  const runs: Run[] = [];
  const collect = (_: string, run: Run): boolean => {
    const work = run.succeeded > 0 ? purposeOf(run) : null;
    if (work === null) return true;
    const isStoppedPlan = isLong && run.stop !== undefined && isPartlyDone(findUndonePlan(reads, name, work));
    if (isStoppedPlan || dividedWork.has(keyOf(work))) runs.push(run);
    return true;
  };
  if (isLong || dividedWork.size > 0) reads.scan('runs', startedRuns(name), collect);
  return runs;
}

export type RetentionReads = Pick<TableReader, 'get' | 'scan' | 'single'> & Pick<StateReads, 'job'>;
