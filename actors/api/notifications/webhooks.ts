import { count, flag, listOf, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { hideWebhookSecrets, secretsIn } from '../../../src/notifications/named-webhooks.ts';
import { findWebhookProblem } from '../../../src/notifications/outgoing-messages.ts';
import { webhookRecipes } from '../../../src/notifications/webhook-recipes.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import { isInstanceName } from '../../../src/state/jobs/instances/names.ts';
import { scanInSlices } from '../../../src/state/machine/table-slices.ts';
import { defaultRecipientsIn } from '../../../src/state/notifications/default-recipients.ts';
import { isWebhookName, webhookNamesIn } from '../../../src/state/notifications/recipients.ts';
import type { NamedWebhook } from '../../../src/state/notifications/records.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, replyInSlices, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import {
  checkVersion,
  entryChanged,
  entryVersion,
  versionJson,
  versionQuery,
  versionsQuery,
} from '../settings/entry-versions.ts';

export const limits = {
  /** Maximum number of named webhooks. A backup contains all of them in one record. */
  webhooks: 100,
  /** Maximum size of a named webhook with its templates, in bytes. */
  webhookBytes: 8_192,
} as const;

const templates = {
  url: {
    ...text,
    description: `Template for the URL. \`\${secret.NAME}\` inserts a secret, and also works in the headers and in the body.`,
  },
  headers: { ...listOf(text), description: 'Templates for headers, such as `Name: value`.' },
  body: { ...text, description: 'Template for the body of the POST request. Empty for the default JSON.' },
  accepted: {
    ...text,
    description:
      'Text that the response must contain, for services that always respond with status 200. If empty, only the HTTP status is checked.',
  },
} as const;
const sign = optional({
  ...text,
  description: 'Name of a secret with which messages are signed, in the format of Standard Webhooks.',
});
const schema = objectOf({ name: text, ...templates, sign, version: entryVersion });

const webhookInvalid = describeError('webhook_invalid', 400, 'The webhook is invalid: see the message.');
const webhookNotFound = describeError(
  'webhook_not_found',
  404,
  'The webhook does not exist: GET /v1/webhooks lists all webhooks.',
);

const webhookIsDefault = describeError(
  'webhook_is_default',
  409,
  'The webhook is a default recipient: remove it from the default recipients first.',
);

const listWebhooks = route('GET /v1/webhooks', {
  id: 'getWebhooks',
  summary: 'List the webhooks that jobs can use by name.',
  access: 'viewer',
  query: versionsQuery,
  answers: {
    200: [
      'The webhooks, by name. If the caller is not an admin, `***` replaces everything that can contain a secret.',
      listOf(schema),
    ],
  },
  handle({ query, caller }, { state }: Pick<Services, 'state'>) {
    const webhooks = state.list('webhooks');
    // Others could use the version to guess what is hidden.
    if (!hasRoleFor(caller, 'admin', '')) return webhooks.map(hideWebhookSecrets);
    return webhooks.map((webhook) => ({ ...webhook, ...versionJson(query, webhook) }));
  },
});

const listRecipients = route('GET /v1/recipients', {
  id: 'getRecipients',
  summary: 'List the recipients that jobs can notify by name, such as `webhook:ops-chat`.',
  access: 'viewer of their jobs',
  answers: { 200: ['Values for `notify.to`.', listOf(text)] },
  handle: (_, { state }: Pick<Services, 'state'>) => state.list('webhooks').map(({ name }) => `webhook:${name}`),
});

const setWebhook = route('PUT /v1/webhooks/:webhook', {
  id: 'setWebhook',
  summary: 'Create or replace a webhook.',
  access: 'admin',
  bodyBytes: 2 * limits.webhookBytes,
  query: versionQuery,
  body: objectOf({
    name: optional({ ...text, description: 'The same as in the path, so that a listed webhook can be sent back.' }),
    url: templates.url,
    headers: optional(templates.headers),
    body: { ...templates.body, default: '' },
    accepted: { ...templates.accepted, default: '' },
    sign,
  }),
  invalid: webhookInvalid,
  answers: { 200: ['The webhook.', schema] },
  errors: [entryChanged, 'servers_too_old', ...writeCodes],
  handle(
    { path, query, body: { name = path.webhook, url, headers = [], body, accepted, sign } },
    services: Pick<Services, 'state' | 'node' | 'writes'>,
  ) {
    if (name !== path.webhook) reject('name', `the body has the name ${name}, but the path ${path.webhook}`);
    const webhook: NamedWebhook = { name, url, headers, body, accepted, ...(sign ? { sign } : {}) };
    if (!isWebhookName(webhook.name))
      reject(
        'name',
        'the name of a webhook must consist of lower-case letters, digits, - and _, and have at most 64 characters',
      );
    checkVersion(query, 'webhook', services.state.get('webhooks', webhook.name));
    const problem = problemOf(webhook, services);
    if (problem !== null) refuse(webhookInvalid, problem);
    return propose(services.writes, { type: 'setWebhook', webhook }, () => webhook);
  },
});

