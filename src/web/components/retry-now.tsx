import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { request } from '../api/client.ts';
import { allows, type WithActions } from '../api/offers.ts';
import { usePlan } from '../api/plans.ts';
import { countText } from '../format/formats.ts';
import { ActionButton } from './action-button.tsx';
import { Confirm, Consequences } from './confirm.tsx';
import { Problem } from './dialog-parts.tsx';
import { IfStillOffered } from './key-offer.tsx';
import { useAttempt } from './use-attempt.ts';

interface Props {
  /** The work of the key, or the counts of the job's planned runs. */
  readonly of: WithActions<string>;
  readonly job: string;
  /** Undefined for all planned runs of the job. */
  readonly runKey?: string;
  readonly className: string;
}

/** Starts the retries of planned runs without waiting for their times, if the user confirms it. */
export function RetryNow({ of, job, runKey: key, className }: Props) {
  const [isAsking, setAsking] = useState(false);
  const { attempt, error, isBusy } = useAttempt();
  const queries = useQueryClient();
  const retry = () =>
    request('POST /v1/jobs/{job}/planned-retries', { path: { job }, body: key === undefined ? {} : { key } }).finally(
      () => queries.invalidateQueries(),
    );
  return (
    <>
      <ActionButton of={of} action="retry" className={className} disabled={isBusy} onClick={() => setAsking(true)}>
        Retry now
      </ActionButton>
      <Problem error={error} />
      {isAsking && (
        <Confirm
          title="Retry now?"
          label="Retry now"
          isHarmless
          onConfirm={() => attempt(retry)}
          onClose={() => setAsking(false)}
        >
          {key === undefined ? (
            <WaitingRetries job={job} />
          ) : (
            <IfStillOffered job={job} runKey={key} action="retry">
              The next attempt of the run with the key <b>{key}</b> starts now.
            </IfStillOffered>
          )}
        </Confirm>
      )}
    </>
  );
}

function WaitingRetries({ job }: { readonly job: string }) {
  const counts = usePlan(
    ['planned counts', job],
    async (signal) => (await request('GET /v1/jobs/{job}/planned-counts', { path: { job }, signal })).body,
  );
  return (
    <Consequences of={counts} isRefusal={(plan) => !allows(plan, 'retry')}>
      {({ retrying }) => (
        <p>
          {countText(retrying, 'run waits', 'runs wait')} for a retry. This starts the next attempt of each planned run
          of {job} that waits, whatever its key is.
        </p>
      )}
    </Consequences>
  );
}
