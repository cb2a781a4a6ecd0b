import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import type { NotRepeatedRun } from '../../../../dist/api-types.d.ts';
import { useIsHeartbeat } from '../../api/heartbeats.ts';
import { everyJob, listedPrefix, selectorOf } from '../../api/job-selection.ts';
import { useLiveQuery } from '../../api/live.ts';
import { listedLaunches } from '../../api/server-limits.ts';
import { useWho } from '../../api/session.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { State } from '../../components/state.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { capital, countText, locale, pairTexts } from '../../format/formats.ts';
import { jobPath, whyPath } from '../../format/job-state.ts';
import { shownRunStates } from '../../format/states.ts';
import { whenWords } from '../../format/time-of-day.ts';
import { type Asked, rerunOrAsk } from './start.ts';

/** Selects the runs of a job, a team or a problem. Without conditions, those of all jobs are selected. */
export interface Scope {
  readonly job?: string;
  readonly owner?: string;
  readonly problem?: string;
}

/** Number of runs that are listed at first, and number that each click adds. */
const fewRuns = 5;
const moreRuns = 100;

/** Loads the runs whose work wasn't done. */
export const useNotRepeated = (scope: Scope, limit = fewRuns) =>
  useLiveQuery(
    'GET /v1/not-repeated-runs',
    { ...scope, limit },
    {
      concerns: ({ topic, type, job }) =>
        (topic === 'job' || (topic === 'launch' && type !== 'began')) && (scope.job ?? job) === job,
      restMs: scope.job === undefined ? 3_000 : 500,
    },
  );

interface RerunProps {
  readonly asked: Asked;
  /** The job, if there is only one. */
  readonly job?: string | undefined;
  readonly className: string;
  readonly children: ReactNode;
}

export function RerunButton({ asked, job, className, children }: RerunProps) {
  const { attempt, error, isBusy } = useAttempt();
  if (useIsHeartbeat(job)) return null;
  return (
    <>
      <ActionButton
        needs="runner"
        className={className}
        disabled={isBusy}
        onClick={() => attempt(() => rerunOrAsk(asked))}
        {...(job !== undefined && { job })}
      >
        {children}
      </ActionButton>
      <Problem error={error} />
    </>
  );
}

/** Returns the request that repeats all runs of a scope. */
export function useAskedFor({ job, owner = '', problem }: Scope): Asked {
  const jobs = listedPrefix(useWho());
  return {
    selector: selectorOf(job === undefined ? { ...everyJob, owner, jobs } : { ...everyJob, names: [job] }),
    problem,
  };
}

interface Props {
  readonly scope: Scope;
  readonly className?: string;
  /** False if the page has its own button for these runs. */
  readonly hasButton?: boolean;
}

/** Answers which work wasn't done, and offers to repeat it. Shows nothing if all work was done. */
export function NotRepeated({ scope, className = '', hasButton = true }: Props) {
  const [limit, setLimit] = useState(fewRuns);
  const { answer } = useNotRepeated(scope, limit);
  const asked = useAskedFor(scope);
  if (answer === undefined || answer.body.total === 0) return null;
  const { runs, total, jobs, older } = answer.body;
  const [only] = total === 1 ? runs : [];
  const left = total - runs.length;
  return (
    <section className={`not-repeated ${className}`} id="not-repeated" aria-label="Not repeated">
      <div className="section-head">
        <h2>Not repeated</h2>
        <span className="quiet">
          {countText(total, 'run')}
          {jobs > 1 && ` of ${countText(jobs, 'job')}`}
        </span>
        <span className="push" />
        {hasButton && (
          <RerunButton
            asked={only ? { runs: [only] } : asked}
            job={jobs === 1 ? runs[0]?.job : undefined}
            className="button low"
          >
            Rerun {countText(total, 'run')}
          </RerunButton>
        )}
      </div>
      <ul>
        {runs.map((run) => (
          <Row key={`${run.job} ${run.scheduled_at} ${run.id}`} run={run} hasJob={scope.job === undefined} />
        ))}
      </ul>
      {left > 0 && runs.length < listedLaunches && (
        <button
          className="row-button link"
          type="button"
          onClick={() => setLimit(Math.min(listedLaunches, runs.length + moreRuns))}
        >
          Show {Math.min(left, moreRuns).toLocaleString(locale)} more
        </button>
      )}
      {older > 0 && <p className="quiet">Not listed: {countText(older, 'older run')} of jobs that are due often.</p>}
    </section>
  );
}

function Row({ run, hasJob }: { readonly run: NotRepeatedRun; readonly hasJob: boolean }) {
  const { job, state, scheduled_at: at } = run;
  const [when, details] = [whenWords(Date.parse(at)), detailsOf(run)];
  return (
    <li>
      <State state={shownRunStates[state]} />
      <span>{when}</span>
      <span className="one-line" title={details}>
        {hasJob && <Link href={jobPath(job)}>{job}</Link>} <span className="quiet">{details}</span>
      </span>
      <Link className="link" href={whyPath(job, at)}>
        Why?<span className="only-reader">: {`${job}, ${when}`}</span>
      </Link>
    </li>
  );
}

const detailsOf = ({ key, params, nodes, reason }: NotRepeatedRun): string =>
  [
    key && `Key ${key}`,
    pairTexts(params ?? null).join(', '),
    nodes && `On ${nodes.join(', ')}`,
    reason && capital(reason),
  ]
    .filter((text) => text)
    .join(' · ');
