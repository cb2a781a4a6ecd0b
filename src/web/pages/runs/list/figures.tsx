import type { ReactNode } from 'react';
import { countText, locale } from '../../../format/formats.ts';
import type { RunSummary } from './summary.ts';
import type { Result } from './view.ts';
import { ViewLink } from './view-link.tsx';

/** Counts the runs of the period by their result. Each figure leads to the list of exactly these runs. */
export function Figures({ summary }: { readonly summary: RunSummary }) {
  const { jobs, runs, statuses } = summary;
  const failing = jobs.failing > 0 && `${countText(jobs.failing, 'job')} still failing`;
  const lost = runs.lost > 0 && `${runs.lost.toLocaleString(locale)} lost`;
  return (
    <section className="figures" aria-label="Summary">
      <Figure result="succeeded" label="Succeeded" count={statuses.succeeded}>
        {successWords(summary)}
      </Figure>
      <Figure result="failed" label="Failed" count={statuses.failed}>
        {[failing, lost].filter(Boolean).join(', ')}
        {statuses.stopped > 0 && (
          <>
            {' '}
            <ViewLink className="link" result="stopped">
              {statuses.stopped.toLocaleString(locale)} stopped
            </ViewLink>
          </>
        )}
      </Figure>
      <Figure result="missed" label="Missed" count={statuses.missed + statuses.blocked}>
        {statuses.blocked > 0 && `${statuses.blocked.toLocaleString(locale)} of them blocked`}
      </Figure>
      <Figure result="recovered" label="Repeated" count={statuses.recovered}>
        {jobs.recovered > 0 && countText(jobs.recovered, 'job works again', 'jobs work again')}
      </Figure>
    </section>
  );
}

interface FigureProps {
  readonly result: Result;
  readonly label: string;
  readonly count: number;
  readonly children: ReactNode;
}

const Figure = ({ result, label, count, children }: FigureProps) => (
  <div>
    <ViewLink className="figure" result={result}>
      <span>
        <i className={`key-${result}`} />
        {label}
      </span>{' '}
      <b>{count.toLocaleString(locale)}</b>
    </ViewLink>
    <small>{children}</small>
  </div>
);

function successWords({ runs, statuses }: RunSummary): string {
  const total = runs.succeeded + runs.failed + runs.missed + runs.stopped;
  if (total === 0) return 'No runs';
  const skipped = runs.skipped > 0 ? `, without ${runs.skipped.toLocaleString(locale)} skipped` : '';
  return `${share(statuses.succeeded, total)} of ${countText(total, 'run')}${skipped}`;
}

/** Formats a percentage. It is rounded down, so that it is only 100 % if no run has failed. */
function share(part: number, total: number): string {
  const percent = Math.floor((part / total) * 10_000) / 100;
  return `${percent.toLocaleString(locale, { minimumFractionDigits: percent === 100 || percent === 0 ? 0 : 2 })} %`;
}