const removeWebhook = route('DELETE /v1/webhooks/:webhook', {
  id: 'deleteWebhook',
  summary: 'Delete a webhook.',
  access: 'admin',
  answers: { 200: ['The deleted webhook.', schema] },
  errors: [webhookNotFound, webhookIsDefault, 'servers_too_old', ...writeCodes],
  handle({ path: { webhook: name } }, { state, writes }: Pick<Services, 'state' | 'writes'>) {
    const webhook = (isWebhookName(name) ? state.get('webhooks', name) : undefined) ?? refuse(webhookNotFound);
    if (webhookNamesIn(defaultRecipientsIn(state)).includes(name)) refuse(webhookIsDefault);
    return propose(writes, { type: 'deleteWebhook', name }, () => webhook);
  },
});

const NAMED_JOBS = 20;
/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 200;

const listUsers = route('GET /v1/webhooks/:webhook/users', {
  id: 'getWebhookUsers',
  summary: 'List the jobs and summaries that name a webhook as their recipient.',
  access: 'admin',
  answers: {
    200: [
      `Their names, for jobs up to ${NAMED_JOBS}.`,
      objectOf({ jobs: listOf(text), job_count: count, summaries: listOf(text), is_default: flag }),
    ],
  },
  handle: ({ path }, services: Pick<Services, 'state' | 'after'>) =>
    replyInSlices(services, readUsers(services.state, path.webhook)),
});

function* readUsers(state: Services['state'], webhook: string) {
  const isAmong = (recipients: readonly string[]): boolean => webhookNamesIn(recipients).includes(webhook);
  const jobs: string[] = [];
  for (const slice of scanInSlices(state, 'jobs', '', JOBS_PER_SLICE)) {
    jobs.push(
      ...slice.filter(({ name, notify }) => !isInstanceName(name) && isAmong(notify?.to ?? [])).map(({ name }) => name),
    );
    yield;
  }
  const summaries = state
    .list('runSummaries')
    .filter(({ to }) => isAmong(to))
    .map(({ name }) => name);
  return {
    jobs: jobs.slice(0, NAMED_JOBS),
    job_count: jobs.length,
    summaries,
    is_default: isAmong(defaultRecipientsIn(state)),
  };
}

const listWebhookRecipes = route('GET /v1/webhook-recipes', {
  id: 'getWebhookRecipes',
  summary: 'List templates for webhooks of common services.',
  access: 'viewer',
  needsCurrentState: false,
  answers: {
    200: [
      'The templates.',
      listOf(
        objectOf({
          service: text,
          secret: {
            ...text,
            description: `Label of the value that replaces \`\${secret}\`. Store that value as a secret.`,
          },
          hint: { ...text, description: 'Where to find the value for `secret`.' },
          target: { ...text, description: `Label of the value that replaces \`\${target}\`. Empty if there is none.` },
          ...templates,
        }),
      ),
    ],
  },
  handle: () => webhookRecipes,
});

export const webhookRoutes = [listWebhooks, listRecipients, setWebhook, removeWebhook, listUsers, listWebhookRecipes];

function problemOf(webhook: NamedWebhook, { state, node }: Pick<Services, 'state' | 'node'>): string | null {
  if (Buffer.byteLength(JSON.stringify(webhook)) > limits.webhookBytes)
    return `a webhook can have at most ${limits.webhookBytes} bytes`;
  const stored = state.list('webhooks');
  if (stored.length >= limits.webhooks && stored.every(({ name }) => name !== webhook.name))
    return `there can be at most ${limits.webhooks} webhooks`;
  const missing = secretsIn(webhook).find((name) => state.get('secrets', name) === undefined);
  if (missing !== undefined)
    return `the secret ${missing} does not exist. To create it: carillon secrets set ${missing}`;
  return findWebhookProblem(webhook, node.name);
}
