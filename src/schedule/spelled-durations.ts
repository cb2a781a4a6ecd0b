import { goDurationMs } from '../encoding/go-text.ts';

/** Length of each unit in seconds, by its singular or abbreviation. */
const unitSeconds: ReadonlyMap<string, number> = new Map([
  ['s', 1],
  ['sec', 1],
  ['second', 1],
  ['m', 60],
  ['min', 60],
  ['minute', 60],
  ['h', 3_600],
  ['hr', 3_600],
  ['hour', 3_600],
  ['d', 86_400],
  ['day', 86_400],
  ['w', 604_800],
  ['wk', 604_800],
  ['week', 604_800],
]);

/**
 * Converts durations such as `1d`, `2 weeks` or `1 hour 30 min` to Go's format, which has no units longer than an hour.
 * Null if the text isn't such a duration, or isn't a whole number of seconds.
 */
export function goDurationOf(text: string): string | null {
  if (!/^(?:\d+(?:\.\d+)?\s*[a-z]+\s*)+$/i.test(text) || text.length > 64) return null;
  let total = 0;
  for (const [, number = '', unit = ''] of text.matchAll(/(\d+(?:\.\d+)?)\s*([a-z]+)/gi)) {
    const name = unit.toLowerCase();
    // `ms` is not the plural of `m`.
    if (name === 'ms') return null;
    const seconds = unitSeconds.get(name) ?? unitSeconds.get(name.replace(/s$/, ''));
    if (seconds === undefined) return null;
    total += Number(number) * seconds;
  }
  return Number.isSafeInteger(total) ? writeSeconds(total) : null;
}

/** Converts a duration such as `30d` to Go's format. Returns all other texts unchanged, also those with spaces. */
export const goDurationOrSame = (text: string): string =>
  goDurationMs(text) === null && !/\s/.test(text) ? (goDurationOf(text) ?? text) : text;

/** Returns the length of a duration such as `5m`, `1h30m`, `7d` or `2 weeks`. Null if the text isn't a duration. */
export function durationMsOf(text: string): number | null {
  return goDurationMs(text) ?? goDurationMs(goDurationOf(text) ?? '');
}

function writeSeconds(total: number): string {
  const parts = [
    [Math.floor(total / 3_600), 'h'],
    [Math.floor(total / 60) % 60, 'm'],
    [total % 60, 's'],
  ] as const;
  return (
    parts
      .filter(([count]) => count > 0)
      .map((part) => part.join(''))
      .join('') || '0s'
  );
}
