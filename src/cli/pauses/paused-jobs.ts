import type { StringMap } from '../../common/string-map.ts';
import { jobName } from '../../common/units.ts';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { readJson } from '../../encoding/json-schema.ts';
import { givenSelector, type SelectableJob, selectsJob } from '../../state/jobs/job-selector.ts';
import type { ActivePause } from '../../state/jobs/left-pauses.ts';
import type { AnyJob } from '../client/answer-types.ts';
import { type ApiClient, objectsIn } from '../client/api-client.ts';

/** Returns when the last pause that selects a job ends. Empty if none selects it. */
export type PauseEnds = (job: AnyJob) => string;

/** Finds no pauses if the server doesn't list them, like Dkron. */
export async function readActivePauses(client: ApiClient): Promise<readonly ActivePause[]> {
  const answer = await client.send({ method: 'GET', path: 'v1/schedule-pauses', about: 'the pauses' });
  return (answer.status === 200 ? objectsIn(answer) : [])
    .filter(({ ended }) => ended !== true)
    .map(({ id, until, selector }) => ({ id, until, selector: readJson(givenSelector, selector, 'selector') }));
}

export async function readPauseEnds(client: ApiClient): Promise<PauseEnds> {
  const active = await readActivePauses(client);
  const pauses = active.toSorted((a, b) => Date.parse(b.until) - Date.parse(a.until));
  return (job) => {
    const selectable = selectableJob(job);
    return pauses.find(({ selector }) => selectsJob(selector, selectable))?.until ?? '';
  };
}

export const selectableJob = (job: JsonObject): SelectableJob => ({
  name: jobName(textOf(job, 'name')),
  owner: textOf(job, 'owner'),
  tags: stringsIn(job.tags),
  metadata: stringsIn(job.metadata),
});

const stringsIn = (map: unknown): StringMap =>
  Object.fromEntries(Object.entries(isJsonObject(map) ? map : {}).map(([key, value]) => [key, String(value)]));
