import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import type { Operations, RecentExecution, WaitingExecution } from '../../../dist/api-types.d.ts';
import { codeOf, messageOf, request } from '../api/client.ts';
import { usePlan } from '../api/plans.ts';
import { roughly } from '../format/duration.ts';
import { countText } from '../format/formats.ts';
import { ActionButton } from './action-button.tsx';
import { Confirm, Consequences } from './confirm.tsx';
import { Problem } from './dialog-parts.tsx';
import { Icon } from './icon.tsx';
import { createQuestion } from './question.ts';

interface ActiveRun {
  /** ID of the attempt or, if it still waits, of the run. */
  readonly id: string;
  /** ID of the run, if the caller knows it. */
  readonly run?: string;
  readonly job_name: string;
  /** Only for a planned run. */
  readonly key?: string | undefined;
  /** Undefined if the run waits. */
  readonly started_at?: string;
  /** Only if the run has failed, and will be retried. */
  readonly next_attempt?: unknown;
  /** Only if the work runs elsewhere. */
  readonly awaits_until?: string;
}

type StopRoute = Operations['POST /v1/jobs/{job}/stop'];

type Asked = {
  readonly job: string;
  /** Why the server has refused the stop. */
  readonly error?: string;
} & (
  | { readonly type: 'run'; readonly run: ActiveRun }
  | { readonly type: 'job' }
  /** After a stop, the job still has work. */
  | { readonly type: 'rest'; readonly remaining: StopRoute['answer']['remaining'] }
);
type AskedFor<Type> = Extract<Asked, { readonly type: Type }>;

const { ask, useQuestion } = createQuestion<Asked>();
const close = (): void => ask(null);

/** Stops a run, with its other nodes and its retries, if the user confirms it. */
export const askToStop = (run: ActiveRun): void => ask({ type: 'run', job: run.job_name, run });

/** Stops a job on all of its nodes if the user confirms it. */
export const askToStopJob = (job: string): void => ask({ type: 'job', job });

interface StopProps {
  readonly run: RecentExecution;
  readonly className: string;
}

/** Stops a run if the user confirms it. While the run is being stopped, a disabled button says so. */
export const StopButton = ({ run, className }: StopProps) =>
  isBeingStopped(run) ? (
    <button className={className} type="button" disabled>
      <Icon name="stopped" />
      Stopping
    </button>
  ) : (
    <ActionButton of={run} action="stop" className={className} onClick={() => askToStop(run)}>
      <Icon name="stopped" />
      Stop…
    </ActionButton>
  );

const isBeingStopped = ({ stop, state, running_at: runningAt }: RecentExecution): boolean =>
  stop !== undefined && (state === 'running' || runningAt !== undefined);

interface WaitingProps {
  readonly run: WaitingExecution;
  readonly className: string;
}

/** Stops a run that waits, if the user confirms it. */
export function StopWaiting({ run, className }: WaitingProps) {
  const { job_name: job, run: id = '', attempts, key } = run;
  const stop = (): void => askToStop({ id, run: id, job_name: job, key, next_attempt: attempts });
  return (
    <ActionButton of={run} action="stop" className={className} onClick={stop}>
      Stop…
    </ActionButton>
  );
}

/** The dialog that `askToStop` opens. It is rendered on all pages. */
export function StopRunDialog() {
  const asked = useQuestion();
  if (asked === null) return null;
  if (asked.type === 'run') return <RunQuestion key={asked.run.id} {...asked} />;
  return asked.type === 'job' ? <JobQuestion {...asked} /> : <RestQuestion {...asked} />;
}

/** Returns a function that sends a stop. If the server refuses it, the question is shown again with the reason. */
function useConfirmation(asked: Asked, stop: () => Promise<unknown>): () => void {
  const client = useQueryClient();
  return () =>
    void stop()
      .catch((refusal: unknown) => ask({ ...asked, error: messageOf(refusal) }))
      .then(() => client.invalidateQueries());
}

async function stopJob(job: string, body: NonNullable<StopRoute['body']>): Promise<void> {
  const { found, remaining } = (await request('POST /v1/jobs/{job}/stop', { path: { job }, body })).body;
  if (!found) throw new Error('The run has already ended.');
  if (remaining.running + remaining.waiting > 0) ask({ type: 'rest', job, remaining });
}

