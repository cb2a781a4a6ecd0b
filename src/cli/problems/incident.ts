import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { AnyJob } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, objectsOf } from '../client/api-client.ts';
import type { CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { painter, renderTable } from '../show/table.ts';
import { type TimeFormat, timesIn } from '../show/time-zone.ts';

const listedActions = 10;

/**
 * Describes the current problem of a job: since when it exists, who is working on it, and what has been done. Empty if
 * there is no problem, or if the server doesn't have these routes, like Dkron.
 */
export async function incidentText(client: ApiClient, job: AnyJob, timezone: string, host: CliHost): Promise<string> {
  const time = timesIn(timezone);
  const name = textOf(job, 'name');
  const about = `job ${visible(name)}`;
  const found = await client.send({
    method: 'GET',
    path: `v1/problems?${new URLSearchParams({ job: name, timezone })}`,
    about,
  });
  if (found.status !== 200) return '';
  const problem = objectsOf(objectIn(found), 'problems').find((one) => textOf(one, 'job') === name);
  const [cause] = objectsOf(objectIn(found), 'causes');
  if (problem === undefined || cause === undefined) return '';
  const since = textOf(problem, 'since') || textOf(problem, 'at');
  const { acknowledged } = cause;
  const { metadata } = job;
  const runbook = isJsonObject(metadata) ? textOf(metadata, 'runbook') : '';
  const blocked = objectsOf(cause, 'blocked').map((one) => textOf(one, 'job'));
  const lines = [
    `Problem${since === '' ? '' : ` since ${time(since)}`}: ${textOf(cause, 'title')}`,
    isJsonObject(acknowledged)
      ? acknowledgementText(acknowledged, time)
      : `Not acknowledged. To take over: carillon problems acknowledge ${textOf(cause, 'id')}`,
    ...(runbook === '' ? [] : [`Runbook: ${runbook}`]),
    ...(blocked.length === 0 ? [] : [`Blocked jobs: ${blocked.join(', ')}`]),
  ];
  const text = `\n${lines.map((line) => `${visible(line)}\n`).join('')}`;
  const query = new URLSearchParams({ timezone, ...(since === '' ? {} : { since }) });
  const done = await client.send({ method: 'GET', path: jobPath(name, `/actions?${query}`), about });
  const actions = done.status === 200 ? objectsIn(done).slice(0, listedActions) : [];
  if (actions.length === 0) return text;
  const rows = actions.map((action) => [time(textOf(action, 'at')), textOf(action, 'by'), textOf(action, 'text')]);
  return `${text}\n${renderTable(['DONE SO FAR', 'BY', 'WHAT'], rows, painter(host))}`;
}

export function acknowledgementText(acknowledged: JsonObject, time: TimeFormat): string {
  const [until, note] = [textOf(acknowledged, 'until'), textOf(acknowledged, 'note')];
  const end = until === '' ? '' : `, until ${time(until)}`;
  const who = textOf(acknowledged, 'who');
  return `${who === 'local' ? 'Somebody' : who} is working on it since ${time(textOf(acknowledged, 'at'))}${end}${note === '' ? '' : `: ${note}`}`;
}
