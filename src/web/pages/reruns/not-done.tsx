import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import type { NotRepeatedRun, Operations } from '../../../../dist/api-types.d.ts';
import { everyJob, listedPrefix, selectorOf } from '../../api/job-selection.ts';
import { useLiveQuery } from '../../api/live.ts';
import { allows } from '../../api/offers.ts';
import { listedLaunches } from '../../api/server-limits.ts';
import { useWho } from '../../api/session.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { FormLink } from '../../components/form-link.tsx';
import { State } from '../../components/state.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { capital, countText, locale, pairTexts } from '../../format/formats.ts';
import { jobPath, undonePath } from '../../format/job-state.ts';
import { shownRun } from '../../format/shown-run.ts';
import { type StateName, shownRunStates } from '../../format/states.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { DismissButton } from './dismiss.tsx';
import { type Asked, rerunOrAsk } from './start.ts';

/** Selects the runs of a job, a team or a problem. Without conditions, those of all jobs are selected. */
export interface Scope {
  readonly job?: string;
  readonly owner?: string;
  readonly problem?: string;
  /** Only the runs from before a success of their job, or only the others. */
  readonly earlier?: boolean;
  /** Only the runs of the jobs whose names begin with this text, and that have these tags and metadata. */
  readonly prefix?: string;
  readonly tags?: Readonly<Record<string, string>>;
  readonly metadata?: Readonly<Record<string, string>>;
}

/** Number of runs that are listed at first, and number that each click adds. */
const fewRuns = 5;
export const moreRuns = 100;

/** Loads the runs whose work wasn't done. */
export const useNotDone = (scope: Scope, limit = fewRuns) =>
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
  readonly className: string;
  readonly children: ReactNode;
  /** Called if the runs start without a dialog. */
  readonly onStarted?: () => void;
}

/** Only for runs of which the server has said that they can be repeated. */
export function RerunButton({ asked, className, children, onStarted }: RerunProps) {
  const { attempt, error, isBusy } = useAttempt();
  return (
    <>
      <ActionButton
        route="POST /v1/reruns"
        className={className}
        disabled={isBusy}
        onClick={() => attempt(async () => (await rerunOrAsk(asked)) && onStarted?.())}
      >
        {children}
      </ActionButton>
      <Problem error={error} />
    </>
  );
}

/** Returns the request that repeats all runs of a scope. */
export function useAskedFor({ job, owner = '', problem, earlier }: Scope): Asked {
  const jobs = listedPrefix(useWho());
  return {
    selector: selectorOf(job === undefined ? { ...everyJob, owner, jobs } : { ...everyJob, names: [job] }),
    problem,
    earlier,
  };
}

interface Props {
  readonly scope: Scope;
  readonly className?: string;
  /** False if the page has its own button for these runs. */
  readonly hasButton?: boolean;
  /** Number of runs of later jobs that wait for these runs. They are counted, but not listed. */
  readonly blockedRuns?: number;
}

/** Answers which work is not done, and offers to repeat or dismiss it. Shows nothing if all work was done. */
export function NotDoneList({ scope, ...props }: Props) {
  // All runs of a problem belong together.
  const current = scope.problem === undefined ? { ...scope, earlier: false } : scope;
  const { earlier = 0, earlier_with_input: withInput } = useNotDone(current).answer?.body ?? {};
  const hasEarlier = earlier > 0 && scope.problem === undefined;
  return (
    <>
      <Runs scope={current} {...props} />
      {hasEarlier && (
        <Runs scope={{ ...scope, earlier: true }} {...props} hasButton>
          {withInput === 0 && (
            <p className="quiet">
              If a later run makes earlier ones unnecessary, <Setting job={scope.job} />.
            </p>
          )}
        </Runs>
      )}
    </>
  );
}

const Setting = ({ job }: { readonly job: string | undefined }) =>
  job === undefined ? (
    "say so in the job's settings"
  ) : (
    <FormLink job={job} className="link" href={`${jobPath(job)}/edit`}>
      say so in the job's settings
    </FormLink>
  );

type List = Operations['GET /v1/not-repeated-runs']['answer'];

interface ListRerunProps {
  readonly list: List;
  /** The request that selects the runs of the list. */
  readonly all: Asked;
  readonly className: string;
}

