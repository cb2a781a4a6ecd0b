import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { countText, locale } from '../../../format/formats.ts';
import { missedWords } from './missed-words.ts';
import type { RunSummary } from './summary.ts';
import { ViewLink } from './view-link.tsx';

/** Summarises how the runs of the period went. What is left to do is on the Problems page. */
export function Verdict({ summary }: { readonly summary: RunSummary }) {
  const { jobs, runs, before } = summary;
  const total = runs.succeeded + runs.failed;
  const usual = before.succeeded + before.failed;
  return (
    <section className="verdict" aria-label="Summary">
      <Figure count={jobs.failing} result="failed">
        {jobs.failing === 1 ? 'job' : 'jobs'} still failing
      </Figure>
      <Figure count={runs.missed} result="missed">
        {missedWords(summary)}
      </Figure>
      <Figure count={jobs.recovered} result="recovered">
        {jobs.recovered === 1 ? 'job' : 'jobs'} failed, then recovered
      </Figure>
      {total === 0 ? (
        <span>
          <b>0</b>No runs in this range
        </span>
      ) : (
        <span>
          <b>{share(runs.succeeded, total)}</b>
          of {countText(total, 'run')} succeeded
          {usual > 0 && `, usually ${share(before.succeeded, usual)}`}
          {runs.missed > 0 && `. ${countText(runs.missed, 'run')} missed`}
        </span>
      )}
      {jobs.failing + jobs.missed > 0 && (
        <Link className="button" href="/problems">
          View problems
        </Link>
      )}
    </section>
  );
}

interface FigureProps {
  readonly count: number;
  readonly result: 'failed' | 'missed' | 'recovered';
  readonly children: ReactNode;
}

function Figure({ count, result, children }: FigureProps) {
  const text = (
    <>
      <b className={count === 0 ? undefined : result}>{count.toLocaleString(locale)}</b>
      {children}
    </>
  );
  return count === 0 ? <span>{text}</span> : <ViewLink result={result}>{text}</ViewLink>;
}

/** Formats a percentage. It is rounded down, so that it is only 100 % if no run has failed. */
function share(part: number, total: number): string {
  const percent = Math.floor((part / total) * 10_000) / 100;
  return `${percent.toLocaleString(locale, { minimumFractionDigits: percent === 100 || percent === 0 ? 0 : 2 })} %`;
}
