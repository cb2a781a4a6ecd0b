import { useVirtualizer } from '@tanstack/react-virtual';
import {
  type CSSProperties,
  type RefObject,
  useImperativeHandle,
  useLayoutEffect,
  useRef,
  useSyncExternalStore,
} from 'react';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { useNodeMatchesOf, usePlacement } from '../../../api/targets.ts';
import { countText } from '../../../format/formats.ts';
import { placeOf } from '../../../format/place.ts';
import { scheduleWords } from '../../../format/schedule.ts';
import { isTyping } from '../../../layout/keys.ts';
import { type Band, bandsOf } from './bands.ts';
import type { JobFilter, SortField } from './job-filter.ts';
import { JobRow, type RowActions } from './job-row.tsx';
import type { GroupSizes, ShownJob } from './steady-order.ts';

/** Row heights in pixels. They must match the style sheet. */
const rowPixels = { wide: 40, narrow: 63, band: 32 };
const narrow = matchMedia('(max-width: 720px)');

export interface ListHandle {
  /** Moves the focus down by this number of rows, or up if it is negative. */
  readonly move: (by: number) => void;
  /** Returns the job in the row with the focus or the pointer. */
  readonly current: () => string | null;
  readonly isHeld: () => boolean;
}

/** Scroll position and focused row. They are stored in the browser's history, so that the back button restores them. */
interface Place {
  readonly top: number;
  readonly row: number;
}

const placeIn = (state: unknown): Place | null =>
  typeof state === 'object' && state !== null && 'list' in state ? (state.list as Place) : null;

interface Props {
  readonly total: number;
  readonly groups: GroupSizes;
  readonly jobAt: (index: number) => ShownJob | undefined;
  readonly onSeen: (first: number, last: number) => void;
  readonly selected: ReadonlySet<string>;
  /** Whether the user is allowed to perform any action on selected jobs. */
  readonly isSelectable: boolean;
  readonly isAllSelected: boolean;
  readonly selectAll: () => void;
  readonly actions: RowActions;
  readonly filter: JobFilter;
  readonly sortBy: (sort: SortField) => void;
  readonly handle: RefObject<ListHandle | null>;
}

/** The nodes are counted for whole blocks of this many rows, so that scrolling doesn't cause a request for each row. */
const blockRows = 25;

function blocksAround(rows: readonly { readonly index: number }[]): readonly number[] {
  const blocks = new Set(rows.map(({ index }) => index - (index % blockRows)));
  return [...blocks].flatMap((first) => Array.from({ length: blockRows }, (_, at) => first + at));
}

/** A table of jobs that only renders the visible rows, so that it can have any length. */
export function JobList(props: Props) {
  const { total, groups, jobAt, onSeen, selected, isSelectable, actions, handle } = props;
  const box = useRef<HTMLElement>(null);
  const isNarrow = useSyncExternalStore(watchWidth, () => narrow.matches);
  const placement = usePlacement();
  const bands = bandsOf(groups, total);
  const rows = useVirtualizer({
    count: total,
    getScrollElement: () => box.current,
    estimateSize: (index) => (isNarrow ? rowPixels.narrow : rowPixels.wide) + (bands.has(index) ? rowPixels.band : 0),
    overscan: 3,
    onChange: (list) => {
      const { startIndex = 0, endIndex = 0 } = list.range ?? {};
      onSeen(startIndex, endIndex);
    },
  });
  const layout = [isNarrow, ...bands.keys()].join();
  const measured = useRef(layout);
  useLayoutEffect(() => {
    if (measured.current !== layout) rows.measure();
    measured.current = layout;
  });
  // Index of the row that gets the focus as soon as it is rendered. If the user presses further keys before that, they
  // move the focus from this row.
  const target = useRef<number | null>(null);
  const focusTarget = (): void => {
    if (target.current !== null && focusRow(box.current, target.current)) target.current = null;
  };
  const returnTo = useRef(placeIn(history.state));
  useLayoutEffect(() => {
    if (total === 0 || returnTo.current === null || box.current === null) return;
    box.current.scrollTop = returnTo.current.top;
    target.current = returnTo.current.row;
    returnTo.current = null;
  }, [total]);
  useLayoutEffect(focusTarget);
  useImperativeHandle(handle, () => ({
    move: (by) => {
      const at = target.current ?? indexOf(box.current?.querySelector('tr:focus-within') ?? null);
      const to = Math.max(0, Math.min(total - 1, at === null ? (rows.range?.startIndex ?? 0) : at + by));
      target.current = to;
      rows.scrollToIndex(to);
      focusTarget();
      // Removes the focus from the previous row, because the enter key would otherwise open it.
      if (target.current !== null && document.activeElement instanceof HTMLElement) document.activeElement.blur();
    },
    current: () => {
      if (target.current !== null) return jobAt(target.current)?.name ?? null;
      const row = box.current?.querySelector('tr:focus-within') ?? box.current?.querySelector('tr:hover');
      return row?.getAttribute('data-job') ?? null;
    },
    isHeld: () =>
      target.current !== null || box.current?.querySelector('tbody tr:hover, tbody tr:focus-within') !== null,
  }));
  const items = rows.getVirtualItems();
  const longest = useLongest(items.flatMap(({ index }) => jobAt(index) ?? []));
  const matchesOf = useNodeMatchesOf(
    blocksAround(items).flatMap((index) => jobAt(index) ?? []),
    1,
  );
  const before = items[0]?.start ?? 0;
  const after = rows.getTotalSize() - (items.at(-1)?.end ?? 0);
  return (
    <section
      className="card flush list"
      ref={box}
      aria-label="Jobs"
      onClickCapture={({ target, currentTarget }) => {
        const row = target instanceof Element ? indexOf(target.closest('tr')) : null;
        if (row !== null) history.replaceState({ ...history.state, list: { top: currentTarget.scrollTop, row } }, '');
      }}
    >
      <table className="sheet jobs cards" aria-rowcount={total + 1} style={longest}>
        <Columns />
        <Head {...props} />
        <tbody className="spacer" style={{ height: before }} />
        <tbody>
          {items.flatMap(({ index }) => {
            const job = jobAt(index);
            const band = bands.get(index);
            const heading = band && <BandRow key={band.label} band={band} />;
            if (job === undefined) return [heading, <SkeletonRow key={`place ${index}`} index={index} />];
            const matches = matchesOf(job);
            return [
              heading,
              <JobRow
                key={job.name}
                job={job}
                index={index}
                isSelected={selected.has(job.name)}
                isSelectable={isSelectable}
                hasNoNode={job.tags !== null && matches?.ready.count === 0}
                place={placement === null || matches === undefined ? '' : placeOf(job, matches, placement)}
                actions={actions}
              />,
            ];
          })}
        </tbody>
        <tbody className="spacer" style={{ height: after }} />
      </table>
    </section>
  );
}

