import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { useRefusal } from '../../../api/session.ts';
import { Notice } from '../../../components/notice.tsx';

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
  if (underWay === null) return null;
  const { total, left, running } = underWay;
  const stop = (): void => void request('DELETE /v1/jobs/{job}/backfill', { path }).then(renew, renew);
  return (
    <Notice
      title="Backfill in progress."
      {...(left > 0 && mayStop ? { action: { label: 'Cancel waiting runs', run: stop } } : {})}
    >
      {total - left - running} finished, {running} running, {left} waiting.
    </Notice>
  );
}
