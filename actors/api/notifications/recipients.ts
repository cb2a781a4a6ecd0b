import { count, flag, listOf, objectOf, oneOf, text } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor, type Permissions } from '../../../src/state/access/sessions.ts';
import { channelsOfList, withoutUrlPath } from '../../../src/state/notifications/channels.ts';
import {
  defaultRecipientsIn,
  findDefaultRecipientsProblem,
} from '../../../src/state/notifications/default-recipients.ts';
import {
  failureWays,
  getsFailures,
  recipientSourceOf,
  recipientSources,
  recipientsOfJob,
} from '../../../src/state/notifications/job-recipients.ts';
import { readRecipient, webhookNamesIn, withRecipientKind } from '../../../src/state/notifications/recipients.ts';
import { isHiddenRecipient } from '../../../src/state/secrets/job-secrets.ts';
import type { NotificationChannel } from '../../notifier/protocol.ts';
import { visibleJobs } from '../access/authentication.ts';
import { askCodes, writeCodes } from '../server/documentation.ts';
import { reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import { findJob, type Services } from '../server/services.ts';
import { undeliveredReason, undeliveredSchema } from './deliveries.ts';

/** Only admins of all jobs may read the URLs in settings of the cluster. */
export const shownRecipients = (caller: Permissions | null, recipients: readonly string[]): readonly string[] =>
  hasRoleFor(caller, 'admin', '') ? recipients : recipients.map(withoutUrlPath);

/** Returns the default recipients as they are stored. Refuses the request if they are invalid. */
export function checkDefaultRecipients(
  given: readonly string[],
  { state }: Pick<Services, 'state'>,
): readonly string[] {
  const refuseBecause = (problem: string): never => reject('default_recipients', `default_recipients: ${problem}`);
  const recipients = [...new Set(given.map((text) => withRecipientKind(text.trim())))];
  const problem = findDefaultRecipientsProblem(recipients);
  if (problem !== null) refuseBecause(problem);
  if (recipients.some(isHiddenRecipient)) refuseBecause('replace *** by the real URL');
  const missing = webhookNamesIn(recipients).find((name) => state.get('webhooks', name) === undefined);
  if (missing !== undefined) refuseBecause(`the webhook ${missing} does not exist: add it as a channel in Settings`);
  return recipients;
}

const listJobRecipients = route('GET /v1/jobs/:job/recipients', {
  id: 'getJobRecipients',
  summary: 'List who is notified about a job, including the default recipients that it inherits.',
  access: 'viewer of the job',
  answers: {
    200: [
      'The recipients. `***` replaces the secret parts of URLs.',
      objectOf({
        source: {
          ...oneOf(recipientSources),
          description:
            'Who gets the events in `notify.on`: `notify.to` of the job, its `owner_email`, or the default recipients. `none`: the job has opted out.',
        },
        recipients: listOf(objectOf({ to: text, gets_failures: flag, undelivered: undeliveredSchema })),
      }),
    ],
  },
  errors: ['job_not_found'],
  handle({ path }, services: Pick<Services, 'state'>) {
    const job = findJob(services, path.job);
    const defaults = defaultRecipientsIn(services.state);
    const eventsOf = (to: string) => (defaults.includes(to) ? ['failure'] : (job.notify?.on ?? ['failure']));
    const recipients = recipientsOfJob(job, defaults).map((to) => ({
      to: withoutUrlPath(to),
      gets_failures: getsFailures(to, eventsOf(to)),
      undelivered: undeliveredReason(services.state, channelsOfList([to])),
    }));
    return { source: recipientSourceOf(job), recipients };
  },
});

/** Returns the `failureWays` that lead to somebody. Null if a channel gets the failures of all jobs anyway. */
function workingWays(defaults: readonly string[], configured: readonly NotificationChannel[]): number | null {
  const has = (wanted: NotificationChannel['kind']): boolean => configured.some(({ kind }) => kind === wanted);
  const works = (text: string): boolean => {
    const read = readRecipient(text);
    return read.ok && (read.event ?? 'failure') === 'failure' && (read.recipient.type !== 'mail' || has('mail'));
  };
  if (has('webhook') || has('cronitor')) return null;
  const byMail = has('mail') ? failureWays.mailServer : 0;
  return failureWays.direct | byMail | (defaults.some(works) ? failureWays.defaults : 0);
}

const NAMED_JOBS = 5;

const countUnheardJobs = route('GET /v1/unheard-jobs', {
  id: 'getUnheardJobs',
  tag: 'settings',
  summary: 'Count the enabled jobs about whose failures nobody would be notified, unless they have opted out.',
  access: 'viewer of their jobs',
  answers: {
    200: [
      'The number of jobs.',
      objectOf({
        count,
        jobs: { ...listOf(text), description: `The names of up to ${NAMED_JOBS} of them.` },
        dismissed: { ...flag, description: 'Whether an admin has dismissed the hint about them.' },
      }),
    ],
  },
  errors: askCodes,
  handle({ caller, call }, { state, requests, jobIndex }: Pick<Services, 'state' | 'requests' | 'jobIndex'>) {
    const prefix = visibleJobs(caller, call.request.headers);
    const dismissed = state.single('isUnheardDismissed') === true;
    return ({ whenDone }) =>
      jobIndex((index) => {
        requests.listChannels(
          whenDone((channels) => {
            const ways = workingWays(defaultRecipientsIn(state), channels);
            const unheard = ways === null ? { count: 0, jobs: [] } : index.findUnheard(prefix, ways, NAMED_JOBS);
            return { ...unheard, dismissed };
          }),
        );
      });
  },
});

const dismissUnheardJobs = route('PUT /v1/unheard-jobs/dismissal', {
  id: 'dismissUnheardJobs',
  tag: 'settings',
  summary: 'Hide the hint about jobs that notify nobody, for all users. Setting default recipients reverts this.',
  access: 'admin',
  answers: { 200: ['The hint was dismissed.', objectOf({})] },
  errors: ['servers_too_old', ...writeCodes],
  handle: (_, { writes }: Pick<Services, 'writes'>) => propose(writes, { type: 'dismissUnheard' }, () => ({})),
});

export const recipientRoutes = [listJobRecipients, countUnheardJobs, dismissUnheardJobs];
