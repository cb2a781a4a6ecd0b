import { executionId } from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import type { Notification, NotifiedExecution } from '../../../src/notifications/notification.ts';
import {
  failureNotification,
  runNotification,
  stoppedNotification,
  wasStopped,
} from '../../../src/notifications/notifications.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { quotableOutput } from '../../../src/state/outputs/printed-passwords.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import { isTrialRun } from '../../../src/state/runs/runs.ts';

/**
 * Whether the end of an execution shows if the job works. Otherwise, it was stopped or replaced, or it had a different
 * command. Only `webhook-endpoint` is then notified, because its receiver may need the end of each execution.
 */
export const concernsJob = (run: NotifiedExecution): boolean => !wasStopped(run) && run.isTrial !== true;

export function notificationOf(run: NotifiedExecution): Notification {
  if (run.outcome === 'running') return runNotification('start', run);
  if (wasStopped(run)) return stoppedNotification(run);
  return run.outcome === 'success' ? runNotification('success', run) : failureNotification(run);
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export const outputText = (output: Uint8Array): string => decoder.decode(output);

export const idOf = ({ stamp, node }: ExecutionRecord): string => executionId(stamp, node);

/** `executions`: all stored executions of the same run. */
export const withOutput = (
  record: ExecutionRecord,
  output: Uint8Array,
  executions: readonly ExecutionRecord[] = [record],
): NotifiedExecution =>
  withFields(record, {
    id: idOf(record),
    job: jobOfInstance(record.job),
    outcome: record.state.result,
    executions: executions.map(summaryOf),
    output: outputText(quotableOutput(output, record.printedPasswords)),
    isTrial: isTrialRun(record),
    ...(firstResultOf(record) === 'lost' && hasSucceeded(record) && { isCorrected: true }),
  });

const summaryOf = ({ node, startedAtNs, finishedAtNs, state }: ExecutionRecord) => ({
  node,
  startedAtNs,
  finishedAtNs,
  outcome: state.result,
});

/** Completes an execution that isn't read from its record. It counts as the only one of its run. */
export function soleExecution(known: Omit<NotifiedExecution, 'executions'>): NotifiedExecution {
  const { node, outcome, startedAtNs, finishedAtNs } = known;
  return { ...known, job: jobOfInstance(known.job), executions: [{ node, outcome, startedAtNs, finishedAtNs }] };
}
