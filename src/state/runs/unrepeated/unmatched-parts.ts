import type { StringMap } from '../../../common/string-map.ts';
import type { JobName, NodeName } from '../../../common/units.ts';
import { isInstanceName } from '../../jobs/instances/names.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { outboundTag, tagsWithName } from '../../nodes/targets.ts';
import { endMissesOf } from '../../problems/apply-findings.ts';
import { dropRows } from '../../problems/spreading-failures.ts';
import { childrenOf } from '../chains/after.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { placingJobOf } from './each-node.ts';
import { forgetNodes } from './settle-work.ts';
import { unrepeatedRuns } from './unrepeated-reads.ts';

/** Called after each command. A node that a job no longer selects can't do what it owes, so it counts for nothing. */
export function forgetUnmatchedNodes(ledger: Ledger, out: readonly Change[], first: number): void {
  const names = new Set<JobName>();
  for (let at = first; at < out.length; at += 1) {
    const change = out[at];
    if (change?.type === 'jobSet' && change.how !== 'created') names.add(change.schedule.name);
  }
  for (const node of ledger.retaggedNodes.splice(0)) for (const name of ledger.nodeRows.jobsOn(node)) names.add(name);
  // The set grows while it is iterated.
  for (const name of names) {
    const job = isInstanceName(name) ? undefined : ledger.job(name);
    if (job === undefined || job.perNode === true || ledger.nodeRows.totals(name) === undefined) continue;
    for (const child of childrenOf(ledger, job).filter(followsParentNodes)) names.add(child.name);
    if (job.unrepeated !== null && !isUpgradingFrom013(ledger)) forgetUnmatched(ledger, job);
  }
}

function forgetUnmatched(ledger: Ledger, job: JobRecord): void {
  const selector = selectorOf(placingJobOf(ledger, job)?.tags ?? null);
  const isUnmatched = (node: NodeName): boolean => {
    const tags = knownTagsOf(ledger, node);
    return tags !== undefined && !selector.matches(tagsWithName(node, tags));
  };
  // A person may choose any node for a run.
  const listed = unrepeatedRuns(ledger.runs.reads, job.name, 'limited').filter(
    ({ input }) => input?.node === undefined,
  );
  const nodes = [...new Set(listed.flatMap((one) => one.nodes ?? []))].filter(isUnmatched);
  if (nodes.length === 0 || !forgetNodes(ledger, job.name, listed, nodes, 'node_unmatched')) return;
  dropRows(ledger, job.name, nodes, ledger.nowMs);
  if (ledger.job(job.name)?.unrepeated === null) endMissesOf(ledger, job.name, ledger.nowMs);
}

/** Undefined if the node has never reported its tags. */
function knownTagsOf({ reads }: Ledger, node: NodeName): StringMap | undefined {
  const agent = reads.get('outboundAgents', node);
  if (agent === undefined) return reads.get('expectedNodes', node)?.tags;
  const session = reads.get('agentSessions', node);
  return session && { ...session.report.tags, ...agent.tags, [outboundTag]: session.server };
}
