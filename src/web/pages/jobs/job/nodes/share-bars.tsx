import { Link } from 'wouter';
import { percent } from '../../../../format/formats.ts';
import { BarDates } from '../bar-dates.tsx';

const fewestBars = 30;

export interface ShareBar {
  readonly key: string;
  readonly href: string;
  readonly title: string;
  readonly date: string;
  readonly failed: number;
  /** How many did not start. */
  readonly absent: number;
  readonly total: number;
}

interface Props {
  /** Oldest first. */
  readonly bars: readonly ShareBar[];
  readonly caption: string;
  readonly absentLabel: string;
}

/** Each bar shows the share that has failed or did not start. The scale fits the worst bar. */
export function ShareBars({ bars, caption, absentLabel }: Props) {
  const worst = Math.max(0.01, ...bars.map(({ failed, absent, total }) => (failed + absent) / total));
  const top = Math.ceil(worst * 100) / 100;
  const places = Math.max(fewestBars, bars.length);
  const width = `${100 / places}%`;
  const part = (share: number, className: string) =>
    share > 0 && <i className={className} style={{ height: `${(share / top) * 100}%` }} />;
  return (
    // The table of runs or the grid of days has the same links, also for the keyboard and screen readers.
    <div className="shares" aria-hidden="true">
      <span className="scale">
        <span>{percent(top)}</span>
        <span>0</span>
      </span>
      <div className="share-bars">
        {bars.map(({ key, href, title, failed, absent, total }) => (
          <Link key={key} href={href} tabIndex={-1} title={title} style={{ width }}>
            {part(failed / total, 'share-failed')}
            {part(absent / total, 'share-away')}
          </Link>
        ))}
      </div>
      <BarDates labels={bars.map(({ date }) => date)} places={places} />
      <p>
        <span>{caption}:</span>
        <i className="share-failed" /> Failed
        <i className="share-away" /> {absentLabel}
      </p>
    </div>
  );
}
