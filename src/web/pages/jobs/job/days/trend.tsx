import type { JobDay } from '../../../../../../dist/api-types.d.ts';
import { roughly } from '../../../../format/duration.ts';
import { formatDate } from './dates.ts';

const WIDTH = 800;
const HEIGHT = 56;
const MARGIN = 4;
/** The sentence compares this number of days at both ends, so that one slow day is no trend. */
const COMPARED_DAYS = 14;

function medianMs(days: readonly JobDay[]): number {
  const sorted = days.map((day) => day.usual_ms ?? 0).sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? 0;
}

/** Answers whether the job is getting slower. */
export function DurationTrend({ days }: { readonly days: readonly JobDay[] }) {
  const timed = days.filter((day) => day.usual_ms !== undefined);
  const [first, last] = [timed[0], timed.at(-1)];
  if (first === undefined || last === undefined || first === last) return null;
  const compared = Math.min(COMPARED_DAYS, Math.floor(timed.length / 2));
  const summary = `Usually ${roughly(medianMs(timed.slice(-compared)))} now, ${roughly(medianMs(timed.slice(0, compared)))} at first`;
  const highestUsualMs = Math.max(1, ...timed.map((day) => day.usual_ms ?? 0));
  // One attempt that hung would flatten everything else.
  const topMs = Math.min(2 * highestUsualMs, Math.max(highestUsualMs, ...timed.map((day) => day.longest_ms ?? 0)));
  const offsetMs = ({ date }: JobDay): number => Date.parse(date) - Date.parse(first.date);
  const pointsOf = (key: 'usual_ms' | 'longest_ms'): string =>
    timed
      .map((day) => {
        const x = (offsetMs(day) / offsetMs(last)) * WIDTH;
        const y = HEIGHT - MARGIN - Math.min(1, (day[key] ?? 0) / topMs) * (HEIGHT - 2 * MARGIN);
        return `${x.toFixed(1)},${y.toFixed(1)}`;
      })
      .join(' ');
  const hasLongest = timed.some((day) => day.longest_ms !== day.usual_ms);
  return (
    <section aria-label="Duration">
      <div className="section-head">
        <h2>Duration</h2>
        <span className="push" />
        <span className="quiet">{summary}</span>
      </div>
      <div className="history trend">
        <span className="history-top">{roughly(topMs)}</span>
        <span className="history-ground">0</span>
        <svg
          preserveAspectRatio="none"
          viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
          role="img"
          aria-label={`Duration by day. ${summary}`}
        >
          <path className="trend-ground" d={`M0 ${HEIGHT - MARGIN}H${WIDTH}`} />
          {hasLongest && <polyline className="trend-longest" points={pointsOf('longest_ms')} />}
          <polyline className="trend-usual" points={pointsOf('usual_ms')} />
        </svg>
      </div>
      <p className="trend-axis quiet">
        <span>{formatDate(first.date)}</span>
        {hasLongest && <span>Dashed: longest</span>}
        <span>{formatDate(last.date)}</span>
      </p>
    </section>
  );
}
