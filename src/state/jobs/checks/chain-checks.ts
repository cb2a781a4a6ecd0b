import { hasFixedDueTimes } from '../../../schedule/kinds.ts';
import { awaitsAll, offsetOf, parentsOf, waitForPairMs } from '../../runs/chains/after.ts';
import { neverMeet } from '../../runs/chains/closest-due-times.ts';
import { usualDistanceMs } from '../../runs/chains/leaders.ts';
import { mayMissParentsNode } from '../definition/chain-notes.ts';
import { chainNotes } from '../definition/join-notes.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { isSameSetting } from '../job-changes.ts';
import type { SubmittedJob } from '../records.ts';
import { type CheckedJob, type JobSet, listed } from './job-set.ts';

/**
 * Warns about a job whose parents are never due within `after.within` of each other. That limit is about their ends, so a job
 * that has succeeded with a long-running parent only gets a note.
 */
export function joinWarnings(set: JobSet, job: SubmittedJob): readonly Remark[] {
  if (!awaitsAll(job)) return [];
  const { rules, nowMs } = set.context;
  const scheduled = parentsOf(job)
    .flatMap((parent) => set.job(parent) ?? [])
    .filter((one) => parentsOf(one).length === 0 && hasFixedDueTimes(one.schedule) && !one.schedule.includes('@every'));
  const usualMs = scheduled.map((parent) => Math.abs(offsetOf(job, parent.name)) + usualDistanceMs(parent));
  const withinMs = waitForPairMs(job.after, [0, ...usualMs]);
  if (scheduled.length < 2 || !neverMeet(rules, scheduled, withinMs, nowMs)) return [];
  const which = listed(scheduled.map((parent) => parent.name));
  const text = `its parents ${which} are never due within ${job.after?.within} of each other, so it only runs if one of them ends late. Raise after.within`;
  const hasWorked = (set.stored(job.name)?.successCount ?? 0) > 0;
  return remarks('parentsNeverMeet', 'after', text).map((one) => ({ ...one, isNote: hasWorked }));
}

/** Notes that only matter once, such as the pair of a join, are left out for jobs that don't change in that respect. */
export function stepNotes(set: JobSet, entry: CheckedJob): readonly Remark[] {
  const { rules, nowMs, nodes, untagged } = set.context;
  const isFleet = (nodes ?? []).length > 1;
  if (untagged === undefined || (!isFleet && parentsOf(entry.job).length === 0)) return [];
  return chainNotes(entry.job, hasNewLinks(set, entry), { job: set.job, rules, nowMs, untagged: untagged(), isFleet });
}

function hasNewLinks(set: JobSet, { job }: CheckedJob): boolean {
  const stored = set.stored(job.name);
  if (stored === undefined) return true;
  if (parentsOf(job).length === 0) return false;
  const hasSameOffsets = isSameSetting(stored.after?.offsets ?? null, job.after?.offsets ?? null);
  return !hasSameOffsets || parentsOf(stored).join() !== parentsOf(job).join() || stored.placement !== job.placement;
}

/** Whether a child may not find the files that its parent has written. */
export function mayRunElsewhere(set: JobSet, child: SubmittedJob): boolean {
  const [first] = parentsOf(child);
  const parent = first === undefined ? undefined : set.job(first);
  const { nodes, untagged } = set.context;
  return (
    parent !== undefined && mayMissParentsNode(child, parent, { nodes: nodes ?? [], untagged: untagged?.() ?? 'all' })
  );
}

export const otherNodeNotes = (children: readonly string[]): readonly Remark[] =>
  remarks(
    'otherNodeThanParent',
    'placement',
    children.length === 0
      ? null
      : `these jobs may run on another node than their parent: ${listed(children)}. If they need its files, set placement: parent`,
  );
