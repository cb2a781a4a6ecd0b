import type { JobName, NodeName } from '../../src/common/units.ts';
import { type JobLabel, mailTexts } from '../../src/notifications/message-texts.ts';
import type { NotifiedAttempt } from '../../src/notifications/notification.ts';
import { notificationJson, templateData } from '../../src/notifications/notifications.ts';
import type { Delivery, Message } from '../../src/notifications/outbox.ts';
import { createMails, queueOfWebhook, type WebhookSource } from '../../src/notifications/outgoing-messages.ts';
import { originOf, type Senders } from '../../src/notifications/senders.ts';
import type { NotificationSettings, Webhook } from '../../src/notifications/settings.ts';
import { compileTemplate, TemplateError } from '../../src/notifications/template.ts';
import type { JobRecord } from '../../src/state/jobs/records.ts';
import { maxNodesOf } from '../../src/state/nodes/node-selector.ts';
import { neededTags } from '../../src/state/nodes/targets.ts';
import { type Channel, channelsOfAllJobs, mailServerChannel } from '../../src/state/notifications/channels.ts';
import type { UntaggedRule } from '../../src/state/settings/records.ts';
import { concernsJob, notificationOf } from './core/attempts.ts';

/** A message with the channels that it passes, whose last delivery it becomes. */
export type RoutedDelivery = Delivery & { readonly channels: readonly Channel[] };

export interface DeliveryContext {
  readonly nodeName: NodeName;
  readonly senders: Senders;
  readonly reads: { job(name: JobName): JobRecord | undefined; untagged(): UntaggedRule };
  readonly webhooks: Pick<WebhookSource, 'publicUrl'>;
  readonly labelOf: (job: JobName) => JobLabel;
}

export const through = <One extends Message>(channels: readonly Channel[], messages: readonly One[]) =>
  messages.map((message) => ({ ...message, channels }));

/** Notifications about all jobs, as in Dkron. They are sent when an attempt starts, and after its last attempt. */
export const dkronDeliveries = {
  begun(
    run: NotifiedAttempt,
    { cronitorEndpoint, preWebhook }: NotificationSettings,
    context: DeliveryContext,
  ): readonly RoutedDelivery[] {
    const toCronitor = run.isTrial === true ? [] : cronitorDelivery(run, cronitorEndpoint, 'run', context);
    return [
      ...through([channelsOfAllJobs.cronitor], toCronitor),
      ...through([channelsOfAllJobs.pre_webhook], webhookDelivery(run, preWebhook, context)),
    ];
  },

  ended(
    run: NotifiedAttempt,
    ownerEmail: string,
    settings: NotificationSettings,
    context: DeliveryContext,
  ): readonly RoutedDelivery[] {
    const state = run.outcome === 'success' ? 'complete' : 'fail';
    const isNews = concernsJob(run);
    return [
      isNews
        ? through([channelsOfAllJobs.cronitor], cronitorDelivery(run, settings.cronitorEndpoint, state, context))
        : [],
      isNews && ownerEmail !== ''
        ? through([mailServerChannel], mailDeliveries(run, ownerEmail, settings.mail, context))
        : [],
      through([channelsOfAllJobs.webhook], webhookDelivery(run, settings.webhook, context)),
    ].flat();
  },
};

/** Fills in a template. If the template has an error, returns an error message as the text, like Dkron. */
function fill(template: string, run: NotifiedAttempt, nodeName: NodeName): string {
  try {
    return compileTemplate(template)(templateData(run, nodeName));
  } catch (error) {
    if (error instanceof TemplateError) return `Failed to execute template:${error.message}`;
    throw error;
  }
}

export const sizeOf = (text: string): number => 1_000 + text.length;

/**
 * Returns the `sequence` for messages about a job. They are delivered in order, so the end of an attempt is never
 * reported before its start, and a failure never after a later success.
 *
 * If the job runs on several nodes, each node has a separate sequence. Otherwise, the messages of hundreds of nodes
 * would wait for each other. The same applies to ephemeral jobs, because their tags are no longer stored when their
 * success is reported.
 */
export function sequenceOf(to: string, { job: name, node }: NotifiedAttempt, { reads }: DeliveryContext): string {
  const job = reads.job(name);
  const hasOneNode = job?.ephemeral === false && maxNodesOf(neededTags(job), reads.untagged()) === 1;
  return JSON.stringify(hasOneNode ? [to, name] : [to, name, node]);
}

/** The subject that Dkron uses. People who have configured a template may have filters for it. */
const dkronSubject = ({ outcome, job }: NotifiedAttempt, prefix: string): string =>
  `${prefix}${outcome === 'success' ? 'Success' : 'Failed'} ${job} execution report`;

function mailDeliveries(
  run: NotifiedAttempt,
  ownerEmail: string,
  mail: NotificationSettings['mail'],
  context: DeliveryContext,
): readonly Delivery[] {
  if (mail === null) return [];
  const { nodeName, senders, labelOf, webhooks } = context;
  const { account, payload } = mail;
  const options = { prefix: account.subjectPrefix, publicUrl: webhooks.publicUrl };
  const texts =
    payload === ''
      ? mailTexts(notificationOf(run), labelOf(run.job), options)
      : { subject: dkronSubject(run, account.subjectPrefix), text: fill(payload, run, nodeName) };
  const about = { bytes: sizeOf(texts.text), job: run.job };
  return createMails(ownerEmail, texts, account, senders).map((message) => ({
    ...message,
    ...about,
    sequence: sequenceOf(message.address, run, context),
  }));
}

export function webhookDelivery(
  run: NotifiedAttempt,
  webhook: Webhook | null,
  context: DeliveryContext,
): readonly Delivery[] {
  if (webhook === null) return [];
  const { nodeName, senders } = context;
  const { endpoint: url, payload, headers: given } = webhook;
  const own: [string, string][] = payload === '' ? [['Content-Type', 'application/json']] : [];
  const headers = new Map([...own, ...Object.entries(given)]);
  const body = payload === '' ? notificationJson(notificationOf(run), nodeName) : fill(payload, run, nodeName);
  const send = (): Promise<void> => senders.http({ method: 'POST', url, headers, body });
  const [queue, sequence] = [queueOfWebhook(url), sequenceOf(url, run, context)];
  return [{ address: `webhook ${originOf(url)}`, queue, bytes: sizeOf(body), job: run.job, sequence, send }];
}

export function cronitorDelivery(
  run: NotifiedAttempt,
  endpoint: string,
  state: 'run' | 'complete' | 'fail',
  context: DeliveryContext,
): readonly Delivery[] {
  if (endpoint === '') return [];
  const message = `Job ${state === 'run' ? 'run' : 'complete'} by Dkron`;
  const query = new URLSearchParams({ host: run.node, message, series: run.id, state });
  const url = `${endpoint}/${encodeURIComponent(run.job)}?${query}`;
  const send = (): Promise<void> => context.senders.http({ method: 'GET', url, headers: new Map(), body: '' });
  const sequence = sequenceOf(endpoint, run, context);
  return [{ address: `cronitor ${originOf(endpoint)}`, bytes: sizeOf(url), job: run.job, sequence, send }];
}
