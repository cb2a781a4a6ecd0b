import { useState } from 'react';
import { request } from '../../api/client.ts';
import { DocLink } from '../../components/doc-link.tsx';
import { State } from '../../components/state.tsx';
import { minuteWords, timeOfDay } from '../../format/time-of-day.ts';
import { FormDialog } from '../settings/form-dialog.tsx';
import { RowButton, Section } from '../settings/section.tsx';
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
  const rows = channels.map((channel) => ({
    key: `${channel.kind} ${channel.to}`,
    name: channel.name,
    cells: [typeOf(channel, webhooks.placeOf(channel)), <LastDelivery key="last" last={channel.last_delivery} />],
    actions: (
      <>
        <RowButton verb="Send a test" name={`to ${channel.name}`} run={() => setTested(channel)} />
        {webhooks.actionsOf(channel)}
      </>
    ),
  }));
  return (
    <>
      <div>
        <Section
          id="notifications"
          title="Alerts"
          about="Channels for alerts"
          columns={['Type', 'Last delivery']}
          rows={rows}
          error={(error ?? webhooks.error)?.message ?? null}
          none="No channels. Add one for Slack, Teams, PagerDuty or another service"
          add={webhooks.add}
        />
        <DefaultRecipients channels={channels} />
        <p className="quiet">
          {channels.every(({ kind }) => kind !== 'mail') && (
            <>
              Emails need a <DocLink page="guide/alerts#email">mail server</DocLink>.{' '}
            </>
          )}
          Alerts only contain links if the servers have a <code>public-url</code>.
        </p>
        {webhooks.dialog}
        {tested !== null && <SendTest channel={tested} onClose={() => setTested(null)} />}
      </div>
      <div>
        <Section
          id="summaries"
          title="Summaries"
          about="A daily summary of all runs"
          columns={['Contents', 'Sends to']}
          rows={summaries.rows}
          error={summaries.error?.message ?? null}
          none="No daily summaries"
          add={summaries.add}
        />
        {summaries.dialog}
      </div>
    </>
  );
}

const typeOf = ({ kind, service, is_default: isDefault }: Channel, place: string): string =>
  [service || kinds[kind], service === '' && place, isDefault && 'default'].filter(Boolean).join(', ');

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
