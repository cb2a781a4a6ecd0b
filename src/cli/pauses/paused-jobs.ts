import type { StringMap } from '../../common/string-map.ts';
import { jobName } from '../../common/units.ts';
import { isJsonObject, textOf } from '../../encoding/json-object.ts';
import { readJson } from '../../encoding/json-schema.ts';
import { givenSelector, selectsJob } from '../../state/jobs/job-selector.ts';
import type { AnyJob } from '../client/answer-types.ts';
import { type ApiClient, objectsIn } from '../client/api-client.ts';

/** Returns when the last pause that selects a job ends. Empty if none selects it. */
export type PauseEnds = (job: AnyJob) => string;

/** Finds no pauses if the server doesn't list them, like Dkron. */
export async function readPauseEnds(client: ApiClient): Promise<PauseEnds> {
  const answer = await client.send({ method: 'GET', path: 'v1/schedule-pauses', about: 'the pauses' });
  const pauses = (answer.status === 200 ? objectsIn(answer) : [])
    .filter(({ ended }) => ended !== true)
    .map((pause) => ({ until: textOf(pause, 'until'), selector: readJson(givenSelector, pause.selector, 'selector') }))
    .sort((a, b) => Date.parse(b.until) - Date.parse(a.until));
  return (job) => {
    const selectable = {
      name: jobName(textOf(job, 'name')),
      owner: textOf(job, 'owner'),
      tags: stringsIn(job.tags),
      metadata: stringsIn(job.metadata),
    };
    return pauses.find(({ selector }) => selectsJob(selector, selectable))?.until ?? '';
  };
}

const stringsIn = (map: unknown): StringMap =>
  Object.fromEntries(Object.entries(isJsonObject(map) ? map : {}).map(([key, value]) => [key, String(value)]));
