import { useQuery, useQueryClient } from '@tanstack/react-query';
import type { RecentExecution, WaitingExecution } from '../../../dist/api-types.d.ts';
import { messageOf, request } from '../api/client.ts';
import { roughly } from '../format/duration.ts';
import { ActionButton } from './action-button.tsx';
import { Confirm } from './confirm.tsx';
import { Problem } from './dialog-parts.tsx';
import { Icon } from './icon.tsx';
import { createQuestion } from './question.ts';

interface ActiveRun {
  /** ID of the execution or, if it still waits, of the run. */
  readonly id: string;
  readonly job_name: string;
  /** Undefined if the run waits. */
  readonly started_at?: string;
  /** Only if the run has failed, and will be retried. */
  readonly next_attempt?: unknown;
}

interface Asked {
  readonly run: ActiveRun;
  /** Why the server refused to stop the run. Null if it hasn't refused. */
  readonly error: string | null;
}

const { ask, useQuestion } = createQuestion<Asked>();

/** Stops a run if the user confirms it. */
export const askToStop = (run: ActiveRun): void => ask({ run, error: null });

interface StopProps {
  readonly run: RecentExecution;
  readonly className: string;
}

/** Stops a run if the user confirms it. The button is disabled while the run is being stopped. */
export const StopButton = ({ run, className }: StopProps) => (
  <ActionButton
    needs="runner"
    job={run.job_name}
    className={className}
    onClick={() => askToStop(run)}
    disabled={run.stop !== undefined}
  >
    <Icon name="stopped" />
    {run.stop === undefined ? 'Stop…' : 'Stopping'}
  </ActionButton>
);

interface WaitingProps {
  readonly run: Pick<WaitingExecution, 'job_name' | 'run' | 'attempts'>;
  readonly className: string;
}

/** Stops a run that waits, if the user confirms it. The button is left out if no server has launched the run yet. */
export function StopWaiting({ run, className }: WaitingProps) {
  const { job_name: job, run: id, attempts } = run;
  if (id === undefined) return null;
  const stop = (): void => askToStop({ id, job_name: job, next_attempt: attempts });
  return (
    <ActionButton needs="runner" job={job} className={className} onClick={stop}>
      Stop…
    </ActionButton>
  );
}

/** The dialog that `askToStop` opens. It is rendered on all pages. */
export function StopRunDialog() {
  const shown = useQuestion();
  return shown && <Question key={shown.run.id} {...shown} />;
}

function Question({ run, error }: Asked) {
  const { job_name: job, id: execution } = run;
  const client = useQueryClient();
  const { data: followers } = useQuery({
    queryKey: ['followers', job],
    queryFn: ({ signal }) => loadFollowers(job, signal),
    gcTime: 0,
  });
  const stop = async (): Promise<void> => {
    try {
      await request('POST /v1/jobs/{job}/executions/{execution}/stop', { path: { job, execution } });
    } catch (refusal) {
      ask({ run, error: messageOf(refusal) });
    }
    await client.invalidateQueries();
  };
  return (
    <Confirm title={`Stop ${job}?`} label="Stop run" onClose={() => ask(null)} onConfirm={() => void stop()}>
      <p>
        {stateWords(run)} {followers}
      </p>
      {isRunning(run) && <p className="quiet">The process is asked to exit, and is killed if it doesn't.</p>}
      <Problem error={error} />
    </Confirm>
  );
}

const isRunning = ({ started_at: startedAt, next_attempt: next }: ActiveRun): boolean =>
  startedAt !== undefined && next === undefined;

function stateWords(run: ActiveRun): string {
  const { started_at: startedAt = '', next_attempt: next } = run;
  if (isRunning(run)) return `Running for ${roughly(Date.now() - Date.parse(startedAt))}.`;
  return next === undefined
    ? "The run has not started yet, and won't start."
    : "The run has failed, and won't be retried.";
}

/**
 * Maximum number of child jobs that are loaded, to count those that won't start. If there are more, the message doesn't
 * contain their number.
 */
const loadedFollowers = 20;

/** Describes the jobs that won't start if this run is stopped, because they only start after a successful run. */
async function loadFollowers(name: string, signal: AbortSignal): Promise<string> {
  const load = async (job: string) => (await request('GET /v1/jobs/{job}', { path: { job }, signal })).body;
  const names = (await load(name)).dependent_jobs ?? [];
  if (names.length > loadedFollowers) return "Jobs that follow its successful runs won't start.";
  const jobs = await Promise.all(names.map((job) => load(job).catch(() => null)));
  const count = jobs.filter((job) => job !== null && (job.after?.on ?? 'success') === 'success').length;
  if (count === 0) return '';
  return count === 1
    ? "The job that follows it won't start."
    : `The ${count} jobs that directly follow it won't start.`;
}
