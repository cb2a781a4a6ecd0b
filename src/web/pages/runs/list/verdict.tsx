import type { ReactNode } from 'react';
import { ActionButton } from '../../../components/action-button.tsx';
import { countText, locale } from '../../../format/formats.ts';
import { missedWords } from './missed-words.ts';
import { type JobToRun, jobsToRun, type RunSummary } from './summary.ts';

interface Props {
  readonly summary: RunSummary;
  readonly rerun: (jobs: readonly JobToRun[]) => Promise<void>;
}

/** Summarises how the runs of the period went, and what is left to do. */
export function Verdict({ summary, rerun }: Props) {
  const { jobs, runs, before, failing } = summary;
  const total = runs.succeeded + runs.failed;
  const usual = before.succeeded + before.failed;
  const toRun = jobsToRun(failing);
  return (
    <section className="verdict" aria-label="Summary">
      <Figure count={jobs.failing} state="failed" section="failing">
        {jobs.failing === 1 ? 'job' : 'jobs'} still failing
      </Figure>
      <Figure count={runs.missed} state="missed" section="missed">
        {missedWords(summary)}
      </Figure>
      <Figure count={jobs.recovered} section="recovered">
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
      {toRun.length > 0 && (
        <ActionButton needs="runner" className="button main" onClick={() => void rerun(toRun)}>
          Rerun {countText(toRun.length, 'failed job')}
        </ActionButton>
      )}
    </section>
  );
}

interface FigureProps {
  readonly count: number;
  /** Determines the colour of the number, unless it is 0. */
  readonly state?: 'failed' | 'missed';
  /** ID of the section that lists the counted jobs. */
  readonly section: string;
  readonly children: ReactNode;
}

function Figure({ count, state, section, children }: FigureProps) {
  const text = (
    <>
      <b className={count === 0 ? undefined : state}>{count.toLocaleString(locale)}</b>
      {children}
    </>
  );
  if (count === 0) return <span>{text}</span>;
  // Contains the path of the page, because a plain `#…` would refer to the address in `<base>`.
  return <a href={`${location.pathname}${location.search}#${section}`}>{text}</a>;
}

/** Formats a percentage. It is rounded down, so that it is only 100 % if no run has failed. */
function share(part: number, total: number): string {
  const percent = Math.floor((part / total) * 10_000) / 100;
  return `${percent.toLocaleString(locale, { minimumFractionDigits: percent === 100 || percent === 0 ? 0 : 2 })} %`;
}
