import { withoutUrlPath } from '../../../state/notifications/channels.ts';
import { useMay } from '../../api/offers.ts';
import { Problem } from '../../components/dialog-parts.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { Setting } from '../settings/section.tsx';
import { changeDefaultRecipients, useDefaultRecipients, useRenewChannels } from './channels.ts';
import { RecipientPicker } from './recipient-picker.tsx';
import { recipientWords } from './recipient-words.ts';

/** Shows who is notified about jobs that have no recipients of their own. A change is saved immediately. */
export function DefaultRecipients() {
  const recipients = useDefaultRecipients();
  const mayChange = useMay('PUT /v1/settings');
  const renew = useRenewChannels();
  const { attempt, error } = useAttempt();
  if (recipients === undefined || mayChange === undefined) return null;
  // Only the difference is applied, because someone else may have changed the list since it was loaded.
  const save = (next: readonly string[]): void => {
    const removed = recipients.filter((to) => !next.includes(to));
    const added = next.filter((to) => !recipients.includes(to));
    const change = (current: readonly string[]) =>
      [...new Set([...current, ...added])].filter((to) => !removed.includes(to));
    attempt(() => changeDefaultRecipients(change).then(renew));
  };
  const about =
    recipients.length === 0
      ? 'Nobody gets the alerts of jobs that name no recipients.'
      : 'They get the alerts of jobs that name nobody else.';
  return (
    <div className="card flush">
      <Setting name="Default recipients" about={about}>
        <div>
          {mayChange ? (
            <RecipientPicker label="Default recipients" chosen={recipients} onChange={save} />
          ) : (
            recipients.map(withoutUrlPath).map(recipientWords).join(', ') || 'Nobody'
          )}
          <Problem error={error} />
        </div>
      </Setting>
    </div>
  );
}
