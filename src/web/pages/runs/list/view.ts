import { useCallback, useMemo } from 'react';
import { useSearchParams } from 'wouter';
import type { Period } from '../../../components/time-axis.tsx';
import { oneOf, withParameters } from '../../../format/address.ts';

type RangeKind = 'night' | 'day' | 'custom';

/**
 * Which runs the list contains. By default, these are the ones that did not succeed. `running` and `waiting` select all
 * active runs, regardless of the period.
 */
export const results = [
  'all',
  'succeeded',
  'failed',
  'recovered',
  'stopped',
  'missed',
  'skipped',
  'running',
  'waiting',
] as const;
export type Result = (typeof results)[number];

export const sorts = ['scheduled_at', 'job', 'owner'] as const;
export type Sort = (typeof sorts)[number];

/**
 * What the page shows. It is stored in the page's address, together with the selected team, which `useTeam` manages.
 */
export interface View {
  readonly kind: RangeKind;
  readonly period: Period;
  /** The part of the period that is selected on the chart. Null for the whole period. */
  readonly selected: Period | null;
  readonly result: Result | null;
  /** Only the runs of this job. Empty for all jobs. */
  readonly job: string;
  /** Only the runs on this node. Empty for all nodes. */
  readonly node: string;
  /** The text to search for in outputs. Empty if there is none. */
  readonly find: string;
  readonly sort: Sort;
  /**
   * Whether the default order is reversed. By default, the newest runs come first, and texts are in ascending order.
   */
  readonly isReversed: boolean;
  /** The page of the list, counted from 0. */
  readonly page: number;
}

/**
 * Which active runs the page lists, or null if it shows the runs of a period. Active runs are listed whenever they were
 * due.
 */
export const activeStateOf = ({ result, find }: View): 'running' | 'waiting' | null =>
  find === '' && (result === 'running' || result === 'waiting') ? result : null;

/** The query parameters with which all requests of the page select their runs. */
export interface Scope {
  readonly owner?: string;
  readonly job?: string;
  readonly node?: string;
}

export const scopeOf = ({ job, node }: View, team: string): Scope => ({
  ...(team === '' ? {} : { owner: team }),
  ...(job === '' ? {} : { job }),
  ...(node === '' ? {} : { node }),
});

/** The parts of the view that the user changes. `changeView` writes them to the query parameters of the URL. */
export interface ViewChange {
  readonly range?: RangeKind | Period;
  readonly selected?: Period | null;
  readonly result?: Result | null;
  readonly job?: string;
  readonly node?: string;
  readonly find?: string;
  readonly sort?: Sort;
  readonly page?: number;
}

const minuteMs = 60_000;
const halfHourMs = 30 * minuteMs;
const dayMs = 24 * 60 * minuteMs;

/** Returns the night that ends today, from 18:00 to 8:00 in the time zone of the browser. */
function lastNight(nowMs: number): Period {
  const morning = new Date(nowMs);
  morning.setHours(8, 0, 0, 0);
  const evening = new Date(morning);
  evening.setDate(evening.getDate() - 1);
  evening.setHours(18);
  return { fromMs: evening.getTime(), toMs: morning.getTime() };
}

/**
 * Returns the last 24 hours. The period ends at the next half hour, so that the bars of the chart don't move all the
 * time.
 */
function lastDay(nowMs: number): Period {
  const toMs = Math.ceil(nowMs / halfHourMs) * halfHourMs;
  return { fromMs: toMs - dayMs, toMs };
}

const timeText = (atMs: number): string => new Date(atMs).toISOString().replace(/:00\.000Z$/, 'Z');

const periodText = ({ fromMs, toMs }: Period): string => `${timeText(fromMs)}/${timeText(toMs)}`;

/** Parses a period, which consists of two times separated by a slash. Null if it isn't valid. */
function readPeriod(text: string | null): Period | null {
  const [from = '', to = ''] = (text ?? '').split('/');
  const [fromMs, toMs] = [Date.parse(from), Date.parse(to)];
  return fromMs < toMs ? { fromMs, toMs } : null;
}

/** `usual`: the range to show if the address has none. */
export function readView(parameters: URLSearchParams, nowMs: number, usual: string | null): View {
  const range = parameters.get('range') ?? usual;
  const custom = readPeriod(range);
  const kind = custom !== null ? 'custom' : range === 'night' ? 'night' : 'day';
  const period = custom ?? (kind === 'day' ? lastDay(nowMs) : lastNight(nowMs));
  const selected = readPeriod(parameters.get('selected'));
  const isInside = selected !== null && selected.fromMs >= period.fromMs && selected.toMs <= period.toMs;
  const sort = parameters.get('sort') ?? '';
  return {
    kind,
    period,
    selected: isInside ? selected : null,
    result: oneOf(results, parameters.get('result')),
    job: parameters.get('job') ?? '',
    node: parameters.get('node') ?? '',
    find: parameters.get('find') ?? '',
    sort: oneOf(sorts, sort.replace('-', '')) ?? 'scheduled_at',
    isReversed: sort.startsWith('-'),
    page: Math.max(0, Math.trunc(Number(parameters.get('page') ?? 1) || 1) - 1),
  };
}

/** Applies a change to the query parameters of the URL. Parameters that don't belong to the view remain unchanged. */
export function changeView(before: URLSearchParams, change: ViewChange): URLSearchParams {
  const values: Record<string, string> = {};
  const { range, selected, result, job, node, find, sort, page } = change;
  if (range !== undefined) {
    values.range = typeof range === 'object' ? periodText(range) : range;
    values.selected = '';
  }
  if (selected !== undefined) values.selected = selected === null ? '' : periodText(selected);
  if (result !== undefined) values.result = result ?? '';
  if (job !== undefined) values.job = job;
  if (node !== undefined) values.node = node;
  if (find !== undefined) values.find = find;
  if (sort !== undefined) {
    const current = before.get('sort') ?? 'scheduled_at';
    const next = current === sort ? `-${sort}` : sort;
    values.sort = next === 'scheduled_at' ? '' : next;
  }
  // Any change except for turning the page shows different runs, so the list starts at its first page again.
  values.page = page === undefined || page === 0 ? '' : String(page + 1);
  return withParameters(before, values);
}

/**
 * Returns a link to the view for other users. It contains the times instead of "last night". It also contains the team,
 * even if all teams are selected, because the other user's browser may remember a different selection.
 */
export function sharedAddress(address: string, { period }: View): string {
  const url = new URL(address);
  url.searchParams.set('range', periodText(period));
  if (!url.searchParams.has('owner')) url.searchParams.set('owner', '');
  url.hash = '';
  return url.href;
}

const rangeKey = 'range of runs';

/**
 * Returns the view, and a function that changes it. The view remains the same object until the address or the period
 * changes.
 */
export function useView(nowMs: number): [view: View, change: (change: ViewChange) => void] {
  const [parameters, setParameters] = useSearchParams();
  // The end of periods such as the last 24 hours. It only changes every half hour, so that the charts don't move all
  // the time.
  const untilMs = (Math.floor(nowMs / halfHourMs) + 1) * halfHourMs - 1;
  const view = useMemo(() => readView(parameters, untilMs, localStorage.getItem(rangeKey)), [parameters, untilMs]);
  const change = useCallback(
    (one: ViewChange): void => {
      // Custom periods aren't remembered, because they would hide all later runs.
      if (typeof one.range === 'string') localStorage.setItem(rangeKey, one.range);
      setParameters((before) => changeView(before, one));
    },
    [setParameters],
  );
  return [view, change];
}
