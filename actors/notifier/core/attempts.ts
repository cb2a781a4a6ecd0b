import { attemptIdOf } from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import type { Notification, NotifiedAttempt } from '../../../src/notifications/notification.ts';
import {
  failureNotification,
  runNotification,
  stoppedNotification,
  wasStopped,
} from '../../../src/notifications/notifications.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { quotableOutput } from '../../../src/state/outputs/printed-passwords.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import { isTrialRun } from '../../../src/state/runs/runs.ts';

/**
 * Whether the end of an attempt shows if the job works. Otherwise, it was stopped or replaced, or it had a different
 * command. Only `webhook-endpoint` is then notified, because its receiver may need the end of each attempt.
 */
export const concernsJob = (run: NotifiedAttempt): boolean => !wasStopped(run) && run.isTrial !== true;

export function notificationOf(run: NotifiedAttempt): Notification {
  if (run.outcome === 'running') return runNotification('start', run);
  if (wasStopped(run)) return stoppedNotification(run);
  return run.outcome === 'success' ? runNotification('success', run) : failureNotification(run);
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export const outputText = (output: Uint8Array): string => decoder.decode(output);

export const idOf = ({ stamp, node }: AttemptRecord): string => attemptIdOf(stamp, node);

/** `attempts`: all stored attempts of the same run. */
export const withOutput = (
  record: AttemptRecord,
  output: Uint8Array,
  attempts: readonly AttemptRecord[] = [record],
): NotifiedAttempt =>
  withFields(record, {
    id: idOf(record),
    job: jobOfInstance(record.job),
    outcome: record.state.result,
    attempts: attempts.map(summaryOf),
    output: outputText(quotableOutput(output, record.printedPasswords)),
    isTrial: isTrialRun(record),
    ...(firstResultOf(record) === 'lost' && hasSucceeded(record) && { isCorrected: true }),
  });

const summaryOf = ({ node, startedAtNs, finishedAtNs, state }: AttemptRecord) => ({
  node,
  startedAtNs,
  finishedAtNs,
  outcome: state.result,
});

/** Completes an attempt that isn't read from its record. It counts as the only one of its run. */
export function soleAttempt(known: Omit<NotifiedAttempt, 'attempts'>): NotifiedAttempt {
  const { node, outcome, startedAtNs, finishedAtNs } = known;
  return { ...known, job: jobOfInstance(known.job), attempts: [{ node, outcome, startedAtNs, finishedAtNs }] };
}
