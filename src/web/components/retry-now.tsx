import { useQueryClient } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { request } from '../api/client.ts';
import { ActionButton } from './action-button.tsx';
import { Confirm } from './confirm.tsx';
import { Problem } from './dialog-parts.tsx';
import { useAttempt } from './use-attempt.ts';

interface Props {
  readonly job: string;
  /** Undefined for all planned runs of the job. */
  readonly runKey?: string;
  readonly className: string;
  /** Tells the user which runs are retried. */
  readonly children: ReactNode;
}

/** Starts the retries of planned runs without waiting for their times, if the user confirms it. */
export function RetryNow({ job, runKey: key, className, children }: Props) {
  const [isAsking, setAsking] = useState(false);
  const { attempt, error, isBusy } = useAttempt();
  const queries = useQueryClient();
  const retry = () =>
    request('POST /v1/jobs/{job}/planned-retries', { path: { job }, body: key === undefined ? {} : { key } }).finally(
      () => queries.invalidateQueries(),
    );
  return (
    <>
      <ActionButton job={job} action="plan" className={className} disabled={isBusy} onClick={() => setAsking(true)}>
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
          <p>{children}</p>
        </Confirm>
      )}
    </>
  );
}
