import type { JobRecord } from '../jobs/records.ts';
import { hasNotifyWithoutRecipient } from '../notifications/job-recipients.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import { because, type Reason, reasonCodes } from '../runs/reasons.ts';
import type { Run } from '../runs/records.ts';

/* The previous release ignores fields that it doesn't know, but rejects unknown values. */

const newerReasons: ReadonlySet<string> = new Set(reasonCodes.slice(reasonCodes.indexOf('later_delivery') + 1));

export const jobForPreviousRelease = (job: JobRecord): JobRecord => ({
  ...job,
  placement: job.placement === 'parent' ? null : job.placement,
  latestOnly: null,
  // Without `notify`, the owner of a job that has opted out would get an email after each run.
  ...(hasNotifyWithoutRecipient(job) && { notify: job.ownerEmail === '' ? null : { on: [], to: [] } }),
});

export function runForPreviousRelease(run: Run): Run {
  const { reason, waitedFor } = run;
  return {
    ...run,
    ...(reason && { reason: reasonForPreviousRelease(reason) }),
    ...(waitedFor === 'connection' && { waitedFor: 'node' }),
    ...(waitedFor === 'burst' && { waitedFor: 'launch' }),
  };
}

const reasonForPreviousRelease = (reason: Reason): Reason =>
  newerReasons.has(reason.code) ? because('refused', reasonText(reason)) : reason;
