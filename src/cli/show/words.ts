import { type RunMarks, runWord } from '../../state/runs/explanations/run-words.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';

/** A job in the state `never_runs` does run again when its node is back. */
export const problemStateWords = (state: string, marks?: RunMarks): string =>
  state === 'never_runs' ? "can't run" : runWord(state, marks);

export const quantity = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** Formats an estimate, such as `about 3 min left`. Empty if there is none. */
export function remainingText(remainingMs: number | undefined): string {
  if (remainingMs === undefined) return '';
  const unitMs = remainingMs < 120_000 ? 1_000 : 60_000;
  return `about ${formatDuration(Math.max(1, Math.round(remainingMs / unitMs)) * unitMs)} left`;
}
