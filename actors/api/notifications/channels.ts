import { flag, listOf, objectOf, oneOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { serviceOf } from '../../../src/notifications/webhook-recipes.ts';
import { channelsOfList, mailServerChannel, ownChannelOf } from '../../../src/state/notifications/channels.ts';
import { defaultRecipientsIn } from '../../../src/state/notifications/default-recipients.ts';
import { readRecipient, withRecipientKind } from '../../../src/state/notifications/recipients.ts';
import type { NotificationChannel } from '../../notifier/protocol.ts';
import { askCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { lastDeliveryJson, lastDeliverySchema } from './deliveries.ts';
import { shownRecipients } from './recipients.ts';

const configuredKinds = ['mail', 'webhook', 'pre_webhook', 'cronitor', 'slack'] as const;

/** Some channels receive notifications about all jobs, and others only if a job requests it. */
const listConfigured = route('GET /v1/notifications', {
  id: 'getNotifications',
  tag: 'settings',
  summary: 'List where this server can send alerts.',
  access: 'viewer',
  needsCurrentState: false,
  answers: {
    200: [
      'The configured mail servers, webhooks and chats.',
      listOf(
        objectOf({
          kind: oneOf(configuredKinds),
          to: {
            ...text,
            description:
              'Value of `to` for a test notification to this channel. Empty for email: use a recipient such as `mail:ann@example.com`.',
          },
          place: text,
        }),
      ),
    ],
  },
  errors: askCodes,
  handle:
    (_, { requests }: Pick<Services, 'requests'>) =>
    ({ whenDone }) =>
      requests.listChannels(whenDone((channels) => channels)),
});

const sendTest = route('POST /v1/notifications/test', {
  id: 'testNotification',
  tag: 'settings',
  summary: 'Send a test alert, and respond when the receiver has accepted it.',
  access: 'admin',
  needsCurrentState: false,
  body: {
    ...objectOf({
      to: { ...text, description: 'A recipient as in `notify.to`, or a channel from GET /v1/notifications.' },
    }),
    example: '{"to":"mail:ann@example.com"}',
  },
  invalid: 'test_invalid',
  answers: { 200: ['The notification was accepted.', objectOf({ sent: flag })] },
  errors: ['test_failed', ...askCodes],
  handle({ body: { to } }, { requests }: Pick<Services, 'requests'>) {
    if (to === '') reject('to', 'to must be a recipient as in notify.to, or a channel from GET /v1/notifications');
    return ({ whenDone }) =>
      requests.sendTest(
        withRecipientKind(to),
        whenDone(({ failure }) => (failure === null ? { sent: true } : refuse('test_failed', failure))),
      );
  },
});

const channelSchema = objectOf({
  name: { ...text, description: 'The name of a webhook, or else the destination of the messages.' },
  to: {
    ...text,
    description:
      'Value of `to` for a test notification. Empty for the mail server. If the caller is not an admin, `***` replaces the secret parts of URLs.',
  },
  kind: {
    ...oneOf([...configuredKinds, 'named_webhook', 'recipient']),
    description: '`recipient`: an address or a URL in the default recipients. The others are set up under a name.',
  },
  service: { ...text, description: 'The service of a named webhook, such as `Slack`. Empty if it is not known.' },
  is_default: { ...flag, description: 'Whether it is a default recipient.' },
  last_delivery: lastDeliverySchema,
});

type ListedChannel = Pick<ValueOf<typeof channelSchema>, 'name' | 'to' | 'kind'> & {
  readonly key: string;
  readonly service?: string;
};

/** Returns the named webhooks, the channels of this server, and the other default recipients. */
function allChannels(state: Services['state'], configured: readonly NotificationChannel[]): readonly ListedChannel[] {
  const named = state.list('webhooks').map((webhook): ListedChannel => {
    const to = `webhook:${webhook.name}`;
    return { key: to, to, name: webhook.name, kind: 'named_webhook', service: serviceOf(webhook) };
  });
  const ofServer = configured.map(({ kind, to, place }) => ({
    key: to || mailServerChannel.key,
    to,
    kind,
    name: place,
  }));
  const all = new Map<string, ListedChannel>([...named, ...ofServer].map((channel) => [channel.key, channel]));
  for (const to of defaultRecipientsIn(state)) {
    const read = readRecipient(to);
    if (!read.ok) continue;
    const { key, label } = ownChannelOf(read.recipient);
    if (!all.has(key)) all.set(key, { key, to, name: label, kind: 'recipient' });
  }
  return [...all.values()];
}

const listChannels = route('GET /v1/channels', {
  id: 'getChannels',
  tag: 'settings',
  summary: 'List the channels for alerts, each with its last delivery.',
  access: 'viewer',
  answers: {
    200: ['The named webhooks, the channels of this server, and the default recipients.', listOf(channelSchema)],
  },
  errors: askCodes,
  handle({ caller }, { state, requests }: Pick<Services, 'state' | 'requests'>) {
    const jsonOf = ({ key, to, name, kind, service = '' }: ListedChannel): ValueOf<typeof channelSchema> => {
      const isDefault = kind !== 'mail' && channelsOfList(defaultRecipientsIn(state)).some((one) => one.key === key);
      // An address has no delivery of its own while the mail server fails.
      const states = [...channelsOfList([to]).map((one) => one.key), key].flatMap(
        (one) => state.get('channelStates', one) ?? [],
      );
      const last = states.find(({ failure }) => failure !== null) ?? state.get('channelStates', key);
      const [shown = ''] = shownRecipients(caller, [to]);
      return { name, to: shown, kind, service, is_default: isDefault, last_delivery: lastDeliveryJson(caller, last) };
    };
    return ({ whenDone }) =>
      requests.listChannels(whenDone((configured) => allChannels(state, configured).map(jsonOf)));
  },
});

export const channelRoutes = [listChannels, listConfigured, sendTest];
