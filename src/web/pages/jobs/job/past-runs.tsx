import { useState } from 'react';
import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { useRefusal } from '../../../api/session.ts';
import { Notice } from '../../../components/notice.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';

/** Shows the progress of the job's backfill. */
export function PastRuns({ name }: { readonly name: string }) {
  const path = { job: name };
  const { answer, renew } = useLiveQuery(
    'GET /v1/jobs/{job}/backfill',
    {},
    { path, concerns: ({ job }) => job === name },
  );
  const mayStop = useRefusal('runner', name) === null;
  const underWay = answer?.body.under_way ?? null;
  // A separate component forgets the cancellation when the backfill ends, so that it isn't shown for the next one.
  return underWay && <Progress name={name} underWay={underWay} mayStop={mayStop} renew={renew} />;
}

interface Props {
  readonly name: string;
  readonly underWay: { readonly total: number; readonly left: number; readonly running: number };
  readonly mayStop: boolean;
  readonly renew: () => void;
}

function Progress({ name, underWay: { total, left, running }, mayStop, renew }: Props) {
  const { attempt, error } = useAttempt();
  const [isCancelled, setCancelled] = useState(false);
  const stop = (): void =>
    attempt(() =>
      request('DELETE /v1/jobs/{job}/backfill', { path: { job: name } })
        .then(() => setCancelled(true))
        .finally(renew),
    );
  const finished = total - left - running;
  if (isCancelled && left === 0) {
    return (
      <Notice title="Backfill cancelled.">
        {finished} finished, {running} still running. The others won't start.
      </Notice>
    );
  }
  return (
    <Notice
      title="Backfill in progress."
      isBad={error !== null}
      {...(left > 0 && mayStop ? { action: { label: 'Cancel waiting runs', run: stop } } : {})}
    >
      {finished} finished, {running} running, {left} waiting.{error !== null && ` Not cancelled: ${error}`}
    </Notice>
  );
}
