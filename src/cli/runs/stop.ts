import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { stampOfRunId } from '../../state/runs/runs.ts';
import { type ApiClient, codeOf, objectIn, refusalOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import { attemptPath, jobPath } from './attempt-requests.ts';
import { countPlannedRuns } from './planned-runs.ts';

interface StopOptions extends ApiOptions {
  readonly all?: true;
  readonly waiting?: true;
  readonly wait?: true;
}

export function addStopCommand(parent: Command, host: CliHost): void {
  const command = parent
    .command('stop <job> [id]')
    .description('Stop a run, with its remaining nodes and retries. With the id of an attempt, only stop that attempt')
    .usage('<job> [id] [options]')
    .option('--all', 'Stop all runs of the job that are running or, if there are none, all that wait')
    .option('--waiting', 'With --all: also stop each run, retry, delivery and step of a rerun that waits')
    .option('--wait', 'Wait until all processes have ended');
  addApiOptions(command).action(async (job: string, id: string | undefined, options: StopOptions) => {
    if (options.all && id !== undefined)
      throw new CliError(
        "--all stops every running attempt of the job, so it can't be combined with the id of an attempt",
      );
    if (options.waiting && !options.all)
      throw new CliError(
        `--waiting stops all that is due, so it needs --all: carillon stop ${visible(job)} --all --waiting`,
      );
    await withApi(options.api, host, async (client) => {
      const stop = { client, host, job, options };
      if (id === undefined) await stopRuns(stop, undefined);
      // If a run has nothing to stop, the route for attempts says why.
      else if (id.includes('-') || stampOfRunId(id) === null || !(await stopRuns(stop, id)))
        await stopAttempt(stop, id);
    });
  });
}

interface Stop {
  readonly client: ApiClient;
  readonly host: CliHost;
  readonly job: string;
  readonly options: StopOptions;
}

const stopLine = (id: string, { wait }: StopOptions): string =>
  wait ? `${visible(id)} was stopped\n` : `Stopping ${visible(id)}\n`;

async function stopAttempt({ client, host, job, options }: Stop, id: string): Promise<void> {
  const about = `attempt ${visible(id)} of job ${visible(job)}`;
  const path = attemptPath(job, id, options.wait ? '/stop?wait' : '/stop');
  const answer = await client.ask({ method: 'POST', path, about, ...(options.wait && { timeoutMs: 0 }) });
  host.output.out(options.json ? `${answer.text}\n` : stopLine(id, options));
}

/** Returns false if the given run had nothing to stop. */
async function stopRuns({ client, host, job, options }: Stop, run: string | undefined): Promise<boolean> {
  const { all, waiting, wait, json } = options;
  const about = `job ${visible(job)}`;
  const path = jobPath(job, wait ? '/stop?wait' : '/stop');
  const hadDuePlans = all === true && (await countPlannedRuns(client, job)).waiting > 0;
  // Ending a million planned runs takes minutes.
  const answer = await client.send({
    method: 'POST',
    path,
    about,
    body: JSON.stringify({ run, all, waiting }),
    ...((wait || all) && { timeoutMs: 0 }),
  });
  if (codeOf(answer) === 'several_runs') throw askWhich(String(JSON.parse(answer.text).message));
  if (answer.status !== 200) throw refusalOf(answer, about);
  const { stopped, remaining, found, elsewhere, after_pause: afterPause = [] } = objectIn(answer);
  if (stopped.length === 0 && run !== undefined) return false;
  const isHeld = remaining.planned > 0 && (await countPlannedRuns(client, job)).held;
  const rest = json ? '' : describeRemaining(visible(job), remaining, isHeld);
  if (!found)
    throw new CliError(
      `${about} has no running attempts${remaining.waiting > 0 ? `\n${rest}`.trimEnd() : ''}`,
      exitCodes.notFound,
    );
  if (json) host.output.out(stopped.map((one) => `${JSON.stringify(one)}\n`).join(''));
  else if (run !== undefined) host.output.out(stopLine(run, options));
  // Planned runs that wait in their own records, for example for their hours, have no IDs yet.
  else if (stopped.length === 0 && hadDuePlans) host.output.out(`The waiting work of ${visible(job)} was stopped\n`);
  else host.output.out(stopped.map((one) => stopLine(textOf(one, 'id') || textOf(one, 'run'), options)).join(''));
  for (const { job: name, scheduled_at: dueAt } of afterPause)
    host.output.error(`The run of ${visible(name)} for ${shownTime(dueAt)} won't start after the pause.\n`);
  if (elsewhere > 0)
    host.output.error(
      `${quantity(elsewhere, 'attempt')} may still be running outside Carillon, which has only stopped waiting for the result.\n`,
    );
  host.output.error(rest);
  return true;
}

function askWhich(message: string): CliError {
  const [sentence = '', ids = ''] = visible(message).split(': ');
  return new CliError(
    `${sentence}. Pass the id of one, or use --all to stop all of them\n  ${ids.replaceAll(' ', '\n  ')}`,
  );
}

type Remaining = Readonly<Record<'running' | 'waiting' | 'planned' | 'not_done', number>> & { readonly next?: string };

function describeRemaining(
  job: string,
  { running, waiting, planned, not_done: notDone, next }: Remaining,
  isHeld: boolean,
): string {
  const hold = isHeld ? 'A pause holds them.' : `To hold them: carillon pause ${job} --until TIME`;
  const lines = [
    running + waiting === 0 && `Nothing else of ${job} is running or waiting.`,
    running > 0 && `Still running: ${quantity(running, 'attempt')}.`,
    waiting > 0 && `Will still start: ${quantity(waiting, 'waiting run')}.`,
    running + waiting > 0 && `To stop all that is due: carillon stop ${job} --all --waiting`,
    planned > 0 && `Planned for later: ${quantity(planned, 'run')}. ${hold}`,
    next !== undefined && `The schedule is due again at ${shownTime(next)}.`,
    notDone > 0 && `Not done: ${quantity(notDone, 'run')}. To repeat: carillon rerun --not-done --job ${job}`,
  ];
  return lines.flatMap((line) => (line === false ? [] : `${line}\n`)).join('');
}
