import { describePhase } from '../../common/plan-words.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, codeOf, objectIn, refusalOf } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { wordOf } from '../show/shell-words.ts';
import { jobPath } from './attempt-requests.ts';
import type { NotDoneWork } from './not-done.ts';
import { shownParams } from './params.ts';

/* The option `--key`, which selects one planned run even if others have the same time. */

type PlannedRun = Answer<'GET /v1/jobs/{job}/planned-runs/{run}'>;
type PlannedWork = Answer<'GET /v1/jobs/{job}/planned-runs/{run}/work'>;

export const nameOfKey = (job: string, key: string): string => `planned run ${visible(key)} of job ${visible(job)}`;

export const commandForKey = (command: string, job: string, key: string): string =>
  visible(`carillon ${command} ${job} --key ${wordOf(key)}`);

const keyPath = (job: string, key: string) => `${jobPath(job, '/planned-runs')}/${encodeURIComponent(key)}` as const;

/** Returns the response with the planned run. It also exists if the job was deleted. */
export async function readPlannedRun(client: ApiClient, job: string, key: string) {
  // Such a text would change the path of the request.
  if (/^\.{0,2}$|\//.test(key)) throw new CliError(`--key must not be empty, "." or "..", or contain /`);
  const about = nameOfKey(job, key);
  const answer = await client.send({ method: 'GET', path: keyPath(job, key), about });
  if (answer.status === 200) return answer;
  if (codeOf(answer) !== 'planned_run_not_found') throw refusalOf(answer, about);
  // A misspelled job has no keys either.
  await client.ask({ method: 'GET', path: jobPath(job), about: `job ${visible(job)}` });
  throw new CliError(
    `job ${visible(job)} has no planned run with the key ${visible(key)}: it was never planned, or has expired. To search by the beginning of a key: carillon jobs planned ${visible(job)} --prefix TEXT`,
    exitCodes.notFound,
  );
}

async function readWork(client: ApiClient, job: string, key: string): Promise<PlannedWork> {
  const path = `${keyPath(job, key)}/work` as const;
  return objectIn(await client.ask({ method: 'GET', path, about: nameOfKey(job, key) }));
}

/** Returns the entry of a key in the list of what is not done. `verb`: what the user wants to do with it. */
export async function readUndoneKey(
  client: ApiClient,
  job: string,
  key: string,
  verb: 'repeat' | 'dismiss',
): Promise<NotDoneWork> {
  const run = objectIn(await readPlannedRun(client, job, key));
  const { not_repeated: listed, repeating } = await readWork(client, job, key);
  if (listed !== undefined && !repeating) return listed;
  throw new CliError(
    `can't ${verb} ${nameOfKey(job, key)}, because it ${phaseClause(run)}${adviceInstead(run, verb)}`,
    exitCodes.refused,
  );
}

export function phaseClause(run: PlannedRun): string {
  const words = describePhase(run);
  return `${words === 'succeeded' ? 'has' : 'is'} ${words}`;
}

function adviceInstead({ job, id, phase }: PlannedRun, verb: 'repeat' | 'dismiss'): string {
  if (phase === 'settled') return '';
  if (verb === 'dismiss') return `. To cancel it: ${cancelCommand(job, id)}`;
  return phase === 'retrying' ? `. To retry it now: ${retryCommand(job, id)}` : '';
}

const cancelCommand = (job: string, key: string): string =>
  visible(`carillon jobs planned ${job} --cancel ${wordOf(key)}`);

const retryCommand = (job: string, key: string): string => `${commandForKey('rerun', job, key)} --retrying --run`;

/** Returns the ID of the latest stored attempt of a key. */
export async function readAttemptOfKey(client: ApiClient, job: string, key: string): Promise<string> {
  const run = objectIn(await readPlannedRun(client, job, key));
  const { execution } = await readWork(client, job, key);
  if (execution !== undefined) return execution;
  const problem =
    (run.attempts ?? 0) === 0 && run.result !== 'succeeded'
      ? `${nameOfKey(job, key)} has had no attempt, and ${phaseClause(run)}`
      : `the output of ${nameOfKey(job, key)} is no longer stored`;
  const error = run.last_error === undefined ? '' : `. Its last error: ${visible(run.last_error)}`;
  throw new CliError(problem + error, exitCodes.notFound);
}

/** Without tokens, the server doesn't know who has sent a request. */
const nameOf = (who = ''): string => (who === 'local' ? '' : who);

/** Prints what has happened to a key, and the commands that apply to it. */
export async function explainKey(client: ApiClient, run: PlannedRun, host: CliHost): Promise<void> {
  const { job, id, next_attempt_at: nextAt, ended_at: endedAt } = run;
  const request = { method: 'GET', path: `${keyPath(job, id)}/work`, about: nameOfKey(job, id) } as const;
  const answer = await client.send(request);
  const isDeleted = codeOf(answer) === 'job_not_found';
  if (answer.status !== 200 && !isDeleted) throw refusalOf(answer, request.about);
  const work: PlannedWork = isDeleted ? { repeating: false, actions: [] } : objectIn(answer);
  const time = await timeFormatFor(client, isDeleted ? undefined : job);
  const facts = [
    ['Planned for', time(run.at)],
    ['Planned by', nameOf(run.by)],
    ['Parameters', shownParams(run.params)],
    ['Attempts', run.attempts],
    ['Last error', run.last_error],
    ['Next attempt', nextAt && time(nextAt)],
    ['Reason', work.waits ?? run.explanation],
    ['Ended', endedAt && time(endedAt)],
    ['Ended by', nameOf(run.ended_by)],
  ] as const;
  const lines = [
    `The planned run ${id} of ${job} ${phaseClause(run)}.${work.repeating ? ' A rerun is repeating it.' : ''}`,
    ...facts.flatMap(([label, value]) => (value ? `${label}: ${value}` : [])),
  ];
  const commands = commandsFor(run, work);
  host.output.out(`${[...lines.map(visible), ...(commands.length > 0 ? ['', ...commands] : [])].join('\n')}\n`);
}

function commandsFor({ job, id, phase }: PlannedRun, work: PlannedWork): readonly string[] {
  const { actions } = work;
  return [
    work.execution !== undefined && `To see its output: ${commandForKey('logs', job, id)}`,
    phase === 'retrying' && `To retry it now: ${retryCommand(job, id)}`,
    ['planned', 'queued', 'retrying'].includes(phase) && `To cancel it: ${cancelCommand(job, id)}`,
    actions.includes('rerun') && `To repeat it: ${commandForKey('rerun', job, id)} --run`,
    actions.includes('dismiss') && `To dismiss it: ${commandForKey('jobs dismiss --job', job, id)}`,
  ].filter((line) => line !== false);
}
