import type { JsonObject } from '../../../encoding/json-object.ts';
import { type ApiClient, objectsIn } from '../../client/api-client.ts';
import { quantity } from '../../show/words.ts';
import type { Plan } from './plan.ts';

/** Says that new jobs don't get the planned runs of deleted jobs with their names. */
export async function orphanNotes(
  { writes }: Plan,
  _: readonly JsonObject[],
  client: ApiClient,
): Promise<readonly string[]> {
  const created = new Set(writes.flat().flatMap(({ name, changes }) => (changes === null ? name : [])));
  if (created.size === 0) return [];
  const answer = await client.send({ method: 'GET', path: 'v1/orphaned-planned-runs', about: 'planned runs' });
  const deleted = answer.status === 200 ? objectsIn(answer).filter(({ job }) => created.has(job)) : [];
  return deleted.map(({ job, change, planned_runs: runs }) => {
    const restore = `carillon jobs restore ${job} ${change}`;
    const loss = `a deleted job ${job} has ${quantity(runs, 'planned run')}, which the new job won't start`;
    return `${loss}. To bring back the deleted job with its runs, in place of the new job and its runs: carillon jobs delete ${job}; ${restore}`;
  });
}
