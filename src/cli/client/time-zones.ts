import { textOf } from '../../encoding/json-object.ts';
import { type TimeFormat, timesIn } from '../show/time-zone.ts';
import { type ApiClient, objectIn } from './api-client.ts';
import { briefWhy } from './brief-explanation.ts';

/** Returns the default time zone of the cluster. UTC if the server doesn't report it, like Dkron. */
export async function clusterTimezone(client: ApiClient, limit: { readonly timeoutMs?: number } = {}): Promise<string> {
  const answer = await client.send({ ...limit, method: 'GET', path: 'v1/settings', about: 'settings' });
  return (answer.status === 200 && textOf(objectIn(answer), 'timezone')) || 'UTC';
}

/**
 * Returns the format for all times of one output: the time zone of `job` or, without a job, that of the cluster. The
 * API mixes UTC with local times, and its sentences, such as `attempt 2 of 3 starts at 14:16`, use the time zone of the job.
 */
export async function timeFormatFor(client: ApiClient, job?: string): Promise<TimeFormat> {
  if (job === undefined) return timesIn(await clusterTimezone(client));
  // Unlike the job itself, this route also knows the time zone of a deleted job, and one that is part of a schedule.
  const answer = await client.send(briefWhy(job));
  return answer.status === 200 ? timesIn(textOf(objectIn(answer), 'timezone')) : timeFormatFor(client);
}
