import type { StringMap } from '../../../common/string-map.ts';
import { type JobName, type LogIndex, type NodeName, type WallMs, ZERO_INSTANT } from '../../../common/units.ts';
import { compareBytewise } from '../../../encoding/bytes.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { bindingOf } from '../../nodes/targets.ts';
import { endStaleAlarms, relieveJob } from '../../problems/instance-problems.ts';
import { recordPastTroubles } from '../../problems/past-troubles.ts';
import { dropRows, failureProblemOf } from '../../problems/spreading-failures.ts';
import { emptyRow } from '../../runs/node-rows/records.ts';
import { isFailing } from '../../runs/node-rows/spread.ts';
import { excuseWork } from '../../runs/verdict/decisions.ts';
import { applyDeleteJob, applySetDisabled, applySetJob } from '../apply-job.ts';
import { isSameDefinition } from '../job-codec.ts';
import { changedJob } from '../job-fields.ts';
import type { JobRecord, SubmittedJob } from '../records.ts';
import { chainFrom, firstOfChain, instanceNames, ownKeysOf } from './instance-reads.ts';
import { instanceName, isInstanceName, nodeOfInstance } from './names.ts';

/*
 * A job with `per_node` never runs itself. It has an ordinary job for each node, whose definition is a copy of its own. An
 * instance has a row in its job while its node matches.
 */

export interface Edit {
  readonly nowMs: WallMs;
  readonly index: LogIndex;
  readonly out: Change[];
}

/** Returns the job that somebody would write for this node. If the node doesn't match, the job is never due. */
export function instanceOf(job: JobRecord, first: JobRecord, node: NodeName, isMatched: boolean): SubmittedJob {
  const isIdle = !isMatched && job.notify !== null;
  const instance = changedJob(job, {
    ...ownKeysOf(job, node),
    schedule: isMatched || job.parentJob !== '' ? job.schedule : '@manually',
    tags: inStoredOrder({ ...first.tags, ...bindingOf(node) }),
    notify: isIdle ? { ...job.notify, overdueAfter: null, doneBy: null } : job.notify,
  });
  return Object.assign(instance, unused);
}

const unused = {
  id: '',
  successCount: 0,
  errorCount: 0,
  lastSuccess: null,
  lastError: null,
  status: '',
  next: ZERO_INSTANT,
  dependentJobs: null,
} as const;

/** One server may have cached an instance while another one decodes it. Both must name its tags in the same order. */
const inStoredOrder = (map: StringMap): StringMap =>
  Object.fromEntries(Object.entries(map).sort(([a], [b]) => compareBytewise(a, b)));

/** Creates an instance, or updates it if it differs from its job. */
function saveInstance(ledger: Ledger, job: JobRecord, first: JobRecord, node: NodeName, edit: Edit): void {
  if (ledger.isBeingDeleted(job.name)) return;
  const isMatched = ledger.nodeRows.row(job.name, node) !== undefined;
  const wanted = instanceOf(job, first, node, isMatched);
  const stored = ledger.job(wanted.name);
  if (stored !== undefined && isSameDefinition(stored, wanted)) return;
  // The ID stays the same if the deletion of the job is undone, so that the instance gets its work back.
  const jobId = instanceName(ledger.idOf(job.name), node);
  const hasSavedWork = stored === undefined && hasKeyWith(ledger, 'deletedWork', `${wanted.name}\0${jobId}\0`);
  if (stored === undefined) ledger.overlay.table('jobIds').put(wanted.name, jobId);
  // With `H`, the instance is due at another time than its job. Its first launch stores that time.
  const next = isMatched ? job.next : null;
  applySetJob(ledger, { nowMs: edit.nowMs, job: wanted, next, ...(hasSavedWork && { jobId }) }, edit.out, edit.index);
  // The verdict of a node uses the definition of the job, which doesn't say since when the node matches.
  if (stored?.schedule !== wanted.schedule) excuseWork(ledger, wanted.name, edit.nowMs);
  const saved = ledger.job(wanted.name);
  if (saved !== undefined && stored !== undefined && saved.movedUntilMs !== job.movedUntilMs)
    ledger.putJob({ ...saved, movedUntilMs: job.movedUntilMs });
  if (saved !== undefined && stored !== undefined) endStaleAlarms(ledger, saved, edit.nowMs);
  // The run that somebody has skipped may have passed while the node didn't match.
  const hasStaleSkip = saved?.skipsNext === true && !job.skipsNext && stored?.schedule === '@manually';
  if (hasStaleSkip) ledger.changeProgress(ledger.job(wanted.name) ?? saved, { skipsNext: false });
}

function hasKeyWith({ overlay }: Ledger, table: 'jobIds' | 'deletedWork', prefix: string): boolean {
  let isFound = false;
  overlay.table(table).visit(prefix, () => {
    isFound = true;
    return false;
  });
  return isFound;
}

const nodesOf = (ledger: Ledger, job: string): readonly NodeName[] =>
  instanceNames(ledger.reads, job as JobName).map(nodeOfInstance);

/** Returns the nodes on which a new job gets an instance at once: those of its parent, and those that it had before its deletion. */
function firstNodesOf(ledger: Ledger, job: JobRecord): readonly NodeName[] {
  if (job.parentJob !== '') return nodesOf(ledger, job.parentJob);
  const nodes = new Set(ledger.nodeRows.rows(job.name).map(({ node }) => node));
  const ownId = `\0${instanceName(ledger.idOf(job.name), '')}`;
  ledger.overlay.table('deletedWork').visit(instanceName(job.name, ''), (key, piece) => {
    if (key.includes(ownId)) nodes.add(nodeOfInstance(piece.job));
    return true;
  });
  return [...nodes];
}

