import { Link, useLocation } from 'wouter';
import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { allows } from '../../../api/offers.ts';
import { maxRetentionCount } from '../../../api/server-limits.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { State } from '../../../components/state.tsx';
import { StopButton } from '../../../components/stop-run.tsx';
import { usePathNames } from '../../../components/use-path-names.ts';
import { useTitle } from '../../../components/use-title.ts';
import { nextAttemptWords } from '../../../format/follow-up.ts';
import { capital } from '../../../format/formats.ts';
import { jobPath, plannedRunsPath, runPath } from '../../../format/job-state.ts';
import { plainError } from '../../../format/plain-error.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { timeOfDay, whenWords } from '../../../format/time-of-day.ts';
import { useProblems } from '../../problems/count.tsx';
import { othersOf } from '../../problems/words.ts';
import { failedNodesDialog } from '../../reruns/start.ts';
import { RunHead } from './head.tsx';
import { LogView } from './log-view.tsx';
import { lastGood, RunEnd, type RunProps } from './outcome.tsx';
import { PlannedActions } from './planned-actions.tsx';
import { PlannedFacts } from './planned-facts.tsx';
import { RerunRun, useWholeRun } from './rerun-run.tsx';
import { Side } from './side.tsx';
import { type Planned, usePlannedRun } from './use-planned-run.ts';
import { WithoutAttempt } from './without-attempt.tsx';

/** Number of latest runs that are loaded first. They almost always contain the run that the page is about. */
const recentRuns = 1_000;

/** The page of a single run. It helps to find out what went wrong. */
export default function RunPage() {
  const { name = '', execution = '', key } = usePathNames();
  if (key === undefined) return <OfAttempt name={name} execution={execution} />;
  const exactKey = keyInAddress() ?? key;
  return <OfKey key={`${name} ${exactKey}`} name={name} runKey={exactKey} />;
}

/** The router decodes `%25` before the other characters, so it would turn the key `a%40b` into `a@b`. */
function keyInAddress(): string | undefined {
  try {
    return decodeURIComponent(location.pathname.replace(/\/$/, '').split('/').at(-1) ?? '');
  } catch {
    return undefined;
  }
}

function OfAttempt({ name, execution }: { readonly name: string; readonly execution: string }) {
  const { run, runs, isLoading, error } = useAttempts(name, execution);
  const { planned } = usePlannedRun(name, run?.key);
  useTitle(run === undefined ? `Run of ${name}` : `${name}, run of ${timeOfDay(run.scheduled_at)}`);
  if (run !== undefined) {
    // The application may have planned the key again since this attempt.
    const isCurrent = planned !== undefined && Date.parse(planned.plan.at) === Date.parse(run.scheduled_at);
    return <Run key={run.id} run={run} runs={runs} planned={isCurrent ? planned : undefined} />;
  }
  if (isLoading) return null;
  return (
    <Notice isBad isPage title={error === null ? 'This run is no longer stored.' : "Couldn't load the run."}>
      {error?.message} <Link href={jobPath(name)}>Show {name}</Link>
    </Notice>
  );
}

function OfKey({ name, runKey }: { readonly name: string; readonly runKey: string }) {
  const { planned, error } = usePlannedRun(name, runKey);
  useTitle(`${name}, planned run ${runKey}`);
  if (planned !== undefined) {
    const { execution } = planned.work;
    return execution === undefined ? (
      <WithoutAttempt {...planned} />
    ) : (
      <LatestAttempt id={execution} planned={planned} />
    );
  }
  if (error === null) return null;
  const isUnknown = error.status === 404;
  return (
    <Notice isBad isPage title={isUnknown ? `No planned run has the key ${runKey}.` : "Couldn't load the run."}>
      {isUnknown ? 'It was never planned, or has expired.' : error.message}{' '}
      <Link href={plannedRunsPath(name, 'all')}>Show the planned runs of {name}</Link>
    </Notice>
  );
}

function LatestAttempt({ id, planned }: { readonly id: string; readonly planned: Planned }) {
  const { run, runs, isLoading, error } = useAttempts(planned.plan.job, id);
  if (run !== undefined) return <Run key={run.id} run={run} runs={runs} planned={planned} />;
  if (error !== null)
    return (
      <Notice isBad isPage title="Couldn't load the run.">
        {error.message}
      </Notice>
    );
  return isLoading ? null : <WithoutAttempt {...planned} />;
}

