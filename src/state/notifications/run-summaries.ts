import type { WallMs } from '../../common/units.ts';
import { amount, listOf, record, type Static, text } from '../../encoding/shapes.ts';
import type { Overlay } from '../machine/overlay.ts';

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

export function recordSentSummary(overlay: Overlay, { name, dueMs }: SentSummary): void {
  const summaries = overlay.table('runSummaries');
  const stored = summaries.get(name);
  if (stored !== undefined && stored.sentMs < dueMs) summaries.put(name, { ...stored, sentMs: dueMs });
}
