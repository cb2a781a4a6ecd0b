import { listOf, objectOf, text } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import { isWebhookName, readRecipient, withRecipientKind } from '../../../src/state/notifications/recipients.ts';
import type { RunSummary } from '../../../src/state/notifications/records.ts';
import { hideRecipient } from '../../../src/state/secrets/job-secrets.ts';
import { askCodes, writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import {
  checkVersion,
  entryChanged,
  entryVersion,
  versionJson,
  versionQuery,
  versionsQuery,
} from '../settings/entry-versions.ts';

const limits = {
  /** Maximum number of run summaries, and of recipients of each. A backup contains all of them in one record. */
  runSummaries: 100,
  summaryRecipients: 20,
} as const;

const settings = {
  at: { ...text, description: 'When the message is sent, such as `07:30`.' },
  since: {
    ...text,
    description:
      'The time of day at which the period of the summary begins, such as `18:00`. It ends at `at`. Empty for the last 24 hours.',
  },
  timezone: { ...text, description: 'Time zone of both times. Empty for the default time zone of the cluster.' },
  owner: { ...text, description: 'Only jobs of this owner. Empty for all jobs.' },
  to: { ...listOf(text), description: 'Recipients as in `notify.to`: email addresses, chats and named webhooks.' },
} as const;
const schema = objectOf({ name: text, ...settings, version: entryVersion });

const summaryInvalid = describeError('summary_invalid', 400, 'The summary is invalid: see the message.');
const summaryNotFound = describeError(
  'summary_not_found',
  404,
  'The summary does not exist: GET /v1/summaries lists all summaries.',
);

const shown = ({ sentMs: _, ...summary }: RunSummary): Omit<RunSummary, 'sentMs'> => summary;

function findSummary({ state }: Pick<Services, 'state'>, name: string): RunSummary {
  return (isWebhookName(name) ? state.get('runSummaries', name) : undefined) ?? refuse(summaryNotFound);
}

const listSummaries = route('GET /v1/summaries', {
  id: 'getSummaries',
  tag: 'settings',
  summary: 'List the daily summaries of runs.',
  access: 'viewer of their jobs',
  query: versionsQuery,
  answers: {
    200: [
      "The summaries of the caller's jobs, by name. If the caller is not an admin, `***` replaces the secret parts of URLs.",
      listOf(schema),
    ],
  },
  handle({ query, caller }, { state, jobIndex }: Pick<Services, 'state' | 'jobIndex'>) {
    const summaries = state.list('runSummaries').map(shown);
    if (hasRoleFor(caller, 'admin', ''))
      return summaries.map((summary) => ({ ...summary, ...versionJson(query, summary) }));
    const readable = summaries.map((summary) => ({ ...summary, to: summary.to.map(hideRecipient) }));
    const prefix = caller?.jobs ?? '';
    if (prefix === '') return readable;
    return ({ answer }) =>
      jobIndex((index) => {
        const owners = index.owners(prefix);
        answer(readable.filter(({ owner }) => owner === '' || owners.has(owner)));
      });
  },
});

const setSummary = route('PUT /v1/summaries/:summary', {
  id: 'setSummary',
  tag: 'settings',
  summary: 'Create or replace a daily summary of runs, which is sent by email or to a chat.',
  access: 'admin',
  query: versionQuery,
  body: {
    ...objectOf({
      at: settings.at,
      since: { ...settings.since, default: '' },
      timezone: { ...settings.timezone, default: '' },
      owner: { ...settings.owner, default: '' },
      to: settings.to,
    }),
    example: '{"at":"07:30","since":"18:00","to":["mail:ops@example.com"]}',
  },
  invalid: summaryInvalid,
  answers: { 200: ['The summary.', schema] },
  errors: [entryChanged, 'servers_too_old', ...writeCodes],
  handle({ path: { summary: name }, query, body }, services: Pick<Services, 'state' | 'writes' | 'rules' | 'nowMs'>) {
    const summary = { ...body, name, to: body.to.map(withRecipientKind), sentMs: services.nowMs() };
    checkSummary(summary, services);
    const stored = services.state.get('runSummaries', name);
    checkVersion(query, 'summary', stored && shown(stored));
    return propose(services.writes, { type: 'setRunSummary', summary }, () => shown(summary));
  },
});

const removeSummary = route('DELETE /v1/summaries/:summary', {
  id: 'deleteSummary',
  tag: 'settings',
  summary: 'Delete a summary of runs.',
  access: 'admin',
  answers: { 200: ['The deleted summary.', schema] },
  errors: [summaryNotFound, 'servers_too_old', ...writeCodes],
  handle({ path: { summary: name } }, services: Pick<Services, 'state' | 'writes'>) {
    const summary = findSummary(services, name);
    return propose(services.writes, { type: 'deleteRunSummary', name }, () => shown(summary));
  },
});

const sendSummary = route('POST /v1/summaries/:summary/send', {
  id: 'sendSummary',
  tag: 'settings',
  summary: 'Send a summary now, for the period until now. The next scheduled one is sent as usual.',
  access: 'admin',
  answers: { 200: ['The text of the message, which all recipients have accepted.', objectOf({ text })] },
  errors: [summaryNotFound, 'test_failed', ...askCodes],
  handle({ path: { summary: name } }, services: Pick<Services, 'state' | 'requests'>) {
    const summary = findSummary(services, name);
    return ({ whenDone }) =>
      services.requests.sendSummary(
        summary,
        whenDone(({ failure, message }) =>
          failure === null
            ? { text: [`${message.title} ${message.headline}`, ...message.lines.map((line) => line.text)].join('\n') }
            : refuse('test_failed', failure),
        ),
      );
  },
});

export const runSummaryRoutes = [listSummaries, setSummary, removeSummary, sendSummary];

/** Refuses the request if the summary is invalid. */
function checkSummary(summary: RunSummary, { state, rules }: Pick<Services, 'state' | 'rules'>): void {
  const { name, at, since, timezone, to } = summary;
  if (!isWebhookName(name))
    reject(
      'name',
      'the name of a summary must consist of lower-case letters, digits, - and _, and have at most 64 characters',
    );
  const isTime = (value: string): boolean => /^(?:[01]\d|2[0-3]):[0-5]\d$/.test(value);
  if (!isTime(at)) reject('at', `at: ${JSON.stringify(at)} is not a time of day; expected a time such as 07:30`);
  if (since !== '' && !isTime(since))
    reject('since', `since: ${JSON.stringify(since)} is not a time of day; expected a time such as 18:00`);
  const zoneProblem = timezone === '' ? null : rules.timezoneError(timezone);
  if (zoneProblem !== null) reject('timezone', `timezone: ${zoneProblem}`);
  if (to.length === 0) reject('to', 'to: expected at least one recipient, such as mail:ops@example.com');
  if (to.length > limits.summaryRecipients)
    reject('to', `to: a summary can have at most ${limits.summaryRecipients} recipients`);
  for (const entry of to) {
    const read = readRecipient(entry);
    if (!read.ok) reject('to', `to: ${read.problem}`);
    else if (read.event !== null || read.recipient.type === 'ping' || read.recipient.type === 'webhook')
      reject(
        'to',
        `to: ${JSON.stringify(entry)} cannot receive a summary; expected mail:ADDRESS, slack:URL or webhook:NAME`,
      );
    else if (read.recipient.type === 'namedWebhook' && state.get('webhooks', read.recipient.name) === undefined)
      reject('to', `to: the webhook ${read.recipient.name} does not exist: add it as a channel in Settings`);
  }
  const stored = state.list('runSummaries');
  if (stored.length >= limits.runSummaries && stored.every((one) => one.name !== name))
    refuse(summaryInvalid, `there can be at most ${limits.runSummaries} summaries`);
}
