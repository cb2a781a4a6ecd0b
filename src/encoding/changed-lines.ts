import { structuredPatch } from 'diff';

export interface ChangedLine {
  readonly sign: '-' | '+' | ' ';
  readonly text: string;
}

/** Number of unchanged lines that are shown before and after the changed ones. */
const CONTEXT_LINES = 2;
/** The time of a comparison grows with the square of the number of changed lines. */
const MAX_CHANGED_LINES = 1_000;

const gap: ChangedLine = { sign: ' ', text: '…' };

/** Returns the lines that were removed and added, with the lines next to them. Null stands for a text that isn't set. */
export function changedLines(before: string | null, after: string | null): readonly ChangedLine[] {
  const options = { context: CONTEXT_LINES, maxEditLength: MAX_CHANGED_LINES };
  const patch = structuredPatch('', '', withLineEnd(before), withLineEnd(after), undefined, undefined, options);
  if (patch === undefined) return [...allLines('-', before), ...allLines('+', after)];
  return patch.hunks.flatMap(({ lines }) => [gap, ...lines.map(readLine)]).slice(1);
}

const withLineEnd = (text: string | null): string => (text === null ? '' : `${text}\n`);

const allLines = (sign: ChangedLine['sign'], text: string | null): readonly ChangedLine[] =>
  text === null ? [] : text.split('\n').map((line) => ({ sign, text: line }));

function readLine(line: string): ChangedLine {
  const [sign] = line;
  return { sign: sign === '-' || sign === '+' ? sign : ' ', text: line.slice(1) };
}
