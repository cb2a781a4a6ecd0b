import { jobName, type NodeName, type WallMs, type WallNs, wallMsOf, wallNsOf } from '../../../common/units.ts';
import { currentName } from '../../jobs/former-names.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isCommandForAnyNode } from '../../nodes/any-node.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { tagsWithName } from '../../nodes/targets.ts';
import { isWholeRollout } from '../../reruns/run-series.ts';
import { openParts } from '../absences/absent-parts.ts';
import { startedByParents } from '../entrance/requests.ts';
import { isPart, isSameWork, partOf, purposeOf, repairing, sourceOf, wholeOf } from '../launch/purposes.ts';
import { findNotDone, notDoneRuns, shortLists } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import type { EndedRun, Run, RunParent } from '../records.ts';
import { hasSucceeded } from '../results/run-results.ts';
import { childrenOf, parentsOf } from './after.ts';
import type { ChildStart } from './apply-after.ts';
import { copiesOf, findParentNodes, findParentRun, followsParentNodes, nodesOfRun, runsFor } from './parent-nodes.ts';

/*
 * A parent doesn't wait for its absent nodes for long. A child with `placement: parent` then owes the parts of the same
 * nodes, and each of them starts when the parent has done its own.
 */

const JUST_ENDED_MS = 5_000;

type ChildWork = Pick<NotDoneRun, 'purpose'> & { readonly follows?: readonly RunParent[] | undefined };

/** Returns the work of the parent that decides where this work of a child runs. */
function parentWorkOf(ledger: Ledger, child: JobRecord, { purpose, follows = [] }: ChildWork) {
  const [first = '', ...others] = parentsOf(child);
  if (others.length === 0) return { job: jobName(first), work: purpose };
  const run = findParentRun(ledger.reads, child, { startedBy: startedByParents(follows), purpose });
  // Retention may have deleted the run, if the child has a copy.
  if (run === undefined)
    return copiesOf(ledger.reads, child.name, purpose).length > 0 ? { job: jobName(first), work: purpose } : undefined;
  const work = purposeOf(run);
  return work === null ? undefined : { job: run.job, work };
}

/** Returns the record of the parts that the parent still owes, although its children have started. */
export function findParentParts(ledger: Ledger, child: JobRecord, of: ChildWork): NotDoneRun | undefined {
  if (!followsParentNodes(child)) return undefined;
  const found = parentWorkOf(ledger, child, of);
  const parent = found && ledger.job(found.job);
  const listed = found && parent && findNotDone(ledger.runs.reads, parent, found.work);
  return listed?.wasDone === true ? listed : undefined;
}

/** Returns the nodes on which a run of a child starts, and those on which it has to wait for its parent. */
export function nodesOfChild(ledger: Ledger, child: JobRecord, run: Run) {
  const { purpose, startedBy } = run;
  const found = findParentNodes(ledger.reads, child, run);
  if (purpose === undefined) return { nodes: found, absent: [] };
  if (isPart(purpose)) return { nodes: purpose.nodes, absent: [] };
  const parentRun = findParentRun(ledger.reads, child, run);
  // The parent never had the work of a manual run of its child. So that is repeated like a new one, where the parent last ran.
  const isOwnRequest = parentRun === undefined && startedBy?.parents === undefined && sourceOf(purpose) === 'request';
  if (isOwnRequest) return { nodes: findParentNodes(ledger.reads, child, {}), absent: [] };
  // The backfill of a rollout may have chosen other nodes than the original run.
  const nodes = parentRun !== undefined && isWholeRollout(parentRun) ? nodesOfRun(ledger.reads, parentRun) : found;
  const isDivided = parentRun !== undefined && (parentRun.absentNodes !== undefined || isPart(parentRun.purpose));
  const work = isDivided ? purposeOf(parentRun) : null;
  if (parentRun === undefined || work === null) return { nodes, absent: [] };
  // Other runs may have done further parts, also while the child was waiting.
  const attempts = runsFor(ledger.reads, { name: parentRun.job }, work).flatMap((one) =>
    ledger.runs.attemptsOfRun(one),
  );
  const all = new Set([...nodes, ...attempts.filter(hasSucceeded).map(({ node }) => node)]);
  const owed = findParentParts(ledger, child, { purpose, follows: startedBy?.parents })?.nodes ?? [];
  return { nodes: [...all].sort(), absent: owed.filter((node) => !all.has(node)), deadNodes: parentRun.deadNodes };
}

