import { toPlainText } from '../../encoding/plain-text.ts';

/**
 * Maximum length of a line that is read, and of the text by which errors are grouped. Longer lines are rare, and their
 * beginning is enough to recognise the error.
 */
const READ_CHARACTERS = 2_000;
const KEY_CHARACTERS = 250;

const month = '(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[a-z]{0,6}';
const weekday = '(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]{0,6}';
const clock = String.raw`\d{1,2}:\d\d(?::\d\d)?(?:[.,]\d+)?`;
const zone = String.raw`(?:\s?(?:Z|UTC|GMT|[+-]\d\d:?\d\d)(?![\w:]))?`;
const date = String.raw`(?:\d{2,4}[-/.]\d\d?[-/.]\d{2,4}|${month} +\d{1,2}(?:,? \d{4})?|\d{1,2}[ /-]${month}(?:[ /-]\d{4})?)`;

/** A date, a time of day, or both, in the formats of common log libraries. */
const time = `(?:(?:${weekday},? +)?${date}(?:[T :,]+${clock}${zone}(?: \\d{4})?)?|${clock}${zone})`;
const timeAtStart = new RegExp(String.raw`^[[(<]?${time}[\])>]?(?![\w-]):?\s*`);
const anyTime = new RegExp(String.raw`(?<![\w.-])${time}(?!\w)`, 'g');

/** Returns the line without colours, and without the time with which many programs begin a line. */
export const errorText = (line: string): string =>
  toPlainText(line.slice(0, READ_CHARACTERS)).trim().replace(timeAtStart, '');

const uuid = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/gi;
/** Words that contain a digit. */
const numberedWord = /[a-z]*\d[a-z\d]*/gi;
/** Addresses, versions, and numbers with thousands separators, after their digits were replaced with 0. */
const joinedNumbers = /0(?:[.,:/-]+0)+/g;
const signedNumber = /(?<![\w)\]])[-+]0/g;

/** Replaces numbers and IDs with 0. Letters in front of a number are kept, because they are often a name: "web12". */
function withoutDigits(word: string): string {
  const isHexadecimal = /^[0-9a-f]+$/i.test(word);
  const [, name = ''] = isHexadecimal ? [] : (/^([a-z]+)\d+$/i.exec(word) ?? []);
  return `${name}0`;
}

/**
 * Returns a text that is the same for all error lines with the same cause. It ignores numbers other than an HTTP status, IDs, times, colours and,
 * if given, the name of the job. Problems and runs are grouped by this text.
 */
export function errorGroupKey(line: string, job = ''): string {
  const text = errorText(line);
  // Compiling an expression for each job would take longer than everything else.
  const namesJob = job !== '' && text.includes(job);
  const shared = namesJob ? text.replaceAll(new RegExp(`(?<![\\w-])${job}(?![\\w-])`, 'g'), '') : text;
  // An expired token and an overloaded server are different problems.
  const [, status] = /\b(?:HTTP(?:\/[\d.]+)?|status(?: code)?|returned error)[ :=]+([45]\d\d)\b/i.exec(shared) ?? [];
  const key = shared
    .replace(anyTime, '0')
    .replace(uuid, '0')
    .replace(numberedWord, withoutDigits)
    .replace(joinedNumbers, '0')
    .replace(signedNumber, '0')
    .replace(/\s+/g, ' ')
    .slice(0, KEY_CHARACTERS);
  return status === undefined ? key : `${key} ${status}`;
}

/**
 * Returns the key of a line without the parts of the job's name, such as the customer in `billing-acme`. Undefined if it
 * contains none.
 */
export function namelessGroupKey(line: string, job: string): string | undefined {
  const parts = new Set(job.split(/[-_]/));
  const text = errorText(line);
  const nameless = text.replace(/[a-z\d]+/gi, (word) => (parts.has(word.toLowerCase()) ? '*' : word));
  return nameless === text ? undefined : errorGroupKey(nameless.replace(/\*(?:[-_ ]\*)+/g, '*'));
}