/** Shows the rerun that the server offers for a list. */
export function RerunOfList({ list: { rerun, total }, all, className }: ListRerunProps) {
  if (rerun === undefined) return null;
  const { action, run } = rerun;
  const labels = {
    rerun_one: `Rerun ${run && timeOfDay(run.scheduled_at)}`,
    rerun_all: `Rerun ${countText(total, 'run')}`,
    rerun_some: 'Rerun…',
  };
  return (
    <RerunButton asked={run === undefined ? all : { runs: [run] }} className={className}>
      {labels[action]}
    </RerunButton>
  );
}

function Runs(props: Props & { readonly children?: ReactNode }) {
  const { scope, className = '', hasButton = true, blockedRuns = 0, children } = props;
  const [limit, setLimit] = useState(fewRuns);
  const { answer } = useNotDone(scope, limit);
  const all = useAskedFor(scope);
  if (answer === undefined || answer.body.total === 0) return null;
  const { runs, total, jobs, older } = answer.body;
  const asked = total === 1 && runs.length === 1 ? { runs } : all;
  const title = scope.earlier === true ? 'Earlier runs' : 'Not done';

  const ofJobs = jobs > 1 && blockedRuns === 0 ? ` of ${countText(jobs, 'job')}` : '';
  const counts = countText(total + blockedRuns, 'run') + ofJobs;
  return (
    <section
      className={`not-repeated ${className}`}
      id={scope.earlier === true ? undefined : 'not-repeated'}
      aria-label={title}
    >
      <div className="section-head">
        <h2>{title}</h2>
        <span className="quiet">{counts}</span>
        <span className="push" />
        {allows(answer.body, 'dismiss') && <DismissButton asked={asked} count={total} className="button plain" />}
        {hasButton && <RerunOfList list={answer.body} all={all} className="button" />}
      </div>
      <ul>
        {runs.map((run) => (
          <Row
            key={`${run.job} ${run.scheduled_at} ${run.id}`}
            run={run}
            hasJob={scope.job === undefined}
            isAlone={total === 1}
          />
        ))}
      </ul>
      <MoreRows shown={runs.length} total={total} older={older} setLimit={setLimit} />
      {blockedRuns > 0 && <p className="quiet">And {countText(blockedRuns, 'blocked run')} of later jobs.</p>}
      {children}
    </section>
  );
}

interface MoreProps {
  readonly shown: number;
  readonly total: number;
  /** Number of runs that are only counted. */
  readonly older: number;
  readonly setLimit: (limit: number) => void;
}

const MoreRows = ({ shown, total, older, setLimit }: MoreProps) => (
  <>
    {shown < Math.min(total, listedLaunches) && (
      <button
        className="row-button link"
        type="button"
        onClick={() => setLimit(Math.min(listedLaunches, shown + moreRuns))}
      >
        Show {Math.min(total - shown, moreRuns).toLocaleString(locale)} more
      </button>
    )}
    {older > 0 && <p className="quiet">Not listed: {countText(older, 'older run')} of jobs that are due often.</p>}
  </>
);

export const stateOf = ({ stopped, skipped, state }: NotRepeatedRun): StateName => {
  if (stopped) return 'stopped';
  return skipped ? 'skipped' : shownRunStates[state];
};

interface RowProps {
  readonly run: NotRepeatedRun;
  readonly hasJob: boolean;
  readonly isAlone: boolean;
}

function Row({ run, hasJob, isAlone }: RowProps) {
  const { job } = run;
  const when = [shownRun(run).due, run.key].filter(Boolean).join(', ');
  const details = detailsOf(run);
  return (
    <li>
      <State state={stateOf(run)} />
      <span>{shownRun(run).due}</span>
      <span className="one-line" title={details}>
        {hasJob && <Link href={jobPath(job)}>{job}</Link>} <span className="quiet">{details}</span>
      </span>
      <span className="row-actions">
        {!isAlone && allows(run, 'dismiss') && (
          <DismissButton asked={{ runs: [run] }} count={1} className="row-button link" about={`${job}, ${when}`} />
        )}
        <Link className="link" href={undonePath(run)}>
          Why?<span className="only-reader">: {`${job}, ${when}`}</span>
        </Link>
      </span>
    </li>
  );
}

export const detailsOf = ({ key, params, nodes, reason }: NotRepeatedRun): string =>
  [
    key && `Key ${key}`,
    pairTexts(params ?? null).join(', '),
    nodes && `On ${nodes.join(', ')}`,
    reason && capital(reason),
  ]
    .filter((text) => text)
    .join(' · ');
