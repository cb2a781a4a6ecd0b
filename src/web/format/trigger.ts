import type { RecentExecution, UnrunLaunch } from '../../../dist/api-types.d.ts';
import { describeStarter, isAdverbial } from '../../common/starters.ts';
import { capital } from './formats.ts';
import { timeOfDay } from './time-of-day.ts';

type Started = Pick<RecentExecution, 'started_by' | 'scheduled_at'>;

/** The text of the API has the due time in the time zone of the job, and this interface uses that of the browser. */
const localTrigger = ({ started_by: starter, scheduled_at: due }: Started): string =>
  starter === undefined ? 'schedule' : describeStarter(starter, () => timeOfDay(due));

/** Names what started a run, such as `Schedule`, `By ann` or `Rerun of 02:00 by ben`. */
export const triggerWords = (run: Started): string => capital(localTrigger(run));

/** Says who has marked a step as done, if that is known. */
export const markedWords = (who: string | undefined): string =>
  capital(describeStarter({ how: 'done', who: who || undefined }, () => ''));

/** The beginning of a sentence that ends with the start time of the run, such as `Started by ann`. */
export function startWords(run: Started): string {
  if (run.started_by === undefined) return 'Scheduled';
  if (run.started_by.how === 'done') return triggerWords(run);
  return isAdverbial(run.started_by) ? `Started ${localTrigger(run)}` : `${triggerWords(run)}, started`;
}

/** Describes why a run was missed or skipped. */
export const reasonWords = ({
  explanation = '',
  manual,
}: Partial<Pick<UnrunLaunch, 'explanation' | 'manual'>>): string =>
  manual ? `Started manually: ${explanation}` : capital(explanation);
