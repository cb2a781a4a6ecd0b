import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { describeRunAfterPause } from '../../state/runs/explanations/manual-runs.ts';
import { codeOf, objectIn, refusalOf, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';

export function addSkipCommand(jobs: Command, host: CliHost): void {
  const skip = jobs
    .command('skip <name>')
    .description("Skip the next scheduled run. 'carillon resume' undoes this")
    .usage('<name> [options]')
    .option('--after-pause', "Instead, skip the run that waits for the end of a pause. This can't be undone");
  addApiOptions(skip).action((name: string, options: ApiOptions & { readonly afterPause?: true }) =>
    options.afterPause ? skipAfterPause(name, options, host) : skipNext(name, options, host),
  );
}

async function skipNext(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  const shown = visible(name);
  await withApi(api, host, async (client) => {
    const about = `job ${shown}`;
    const job = await client.send({ method: 'GET', path: jobPath(name, '?health=true'), about });
    if (job.status === 200 && objectIn(job).runs_after_pause === true)
      host.output.error(`Warning: ${describeRunAfterPause(shown)}\n`);
    const answer = await client.send({ method: 'POST', path: jobPath(name, '/skip'), about });
    if (codeOf(answer) === 'no_next_run')
      throw new CliError(`${shown} has no next run: carillon jobs next ${shown}`, exitCodes.refused);
    if (answer.status !== 200) throw refusalOf(answer, about);
    const at = textOf(objectIn(answer), 'at');
    // Scripts read these keys of a pause, and pass its ID to `carillon resume`.
    const until = new Date(Date.parse(at) + 1).toISOString();
    const skipped = { name, at, id: name, selector: { names: [name] }, until, on_resume: 'skip' };
    const time = await timeFormatFor(client, name);
    const told = objectIn(answer).was_waiting
      ? `Skipped the run of ${shown} that was due at ${time(at)}, and was waiting for its hours`
      : `${shown} will not run at ${time(at)}. To undo: carillon resume ${shown}`;
    host.output.out(`${json ? JSON.stringify(skipped) : told}\n`);
  });
}

async function skipAfterPause(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  const shown = visible(name);
  await withApi(api, host, async (client) => {
    const answer = await client.ask({
      method: 'DELETE',
      path: jobPath(name, '/run-after-pause'),
      about: `job ${shown}`,
    });
    const { at, cycle_at: cycle, dependent_jobs: children } = objectIn(answer);
    const time = await timeFormatFor(client, name);
    const told = `Skipped the run of ${shown} that was due at ${time(at)}. If the job is due again during the pause, it runs when the pause ends`;
    host.output.out(`${json ? answer.text : told}\n`);
    for (const child of children.map(visible))
      host.output.error(
        `Warning: the skipped run doesn't start ${child}. If that run is now listed as blocked, and no manual run of ${shown} has started ${child}, this starts it for the same cycle: carillon rerun --job ${child} --only ${visible(cycle)}\n`,
      );
  });
}
