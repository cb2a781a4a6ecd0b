/** Parts of the output that differ each time, and their placeholders in comparisons. */
const varying: readonly (readonly [RegExp, string])[] = [
  [/\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)/g, '<time>'],
  [/\b[A-Z][a-z]{2} [A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d UTC \d{4}\b/g, '<time>'],
  [/\b\d{19}\b/g, '<stamp>'],
  // The short ID of a run is the same number with base 36.
  [/\b[d-f][0-9a-z]{11}\b/g, '<run>'],
  [/\b\d+ ms\b|\b\d+\.\d s\b/g, '<duration>'],
];

export interface Comparison {
  /** Whether times must be equal, because they only depend on the commands. */
  readonly exactTimes: boolean;
}

/** Whether the commands contain a fixed time, so that the times in their output don't vary. */
export const fixesTimes = (commands: string): boolean => /from=\d{4}-/.test(commands);

/**
 * Whether the output is the one that a document shows. Repeated spaces count as one, because the width of columns
 * depends on their contents. `…` matches any text in a line, or any number of lines if it is alone in its line.
 */
export function isAsShown(shown: string, actual: string, { exactTimes }: Comparison): boolean {
  const pattern = normalise(shown, exactTimes)
    .split('\n')
    .map((line) => (line === '…' ? '(?:.*\n)*' : `${line.split('…').map(escaped).join('.*')}\n`))
    .join('');
  return new RegExp(`^${pattern}$`).test(`${normalise(actual, exactTimes)}\n`);
}

function normalise(text: string, exactTimes: boolean): string {
  const replaced = varying
    .filter(([, mark]) => !exactTimes || mark !== '<time>')
    .reduce((result, [pattern, mark]) => result.replaceAll(pattern, mark), text);
  return replaced
    .split('\n')
    .map((line) => line.replace(/\s+/g, ' ').trim())
    .join('\n')
    .trim();
}

const escaped = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
