import { useState } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Confirm } from '../../components/confirm.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { Progress } from '../../components/progress.tsx';
import { State } from '../../components/state.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText, locale } from '../../format/formats.ts';
import { jobPath, whyPath } from '../../format/job-state.ts';
import { type StateName, shownRunStates } from '../../format/states.ts';
import { minuteWords, timeOfDay } from '../../format/time-of-day.ts';

/** Runs that a user has requested together: a rerun, a backfill, a planned run, or the runs after a pause. */
type Rerun = Operations['GET /v1/reruns']['answer'][number];
type Step = Operations['GET /v1/reruns/{rerun}']['answer']['steps'][number];

/** Returns all reruns, newest first. */
export const useReruns = () =>
  useLiveQuery(
    'GET /v1/reruns',
    { kind: 'all' },
    { concerns: ({ topic }) => topic === 'execution' || topic === 'launch' },
  );

export const isUnfinished = ({ ended_at: endedAt }: Rerun): boolean => endedAt === null;

/** Shows the progress of unfinished reruns. */
export function ActiveReruns() {
  const { answer, renew } = useReruns();
  const reruns = (answer?.body ?? []).filter(isUnfinished);
  return <RerunList id="active-reruns" title="Reruns in progress" reruns={reruns} renew={renew} />;
}

interface ListProps {
  readonly id: string;
  readonly title: string;
  readonly reruns: readonly Rerun[];
  readonly renew: () => void;
}

/** Renders nothing if there are no reruns. */
export const RerunList = ({ id, title, reruns, renew }: ListProps) =>
  reruns.length > 0 && (
    <section className="panel" aria-labelledby={id}>
      <div className="section-head">
        <h2 id={id}>{title}</h2>
        <span className="quiet">{reruns.length.toLocaleString(locale)}</span>
      </div>
      <ul>
        {reruns.map((rerun) => (
          <Item key={rerun.id} rerun={rerun} renew={renew} />
        ))}
      </ul>
    </section>
  );

function Item({ rerun, renew }: { readonly rerun: Rerun; readonly renew: () => void }) {
  const { id, state, total, waiting, running, failed, cancelled, started_by: by, started_at: startedAt } = rerun;
  const { attempt, error, isBusy } = useAttempt();
  const [isAsking, setAsking] = useState(false);
  const title = titleOf(rerun);
  const ended = total - waiting - running;
  const facts = [
    isUnfinished(rerun)
      ? `${ended.toLocaleString(locale)} of ${countText(total, 'run')} finished`
      : countText(total, 'run'),
    failed === 0 ? '' : `${failed.toLocaleString(locale)} failed`,
    cancelled === 0 ? '' : `${cancelled.toLocaleString(locale)} cancelled`,
  ].filter((fact) => fact !== '');
  const summary = [facts.join(', '), minuteWords(startedAt), by === 'local' ? '' : by].filter((part) => part !== '');
  const stop = (): void =>
    attempt(() => request('DELETE /v1/reruns/{rerun}', { path: { rerun: String(id) } }).finally(renew));
  return (
    <li className="problem" data-row>
      <State state={stateOf(rerun)} iconOnly />
      <div>
        <h3>{title}</h3>
        {total - waiting - rerun.succeeded === 0 ? (
          <p>{summary.join(' · ')}</p>
        ) : (
          <Steps id={id} summary={summary.join(' · ')} />
        )}
        {isUnfinished(rerun) && (
          <Progress share={ended / total} label={`${ended} of ${total} finished`} isFull={false} />
        )}
        <Problem error={error} />
      </div>
      {isUnfinished(rerun) && (
        <div className="do">
          {state === 'stopping' ? (
            <span className="quiet">Stopping</span>
          ) : (
            <ActionButton needs="runner" className="button low" disabled={isBusy} onClick={() => setAsking(true)}>
              Stop…<span className="only-reader">: {title}</span>
            </ActionButton>
          )}
        </div>
      )}
      {isAsking && (
        <Confirm title="Cancel waiting runs?" label="Cancel runs" onConfirm={stop} onClose={() => setAsking(false)}>
          <p>
            {title}: {ended.toLocaleString(locale)} of {countText(total, 'run')} finished. Active runs continue, and the
            others won't start.
          </p>
        </Confirm>
      )}
    </li>
  );
}

function titleOf({ kind, first_job: first, total }: Rerun): string {
  const jobs = total === 1 ? first : `${first} and ${(total - 1).toLocaleString(locale)} more`;
  if (kind === 'backfill') return `Backfill of ${first}`;
  if (kind === 'plan') return `Planned run of ${first}`;
  if (kind === 'failed_nodes') return `Rerun of ${first} on failed nodes`;
  return kind === 'pause' ? `After a pause: ${jobs}` : `Rerun of ${jobs}`;
}

function stateOf(rerun: Rerun): StateName {
  if (isUnfinished(rerun)) return 'running';
  if (rerun.failed > 0) return 'failed';
  return rerun.cancelled > 0 ? 'stopped' : 'succeeded';
}

/** The steps of a rerun that are running, have failed or were cancelled. They are loaded when the user opens the list. */
function Steps({ id, summary }: { readonly id: number; readonly summary: string }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        {summary}
        <Icon name="right" />
      </summary>
      {isOpen && <LoadedSteps id={id} />}
    </details>
  );
}

function LoadedSteps({ id }: { readonly id: number }) {
  const { answer, error } = useLiveQuery(
    'GET /v1/reruns/{rerun}',
    {},
    {
      path: { rerun: String(id) },
      concerns: ({ topic }) => topic === 'execution' || topic === 'launch',
    },
  );
  const steps = (answer?.body.steps ?? []).filter(({ state }) => state !== 'waiting' && state !== 'succeeded');
  if (answer === undefined && error !== null) return <p role="alert">{error.message}</p>;
  return (
    <ul className="problem-jobs">
      {steps.map((step) => (
        <StepItem key={`${step.job} ${step.scheduled_at}`} step={step} />
      ))}
    </ul>
  );
}

const StepItem = ({ step: { job, scheduled_at: at, state, reason } }: { readonly step: Step }) => (
  <li>
    <Link className="one-line" href={jobPath(job)}>
      {job}
    </Link>
    {state === 'cancelled' ? (
      <span className="quiet one-line" title={reason}>
        Cancelled: {reason}
      </span>
    ) : (
      <State state={shownRunStates[state]} />
    )}
    <span className="quiet">{timeOfDay(at)}</span>
    <Link className="link" href={whyPath(job, at)}>
      Why?<span className="only-reader">: {job}</span>
    </Link>
  </li>
);
