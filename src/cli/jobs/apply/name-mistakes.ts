import { textOf } from '../../../encoding/json-object.ts';
import { parentsIn, withApi } from '../../client/api-client.ts';
import { CliError, type CliHost } from '../../program/types.ts';
import type { JobFiles } from './job-files.ts';
import { findNameMistakes } from './plan.ts';
import { relevantJobs } from './stored-jobs.ts';
/* Files with unknown keys get no plan. Their wrong names and parents are still reported in the same round. */

/** Returns the parents that aren't in the files. They may exist on the server. */
export function outsideParents({ jobs }: JobFiles): readonly string[] {
  const names = new Set(jobs.map(({ job }) => textOf(job, 'name')));
  return [...new Set(jobs.flatMap(({ job }) => parentsIn(job)))].filter((name) => !names.has(name));
}

export const nameMistakesOffline = (files: JobFiles): readonly string[] =>
  findNameMistakes(
    files.jobs,
    outsideParents(files).map((name) => ({ name })),
  );

export async function nameMistakes(
  files: JobFiles,
  api: string | undefined,
  host: CliHost,
): Promise<readonly string[]> {
  if (outsideParents(files).length === 0) return nameMistakesOffline(files);
  try {
    const stored = await withApi(api, host, (client) => relevantJobs(client, files, null, false));
    return findNameMistakes(files.jobs, stored);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    // The mistakes in the files come first, so their exit code doesn't depend on the server.
    return nameMistakesOffline(files);
  }
}
