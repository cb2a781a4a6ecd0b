// Who hears of the failures of a job, for the plan of `apply`, the form and `carillon status`.
import { type Addressee, DEFAULT, failureWaysOf, recipientSourceOf, reportingProcessors } from './job-recipients.ts';

interface NotifyingJob extends Addressee {
  readonly processors: Readonly<Record<string, unknown>> | null;
}

/** Returns those of a job's recipients that learn of its failures. They are written as in `notify.to`. */
export function selectFailureRecipients({ notify }: Addressee, recipients: readonly string[]): readonly string[] {
  const on = notify?.on ?? ['failure'];
  return recipients.filter((recipient) => failureWaysOf(false, { on, to: [recipient] }) !== 0);
}

/**
 * For a cluster with default recipients: says how a job's settings take its failures away from them, although they
 * seem to add something. Null if they don't, or if the job names others who get its failures.
 */
export function describeLostDefaults(job: NotifyingJob): string | null {
  const { ownerEmail, notify, processors } = job;
  const source = recipientSourceOf(job);
  if (failureWaysOf(ownerEmail !== '', notify) === 0) {
    if (reportingProcessors.some((name) => processors?.[name] !== undefined)) return null;
    const steps = [
      notify?.on.includes('failure') === false && 'failure to notify.on',
      source === 'job' && notify?.to.every(hasEventPrefix) === true && `${DEFAULT} to notify.to`,
    ];
    const advice = steps.filter((step) => step !== false).join(', and ');
    return `nobody is notified about failures, not even the default recipients. To change this, add ${advice}`;
  }
  if (source !== 'owner') return null;
  const successes = notify === null ? ', who also gets an email for each success' : '';
  return `failures are only reported to ${ownerEmail}${successes}, because owner_email replaces the default recipients. To notify both, write notify: { to: [${DEFAULT}, mail:ADDRESS] }`;
}

const hasEventPrefix = (recipient: string): boolean => /^[a-z_]+:(?:mail|webhook|ping|slack):/.test(recipient);
