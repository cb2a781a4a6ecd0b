import { isAlwaysOpen, MINUTES_PER_DAY, MINUTES_PER_WEEK } from './hours.ts';
import { partsOfHours, readHours } from './read-hours.ts';

/*
 * Valid hours that almost certainly mean something else. Most come from YAML, which splits `[SAT,SUN 02:00-04:00]` into
 * two items, so that each is a part of its own.
 */

const isExcept = (part: string): boolean => /^except\s/i.test(part);
const hasDays = (part: string): boolean => /^[a-z]/i.test(part.replace(/^except\s+/i, ''));
const hasTimes = (part: string): boolean => /\d/.test(part);

/** Returns the mistake with the right spelling. Null if there is none, or if the hours are invalid. */
export function findHoursMistake(text: string): string | null {
  const read = readHours(text);
  if ('error' in read) return null;
  const parts = partsOfHours(text);
  for (const [at, part] of parts.entries()) {
    const mistake = at === 0 ? null : findSplitPart(parts[at - 1] ?? '', part);
    if (mistake !== null) return mistake;
  }
  const edges = new Set(read.hours.ranges.flatMap(({ from, until }) => [from, until % MINUTES_PER_WEEK]));
  const isLastMinute = (minute: number): boolean => (minute + 1) % MINUTES_PER_DAY === 0;
  if (![...edges].some((minute) => isLastMinute(minute) && edges.has((minute + 1) % MINUTES_PER_WEEK))) return null;
  return 'a range in hours excludes its end, so 23:59 leaves a gap of a minute before midnight: write 24:00';
}

function findSplitPart(before: string, part: string): string | null {
  if (isExcept(part)) return null;
  const choice = (effect: string, meant: string): string =>
    `in hours, ${effect}: write "${meant}". If this is intended, write "${part}" first`;
  const continuesDays = !hasTimes(before) && hasDays(part);
  const continuesTimes = hasTimes(before) && !hasDays(part);
  if (isExcept(before)) {
    const meant = continuesDays || continuesTimes ? `${before},${part}` : `${before}; except ${part}`;
    return choice(`"except" doesn't apply to "${part}", which is allowed instead`, meant);
  }
  if (continuesTimes && hasDays(before)) return choice(`"${part}" applies to every day`, `${before},${part}`);
  if (!continuesDays || !hasTimes(part) || before.includes(',')) return null;
  // Nobody would list all seven days before one range of times.
  const both = readHours(`${before}; ${part.replace(/\s*\d.*/s, '')}`);
  const isWholeWeek = 'hours' in both && isAlwaysOpen(both.hours);
  return isWholeWeek ? null : choice(`"${before}" allows all times of the day`, `${before},${part}`);
}
