import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { request } from '../../api/client.ts';
import { usePlan } from '../../api/plans.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Confirm, Consequences } from '../../components/confirm.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import type { Asked } from './start.ts';
import { dismissalOf } from './start.ts';

const listedRuns = 10;

interface Props {
  readonly asked: Asked;
  /** The number of runs that the user sees. If more are selected by now, the server refuses the request. */
  readonly count: number;
}

interface ButtonProps extends Props {
  readonly className: string;
  /** Tells several of these buttons apart, for screen readers. */
  readonly about?: string;
}

export function DismissButton({ asked, count, className, about }: ButtonProps) {
  const { ask, isBusy, dialog } = useDismissal({ asked, count });
  return (
    <>
      <ActionButton route="POST /v1/not-repeated-runs/dismiss" className={className} disabled={isBusy} onClick={ask}>
        Dismiss{about !== undefined && <span className="only-reader">: {about}</span>}
      </ActionButton>
      {dialog}
    </>
  );
}

/** The caller renders `dialog`, which has the question or the server's refusal, outside of any menu. */
export function useDismissal(props: Props) {
  const [isAsking, setAsking] = useState(false);
  const { attempt, error, isBusy } = useAttempt();
  const dialog = (
    <>
      <Problem error={error} />
      {isAsking && <Question {...props} attempt={attempt} onClose={() => setAsking(false)} />}
    </>
  );
  return { ask: () => setAsking(true), isBusy, dialog };
}

interface QuestionProps extends Props, Pick<ReturnType<typeof useAttempt>, 'attempt'> {
  readonly onClose: () => void;
}

function Question({ asked, count, attempt, onClose }: QuestionProps) {
  const [withBlocked, setWithBlocked] = useState(false);
  const queries = useQueryClient();
  const body = { ...dismissalOf(asked), expected: count, ...(withBlocked && { with_blocked: true }) };
  const preview = usePlan(
    ['dismissal', body],
    async () => (await request('POST /v1/not-repeated-runs/dismiss', { body: { ...body, dry_run: true } })).body,
  );
  const runs = countText(preview.plan?.runs ?? count, 'run');
  const only = 'runs' in asked && asked.runs.length === 1 ? asked.runs[0] : undefined;
  const dismiss = () =>
    request('POST /v1/not-repeated-runs/dismiss', { body }).finally(() => queries.invalidateQueries());
  return (
    <Confirm title={`Dismiss ${runs}?`} label={`Dismiss ${runs}`} onConfirm={() => attempt(dismiss)} onClose={onClose}>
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
      <Consequences of={preview}>
        {({ blocked }) =>
          withBlocked &&
          blocked !== undefined && (
            <ul aria-label="Blocked runs">
              {blocked.runs.slice(0, listedRuns).map(({ job, id, scheduled_at: at }) => (
                <li key={`${job} ${at} ${id}`}>
                  {job}, {timeOfDay(at)}
                </li>
              ))}
              {blocked.total > listedRuns && <li>and {countText(blocked.total - listedRuns, 'more run')}</li>}
            </ul>
          )
        }
      </Consequences>
    </Confirm>
  );
}
