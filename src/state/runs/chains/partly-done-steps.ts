import { type JobName, jobName, type NodeName, type WallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { isPart, isSameWork, purposeOf } from '../launch/purposes.ts';
import { addNotDone, takeNotDone } from '../not-done/not-done-ledger.ts';
import { findNotDone, notDoneRuns } from '../not-done/not-done-reads.ts';
import { notDoneOf } from '../not-done/record-of-run.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { because } from '../reasons/reasons.ts';
import type { Run, RunParent, RunPurpose, WorkRef } from '../records.ts';
import { childrenOf, parentsOf } from './after.ts';
import { followsParentNodes } from './parent-nodes.ts';

/*
 * A step doesn't wait for the absent nodes of its parent, so a report can lack one host's data. It then stays listed as partly
 * done, until these parts are no longer needed, or until it has run after them.
 */

type Reads = Pick<TableReader, 'get' | 'scan'> & { job(name: JobName): JobRecord | undefined };

/** Returns the parts that the parents of a new run still owe. A child on the nodes of its parent has its own parts instead. */
export function findLackingParts(
  ledger: Ledger,
  job: JobRecord,
  work: WorkRef | undefined,
  follows: readonly RunParent[] | undefined,
): Run['lacks'] {
  if (follows === undefined || work === undefined) return undefined;
  const lacks = follows.flatMap((ref) => {
    const parent = ledger.job(ref.job);
    if (parent?.notDone == null) return [];
    const run = ledger.runs.get(ref);
    const { forMs, id } = (run && purposeOf(run)) ?? work;
    const nodes = nodesLackedAfter(ledger, job, findNotDone(ledger.runs.reads, parent, { forMs, id }));
    return nodes === undefined ? [] : { jobId: ledger.idOf(parent.name), work: { forMs, id }, nodes };
  });
  return lacks.length > 0 ? lacks : undefined;
}

function nodesLackedAfter(
  ledger: Ledger,
  step: JobRecord,
  parent: NotDoneRun | undefined,
): readonly NodeName[] | undefined {
  // What a partly done parent has passed on is incomplete too.
  if (parent?.lacks !== undefined) return isUpgradingFrom013(ledger) ? undefined : nodesOf(parent.lacks);
  return parent?.wasDone === true && !followsParentNodes(step) ? parent.nodes : undefined;
}

const nodesOf = (lacks: NonNullable<Run['lacks']>): readonly NodeName[] => [
  ...new Set(lacks.flatMap((lack) => lack.nodes)),
];

/**
 * Called when a run has succeeded. While it lacks parts of its own, it is listed for those. `listed` is that record if the run
 * has done these parts: the other nodes have still run without those of the parent.
 */
export function listPartlyDone(
  ledger: Ledger,
  { run: ended, purpose, listed }: { run: Run; purpose: RunPurpose; listed: NotDoneRun | undefined },
  nowMs: WallMs,
): void {
  if (ended.absentNodes !== undefined || ended.startedBy?.how === 'done') return;
  const isForSomeNodes = isPart(purpose) || ended.series !== undefined;
  const begun = isForSomeNodes ? runWithLacks(ledger, listed) : undefined;
  const run = begun ?? (isPart(purpose) ? undefined : ended);
  if (run?.lacks === undefined) return;
  const { lacks } = run;
  const nodes = nodesOf(lacks);
  const reason = because('parts_missing', nodes.length, nodes[0] ?? '');
  addNotDone(ledger, { ...notDoneOf(run, purpose, nowMs), state: 'partially_failed', reason, lacks });
}

/** Returns the run of a step that is listed for some of its own nodes, if the others have run without parts of a parent. */
function runWithLacks(ledger: Ledger, listed: NotDoneRun | undefined): Run | undefined {
  if (listed?.runStamp === undefined || listed.nodes === undefined) return undefined;
  const run = ledger.runs.get({ job: listed.job, runStamp: listed.runStamp });
  return run?.lacks !== undefined && run.succeeded > 0 ? run : undefined;
}

/** Returns the listed work of the parents whose parts a partly done step still waits for. */
export function findOwedParts(
  reads: Reads,
  job: JobRecord,
  { lacks = [] }: Pick<NotDoneRun, 'lacks'>,
): readonly NotDoneRun[] {
  return lacks.flatMap(({ jobId, work }) => {
    const name = parentsOf(job).find((parent) => reads.get('jobIds', parent) === jobId);
    const parent = name === undefined ? undefined : reads.job(jobName(name));
    return (parent && findNotDone(reads, parent, work)) ?? [];
  });
}

/** Returns the listed steps that have run without some parts of this work. */
export function findPartlyDoneSteps(reads: Reads, parent: JobRecord, work: WorkRef): readonly NotDoneRun[] {
  const isThis = isLackOf(reads, parent, work);
  return childrenOf(reads, parent).flatMap((child) => {
    if (child.notDone === null) return [];
    const same = findNotDone(reads, child, work);
    // A step with several parents can be for another time than each of them.
    const others = parentsOf(child).length > 1 ? notDoneRuns(reads, child.name, 'limited') : [];
    const candidates = others.filter(({ purpose }) => !isSameWork(purpose, work)).concat(same ?? []);
    return candidates.filter(({ lacks }) => lacks?.some(isThis));
  });
}

function isLackOf(
  reads: Reads,
  parent: JobRecord,
  work: WorkRef,
): (lack: NonNullable<Run['lacks']>[number]) => boolean {
  const jobId = reads.get('jobIds', parent.name);
  return (lack) => lack.jobId === jobId && isSameWork(lack.work, work);
}

/** Called when the last missing parts of some work are `done`, or `settled` without a success. */
export function partsEnded(ledger: Ledger, parent: JobRecord, work: WorkRef, how: 'done' | 'settled'): void {
  if (parent.dependentJobs === null) return;
  const isThis = isLackOf(ledger.reads, parent, work);
  for (const child of childrenOf(ledger, parent)) {
    const ended = how === 'settled' ? runWithLacks(ledger, findNotDone(ledger.reads, child, work)) : undefined;
    for (const { lacks: before = [], ...run } of [...ledger.runs.openRunsOf(child)].concat(ended ?? [])) {
      const lacks = before.filter((lack) => !isThis(lack));
      if (lacks.length === before.length || (how === 'done' && ledger.runs.attemptsOfRun(run).length > 0)) continue;
      ledger.runs.put(lacks.length === 0 ? run : { ...run, lacks });
    }
  }
  for (const step of how === 'settled' ? findPartlyDoneSteps(ledger.reads, parent, work) : []) {
    const lacks = step.lacks?.filter((lack) => !isThis(lack)) ?? [];
    if (lacks.length > 0) addNotDone(ledger, { ...step, lacks });
    else endLack(ledger, step);
  }
}

function endLack(ledger: Ledger, { job: name, purpose }: NotDoneRun): void {
  takeNotDone(ledger, name, purpose);
  const job = ledger.job(name);
  if (job !== undefined) partsEnded(ledger, job, purpose, 'settled');
}