/**
 * Sizes in pixels, from which the width of the column for names is estimated. `character` is the width of a character,
 * and `other` the width of everything else in a cell, including its padding.
 */
const nameSize = { character: 7.1, other: 48 } as const;
/** The number of runs that weren't repeated is about as wide as this number of characters. */
const countLength = 13;
/** These sizes in pixels are for the column with schedules. A character counts half, because the text may take two lines. */
const scheduleSize = { character: 3.3, other: 24, least: 160 } as const;

/**
 * Returns the widths that the columns for names and schedules need. They only increase, so that columns don't move back
 * and forth while scrolling.
 */
function useLongest(jobs: readonly ListedJob[]): CSSProperties {
  const longest = useRef({ name: 0, schedule: 0 });
  for (const job of jobs) {
    const { current } = longest;
    const name = Math.max(current.name, (job.displayname || job.name).length + (job.runs_not_done ? countLength : 0));
    longest.current = { name, schedule: Math.max(current.schedule, scheduleWords(job).length) };
  }
  const { name, schedule } = longest.current;
  const { character, other, least } = scheduleSize;
  return {
    '--longest-name': `${Math.ceil(name * nameSize.character + nameSize.other)}px`,
    '--longest-schedule': `${Math.ceil(Math.max(least, schedule * character + other))}px`,
  } as CSSProperties;
}

function watchWidth(changed: () => void): () => void {
  narrow.addEventListener('change', changed);
  return () => narrow.removeEventListener('change', changed);
}

const indexOf = (row: Element | null): number | null => {
  const number = row?.getAttribute('aria-rowindex');
  return number === null || number === undefined ? null : Number(number) - 2;
};

/**
 * Moves the focus to a row. Returns false if the row hasn't been rendered yet. If the user is already typing somewhere
 * else, the focus isn't changed.
 */
function focusRow(box: HTMLElement | null, index: number): boolean {
  if (isTyping(document.activeElement)) return true;
  const link = box?.querySelector<HTMLElement>(`tr[aria-rowindex="${index + 2}"] a.name`);
  link?.focus({ preventScroll: true });
  return link !== null && link !== undefined;
}

/** The style sheet has the widths of the columns, and hides some of them on narrow screens. */
const columns = ['pick', 'names', 'schedule', 'place', 'strip', 'last', 'next', 'team', 'actions'] as const;

const Columns = () => (
  <colgroup className="only-wide">
    {columns.map((name) => (
      <col key={name} className={`${name}-column`} />
    ))}
  </colgroup>
);

function Head({ isSelectable, isAllSelected, selectAll, filter, sortBy }: Props) {
  const heading = (sort: SortField, label: string, className?: string) => {
    const isSorted = filter.sort === sort;
    const order = filter.descending ? 'descending' : 'ascending';
    return (
      <th className={className} aria-sort={isSorted ? order : undefined}>
        <button className="sort" type="button" onClick={() => sortBy(sort)}>
          {label} {isSorted && (filter.descending ? '↓' : '↑')}
        </button>
      </th>
    );
  };
  return (
    <thead>
      <tr aria-rowindex={1}>
        <th>
          {isSelectable && (
            <input
              className="pick"
              type="checkbox"
              aria-label="Select all matching jobs"
              checked={isAllSelected}
              onChange={selectAll}
            />
          )}
        </th>
        {heading('id', 'Name')}
        {heading('schedule', 'Schedule')}
        <th className="only-broad">Runs on</th>
        <th className="cell-strip">Last 20 runs</th>
        {heading('last_run', 'Last run')}
        {heading('next', 'Next run')}
        <th className="only-broad">Owner</th>
        <th className="only-broad">
          <span className="only-reader">Actions</span>
        </th>
      </tr>
    </thead>
  );
}

const BandRow = ({ band }: { readonly band: Band }) => (
  <tr className="band">
    <td colSpan={columns.length}>
      {band.label} <span className="quiet">{countText(band.jobs, 'job')}</span>
    </td>
  </tr>
);

function SkeletonRow({ index }: { readonly index: number }) {
  return (
    <tr aria-busy="true" aria-rowindex={index + 2}>
      <td className="only-wide" />
      <td className="cell-name">
        <span className="skeleton" style={{ width: `${48 + ((index * 37) % 40)}%` }} />
      </td>
      <td className="cell-words">
        <span className="skeleton" style={{ width: `${30 + ((index * 53) % 40)}%` }} />
      </td>
      <td className="only-wide" colSpan={6} />
    </tr>
  );
}
