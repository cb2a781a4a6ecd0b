import { type JobName, jobName, type NodeName, nodeName } from '../../../common/units.ts';
import { noNode } from '../../inbound/records.ts';
import { currentName } from '../../jobs/former-names.ts';
import type { JobDefinition, JobRecord } from '../../jobs/records.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { isBelated, isPart, isSameWork, purposeOf } from '../launch/purposes.ts';
import type { CopiedPart, ResultCopy } from '../not-done/records.ts';
import { findUndonePlan, isPlannedWork } from '../not-done/undone-plans.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import { keyOfRun, type Run, type RunParent, startedRuns, type WorkRef } from '../records.ts';
import { hasSucceeded, isRunResult, lastAttempts } from '../results/run-results.ts';
import { attemptsOf } from '../storage/attempt-reads.ts';
import { awaitsAll, parentsOf } from './after.ts';

/* `placement: parent`: a child runs where its parent has left its files. Retention keeps the runs that a child needs. */

type Reads = Pick<TableReader, 'get' | 'scan' | 'single'> & { job(name: JobName): JobRecord | undefined };

export const followsParentNodes = (job: Pick<JobDefinition, 'placement'> | undefined): boolean =>
  job?.placement === 'parent';

/** Returns the nodes on which a run of the child belongs, sorted by name. Empty if no stored run of the parent shows them. */
export function findParentNodes(
  reads: Reads,
  child: JobRecord,
  run: Pick<Run, 'startedBy' | 'purpose'>,
): readonly NodeName[] {
  const parentRun = findParentRun(reads, child, run);
  const stored = parentRun === undefined ? [] : nodesOfParentRun(reads, parentRun);
  const trigger = findTrigger(reads, child, run);
  const copied = trigger === undefined ? [] : copiedParts(reads, copiesOf(reads, child.name, run.purpose), trigger);
  return [...new Set([...stored, ...copied.map(({ node }) => node)])].sort();
}

export const copiesOf = (
  reads: Pick<Reads, 'get'>,
  child: JobName,
  work: WorkRef | undefined,
): readonly ResultCopy[] =>
  work === undefined || !isPlannedWork(work) ? [] : (findUndonePlan(reads, child, work)?.passed ?? []);

export const isCopyOf = (reads: Reads, { run }: ResultCopy, parent: JobName): boolean =>
  currentName(reads, jobName(run.job)) === currentName(reads, parent);

/** Returns the parts of a parent's run that a child has copied. A repair of some nodes includes the earlier successes. */
export function copiedParts(reads: Reads, copies: readonly ResultCopy[], parent: RunParent): readonly CopiedPart[] {
  const own = copies.find(({ runStamp }) => runStamp === parent.runStamp);
  if (own !== undefined) return own.parts ?? [];
  const earlier = copies.findLast((copy) => isCopyOf(reads, copy, parent.job));
  const run = earlier && reads.get('runs', keyOfRun(currentName(reads, parent.job), parent.runStamp));
  if (earlier?.parts === undefined || run === undefined || !repairsSomeNodes(run)) return [];
  return earlier.parts.filter(({ hasFailed }) => !hasFailed);
}

export function nodesOfParentRun(reads: Reads, parentRun: Run): readonly NodeName[] {
  const { job, purpose, startedBy } = parentRun;
  if (startedBy?.how === 'done' && purpose !== undefined) return nodesOfMarkedStep(reads, job, purpose);
  return nodesOfRun(reads, parentRun, nodesBeforeRepair(reads, parentRun));
}

/** A person does a step on the node that its job is bound to, or where it was tried. */
export function nodesOfMarkedStep(reads: Reads, name: JobName, work: WorkRef): readonly NodeName[] {
  const job = reads.job(name);
  const named = job && selectorOf(job.tags).pinnedNode;
  if (named !== undefined) return [nodeName(named)];
  const tried = runsFor(reads, { name }, work).findLast(
    (run) => !isPart(run.purpose) && nodesOfRun(reads, run).length > 0,
  );
  return tried === undefined ? [] : nodesOfRun(reads, tried, nodesBeforeRepair(reads, tried));
}

export function nodesOfRun(reads: Reads, run: Run, further: readonly NodeName[] = []): readonly NodeName[] {
  const own = lastAttempts(attemptsOf(reads, run)).map(({ node }) => node);
  const nodes = new Set([...own, ...further]);
  nodes.delete(noNode);
  return [...nodes].sort();
}

/** Returns the result that decides where a run of the child belongs. */
function findTrigger(reads: Reads, child: JobRecord, { startedBy }: Pick<Run, 'startedBy'>): RunParent | undefined {
  const [firstParent] = parentsOf(child);
  const results = startedBy?.parents ?? [];
  // With `when: any`, there is only the result that has started the run. The rerun of a blocked job can lack some.
  return awaitsAll(child) ? results.find(({ job }) => currentName(reads, job) === firstParent) : results[0];
}

export function findParentRun(
  reads: Reads,
  child: JobRecord,
  run: Pick<Run, 'startedBy' | 'purpose'>,
): Run | undefined {
  const { purpose } = run;
  const [firstParent = ''] = parentsOf(child);
  const trigger = findTrigger(reads, child, run);
  if (trigger !== undefined) {
    const job = currentName(reads, trigger.job);
    return reads.get('runs', keyOfRun(job, trigger.runStamp));
  }
  const parent = reads.job(jobName(firstParent));
  if (parent === undefined) return undefined;
  const isBackfill = purpose !== undefined && isBelated(purpose);
  if (isBackfill) return runsFor(reads, parent, purpose).at(-1);
  return reads.get('runs', keyOfRun(parent.name, parent.latestRun));
}

const repairsSomeNodes = ({ purpose, series }: Run): boolean =>
  isBelated(purpose) && (series !== undefined || isPart(purpose));

/** A run that repairs some nodes completes the work that earlier runs have done on the others. */
function nodesBeforeRepair(reads: Reads, repair: Run): readonly NodeName[] {
  const { job, runStamp, purpose, series } = repair;
  if (purpose === undefined || !repairsSomeNodes(repair)) return [];
  const earlier = runsFor(reads, { name: job }, purpose).filter((run) => run.runStamp < runStamp);
  const successes = earlier.flatMap((run) => attemptsOf(reads, run)).filter(hasSucceeded);
  return [...(series?.succeeded ?? []), ...successes.map(({ node }) => node)];
}

/** Returns the other runs that have done parts of the work of this one, oldest first. */
export function otherRunsOfWork(reads: Reads, run: Run): readonly Run[] {
  const work = purposeOf(run);
  const isDivided = (run.series ?? run.absentNodes) !== undefined || isPart(run.purpose);
  if (work === null || !isDivided) return [];
  return runsFor(reads, { name: run.job }, work).filter(({ runStamp }) => runStamp !== run.runStamp);
}

/** Returns the ended runs of a job that were for this work, oldest first. */
export function runsFor(reads: Pick<Reads, 'scan'>, { name }: Pick<JobRecord, 'name'>, work: WorkRef): readonly Run[] {
  const runs: Run[] = [];
  reads.scan('runs', startedRuns(name), (_, run) => {
    const purpose = purposeOf(run);
    if (isRunResult(run.result) && purpose !== null && isSameWork(purpose, work)) runs.push(run);
    return true;
  });
  return runs;
}

export const unknownParentNode = (job: JobRecord): Reason => because('parent_node_unknown', parentsOf(job)[0] ?? '');
