import { isJsonObject, type JsonObject, type KeyOf, memberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer, AnyAttempt, AnyJob, Listed } from '../client/answer-types.ts';
import { type ApiClient, codeOf, objectsIn, objectsOf, refusalOf } from '../client/api-client.ts';
import type { CliHost } from '../program/types.ts';
import { shownTime } from '../show/table.ts';

/** Returns the API path of a job. `rest` starts with a slash. */
export const jobPath = <const Rest extends string = ''>(name: string, rest: Rest = '' as Rest) =>
  `v1/jobs/${encodeURIComponent(name)}${rest}` as const;

/** Returns the API path of an attempt. `rest` starts with a slash or a question mark. */
export const attemptPath = <const Rest extends string = ''>(job: string, id: string, rest: Rest = '' as Rest) =>
  jobPath(job, `/executions/${encodeURIComponent(id)}${rest}` as const);

/** Whether the job was deleted. The server deletes an ephemeral job after its first success. */
export async function isGone(client: ApiClient, name: string): Promise<boolean> {
  const request = { method: 'GET', path: jobPath(name), about: `job ${visible(name)}` } as const;
  const answer = await client.send(request);
  if (answer.status === 404) return codeOf(answer) === 'job_not_found' || codeOf(answer) === '';
  if (answer.status !== 200) throw refusalOf(answer, request.about);
  return false;
}

/** Returns the stored attempts of a job without their outputs, newest first. */
export async function attemptsOfRun(
  client: ApiClient,
  job: string,
  which: 'all' | 'latest' = 'all',
): Promise<readonly Listed<'GET /v1/jobs/{job}/executions'>[]> {
  const query = `_sort=started_at&output_size_limit=0&run${which === 'latest' ? '&latest' : ''}`;
  const path = jobPath(job, `/executions?${query}` as const);
  return objectsIn(await client.ask({ method: 'GET', path, about: `job ${visible(job)}` }));
}

export const isRunning = (attempt: AnyAttempt): boolean => shownTime(textOf(attempt, 'finished_at')) === '';

/** Says who has stopped an attempt, in the same words as the list of runs. Empty if it wasn't stopped. */
export function stopText(attempt: AnyAttempt): string {
  const stop = textOf(attempt, 'stop');
  if (stop === '') return '';
  return stop === 'replaced' ? 'replaced by a newer run' : `stopped by ${textOf(attempt, 'stopped_by') || 'a user'}`;
}

/** Returns a text in a member that is an object, such as `next_attempt.text`. Empty if there is none. */
export function nestedText<Given extends object>(object: Given, member: KeyOf<Given>, key: string): string {
  const nested = memberOf(object, member);
  return isJsonObject(nested) ? textOf(nested, key) : '';
}

/** The HTTP status of the response to an `http` job, such as `HTTP status 503`. Empty for other attempts. */
export function httpStatusText(attempt: AnyAttempt): string {
  const status = nestedText(attempt, 'values', 'http_status');
  return status === '' ? '' : `HTTP status ${visible(status)}`;
}

/** Reports the HTTP status on stderr, so that stdout only contains the body of the response. */
export function reportHttpStatus(attempt: AnyAttempt, { output }: Pick<CliHost, 'output'>): void {
  const text = httpStatusText(attempt);
  if (text !== '') output.error(`${text}\n`);
}

/** Reports what the nodes of a run have noticed. Retries and other nodes usually repeat a warning. */
export function reportWarnings(run: Answer<'GET /v1/runs/{run}'>, { output }: Pick<CliHost, 'output'>): void {
  const warnings = new Set(objectsOf(run, 'attempts').map((attempt) => textOf(attempt, 'warning')));
  for (const warning of warnings) if (warning !== '') output.error(`Warning: ${visible(warning)}\n`);
}

/** Returns why a run was missed or skipped, in the words of the web interface. `key` has the text for programs. */
export const shownReason = (run: JsonObject, key: 'reason' | 'error' = 'reason'): string =>
  run.manual === true
    ? `started manually: ${textOf(run, 'explanation')}`
    : textOf(run, 'explanation') || textOf(run, key);

export const idOf = (attempt: AnyAttempt): string => textOf(attempt, 'id');

/**
 * Tolerance for differences between the clocks of nodes, in ms. The node that started the launch may have a faster
 * clock than the node that recorded its end.
 */
const clockToleranceMs = 60_000;

/**
 * Returns the status that a job had after a run that is no longer stored, or null if nothing was executed. `executions`: the
 * stored attempts of the job.
 */
export function statusAfter(job: AnyJob, attempts: readonly AnyAttempt[], launch: string): string | null {
  // The oldest finished attempts are deleted first. So if attempts from before this run are still stored, the run never
  // had an attempt.
  const hasOlder = attempts.some((attempt) => !isRunning(attempt) && stampOf(attempt) < BigInt(launch));
  return hasOlder || !hasEndedSince(job, launch) ? null : textOf(job, 'status') || null;
}

function hasEndedSince(job: AnyJob, launch: string): boolean {
  const beganMs = Number(BigInt(launch) / 1_000_000n);
  return (['last_success', 'last_error'] as const).some(
    (key) => Date.parse(textOf(job, key)) > beganMs - clockToleranceMs,
  );
}

/** Returns the number at the start of an attempt's ID. Later attempts have higher numbers. */
const stampOf = (attempt: AnyAttempt): bigint => BigInt(/^\d+/.exec(idOf(attempt))?.[0] ?? 0);
