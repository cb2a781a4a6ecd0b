import { isMailbox } from '../../notifications/recipients.ts';
import { findMailRecipients } from '../definition/job-warnings.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import type { SubmittedJob } from '../records.ts';
import { type CheckContext, listed } from './job-set.ts';

const recipientsOf = (jobs: readonly SubmittedJob[]): readonly string[] => [
  ...new Set(jobs.flatMap(findMailRecipients)),
];

/** Says if the emails of the jobs don't arrive, or if they arrive on a different machine than the emails of cron. */
export function mailNotes(mailing: readonly SubmittedJob[], context: CheckContext): readonly Remark[] {
  const recipients = recipientsOf(mailing);
  if (context.hasMailServer === false) {
    const text = `${listed(recipients)} will receive no email from ${mailing.length} jobs, because the servers have no mail server: set mail-host on each server`;
    return remarks('noMailServer', 'notify', mailing.length > 1 ? text : null);
  }
  const users = recipients.filter(isMailbox);
  if (users.length === 0 || context.hasMailServer === undefined) return [];
  if (context.isMailServerRemote === true) return remarks('noMailServer', 'notify', describeUnreachedUsers(mailing));
  const text = `emails to ${listed(users)} are delivered on the server that sends them, not on the node that runs the job`;
  return remarks('localMail', 'notify', (context.nodes ?? []).length > 1 ? text : null);
}

/** Says which local users get no emails from a mail server on another machine. Null if the jobs name none. */
export function describeUnreachedUsers(jobs: readonly SubmittedJob[]): string | null {
  const users = recipientsOf(jobs).filter(isMailbox);
  if (users.length === 0) return null;
  return `${listed(users)} will receive no email, because the mail server is on another machine: use addresses such as ann@example.com`;
}
