import { flag, lenient, listOf, objectOf, oneOf, text } from '../../../src/encoding/json-schema.ts';
import { askCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

/** Some channels receive notifications about all jobs, and others only if a job requests it. */
const listChannels = route('GET /v1/notifications', {
  id: 'getNotifications',
  tag: 'settings',
  summary: 'List where this server can send notifications.',
  access: 'viewer',
  needsCurrentState: false,
  answers: {
    200: [
      'The configured mail servers, webhooks and chats.',
      listOf(
        objectOf({
          kind: oneOf(['mail', 'webhook', 'pre_webhook', 'cronitor', 'slack']),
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
  summary: 'Send a test notification, and respond when the receiver has accepted it.',
  access: 'admin',
  needsCurrentState: false,
  body: {
    ...lenient(
      objectOf({
        to: { ...text, description: 'A recipient as in `notify.to`, or a channel from GET /v1/notifications.' },
      }),
    ),
    example: '{"to":"mail:ann@example.com"}',
  },
  invalid: 'test_invalid',
  answers: { 200: ['The notification was accepted.', objectOf({ sent: flag })] },
  errors: ['test_failed', ...askCodes],
  handle({ body: { to } }, { requests }: Pick<Services, 'requests'>) {
    if (to === '') reject('to', 'to must be a recipient as in notify.to, or a channel from GET /v1/notifications');
    return ({ whenDone }) =>
      requests.sendTest(
        to,
        whenDone(({ failure }) => (failure === null ? { sent: true } : refuse('test_failed', failure))),
      );
  },
});

export const channelRoutes = [listChannels, sendTest];
