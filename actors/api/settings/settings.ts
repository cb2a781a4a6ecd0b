import {
  allOptional,
  flag,
  listOf,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { clockChangeRules, isDefaultZone } from '../../../src/schedule/zone-table.ts';
import { tokenRules } from '../../../src/state/access/records.ts';
import { defaultRecipientsIn } from '../../../src/state/notifications/default-recipients.ts';
import { catchupWindowOf } from '../../../src/state/schedules/catchup.ts';
import { catchupWindows, untaggedRules, weeklySummaryRules } from '../../../src/state/settings/records.ts';
import type { Caller } from '../access/authentication.ts';
import { checkDefaultRecipients, shownRecipients } from '../notifications/recipients.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Input, propose, type Reply, route } from '../server/route.ts';
import { type Services, untaggedRule } from '../server/services.ts';
import { entryChanged, versionOf } from './entry-versions.ts';

const properties = {
  untagged_jobs: {
    ...oneOf(untaggedRules),
    description: 'Whether jobs without tags run on all nodes, or on one node.',
  },
  tokens: {
    ...oneOf(tokenRules),
    description:
      "`everywhere`: from now on, root and the server's user need a token on loopback, too, as they do once a token was created. `reachable` doesn't undo that.",
  },
  timezone: { ...text, description: 'IANA time zone of schedules that do not set one.' },
  clock_change: { ...oneOf(clockChangeRules), description: 'The `clock_change` of jobs that do not set one.' },
  catchup_window: {
    ...oneOf(catchupWindows),
    description:
      'How late jobs without `catchup` may start. `half_interval`: half the time to their next due time, between a minute and an hour.',
  },
  weekly_summary: {
    ...oneOf(weeklySummaryRules),
    description: 'When the default emails and chats are told what has been open for over a day.',
  },
  default_recipients: {
    ...listOf(text),
    description:
      'Who is notified about jobs without `notify.to` and `owner_email`, written as in `notify.to`. If the caller is not an admin, `***` replaces the secret parts of URLs.',
  },
};

const settings = objectOf({
  ...properties,
  timezone_rules: optional({
    ...objectOf({
      version: { ...text, description: 'The version of the IANA time zone database, such as `2026f`.' },
      server: { ...text, description: 'A server that has this version.' },
    }),
    description: 'The time zone rules that all servers use. Omitted until the leader has chosen them.',
  }),
  versions: optional({ ...stringMap, description: 'Only with `versions`: the version of each setting.' }),
  mail_server: optional({
    ...flag,
    description: 'Whether this server can send email. Omitted while this is not known.',
  }),
});

type Reads = Pick<Services, 'rules' | 'requests' | 'state' | 'cluster'>;

function zoneRulesOf({ state }: Reads): Pick<ValueOf<typeof settings>, 'timezone_rules'> {
  const rules = state.single('zoneRules');
  return rules === undefined ? {} : { timezone_rules: { version: rules.version, server: rules.servers[0] ?? '' } };
}

const storedSettings = (services: Reads): Omit<ValueOf<typeof settings>, 'default_recipients'> => ({
  untagged_jobs: untaggedRule(services),
  tokens: services.state.single('tokens') ?? 'reachable',
  timezone: services.rules.defaultTimezone(),
  clock_change: services.rules.defaultClockChange(),
  catchup_window: catchupWindowOf(services.state.timezone()),
  weekly_summary: services.state.single('hasWeeklySummary') === false ? 'never' : 'monday',
});

/** The version of the recipients is derived from what the caller sees, so that it reveals no hidden URL. */
function versionsOf(caller: Caller | null, services: Reads): Readonly<Record<string, string>> {
  const shown = {
    ...storedSettings(services),
    default_recipients: shownRecipients(caller, defaultRecipientsIn(services.state)),
  };
  return Object.fromEntries(Object.entries(shown).map(([key, value]) => [key, versionOf(value)]));
}

const currentSettings =
  ({ caller }: Pick<Input<never>, 'caller'>, services: Reads, hasVersions = false): Reply<ValueOf<typeof settings>> =>
  ({ answer }) =>
    services.requests.hasMailServer((has) =>
      answer({
        ...storedSettings(services),
        default_recipients: shownRecipients(caller, defaultRecipientsIn(services.state)),
        versions: hasVersions ? versionsOf(caller, services) : undefined,
        ...zoneRulesOf(services),
        ...(has === undefined ? {} : { mail_server: has }),
      }),
    );

const getSettings = route('GET /v1/settings', {
  id: 'getSettings',
  tag: 'settings',
  summary: 'Get the settings of the cluster.',
  access: 'viewer',
  query: { versions: { ...flag, description: 'Include `versions`.' } },
  answers: { 200: ['The settings.', settings] },
  handle: (input, services: Reads) => currentSettings(input, services, input.query.versions),
});

const setSettings = route('PUT /v1/settings', {
  id: 'updateSettings',
  tag: 'settings',
  summary: 'Change the settings of the cluster.',
  access: 'admin',
  query: { version: { ...text, description: 'Fail unless the setting still has this version.' } },
  body: { ...objectOf(allOptional(properties)), example: '{"timezone":"Europe/Berlin"}' },
  invalid: 'settings_invalid',
  answers: { 200: ['The settings.', settings] },
  errors: [entryChanged, 'servers_too_old', ...writeCodes],
  handle({ body, query, caller }, services: Reads & Changing) {
    const { untagged_jobs: untagged, tokens: rule, timezone, clock_change: clockChange, default_recipients: to } = body;
    const { catchup_window: catchupWindow, weekly_summary: weekly } = body;
    const { rules, nowMs, writes } = services;
    const answer = () => currentSettings({ caller }, services);
    if (
      [untagged, rule, timezone, clockChange, catchupWindow, weekly, to].filter((value) => value !== undefined)
        .length !== 1
    )
      reject(
        '',
        'the body must contain exactly one setting: untagged_jobs, tokens, timezone, clock_change, catchup_window, weekly_summary or default_recipients',
      );
    const [key = ''] = Object.entries(body).find(([, value]) => value !== undefined) ?? [];
    if (query.version !== undefined && query.version !== versionsOf(caller, services)[key])
      refuse(entryChanged, 'This setting was changed in the meantime. Check it, and save it again.');
    if (to !== undefined)
      return propose(
        writes,
        { type: 'setDefaultRecipients', recipients: checkDefaultRecipients(to, services) },
        answer,
      );
    if (untagged !== undefined) return propose(writes, { type: 'setUntagged', untagged }, answer);
    if (rule !== undefined) return propose(writes, { type: 'changeAccess', change: { type: 'setRule', rule } }, answer);
    if (clockChange !== undefined)
      return propose(
        writes,
        { type: 'setClockChange', clockChange, timezone: rules.defaultTimezone(), isChosen: true },
        answer,
      );
    if (catchupWindow !== undefined)
      return propose(
        writes,
        { type: 'setCatchupWindow', rule: catchupWindow, timezone: rules.defaultTimezone() },
        answer,
      );
    if (weekly !== undefined) return propose(writes, { type: 'setWeeklySummary', isSent: weekly !== 'never' }, answer);
    const zone = timezone ?? '';
    const problem = isDefaultZone(zone) ? `"${zone}" is not a known time zone` : rules.timezoneError(zone);
    if (problem !== null) reject('timezone', `timezone: ${problem}`);
    return propose(writes, { type: 'setTimezone', timezone: zone, changedAtMs: nowMs() }, answer);
  },
});

type Changing = Pick<Services, 'nowMs' | 'writes'>;

export const settingRoutes = [getSettings, setSettings];
