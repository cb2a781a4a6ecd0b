import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { describeDeletedOutputs } from '../../state/runs/explanations/incomplete-periods.ts';
import type { Answer } from '../client/answer-types.ts';
import { listOf, objectIn, objectsOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, parseDurationMs } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { readUnknownOwnerText } from '../runs/unknown-owner.ts';
import { type Column, painter, renderTable, shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';

interface SearchOptions extends ApiOptions {
  readonly since: string;
  readonly before?: string;
  readonly owner?: string;
  readonly job?: string | undefined;
  readonly count?: number;
  readonly matchCase?: true;
}

const columns: readonly Column[] = [
  'JOB',
  'ID',
  'STARTED',
  'STATUS',
  { title: 'LINE', align: 'right' },
  { title: 'TEXT', ifNarrow: 'below' },
];

/** The server returns at most this number of matches for each request. */
const maxMatches = 100;

export async function searchOutputs(text: string, options: SearchOptions, host: CliHost): Promise<void> {
  const { api, json, since, before, owner, job, count = maxMatches, matchCase } = options;
  if (text === '') throw new CliError('the text to search for is empty');
  const query = new URLSearchParams({ text, from: timeOf(since, host.clock.nowMs()) });
  if (before !== undefined) query.set('before', timeOf(before, host.clock.nowMs()));
  if (count < maxMatches) query.set('limit', String(count));
  if (owner !== undefined) query.set('owner', owner);
  if (matchCase) query.set('match_case', '1');
  await withApi(api, host, async (client) => {
    if (job !== undefined) {
      // A misspelled name must not look like a job that has never printed the text.
      const found = await client.ask({ method: 'GET', path: jobPath(job), about: `job ${visible(job)}` });
      query.set('job', objectIn(found).name);
    }
    const answer = await client.ask({ method: 'GET', path: `v1/executions/matches?${query}`, about: 'outputs' });
    const result = objectIn(answer);
    const matches = objectsOf(result, 'matches');
    const incomplete = listOf(result, 'incomplete_jobs');
    const unknownOwner = matches.length === 0 ? await readUnknownOwnerText(client, owner) : null;
    if (json) host.output.out(`${answer.text}\n`);
    if (unknownOwner !== null) host.output.error(`${unknownOwner}\n`);
    else if (!json) {
      if (matches.length > 0) host.output.out(renderTable(columns, matches.map(rowOf), painter(host)));
      host.output.error(`${summaryOf(matches.length, since, result)}\n`);
    }
    if (incomplete.length > 0) host.output.error(`Incomplete. ${visible(describeDeletedOutputs(incomplete))}\n`);
  });
}

/**
 * Converts a duration such as `24h` or `7d` to a time by subtracting it from the current time. Other texts are returned
 * unchanged, and the server validates them.
 */
function timeOf(text: string, nowMs: number): string {
  const ms = parseDurationMs(text);
  return ms === null ? text : new Date(nowMs - ms).toISOString();
}

const rowOf = (match: Answer<'GET /v1/executions/matches'>['matches'][number]) => [
  textOf(match, 'job'),
  textOf(match, 'execution'),
  shownTime(textOf(match, 'started_at')),
  textOf(match, 'state'),
  String(numberOf(match, 'line')),
  textOf(match, 'text').trim(),
];

function summaryOf(found: number, since: string, result: Answer<'GET /v1/executions/matches'>): string {
  const outputs = quantity(numberOf(result, 'searched'), 'output');
  const reached = textOf(result, 'reached');
  const what = `${found === 0 ? 'No matches' : found === 1 ? '1 match' : `${found} matches`} in ${outputs}`;
  const limit = '(of long outputs, only the stored end is searched; logs --full shows the rest)';
  if (reached !== '') return `${what} ${limit}. To search earlier runs, add --before ${visible(reached)}`;
  return listOf(result, 'incomplete_jobs').length > 0
    ? `${what} from ${periodName(since)} ${limit}. ${widerPeriodText(since)}`
    : `${what} ${limit}. ${periodText(since)}`;
}

export const periodName = (since: string): string =>
  parseDurationMs(since) === null ? `the time since ${visible(since)}` : `the last ${since}`;

export const widerPeriodText = (since: string): string =>
  `To look further back, ${since === '24h' ? 'add --since 30d' : 'change --since'}`;

/** Names the period to which an answer is limited, and says how to widen it. */
export const periodText = (since: string): string => `This covers ${periodName(since)}. ${widerPeriodText(since)}`;
