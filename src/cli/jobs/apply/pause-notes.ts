import type { JsonObject } from '../../../encoding/json-object.ts';
import { LeftPauses } from '../../../state/jobs/left-pauses.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { readActivePauses, selectableJob } from '../../pauses/paused-jobs.ts';
import type { Plan } from './plan.ts';

/** Names the jobs that the plan takes out of a pause. */
export async function pauseNotes(
  { writes, formerNames }: Plan,
  stored: readonly JsonObject[],
  client: ApiClient,
): Promise<readonly string[]> {
  const changed = writes.flat().filter(({ changes }) => changes !== null);
  const bodies = new Map(changed.map(({ name, body }) => [name, body]));
  const names = new Set([...bodies.keys(), ...formerNames.keys()]);
  if (names.size === 0) return [];
  const pauses = new LeftPauses(await readActivePauses(client));
  const byName = new Map(stored.map((job) => [job.name, job]));
  for (const name of names) {
    const before = byName.get(formerNames.get(name) ?? name) ?? {};
    const body = bodies.get(name);
    const after: JsonObject = body === undefined ? { ...before, name } : JSON.parse(body);
    pauses.add(selectableJob(before), selectableJob(after));
  }
  return pauses.notes();
}
