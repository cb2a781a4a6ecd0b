import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { request } from '../../api/client.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Confirm } from '../../components/confirm.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { type Asked, dismissalOf } from './start.ts';

const listedRuns = 10;

interface Props {
  readonly asked: Asked;
  /** The number of runs that the user sees. If more are selected by now, the server refuses the request. */
  readonly count: number;
}

interface ButtonProps extends Props {
  /** The job, if there is only one. */
  readonly job?: string | undefined;
  readonly className: string;
  /** Tells several of these buttons apart, for screen readers. */
  readonly about?: string;
}

export function DismissButton({ asked, count, job, className, about }: ButtonProps) {
  const { ask, isBusy, dialog } = useDismissal({ asked, count });
  return (
    <>
      <ActionButton
        needs="operator"
        className={className}
        disabled={isBusy}
        onClick={ask}
        {...(job !== undefined && { job })}
      >
        Dismiss{about !== undefined && <span className="only-reader">: {about}</span>}
      </ActionButton>
      {dialog}
    </>
  );
}

/** The caller renders `dialog`, which has the question or the server's refusal, outside of any menu. */
export function useDismissal({ asked, count }: Props) {
  const [isAsking, setAsking] = useState(false);
  const { attempt, error, isBusy } = useAttempt();
  const [withBlocked, setWithBlocked] = useState(false);
  const queries = useQueryClient();
  const body = { ...dismissalOf(asked), expected: count, ...(withBlocked && { with_blocked: true }) };
  const { data: preview } = useQuery({
    queryKey: ['dismissal preview', body],
    queryFn: () => request('POST /v1/not-repeated-runs/dismiss', { body: { ...body, dry_run: true } }),
    enabled: isAsking && withBlocked,
    gcTime: 0,
    retry: false,
  });
  const { total: blocked = 0, runs: blockedRuns = [] } = preview?.body.blocked ?? {};
  const runs = countText(count + blocked, 'run');
  const only = 'runs' in asked && asked.runs.length === 1 ? asked.runs[0] : undefined;
  const dismiss = async (): Promise<void> => {
    await request('POST /v1/not-repeated-runs/dismiss', { body }).finally(() => queries.invalidateQueries());
  };
  const dialog = (
    <>
      <Problem error={error} />
      {isAsking && (
        <Confirm
          title={`Dismiss ${runs}?`}
          label={`Dismiss ${runs}`}
          onConfirm={() => attempt(dismiss)}
          onClose={() => setAsking(false)}
        >
          {only?.key !== undefined && (
            <p>
              The run of {only.job} with the key <b>{only.key}</b>.
            </p>
          )}
          <p>This work will not be done. It is no longer listed, and reruns leave it out.</p>
          <label className="dialog-option">
            <input
              className="pick"
              type="checkbox"
              checked={withBlocked}
              onChange={({ target }) => setWithBlocked(target.checked)}
            />
            Include the runs of other jobs that this work blocks
          </label>
          {blocked > 0 && (
            <ul aria-label="Blocked runs">
              {blockedRuns.slice(0, listedRuns).map(({ job: child, id, scheduled_at: at }) => (
                <li key={`${child} ${at} ${id}`}>
                  {child}, {timeOfDay(at)}
                </li>
              ))}
              {blocked > listedRuns && <li>and {countText(blocked - listedRuns, 'more run')}</li>}
            </ul>
          )}
        </Confirm>
      )}
    </>
  );
  return { ask: () => setAsking(true), isBusy, dialog };
}
