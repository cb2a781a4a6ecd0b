import {
  allOptional,
  flag,
  lenient,
  listOf,
  objectOf,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { clockChangeRules, isDefaultZone } from '../../../src/schedule/zone-table.ts';
import { tokenRules } from '../../../src/state/access/records.ts';
import { untaggedRules } from '../../../src/state/settings/records.ts';
import { askCodes, writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type Reply, route } from '../server/route.ts';
import { type Services, untaggedRule } from '../server/services.ts';

const properties = <Rule extends string>(rules: readonly Rule[]) => ({
  untagged_jobs: {
    ...oneOf(untaggedRules),
    description: 'Whether jobs without tags run on all nodes, or on one node.',
  },
  tokens: {
    ...oneOf(rules),
    description:
      '`reachable`: only servers that other machines can reach require tokens. `everywhere`: all servers require tokens.',
  },
  timezone: { ...text, description: 'IANA time zone of schedules that do not set one.' },
  clock_change: { ...oneOf(clockChangeRules), description: 'The `clock_change` of jobs that do not set one.' },
});

const settings = objectOf({
  ...properties(['off', ...tokenRules]),
  mail_server: optional({
    ...flag,
    description: 'Whether this server can send email. Omitted while this is not known.',
  }),
});

type Reads = Pick<Services, 'access' | 'rules' | 'requests' | 'state' | 'cluster'>;

const currentSettings =
  (services: Reads): Reply<ValueOf<typeof settings>> =>
  ({ answer }) =>
    services.requests.hasMailServer((has) =>
      answer({
        untagged_jobs: untaggedRule(services),
        tokens: services.access.rule(),
        timezone: services.rules.defaultTimezone(),
        clock_change: services.rules.defaultClockChange(),
        ...(has === undefined ? {} : { mail_server: has }),
      }),
    );

const getSettings = route('GET /v1/settings', {
  id: 'getSettings',
  tag: 'settings',
  summary: 'Get the settings of the cluster.',
  access: 'viewer',
  answers: { 200: ['The settings.', settings] },
  handle: (_, services: Reads) => currentSettings(services),
});

const setSettings = route('PUT /v1/settings', {
  id: 'updateSettings',
  tag: 'settings',
  summary: 'Change the settings of the cluster.',
  access: 'admin',
  body: { ...lenient(objectOf(allOptional(properties(tokenRules)))), example: '{"timezone":"Europe/Berlin"}' },
  invalid: 'settings_invalid',
  answers: { 200: ['The settings.', settings] },
  errors: ['servers_too_old', ...writeCodes],
  handle(
    { body: { untagged_jobs: untagged, tokens: rule, timezone, clock_change: clockChange } },
    services: Reads & Changing,
  ) {
    const { rules, nowMs, writes } = services;
    const answer = () => currentSettings(services);
    if ([untagged, rule, timezone, clockChange].filter((value) => value !== undefined).length !== 1)
      reject('', 'the body must contain exactly one setting: untagged_jobs, tokens, timezone or clock_change');
    if (untagged !== undefined) return propose(writes, { type: 'setUntagged', untagged }, answer);
    if (rule !== undefined) return propose(writes, { type: 'changeAccess', change: { type: 'setRule', rule } }, answer);
    if (clockChange !== undefined)
      return propose(
        writes,
        { type: 'setClockChange', clockChange, timezone: rules.defaultTimezone(), isChosen: true },
        answer,
      );
    const zone = timezone ?? '';
    const problem = isDefaultZone(zone) ? `"${zone}" is not a known time zone` : rules.timezoneError(zone);
    if (problem !== null) reject('timezone', `timezone: ${problem}`);
    return propose(writes, { type: 'setTimezone', timezone: zone, changedAtMs: nowMs() }, answer);
  },
});

type Changing = Pick<Services, 'nowMs' | 'writes'>;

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

export const settingRoutes = [getSettings, setSettings, listChannels, sendTest];
