import type { Operations } from '../../../dist/api-types.d.ts';

export type Selector = NonNullable<NonNullable<Operations['POST /v1/schedule-pauses']['body']>['selector']>;

/** Selects jobs for a pause or a bulk change. Tags and metadata are written as `key=value`. */
export interface JobSelection {
  /** The beginning of the jobs' names. */
  readonly jobs: string;
  readonly owner: string;
  readonly tag: string;
  readonly metadata: string;
  readonly names: readonly string[];
}

export const everyJob: JobSelection = { jobs: '', owner: '', tag: '', metadata: '', names: [] };

/** Converts `key=value` for the API. A key without `=` means an empty value. */
export function pairOf(text: string): Record<string, string> {
  const at = text.indexOf('=');
  return at < 0 ? { [text]: '' } : { [text.slice(0, at).trim()]: text.slice(at + 1).trim() };
}

type Permissions = Pick<Operations['GET /v1/whoami']['answer'], 'jobs' | 'grants'>;

/**
 * Returns the prefixes of job names for which the user has permissions. If there are several, lists show the jobs of
 * one prefix at a time, and the user can switch between them. Empty if lists contain all of the user's jobs.
 */
export function jobPrefixes({ grants = [] }: Permissions): readonly string[] {
  const prefixes = [...new Set(grants.map(({ jobs }) => jobs))];
  return prefixes.includes('') || prefixes.length < 2 ? [] : prefixes;
}

/**
 * Returns the name prefix that all jobs in lists have in common. Empty if lists contain all of the user's jobs. An
 * action for all listed jobs must select this prefix, because the user may also have permissions for jobs that aren't
 * listed.
 */
export const listedPrefix = (who: Permissions | null): string =>
  who === null || jobPrefixes(who).length === 0 ? '' : (who.jobs ?? '');

/** Limits a selection to the jobs that lists show. `prefix`: the result of `listedPrefix`. */
export const listedOnly = (selection: JobSelection, prefix: string): JobSelection =>
  selection.jobs.trim() === '' ? { ...selection, jobs: prefix } : selection;

/** Converts a selection for the API. */
export const selectorOf = ({ jobs, owner, tag, metadata, names }: JobSelection): Selector => ({
  ...(jobs.trim() === '' ? {} : { jobs: jobs.trim() }),
  ...(owner.trim() === '' ? {} : { owner: owner.trim() }),
  ...(tag.trim() === '' ? {} : { tags: pairOf(tag) }),
  ...(metadata.trim() === '' ? {} : { metadata: pairOf(metadata) }),
  ...(names.length === 0 ? {} : { names: [...names] }),
});
