import { dateFormat } from '../format/formats.ts';
import { clockWords } from '../format/time-of-day.ts';

/** A period from the first time (inclusive) to the second (exclusive). */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

const hourMs = 3_600_000;
/** Possible distances between two labels, in hours. */
const labelHours = [1 / 60, 1 / 30, 1 / 12, 1 / 6, 0.25, 0.5, 1, 2, 3, 6, 12, 24, 48, 96];
const dayHours = 24;

const weekday = (atMs: number): string => dateFormat({ weekday: 'short' }).format(atMs);
const date = (atMs: number): string => dateFormat({ day: 'numeric', month: 'short' }).format(atMs);

/**
 * Shows up to nine labels with a time of day. The first one of each day also contains the weekday. For long periods,
 * the labels are dates.
 */
export function TimeAxis({ fromMs, toMs }: Period) {
  const hours = labelHours.find((one) => (toMs - fromMs) / (one * hourMs) <= 8) ?? 96;
  const times: number[] = [];
  for (let atMs = fromMs; atMs <= toMs; atMs += hours * hourMs) times.push(atMs);
  const textOf = (atMs: number, at: number): string => {
    if (hours >= dayHours) return date(atMs);
    const before = times[at - 1];
    return before === undefined || weekday(before) !== weekday(atMs)
      ? `${weekday(atMs)} ${clockWords(atMs)}`
      : clockWords(atMs);
  };
  return (
    <div className="axis" aria-hidden="true">
      {times.map((atMs, at) => {
        const place = atMs === fromMs ? 'first' : atMs === toMs ? 'last' : '';
        // Narrow pages only have room for some of the labels.
        const rank = at % 2 === 1 ? 'odd' : at % 4 === 2 && times.length > 6 ? 'half' : '';
        const left = `${((atMs - fromMs) / (toMs - fromMs)) * 100}%`;
        return (
          <span key={atMs} className={`${place} ${rank}`} style={{ left }}>
            {textOf(atMs, at)}
          </span>
        );
      })}
    </div>
  );
}