/** Marks listed work as blocked if its parent still owes all of its parts. */
export function withParentParts(ledger: Ledger, listed: NotDoneRun): NotDoneRun {
  const child = ledger.job(listed.job);
  const parent = child && findParentParts(ledger, child, listed);
  if (parent === undefined || !listed.nodes?.every((node) => parent.nodes?.includes(node))) return listed;
  return { ...listed, blockedBy: [{ job: parent.job, work: { forMs: parent.purpose.forMs, id: parent.purpose.id } }] };
}

/** Called when a run has done some of the parts that were `listed`. Returns the parts of its children that start now. */
export function passOnParts(
  ledger: Ledger,
  parent: JobRecord,
  run: EndedRun,
  listed: NotDoneRun,
  nowMs: WallMs,
  out: Change[],
): readonly ChildStart[] {
  const successes = ledger.runs.attemptsOfRun(run).filter(hasSucceeded);
  const isDone = (node: NodeName): boolean =>
    listed.nodes?.includes(node) === true && successes.some((one) => one.node === node);
  const starts: ChildStart[] = [];
  for (const child of childrenOf(ledger, parent).filter(followsParentNodes)) {
    const followsThis = (of: ChildWork): boolean => {
      const found = parentWorkOf(ledger, child, of);
      return found?.job === parent.name && isSameWork(found.work, listed.purpose);
    };
    for (const open of ledger.runs.openRunsOf(child))
      if (
        open.purpose !== undefined &&
        !isPart(open.purpose) &&
        followsThis({ purpose: open.purpose, follows: open.startedBy?.parents })
      )
        admitNodes(ledger, child, open, open.absentNodes?.filter(isDone) ?? [], wallNsOf(nowMs), out);
    const isJoin = parentsOf(child).length > 1;
    const same = findNotDone(ledger.runs.reads, child, listed.purpose);
    const others = isJoin ? notDoneRuns(ledger.runs.reads, child.name, shortLists(ledger.runs.reads, child.name)) : [];
    const own = isJoin ? others.concat(same ?? []).find(followsThis) : same;
    const nodes = own?.nodes?.filter(isDone) ?? [];
    if (own === undefined || nodes.length === 0) continue;
    const follows = (own.follows ?? []).map((one) =>
      one.job === parent.name ? { ...one, runStamp: run.runStamp } : one,
    );
    starts.push({ job: child.name, purpose: partOf(wholeOf(repairing(own.purpose)), nodes), follows });
  }
  return starts;
}

/** Adds the parts of nodes that counted as absent to a run that is still open. */
function admitNodes(
  ledger: Ledger,
  job: JobRecord,
  open: Run,
  nodes: readonly NodeName[],
  nowNs: WallNs,
  out: Change[],
): void {
  if (nodes.length === 0) return;
  const { absentNodes: before = [], ...run } = open;
  const absentNodes = before.filter((node) => !nodes.includes(node));
  ledger.runs.put({ ...run, pending: run.pending + nodes.length, ...(absentNodes.length > 0 && { absentNodes }) });
  const { runStamp, scheduledAtMs, cause } = run;
  openParts(
    ledger,
    job,
    { stamp: runStamp, runStamp, job: job.name, attempt: 1, scheduledAtMs, cause },
    nodes,
    nowNs,
    out,
  );
}

/**
 * Returns the node of a command for any node that follows the success of another such command. Null if any node will do, also
 * because that one has left the cluster, or is excluded.
 */
export function findImpliedNode(
  ledger: Ledger,
  child: JobRecord,
  parents: readonly RunParent[] | undefined,
): NodeName | null {
  const { untagged } = ledger;
  if (parents === undefined || !isCommandForAnyNode(child, untagged) || isUpgradingFrom013(ledger)) return null;
  for (const { job, runStamp } of parents) {
    const parent = ledger.job(currentName(ledger.reads, job));
    if (parent === undefined || !isCommandForAnyNode(parent, untagged)) continue;
    const success = ledger.runs.attemptsOfRun({ job: parent.name, runStamp }).findLast(hasSucceeded);
    if (success === undefined) continue;
    const known = ledger.reads.get('expectedNodes', success.node);
    // The leader records a new node up to a second after it has joined. One that has just reported a result hasn't left.
    const hasJustEnded = ledger.nowMs - wallMsOf(success.finishedAtNs) < JUST_ENDED_MS;
    const isNew = known === undefined && hasJustEnded && ledger.reads.get('outboundAgents', success.node) === undefined;
    if (isNew) return success.node;
    if (known !== undefined && selectorOf(child.tags).matches(tagsWithName(known.name, known.tags))) return known.name;
  }
  return null;
}
