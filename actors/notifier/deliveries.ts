import { assertNever } from '../../src/common/assert.ts';
import { attemptIdOf, jobName, stamp, type WallMs, wallNsOf } from '../../src/common/units.ts';
import { deliveryFailureOf } from '../../src/notifications/delivery-failures.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import { isForPeople, showsEvent } from '../../src/notifications/named-webhooks.ts';
import type { Notification, NotifiedAttempt } from '../../src/notifications/notification.ts';
import { runNotification } from '../../src/notifications/notifications.ts';
import { type Delivery, type Message, refuse, SendOutdated } from '../../src/notifications/outbox.ts';
import { createMails, createMessages, type WebhookSource } from '../../src/notifications/outgoing-messages.ts';
import { type RunSummaryMessage, summaryNotification } from '../../src/notifications/run-summary.ts';
import { originOf, type Senders } from '../../src/notifications/senders.ts';
import type { NotificationSettings } from '../../src/notifications/settings.ts';
import { channelsOf, channelsOfAllJobs } from '../../src/state/notifications/channels.ts';
import { type Recipient, readRecipient } from '../../src/state/notifications/recipients.ts';
import { soleAttempt } from './core/attempts.ts';
import type { Attempt, MessagePurpose } from './core/channel-health.ts';
import { channelOfSetting } from './core/channel-uses.ts';
import type { AddressedLetter, Effect } from './core/effects.ts';
import { generalChannels, type HandedMessage } from './core/handed-messages.ts';
import {
  cronitorDelivery,
  type DeliveryContext,
  dkronDeliveries,
  type RoutedDelivery,
  sequenceOf,
  sizeOf,
  through,
  webhookDelivery,
} from './general-deliveries.ts';
import type { OtherServers } from './other-servers.ts';
import type { NotificationChannel } from './protocol.ts';

type DeliveriesOptions = DeliveryContext & {
  readonly webhooks: WebhookSource;
  readonly others: Pick<OtherServers, 'send' | 'mailElsewhere'>;
  /** Like `senders`, but without the help of other servers. */
  readonly ownSenders: Senders;
  readonly post: (delivery: Delivery) => void;
  readonly retryNow: () => void;
  readonly attempted: (attempt: Attempt) => void;
  readonly nowMs: () => WallMs;
  readonly after: (delayMs: number, work: () => void) => void;
  /** Runs a callback of the outbox like a message of the actor. */
  readonly enter: (work: () => void) => void;
};

/** Turns the decisions of `NotifierCore`, and the requests of users and other servers, into messages for the outbox. */
export class Deliveries {
  readonly #options: DeliveriesOptions;
  #settings: NotificationSettings;

  constructor(options: DeliveriesOptions, settings: NotificationSettings) {
    this.#options = options;
    this.#settings = settings;
  }

  useSettings(settings: NotificationSettings): void {
    this.#settings = settings;
  }

