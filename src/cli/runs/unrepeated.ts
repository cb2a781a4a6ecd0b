import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer, AnyJob } from '../client/answer-types.ts';
import { type ApiClient, listOf, objectIn } from '../client/api-client.ts';
import { wordOf } from '../crontabs/switch-steps.ts';
import type { CliHost } from '../program/types.ts';
import { painter, renderTable } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { statusWord } from '../show/words.ts';
import { shownParams } from './params.ts';

/** Says whether a job works. Empty if it hasn't run yet. */
export function healthText(job: AnyJob): string {
  const [status, parents] = [textOf(job, 'status'), listOf(job, 'blocked_by')];
  if (job.blocked_by === undefined || status.endsWith('failed')) return statusWord(status);
  return parents.length === 0 ? 'blocked' : `blocked by ${parents.join(' and ')}`;
}

type Unrepeated = Answer<'GET /v1/not-repeated-runs'>['runs'][number];

/** Number of runs that are listed below other information. */
export const listedUnrepeated = 10;

/** Describes the runs whose work is missing. `selection`: the options of `jobs rerun` that select them. */
export function unrepeatedText(
  { total, runs }: { readonly total: number; readonly runs: readonly Unrepeated[] },
  selection: string,
  time: TimeFormat,
  host: CliHost,
): string {
  if (total === 0) return '';
  const rows = runs.slice(0, listedUnrepeated).map(({ job, scheduled_at: at, state, key, params, nodes, reason }) => {
    const details = [key && `key ${key}`, shownParams(params), nodes && `on ${nodes.join(', ')}`, reason];
    return [job, time(at), state.replace('_', ' '), details.filter((text) => text).join('; ')];
  });
  const table = renderTable(['NOT REPEATED', 'DUE', 'STATE', 'DETAILS'], rows, painter(host));
  const heartbeats = runs.filter((run) => run.is_heartbeat).length;
  if (heartbeats > 0 && heartbeats === runs.length) return `\n${table}Heartbeats can only be repeated where they run\n`;
  const all = total === 1 ? 'this run' : `${total > rows.length ? 'all' : 'these'} ${total} runs`;
  const which = heartbeats === 0 ? all : "the runs that aren't heartbeats";
  return `\n${table}To repeat ${which}: carillon jobs rerun ${visible(selection)} --run\n`;
}

/** The same for a job, an owner or the whole cluster. Empty if the server doesn't list such runs, like Dkron. */
export async function readUnrepeatedText(
  client: ApiClient,
  {
    job,
    owner,
    limit = listedUnrepeated,
  }: { readonly job?: string | undefined; readonly owner?: string | undefined; readonly limit?: number },
  time: TimeFormat,
  host: CliHost,
): Promise<string> {
  const query = new URLSearchParams({ limit: String(limit), ...(job && { job }), ...(owner && { owner }) });
  const answer = await client.send({ method: 'GET', path: `v1/not-repeated-runs?${query}`, about: 'the runs' });
  const selection = ['--not-repeated', job && `--job ${job}`, owner && `--owner ${wordOf(owner)}`];
  return answer.status === 200
    ? unrepeatedText(objectIn(answer), selection.filter((one) => one).join(' '), time, host)
    : '';
}
