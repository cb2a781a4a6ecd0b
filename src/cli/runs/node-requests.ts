import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn } from '../client/api-client.ts';
import { jobPath } from './attempt-requests.ts';

export type JobNodes = Answer<'GET /v1/jobs/{job}/nodes'>;

/** More than the limit of agents, so that one request returns all nodes. */
export const ALL_NODES = '1000000';

/** Returns the groups of a job's nodes. Null if it has no table of nodes, or if the server doesn't have this route. */
export async function readJobNodes(client: ApiClient, job: string, hasRows = false): Promise<JobNodes | null> {
  const path = jobPath(job, `/nodes?_end=${hasRows ? ALL_NODES : '0'}` as const);
  const answer = await client.send({ method: 'GET', path, about: `job ${visible(job)}` });
  if (answer.status !== 200) return null;
  const nodes = objectIn(answer);
  return nodes.per_node || nodes.totals?.nodes > 1 ? nodes : null;
}