async function loadRunId({ job_name: job, id: execution, run }: ActiveRun): Promise<string> {
  if (run !== undefined) return run;
  const path = { job, execution };
  const { body } = await request('GET /v1/jobs/{job}/executions/{execution}', { path, query: { run: true } });
  return body.run ?? execution;
}

/** Whether the run of a running attempt also runs on other nodes, or waits for them. */
async function hasOtherNodes(attempt: ActiveRun): Promise<boolean> {
  const { body } = await request('GET /v1/runs/{run}', { path: { run: await loadRunId(attempt) } });
  return body.attempts.filter(({ state }) => state === 'running' || state === 'waiting').length > 1;
}

function RunQuestion(asked: AskedFor<'run'>) {
  const { job, run, error = null } = asked;
  const [isOnlyAttempt, setOnlyAttempt] = useState(false);
  const effects = usePlan(['stop', job, run.id], async (signal) => ({
    followers: await loadFollowers(job, signal),
    isShared: isRunning(run) && (await hasOtherNodes(run)),
  }));
  const isShared = effects.plan?.isShared === true;
  const confirm = useConfirmation(asked, async () =>
    isOnlyAttempt
      ? request('POST /v1/jobs/{job}/executions/{execution}/stop', { path: { job, execution: run.id } })
      : stopJob(job, { run: await loadRunId(run) }),
  );
  return (
    <Confirm
      title={`Stop ${job}?`}
      label={isOnlyAttempt ? 'Stop attempt' : 'Stop run'}
      onClose={close}
      onConfirm={confirm}
    >
      {run.key !== undefined && (
        <p>
          The run with the key <b>{run.key}</b>.
        </p>
      )}
      <Consequences of={effects}>
        {({ followers }) => (
          <p>
            {stateWords(run)} {isShared && `The run ${isOnlyAttempt ? 'continues' : 'also ends'} on its other nodes.`}{' '}
            {followers}
          </p>
        )}
      </Consequences>
      {isShared && (
        <label className="choice">
          <input type="checkbox" checked={isOnlyAttempt} onChange={({ target }) => setOnlyAttempt(target.checked)} />
          Only stop it on this node
        </label>
      )}
      {isRunning(run) && <p className="quiet">{run.awaits_until === undefined ? PROCESS_ENDS : CONTINUES_ELSEWHERE}</p>}
      <Problem error={error} />
    </Confirm>
  );
}

const PROCESS_ENDS = "The process is asked to exit, and is killed if it doesn't.";
const CONTINUES_ELSEWHERE = 'The work runs elsewhere, and may continue. Carillon only stops waiting for its result.';

function JobQuestion(asked: AskedFor<'job'>) {
  const { job, error = null } = asked;
  const effects = usePlan(['followers', job], (signal) => loadFollowers(job, signal));
  const confirm = useConfirmation(asked, () => stopJob(job, { all: true }));
  return (
    <Confirm title={`Stop ${job}?`} label="Stop on all nodes" onClose={close} onConfirm={confirm}>
      <Consequences of={effects}>
        {(followers) => <p>Running attempts end, and the nodes that still wait won't start. {followers}</p>}
      </Consequences>
      <Problem error={error} />
    </Confirm>
  );
}

function RestQuestion(asked: AskedFor<'rest'>) {
  const { job, remaining, error = null } = asked;
  const confirm = useConfirmation(asked, () => stopJob(job, { all: true, waiting: true }));
  return (
    <Confirm
      title={`Stopped, but ${job} has more runs`}
      label="Stop these too"
      closeLabel="Let them run"
      onClose={close}
      onConfirm={confirm}
    >
      {remaining.running > 0 && <p>Still running: {countText(remaining.running, 'attempt')}.</p>}
      {remaining.waiting > 0 && <p>Will still start: {countText(remaining.waiting, 'waiting run')}.</p>}
      <p className="quiet">
        The schedule continues, and runs that are planned for later stay. To hold them, pause the job.
      </p>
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

async function loadFollowers(job: string, signal: AbortSignal): Promise<string> {
  // The runs of a deleted job can still be stopped.
  const answer = await request('GET /v1/jobs/{job}', { path: { job }, signal }).catch((error) =>
    codeOf(error) === 'job_not_found' ? null : Promise.reject(error),
  );
  return answer?.body.dependent_jobs?.length ? "Jobs that follow its success won't start." : '';
}
