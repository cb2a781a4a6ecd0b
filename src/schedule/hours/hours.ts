export const MINUTES_PER_DAY = 1_440;
export const MINUTES_PER_WEEK = 7 * MINUTES_PER_DAY;

/** A period in minutes of local time, counted from Monday at 00:00. It excludes its end. */
export interface WeekRange {
  readonly from: number;
  readonly until: number;
}

/** The local times of a week at which a job may start. */
export interface Hours {
  /**
   * In ascending order, and never empty. The ranges don't touch each other, not even at the end of the week: the last one
   * may continue into the next week instead. Hours that are always open are a single range of a whole week.
   */
  readonly ranges: readonly WeekRange[];
}

export const isAlwaysOpen = ({ ranges }: Hours): boolean =>
  ranges.some(({ from, until }) => until - from === MINUTES_PER_WEEK);

/** Returns the times that are allowed and not excluded, or null if there are none. The ranges may continue into the next week. */
export function hoursOf(allowed: readonly WeekRange[], excluded: readonly WeekRange[]): Hours | null {
  const edges = [...allowed, ...excluded].flatMap(({ from, until }) => [from, until % MINUTES_PER_WEEK]);
  const starts = [...new Set([0, ...edges])].sort((a, b) => a - b);
  const ranges: { readonly from: number; until: number }[] = [];
  for (const [index, from] of starts.entries()) {
    if (!covers(allowed, from) || covers(excluded, from)) continue;
    const until = starts[index + 1] ?? MINUTES_PER_WEEK;
    const previous = ranges.at(-1);
    if (previous?.until === from) previous.until = until;
    else ranges.push({ from, until });
  }
  const [first, last] = [ranges[0], ranges.at(-1)];
  if (first === undefined || last === undefined) return null;
  if (first === last || first.from > 0 || last.until < MINUTES_PER_WEEK) return { ranges };
  last.until += first.until;
  return { ranges: ranges.slice(1) };
}

const covers = (ranges: readonly WeekRange[], minute: number): boolean =>
  ranges.some(({ from, until }) => (minute >= from && minute < until) || minute + MINUTES_PER_WEEK < until);
