import { type MouseEvent, useState } from 'react';
import { Link } from 'wouter';
import type { Solution } from '../../../../dist/api-types.d.ts';
import { messageOf } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { State } from '../../components/state.tsx';
import { askToStop } from '../../components/stop-run.tsx';
import { countText } from '../../format/formats.ts';
import { jobPath, runPath, whyPath } from '../../format/job-state.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { type Asked, failedNodesDialog, rerunOrAsk } from '../reruns/start.ts';
import type { Cause } from './words.ts';

type Action = Solution['actions'][number];

interface Props {
  readonly solution: Solution;
  readonly action: Action;
  /** Undefined if no job has the problem any more. */
  readonly cause: Cause | undefined;
  /** The request for all runs that are not done. */
  readonly all: Asked;
  /** The number of these runs, unless the page already shows it beside the button. */
  readonly total?: number;
  /** Tells screen readers which job is meant, if its row has no problem. */
  readonly job?: string;
  readonly renew: () => Promise<void>;
  readonly onRefusal: (message: string) => void;
}

/** Shows one of the actions that the server offers for a problem. */
export function SolutionButton(props: Props) {
  const { solution, action, cause } = props;
  if (action === 'rerun') return <Rerun {...props} />;
  if (cause === undefined) return null;
  const { job, execution = '', since = '' } = cause.latest;
  switch (action) {
    case 'rerun_failed_nodes':
      return (
        <ActionButton
          of={solution}
          action={action}
          className="button"
          data-run
          onClick={() => failedNodesDialog.ask({ job })}
        >
          Rerun on failed nodes
        </ActionButton>
      );
    case 'stop':
      return (
        <ActionButton
          of={solution}
          action={action}
          className="button danger"
          onClick={() => askToStop({ id: execution, job_name: job, started_at: since })}
        >
          Stop…
        </ActionButton>
      );
    case 'wait':
      return cause.job_count === 1 ? (
        <ActiveJob job={job} />
      ) : (
        <State state="running" label={`${cause.running} running`} />
      );
    default: {
      const [label, path] = linksOf(cause)[action];
      return (
        <Link className="button" href={path}>
          {label}
        </Link>
      );
    }
  }
}

function linksOf({ state, latest: { job, node, execution = '', since, scheduled_at: dueAt } }: Cause) {
  const allNodes = ['View nodes', '/nodes'] as const;
  return {
    why: ['Why?', whyPath(job, state === 'late' ? (dueAt ?? since) : dueAt)],
    compare: ['Compare runs', `${runPath(job, execution)}/compare`],
    edit_schedule: ['Edit schedule', `${jobPath(job)}/edit`],
    view_errors: ['View errors', jobPath(job)],
    view_crontabs: ['View crontabs', '/crontabs'],
    view_nodes: allNodes,
    view_node: node === undefined ? allNodes : ['View node', `/nodes?node=${encodeURIComponent(node)}`],
  } as const;
}

function Rerun({ solution, cause, all, total, job, renew, onRefusal }: Props) {
  const [isBusy, setBusy] = useState(false);
  const start = async (): Promise<void> => {
    setBusy(true);
    const asked = solution.runs === undefined ? all : { runs: solution.runs };
    onRefusal(await rerunOrAsk(asked).then(() => '', messageOf));
    await renew();
    setBusy(false);
  };
  const click = ({ currentTarget }: MouseEvent<HTMLButtonElement>): void => {
    // The button disappears while the job runs, so its row gets the focus.
    currentTarget.closest<HTMLElement>('[data-row]')?.focus();
    void start();
  };
  return (
    <ActionButton of={solution} action="rerun" className="button" data-run disabled={isBusy} onClick={click}>
      {labelOf(solution, total)}
      {cause === undefined && job !== undefined && <span className="only-reader">: {job}</span>}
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

/** The button must not name another number than its dialog. */
function labelOf({ job_count: jobs, run_count: runs }: Solution, total: number | undefined): string {
  if (runs !== undefined && total !== undefined && total !== jobs) return `Rerun ${countText(total, 'run')}`;
  if (jobs === undefined) return 'Rerun…';
  return jobs === 1 ? 'Rerun' : `Rerun ${countText(jobs, 'job')}`;
}
