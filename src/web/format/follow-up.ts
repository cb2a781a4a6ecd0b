import type { RecentExecution, UnrunLaunch } from '../../../dist/api-types.d.ts';
import { nameRun } from '../../common/starters.ts';
import { capital, countText, locale } from './formats.ts';
import { timeOfDay } from './time-of-day.ts';
import { markedWords } from './trigger.ts';

type NextAttempt = Pick<NonNullable<RecentExecution['next_attempt']>, 'attempt' | 'attempts' | 'at'>;

/**
 * Describes a failed run with a retry that is still to come: "Failed; attempt 2 of 3 starts at 14:16". The API returns the same
 * text, but in the time zone of the job, and this interface shows all times in that of the browser.
 */
export const nextAttemptWords = ({ attempt, attempts, at }: NextAttempt): string =>
  `Failed; attempt ${attempt} of ${attempts} starts at ${timeOfDay(at)}`;

const endWords: Readonly<Record<NonNullable<RecentExecution['repeated_by']>['state'], string>> = {
  succeeded: 'succeeded at',
  failed: 'failed at',
  partially_failed: 'failed on some nodes at',
  lost: 'was lost at',
  stopped: 'was stopped at',
  replaced: 'was replaced at',
  running: 'has been running since',
};

/** Describes the run that has repeated this one: "Rerun of 02:00 by ben succeeded at 07:12". Empty if there is none. */
export function repetitionWords({
  scheduled_at,
  repeated_by: repetition,
}: Pick<RecentExecution, 'scheduled_at' | 'repeated_by'>): string {
  if (repetition === undefined) return '';
  const { started_by: starter = { how: 'rerun' }, state, at } = repetition;
  if (starter.how === 'done') return `${markedWords(starter.who)} at ${timeOfDay(at)}`;
  // Beside "Blocked by extract", "Run by extract succeeded" would seem to be about the parent.
  const subject =
    starter.how === 'parents' ? 'Repeated, and' : capital(nameRun(starter, () => timeOfDay(scheduled_at)));
  return `${subject} ${endWords[state]} ${timeOfDay(at)}`;
}

/** The same for one or more runs that were missed, skipped or blocked. */
export function unrunRepetitionWords({ count, from, repeated_runs: repeated = 0, ...run }: UnrunLaunch): string {
  if (count === 1) return repetitionWords({ ...run, scheduled_at: from });
  if (repeated === 0) return '';
  return `${repeated === count ? 'All' : `${repeated.toLocaleString(locale)} of`} ${countText(count, 'run')} repeated successfully`;
}
