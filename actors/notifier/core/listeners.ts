import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { alarmEvents, type ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import {
  isMailbox,
  type Recipient,
  readAddresses,
  readRecipient,
} from '../../../src/state/notifications/recipients.ts';
import { shortHash } from '../../../src/state/problems/causes.ts';
import type { TroubleEvent } from '../../../src/state/problems/job-events.ts';
import { repeatMsOf } from './durations.ts';

/** The part of a job that determines who is notified about it. */
export type Addressee = Pick<JobRecord, 'ownerEmail' | 'notify'>;

/** `hang`: a run of a job without `slow_after` seems to hang. `unlaunched`: no leader has launched a run in time. */
type Topic = ReportedEvent | 'hang' | 'unlaunched';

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
}

export interface Channels {
  isChat(recipient: Recipient): boolean;
  /** Whether the owner of a job without `notify` gets its failures here. Otherwise, a template reports each run. */
  combinesOwnerMails(): boolean;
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

  /** Must be called every second, because a named webhook can become a chat. */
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

export function hashOf(recipient: Recipient): string {
  const text = JSON.stringify(recipient);
  return shortHash(text) + shortHash([...text].reverse().join(''));
}

function listenersOf(job: Addressee, channels: Channels): readonly Listener[] {
  const all = new Map<string, { readonly recipient: Recipient; readonly topics: Set<Topic> }>();
  for (const [given, topics] of subscriptionsOf(job, channels)) {
    for (const recipient of eachAddressOf(given)) {
      const hash = hashOf(recipient);
      all.set(hash, { recipient, topics: new Set([...(all.get(hash)?.topics ?? []), ...topics]) });
    }
  }
  const { afterFailures = null, repeat = null } = job.notify ?? {};
  const limits = {
    afterFailures: afterFailures ?? 1,
    repeatMs: (repeat ?? 'each') === 'each' ? 0 : repeatMsOf(repeat),
  };
  return [...all].map(([hash, { recipient, topics }]) => {
    const isPerson = recipient.type === 'mail' || channels.isChat(recipient);
    // A run that hangs never fails. Programs only get the events that they know.
    if (isPerson && topics.has('failure')) topics.add('hang');
    return { recipient, hash, isPerson, topics, ends: new Set(endsOf(topics, isPerson)), ...limits };
  });
}

function subscriptionsOf(
  { ownerEmail, notify }: Addressee,
  channels: Channels,
): readonly (readonly [Recipient, readonly Topic[]])[] {
  const toOwner = (topics: readonly Topic[]) =>
    ownerEmail === '' ? [] : [[{ type: 'mail', to: ownerEmail }, topics] as const];
  if (notify === null)
    return toOwner(channels.combinesOwnerMails() ? ['unlaunched', 'failure', 'recovery'] : ['unlaunched']);
  const wanted = [...alarmEvents, ...notify.on];
  if (notify.to.length === 0) return toOwner(wanted);
  return notify.to.flatMap((text) => {
    const read = readRecipient(text);
    return read.ok ? [[read.recipient, read.event === null ? wanted : [read.event]] as const] : [];
  });
}

/** People who have heard that a job is overdue always hear of its next success. */
function endsOf(topics: ReadonlySet<Topic>, isPerson: boolean): readonly TroubleEvent['type'][] {
  const alarms = ['overdue', 'deadline'] as const;
  if (!topics.has('recovery')) return isPerson ? alarms : [];
  return ['failure', 'missed', ...alarms, ...(isPerson ? (['late'] as const) : [])];
}

/** Splits a list of email addresses. Invalid ones remain, so that the attempt to send to them is logged. */
export function eachAddressOf(recipient: Recipient): readonly Recipient[] {
  if (recipient.type !== 'mail' || isMailbox(recipient.to)) return [recipient];
  const { addresses, invalid } = readAddresses(recipient.to);
  // Without the comma, a single word would count as a local user.
  return [...addresses, ...invalid.map((text) => `${text},`)].map((to) => ({ type: 'mail', to }));
}
