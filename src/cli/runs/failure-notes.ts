import { memberOf, textOf } from '../../encoding/json-object.ts';
import { shownFailure } from '../../state/runs/explanations/shown-failure.ts';
import type { Answer, AnyAttempt, Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, objectsOf } from '../client/api-client.ts';
import { shownReason, stopText } from './attempt-requests.ts';

const NOTE_CHARACTERS = 80;

/**
 * Returns why jobs fail or never run, when they are retried, or who has stopped their latest run, by job name. Empty if the
 * server doesn't report this.
 */
export async function jobNotes(client: ApiClient): Promise<ReadonlyMap<string, string>> {
  const problems = await client.send({ method: 'GET', path: 'v1/problems', about: 'problems' });
  if (problems.status !== 200) return new Map();
  const retries = (await attemptsIn(client, 'state=waiting')).filter((one) => memberOf(one, 'attempts') !== undefined);
  // The latest attempt comes first, so it must be added last.
  const latest = new Map(
    (await attemptsIn(client, '')).reverse().map((one) => [textOf(one, 'job_name'), stopText(one)]),
  );
  return new Map([
    ...[...latest].filter(([, text]) => text !== ''),
    ...objectsOf(objectIn(problems), 'problems').map((problem) => [textOf(problem, 'job'), reasonOf(problem)] as const),
    ...retries.map((retry) => [textOf(retry, 'job_name'), textOf(retry, 'reason')] as const),
  ]);
}

async function attemptsIn(client: ApiClient, query: string): Promise<Listed<'GET /v1/executions'>[]> {
  const answer = await client.send({ method: 'GET', path: `v1/executions?${query}`, about: 'the attempts' });
  return answer.status === 200 ? [...objectsIn(answer)] : [];
}

/** Returns the error and the last line of output. */
export function reasonOf(
  problem: AnyAttempt | Listed<'GET /v1/runs'> | Answer<'GET /v1/problems'>['problems'][number],
): string {
  const { error, line: lastLine } = shownFailure({ ...problem, error: shownReason(problem, 'error') });
  const isMore = lastLine !== '' && lastLine !== error;
  const reason = isMore && error !== '' ? `${error}: ${lastLine}` : error || lastLine;
  return reason.length > NOTE_CHARACTERS ? `${reason.slice(0, NOTE_CHARACTERS - 1)}…` : reason;
}
