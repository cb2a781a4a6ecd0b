import type { RecentExecution } from '../../../dist/api-types.d.ts';
import { capital } from './formats.ts';
import { timeOfDay } from './time-of-day.ts';

type Started = Pick<RecentExecution, 'trigger' | 'scheduled_at'>;

/**
 * Returns the text of the API that describes what started a run. It contains the due time of a repeated run in the time
 * zone of the job, and this interface shows all times in that of the browser.
 */
const localTrigger = ({ trigger, scheduled_at: due }: Started): string =>
  trigger.replace(/^(rerun|backfill) of .*?(?= by |$)/, `$1 of ${timeOfDay(due)}`);

/** Names what started a run, such as `Schedule`, `By ann` or `Rerun of 02:00 by ben`. */
export const triggerWords = (run: Started): string => (run.trigger === '' ? 'Schedule' : capital(localTrigger(run)));

/** The beginning of a sentence that ends with the start time of the run, such as `Started by ann`. */
export function startWords(run: Started): string {
  const trigger = localTrigger(run);
  if (trigger === '') return 'Scheduled';
  return /^(?:by|after|manually)\b/.test(trigger) ? `Started ${trigger}` : `${capital(trigger)}, started`;
}

/** Describes why a run was missed or skipped. Both texts are those of the API. */
export const reasonWords = (reason: string, explanation = withoutTrigger(reason)): string =>
  manualRun.test(reason) ? `Started manually: ${explanation}` : capital(explanation);

/** Removes the words about a manual run from the reason why it didn't start. */
export const withoutTrigger = (reason: string): string => reason.replace(manualRun, '');

const manualRun = /^run by hand(?:, planned for \S+| for \S+)?: /;
