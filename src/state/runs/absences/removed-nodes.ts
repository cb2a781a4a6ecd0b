import {
  type JobName,
  type LogIndex,
  type NodeName,
  type WallMs,
  type WallNs,
  wallMsOf,
  wallNsOf,
} from '../../../common/units.ts';
import { scanNotDoneOfNode } from '../../jobs/instances/instance-reads.ts';
import { removeInstancesOn } from '../../jobs/instances/instances.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { applySetCordon } from '../../nodes/apply-cordon.ts';
import { deleteExpectedNode } from '../../nodes/expected-nodes.ts';
import { isShortLivedNode } from '../../nodes/targets.ts';
import { applyNodeFinding, endMissesOf, reportRemovedAgent } from '../../problems/apply-findings.ts';
import { dropRows, endFailureProblem } from '../../problems/spreading-failures.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { settlePartsOfNode } from '../not-done/settle-work.ts';
import { because } from '../reasons/reasons.ts';
import { withdrawPart } from './absent-parts.ts';

/** Called when a user has removed a node. Nothing waits for its parts any longer, and they are no longer owed. */
export function releaseNode(ledger: Ledger, node: NodeName, nowNs: WallNs, out: Change[], index: LogIndex): void {
  deleteExpectedNode(ledger, node, out);
  removeInstancesOn(ledger, node, { nowMs: wallMsOf(nowNs), index, out });
  const parts = ledger.partsByNode.of(node);
  for (const part of parts) withdrawPart(ledger, part, because('node_removed', node), nowNs, out);
  for (const part of parts) settleRun(ledger, part, nowNs, out);
  const failing = new Set(ledger.nodeRows.jobsOn(node).filter((job) => ledger.job(job)?.failure != null));
  for (const job of ledger.nodeRows.jobsOn(node)) dropRows(ledger, job, [node], wallMsOf(nowNs));
  ledger.nodeRows.forgetIdleOn(node);
  applyNodeFinding(ledger, { node, tags: null, end: 'removed' }, wallMsOf(nowNs));
  const listing: JobName[] = [];
  scanNotDoneOfNode(ledger.runs.reads, node, ({ job, nodes, onlyNode }) => {
    if (nodes?.includes(node) || onlyNode?.node === node) listing.push(job);
  });
  for (const job of settlePartsOfNode(ledger, node, listing))
    if (ledger.job(job)?.notDone === null) endMissesOf(ledger, job, wallMsOf(nowNs));
  for (const job of failing) if (ledger.job(job)?.failure === null) endFailureProblem(ledger, job, wallMsOf(nowNs));
}

/** Removes a node that won't return by itself. Nobody has asked for that, so people are told, unless it is short-lived. */
export function releaseGoneNode(ledger: Ledger, node: NodeName, nowMs: WallMs, out: Change[], index: LogIndex): void {
  const known = ledger.overlay.table('expectedNodes').get(node);
  if (known === undefined) return;
  releaseNode(ledger, node, wallNsOf(nowMs), out, index);
  applySetCordon(ledger, { node, value: null }, out);
  if (known.storeId === null && !isShortLivedNode(known.tags)) reportRemovedAgent(ledger, node, nowMs);
}
