import type { ImportedJobs } from '../../../importers/crontab/crontab-jobs.ts';
import { type CliHost, InputFileError } from '../../program/types.ts';

/** Imported jobs from one crontab or file. */
interface PrintedJobs extends ImportedJobs {
  /** Identifies the crontab or file in messages. Empty if there is only one. */
  readonly prefix: string;
}

interface PrintOptions {
  /** Error message if nothing could be imported. Null if this isn't an error. */
  readonly emptyMessage: string | null;
  readonly notes: readonly string[];
}

/** Prints imported jobs, and on stderr what can't be imported or will be different. Returns the number of jobs. */
export function printImported(
  written: readonly PrintedJobs[],
  { output }: CliHost,
  { emptyMessage, notes }: PrintOptions,
): number {
  const refused = written.flatMap(({ text, prefix }) => refusalsIn(text).map((refusal) => `${prefix}${refusal}`));
  const count = written.reduce((sum, { jobs }) => sum + jobs, 0);
  if (count === 0 && emptyMessage !== null && refused.length > 0) throw new InputFileError([emptyMessage, ...refused]);
  for (const { text } of written) output.out(text);
  for (const refusal of refused) output.error(`${refusal}\n`);
  for (const note of new Set([...notes, ...written.flatMap((one) => one.notes)])) output.error(`${note}\n`);
  return count;
}

const refusalsIn = (text: string): readonly string[] =>
  [...text.matchAll(/^# (NOT IMPORTED.*)((?:\n# {3}.*)+)/gm)].map(([, what, lines = '']) => {
    const reasons = lines.split('\n#   ').slice(1);
    return reasons.length === 1 ? `${what} (${reasons[0]})` : [`${what}:`, ...reasons].join('\n  - ');
  });
