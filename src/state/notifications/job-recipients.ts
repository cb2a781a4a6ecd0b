import type { NotifyPolicy } from './notify-policy.ts';
import { readAddresses } from './recipients.ts';

/** The part of a job that determines who is notified about it. */
export interface Addressee {
  readonly ownerEmail: string;
  readonly notify: NotifyPolicy | null;
}

/** With this as the only entry of `notify.to`, a job notifies nobody. */
export const NOBODY = 'none';

/** Where the recipients of a job come from: its `notify.to`, its `owner_email`, or the default recipients of the cluster. */
export const recipientSources = ['job', 'owner', 'default', NOBODY] as const;
export type RecipientSource = (typeof recipientSources)[number];

export function recipientSourceOf({ ownerEmail, notify }: Addressee): RecipientSource {
  const [first] = notify?.to ?? [];
  if (first !== undefined) return first === NOBODY ? NOBODY : 'job';
  return ownerEmail === '' ? 'default' : 'owner';
}

/** Returns the recipients of a job, written as in `notify.to`. */
export function recipientsOfJob(job: Addressee, defaults: readonly string[]): readonly string[] {
  switch (recipientSourceOf(job)) {
    case 'job':
      return job.notify?.to ?? [];
    case 'owner':
      return readAddresses(job.ownerEmail).addresses.map((address) => `mail:${address}`);
    case 'default':
      return defaults;
    default:
      return [];
  }
}

/** The processors that report the results of a job to somebody, without `notify`. */
export const reportingProcessors: readonly string[] = ['email', 'slack', 'webhook'];
