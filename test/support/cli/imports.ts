import { parseAllDocuments } from 'yaml';
import { readJob } from '../../../src/state/jobs/spelling/read-job.ts';
import { cli, noTerminal } from './cli.ts';

/** Returns the jobs in the output of `jobs import`, with the keys of the API. */
export const jobsIn = (output: string) =>
  [...parseAllDocuments(output)]
    .map((one) => one.toJS())
    .filter((one) => one !== null && !('update' in one))
    .map((one): typeof one => ('prune' in one ? one : readJob(one).job));

/** Runs `jobs import` with a text as its standard input. The time is 1970-01-01T00:00:00Z. */
export async function imported(text: string, ...flags: readonly string[]) {
  const result = await cli(['jobs', 'import', '-', ...flags], {}, 0, noTerminal, text);
  return { ...result, jobs: jobsIn(result.out) };
}
