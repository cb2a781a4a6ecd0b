import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import {
  describePausedSteps,
  describeRunAfterPause,
  describeRunWithoutParents,
  describeUndoneDueRun,
} from '../../state/runs/explanations/manual-runs.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, listOf, objectIn } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import type { CliHost } from '../program/types.ts';
import { wordOf } from '../show/shell-words.ts';
import { jobPath } from './attempt-requests.ts';
import { choosePermission, type Permission, type PermissionOptions } from './run-permission.ts';

/* What people should know before they run a job by hand. */

export type JobWithHealth = Answer<'GET /v1/jobs/{job}'>;

export interface WarningOptions extends PermissionOptions {
  readonly command?: string;
  readonly env?: string;
}

/** Undefined if the job can't be read. The request that starts it then reports why. */
export async function readHealth(client: ApiClient, name: string): Promise<JobWithHealth | undefined> {
  const answer = await client.send({
    method: 'GET',
    path: jobPath(name, '?health=true'),
    about: `job ${visible(name)}`,
  });
  return answer.status === 200 ? objectIn(answer) : undefined;
}

export function warnOfPausedSteps(job: JobWithHealth | undefined, host: CliHost): void {
  if (job?.paused_steps !== undefined)
    host.output.error(`Warning: ${visible(describePausedSteps(job.paused_steps))}\n`);
}

/** If the run is probably not what the user wants, a terminal asks. Scripts only get the warnings. */
export async function confirmRun(
  client: ApiClient,
  job: JobWithHealth,
  options: WarningOptions,
  host: CliHost,
): Promise<Permission> {
  const isTrial = (options.command ?? options.env) !== undefined;
  const warn = (text: string): void => host.output.error(`Warning: ${visible(text)}\n`);
  if (job.runs_after_pause === true) warn(describeRunAfterPause(job.name));
  for (const text of options.failedNodes ? [] : parentWarnings(job, isTrial)) warn(text);
  if (!isTrial) warnOfPausedSteps(job, host);
  const settlesDueRun = options.failedNodes === true || job.latest_only === true;
  const undone = settlesDueRun ? undefined : await undoneWarning(client, job);
  if (undone !== undefined) warn(undone);
  const isDoubtful = undone !== undefined && job.undone_for !== undefined && !isTrial;
  return await choosePermission(client, job, { ...options, isDoubtful }, host);
}

function parentWarnings(job: JobWithHealth, isTrial: boolean): readonly string[] {
  const parent = textOf(job, 'parent_job');
  if (parent === '') return [];
  const children = listOf(job, 'dependent_jobs');
  const warning = describeRunWithoutParents(job.after?.jobs ?? [parent], isTrial ? null : children);
  const selection = job.not_repeated === undefined ? '--for DATE' : '--not-done';
  const advice = `To run it with these values: carillon rerun --job ${wordOf(job.name)} ${selection}`;
  const trial = `a run with --command or --env doesn't start ${children.join(' and ')}`;
  return [...(isTrial && children.length > 0 ? [trial] : []), `${warning}. ${advice}`];
}

async function undoneWarning(client: ApiClient, job: JobWithHealth): Promise<string | undefined> {
  const name = wordOf(job.name);
  if (job.undone_for !== undefined) {
    const date = `--for ${wordOf(job.undone_for)}`;
    const advice = `To repeat that one: carillon rerun --job ${name} ${date}. If you have done it by hand: carillon jobs done ${name} ${date}`;
    return `this run is for today, and the run for ${job.undone_for} is not done. ${advice}`;
  }
  if (job.undone_due_time === undefined) return undefined;
  const dueTime = (await timeFormatFor(client, job.name))(job.undone_due_time);
  const selection = `--job ${name} --only ${dueTime}`;
  const advice = `Only 'carillon rerun ${selection}' repeats it. If this additional run does its work, remove it from the list: carillon jobs dismiss ${selection}`;
  return `${describeUndoneDueRun(dueTime)}. ${advice}`;
}
