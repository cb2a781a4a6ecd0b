import { type JobName, type NodeName, type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { awaySinceMsOf } from '../../nodes/absence.ts';
import { childrenOf } from '../chains/after.ts';
import { partsEnded } from '../chains/partly-done-steps.ts';
import { isEarlierWork, isPart, isSameWork, sourceOf } from '../launch/purposes.ts';
import { planDismissed, planSettled } from '../planned/plan-events.ts';
import { forgetNodeInSteps, unlistPlansInSteps } from '../planned/plan-holds.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { EndedRun, RunInput, RunPurpose, WorkRef } from '../records.ts';
import { hasSucceeded } from '../results/run-results.ts';
import { recordOmission } from '../verdict/decisions.ts';
import { needsEachNode, owingNodes } from './each-node.ts';
import { eachCounts, isBeforeSuccess, needsOnlyLatest } from './latest-only.ts';
import { addNotDone, dropCounted, isOfAbsentNodes, startExpiry, takeNotDone } from './not-done-ledger.ts';
import { countLimitedRequests, type Lists, listsWith, notDoneRuns } from './not-done-reads.ts';
import { paramsTestOf } from './overridden-params.ts';
import type { NotDoneRun } from './records.ts';
import { allUndoneTotals, beforeTime } from './undone-plans.ts';

/*
 * Work is owed for each input, and for each node if its job needs each node. Besides its own success, only a later one
 * with `latest_only` or a person settles it. `expiry.ts` has the one exception.
 */

/** Removes runs of one job from the list. The history says why, so that a rerun of a period leaves them out. */
export function settle(ledger: Ledger, name: JobName, runs: readonly NotDoneRun[], reason: Reason): void {
  if (runs.length === 0) return;
  for (const { purpose } of runs) {
    const taken = takeNotDone(ledger, name, purpose);
    if (taken === undefined) ledger.quarantine(name, 'some work that is not done is not counted');
    planSettled(ledger.runs, name, purpose, ledger.nowMs);
    if (reason.code === 'dismissed') planDismissed(ledger.runs, name, purpose, reason.values[0] ?? '');
  }
  const times = runs.map(({ atMs }) => atMs).sort((a, b) => a - b);
  const range = { firstMs: times[0] ?? wallMs(0), lastMs: times.at(-1) ?? wallMs(0), count: times.length };
  ledger.runs.history.markSettled(name, range, reason);
  for (const { purpose, wasDone, nodes } of runs)
    recordOmission(ledger, name, reason, { forMs: purpose.forMs, nodes: wasDone && nodes });
  const job = ledger.job(name);
  for (const { purpose, wasDone, lacks } of runs)
    if (job !== undefined && (wasDone || lacks !== undefined)) partsEnded(ledger, job, purpose, 'settled');
  const isUnblocked = runs.some(({ purpose }) => purpose.forMs === job?.blocked?.forMs);
  if (job !== undefined && isUnblocked) ledger.changeProgress(job, { blocked: null });
}

/** Called when a run has succeeded on at least one node. */
export function settleOtherWork(
  ledger: Ledger,
  job: JobRecord,
  run: EndedRun,
  purpose: RunPurpose,
  nowMs: WallMs,
): void {
  const remainingOf = remainingAfter(ledger, job, run, purpose);
  const earlier = (lists: Lists): readonly NotDoneRun[] =>
    notDoneRuns(ledger.runs.reads, job.name, lists).filter((one) => isEarlierWork(one.purpose, purpose));
  if (needsOnlyLatest(job)) {
    const isWholeSuccess =
      run.result === 'succeeded' && !isPart(purpose) && paramsTestOf(ledger, job, run) === undefined;
    const doneOn = () => (needsEachNode(ledger, job) ? [...succeededNodes(ledger, run)].sort() : null);
    const lists = isWholeSuccess ? unlistPlansInSteps(ledger, job.name, purpose, because('superseded'), doneOn) : 'all';
    settle(ledger, job.name, narrow(ledger, earlier(lists), remainingOf), because('superseded'));
    if (isWholeSuccess) dropCounted(ledger, job.name, purpose.forMs);
    return;
  }
  if (run.result !== 'succeeded') return;
  if (job.latestOnly === null) startExpiry(ledger, job, purpose.forMs, (one) => remainingOf(one)?.length === 0, nowMs);
  if (run.startedBy?.how !== 'request' || countLimitedRequests(job.notDone) === 0) return;
  // People repeat a failed manual run by requesting it again. The new run also starts the children that the old one has blocked.
  const same = earlier('limited').filter((one) => isSameRequest(one, run));
  const settled = narrow(ledger, same, (one) => (one.nodes === undefined ? [] : remainingOf(one)));
  settleWithBlockedChildren(ledger, job, settled, because('repeated_meanwhile'));
}

/** Returns the nodes on which listed work remains missing. Undefined if it remains missing as a whole. */
type Remaining = (listed: NotDoneRun) => readonly NodeName[] | undefined;

/** A run can only take the place of other work on the nodes on which it has succeeded. */
function remainingAfter(ledger: Ledger, job: JobRecord, run: EndedRun, purpose: RunPurpose): Remaining {
  const isWholeSuccess = run.result === 'succeeded' && !isPart(purpose);
  // Each late result of a thousand nodes gets here, usually without other listed work.
  let done: ReadonlySet<NodeName> | undefined;
  const isDone = (node: NodeName): boolean => {
    done ??= succeededNodes(ledger, run);
    return done.has(node);
  };
  const isForEachNode = needsEachNode(ledger, job);
  const hasSameParams = paramsTestOf(ledger, job, run);
  return (listed) => {
    if (hasSameParams?.(listed) === false) return undefined;
    const nodes = owingNodes(ledger, job, listed);
    if (isWholeSuccess && (nodes === undefined || !isForEachNode)) return [];
    return (nodes ?? (isPart(purpose) ? undefined : run.failedNodes))?.filter((node) => !isDone(node));
  };
}

function succeededNodes(ledger: Ledger, run: EndedRun): ReadonlySet<NodeName> {
  const successes = ledger.runs.attemptsOfRun(run).filter(hasSucceeded);
  return new Set([...successes.map(({ node }) => node), ...(run.series?.succeeded ?? [])]);
}

/** Stores the remaining nodes of listed runs, and returns the runs of which nothing remains. */
function narrow(ledger: Ledger, runs: readonly NotDoneRun[], remainingOf: Remaining): readonly NotDoneRun[] {
  const complete: NotDoneRun[] = [];
  for (const listed of runs) {
    const nodes = remainingOf(listed);
    if (nodes?.length === 0) complete.push(listed);
    else if (nodes !== undefined && nodes.length !== listed.nodes?.length) addNotDone(ledger, { ...listed, nodes });
  }
  return complete;
}

const LONG_AWAY_MS = 86_400_000;

/** A job with `catchup` still waits for such a node, so its run doesn't name it as dead. */
function longAwayNodes(ledger: Ledger, { absentNodes = [], deadNodes = [] }: EndedRun): ReadonlySet<NodeName> {
  const { reads, nowMs } = ledger;
  const isLongAway = (node: NodeName): boolean => {
    const sinceMs = awaySinceMsOf(reads, node);
    return sinceMs !== undefined && nowMs - sinceMs >= LONG_AWAY_MS;
  };
  const awaited = absentNodes.length > deadNodes.length ? absentNodes : [];
  return new Set([...deadNodes, ...awaited.filter(isLongAway)]);
}

/** Of a node that has been away for long, only the latest part stays listed, unless each run counts. Its failures stay too. */
export function settleEarlierParts(ledger: Ledger, job: JobRecord, run: EndedRun, work: RunPurpose): void {
  if (run.absentNodes === undefined || eachCounts(job, work) || sourceOf(work) !== 'due_time') return;
  const dead = longAwayNodes(ledger, run);
  if (dead.size === 0) return;
  const listed = notDoneRuns(ledger.runs.reads, job.name, 'due_time');
  if (!listed.some(({ purpose }) => isSameWork(purpose, work))) return;
  const earlier = listed.filter(
    (one) => one.wasDone === true && isOfAbsentNodes(one) && isEarlierWork(one.purpose, work),
  );
  const complete = narrow(ledger, earlier, ({ nodes }) => nodes?.filter((node) => !dead.has(node)));
  settle(ledger, job.name, complete, because('later_part'));
}

/**
 * Settles the parts that only a removed node could have done. Returns their jobs. Other work can still run elsewhere. `listing`:
 * the jobs whose limited lists name the node.
 */
export function settlePartsOfNode(ledger: Ledger, node: NodeName, listing: readonly JobName[]): readonly JobName[] {
  const names = new Set(listing);
  const { reads } = ledger.runs;
  for (const { job, withNodes } of allUndoneTotals(reads)) if (withNodes > 0) names.add(job);
  const relieved: JobName[] = [];
  for (const name of names) {
    const lists = listsWith(reads, name, 'withNodes') === 'all' ? forgetNodeInSteps(ledger, name, node) : 'limited';
    const hadParts = forgetNodes(ledger, name, notDoneRuns(reads, name, lists), [node]);
    if (hadParts) relieved.push(name);
  }
  return relieved;
}

/** Takes nodes that no longer count out of some listed runs of a job. Returns whether they had parts that no other node can do. */
export function forgetNodes(
  ledger: Ledger,
  name: JobName,
  runs: readonly NotDoneRun[],
  removed: readonly NodeName[],
  why: 'node_removed' | 'node_unmatched' = 'node_removed',
): boolean {
  const isRemoved = (node: NodeName): boolean => removed.includes(node);
  for (const { onlyNode, ...listed } of runs)
    if (onlyNode !== undefined && isRemoved(onlyNode.node)) addNotDone(ledger, listed);
  const job = ledger.job(name);
  const parts = runs.filter(({ nodes }) => nodes?.some(isRemoved));
  if (parts.length === 0 || job === undefined || !needsEachNode(ledger, job)) return false;
  const complete = narrow(ledger, parts, ({ nodes }) => nodes?.filter((node) => !isRemoved(node)));
  settle(ledger, name, complete, because(why, removed.join(', ')));
  endFailureOfNodes(ledger, name, complete);
  return true;
}

/** If the latest failure was only one of nodes that no longer count, the job has succeeded on all that do. */
function endFailureOfNodes(ledger: Ledger, name: JobName, settled: readonly NotDoneRun[]): void {
  const job = ledger.job(name);
  const isLatest = ({ state, purpose }: NotDoneRun): boolean =>
    state === 'partially_failed' && purpose.forMs === job?.failure?.forMs;
  if (job !== undefined && settled.some(isLatest) && !isUpgradingFrom013(ledger))
    ledger.changeProgress(job, { status: 'success', failure: null, failuresInRow: 0 });
}

/** Called when a job gets `latest_only: true`. Its last success then settles what it would have settled before. */
export function settleWorkBeforeSuccess(ledger: Ledger, name: JobName): void {
  const job = ledger.job(name);
  if (job?.notDone == null) return;
  const lists = unlistPlansInSteps(ledger, name, beforeTime(job.lastDone?.forMs ?? 0), because('superseded'));
  const earlier = notDoneRuns(ledger.runs.reads, name, lists).filter(({ purpose }) => isBeforeSuccess(job, purpose));
  settle(ledger, name, earlier, because('superseded'));
  dropCounted(ledger, name, job.lastDone?.forMs ?? 0);
}

const textOfInput = ({ params = {}, node }: Partial<RunInput> = {}): string =>
  JSON.stringify([Object.entries(params).sort(), node]);

const isSameRequest = ({ purpose, input }: NotDoneRun, run: EndedRun): boolean =>
  sourceOf(purpose) === 'request' &&
  purpose.origin === undefined &&
  input?.delivery === undefined &&
  textOfInput(input) === textOfInput(run.input);

function settleWithBlockedChildren(ledger: Ledger, job: JobRecord, runs: readonly NotDoneRun[], reason: Reason): void {
  if (runs.length === 0) return;
  settle(ledger, job.name, runs, reason);
  const isSettled = (parent: { readonly job: JobName; readonly work: WorkRef }): boolean =>
    parent.job === job.name && runs.some(({ purpose }) => isSameWork(purpose, parent.work));
  const isBlockedByThem = ({ blockedBy = [] }: NotDoneRun): boolean =>
    blockedBy.length > 0 && blockedBy.every(isSettled);
  for (const child of childrenOf(ledger, job))
    settleWithBlockedChildren(
      ledger,
      child,
      notDoneRuns(ledger.runs.reads, child.name, 'limited').filter(isBlockedByThem),
      reason,
    );
}
