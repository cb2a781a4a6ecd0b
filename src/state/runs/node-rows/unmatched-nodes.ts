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
import { recordPastTrouble } from '../../problems/record-trouble.ts';
import { dropRows, reviewRows, troubleOnNodes } from '../../problems/spreading-failures.ts';
import { childrenOf } from '../chains/after.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { purposeOf, wholeOf } from '../launch/purposes.ts';
import { placingJobOf } from '../not-done/each-node.ts';
import { addNotDone } from '../not-done/not-done-ledger.ts';
import { findNotDone, notDoneRuns } from '../not-done/not-done-reads.ts';
import { notDoneOf } from '../not-done/record-of-run.ts';
import { forgetNodes } from '../not-done/settle-work.ts';
import { afterFailure } from '../results/job-health.ts';
import { isFailing } from './spread.ts';

/**
 * Called after each command. A node that a job no longer selects can't do what it owes, so it counts for nothing
 * until it matches again.
 */
export function forgetUnmatchedNodes(ledger: Ledger, out: readonly Change[], first: number): void {
  const names = new Set<JobName>();
  for (let at = first; at < out.length; at += 1) {
    const change = out[at];
    if (change?.type === 'jobSet' && change.how !== 'created') names.add(change.schedule.name);
  }
  const { nodeRows } = ledger;
  for (const node of ledger.retaggedNodes.splice(0))
    for (const name of nodeRows.jobs())
      if ((nodeRows.row(name, node) ?? nodeRows.idleRow(name, node)) !== undefined) names.add(name);
  // The set grows while it is iterated.
  for (const name of names) {
    const job = isInstanceName(name) ? undefined : ledger.job(name);
    if (job === undefined || job.perNode === true || ledger.nodeRows.totals(name) === undefined) continue;
    for (const child of childrenOf(ledger, job).filter(followsParentNodes)) names.add(child.name);
    reviewNodes(ledger, job);
  }
}

function reviewNodes(ledger: Ledger, job: JobRecord): void {
  const { name } = job;
  const idle = ledger.nodeRows.idleRows(name);
  if ((job.notDone === null && idle.length === 0) || isUpgradingFrom013(ledger)) return;
  const wanted = placingJobOf(ledger, job)?.tags ?? null;
  const selector = selectorOf(wanted);
  const matchOf = (node: NodeName): 'matched' | 'unmatched' | 'unknown' => {
    const tags = knownTagsOf(ledger, node, wanted);
    if (tags === undefined) return 'unknown';
    return selector.matches(tagsWithName(node, tags)) ? 'matched' : 'unmatched';
  };
  if (job.notDone !== null) forgetUnmatched(ledger, job, (node) => matchOf(node) === 'unmatched');
  for (const { node } of idle) if (matchOf(node) === 'matched') countAgain(ledger, name, node);
}

function forgetUnmatched(ledger: Ledger, job: JobRecord, isUnmatched: (node: NodeName) => boolean): void {
  // A person may choose any node for a run.
  const listed = notDoneRuns(ledger.runs.reads, job.name, 'limited').filter(({ input }) => input?.node === undefined);
  const nodes = [...new Set(listed.flatMap((one) => one.nodes ?? []))].filter(isUnmatched);
  if (nodes.length === 0 || !forgetNodes(ledger, job.name, listed, nodes, 'node_unmatched')) return;
  for (const row of nodes.flatMap((node) => ledger.nodeRows.row(job.name, node) ?? []))
    ledger.nodeRows.keepIdle(job.name, row);
  dropRows(ledger, job.name, nodes, ledger.nowMs);
  if (ledger.job(job.name)?.notDone === null) endMissesOf(ledger, job.name, ledger.nowMs);
}

/** Correcting a wrong tag must not repair a host. So its latest failure is listed again, and is a problem. */
function countAgain(ledger: Ledger, name: JobName, node: NodeName): void {
  const { nodeRows, runs, nowMs } = ledger;
  const row = nodeRows.takeIdle(name, node);
  nodeRows.put(name, row);
  reviewRows(ledger, name, nowMs);
  const attempt =
    isFailing(row) && row.lastFailure !== null ? runs.attempt(name, row.lastFailure.stamp, node) : undefined;
  const run = attempt && runs.get(attempt);
  const work = run && purposeOf(run);
  const job = ledger.job(name);
  if (run?.result == null || work == null || job === undefined) return;
  const purpose = wholeOf(work);
  const listed = findNotDone(runs.reads, job, purpose);
  const nodes = [...new Set([...(listed?.nodes ?? []), node])].sort();
  if (listed?.nodes !== undefined) addNotDone(ledger, { ...listed, nodes });
  else if (listed === undefined)
    addNotDone(ledger, { ...notDoneOf({ ...run, result: run.result }, purpose, nowMs), nodes });
  const current = ledger.job(name);
  if (current?.failure === null && purpose.forMs >= (current.lastDone?.forMs ?? 0))
    ledger.changeProgress(
      current,
      afterFailure(current, purpose, { result: 'partially_failed', runStamp: run.runStamp }, nowMs),
    );
  if (!job.disabled) recordPastTrouble(ledger.problems, job, troubleOnNodes(ledger, name, run));
}

/** Returns the tags of a node. Undefined if too few are known to compare them with `wanted`, the tags of a job. */
function knownTagsOf({ reads }: Ledger, node: NodeName, wanted: StringMap | null): StringMap | undefined {
  const agent = reads.get('outboundAgents', node);
  if (agent === undefined) return reads.get('expectedNodes', node)?.tags;
  const session = reads.get('agentSessions', node);
  if (session !== undefined) return { ...session.report.tags, ...agent.tags, [outboundTag]: session.server };
  // A backup doesn't contain the tags that an agent has reported. The tags that an admin has set override those, so they
  // are enough if they include every tag of the job.
  const isDecided = Object.keys(wanted ?? {}).every((key) => Object.hasOwn(agent.tags, key));
  return isDecided ? agent.tags : undefined;
}
