import { useState } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { allows } from '../../api/offers.ts';
import { usePlan } from '../../api/plans.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Confirm, Consequences } from '../../components/confirm.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { State } from '../../components/state.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { remainingWords } from '../../format/duration.ts';
import { countText, locale } from '../../format/formats.ts';
import { explanationPath, jobPath } from '../../format/job-state.ts';
import { withKey } from '../../format/planned-run.ts';
import { shownRunStates } from '../../format/states.ts';
import { timeOfDay } from '../../format/time-of-day.ts';

/** Runs that a user has requested together: a rerun, a backfill, a planned run, or the runs after a pause. */
type Rerun = Operations['GET /v1/reruns']['answer'][number];
type Step = Operations['GET /v1/reruns/{rerun}']['answer']['steps'][number];

export const useRerun = (id: number, steps: 'notable' | 'none' = 'none') =>
  useLiveQuery(
    'GET /v1/reruns/{rerun}',
    { steps },
    { path: { rerun: String(id) }, concerns: ({ topic }) => topic === 'execution' || topic === 'launch' },
  );

interface Props {
  readonly rerun: Rerun;
  readonly title: string;
  readonly renew: () => void;
}

/** Shows how many runs have finished and, on request, those that are running, have failed or were cancelled. */
export function RerunProgress({ rerun }: Pick<Props, 'rerun'>) {
  const { id, total, waiting, running, succeeded, failed, cancelled, ended_at: endedAt } = rerun;
  const [isOpen, setOpen] = useState(false);
  const ended = total - waiting - running - cancelled;
  const facts = [
    endedAt === null
      ? `${ended.toLocaleString(locale)} of ${countText(total, 'run')} finished`
      : countText(total, 'run'),
    ...(endedAt === null || succeeded === 0 ? [] : [`${succeeded.toLocaleString(locale)} succeeded`]),
    ...(failed === 0 ? [] : [`${failed.toLocaleString(locale)} failed`]),
    ...(cancelled === 0 ? [] : [`${cancelled.toLocaleString(locale)} cancelled`]),
    ...(rerun.waits_until === undefined ? [] : [`waits until ${timeOfDay(rerun.waits_until)}`]),
    ...(rerun.remaining_ms === undefined ? [] : [remainingWords(rerun.remaining_ms)]),
  ].join(', ');
  if (total === waiting + succeeded) return <p className="quiet">{facts}</p>;
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        {facts}
        <Icon name="right" />
      </summary>
      {isOpen && <Steps id={id} />}
    </details>
  );
}

export function StopRerun({ rerun, title, renew }: Props) {
  const { id, state } = rerun;
  const { attempt, error, isBusy } = useAttempt();
  const [isAsking, setAsking] = useState(false);
  const stop = (): void =>
    attempt(() => request('DELETE /v1/reruns/{rerun}', { path: { rerun: String(id) } }).finally(renew));
  if (state === 'stopping') return <span className="quiet">Stopping</span>;
  return (
    <>
      <Problem error={error} />
      <ActionButton of={rerun} action="stop" className="button" disabled={isBusy} onClick={() => setAsking(true)}>
        Stop…<span className="only-reader">: {title}</span>
      </ActionButton>
      {isAsking && (
        <Confirm
          title="Cancel waiting runs?"
          label="Cancel runs"
          closeLabel="Keep them"
          onConfirm={stop}
          onClose={() => setAsking(false)}
        >
          <WaitingRuns id={id} title={title} />
        </Confirm>
      )}
    </>
  );
}

function WaitingRuns({ id, title }: { readonly id: number; readonly title: string }) {
  const rerun = usePlan(['waiting runs', id], async (signal) => {
    const path = { rerun: String(id) };
    return (await request('GET /v1/reruns/{rerun}', { path, query: { steps: 'none' }, signal })).body;
  });
  return (
    <Consequences of={rerun} isRefusal={(plan) => !allows(plan, 'stop')}>
      {({ state, waiting }) => (
        <p>
          {title}:{' '}
          {state === 'running'
            ? `active runs continue, and ${countText(waiting, 'waiting run')} won't start.`
            : 'no run waits any more.'}
        </p>
      )}
    </Consequences>
  );
}

function Steps({ id }: { readonly id: number }) {
  const { answer, error } = useRerun(id, 'notable');
  const { steps = [], running = 0, failed = 0, cancelled = 0 } = answer?.body ?? {};
  const more = running + failed + cancelled - steps.length;
  if (answer === undefined && error !== null) return <p role="alert">{error.message}</p>;
  return (
    <ul className="problem-jobs">
      {steps.map((step) => (
        <StepItem key={`${step.job} ${step.scheduled_at} ${step.key}`} step={step} />
      ))}
      {more > 0 && <li className="quiet">and {more.toLocaleString(locale)} more</li>}
    </ul>
  );
}

const StepItem = ({
  step: { job, scheduled_at: at, state, explanation, key, starts_at: start, waits_for: wait },
}: {
  readonly step: Step;
}) => (
  <li>
    <Link className="one-line" href={jobPath(job)}>
      {job}
    </Link>
    {state === 'cancelled' ? (
      <span className="quiet one-line" title={explanation}>
        Cancelled: {explanation}
      </span>
    ) : (
      <State
        {...(start === undefined
          ? { state: wait === undefined ? shownRunStates[state] : 'waiting' }
          : { state: 'waiting', label: `Waits until ${timeOfDay(start)}` })}
      />
    )}
    <span className="quiet one-line">{withKey({ key }, timeOfDay(at))}</span>
    <Link className="link" href={explanationPath(job, at, key)}>
      Why?<span className="only-reader">: {[job, key].filter(Boolean).join(', ')}</span>
    </Link>
  </li>
);