/** Loads the attempts of a job, and finds the one with this ID. */
function useAttempts(name: string, attempt: string) {
  const concerns = ({ job }: { readonly job?: string }): boolean => job === name;
  // The ID of a run leads to its last attempt, because the lists begin with the latest one.
  const isShown = (entry: object): boolean =>
    'id' in entry && 'run' in entry && [entry.id, entry.run].includes(attempt);
  const recent = useLiveQuery('GET /v1/executions', { job: name, _end: recentRuns }, { concerns });
  const loaded = recent.isPrevious ? undefined : recent.answer?.body.filter((entry) => 'id' in entry);
  const shown = loaded?.find(isShown);
  const isOlder = loaded !== undefined && shown === undefined;
  // A run on many nodes may have further attempts.
  const isCutOff =
    shown !== undefined && recent.answer?.body.length === recentRuns && loaded?.at(-1)?.run === shown.run;
  const all = useLiveQuery(
    'GET /v1/executions',
    { job: name, _end: maxRetentionCount },
    { concerns, restMs: 10_000, isOff: !isOlder && !isCutOff },
  );
  const { answer, isPrevious, error } = isOlder || (isCutOff && all.answer?.body.some(isShown)) ? all : recent;
  const runs = (answer?.body ?? []).filter((entry) => 'id' in entry);
  return { run: runs.find(isShown), runs, isLoading: (answer === undefined || isPrevious) && error === null, error };
}

function Run({ run, runs, planned }: RunProps & { readonly planned: Planned | undefined }) {
  const { job_name: job, next_attempt: next } = run;
  const at = runs.indexOf(run);

  return (
    <div className="run-page">
      <RunHead
        job={job}
        here={run.key ?? shownRun(run).due}
        state={<State state={shownRun(run).state} {...(next === undefined ? {} : { label: nextAttemptWords(next) })} />}
        summary={<RunEnd run={run} runs={runs} />}
      >
        {planned !== undefined && <PlannedActions {...planned} hasStop={allows(run, 'stop')} />}
        <StopButton run={run} className="button danger" />
        <Again run={run} runs={runs} hasRerun={allows(planned?.work, 'rerun')} />
        <span className="pair">
          <Step to={runs[at + 1]} label="Previous run" none="This is the first stored run" icon="left" />
          <Step to={runs[at - 1]} label="Next run" none="This is the latest run" icon="right" />
        </span>
      </RunHead>
      {run.warning !== undefined && <Notice>{run.warning}</Notice>}
      <SameProblem run={run} runs={runs} />
      <div className="run-body">
        <LogView run={run} />
        <Side run={run} runs={runs}>
          {planned !== undefined && <PlannedFacts {...planned} />}
        </Side>
      </div>
    </div>
  );
}

interface AgainProps extends RunProps {
  /** Whether the page already has a button that repeats the run. */
  readonly hasRerun: boolean;
}

/** Buttons that run the job again, or compare the run with an earlier one. */
function Again({ run, runs, hasRerun }: AgainProps) {
  const { id, job_name: job } = run;
  const [, navigate] = useLocation();
  const whole = useWholeRun(run);
  const onFailedNodes = () => failedNodesDialog.ask({ job, onStarted: () => navigate(jobPath(job)) });
  return (
    <>
      {!hasRerun && <RerunRun run={run} className="button main" />}
      <ActionButton of={whole} action="rerun_failed_nodes" className="button" onClick={onFailedNodes}>
        Rerun on failed nodes
      </ActionButton>
      <ActionButton
        of={whole}
        action="run_again"
        className="button"
        onClick={() => navigate(`${jobPath(job)}?with=${encodeURIComponent(id)}`)}
      >
        Run with options…
      </ActionButton>
      {lastGood(run, runs) !== undefined && (
        <Link className="button only-wide" href={`${runPath(job, id)}/compare`}>
          Compare
        </Link>
      )}
    </>
  );
}

/** Informs the user if other jobs have the same problem, because its cause is then probably not in this job. */
function SameProblem({ run, runs: [latest] }: RunProps) {
  const { answer } = useProblems(10_000);
  const [, navigate] = useLocation();
  const cause = answer?.body.causes.find(({ jobs }) => jobs.includes(run.job_name));
  if (run !== latest || run.state === 'running' || run.state === 'succeeded') return null;
  const others = cause === undefined ? null : othersOf(cause);
  if (cause === undefined || others === null) return null;
  return (
    <Notice isBad title={others} action={{ label: 'View problem', run: () => navigate('/problems') }}>
      <span className="only-wide">
        {capital(plainError(cause.title))}
        {cause.since !== null && ` since ${timeOfDay(cause.since)}`}.
      </span>
    </Notice>
  );
}

interface StepProps {
  readonly to: RecentExecution | undefined;
  readonly label: string;
  /** Tooltip of the disabled button if there is no next or previous run. Explains why. */
  readonly none: string;
  readonly icon: 'left' | 'right';
}

function Step({ to, label, none, icon }: StepProps) {
  const [, navigate] = useLocation();
  const when = to && whenWords(Date.parse(to.scheduled_at)).replace('Today', 'today');
  return (
    <button
      className="button square"
      type="button"
      aria-label={label}
      title={when === undefined ? none : `${label}: ${when}`}
      disabled={to === undefined}
      onClick={() => to && navigate(runPath(to.job_name, to.id))}
    >
      <Icon name={icon} />
    </button>
  );
}
