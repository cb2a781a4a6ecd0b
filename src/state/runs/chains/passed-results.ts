import type { StringMap } from '../../../common/string-map.ts';
import { sortedMap } from '../../../encoding/json-writer.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isWholeRollout } from '../../reruns/run-series.ts';
import { isPart } from '../launch/purposes.ts';
import type { CopiedPart, NotDoneRun, ResultCopy } from '../not-done/records.ts';
import { findUndonePlan, isPlannedWork, replaceUndonePlan } from '../not-done/undone-plans.ts';
import type { Run, RunParent } from '../records.ts';
import { hasSucceeded, lastAttempts } from '../results/run-results.ts';
import { attemptsOf } from '../storage/attempt-reads.ts';
import { childrenOf } from './after.ts';
import {
  copiedParts,
  copiesOf,
  followsParentNodes,
  isCopyOf,
  nodesOfParentRun,
  nodesOfRun,
  otherRunsOfWork,
} from './parent-nodes.ts';
import { ParentRuns } from './parent-runs.ts';
import type { ParentRun } from './records.ts';

export const limits = {
  /** The nodes of a parent share this many characters for their outputs, so that a copy for a fleet stays small. */
  copiedOutputLength: 64_000,
} as const;

const parentRunsIn = (ledger: Ledger): ParentRuns =>
  new ParentRuns({
    ...ledger.reads,
    outputPart: (attempt, from) => ledger.runs.output(attempt).subarray(from),
  });

/** Retention may also delete the runs before the parent, so a copy includes their values. */
export function readPassed(ledger: Ledger, run: RunParent): ParentRun {
  const parentRuns = parentRunsIn(ledger);
  return withEarlierValues(parentRuns.resultOf(run), parentRuns.valuesBefore(run));
}

const withEarlierValues = (passed: ParentRun, earlier: readonly StringMap[]): ParentRun =>
  earlier.length === 0 ? passed : { ...passed, earlier: earlier.map(sortedMap) };

/** Adds what a rerun of planned work needs from the runs of the parents, so that retention can delete these. */
export function withPassedResults(ledger: Ledger, { passed: given, ...listed }: NotDoneRun): NotDoneRun {
  const { job, purpose, state, follows } = listed;
  if (follows === undefined || !isPlannedWork(purpose)) return listed;
  const needsNodes = followsParentNodes(ledger.job(job));
  if (state === 'blocked' && !needsNodes) return { ...listed, passed: [] };
  const kept = given ?? copiesOf(ledger.runs.reads, job, purpose);
  const copyFor = (parent: RunParent): ResultCopy => {
    const { runStamp } = parent;
    const copy = kept.find((one) => one.runStamp === runStamp) ?? { runStamp, run: readPassed(ledger, parent) };
    // The copy of a blocked child can be ahead of this run, see `copyRepairedParts`.
    const isComplete = !needsNodes || (state === 'blocked' && copy.parts !== undefined);
    return isComplete ? copy : { ...copy, parts: copyParts(ledger, parent, copy.run, kept) };
  };
  return { ...listed, passed: follows.length === 0 ? kept : follows.map(copyFor) };
}

function copyParts(
  ledger: Ledger,
  parent: RunParent,
  whole: ParentRun,
  kept: readonly ResultCopy[],
): readonly CopiedPart[] {
  const { reads } = ledger;
  const earlier = copiedParts(reads, kept, parent);
  const run = ledger.runs.get(parent);
  if (run === undefined) return earlier;
  const successes = otherRunsOfWork(reads, run)
    .flatMap((other) => attemptsOf(reads, other))
    .filter(hasSucceeded);
  const further = [...nodesOfParentRun(reads, run), ...[...earlier, ...successes].map(({ node }) => node)];
  const nodes = nodesOfRun(reads, run, isWholeRollout(run) ? [] : further);
  const failures = lastAttempts(attemptsOf(reads, run)).filter((attempt) => !hasSucceeded(attempt));
  const failedNodes = new Set(failures.map(({ node }) => node));
  const parentRuns = parentRunsIn(ledger);
  const outputLength = Math.ceil(limits.copiedOutputLength / nodes.length);
  return nodes.map((node) => {
    const own = parentRuns.partOf(parent, node, kept) ?? { ...whole, executions: whole.executions.slice(-1) };
    const part = withEarlierValues(own, parentRuns.valuesBefore({ ...parent, node }));
    return {
      node,
      hasFailed: failedNodes.has(node),
      run: { ...part, output: [...part.output].slice(-outputLength).join('') },
    };
  });
}

/** Called when a run has ended. A blocked child is told nothing while its parent has only repaired some of its nodes. */
export function copyRepairedParts(ledger: Ledger, job: JobRecord, { runStamp, purpose, succeeded }: Run): void {
  if (!isPart(purpose) || !isPlannedWork(purpose) || succeeded === 0) return;
  const parent = { job: job.name, runStamp, status: 'success' } as const;
  for (const child of childrenOf(ledger, job).filter(followsParentNodes)) {
    const blocked = findUndonePlan(ledger.reads, child.name, purpose);
    if (blocked?.state !== 'blocked' || blocked.passed === undefined) continue;
    const passed = blocked.passed.map((copy) =>
      isCopyOf(ledger.reads, copy, job.name) ? { ...copy, parts: copyParts(ledger, parent, copy.run, [copy]) } : copy,
    );
    replaceUndonePlan(ledger.overlay, ledger.idOf(child.name), blocked, { ...blocked, passed });
  }
}
