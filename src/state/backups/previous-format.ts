import { jobName } from '../../common/units.ts';
import { jobForPreviousRelease } from '../jobs/newer-features.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StoredTables } from '../machine/stored-tables.ts';
import { allowTag, withAllowList } from '../nodes/allow-lists.ts';
import { findRefusingNodes, type NodeContext } from '../nodes/lost-nodes.ts';
import { tagsWithName } from '../nodes/targets.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import type { BackedUpWork } from '../runs/not-done/saved-records.ts';
import { isNotDone } from '../runs/reasons/reason-rows.ts';
import { because, type Reason, reasonCodes } from '../runs/reasons/reasons.ts';
import type { Run } from '../runs/records.ts';
import { outboundNodeOf } from '../runs/verdict/due-work.ts';

/* The previous release ignores fields that it doesn't know, but rejects unknown values. */

const newerReasons: ReadonlySet<string> = new Set(reasonCodes.slice(reasonCodes.indexOf('queue_expired') + 1));

export const runForPreviousRelease = <Some extends Pick<Run, 'reason'>>(run: Some): Some =>
  run.reason === undefined ? run : { ...run, reason: reasonForPreviousRelease(run.reason) };

export const workForPreviousRelease = (work: BackedUpWork): BackedUpWork => ({
  ...work,
  runs: work.runs.map(runForPreviousRelease),
});

const reasonForPreviousRelease = (reason: Reason): Reason =>
  newerReasons.has(reason.code)
    ? { ...because('refused', reasonText(reason)), ...(isNotDone(reason) && { isOwed: true }) }
    : reason;

/** Returns a function that converts a job. The previous release has no lists of what operators may run on a node. */
export function jobDowngrader(snapshot: StoredTables): (job: JobRecord) => JobRecord {
  const outbound = snapshot
    .list('outboundAgents')
    .map(({ name, tags }) => ({ name, tags, ...outboundNodeOf(snapshot, name) }));
  const nodes = [...snapshot.list('expectedNodes'), ...outbound].map(({ name, tags }) => {
    // The record of a node may still have its former list.
    const { [allowTag]: _, ...own } = tagsWithName(name, tags);
    return withAllowList(own, snapshot.get('allowLists', name));
  });
  const context: NodeContext = { nodes, untagged: 'all', job: (name) => snapshot.job(jobName(name)) };
  return (job) => jobForPreviousRelease(job, findRefusingNodes(job, context).length > 0);
}
