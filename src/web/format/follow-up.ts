import type { RecentExecution } from '../../../dist/api-types.d.ts';
import { nameRun } from '../../common/starters.ts';
import { capital } from './formats.ts';
import { timeOfDay } from './time-of-day.ts';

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
export const repetitionWords = ({
  scheduled_at,
  repeated_by: repetition,
}: Pick<RecentExecution, 'scheduled_at' | 'repeated_by'>): string =>
  repetition === undefined
    ? ''
    : `${capital(nameRun(repetition.started_by ?? { how: 'rerun' }, () => timeOfDay(scheduled_at)))} ${endWords[repetition.state]} ${timeOfDay(repetition.at)}`;
