import { memo, useMemo, useState } from 'react';
import { countText, dateFormat } from '../../format/formats.ts';
import { clockWords } from '../../format/time-of-day.ts';
import {
  countRuns,
  currentRows,
  dayStart,
  type Entry,
  type Hour,
  hourStart,
  hoursOf,
  isProblem,
  type Row,
  rowsOf,
  withoutRepeats,
} from './agenda-rows.ts';
import { AgendaRow, type RowContext } from './run-rows.tsx';
import { includesHour, isWholeDay, type View } from './use-view.ts';

interface Props {
  readonly nowMs: number;
  /** The runs of today before the current hour. */
  readonly earlier: readonly Entry[];
  /** The runs from the current hour until the end of tomorrow. */
  readonly later: readonly Entry[];
  readonly view: View;
  readonly change: (part: Partial<View>) => void;
  readonly context: RowContext;
}

/** Lists the runs of today and tomorrow by hour. */
export const Agenda = memo(function Agenda({ nowMs, earlier, later, view, change, context }: Props) {
  const isSelected = ({ startMs }: Hour): boolean => includesHour(view, new Date(startMs).getHours());
  const isFolded = isWholeDay(view) && !view.isWhole;
  const currentMs = hourStart(nowMs);
  const pastHours = useMemo(() => hoursOf(earlier), [earlier]);
  const listed = useMemo(() => (isFolded ? withoutRepeats(later) : later), [later, isFolded]);
  const comingHours = useMemo(() => hoursOf(listed, [currentMs]), [listed, currentMs]);
  const past = isFolded ? [] : pastHours.filter(isSelected);
  const coming = comingHours.filter(isSelected);
  const tomorrowMs = dayStart(nowMs, 1);
  const today = [...past, ...coming.filter(({ startMs }) => startMs < tomorrowMs)];
  const tomorrow = coming.filter(({ startMs }) => startMs >= tomorrowMs);
  const isEmpty = countRuns([...today, ...tomorrow].flatMap(({ entries }) => entries)) === 0;
  const propsOf = (hour: Hour): HourProps => ({ hour, context, nowMs: hour.startMs === currentMs ? nowMs : null });
  return (
    <div className="panel agenda">
      {(today.length > 0 || (isFolded && earlier.length > 0)) && <h2>Today, {dayWords(nowMs)}</h2>}
      {isFolded && (
        <Hidden
          earlier={earlier}
          repeats={countRuns(later) - countRuns(listed)}
          showAll={() => change({ isWhole: true })}
        />
      )}
      {!isFolded && view.isWhole && isWholeDay(view) && (
        <p>
          <button className="row-button link" type="button" onClick={() => change({ isWhole: false })}>
            Show only the next run of each job
          </button>
        </p>
      )}
      {today.map((hour) => (
        <HourSection key={hour.startMs} {...propsOf(hour)} />
      ))}
      {tomorrow.length > 0 && <h2>{dayWords(tomorrowMs)}</h2>}
      {tomorrow.map((hour) => (
        <HourSection key={hour.startMs} {...propsOf(hour)} />
      ))}
      {isEmpty && <p className="quiet">Nothing due in these hours</p>}
    </div>
  );
});

const dayWords = (atMs: number): string =>
  dateFormat({ weekday: 'long', day: 'numeric', month: 'long' }).format(atMs).replace(',', '');

const runWords = (count: number): string => countText(count, 'run');

/** Maximum number of rows in each hour. More rows would make the page slow, and hide what comes next. */
const hourRows = 12;
/** Maximum number of them before the current time. */
const pastRows = 4;

interface HiddenProps {
  readonly earlier: readonly Entry[];
  /** Number of upcoming runs that aren't the next one of their job. */
  readonly repeats: number;
  readonly showAll: () => void;
}

/** Says which runs the list leaves out. */
function Hidden({ earlier, repeats, showAll }: HiddenProps) {
  if (earlier.length === 0 && repeats === 0) return null;
  const problems = countRuns(earlier.filter(isProblem));
  return (
    <p className="quiet">
      {repeats > 0 && 'Only the next run of each job is listed. '}
      {earlier.length > 0 &&
        `${runWords(countRuns(earlier))} earlier today${problems > 0 ? `, of which ${problems} failed or didn't start` : ''}. `}
      <button className="row-button link" type="button" onClick={showAll}>
        Show all runs
      </button>
    </p>
  );
}

interface HourProps {
  readonly hour: Hour;
  /** The current time. Null if this section is about another hour. */
  readonly nowMs: number | null;
  readonly context: RowContext;
}

/** Only rendered again if its entries have changed. After a refresh, unchanged entries are the same objects. */
const HourSection = memo(
  HourRuns,
  (before, after) =>
    before.context === after.context &&
    before.nowMs === after.nowMs &&
    before.hour.entries.length === after.hour.entries.length &&
    before.hour.entries.every((entry, index) => entry === after.hour.entries[index]),
);

function HourRuns({ hour: { startMs, entries }, nowMs, context }: HourProps) {
  const [isWhole, setWhole] = useState(false);
  const count = countRuns(entries);
  const rows = nowMs === null ? rowsOf(entries) : currentRows(entries, nowMs);
  const shown = isWhole ? rows : aroundNow(rows);
  return (
    <section>
      <h3>
        {clockWords(startMs)}
        <span className="quiet">{count > 0 && runWords(count)}</span>
      </h3>
      <ol>
        <Rows rows={shown} context={context} />
        {shown.length < rows.length && (
          <li className="rest">
            <time />
            <button className="row-button link" type="button" onClick={() => setWhole(true)}>
              Show all {runWords(count)}
            </button>
          </li>
        )}
      </ol>
    </section>
  );
}

/** Returns the first rows or, in the current hour, those around the current time. */
function aroundNow(rows: readonly Row[]): readonly Row[] {
  const now = rows.findIndex(({ type }) => type === 'now');
  const first = Math.max(0, now - pastRows);
  return rows.slice(first, first + hourRows);
}

const Rows = ({ rows, context }: { readonly rows: readonly Row[]; readonly context: RowContext }) =>
  rows.map((row) => <AgendaRow key={keyOf(row)} row={row} context={context} />);

const keyOf = (row: Row): string =>
  row.type === 'run'
    ? `${row.atMs} ${row.state} ${row.item.job}`
    : row.type === 'group'
      ? `${row.atMs} ${row.state} ${row.reason}`
      : `${row.type} ${row.type === 'now' ? '' : row.atMs}`;
