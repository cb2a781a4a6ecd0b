import type { JobName, WallMs } from '../../common/units.ts';
import { amount, flag, later, listOf, nullable, record, type Static, text } from '../../encoding/shapes.ts';

/** A daily message about the runs of a period, such as the last night. */
export const runSummary = record({
  name: text(),
  /** When the message is sent, as a time of day such as `07:30`. */
  at: text(),
  /** The time of day at which the period begins. Empty for the whole day before the message. */
  since: text(),
  /** The time zone of both times. Empty for the default time zone of the cluster. */
  timezone: text(),
  /** Only jobs of this owner. Empty for all jobs. */
  owner: text(),
  /** Recipients as in a job's `notify.to`. */
  to: listOf(text()),
  /** When the last message was due, or when the summary was created or changed. */
  sentMs: amount<WallMs>(),
});
export type RunSummary = Static<typeof runSummary>;

/** A message that was sent. `dueMs`: when it was due. */
export const sentSummary = record({ name: text(), dueMs: amount<WallMs>() });
export type SentSummary = Static<typeof sentSummary>;

/**
 * Which news people have received from leaders of the previous release, so that it isn't reported again. All news until
 * `untilMs` has been delivered, except about the jobs in `waiting`.
 */
export const notifiedMark = record({ untilMs: amount<WallMs>(), waiting: listOf(text<JobName>()) });
export type NotifiedMark = Static<typeof notifiedMark>;

/** A destination for notifications. Jobs refer to it by its name, as `webhook:NAME` in `notify.to`. */
export const namedWebhook = record({
  name: text(),
  /** The URL, headers (`Name: value`) and body are templates, which can also contain secrets as `${secret.NAME}`. */
  url: text(),
  headers: listOf(text()),
  /** Empty for the default JSON. */
  body: text(),
  /**
   * Text that the response contains if the receiver has accepted the message. Empty if the HTTP status is sufficient.
   */
  accepted: text(),
  /** The name of the secret with which messages are signed. */
  sign: later(text()),
});
export type NamedWebhook = Static<typeof namedWebhook>;

/** The last delivery of a channel. */
export const channelState = record({
  /** A name such as `webhook:ops`, or a hash of an address. */
  key: text(),
  /** Names the channel without the secret part of its URL. */
  label: text(),
  /** Whether it is set up for the whole cluster. Other channels are addresses and URLs in jobs, and only stored while they fail. */
  isShared: flag,
  atMs: amount<WallMs>(),
  /**
   * Null if the message has arrived. Otherwise, the channel is a problem. Everybody may read the `reason`. The `response` of the receiver is only for admins,
   * because it may quote the URL, or the output of a job.
   */
  failure: nullable(record({ reason: text(), response: text() })),
  /** The last job whose message has failed. Empty if there is none. */
  job: text(),
  isTest: flag,
});
export type ChannelState = Static<typeof channelState>;
