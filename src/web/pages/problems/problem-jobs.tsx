import { type ReactNode, useContext, useState } from 'react';
import { Link } from 'wouter';
import { Icon } from '../../components/icon.tsx';
import { State } from '../../components/state.tsx';
import { locale } from '../../format/formats.ts';
import { jobPath } from '../../format/job-state.ts';
import type { Problem } from '../../format/problem.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { useProblemJobs } from './count.tsx';
import { DetailsLink } from './details-link.tsx';
import { InUseContext, useSteadyList } from './steady-list.ts';
import { type Cause, detailOf, teamsOf } from './words.ts';

/** Maximum number of jobs that are loaded with a single request. */
const partSize = 1_000;

interface Props {
  readonly cause: Cause;
  /** The selected team, or an empty string. */
  readonly owner: string;
  readonly summary: string;
  /** Shown above the jobs. */
  readonly children?: ReactNode;
}

/** All jobs that have a problem in common. They are loaded when the user opens the list. */
export function ProblemJobs({ cause, owner, summary, children }: Props) {
  const [isOpen, setOpen] = useState(false);
  /** The indexes at which the loaded parts of the list start. */
  const [starts, setStarts] = useState([0]);
  const loaded = starts.length * partSize;
  const left = cause.job_count - loaded;
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        {summary}
        <Icon name="right" />
      </summary>
      {isOpen && children}
      {isOpen && starts.map((start) => <JobsPart key={start} cause={cause} owner={owner} start={start} />)}
      {isOpen && left > 0 && (
        <button className="link" type="button" onClick={() => setStarts([...starts, loaded])}>
          Show {Math.min(left, partSize).toLocaleString(locale)} more
        </button>
      )}
    </details>
  );
}

interface PartProps {
  readonly cause: Cause;
  readonly owner: string;
  readonly start: number;
}

function JobsPart({ cause, owner, start }: PartProps) {
  const { answer, error } = useProblemJobs({ cause: cause.id, owner, _start: start, _end: start + partSize }, false);
  const isInUse = useContext(InUseContext);
  const jobs = useSteadyList(
    (answer?.body.problems ?? []).toSorted((a, b) => (a.job < b.job ? -1 : 1)),
    ({ job }) => job,
    isInUse,
  );
  const [found] = answer?.body.causes ?? [];
  const emails = found?.emails ?? [];
  if (answer === undefined && error !== null) return <p role="alert">{error.message}</p>;
  return (
    <>
      <ul className="problem-jobs">
        {jobs.map(({ value: problem, isGone }) => (
          <JobItem key={problem.job} problem={problem} isGone={isGone} isOfPlans={cause.code === 'planned_runs'} />
        ))}
      </ul>
      {start === 0 && emails.length > 0 && (
        <p>
          <a className="link" href={`mailto:${emails.map(escaped).join(',')}`}>
            Email {teamsOf(cause).replace(/, (?=[^,]*$)/, ' and ')}
          </a>
        </p>
      )}
    </>
  );
}

/** Escapes characters that have a special meaning in a `mailto:` link. */
const escaped = (email: string): string => encodeURIComponent(email).replaceAll('%40', '@');

interface ItemProps {
  readonly problem: Problem;
  readonly isGone: boolean;
  readonly isOfPlans: boolean;
}

function JobItem({ problem, isGone, isOfPlans }: ItemProps) {
  const { job, state, at, next, execution, running = false } = problem;
  const time = state === 'never_runs' ? next : at;
  return (
    <li>
      <Link className="one-line" href={jobPath(job)}>
        {job}
      </Link>
      {isGone || running ? (
        <State state={isGone ? 'fresh' : 'running'} label={isGone ? 'Resolved' : 'Running'} />
      ) : (
        <span className="quiet one-line only-wide">{detailOf(problem)}</span>
      )}
      <span className="quiet">{time !== undefined && timeOfDay(time)}</span>
      <DetailsLink job={job} at={time} execution={state === 'late' ? undefined : execution} isOfPlans={isOfPlans} />
    </li>
  );
}
