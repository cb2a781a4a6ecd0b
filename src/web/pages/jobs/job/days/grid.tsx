import { type CSSProperties, type KeyboardEvent, useState } from 'react';
import { flushSync } from 'react-dom';
import { Icon, type IconName } from '../../../../components/icon.tsx';
import { addDays, addMonths, formatDate, startOfMonth, weekdayOf } from './dates.ts';
import type { ShownDay } from './shown-days.ts';

const marks: Readonly<Record<ShownDay['mark'], readonly [words: string, icon?: IconName]>> = {
  succeeded: ['Succeeded, height is duration'],
  repeated: ['Succeeded on rerun', 'repaired'],
  mixed: ['Not all succeeded', 'partly'],
  failed: ['Failed', 'failed'],
  lost: ['Lost', 'lost'],
  missed: ['Did not start', 'missed'],
  stopped: ['Stopped', 'stopped'],
  skipped: ['Skipped', 'skipped'],
  none: ['No runs'],
  unknown: ['Not known'],
};

function Mark({ mark }: Pick<ShownDay, 'mark'>) {
  const [, icon] = marks[mark];
  return <span className={`day-mark day-${mark}`}>{icon !== undefined && <Icon name={icon} />}</span>;
}

const moves: Readonly<Record<string, (date: string) => string>> = {
  ArrowLeft: (date) => addDays(date, -1),
  ArrowRight: (date) => addDays(date, 1),
  ArrowUp: (date) => addMonths(date, -1),
  ArrowDown: (date) => addMonths(date, 1),
  Home: startOfMonth,
  End: (date) => addDays(addMonths(startOfMonth(date), 1), -1),
};

const dayNumbers = Array.from({ length: 31 }, (_, at) => at + 1);

interface Props {
  readonly days: readonly ShownDay[];
  readonly selected: string | undefined;
  readonly select: (date: string) => void;
}

/** A row for each month. Phones only show one of them, as a calendar. The grid is one stop of the Tab key, in which the arrow keys move. */
export function DayGrid({ days, selected, select }: Props) {
  const [focused, setFocused] = useState<string>();
  // The buttons for the previous and the next day can select a day of another month.
  const [followed, setFollowed] = useState(selected);
  if (followed !== selected) {
    setFollowed(selected);
    setFocused(selected);
  }
  const today = days.at(-1)?.date ?? '';
  const current = focused ?? selected ?? today;
  const months = [...new Set(days.map(({ date }) => startOfMonth(date)))];
  const press = (event: KeyboardEvent<HTMLElement>, date: string): void => {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    const moved = moves[event.key]?.(date);
    const target = moved !== undefined && moved > today ? today : moved;
    const grid = event.currentTarget.closest('table');
    if (target !== undefined) {
      const cell = grid?.querySelector<HTMLElement>(`[data-date="${target}"]`);
      // On a phone, the month of the day must be shown before the day can get the focus.
      if (cell) flushSync(() => setFocused(target));
      cell?.focus();
    } else if (event.key === 'Enter' || event.key === ' ') select(date);
    else return;
    event.preventDefault();
  };
  const longestMs = Math.max(1, ...days.map(({ line }) => line?.usual_ms ?? 0));
  const shownMonth = startOfMonth(current);
  const turn = (label: string, icon: IconName, month: string) => (
    <button
      className="button square"
      type="button"
      aria-label={label}
      disabled={!months.includes(month)}
      onClick={() => setFocused(month)}
    >
      <Icon name={icon} />
    </button>
  );
  const cellOf = ({ date, mark, text, line }: ShownDay) => {
    const label = `${formatDate(date)}: ${text}`;
    return (
      <td
        key={date}
        data-date={date}
        data-day={Number(date.slice(8))}
        className={`${date === selected ? 'here' : ''} ${weekdayOf(date) > 5 ? 'weekend' : ''}`}
        style={{ '--weekday': weekdayOf(date), '--share': (line?.usual_ms ?? longestMs) / longestMs } as CSSProperties}
        tabIndex={date === current ? 0 : -1}
        aria-label={label}
        aria-current={date === selected}
        title={label}
        onFocus={() => setFocused(date)}
        onClick={() => select(date)}
        onKeyDown={(event) => press(event, date)}
      >
        <Mark mark={mark} />
      </td>
    );
  };
  return (
    <>
      <div className="day-month only-narrow">
        <b>{formatDate(shownMonth, { month: 'long', year: 'numeric' })}</b>
        <span className="push" />
        {turn('Previous month', 'left', addMonths(shownMonth, -1))}
        {turn('Next month', 'right', addMonths(shownMonth, 1))}
      </div>
      <div className="weekdays quiet only-narrow" aria-hidden="true">
        {['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'].map((name) => (
          <span key={name}>{name}</span>
        ))}
      </div>
      <table className="day-grid" role="grid" aria-label="Results by day">
        <thead>
          <tr>
            <th>
              <span className="only-reader">Month</span>
            </th>
            {dayNumbers.map((day) => (
              <th key={day} scope="col">
                <span className={day === 1 || day % 5 === 0 ? 'day-number' : 'only-reader'}>{day}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {months.map((month) => (
            <tr key={month} className={month === shownMonth ? 'shown' : undefined}>
              <th scope="row">{formatDate(month, { month: 'short', year: 'numeric' })}</th>
              {days.filter(({ date }) => startOfMonth(date) === month).map(cellOf)}
            </tr>
          ))}
        </tbody>
      </table>
      <Legend days={days} />
    </>
  );
}

function Legend({ days }: Pick<Props, 'days'>) {
  const examples = Object.keys(marks).flatMap((mark) => days.find((day) => day.mark === mark) ?? []);
  return (
    <ul className="day-legend quiet" aria-label="Legend">
      {examples.map(({ mark }) => (
        <li key={mark}>
          <Mark mark={mark} />
          {marks[mark][0]}
        </li>
      ))}
    </ul>
  );
}
