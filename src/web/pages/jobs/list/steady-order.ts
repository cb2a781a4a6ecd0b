import type { ListedJob } from '../../../../../dist/api-types.d.ts';

/** The pages of this list are cached under query keys that start with this element. */
export const LISTED = 'jobs';

/** Maximum number of jobs on a page. */
export const pageSize = 50;

export interface ShownJob extends ListedJob {
  /** True if the list no longer contains the job. Its row is still displayed, so that other rows don't move. */
  readonly isGone?: true;
}

/** Number of jobs that need attention, and of acknowledged ones. The list begins with these two groups. */
export type GroupSizes = readonly [open: number, acknowledged: number];

export interface JobPage {
  readonly groups?: GroupSizes | undefined;
  readonly total: number;
  readonly jobs: readonly ShownJob[];
  /** Number of jobs that have moved or disappeared on the server since the list was sorted. */
  readonly moved: number;
}

/**
 * Updates a page of the list without moving its rows, for use while the pointer or the focus is in the list. Jobs that
 * are no longer on this page remain displayed. New ones are added at the end, if there is space.
 */
export function inSameOrder(before: JobPage, fresh: JobPage): JobPage {
  const byName = new Map(fresh.jobs.map((job) => [job.name, job]));
  const isSame = before.jobs.length === fresh.jobs.length && before.jobs.every(({ name }) => byName.has(name));
  const moved = fresh.jobs.filter(({ name }, place) => before.jobs[place]?.name !== name).length;
  // A new group would move the rows too, because it has a heading.
  if (moved === 0 && isSame)
    return String(before.groups) === String(fresh.groups) ? fresh : { ...fresh, groups: before.groups, moved: 1 };
  // If all jobs fit on this page, a job that is missing from it has left the list. Otherwise, the job may be on another
  // page now.
  const isWholeList = fresh.jobs.length === fresh.total;
  const shown = new Set(before.jobs.map(({ name }) => name));
  const room = Math.max(0, (isWholeList ? pageSize : fresh.jobs.length) - before.jobs.length);
  const added = fresh.jobs.filter(({ name }) => !shown.has(name)).slice(0, room);
  const kept = before.jobs.map(
    (job) => byName.get(job.name) ?? (isWholeList ? { ...job, isGone: true as const } : job),
  );
  const jobs = [...kept, ...added];
  return {
    groups: before.groups,
    total: fresh.total + jobs.length - fresh.jobs.length,
    jobs,
    moved: Math.max(moved, before.jobs.length - fresh.jobs.length),
  };
}

/**
 * Whether all jobs in the list are selected, and no others. Jobs that aren't in the list can be selected, because the
 * selection remains when the filter changes. Only the loaded jobs can be compared, so the number is checked too.
 */
export const isExactly = (
  selected: ReadonlySet<string>,
  total: number | null,
  loaded: readonly Pick<ListedJob, 'name'>[],
): boolean => selected.size === total && loaded.every(({ name }) => selected.has(name));

/** Removes jobs that the user has deleted. */
export function without(page: JobPage, names: ReadonlySet<string>): JobPage {
  const jobs = page.jobs.filter(({ name }) => !names.has(name));
  const removed = page.jobs.filter(({ name }) => names.has(name));
  const left = (size: number, group: string): number =>
    size - removed.filter(({ attention }) => attention === group).length;
  const groups = page.groups && ([left(page.groups[0], 'open'), left(page.groups[1], 'acknowledged')] as const);
  return { ...page, groups, jobs, total: page.total + jobs.length - page.jobs.length };
}
