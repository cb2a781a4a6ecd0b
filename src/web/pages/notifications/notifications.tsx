import { useState } from 'react';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { DocLink } from '../../components/doc-link.tsx';
import { FormDialog } from '../settings/form-dialog.tsx';
import { Section } from '../settings/section.tsx';

const kinds = {
  mail: 'Email server',
  webhook: 'Webhook, after each run',
  pre_webhook: 'Webhook, before each run',
  cronitor: 'Cronitor',
  slack: 'Chat',
} as const;

/** Shows where notifications are sent. This is configured on the servers and can't be changed here. */
export function Notifications() {
  const { answer, error } = useLiveQuery('GET /v1/notifications', {}, { concerns: () => false });
  const [chosen, setChosen] = useState<string | null>(null);
  const rows = (answer?.body ?? []).map(({ kind, to, place }) => ({
    name: place,
    cells: [kinds[kind]],
    actions: (
      <ActionButton needs="admin" className="button low plain" onClick={() => setChosen(to)}>
        Send a test<span className="only-reader"> to {place}</span>
      </ActionButton>
    ),
  }));
  return (
    <>
      <Section
        id="notifications"
        title="Notifications"
        about="Configured on this server. Each job defines who is notified"
        columns={['Type']}
        rows={rows}
        error={error?.message ?? null}
        none="Not configured"
      />
      <p className="quiet">
        <DocLink page="reference/notifications">Set up emails, chat messages and webhooks</DocLink>
      </p>
      {chosen !== null && (
        <FormDialog
          title="Send a test"
          label="Send"
          fields={[
            chosen === ''
              ? { name: 'address', label: 'Email address' }
              : { name: 'to', label: 'To', value: chosen, isFixed: true },
          ]}
          submit={async ({ address = '', to = `mail:${address}` }) => {
            await request('POST /v1/notifications/test', { body: { to } });
            return 'Delivered';
          }}
          onClose={() => setChosen(null)}
        />
      )}
    </>
  );
}
