import { type QueryClient, useQueries, useQueryClient } from '@tanstack/react-query';
import { useCallback, useEffect, useRef, useState } from 'react';
import { request } from '../../../api/client.ts';
import { type ServerEvent, useEvents, useRenewal } from '../../../api/live.ts';
import { useAttentionCounts } from '../../problems/count.tsx';
import { type JobFilter, mayChangeList, queryOf } from './job-filter.ts';
import { type GroupSizes, inSameOrder, type JobPage, LISTED, pageSize, type ShownJob } from './steady-order.ts';

export const shownRuns = 20;
export const pageOf = (index: number): number => Math.floor(index / pageSize);

/** Minimum time between a response and the next request for the list, in ms. */
const refetchMs = 1_000;
/**
 * Minimum time between a response and the next request if only jobs that aren't displayed have changed, in ms. In large
 * clusters, such changes happen all the time.
 */
const refetchForOthersMs = 2_000;
/** How long pages remain in memory when they are no longer visible, in ms. */
const keptMs = 30_000;

export interface Listed {
  /** Number of matching jobs. Null while loading. */
  readonly total: number | null;
  readonly groups: GroupSizes;
  readonly error: Error | null;
  /** Whether the list still shows the jobs of the previous filter, because the response hasn't arrived yet. */
  readonly isPrevious: boolean;
  /** Returns the job in a row. Undefined while its page is loading. */
  job(index: number): ShownJob | undefined;
  /** Returns the loaded jobs in the order of the list. The function itself remains the same object. */
  readonly loaded: () => readonly ShownJob[];
  /** Number of rows that would move if the list was sorted again. */
  readonly moved: number;
  readonly sortAnew: () => void;
}

const keyOf = (filter: JobFilter, page: number): readonly unknown[] => [LISTED, filter, page];

interface Pages {
  readonly first: number;
  readonly last: number;
}

/** Loads the visible pages of the list and keeps them up to date. While `isHeld` returns true, rows aren't moved. */
export function useListedJobs(filter: JobFilter, { first, last }: Pages, isHeld: () => boolean): Listed {
  const client = useQueryClient();
  const answered = useRef(filter);
  const pages = range(first, last);
  const results = useQueries({
    queries: pages.map((page) => ({
      queryKey: keyOf(filter, page),
      queryFn: async ({ signal }: { readonly signal: AbortSignal }): Promise<JobPage> => {
        const slice = { _start: page * pageSize, _end: (page + 1) * pageSize, runs: shownRuns };
        const query = { ...queryOf(filter), ...slice, attention: true };
        const { body, total, headers } = await request('GET /v1/jobs', { query, signal });
        const [open = 0, acknowledged = 0] = (headers.get('Carillon-Attention') ?? '').split(',').map(Number);
        const fresh: JobPage = { groups: [open, acknowledged], total, jobs: body, moved: 0 };
        const before = client.getQueryData<JobPage>(keyOf(filter, page));
        return before !== undefined && isHeld() ? inSameOrder(before, fresh) : fresh;
      },
      gcTime: keptMs,
      // After the filter has changed, the old list is displayed until the first response.
      placeholderData: () => client.getQueryData<JobPage>(keyOf(answered.current, page)),
    })),
  });
  const isAnswered = results.some(({ data, isPlaceholderData }) => data !== undefined && !isPlaceholderData);
  useEffect(() => {
    if (isAnswered) answered.current = filter;
  }, [isAnswered, filter]);
  useFollowedPages(client, filter, pages);
  // While no page has been loaded for the current filter, the last known number of jobs is used.
  const [known, setKnown] = useState<number | null>(null);
  const total = results.find(({ data }) => data !== undefined)?.data?.total ?? known;
  if (total !== known) setKnown(total);
  const groups = useRef<GroupSizes>([0, 0]);
  groups.current = results.find(({ data }) => data !== undefined)?.data?.groups ?? groups.current;
  const latest = useRef(results);
  latest.current = results;
  const loaded = useCallback(() => latest.current.flatMap(({ data }) => data?.jobs ?? []), []);
  const byPage = new Map(pages.map((page, index) => [page, results[index]?.data]));
  return {
    total,
    groups: groups.current,
    error: results.find(({ error }) => error !== null)?.error ?? null,
    isPrevious: results.some(({ isPlaceholderData }) => isPlaceholderData),
    job: (index) => {
      const page = pageOf(index);
      // A page that has only just become visible isn't in `byPage` yet, but it may be in the cache.
      return (byPage.get(page) ?? client.getQueryData<JobPage>(keyOf(filter, page)))?.jobs[index % pageSize];
    },
    loaded,
    moved: results.reduce((sum, { data }) => sum + (data?.moved ?? 0), 0),
    sortAnew: () => client.resetQueries({ queryKey: [LISTED] }).catch(() => undefined),
  };
}

/**
 * Loads the visible pages again if one of their jobs has changed, or if other jobs may have to be listed. The other pages
 * are only marked as outdated, and loaded when they are displayed again.
 */
function useFollowedPages(client: QueryClient, filter: JobFilter, pages: readonly number[]): void {
  const renewal = useRenewal({ queryKey: [LISTED] });
  const shown = JSON.stringify([filter, pages]);
  const lastShown = useRef<string>(null);
  // The jobs may have changed while another filter or page was displayed. The cached rows are shown first, and loaded
  // again a little later, so that opening the list and scrolling remain fast.
  useEffect(() => {
    if (lastShown.current === shown) return undefined;
    lastShown.current = shown;
    renewal.renewSoon(refetchMs);
    return () => {
      lastShown.current = null;
    };
  }, [renewal, shown]);
  // No event reports acknowledgements, or problems that the leader finds by itself. But the counts are polled.
  const counts = JSON.stringify(useAttentionCounts(filter.owner)?.groups);
  const lastCounts = useRef(counts);
  useEffect(() => {
    if (lastCounts.current !== undefined && lastCounts.current !== counts) renewal.dataChanged(refetchMs);
    lastCounts.current = counts;
  }, [renewal, counts]);
  useEvents(({ events, missed }) => {
    const loaded = pages.map((page) => client.getQueryData<JobPage>(keyOf(filter, page)));
    const names = new Set(loaded.flatMap((page) => page?.jobs ?? []).map(({ name }) => name));
    // While a page is loading for the first time, its jobs aren't known, so any event may be about one of them.
    const mayBeShown =
      loaded.includes(undefined) || events.some(({ job = '', topic }) => topic === 'pause' || names.has(job));
    if (missed || mayBeShown) renewal.dataChanged(refetchMs);
    else if (events.some((event) => mayChangeList(filter, event) || mayChangeGroups(event)))
      renewal.dataChanged(refetchForOthersMs);
  });
}

/** Any job can begin or stop to need attention when one of its runs ends, or is missed. */
const mayChangeGroups = ({ topic, type }: ServerEvent): boolean => topic === 'launch' && type !== 'began';

const range = (first: number, last: number): readonly number[] =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);
