import { useState } from 'react';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { DocLink } from '../../components/doc-link.tsx';
import { FormDialog } from '../settings/form-dialog.tsx';
import { RowButton, Section } from '../settings/section.tsx';
import { useSummaries } from './summaries.tsx';
import { useWebhooks } from './webhooks.tsx';

const kinds = {
  mail: 'Email server',
  webhook: 'Webhook, after each run',
  pre_webhook: 'Webhook, before each run',
  cronitor: 'Cronitor',
  slack: 'Chat',
} as const;

/** Lists where notifications can be sent: the channels in the configuration of the server, webhooks and summaries. */
export function Notifications() {
  const { answer, error } = useLiveQuery('GET /v1/notifications', {}, { concerns: () => false });
  const [chosen, setChosen] = useState<string | null>(null);
  const [webhooks, summaries] = [useWebhooks(setChosen), useSummaries()];
  const channels = (answer?.body ?? []).map(({ kind, to, place }) => ({
    key: `${kind} ${place}`,
    name: kinds[kind],
    cells: ['Configured on this server', place],
    actions: <RowButton verb="Send a test" name={`to ${place}`} run={() => setChosen(to)} />,
  }));
  return (
    <div>
      <Section
        id="notifications"
        title="Notifications"
        about="Each job defines who is notified"
        columns={['Type', 'Sends to']}
        rows={[...channels, ...webhooks.rows, ...summaries.rows]}
        error={(error ?? webhooks.error ?? summaries.error)?.message ?? null}
        none="No email server, webhooks or daily summaries"
        add={[webhooks.add, summaries.add]}
      />
      {webhooks.dialog}
      {summaries.dialog}
      <p className="quiet">
        <DocLink page="reference/notifications">Set up emails, chat messages and webhooks</DocLink>. Messages only
        contain links if the servers are started with <code>--public-url</code>.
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
    </div>
  );
}
