import { useState } from 'react';
import { Link } from 'wouter';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useMay } from '../../api/offers.ts';
import { Notice } from '../../components/notice.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText } from '../../format/formats.ts';
import { notificationsPath } from './channels.ts';

/** Only admins can dismiss the hint for everybody. The browser remembers the choice of other users. */
const storageKey = 'unheard jobs dismissed';

/** One line that is shown while nobody would learn that a job fails. */
export function UnheardJobs() {
  const isAdmin = useMay('PUT /v1/unheard-jobs/dismissal');
  const [isHidden, setHidden] = useState(localStorage.getItem(storageKey) !== null);
  const { attempt, error } = useAttempt();
  const { answer, renew } = useLiveQuery(
    'GET /v1/unheard-jobs',
    {},
    { concerns: ({ topic }) => topic === 'job', restMs: 5_000 },
  );
  const { count = 0, dismissed = false } = answer?.body ?? {};
  if (isAdmin === undefined || count === 0 || dismissed || (isHidden && !isAdmin)) return null;
  const dismiss = (): void => {
    if (isAdmin) attempt(() => request('PUT /v1/unheard-jobs/dismissal').then(renew));
    else {
      localStorage.setItem(storageKey, 'true');
      setHidden(true);
    }
  };
  return (
    <Notice action={{ label: 'Dismiss', run: dismiss }}>
      Nobody gets alerts about failures of {countText(count, 'job')}.{' '}
      {isAdmin ? (
        <Link className="link" href={notificationsPath}>
          Set up alerts
        </Link>
      ) : (
        'Add recipients, or ask an admin to set default recipients.'
      )}{' '}
      {error}
    </Notice>
  );
}
