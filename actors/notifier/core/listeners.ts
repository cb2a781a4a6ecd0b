import { hashOf, labelOf } from '../../../src/state/notifications/channels.ts';
import { type Addressee, defaultEventsOf, recipientSourceOf } from '../../../src/state/notifications/job-recipients.ts';
import { alarmEvents, type ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import {
  isMailbox,
  type Recipient,
  readAddresses,
  readRecipient,
} from '../../../src/state/notifications/recipients.ts';
import { EVENTS_PER_COMMAND, type TroubleEvent } from '../../../src/state/problems/job-events.ts';
import { repeatMsOf } from './durations.ts';

/**
 * `hang`: a run of a job without `slow_after` seems to hang. `unlaunched`: no leader has launched a run in time. `absence`:
 * like `not_run`, but only for problems. `incident`: a program gets one event for each problem with such work.
 */
type Topic = ReportedEvent | 'hang' | 'unlaunched' | 'absence' | 'incident';

/** A recipient of one job, with what it wants to hear. */
export interface Listener {
  readonly recipient: Recipient;
  /** Identifies the recipient in the state, where its address must not be stored. */
  readonly hash: string;
  /** People get combined messages. Programs get each event. */
  readonly isPerson: boolean;
  readonly topics: ReadonlySet<Topic>;
  /** The trouble whose end it wants to hear of. */
  readonly ends: ReadonlySet<TroubleEvent['type']>;
  readonly afterFailures: number;
  /** The minimum time between two messages about failures in a row. */
  readonly repeatMs: number;
  /** Whether the age of a problem decides when it is news again. That is so for people, unless the job sets `repeat`. */
  readonly followsAge: boolean;
  /** For a default recipient, the position in the log at which it was added (see `eventOrder`). Otherwise 0. */
  readonly addedOrder: number;
}

export interface Channels {
  isChat(recipient: Recipient): boolean;
  /** Whether a program can tell a recovery from a failure. */
  showsEvent(recipient: Recipient): boolean;
  /** Whether the owner of a job without `notify` gets its failures here. Otherwise, a template reports each run. */
  combinesOwnerMails(): boolean;
  /** The default recipients, each with the index of the log entry that has added it. */
  defaultRecipients(): Readonly<Record<string, number>>;
}

/** Maximum number of different settings whose listeners are kept. */
const CACHED_SETTINGS = 1_000;

/** Finds the listeners of jobs. Thousands of jobs often have the same settings, which are then only parsed once. */
export class Listeners {
  readonly #channels: Channels;
  readonly #known = new Map<string, readonly Listener[]>();

  constructor(channels: Channels) {
    this.#channels = channels;
  }

  /** Must be called every second, because the default recipients can change, and a webhook can become a chat. */
  forget(): void {
    this.#known.clear();
  }

  of({ ownerEmail, notify }: Addressee): readonly Listener[] {
    const key = JSON.stringify([ownerEmail, notify]);
    const listeners = this.#known.get(key) ?? listenersOf({ ownerEmail, notify }, this.#channels);
    if (this.#known.size < CACHED_SETTINGS) this.#known.set(key, listeners);
    return listeners;
  }
}

/** What a recipient wants to hear because of one entry in a list. A recipient can have several entries. */
interface Subscription {
  readonly recipient: Recipient;
  readonly topics: readonly Topic[];
  readonly addedOrder: number;
}

function listenersOf(job: Addressee, channels: Channels): readonly Listener[] {
  const all = new Map<string, Subscription>();
  for (const subscription of subscriptionsOf(job, channels)) {
    for (const recipient of eachAddressOf(subscription.recipient)) {
      const hash = hashOf(recipient);
      const before = all.get(hash) ?? subscription;
      const addedOrder = Math.min(before.addedOrder, subscription.addedOrder);
      all.set(hash, { recipient, topics: [...before.topics, ...subscription.topics], addedOrder });
    }
  }
  const { afterFailures = null, repeat = null } = job.notify ?? {};
  const limits = {
    afterFailures: afterFailures ?? 1,
    repeatMs: (repeat ?? 'each') === 'each' ? 0 : repeatMsOf(repeat),
  };
  return [...all].map(([hash, { recipient, topics: wanted, addedOrder }]) => {
    const isPerson = recipient.type === 'mail' || channels.isChat(recipient);
    const topics = withImpliedTopics(recipient, isPerson, wanted, channels);
    return {
      recipient,
      hash,
      isPerson,
      topics,
      ends: new Set(endsOf(topics, isPerson)),
      addedOrder,
      followsAge: isPerson && repeat === null,
      ...limits,
    };
  });
}

/** Whoever hears of failures hears of all work that isn't done, and of its end. */
function withImpliedTopics(
  recipient: Recipient,
  isPerson: boolean,
  wanted: readonly Topic[],
  channels: Channels,
): ReadonlySet<Topic> {
  const topics = new Set(wanted);
  if (isPerson && topics.has('failure')) topics.add('hang');
  // Only recipients without a prefix have the topic `absence`. A ping can't say which event it stands for.
  const hearsOfAll = topics.has('absence') && recipient.type !== 'ping';
  if (!isPerson) topics.delete('absence');
  if (hearsOfAll && !isPerson) topics.add('incident');
  if (hearsOfAll && (isPerson || channels.showsEvent(recipient))) topics.add('recovery');
  return topics;
}

function subscriptionsOf(job: Addressee, channels: Channels): readonly Subscription[] {
  const events = defaultEventsOf(job);
  const defaults = events.length === 0 ? [] : Object.entries(channels.defaultRecipients());
  return [
    ...ownSubscriptionsOf(job, channels),
    ...defaults.flatMap(([text, index]) => readSubscription(text, events, index * EVENTS_PER_COMMAND)),
  ];
}

function ownSubscriptionsOf(job: Addressee, channels: Channels): readonly Subscription[] {
  const { on = ['failure'], to = [] } = job.notify ?? {};
  if (recipientSourceOf(job) !== 'owner') return to.flatMap((text) => readSubscription(text, on, 0));
  const dkronTopics = channels.combinesOwnerMails() ? topicsOf(on) : [];
  const topics = job.notify === null ? (['unlaunched', ...dkronTopics] as const) : topicsOf(on);
  return [{ recipient: { type: 'mail', to: job.ownerEmail }, topics, addedOrder: 0 }];
}

/** Returns the topics of a recipient without a prefix. */
function topicsOf(events: readonly ReportedEvent[]): readonly Topic[] {
  return [...alarmEvents, ...events, ...(events.includes('failure') ? (['absence'] as const) : [])];
}

function readSubscription(text: string, events: readonly ReportedEvent[], addedOrder: number): readonly Subscription[] {
  const read = readRecipient(text);
  if (!read.ok) return [];
  return [{ recipient: read.recipient, topics: read.event === null ? topicsOf(events) : [read.event], addedOrder }];
}

/** People who have heard that a job is overdue always hear of its next success. */
function endsOf(topics: ReadonlySet<Topic>, isPerson: boolean): readonly TroubleEvent['type'][] {
  const alarms = ['overdue', 'deadline'] as const;
  if (!topics.has('recovery')) return isPerson ? alarms : [];
  return ['failure', 'missed', ...alarms, ...(isPerson ? (['late'] as const) : [])];
}

/** Whether the listener is a monitor that gets the starts of runs. Monitors often have one URL for each event, on one server. */
export function hasSeenStart(listener: Listener, all: readonly Listener[]): boolean {
  const monitor = labelOf(listener.recipient);
  return (
    !listener.isPerson && all.some(({ topics, recipient }) => topics.has('start') && labelOf(recipient) === monitor)
  );
}

/** Splits a list of email addresses. Invalid ones remain, so that the attempt to send to them is logged. */
export function eachAddressOf(recipient: Recipient): readonly Recipient[] {
  if (recipient.type !== 'mail' || isMailbox(recipient.to)) return [recipient];
  const { addresses, invalid } = readAddresses(recipient.to);
  // Without the comma, a single word would count as a local user.
  return [...addresses, ...invalid.map((text) => `${text},`)].map((to) => ({ type: 'mail', to }));
}
