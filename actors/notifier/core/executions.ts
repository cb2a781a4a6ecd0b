import type { Notification, NotifiedExecution } from '../../../src/notifications/notification.ts';
import {
  failureNotification,
  runNotification,
  stoppedNotification,
  wasStopped,
} from '../../../src/notifications/notifications.ts';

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
