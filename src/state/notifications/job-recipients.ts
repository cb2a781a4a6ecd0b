import type { NotifiedEvent, NotifyPolicy } from './notify-policy.ts';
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

/** Who gets the events in `notify.on`: its `notify.to`, its `owner_email`, or the default recipients of the cluster. */
export const recipientSources = ['job', 'owner', 'default', NOBODY] as const;
export type RecipientSource = (typeof recipientSources)[number];

export function recipientSourceOf({ ownerEmail, notify }: Addressee): RecipientSource {
  const [first] = notify?.to ?? [];
  if (first === DEFAULT && notify?.to.length === 1) return 'default';
  if (first !== undefined) return first === NOBODY ? NOBODY : 'job';
  return ownerEmail === '' ? 'default' : 'owner';
}

type Policy = Readonly<Record<'on' | 'to', readonly string[]>>;

const usualPolicy: Policy = { on: ['failure'], to: [] };

/** Whether an entry of `notify.to` gets the failures of its job. */
export function getsFailures(entry: string, on: Policy['on']): boolean {
  const [, event] = /^([a-z_]+):(?:mail|webhook|ping|slack):/.exec(entry) ?? [];
  return event === undefined ? on.includes('failure') : event === 'failure';
}

/** The default recipients only lose the failures of a job that names somebody else for them, or nobody. */
function reachesDefaults({ on, to }: Policy): boolean {
  return to.includes(DEFAULT) || !to.some((entry) => entry === NOBODY || getsFailures(entry, on));
}

/** Returns the events that the default recipients get for a job. */
export function defaultEventsOf(job: Addressee): readonly NotifiedEvent[] {
  if (job.notify !== null && !reachesDefaults(job.notify)) return [];
  const isChosen = namesDefault(job) || recipientSourceOf(job) === 'default';
  return ['failure', ...(isChosen ? (job.notify?.on ?? []) : [])];
}

/** Returns the recipients of a job, written as in `notify.to`. */
export function recipientsOfJob(job: Addressee, defaults: readonly string[]): readonly string[] {
  const source = recipientSourceOf(job);
  const owners = source === 'owner' ? readAddresses(job.ownerEmail).addresses.map((address) => `mail:${address}`) : [];
  const named = source === 'job' ? (job.notify?.to ?? []).flatMap((to) => (to === DEFAULT ? defaults : to)) : [];
  return [...new Set([...owners, ...named, ...(defaultEventsOf(job).length > 0 ? defaults : [])])];
}

/** The processors that report the results of a job to somebody, without `notify`. */
export const reportingProcessors: readonly string[] = ['email', 'slack', 'webhook'];

/** The ways on which a failure can reach somebody, as bits. `direct` needs no setting of the cluster. */
export const failureWays = { direct: 1, mailServer: 2, defaults: 4 } as const;

/** Returns the `failureWays` of a job. One that has opted out counts as `direct`, because it lacks nothing. */
export function failureWaysOf(hasOwnerEmail: boolean, notify: Policy | null): number {
  const { on, to } = notify ?? usualPolicy;
  const wayOf = (entry: string): number => {
    const [, kind] = /^(?:[a-z_]+:)??(mail|webhook|ping|slack):/.exec(entry) ?? [];
    // A monitoring service notices that its ping is missing.
    if (entry === NOBODY || kind === 'ping') return failureWays.direct;
    if (entry === DEFAULT || !getsFailures(entry, on)) return 0;
    return kind === 'mail' ? failureWays.mailServer : failureWays.direct;
  };
  const own = to.length === 0 && hasOwnerEmail ? ['mail:'] : to;
  return own.reduce((ways, entry) => ways | wayOf(entry), reachesDefaults({ on, to }) ? failureWays.defaults : 0);
}