  perform(effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.type === 'retryNow') {
        this.#options.retryNow();
        continue;
      }
      const isAboutChannel = effect.type === 'notify' && effect.isAboutChannel === true;
      for (const delivery of this.#deliveriesOf(effect))
        this.#options.post(this.#watched(delivery, isAboutChannel ? 'channel' : 'job'));
    }
  }

  #watched({ channels, ...delivery }: RoutedDelivery, purpose: MessagePurpose): Delivery {
    const { enter, attempted } = this.#options;
    const { job } = delivery;
    return {
      ...delivery,
      attempted: (error) =>
        enter(() => attempted({ channels, purpose, job, failure: error && deliveryFailureOf(error) })),
    };
  }

  #deliveriesOf(effect: Exclude<Effect, { type: 'retryNow' }>): readonly RoutedDelivery[] {
    switch (effect.type) {
      case 'notify':
        return through(channelsOf(effect.recipient), [this.#deliveryOf(effect)]);
      case 'attemptBegan':
        return dkronDeliveries.begun(effect.run, this.#settings, this.#options);
      case 'attemptEnded':
        return dkronDeliveries.ended(effect.run, effect.ownerEmail, this.#settings, this.#options);
      case 'handOver': {
        const { channel, ownerEmail, run } = effect;
        const address = `${channel} of another server`;
        const send = (): Promise<void> => this.#options.others.send({ type: 'run', channel, ownerEmail, run });
        const about = { bytes: sizeOf(run.output), job: run.job, timeoutMs: notificationLimits.mailMs };
        const sequence = sequenceOf(address, run, this.#options);
        return [{ address, ...about, sequence, send, channels: [channelOfSetting[channel]] }];
      }
      default:
        return assertNever(effect);
    }
  }

  #deliveryOf({ recipient, notification, current, settled }: AddressedLetter): Delivery {
    const { nowMs, enter } = this.#options;
    const create = (one: Notification): Message =>
      createMessages(recipient, one, this.#settings, this.#options)[0] ?? {
        address: recipient.type,
        send: () => refuse('not a valid email address'),
      };
    const message = create(notification);
    const send = async (): Promise<void> => {
      const latest = current === undefined ? notification : current(nowMs());
      if (latest === null) throw new SendOutdated('the message is outdated');
      return (latest === notification ? message : create(latest)).send();
    };
    return {
      ...message,
      send,
      bytes: sizeOf(notification.output),
      job: notification.job,
      settled: (_, end) => enter(() => this.perform(settled?.(end, nowMs()) ?? [])),
    };
  }

  /** Sends a test message. Calls `done` once, with null if it was delivered and otherwise with the reason. */
  test(to: string, nowMs: WallMs, done: (failure: string | null) => void): void {
    const nowNs = wallNsOf(nowMs);
    const node = this.#options.nodeName;
    const ended = { startedAtNs: nowNs, finishedAtNs: nowNs, outcome: 'success', node } as const;
    const [job, runStamp] = [jobName('test'), stamp(nowNs)];
    const output = `This ${testSummary}\n`;
    const run = soleAttempt({ ...ended, id: attemptIdOf(runStamp, node), job, runStamp, attempt: 1, output });
    const read = readRecipient(to);
    const [message] = this.#testMessages(to, read.ok ? read.recipient : null, run);
    if (message === undefined) done(read.ok ? 'it contains no recipient' : read.problem);
    else {
      // The user is waiting for the result. With a separate queue, the test message doesn't have to wait for other
      // messages.
      const queue = `test ${to}`;
      const settled = (failure: string | null): void => {
        if (failure === null && read.ok) this.#options.enter(() => this.#resolveTest(read.recipient, run));
        done(failure);
      };
      const once = { queue, bytes: sizeOf(''), job, tries: 1, postponedMs: 0, settled };
      this.#options.post(this.#watched({ ...message, ...once }, 'test'));
    }
  }

  #testMessages(to: string, recipient: Recipient | null, run: NotifiedAttempt) {
    const { webhook, preWebhook, cronitorEndpoint } = this.#settings;
    if (to === 'webhook') return through([channelsOfAllJobs[to]], webhookDelivery(run, webhook, this.#options));
    if (to === 'pre_webhook') return through([channelsOfAllJobs[to]], webhookDelivery(run, preWebhook, this.#options));
    if (to === 'cronitor')
      return through([channelsOfAllJobs[to]], cronitorDelivery(run, cronitorEndpoint, 'complete', this.#options));
    if (recipient === null) return [];
    // On-call services only show problems, so the test message is sent as a failure.
    const event = recipient.type === 'namedWebhook' ? 'failure' : 'success';
    return through(channelsOf(recipient), this.#testNotice(recipient, event, run));
  }

  #testNotice(recipient: Recipient, event: Notification['event'], run: NotifiedAttempt): readonly Message[] {
    const texts = { summary: testSummary, headline: () => testSummary, knownAs: testIncident };
    const notification: Notification = { ...runNotification('success', run), ...texts, event, isTest: true };
    const context = { ...this.#options, labelOf: () => ({ title: 'This', times: null }) };
    return createMessages(recipient, notification, this.#settings, context);
  }

  /** Resolves the incident that a test has opened at an on-call service. */
  #resolveTest(recipient: Recipient, run: NotifiedAttempt): void {
    const webhook = recipient.type === 'namedWebhook' ? this.#options.webhooks.find(recipient.name) : undefined;
    if (webhook === undefined || isForPeople(webhook) || !showsEvent(webhook)) return;
    this.#options.after(TEST_INCIDENT_MS, () => {
      for (const message of this.#testNotice(recipient, 'recovery', run))
        this.#options.post({ ...message, bytes: sizeOf(''), job: run.job });
    });
  }

  /** Makes one attempt to send a message for another server. Calls `done` with null if it was delivered. */
  sendForServer(message: HandedMessage, done: (failure: string | null) => void): void {
    const deliveries = this.#deliveriesFor(message);
    if (deliveries.length === 0) done('this server has no settings for the message');
    else
      this.#postTogether(
        deliveries.map((delivery) => ({ ...delivery, tries: 1, postponedMs: 0 })),
        done,
      );
  }

  /**
   * Sends a summary of runs. Calls `done` when all recipients have received it or can't be reached, with the first error
   * or null. `isOnce`: whether there is only one attempt for each recipient, because a user is waiting.
   */
  sendSummary(
    { to, message }: { readonly to: readonly string[]; readonly message: RunSummaryMessage },
    isOnce: boolean,
    done: (failure: string | null) => void,
  ): void {
    const notification = summaryNotification(message);
    const context = { ...this.#options, labelOf: () => ({ title: '', times: null }) };
    const messages = to.flatMap((text) => {
      const read = readRecipient(text);
      if (!read.ok) return [];
      return through(channelsOf(read.recipient), createMessages(read.recipient, notification, this.#settings, context));
    });
    const deliveries = messages.map((one) => ({
      ...one,
      bytes: sizeOf(message.lines.map(({ text }) => text).join()),
      job: notification.job,
      ...(isOnce ? { queue: `summary ${one.address}`, tries: 1, postponedMs: 0 } : {}),
    }));
    this.#postTogether(
      deliveries.map((one) => this.#watched(one, isOnce ? 'test' : 'job')),
      done,
    );
  }

  /** Sends the messages. Calls `done` when all of them were delivered or dropped, with the first error or null. */
  #postTogether(deliveries: readonly Delivery[], done: (failure: string | null) => void): void {
    let left = deliveries.length;
    let failure: string | null = null;
    if (left === 0) done(null);
    const settled = (problem: string | null): void => {
      failure ??= problem;
      left -= 1;
      if (left === 0) done(failure);
    };
    for (const delivery of deliveries) this.#options.post({ ...delivery, settled });
  }

  #deliveriesFor(message: HandedMessage): readonly Delivery[] {
    const context = { ...this.#options, senders: this.#options.ownSenders };
    const { mail } = this.#settings;
    switch (message.type) {
      case 'mail': {
        const about = { bytes: sizeOf(message.text), job: 'of another server' };
        const mails = mail === null ? [] : createMails(message.to, message, mail.account, context.senders);
        return mails.map((one) => ({ ...one, ...about }));
      }
      case 'http': {
        const { url, body } = message;
        const request = { ...message, headers: new Map(Object.entries(message.headers)) };
        const about = { bytes: sizeOf(body), job: 'of another server' };
        return [{ ...about, address: `webhook ${originOf(url)}`, send: () => context.senders.http(request) }];
      }
      case 'run': {
        const { channel, ownerEmail, run } = message;
        const settings = { ...noChannels, [generalChannels[channel]]: this.#settings[generalChannels[channel]] };
        return run.outcome === 'running'
          ? dkronDeliveries.begun(run, settings, context)
          : dkronDeliveries.ended(run, ownerEmail, settings, context);
      }
      default:
        return assertNever(message);
    }
  }
}

/** Returns the notification channels that are set up on this node. */
export function channelsIn(settings: NotificationSettings): readonly NotificationChannel[] {
  const { mail, webhook, preWebhook, cronitorEndpoint, slackTeams } = settings;
  const at = (kind: NotificationChannel['kind'], url: string | undefined): readonly NotificationChannel[] =>
    url === undefined || url === '' ? [] : [{ kind, to: kind, place: originOf(url) }];
  const host =
    mail === null ? [] : [{ kind: 'mail', to: '', place: `${mail.account.host}:${mail.account.port}` } as const];
  const teams = Object.entries(slackTeams).map(
    ([team, { webhookUrl }]) =>
      ({ kind: 'slack', to: `slack:${team}`, place: `${team}, ${originOf(webhookUrl)}` }) as const,
  );
  const others = [...at('webhook', webhook?.endpoint), ...at('pre_webhook', preWebhook?.endpoint)];
  return [...host, ...others, ...at('cronitor', cronitorEndpoint), ...teams];
}

const noChannels: NotificationSettings = {
  mail: null,
  preWebhook: null,
  webhook: null,
  cronitorEndpoint: '',
  slackTeams: {},
};

/** The service needs this time to page somebody. */
const TEST_INCIDENT_MS = 10_000;
/** No job can have this name, so a test resolves no real incident. */
const testIncident = jobName('test:alerts');
const testSummary = 'is a test of alerts. No action is required';
