import { useQuery } from '@tanstack/react-query';
import { request } from './client.ts';

/** Whether a job is a heartbeat, which Carillon can't start or repeat. False until this is known, and without a job. */
export function useIsHeartbeat(job: string | undefined): boolean {
  const [query, path] = [{ health: true }, { job: job ?? '' }];
  const { data } = useQuery({
    // The pages of a job load it with the same key, so they need no further request.
    queryKey: ['GET /v1/jobs/{job}', query, path],
    queryFn: ({ signal }) => request('GET /v1/jobs/{job}', { query, path, signal }),
    enabled: job !== undefined,
    staleTime: 60_000,
  });
  return data?.body.heartbeat !== undefined;
}
