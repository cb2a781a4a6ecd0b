import { Fragment, memo, useMemo, useState } from 'react';
import { Link } from 'wouter';
import { Nothing } from '../../components/nothing.tsx';
import { countText, dateFormat } from '../../format/formats.ts';
import { whyPath } from '../../format/job-state.ts';
import { clockWords } from '../../format/time-of-day.ts';
import {
  countRuns,
  currentRows,
  dayStart,
  type Entry,
  foldFrequent,
  type Hour,
  hourStart,
  hoursOf,
  isUnfinished,
  mixedKeyOf,
  problemsIn,
  type Row,
  rowsOf,
} from './agenda-rows.ts';
import { axisStyle, DayHead } from './day-axis.tsx';
import { AgendaRow, FrequentJobs, type RowContext } from './run-rows.tsx';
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

const dayMs = 86_400_000;

/** Lists the runs of the next 24 hours on one axis. If the user asks for it, it lists all runs of today and tomorrow. */
export const Agenda = memo(function Agenda({ nowMs, earlier, later, view, change, context }: Props) {
  const isFolded = isWholeDay(view) && !view.isWhole;
  const currentMs = hourStart(nowMs);
  const { frequent, others } = useMemo(
    () => foldFrequent(later.filter((entry) => isUnfinished(entry) && Date.parse(entry.at) < nowMs + dayMs)),
    [later, nowMs],
  );
  const hours = useMemo(
    () => (isFolded ? hoursOf(others) : hoursOf([...earlier, ...later], [currentMs])),
    [isFolded, others, earlier, later, currentMs],
  );
  const selected = hours.filter(({ startMs }) => includesHour(view, new Date(startMs).getHours()));
  const tomorrowMs = dayStart(nowMs, 1);
  const days = [
    { title: `Today, ${dayWords(nowMs)}`, hours: selected.filter(({ startMs }) => startMs < tomorrowMs) },
    { title: `Tomorrow, ${dayWords(tomorrowMs)}`, hours: selected.filter(({ startMs }) => startMs >= tomorrowMs) },
  ];
  const frequentRuns = frequent.reduce((sum, { runs }) => sum + runs, 0);
  const hasFrequentRow = isFolded && frequent.length > 0;
  const finished = [...earlier, ...later].filter((entry) => !isUnfinished(entry));
  const anyJob = (finished.find((entry) => problemsIn(entry) > 0) ?? later[0] ?? earlier[0])?.jobs[0]?.job;
  return (
    <div className="card flush agenda" style={axisStyle(nowMs)}>
      <DayHead nowMs={nowMs} entries={others} frequentRuns={frequentRuns} />
      {hasFrequentRow && (
        <>
          <Band title="All day" runs={frequentRuns} />
          <FrequentJobs jobs={frequent} runs={frequentRuns} />
        </>
      )}
      {days
        .filter((day) => day.hours.length > 0)
        .map((day) => (
          <Fragment key={day.title}>
            <Band title={day.title} runs={runsIn(day.hours)} />
            {day.hours.map((hour) => (
              <HourSection
                key={hour.startMs}
                hour={hour}
                context={context}
                nowMs={!isFolded && hour.startMs === currentMs ? nowMs : null}
              />
            ))}
          </Fragment>
        ))}
      {runsIn(selected) === 0 && !hasFrequentRow && (
        <Nothing icon="schedule" title={isFolded ? 'Nothing due in the next 24 hours' : 'Nothing due in these hours'}>
          This page shows when jobs with a schedule run, and how long they usually take.
        </Nothing>
      )}
      <div className="card-foot">
        {isWholeDay(view) && (
          <button className="row-button link" type="button" onClick={() => change({ isWhole: isFolded })}>
            {isFolded ? 'Show all runs of today and tomorrow' : 'Show only the next 24 hours'}
          </button>
        )}
        {isFolded && <EarlierRuns entries={finished} />}
        <span className="push" />
        {anyJob !== undefined && (
          <Link className="link" href={whyPath(anyJob)}>
            Why didn't a job run?
          </Link>
        )}
      </div>
    </div>
  );
});

const runsIn = (hours: readonly Hour[]): number => countRuns(hours.flatMap(({ entries }) => entries));

const Band = ({ title, runs }: { readonly title: string; readonly runs: number }) => (
  <h2 className="day-band">
    {title} <span className="quiet">{runWords(runs)}</span>
  </h2>
);

const dayWords = (atMs: number): string =>
  dateFormat({ weekday: 'long', day: 'numeric', month: 'long' }).format(atMs).replace(',', '');

const runWords = (count: number): string => countText(count, 'run');

/** Maximum number of rows in each hour. More rows would make the page slow, and hide what comes next. */
const hourRows = 12;
/** Maximum number of them before the current time. */
const pastRows = 4;

function EarlierRuns({ entries }: { readonly entries: readonly Entry[] }) {
  if (entries.length === 0) return null;
  const problems = entries.reduce((sum, entry) => sum + problemsIn(entry), 0);
  return (
    <span>
      {runWords(countRuns(entries))} earlier today{problems > 0 && `, of which ${problems} failed or didn't start`}
    </span>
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
      <h3 className="only-reader">{clockWords(startMs)}</h3>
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
    ? `${row.atMs} ${row.state} ${row.item.job} ${row.item.key} ${row.item.execution} ${row.item.scheduled_at}`
    : row.type === 'group'
      ? `${row.atMs} ${row.state} ${row.reason} ${row.state === 'mixed' ? mixedKeyOf(row.entries[0]) : ''}`
      : `${row.type} ${row.type === 'now' ? '' : row.atMs}`;
