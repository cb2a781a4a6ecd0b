import type { Job } from '../../../dist/api-types.d.ts';

export interface Follower {
  readonly parent_job: string;
  readonly after?: Job['after'] | undefined;
}

/** Returns the names of the jobs that trigger the given job. */
export function parentsOf({ parent_job: parent, after }: Follower): readonly string[] {
  if (after !== undefined) return after.jobs ?? [];
  return parent === '' ? [] : [parent];
}

/** Describes when the job runs, for example `After extract and load`. */
export function afterWords(job: Follower): string {
  const { when, on } = job.after ?? {};
  const names = parentsOf(job).join(when === 'any' ? ' or ' : ' and ');
  if (on === 'failure') return `If ${names} fail${names.includes(' ') ? '' : 's'}`;
  return on === 'end' ? `After ${names}, on any result` : `After ${names}`;
}

/**
 * If some parents of a job have finished, but not all, returns the names of the parents that the job is still waiting
 * for. Otherwise returns an empty list.
 */
export const awaitedBy = ({ waits_for: waits }: Pick<Job, 'waits_for'>): readonly string[] =>
  waits !== undefined && Date.parse(waits.until) > Date.now() ? waits.jobs : [];
