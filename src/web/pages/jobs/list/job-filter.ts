import type { Operations } from '../../../../../dist/api-types.d.ts';
import type { ServerEvent } from '../../../api/event-stream.ts';
import { everyJob, type JobSelection, pairOf } from '../../../api/job-selection.ts';
import { oneOf, withParameters } from '../../../format/address.ts';

type Query = Operations['GET /v1/jobs']['query'];

export type SortField = NonNullable<Query['_sort']>;

/** Filters and sort order of the list. They are all stored in the address. `owner` is the selected team. */
export interface JobFilter {
  readonly search: string;
  readonly status: NonNullable<Query['status']> | null;
  readonly disabled: boolean | null;
  /** Only jobs that are blocked by their parents, or that have runs which weren't repeated. */
  readonly work: (typeof works)[number] | null;
  readonly owner: string;
  /** Only jobs that may run on this node. Empty for no filter. */
  readonly node: string;
  /** `key=value`, or empty for no filter. */
  readonly tag: string;
  readonly metadata: string;
  readonly sort: SortField;
  readonly descending: boolean;
}

const statuses = ['success', 'failed', 'partially_failed', 'untriggered'] as const;
const works = ['blocked', 'not_repeated'] as const;
const sorts = [
  'id',
  'schedule',
  'last_run',
  'last_success',
  'last_error',
  'next',
] as const satisfies readonly SortField[];

export function readFilter(parameters: URLSearchParams): JobFilter {
  const disabled = parameters.get('disabled');
  return {
    search: parameters.get('q') ?? '',
    status: oneOf(statuses, parameters.get('status')),
    disabled: disabled === null ? null : disabled === 'true',
    work: oneOf(works, parameters.get('work')),
    owner: parameters.get('owner') ?? '',
    node: parameters.get('node') ?? '',
    tag: parameters.get('tag') ?? '',
    metadata: parameters.get('metadata') ?? '',
    sort: oneOf(sorts, parameters.get('sort')) ?? 'id',
    descending: parameters.get('order') === 'desc',
  };
}

/**
 * Writes the filter to the query parameters of the URL. Parameters that don't belong to the filter remain unchanged.
 */
export const writeFilter = (filter: JobFilter, before: URLSearchParams): URLSearchParams =>
  withParameters(before, {
    q: filter.search,
    status: filter.status ?? '',
    disabled: filter.disabled === null ? '' : String(filter.disabled),
    work: filter.work ?? '',
    owner: filter.owner,
    node: filter.node,
    tag: filter.tag,
    metadata: filter.metadata,
    sort: filter.sort === 'id' ? '' : filter.sort,
    order: filter.descending ? 'desc' : '',
  });

export const isFiltered = ({ search, status, disabled, work, owner, node, tag, metadata }: JobFilter): boolean =>
  [search, owner, node, tag, metadata].some((text) => text !== '') ||
  status !== null ||
  disabled !== null ||
  work !== null;

/** Whether an event may change which jobs the list contains, or their order, even if it is about a job that isn't listed. */
export function mayChangeList(filter: JobFilter, { topic, type }: Pick<ServerEvent, 'topic' | 'type'>): boolean {
  if (topic === 'job') return type === 'created' || type === 'deleted' || isFiltered(filter) || filter.sort !== 'id';
  if (filter.work !== null) return topic === 'launch' && type !== 'began';
  const dependsOnRuns = filter.status !== null || !['id', 'schedule'].includes(filter.sort);
  return dependsOnRuns && topic === 'launch' && (type === 'ended' || type === 'corrected');
}

export const noFilter: Partial<JobFilter> = {
  search: '',
  status: null,
  disabled: null,
  work: null,
  owner: '',
  node: '',
  tag: '',
  metadata: '',
};

/**
 * Converts the filter to a selection of jobs, for pauses and bulk changes. Null if it has conditions that a selection
 * doesn't support.
 */
export const selectionOf = ({
  search,
  status,
  disabled,
  work,
  owner,
  node,
  tag,
  metadata,
}: JobFilter): JobSelection | null =>
  search === '' && node === '' && status === null && disabled === null && work === null
    ? { ...everyJob, owner, tag, metadata }
    : null;

export function queryOf(filter: JobFilter): Query {
  return {
    _sort: filter.sort,
    _order: filter.descending ? 'DESC' : 'ASC',
    ...(filter.search === '' ? {} : { search: filter.search }),
    ...(filter.status === null ? {} : { status: filter.status }),
    ...(filter.disabled === null ? {} : { disabled: filter.disabled }),
    ...(filter.work === null ? {} : { [filter.work]: true }),
    ...(filter.owner === '' ? {} : { owner: filter.owner }),
    ...(filter.node === '' ? {} : { node: filter.node }),
    ...(filter.tag === '' ? {} : { tags: pairOf(filter.tag) }),
    ...(filter.metadata === '' ? {} : { metadata: pairOf(filter.metadata) }),
  };
}
