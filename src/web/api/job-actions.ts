import { useQuery } from '@tanstack/react-query';
import type { ListedJob } from '../../../dist/api-types.d.ts';
import { request } from './client.ts';

type JobAction = NonNullable<ListedJob['actions']>[number];

/** Whether the API allows an action for a job. It only names the actions if the request has `health` or `runs`. */
export const allows = ({ actions }: Pick<ListedJob, 'actions'>, action: JobAction): boolean =>
  actions?.includes(action) ?? true;

/** The same for a job of which only the name is known. True until the answer is there, and without a job. */
export function useAllows(job: string | undefined, action: JobAction): boolean {
  const query = { health: true };
  const path = { job: job ?? '' };
  const { data } = useQuery({
    // The pages of a job load it with the same key, so they need no further request.
    queryKey: ['GET /v1/jobs/{job}', query, path],
    queryFn: ({ signal }) => request('GET /v1/jobs/{job}', { query, path, signal }),
    enabled: job !== undefined,
    staleTime: 60_000,
  });
  return data === undefined || allows(data.body, action);
}
