import { type MouseEvent, type ReactElement, useState } from 'react';
import { Link } from 'wouter';
import { messageOf } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useAllows } from '../../api/offers.ts';
import { listedProblemJobs, rerunSteps } from '../../api/server-limits.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { CrontabsLink } from '../../components/crontabs-link.tsx';
import { FormLink } from '../../components/form-link.tsx';
import { State } from '../../components/state.tsx';
import { askToStop } from '../../components/stop-run.tsx';
import { countText } from '../../format/formats.ts';
import { jobPath, runPath, whyPath } from '../../format/job-state.ts';
import { timeLimitOf } from '../../format/problem.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { type ListedWork, rerunJobs } from './rerun.ts';
import type { Cause } from './words.ts';

interface Props {
  readonly cause: Cause;
  /** The selected team, or an empty string. */
  readonly owner: string;
  readonly work: ListedWork;
  readonly renew: () => Promise<void>;
  readonly onRefusal: (message: string) => void;
}

/** The button that solves a problem. */
export const Solution = (props: Props) => remedyOf(props.cause) ?? <Rerun {...props} />;

export const isSolvedByRerun = (cause: Cause): boolean => remedyOf(cause) === null;

/** Returns what to do instead of a rerun. Null if the runs should be repeated. */
function remedyOf(cause: Cause): ReactElement | null {
  const { kind, code, state, is_node_down: isNodeDown = false, job_count: count, latest } = cause;
  const { job, node, execution, since = '', usual_ms: usualMs = null } = latest;
  if (state === 'slow' && execution !== undefined) {
    return (
      <ActionButton
        job={job}
        action="stop"
        className="button danger"
        onClick={() => askToStop({ id: execution, job_name: job, started_at: since })}
      >
        Stop…
      </ActionButton>
    );
  }
  if (state === 'late') {
    // The node isn't the cause if the run had to wait for a server, a pool or an earlier run.
    if (execution !== undefined && code !== 'busy_node' && kind !== 'node')
      return (
        <Link className="button" href={whyPath(job, latest.scheduled_at ?? since)}>
          Why?
        </Link>
      );
    return (
      <Link className="button" href={node === undefined ? '/nodes' : `/nodes?node=${encodeURIComponent(node)}`}>
        {node === undefined ? 'View nodes' : 'View node'}
      </Link>
    );
  }
  if (code === 'no_next_run') {
    return (
      <FormLink job={job} className="button" href={`${jobPath(job)}/edit`}>
        Edit schedule
      </FormLink>
    );
  }
  // The title is only one of the job's errors, and each may need another repair.
  if (count === 1 && latest.spread !== undefined) {
    return (
      <Link className="button" href={jobPath(job)}>
        View errors
      </Link>
    );
  }
  if (kind === 'crontab') {
    return <CrontabsLink>View crontabs</CrontabsLink>;
  }
  // As long as there is no node for the runs, they can't be repeated.
  if (
    state === 'never_runs' ||
    (state === 'missed' && ((code === 'no_node' && cause.lacks_node === true) || isNodeDown))
  ) {
    return (
      <Link className="button" href="/nodes">
        View nodes
      </Link>
    );
  }
  // The job usually finishes within its time limit, so something was different this time. A comparison can show what it
  // was, while a rerun would probably time out, too.
  if (count === 1 && execution !== undefined && usualMs !== null && timeLimitOf(latest) !== null) {
    return (
      <Link className="button" href={`${runPath(job, execution)}/compare`}>
        Compare runs
      </Link>
    );
  }
  return null;
}

function Rerun({ cause, owner, work, renew, onRefusal }: Props) {
  const { job_count: count, running, latest } = cause;
  const [isBusy, setBusy] = useState(false);
  // Without a stored run, as after an import, the page starts the jobs itself.
  const idle = Math.min(count - running, latest.execution ? rerunSteps : listedProblemJobs);
  const hasOnlyOthers = work.total > 0 && work.repeatable === 0;
  // The failed runs are stored, but none is listed, so somebody has dismissed them.
  const isDismissed = work.isCounted !== true && work.total === 0 && Boolean(latest.execution);
  const mayRerun = useAllows(count === 1 ? latest.job : undefined, 'rerun');
  if (count === 1 && mayRerun === undefined) return null;
  if (mayRerun === false || hasOnlyOthers || isDismissed)
    return (
      <Link className="button" href={whyPath(latest.job, latest.scheduled_at)}>
        Why?
      </Link>
    );
  if (idle <= 0)
    return count === 1 ? <ActiveJob job={latest.job} /> : <State state="running" label={`${count} running`} />;
  const start = async (): Promise<void> => {
    setBusy(true);
    onRefusal(await rerunJobs(cause, owner, work).then(() => '', messageOf));
    await renew();
    setBusy(false);
  };
  const click = ({ currentTarget }: MouseEvent<HTMLButtonElement>): void => {
    // The button disappears while the job runs, so its row gets the focus.
    currentTarget.closest<HTMLElement>('[data-row]')?.focus();
    void start();
  };
  return (
    <ActionButton route="POST /v1/reruns" className="button" data-run disabled={isBusy} onClick={click}>
      {labelOf(cause, work, idle)}
    </ActionButton>
  );
}

/** The server also counts a job as running while its run waits, which takes long if its node is down. */
function ActiveJob({ job }: { readonly job: string }) {
  const { answer } = useLiveQuery(
    'GET /v1/executions',
    { job, state: 'waiting', _end: 1 },
    { concerns: (event) => event.job === job || event.topic === 'member', restMs: 2_000, pollMs: 10_000 },
  );
  if (answer === undefined) return null;
  const [run] = answer.body.filter((one) => 'waits_for' in one);
  if (run?.waits_for === 'offline_node') return <State state="waiting" label="Waiting for a node" />;
  return run?.starts_at === undefined ? (
    <State state="running" />
  ) : (
    <State state="waiting" label={`Waits until ${timeOfDay(run.starts_at)}`} />
  );
}

/** The button must not name another number than its dialog. `idle`: the number of jobs that aren't running. */
function labelOf({ state, job_count: count }: Cause, work: ListedWork, idle: number): string {
  const { total, repeatable, jobs, isCounted = false } = work;
  if (!isCounted && total > 1 && total !== idle && repeatable === total) return `Rerun ${countText(total, 'run')}`;
  if (count === 1 && jobs <= 1) return state === 'partially_failed' ? 'Rerun on failed nodes' : 'Rerun';
  // The runs may be those of other jobs than the problem has now.
  return total > 0 && jobs !== idle ? 'Rerun…' : `Rerun ${countText(idle, 'job')}`;
}
