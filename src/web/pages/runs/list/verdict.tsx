import { Link } from 'wouter';
import { type ServerEvent, useLiveQuery } from '../../../api/live.ts';
import { countText, locale } from '../../../format/formats.ts';
import { useNotRepeated } from '../../reruns/not-repeated.tsx';
import type { RunSummary } from './summary.ts';
import { ViewLink } from './view-link.tsx';

/** Summarises the period: which jobs don't work, and which work wasn't done. */
export function Verdict({ summary, team }: { readonly summary: RunSummary; readonly team: string }) {
  const { jobs, runs, before, not_repeated: unrepeated } = summary;
  const total = runs.succeeded + runs.failed + runs.missed + runs.stopped;
  const usual = before.succeeded + before.failed;
  const ofAllTimes = useNotRepeated({ owner: team }, 0).answer?.body.total ?? 0;
  const failingNow = useJobCount('failed', team) + useJobCount('partially_failed', team);
  const problems = team === '' ? '/problems' : `/problems?owner=${encodeURIComponent(team)}`;
  const failing = (
    <>
      <Figure count={jobs.failing} className="failed" />
      {jobs.failing === 1 ? 'job' : 'jobs'} still failing
      {failingNow > jobs.failing && `, ${failingNow.toLocaleString(locale)} including other times`}
    </>
  );
  const missing = (
    <>
      <Figure count={unrepeated.total} className="missed" />
      {unrepeated.total === 1 ? 'run' : 'runs'} not done
      {ofAllTimes > unrepeated.total && `, ${ofAllTimes.toLocaleString(locale)} including other times`}
    </>
  );
  return (
    <section className="verdict" aria-label="Summary">
      {jobs.failing === 0 ? <span>{failing}</span> : <ViewLink result="failed">{failing}</ViewLink>}
      {ofAllTimes === 0 ? (
        <span>{missing}</span>
      ) : (
        <Link className="link" href={`${problems}#not-done`}>
          {missing}
        </Link>
      )}
      <span>
        <Figure count={jobs.recovered} />
        {jobs.recovered === 1 ? 'job failed, and works' : 'jobs failed, and work'} again
      </span>
      {total === 0 ? (
        <span>
          <b>0</b>No runs in this range
        </span>
      ) : (
        <span>
          <b>{share(runs.succeeded, total)}</b>
          of {countText(total, 'run')} succeeded
          {usual > 0 && `, usually ${share(before.succeeded, usual)}`}
          {runs.stopped > 0 && (
            <>
              . <ViewLink result="stopped">{runs.stopped.toLocaleString(locale)} stopped</ViewLink>
            </>
          )}
          {runs.missed > 0 && (
            <>
              . <ViewLink result="missed">{runs.missed.toLocaleString(locale)} did not start</ViewLink>
            </>
          )}
        </span>
      )}
      {failingNow + jobs.failing + jobs.missed > 0 && (
        <Link className="button" href={problems}>
          View problems
        </Link>
      )}
    </section>
  );
}

/** Counts the enabled jobs that have a status now, whenever their runs were due. */
function useJobCount(status: 'failed' | 'partially_failed', owner: string): number {
  const query = { status, owner, disabled: false, _start: 0, _end: 0 };
  const concerns = ({ topic, type }: ServerEvent): boolean =>
    topic === 'job' || (topic === 'launch' && type !== 'began');
  return useLiveQuery('GET /v1/jobs', query, { concerns, restMs: 3_000 }).answer?.total ?? 0;
}

const Figure = ({ count, className }: { readonly count: number; readonly className?: string }) => (
  <b className={count === 0 ? undefined : className}>{count.toLocaleString(locale)}</b>
);

/** Formats a percentage. It is rounded down, so that it is only 100 % if no run has failed. */
function share(part: number, total: number): string {
  const percent = Math.floor((part / total) * 10_000) / 100;
  return `${percent.toLocaleString(locale, { minimumFractionDigits: percent === 100 || percent === 0 ? 0 : 2 })} %`;
}
