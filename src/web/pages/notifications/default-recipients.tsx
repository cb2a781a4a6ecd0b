import { useState } from 'react';
import { withoutUrlPath } from '../../../state/notifications/channels.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { FormDialog, type Values } from '../settings/form-dialog.tsx';
import { type Channel, changeDefaultRecipients, useDefaultRecipients, useRenewChannels } from './channels.ts';
import { recipientWords } from './recipient-words.ts';

/** Shows who is notified about jobs that have no recipients of their own. */
export function DefaultRecipients({ channels }: { readonly channels: readonly Channel[] }) {
  const recipients = useDefaultRecipients();
  const [isEditing, setEditing] = useState(false);
  if (recipients === undefined) return null;
  return (
    <div className="default-recipients">
      <p>
        <b>Default recipients:</b> {recipients.map(withoutUrlPath).map(recipientWords).join(', ') || 'Nobody'}
      </p>
      <ActionButton needs="admin" className="button" onClick={() => setEditing(true)}>
        Change<span className="only-reader"> the default recipients</span>
      </ActionButton>
      {isEditing && <Edit recipients={recipients} channels={channels} onClose={() => setEditing(false)} />}
    </div>
  );
}

interface EditProps {
  readonly recipients: readonly string[];
  readonly channels: readonly Channel[];
  readonly onClose: () => void;
}

function Edit({ recipients, channels, onClose }: EditProps) {
  const renew = useRenewChannels();
  const named = channels.filter(({ kind }) => kind === 'named_webhook' || kind === 'slack');
  const others = recipients.filter((to) => !named.some((channel) => channel.to === to));
  const save = async (values: Values): Promise<null> => {
    const chosen = named.map(({ to }) => to).filter((to) => to in values);
    const typed = (values.others ?? '').split(/[\s,]+/).filter((text) => text !== '');
    await changeDefaultRecipients((current) => {
      if (current.join('\n') !== recipients.join('\n'))
        throw new Error('The default recipients were changed in the meantime. Reload the page.');
      return [...chosen, ...typed];
    });
    renew();
    return null;
  };
  return (
    <FormDialog
      title="Default recipients"
      label="Save"
      fields={[
        ...named.map(({ to }) => ({ name: to, label: recipientWords(to), isChecked: recipients.includes(to) })),
        {
          name: 'others',
          label: named.length === 0 ? 'Email addresses' : 'Email addresses, and other recipients',
          value: others.join(', '),
          isOptional: true,
          hint: 'They get an alert when a job without recipients fails or works again',
        },
      ]}
      submit={save}
      onClose={onClose}
    />
  );
}
