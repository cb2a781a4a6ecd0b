import type { NotifyPolicy } from './notify-policy.ts';
import { readAddresses } from './recipients.ts';

/** The part of a job that determines who is notified about it. */
export interface Addressee {
  readonly ownerEmail: string;
  readonly notify: NotifyPolicy | null;
}

/** With this as the only entry of `notify.to`, a job notifies nobody. */
export const NOBODY = 'none';

/** This entry of `notify.to` stands for the default recipients, so that a job can add others to them. */
export const DEFAULT = 'default';

export const namesDefault = ({ notify }: Pick<Addressee, 'notify'>): boolean => notify?.to.includes(DEFAULT) === true;

/** Where the recipients of a job come from: its `notify.to`, its `owner_email`, or the default recipients of the cluster. */
export const recipientSources = ['job', 'owner', 'default', NOBODY] as const;
export type RecipientSource = (typeof recipientSources)[number];

export function recipientSourceOf({ ownerEmail, notify }: Addressee): RecipientSource {
  const [first] = notify?.to ?? [];
  if (first === DEFAULT && notify?.to.length === 1) return 'default';
  if (first !== undefined) return first === NOBODY ? NOBODY : 'job';
  return ownerEmail === '' ? 'default' : 'owner';
}

/** Returns the recipients of a job, written as in `notify.to`. */
export function recipientsOfJob(job: Addressee, defaults: readonly string[]): readonly string[] {
  switch (recipientSourceOf(job)) {
    case 'job':
      return [...new Set(job.notify?.to.flatMap((to) => (to === DEFAULT ? defaults : to)))];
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

/** The ways on which a failure can reach somebody, as bits. `direct` needs no setting of the cluster. */
export const failureWays = { direct: 1, mailServer: 2, defaults: 4 } as const;

/** Returns the `failureWays` of a job. One that has opted out counts as `direct`, because it lacks nothing. */
export function failureWaysOf(
  hasOwnerEmail: boolean,
  notify: Readonly<Record<'on' | 'to', readonly string[]>> | null,
): number {
  const { on = ['failure'], to = [] } = notify ?? {};
  const wayOf = (entry: string): number => {
    const [, event, kind] = /^(?:([a-z_]+):)??(mail|webhook|ping|slack):/.exec(entry) ?? [];
    // A monitoring service notices that its ping is missing.
    if (entry === NOBODY || kind === 'ping') return failureWays.direct;
    if (event === undefined ? !on.includes('failure') : event !== 'failure') return 0;
    if (entry === DEFAULT) return failureWays.defaults;
    return kind === 'mail' ? failureWays.mailServer : failureWays.direct;
  };
  if (to.length === 0) return wayOf(hasOwnerEmail ? 'mail:' : DEFAULT);
  return to.reduce((ways, entry) => ways | wayOf(entry), 0);
}
