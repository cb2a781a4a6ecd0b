import { useEffect } from 'react';
import type { Operations } from '../../../../../dist/api-types.d.ts';
import { describeBackfill } from '../../../../common/backfill-counts.ts';
import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { allows } from '../../../api/offers.ts';
import { Notice } from '../../../components/notice.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { backfillWords } from '../../../format/waiting.ts';

const pollMs = 3_000;

/** Shows the progress of the job's backfill. */
export function PastRuns({ name }: { readonly name: string }) {
  const path = { job: name };
  const { answer, renew } = useLiveQuery(
    'GET /v1/jobs/{job}/backfill',
    {},
    { path, concerns: ({ job }) => job === name },
  );
  const underWay = answer?.body.under_way ?? null;
  // A separate component forgets an error when the backfill ends, so that it isn't shown for the next one.
  return underWay && <Progress name={name} underWay={underWay} renew={renew} />;
}

interface Props {
  readonly name: string;
  readonly underWay: NonNullable<Operations['GET /v1/jobs/{job}/backfill']['answer']['under_way']>;

  readonly renew: () => void;
}

function Progress({ name, underWay, renew }: Props) {
  const { attempt, error } = useAttempt();
  // No event reports that someone else has cancelled the backfill.
  useEffect(() => {
    const timer = setInterval(renew, pollMs);
    return () => clearInterval(timer);
  }, [renew]);
  if (underWay.stopping) return <Notice title="Backfill cancelled.">{describeBackfill(underWay)}.</Notice>;
  const stop = (): void =>
    attempt(() => request('DELETE /v1/jobs/{job}/backfill', { path: { job: name } }).finally(renew));
  return (
    <Notice
      title="Backfill in progress."
      isBad={error !== null}
      {...(allows(underWay, 'cancel') ? { action: { label: 'Cancel waiting runs', run: stop } } : {})}
    >
      {backfillWords(underWay)}.{error !== null && ` Not cancelled: ${error}`}
    </Notice>
  );
}