/** A child runs on the nodes that its parent matches. */
function copyRows({ nodeRows }: Ledger, child: JobRecord): void {
  const matched = new Set(nodeRows.rows(child.parentJob as JobName).map(({ node }) => node));
  for (const { node } of nodeRows.rows(child.name)) if (!matched.has(node)) nodeRows.delete(child.name, node);
  for (const node of matched)
    if (nodeRows.row(child.name, node) === undefined) nodeRows.put(child.name, emptyRow(node));
}

/**
 * Passes the edits among the changes from position `first` on to the instances, within the same command. `isRestore`: the
 * instances follow in the backup, with their history.
 */
export function updateInstances(ledger: Ledger, first: number, edit: Edit, isRestore: boolean): void {
  const { out } = edit;
  for (let [at, end] = [first, out.length]; at < end; at += 1) {
    const change = out[at];
    if (change?.type !== 'jobSet' || isInstanceName(change.schedule.name)) continue;
    const job = ledger.job(change.schedule.name);
    if (job?.perNode !== true) continue;
    if (change.how === 'enabled') enableInstances(ledger, job, edit);
    const root = firstOfChain(ledger, job);
    if (!isRestore && !hasKeyWith(ledger, 'jobIds', instanceName(job.name, ''))) {
      if (job !== root) copyRows(ledger, job);
      for (const node of firstNodesOf(ledger, job)) saveInstance(ledger, job, root, node, edit);
      continue;
    }
    for (const step of job === root ? chainFrom(ledger, job) : [job])
      for (const node of nodesOf(ledger, step.name)) saveInstance(ledger, step, root, node, edit);
  }
}

/** Unlike an edit, enabling a job also ends its pause after failures. */
function enableInstances(ledger: Ledger, job: JobRecord, { nowMs, index, out }: Edit): void {
  for (const name of instanceNames(ledger.reads, job.name)) {
    const isMatched = ledger.nodeRows.row(job.name, nodeOfInstance(name)) !== undefined;
    applySetDisabled(ledger, { nowMs, name, disabled: false, next: isMatched ? job.next : null }, out, index);
  }
}

/** What the leader has found out about the nodes of a job. */
export interface NodeChanges {
  readonly matched: readonly NodeName[];
  readonly unmatched: readonly NodeName[];
  readonly removed: readonly NodeName[];
}

/** A node that stops matching keeps its results. If it was failing, it is a problem again when it returns. */
export function matchRows(
  ledger: Ledger,
  name: JobName,
  { matched, unmatched, removed }: NodeChanges,
  nowMs: WallMs,
): void {
  const { nodeRows } = ledger;
  const returned = matched
    .filter((node) => nodeRows.row(name, node) === undefined)
    .map((node) => nodeRows.takeIdle(name, node));
  for (const row of returned) nodeRows.put(name, row);
  const idle = unmatched.flatMap((node) => nodeRows.row(name, node) ?? []);
  if (idle.length > 0) for (const row of idle) nodeRows.keepIdle(name, row);
  for (const node of removed) nodeRows.takeIdle(name, node);
  const goneNodes = [...unmatched, ...removed];
  const hadNodes = nodeRows.totals(name) !== undefined;
  dropRows(ledger, name, goneNodes, nowMs);
  if (ledger.job(name)?.perNode === true) {
    relieveJob(ledger, name, { goneNodes }, nowMs);
    // Until now, the instances had the due times.
    if (hadNodes && nodeRows.totals(name) === undefined) excuseWork(ledger, name, nowMs);
  }
  const job = returned.some(isFailing) ? ledger.job(name) : undefined;
  if (job?.failure != null && failureProblemOf(ledger.problems, name) === undefined)
    recordPastTroubles(ledger, job, nowMs, []);
}

/** Changes the instances of a whole chain, so that none of them lacks its parent. */
export function matchInstances(ledger: Ledger, job: JobRecord, nodes: NodeChanges, edit: Edit): void {
  const root = firstOfChain(ledger, job);
  const chain = chainFrom(ledger, root);
  for (const step of chain.filter(({ name }) => !ledger.isBeingDeleted(name))) {
    const { name } = step;
    matchRows(ledger, name, nodes, edit.nowMs);
    for (const node of nodes.matched) saveInstance(ledger, step, root, node, edit);
    for (const node of nodes.unmatched)
      if (ledger.job(instanceName(name, node)) !== undefined) saveInstance(ledger, step, root, node, edit);
  }
  for (const step of chain.toReversed())
    for (const node of nodes.removed) applyDeleteJob(ledger, instanceName(step.name, node), 'forgotten', edit.out);
}

/** Called when a node was removed. */
export function removeInstancesOn(ledger: Ledger, node: NodeName, edit: Edit): void {
  const names: JobName[] = [];
  ledger.overlay.table('perNodeJobs').visit('', (name) => names.push(name as JobName) > 0);
  for (const job of names.flatMap((name) => ledger.job(name) ?? []))
    if (job.parentJob === '' && ledger.job(instanceName(job.name, node)) !== undefined)
      matchInstances(ledger, job, { matched: [], unmatched: [], removed: [node] }, edit);
}
