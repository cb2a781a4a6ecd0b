import { type KeyboardEvent, useState } from 'react';
import { Icon, type IconName } from '../../../../components/icon.tsx';
import { addDays, addMonths, formatDate, startOfMonth } from './dates.ts';
import type { ShownDay } from './shown-days.ts';

const marks: Readonly<Record<ShownDay['mark'], readonly [words: string, icon?: IconName]>> = {
  succeeded: ['Succeeded'],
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

/** A row for each month. The grid is one stop of the Tab key, in which the arrow keys move. */
export function DayGrid({ days, selected, select }: Props) {
  const [focused, setFocused] = useState<string>();
  const today = days.at(-1)?.date ?? '';
  const current = focused ?? selected ?? today;
  const months = [...new Set(days.map(({ date }) => startOfMonth(date)))];
  const press = (event: KeyboardEvent<HTMLElement>, date: string): void => {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    const moved = moves[event.key]?.(date);
    const target = moved !== undefined && moved > today ? today : moved;
    const grid = event.currentTarget.closest('table');
    if (target !== undefined) grid?.querySelector<HTMLElement>(`[data-date="${target}"]`)?.focus();
    else if (event.key === 'Enter' || event.key === ' ') select(date);
    else return;
    event.preventDefault();
  };
  const cellOf = ({ date, mark, text }: ShownDay) => {
    const label = `${formatDate(date)}: ${text}`;
    return (
      <td
        key={date}
        data-date={date}
        className={date === selected ? 'here' : undefined}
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
            <tr key={month}>
              <th scope="row">
                {formatDate(month, { month: 'short' })}
                <span className="only-wide"> {month.slice(0, 4)}</span>
              </th>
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
