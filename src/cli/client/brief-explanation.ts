import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, codeOf, refusalOf } from './api-client.ts';

type Query = Readonly<Record<string, string>>;

const requestOf = (job: string, query: Query) =>
  ({
    method: 'GET',
    path: `v1/jobs/${encodeURIComponent(job)}/why?${new URLSearchParams(query)}`,
    about: `job ${visible(job)}`,
  }) as const;

/**
 * Requests the explanation of a run without its facts, of which there can be thousands. A server of the previous release
 * refuses `brief`, so it is asked again without it.
 */
export async function sendBriefWhy(client: ApiClient, job: string, query: Query = {}) {
  const answer = await client.send(requestOf(job, { ...query, brief: 'true' }));
  return codeOf(answer) === 'query_invalid' ? await client.send(requestOf(job, query)) : answer;
}

/** Like `sendBriefWhy`, but throws if the server has refused the request. */
export async function askBriefWhy(client: ApiClient, job: string, query: Query = {}) {
  const answer = await sendBriefWhy(client, job, query);
  if (answer.status >= 300) throw refusalOf(answer, `job ${visible(job)}`);
  return answer;
}
