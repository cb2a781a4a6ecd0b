import type { JsonObject } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { markOf } from '../../../state/jobs/applied-records.ts';
import { jobLimits } from '../../../state/jobs/limits.ts';
import { type ApiClient, sentenceOf } from '../../client/api-client.ts';
import type { CliHost } from '../../program/types.ts';

/* `apply` only deletes and enables what is its own. The key `applied` of a stored job tells it what that is. */

/** A job in a file, and whether the file disables it. */
export interface FiledMark {
  readonly name: string;
  readonly disabled: boolean;
}

/** Whether `apply` has ever saved the job, or found it unchanged. */
export const isFromFiles = (stored: JsonObject): boolean => stored.applied !== undefined;

/** Whether something other than its file has disabled the job, and the file doesn't say what it should be. */
export const staysDisabled = (filed: JsonObject, stored: JsonObject | undefined): boolean =>
  (filed.disabled ?? null) === null && stored?.disabled === true && stored.applied !== markOf(true);

/** Whether the server must be told of a job in a file. Saving a job tells it everything, unless that was disabled before. */
export const lacksMark = ({ disabled }: FiledMark, stored: JsonObject | undefined, isSaved: boolean): boolean =>
  stored !== undefined && stored.applied !== markOf(disabled) && (!isSaved || (disabled && stored.disabled === true));

/** The jobs are already as in the files, so a refusal fails nothing, and the next `apply` sends the marks again. */
export async function sendMarks(marks: readonly FiledMark[], client: ApiClient, host: CliHost): Promise<void> {
  for (let start = 0; start < marks.length; start += jobLimits.filedJobsPerRequest) {
    const body = JSON.stringify({ jobs: marks.slice(start, start + jobLimits.filedJobsPerRequest) });
    const answer = await client.send({ method: 'POST', path: 'v1/applied-jobs', body, about: 'the unchanged jobs' });
    if (answer.status < 300) continue;
    // Upgrading from 0.13: its servers lack the route.
    if (answer.status !== 404)
      host.output.error(`Note: the unchanged jobs were not recorded for --prune: ${visible(sentenceOf(answer))}\n`);
    return;
  }
}
