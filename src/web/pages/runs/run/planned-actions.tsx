import { useState } from 'react';
import { request } from '../../../api/client.ts';
import { allows, type WithActions } from '../../../api/offers.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Confirm } from '../../../components/confirm.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { IfStillOffered } from '../../../components/key-offer.tsx';
import { RetryNow } from '../../../components/retry-now.tsx';
import { askToStop } from '../../../components/stop-run.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { DismissButton } from '../../reruns/dismiss.tsx';
import { RerunButton } from '../../reruns/not-done.tsx';
import type { Planned } from './use-planned-run.ts';

interface Props extends Planned {
  /** Whether the page already has a button that stops the run. */
  readonly hasStop: boolean;
}

/** The actions that apply to the phase of a planned run. Each of them only affects this key. */
export function PlannedActions({ plan, work, renew, hasStop }: Props) {
  const { job, id: key, phase } = plan;
  const { run, not_repeated: listed } = work;
  const nextAttempt = phase === 'retrying' || undefined;
  return (
    <>
      <RetryNow of={work} job={job} runKey={key} className="button main" />
      {listed !== undefined && allows(work, 'rerun') && (
        <RerunButton asked={{ runs: [listed] }} className="button main">
          <Icon name="run" />
          Rerun
        </RerunButton>
      )}
      {listed !== undefined && allows(work, 'dismiss') && (
        <DismissButton asked={{ runs: [listed] }} count={1} className="button" />
      )}
      <CancelPlan of={work} plan={plan} renew={renew} className="button" />
      {!hasStop && run !== undefined && (
        <ActionButton
          of={work}
          action="stop"
          className="button danger"
          onClick={() => askToStop({ id: run, run, job_name: job, key, next_attempt: nextAttempt })}
        >
          <Icon name="stopped" />
          Stop…
        </ActionButton>
      )}
    </>
  );
}

interface CancelProps extends Pick<Planned, 'plan' | 'renew'> {
  readonly of: WithActions<string>;
  readonly className: string;
}

export function CancelPlan({ of, plan: { job, id: key }, renew, className }: CancelProps) {
  const [isAsking, setAsking] = useState(false);
  const { attempt, error, isBusy } = useAttempt();
  const cancel = () => request('DELETE /v1/jobs/{job}/planned-runs/{run}', { path: { job, run: key } }).finally(renew);
  return (
    <>
      <ActionButton of={of} action="cancel" className={className} disabled={isBusy} onClick={() => setAsking(true)}>
        Cancel…<span className="only-reader">: {key}</span>
      </ActionButton>
      <Problem error={error} />
      {isAsking && (
        <Confirm
          title="Cancel this planned run?"
          label="Cancel run"
          closeLabel="Keep it"
          onConfirm={() => attempt(cancel)}
          onClose={() => setAsking(false)}
        >
          <IfStillOffered job={job} runKey={key} action="cancel">
            The run of {job} with the key <b>{key}</b> gets no further attempt, and won't be listed as not done.
          </IfStillOffered>
        </Confirm>
      )}
    </>
  );
}
