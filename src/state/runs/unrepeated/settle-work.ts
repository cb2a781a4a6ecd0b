import { assert } from '../../../common/assert.ts';
import { type JobName, type NodeName, wallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { maxNodesOf, neededTags, UNLIMITED } from '../../nodes/targets.ts';
import { childrenOf } from '../chains/after.ts';
import { isEarlierWork, isPart, isSameWork, sourceOf } from '../purposes.ts';
import { because, type Reason } from '../reasons.ts';
import type { EndedRun, RunInput, RunPurpose, WorkRef } from '../records.ts';
import { hasSucceeded } from '../run-results.ts';
import { isBeforeSuccess } from './latest-only.ts';
import type { UnrepeatedRun } from './records.ts';
import { addUnrepeated, dropCounted, takeUnrepeated } from './unrepeated-ledger.ts';
import { unrepeatedRuns } from './unrepeated-reads.ts';

/* Work leaves the list without being done if a later success makes it unnecessary, or if a user dismisses it. */

/** Removes runs of one job from the list. The history says why, so that a rerun of a period leaves them out. */
export function settle(ledger: Ledger, name: JobName, runs: readonly UnrepeatedRun[], reason: Reason): void {
  if (runs.length === 0) return;
  for (const { purpose } of runs) {
    const taken = takeUnrepeated(ledger, name, purpose);
    assert(taken !== undefined, 'only listed work can be settled');
  }
  const times = runs.map(({ atMs }) => atMs).sort((a, b) => a - b);
  const range = { firstMs: times[0] ?? wallMs(0), lastMs: times.at(-1) ?? wallMs(0), count: times.length };
  ledger.runs.history.markSettled(name, range, reason);
  const job = ledger.job(name);
  const isUnblocked = runs.some(({ purpose }) => purpose.forMs === job?.blocked?.forMs);
  if (job !== undefined && isUnblocked) ledger.changeProgress(job, { blocked: null });
}

/** With `latest_only`, a run settles the earlier ones on the nodes on which it has succeeded. */
export function settleEarlierWork(ledger: Ledger, job: JobRecord, run: EndedRun, purpose: RunPurpose): void {
  const isWholeSuccess = run.result === 'succeeded' && !isPart(purpose);
  const successes = ledger.runs.executionsOf(run).filter(hasSucceeded);
  const done = new Set([...successes.map(({ node }) => node), ...(run.series?.succeeded ?? [])]);
  // If the job only needs some of the matching nodes, one node can take the place of another.
  const needsEachNode = maxNodesOf(neededTags(job), ledger.untagged ?? 'all') === UNLIMITED;
  const missingNodes = ({ nodes }: UnrepeatedRun): readonly NodeName[] | undefined => {
    if (isWholeSuccess && (nodes === undefined || !needsEachNode)) return [];
    return (nodes ?? (isPart(purpose) ? undefined : run.failedNodes))?.filter((node) => !done.has(node));
  };
  const settled: UnrepeatedRun[] = [];
  for (const earlier of unrepeatedRuns(ledger.runs.reads, job.name)) {
    const nodes = isEarlierWork(earlier.purpose, purpose) ? missingNodes(earlier) : undefined;
    if (nodes?.length === 0) settled.push(earlier);
    else if (nodes !== undefined && nodes.length !== earlier.nodes?.length)
      addUnrepeated(ledger, { ...earlier, nodes });
  }
  settle(ledger, job.name, settled, because('superseded'));
  if (isWholeSuccess) dropCounted(ledger, job.name, purpose.forMs);
}

/** Called when a job gets `latest_only: true`. Its last success then settles what it would have settled before. */
export function settleWorkBeforeSuccess(ledger: Ledger, name: JobName): void {
  const job = ledger.job(name);
  if (job?.unrepeated == null) return;
  const earlier = unrepeatedRuns(ledger.runs.reads, name).filter(({ purpose }) => isBeforeSuccess(job, purpose));
  settle(ledger, name, earlier, because('superseded'));
  dropCounted(ledger, name, job.lastDone?.forMs ?? 0);
}

const textOfInput = ({ params = {}, node }: Partial<RunInput> = {}): string =>
  JSON.stringify([Object.entries(params).sort(), node]);

/** People repeat a failed manual run by requesting it again. The new run also starts the children that the old one has blocked. */
export function settleSameRequests(ledger: Ledger, job: JobRecord, run: EndedRun, purpose: RunPurpose): void {
  if (run.startedBy?.how !== 'request' || (job.unrepeated?.requestRecords ?? 0) === 0) return;
  const input = textOfInput(run.input);
  const isSameRequest = (listed: UnrepeatedRun): boolean =>
    sourceOf(listed.purpose) === 'request' &&
    listed.purpose.origin === undefined &&
    listed.input?.delivery === undefined &&
    isEarlierWork(listed.purpose, purpose) &&
    textOfInput(listed.input) === input;
  const same = unrepeatedRuns(ledger.runs.reads, job.name).filter(isSameRequest);
  settleWithBlockedChildren(ledger, job, same, because('repeated_meanwhile'));
}

function settleWithBlockedChildren(
  ledger: Ledger,
  job: JobRecord,
  runs: readonly UnrepeatedRun[],
  reason: Reason,
): void {
  if (runs.length === 0) return;
  settle(ledger, job.name, runs, reason);
  const isSettled = (parent: { readonly job: JobName; readonly work: WorkRef }): boolean =>
    parent.job === job.name && runs.some(({ purpose }) => isSameWork(purpose, parent.work));
  const isBlockedByThem = ({ blockedBy = [] }: UnrepeatedRun): boolean =>
    blockedBy.length > 0 && blockedBy.every(isSettled);
  for (const child of childrenOf(ledger, job))
    settleWithBlockedChildren(
      ledger,
      child,
      unrepeatedRuns(ledger.runs.reads, child.name).filter(isBlockedByThem),
      reason,
    );
}
