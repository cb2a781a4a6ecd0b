/**
 * The user interface is in English with a 24-hour clock. Dates and numbers use the same language, regardless of the
 * browser's settings.
 */
export const locale = 'en-GB';

/** Formats a number with its noun: "1 job", "1,204 jobs". */
export const countText = (count: number, one: string, many = `${one}s`): string =>
  `${count.toLocaleString(locale)} ${count === 1 ? one : many}`;

export const capital = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);

/** Formats each entry of a map as `key=value`. */
export const pairTexts = (map: Readonly<Record<string, string>> | null): readonly string[] =>
  Object.entries(map ?? {}).map((pair) => pair.join('='));

const shares = new Intl.NumberFormat(locale, { style: 'percent', maximumSignificantDigits: 2 });

/** Formats a number between 0 and 1 as a percentage: "7%", "0.46%". */
export const percent = (share: number): string => shares.format(share);

const made = new Map<string, Intl.DateTimeFormat>();

/**
 * Caches date formatters, because creating one takes a hundred times as long as using it. `toLocaleTimeString` creates
 * a new one for each call.
 */
export function dateFormat(options: Intl.DateTimeFormatOptions, language = locale): Intl.DateTimeFormat {
  const key = `${language} ${JSON.stringify(options)}`;
  const format = made.get(key) ?? new Intl.DateTimeFormat(language, options);
  made.set(key, format);
  return format;
}
