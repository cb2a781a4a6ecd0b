import type { JobDay, JobDays } from '../../../../../../dist/api-types.d.ts';
import { type DayResult, describeCounts, resultOfCounts } from '../../../../../state/runs/explanations/day-words.ts';
import { datesBetween, startOfMonth } from './dates.ts';

export interface ShownDay {
  readonly date: string;
  readonly mark: DayResult | 'none' | 'unknown';
  /** Its results in words. */
  readonly text: string;
  readonly line: JobDay | undefined;
}

/** Returns each day from the first month with a run until today. */
export function shownDaysOf(answer: JobDays): readonly ShownDay[] {
  const lines = new Map(answer.days.map((line) => [line.date, line]));
  const first = startOfMonth(answer.days[0]?.date ?? answer.last_day);
  return datesBetween(first, answer.last_day).map((date): ShownDay => {
    const line = lines.get(date);
    const isComplete = date >= answer.complete_since;
    if (line === undefined)
      return { date, line, mark: isComplete ? 'none' : 'unknown', text: isComplete ? 'No runs' : 'Not known' };
    const counts = describeCounts(line.runs, answer.has_parents);
    return { date, line, mark: resultOfCounts(line.runs), text: isComplete ? counts : `At least ${counts}` };
  });
}
