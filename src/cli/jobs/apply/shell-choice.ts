import { shellWithPipefail } from '../../../common/shells.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { runsProgram } from '../../../state/conversion/former-commands.ts';
import { hasDefaultShell, interpreterOf, withShellOfPod } from '../../../state/jobs/definition/script-config.ts';
import { isForWindows } from '../../../state/jobs/definition/shell-config.ts';
import type { SubmittedJob } from '../../../state/jobs/records.ts';
import { answersYes } from '../../program/shared.ts';
import type { CliHost } from '../../program/types.ts';
import { readSubmitted } from '../decoded-jobs.ts';
import type { FiledJob } from './job-files.ts';
import { failOn } from './plan.ts';

/*
 * A script that was written for plain `sh` may rely on going on after a failure, and nothing shows whether it does. So a
 * file that names no shell doesn't silently move such a job to the default one.
 */

const plainShells: ReadonlySet<string> = new Set(['true', 'sh', '/bin/sh', shellWithPipefail]);

const settingsOf = (job: JsonObject): JsonObject => (isJsonObject(job.executor_config) ? job.executor_config : {});

function configOf(job: SubmittedJob): StringMap {
  const config = job.executorConfig ?? {};
  return job.executor === 'kubernetes' ? withShellOfPod(config) : config;
}

/** Returns the plain `sh` of the stored job, if the file would replace it with the default shell. Otherwise null. */
function findReplacedShell(filed: JsonObject, stored: JsonObject | undefined): string | null {
  const shell = stored === undefined ? '' : textOf(settingsOf(stored), 'shell');
  if (stored === undefined || !plainShells.has(shell)) return null;
  const [before, after] = readSubmitted([stored, filed]);
  if (before === undefined || after === undefined || !runsProgram(after) || isForWindows(after)) return null;
  return interpreterOf(configOf(before)) === null && hasDefaultShell(configOf(after)) ? shell : null;
}

/** Asks which shell these jobs get. Without `mayAsk`, refuses them with the two lines between which to choose. */
export async function withChosenShells(
  filed: readonly FiledJob[],
  stored: readonly JsonObject[],
  mayAsk: boolean,
  host: CliHost,
): Promise<readonly FiledJob[]> {
  const storedByName = new Map(stored.map((job) => [job.name, job]));
  const chosen: FiledJob[] = [];
  const problems: string[] = [];
  for (const entry of filed) {
    const { job, file, renamedFrom } = entry;
    const shell = findReplacedShell(job, storedByName.get(job.name) ?? storedByName.get(renamedFrom));
    const keepingLine = `shell: ${shell === 'true' ? 'sh' : shell}`;
    const about = visible(`${file}: job ${JSON.stringify(job.name)} runs with plain sh, but the file names no shell`);
    if (shell !== null && !mayAsk)
      problems.push(
        `${about}. To keep it, write "${keepingLine}". To stop at each failure, write "shell: bash -eo pipefail"`,
      );
    if (
      shell === null ||
      !mayAsk ||
      (await answersYes(`${about}. Use bash -eo pipefail, which stops at each failure?`, host))
    ) {
      chosen.push(entry);
      continue;
    }
    host.output.error(`The job keeps its shell. To avoid this question, add "${keepingLine}" to it\n`);
    chosen.push({ ...entry, job: { ...job, executor_config: { ...settingsOf(job), shell } } });
  }
  failOn(problems);
  return chosen;
}
