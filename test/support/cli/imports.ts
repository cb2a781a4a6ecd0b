import { parseAllDocuments } from 'yaml';
import { cli, noTerminal } from './cli.ts';

/** Returns the jobs in the output of `jobs import`. */
export const jobsIn = (output: string) =>
  [...parseAllDocuments(output)].map((one) => one.toJS()).filter((one) => one !== null && !('update' in one));

/** Runs `jobs import` with a text as its standard input. The time is 1970-01-01T00:00:00Z. */
export async function imported(text: string, ...flags: readonly string[]) {
  const result = await cli(['jobs', 'import', '-', ...flags], {}, 0, noTerminal, text);
  return { ...result, jobs: jobsIn(result.out) };
}
