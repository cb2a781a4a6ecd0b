import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { textOf } from '../../encoding/input-text.ts';
import { type OwnerRule, readOwnerRules } from '../../importers/crontab/job-owners.ts';
import { fileBytes } from '../jobs/apply/job-files.ts';
import { CliError, type CliHost, messageOf } from '../program/types.ts';

/** The value of `--owners` in the help of commands. */
export const ownersOption = [
  '--owners <file>',
  'File with rules that determine the owners of the jobs (default: MAILTO, or the user)',
] as const;

/** Reads the file with rules for the owners of jobs. */
export function readOwnersFile(path: string | undefined, { config }: CliHost): readonly OwnerRule[] {
  if (path === undefined) return [];
  try {
    return readOwnerRules(textOf(readFileSync(resolve(config.workingDirectory, path)), fileBytes));
  } catch (error) {
    throw new CliError(`--owners ${path}: ${messageOf(error)}`);
  }
}
