import type { CSSProperties } from 'react';
import { countText, dateFormat, locale } from '../../format/formats.ts';
import { clockWords } from '../../format/time-of-day.ts';
import { countRuns, type Entry, hourStart, hoursOf } from './agenda-rows.ts';

const hourMs = 3_600_000;
/** The next 24 hours touch 25 hours of the clock. */
const axisHours = 25;
/** Hours between two labels of the axis, and between two lines behind the rows. */
const labelHours = 3;

/** Returns the position of a time on the axis that begins at `startMs`, in percent. */
const shareOf = (atMs: number, startMs: number): number => ((atMs - startMs) / (axisHours * hourMs)) * 100;

/** The variables with which the style sheet draws the current time and the lines of the hours in each lane. */
export function axisStyle(nowMs: number): CSSProperties & Record<`--${string}`, string | number> {
  const startMs = hourStart(nowMs);
  const firstLine = (labelHours - (new Date(startMs).getHours() % labelHours)) % labelHours;
  return { '--now': `${shareOf(nowMs, startMs)}%`, '--first-line': firstLine };
}

interface LaneProps {
  readonly startMs: number;
  readonly atMs: number;
  readonly lengthMs: number;
  readonly label: string;
  readonly isEstimated?: boolean;
}

/** From this position on, a label stands before its bar, because there is no space after it. */
const lastLabelShare = 88;

/** A run as a bar on the axis. A run outside of the axis only has its label. */
export function Lane({ startMs, atMs, lengthMs, label, isEstimated = false }: LaneProps) {
  const left = shareOf(atMs, startMs);
  if (left < 0 || left >= 100) return <span className="lane outside">{label}</span>;
  const right = Math.min(100, shareOf(atMs + lengthMs, startMs));
  const place = right > lastLabelShare ? { right: `${100 - left}%` } : { left: `${right}%` };
  return (
    <span className="lane">
      <i className={isEstimated ? 'estimated' : undefined} style={{ left: `${left}%`, width: `${right - left}%` }} />
      <span style={place}>{label}</span>
    </span>
  );
}

interface HeadProps {
  readonly nowMs: number;
  /** The runs of the next 24 hours, without those of frequent jobs. */
  readonly entries: readonly Entry[];
  readonly frequentRuns: number;
}

const weekdayOf = (atMs: number): string => dateFormat({ weekday: 'short' }).format(atMs);

const highestBarPx = 56;

/** The figures of the next 24 hours, and the number of starts in each hour. */
export function DayHead({ nowMs, entries, frequentRuns }: HeadProps) {
  const startMs = hourStart(nowMs);
  const startsMs = Array.from({ length: axisHours }, (_, hour) => startMs + hour * hourMs);
  const hours = hoursOf(entries, startsMs).map((hour) => ({ atMs: hour.startMs, count: countRuns(hour.entries) }));
  const max = Math.max(...hours.map(({ count }) => count));
  const busiest = max === 0 ? undefined : hours.find(({ count }) => count === max);
  const endMs = nowMs + 24 * hourMs;
  // The first hours have no label, because it would overlap with "Now".
  // A label in the last hour would reach beyond the card.
  const labelled = startsMs.slice(4, -1).filter((atMs) => new Date(atMs).getHours() % labelHours === 0);
  return (
    <header>
      <div className="figures">
        <div>
          <span>
            Due until {weekdayOf(endMs)} {clockWords(endMs)}
          </span>
          <b>{countText(countRuns(entries) + frequentRuns, 'run')}</b>
          {frequentRuns > 0 && <small>{frequentRuns.toLocaleString(locale)} of them from frequent jobs</small>}
        </div>
        {busiest !== undefined && (
          <div>
            <span>Busiest hour</span>
            <b>
              {weekdayOf(busiest.atMs)} {clockWords(busiest.atMs)}–{clockWords(busiest.atMs + hourMs)}
            </b>
            <small>
              {countText(max, 'run')}
              {frequentRuns > 0 && ', plus the frequent jobs'}
            </small>
          </div>
        )}
      </div>
      <div role="img" aria-label={`Starts per hour: at most ${max}`}>
        <p className="help">Starts per hour{frequentRuns > 0 && ', without frequent jobs'}</p>
        <div className="starts">
          {hours.map(({ atMs, count }) => (
            <span key={atMs} title={`${clockWords(atMs)}: ${countText(count, 'run')}`}>
              {count > 0 && count < 100 && count}
              {count > 0 && <i style={{ height: (count / max) * highestBarPx }} />}
            </span>
          ))}
        </div>
        <div className="day-axis">
          <b className="running">Now</b>
          {labelled.map((atMs) => {
            const hour = new Date(atMs).getHours();
            return (
              <span
                key={atMs}
                className={hour % 2 === 1 ? 'odd' : undefined}
                style={{ left: `${shareOf(atMs, startMs)}%` }}
              >
                {hour === 0 ? <b>{weekdayOf(atMs)}</b> : clockWords(atMs)}
              </span>
            );
          })}
        </div>
      </div>
    </header>
  );
}
