import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { alarmEvents, type ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import {
  isMailbox,
  type Recipient,
  readAddresses,
  readRecipient,
} from '../../../src/state/notifications/recipients.ts';

/** The part of a job that determines who is notified about it. */
export type Addressee = Pick<JobRecord, 'ownerEmail' | 'notify'>;

export const ownerOf = ({ ownerEmail }: Addressee): readonly Recipient[] =>
  ownerEmail === '' ? [] : [{ type: 'mail', to: ownerEmail }];

/** Returns the recipients that the job's `notify` selects for this event. */
export function recipientsFor(job: Addressee, event: ReportedEvent): readonly Recipient[] {
  if (job.notify === null) return [];
  const { on, to } = job.notify;
  // `missed` includes `not_run`. If a job's `notify` contains both, only one message is sent.
  const isIncluded = event === 'not_run' && on.includes('missed');
  const isWanted = [...alarmEvents, ...(isIncluded ? [] : on)].includes(event);
  if (to.length === 0) return isWanted ? ownerOf(job) : [];
  return to.flatMap((text) => {
    const read = readRecipient(text);
    return read.ok && (read.event === null ? isWanted : read.event === event) ? [read.recipient] : [];
  });
}

/** Returns a recipient for each valid address in a list, and the invalid addresses. */
export function splitAddresses(to: string): {
  readonly valid: readonly Recipient[];
  readonly invalid: readonly string[];
} {
  const { addresses, invalid } = isMailbox(to) ? { addresses: [to], invalid: [] } : readAddresses(to);
  return { valid: addresses.map((address) => ({ type: 'mail', to: address })), invalid };
}
