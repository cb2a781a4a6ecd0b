import { dayOfName, nameOfDay } from './day-names.ts';

const synonyms: readonly (readonly [RegExp, string])[] = [
  [/\bbetween\s+(\S+(?: [ap]m)?)\s+and\s+/g, '$1-'],
  [/\s*(?:\b(?:to|until|till|through|thru)\b|\.\.)\s*/g, '-'],
  [/\b(?:weekdays?|workdays?)\b/g, 'mon-fri'],
  [/\bweekends?\b/g, 'sat-sun'],
  [/\b(?:not|never|excluding)\b|!/g, ' except '],
  [/\b(?:daily|every day|only|from|on|and)\b/g, ' '],
  [/\bmidnight\b/g, '12am'],
  [/\bnoon\b/g, '12pm'],
];

const time = String.raw`(\d\d?)(?:[:.h]?(\d\d))?(?::00)?(?: ?([ap])\.?m\b\.?|h\b)?`;
const timeRange = new RegExp(`^${time}-${time}$`);
const word = new RegExp(`${time}-${time}|[a-z]+(?:-[a-z]+)?|[^\\s,:]`, 'g');

interface Part {
  readonly isExcept: boolean;
  readonly days: string[];
  readonly times: string[];
}

/**
 * Guesses the right spelling of hours such as `10pm-5am` or `8-18 on weekdays`. Null if the text has unknown words. The
 * result is only suggested, because people don't agree on whether `22-5` includes 05:30.
 */
export function respellHours(text: string): string | null {
  const plain = synonyms.reduce((sum, [pattern, meaning]) => sum.replace(pattern, meaning), text.toLowerCase());
  const parts: Part[] = [];
  for (const clause of plain.split(/[;\n]|(?=\bexcept\b)/)) {
    const words = [...(clause.match(word) ?? [])];
    const isExcept = words[0] === 'except';
    const found = partsOf(words.slice(isExcept ? 1 : 0), isExcept);
    if (found === null || (isExcept && found.length === 0)) return null;
    parts.push(...found);
  }
  return parts
    .map(({ isExcept, days, times }) => [isExcept ? 'except' : '', days.join(','), times.join(',')])
    .map((words) => words.filter((each) => each !== '').join(' '))
    .join('; ');
}

/** Days and times may come in either order. A new part begins when the kind that came first comes again. */
function partsOf(words: readonly string[], isExcept: boolean): readonly Part[] | null {
  const parts: Part[] = [];
  const kindOf = (written = ''): 'times' | 'days' => (/^\d/.test(written) ? 'times' : 'days');
  for (const [index, written] of words.entries()) {
    const kind = kindOf(written);
    const respelled = kind === 'times' ? respellTimes(written) : respellDays(written);
    if (respelled === null) return null;
    if (index === 0 || (kind === kindOf(words[0]) && kind !== kindOf(words[index - 1])))
      parts.push({ isExcept, days: [], times: [] });
    parts.at(-1)?.[kind].push(respelled);
  }
  return parts;
}

function respellDays(range: string): string | null {
  const days = range.split('-').map((name) => dayOfName(name.replace(/days$/, 'day'), 2));
  return days.every((day) => day !== null) ? days.map(nameOfDay).join('-') : null;
}

function respellTimes(range: string): string | null {
  const [, from, fromMinute = '00', fromHalf, until, untilMinute = '00', untilHalf] = timeRange.exec(range) ?? [];
  if (from === undefined || until === undefined) return null;
  let [fromHour, untilHour] = [hourOf(from, fromHalf) % 24, hourOf(until, untilHalf)];
  // `1-5pm` begins in the afternoon, and `9-5` ends then.
  if (fromHalf === undefined && untilHalf === 'p' && fromHour + 12 < untilHour) fromHour += 12;
  if (untilHalf === undefined && /^[1-9]$/.test(until) && untilHour < fromHour && fromHour <= 12) untilHour += 12;
  if (untilHour === 0 && untilMinute === '00') untilHour = 24;
  if (Number(from) > 24) return null;
  const pad = (hour: number): string => String(hour).padStart(2, '0');
  return `${pad(fromHour)}:${fromMinute}-${pad(untilHour)}:${untilMinute}`;
}

function hourOf(written: string, half: string | undefined): number {
  const hour = Number(written);
  return half === undefined || hour > 12 ? hour : (hour % 12) + (half === 'p' ? 12 : 0);
}
