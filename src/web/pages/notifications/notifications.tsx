import { useState } from 'react';
import { request } from '../../api/client.ts';
import { DocLink } from '../../components/doc-link.tsx';
import { State } from '../../components/state.tsx';
import { minuteWords, timeOfDay } from '../../format/time-of-day.ts';
import { FormDialog } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';
import { AddButton, List, Part } from '../settings/section.tsx';
import { type Channel, useChannels, useRenewChannels } from './channels.ts';
import { DefaultRecipients } from './default-recipients.tsx';
import { useSummaries } from './summaries.tsx';
import { useWebhooks } from './webhooks.tsx';

const kinds: Readonly<Record<Channel['kind'], string>> = {
  named_webhook: 'Webhook',
  mail: 'Mail server',
  webhook: 'Webhook, after each run',
  pre_webhook: 'Webhook, before each run',
  cronitor: 'Cronitor',
  slack: 'Slack, from a file',
  recipient: 'Address',
};

/** The channels with their last deliveries, the default recipients, and the daily summaries. */
export function Notifications() {
  const { answer, error } = useChannels();
  const [tested, setTested] = useState<Channel | null>(null);
  const [webhooks, summaries] = [useWebhooks(), useSummaries()];
  const channels = answer?.body ?? [];
  const rows = channels.map(
    (channel): Row => ({
      key: `${channel.kind} ${channel.to}`,
      name: channel.name,
      cells: [typeOf(channel, webhooks.placeOf(channel)), <LastDelivery key="last" last={channel.last_delivery} />],
      detail: channel.is_default && <span className="badge">Default</span>,
      actions: [
        {
          verb: 'Send a test',
          route: 'POST /v1/notifications/test',
          object: `to ${channel.name}`,
          run: () => setTested(channel),
        },
        ...webhooks.actionsOf(channel),
      ],
    }),
  );
  return (
    <Part
      id="notifications"
      title="Alerts"
      about="Who is notified when a job fails, and when it works again."
      action={null}
    >
      <div className="card flush">
        <div className="section-head">
          <h3>Channels</h3>
          <span className="push" />
          <AddButton {...webhooks.add} />
        </div>
        <List
          id="notifications"
          columns={['Type', 'Last delivery']}
          rows={rows}
          isLoading={answer === undefined}
          error={(error ?? webhooks.error)?.message ?? null}
          none={['No channels yet', 'Add a channel for Slack, Teams, PagerDuty or any webhook.']}
        />
        <div className="card-foot">
          <p>
            {answer !== undefined && channels.every(({ kind }) => kind !== 'mail') && (
              <>
                Emails need a <DocLink page="guide/alerts#email">mail server</DocLink>.{' '}
              </>
            )}
            Alerts only contain links if the servers have a <code>public-url</code>.
          </p>
        </div>
      </div>
      <DefaultRecipients />
      <div className="card flush">
        <div className="section-head">
          <h3>Daily summaries</h3>
          <span className="push" />
          <AddButton {...summaries.add} isMain={false} />
        </div>
        <List
          id="summaries"
          columns={['Sent at', 'To']}
          rows={summaries.rows}
          isLoading={summaries.isLoading}
          error={summaries.error?.message ?? null}
          none={['No daily summaries yet', 'Get one message each morning about the runs of the night.']}
        />
      </div>
      {webhooks.dialog}
      {summaries.dialog}
      {tested !== null && <SendTest channel={tested} onClose={() => setTested(null)} />}
    </Part>
  );
}

const typeOf = ({ kind, service }: Channel, place: string): string =>
  [service || kinds[kind], service === '' && place].filter(Boolean).join(', ');

function LastDelivery({ last }: { readonly last: Channel['last_delivery'] }) {
  if (last === null) return <span className="quiet">None yet</span>;
  const { at, delivered, test, reason, response = reason } = last;
  if (delivered) return <State state="succeeded" label={`${minuteWords(at)}${test ? ', a test' : ''}`} />;
  return (
    <div className="undelivered">
      <State state="failed" label={`Failed at ${timeOfDay(at)}`} />
      <p>{response}</p>
    </div>
  );
}

function SendTest({ channel, onClose }: { readonly channel: Channel; readonly onClose: () => void }) {
  const renew = useRenewChannels();
  return (
    <FormDialog
      title="Send a test"
      label="Send"
      fields={[
        channel.to === ''
          ? { name: 'address', label: 'Email address' }
          : { name: 'name', label: 'To', value: channel.name, isFixed: true },
      ]}
      submit={async ({ address = '' }) => {
        await request('POST /v1/notifications/test', { body: { to: channel.to || `mail:${address.trim()}` } });
        return 'Delivered';
      }}
      onClose={() => {
        renew();
        onClose();
      }}
    />
  );
}
