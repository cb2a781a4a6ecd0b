import type { JobName, Stamp } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { defaultRecipientsIn } from '../notifications/default-recipients.ts';
import { recipientsOfJob } from '../notifications/job-recipients.ts';
import { childrenOf } from '../runs/chains/after.ts';
import { followsParentNodes } from '../runs/chains/parent-nodes.ts';
import type { AffectedJob } from './records.ts';

export const limits = {
  /** Maximum number of blocked jobs that are listed for a problem, and of its jobs that are examined to find them. */
  blockedJobs: 100,
} as const;

/** A job of a chain that won't start, because the problem affects a job before it. */
export interface BlockedJob {
  readonly job: JobName;
  /** The parent whose success it waits for. */
  readonly after: JobName;
  /** The failed run at which the chain has stopped. Null if the chain didn't begin. */
  readonly stop: { readonly job: JobName; readonly runStamp: Stamp } | null;
}

const isStopped = ({ failures, misses, condition }: AffectedJob): boolean =>
  failures + misses > 0 || (condition !== null && condition.state !== 'slow' && condition.state !== 'runs_twice');

/** Whether a child has started although this run has failed, for example because the failure was reported late. */
export const hasStartedDespite = ({ after, blocked, latestRun }: JobRecord, failedRun: Stamp): boolean =>
  (after?.on ?? 'success') === 'success' && blocked === null && latestRun > failedRun;

/** Returns the jobs that only start after a success of the affected ones. */
export function findBlockedJobs(
  state: Pick<StateReads, 'job'>,
  affected: readonly AffectedJob[],
): readonly BlockedJob[] {
  const stopped = affected.filter((one) => one.end === null && isStopped(one));
  const isAffected = new Set(stopped.map(({ job }) => job));
  const parents = new Map(
    stopped
      .slice(0, limits.blockedJobs)
      .map(({ job, latest }) => [job, latest?.run.runStamp ? { job, runStamp: latest.run.runStamp } : null]),
  );
  // The children of a run that only lacks the parts of absent nodes start anyway.
  const partlyDone = new Set(
    stopped
      .filter(({ latest, failures }) => failures === 0 && latest?.reason?.code === 'nodes_away')
      .map(({ job }) => job),
  );
  const blocked: BlockedJob[] = [];
  // The map grows while it is iterated, because a blocked job blocks its own children.
  for (const [name, stop] of parents) {
    const parent = state.job(name);
    for (const child of parent === undefined ? [] : childrenOf(state, parent)) {
      const { name: job, disabled, after } = child;
      if (stop !== null && hasStartedDespite(child, stop.runStamp)) continue;
      if (partlyDone.has(name) && !followsParentNodes(child)) continue;
      const hasOtherParent = after?.when === 'any' && after.jobs.some((other) => !parents.has(other as JobName));
      const needsSuccess = (after?.on ?? 'success') === 'success';
      if (disabled || isAffected.has(job) || parents.has(job) || hasOtherParent || !needsSuccess) continue;
      if (blocked.push({ job, after: name, stop }) === limits.blockedJobs) return blocked;
      parents.set(job, stop);
    }
  }
  return blocked;
}

/** Whether a parent has another owner, or doesn't notify all recipients of the child. A child may have neither. */
export function hasParentOfOtherTeam(state: Pick<Ledger, 'job' | 'overlay'>, child: JobRecord): boolean {
  const defaults = defaultRecipientsIn(state.overlay);
  const recipientsOf = (job: JobRecord): readonly string[] => recipientsOfJob(job, defaults);
  const isOfOtherTeam = (parent: JobRecord): boolean =>
    (child.owner !== '' && parent.owner !== child.owner) ||
    recipientsOf(child).some((to) => !recipientsOf(parent).includes(to));
  return (child.after?.jobs ?? [child.parentJob])
    .flatMap((name) => state.job(name as JobName) ?? [])
    .some(isOfOtherTeam);
}
